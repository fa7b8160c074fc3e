//! reqwest gets a page over TLS with aws-lc, but only from a server whose certificate it has been given.

use reqwest::{Certificate, Client};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use std::io::{Read, Write};
use std::sync::Arc;

#[tokio::test]
async fn works() {
    let own = rcgen::generate_simple_self_signed(["127.0.0.1".into()]).unwrap();
    let config = ServerConfig::builder().with_no_client_auth();
    let config = Arc::new(config.with_single_cert(vec![own.cert.der().clone()], own.signing_key.into()).unwrap());
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("https://{}/", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for socket in listener.incoming() {
            let mut stream = StreamOwned::new(ServerConnection::new(config.clone()).unwrap(), socket.unwrap());
            if stream.read(&mut [0; 1000]).is_ok() {
                stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nhello").unwrap();
            }
        }
    });
    let refusal = Client::builder().no_proxy().build().unwrap().get(&url).send().await.unwrap_err();
    assert!(format!("{refusal:?}").contains("UnknownIssuer"), "{refusal:?}");
    let client = Client::builder().no_proxy().add_root_certificate(Certificate::from_der(own.cert.der()).unwrap());
    assert_eq!(client.build().unwrap().get(url).send().await.unwrap().text().await.unwrap(), "hello");
}
