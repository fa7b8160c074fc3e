//! The smallest adapter for the store: it has no runtime and no `connect`, so each call has its own connection.

use std::io::{Error, Read, Result, Write};
use std::net::{Shutdown, TcpStream, ToSocketAddrs};
use std::time::Duration;

pub fn read(address: &str, key: &str, timeout: Duration) -> Result<Option<String>> {
    let reply = ask(address, &["GET", key], timeout)?;
    Ok(reply.lines().nth(1).map(str::to_owned))
}

pub fn write(address: &str, key: &str, value: &str, timeout: Duration) -> Result<()> {
    ask(address, &["SET", key, value], timeout).map(drop)
}

fn ask(address: &str, words: &[&str], timeout: Duration) -> Result<String> {
    let address = address.to_socket_addrs()?.next().ok_or_else(|| Error::other("unknown host"))?;
    let mut stream = TcpStream::connect_timeout(&address, timeout / 2)?;
    stream.set_read_timeout(Some(timeout / 2))?;

    let mut command = format!("*{}\r\n", words.len());
    for word in words {
        command += &format!("${}\r\n{word}\r\n", word.len());
    }
    stream.write_all(command.as_bytes())?;
    stream.shutdown(Shutdown::Write)?;

    let mut reply = String::new();
    stream.read_to_string(&mut reply)?;
    if reply.ends_with("\r\n") { Ok(reply) } else { Err(Error::other("connection closed")) }
}
