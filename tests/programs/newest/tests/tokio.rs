//! Tasks on two workers use a file, a socket, a timer and a signal handler.

use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn works() {
    let path = std::env::temp_dir().join("newest-tokio");
    tokio::fs::write(&path, "hello").await.unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    tokio::spawn(async move {
        let bytes = tokio::fs::read(path).await.unwrap();
        listener.accept().await.unwrap().0.write_all(&bytes).await.unwrap();
    });
    let mut text = String::new();
    client.read_to_string(&mut text).await.unwrap();
    assert_eq!(text, "hello");
    let mut signals = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate()).unwrap();
    assert!(tokio::time::timeout(Duration::from_millis(5), signals.recv()).await.is_err());
}
