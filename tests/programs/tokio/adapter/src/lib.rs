//! An adapter for the store, on tokio. With the variable `PANICS`, it panics in a task of its own.

use std::io::{Error, Result};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

type Client = BufReader<TcpStream>;

pub async fn connect(address: &str) -> Result<Client> {
    if std::env::var_os("PANICS").is_some() {
        tokio::spawn(async { panic!("no session") });
    }
    TcpStream::connect(address).await.map(BufReader::new)
}

pub async fn read(client: &mut Client, key: &str) -> Result<Option<String>> {
    match ask(client, &["GET", key]).await?.as_str() {
        "$-1" => Ok(None),
        _ => read_line(client).await.map(Some),
    }
}

pub async fn write(client: &mut Client, key: &str, value: &str) -> Result<()> {
    ask(client, &["SET", key, value]).await.map(drop)
}

pub async fn cas(client: &mut Client, key: &str, old: &str, value: &str) -> Result<bool> {
    Ok(ask(client, &["SET", key, value, "IFEQ", old]).await? == "+OK")
}

/// Sends a command, and returns the first line of its reply.
async fn ask(client: &mut Client, words: &[&str]) -> Result<String> {
    let mut command = format!("*{}\r\n", words.len());
    for word in words {
        command += &format!("${}\r\n{word}\r\n", word.len());
    }
    client.write_all(command.as_bytes()).await?;
    read_line(client).await
}

async fn read_line(client: &mut Client) -> Result<String> {
    let mut line = String::new();
    client.read_line(&mut line).await?;
    line.strip_suffix("\r\n").map(str::to_owned).ok_or_else(|| Error::other("connection closed"))
}
