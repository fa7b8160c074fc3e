//! A store with the protocol of Redis: `GET KEY`, `SET KEY VALUE` and `SET KEY VALUE IFEQ OLD`. Each key is a file.

use std::io::{Error, Result};
use tokio::fs::{self, File};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::Mutex;

static FILES: Mutex<()> = Mutex::const_new(());

#[tokio::main]
async fn main() -> Result<()> {
    std::env::set_current_dir(std::env::temp_dir())?;
    if std::env::args().any(|arg| arg == "--small") {
        // The account of the standstill must show this thread.
        #[expect(clippy::disallowed_methods, reason = "raftbox orders this thread")]
        std::thread::spawn(|| std::sync::Barrier::new(2).wait());
    }
    if std::env::args().any(|arg| arg == "--look-up") {
        tokio::spawn(look_up_peer());
    }
    let listener = TcpListener::bind("0.0.0.0:6379").await?;
    let mut terminate = signal(SignalKind::terminate())?;
    loop {
        tokio::select! {
            accepted = listener.accept() => drop(tokio::spawn(serve(accepted?.0))),
            _ = terminate.recv() => break,
        }
    }
    let _idle = FILES.lock().await;
    println!("all writes are complete");
    Ok(())
}

/// Prints the result of a lookup of S2 once in a second.
async fn look_up_peer() {
    loop {
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        println!("{:?}", tokio::net::lookup_host("s2:6379").await.map(Vec::from_iter).map_err(|why| why.to_string()));
    }
}

async fn serve(mut stream: TcpStream) -> Result<()> {
    let (reader, mut writer) = stream.split();
    let mut lines = BufReader::new(reader).lines();
    while let Some(head) = lines.next_line().await? {
        let mut words = Vec::new();
        for _ in 0..head[1..].parse().map_err(Error::other)? {
            lines.next_line().await?;
            words.extend(lines.next_line().await?);
        }
        writer.write_all(execute(&words).await?.as_bytes()).await?;
    }
    Ok(())
}

async fn execute(words: &[String]) -> Result<String> {
    let _locked = FILES.lock().await;
    let is_full = std::env::args().any(|arg| arg == "--small") && std::fs::read_dir(".")?.count() > 2;
    assert!(!is_full, "the store is full");
    Ok(match (words, fs::read_to_string(&words[1]).await.ok()) {
        ([_, _], Some(value)) => format!("${}\r\n{value}\r\n", value.len()),
        ([_, key, value, rest @ ..], old) if rest.is_empty() || rest.last() == old.as_ref() => {
            fs::write("new", value).await?;
            File::open("new").await?.sync_all().await?;
            fs::rename("new", key).await?;
            if std::env::args().all(|arg| arg != "--no-sync") {
                File::open(".").await?.sync_all().await?;
            }
            "+OK\r\n".into()
        }
        _ => "$-1\r\n".into(),
    })
}
