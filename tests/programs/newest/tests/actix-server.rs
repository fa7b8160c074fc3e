//! A server with two workers answers a connection, and stops.

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

#[test]
fn works() {
    actix_rt::System::new().block_on(async {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let greet =
            || actix_service::fn_service(|mut stream: TcpStream| async move { stream.write_all(b"hello").await });
        let server = actix_server::Server::build().workers(2).listen("greet", listener, greet).unwrap().run();
        let (handle, running) = (server.handle(), actix_rt::spawn(server));
        let mut text = String::new();
        TcpStream::connect(address).await.unwrap().read_to_string(&mut text).await.unwrap();
        assert_eq!(text, "hello");
        handle.stop(true).await;
        running.await.unwrap().unwrap();
    });
}
