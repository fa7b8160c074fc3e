//! Has each optional function of an adapter, for the server in the folder above.

use std::io::{Error, Read as _, Result, Write as _};
use std::net::{TcpStream, ToSocketAddrs as _};
use std::time::Duration;

const CONFLICT: &str = "409";

type Values = Vec<(String, String)>;

/// Returns the status of a reply, and the words of its body.
fn call(address: &str, route: &str, body: &str, timeout: Duration) -> Result<(String, Vec<String>)> {
    let server = address.to_socket_addrs()?.next().ok_or_else(|| Error::other("no address"))?;
    let mut stream = TcpStream::connect_timeout(&server, timeout / 2)?;
    stream.set_read_timeout(Some(timeout / 2))?;
    stream.write_all(format!("{route} HTTP/1.0\r\nContent-Length: {}\r\n\r\n{body}", body.len()).as_bytes())?;

    let mut reply = String::new();
    stream.read_to_string(&mut reply)?;
    let (head, body) = reply.split_once("\r\n\r\n").ok_or_else(|| Error::other("connection closed"))?;
    let status = head.split(' ').nth(1).unwrap_or_default();
    Ok((status.to_owned(), body.split_whitespace().map(str::to_owned).collect()))
}

pub fn transact(address: &str, keys: &[&str], values: &[(&str, &str)], timeout: Duration) -> Result<Values> {
    let writes = Vec::from_iter(values.iter().map(|(key, value)| format!("{key}={value}")));
    let (_, pairs) = call(address, "POST /transact", &format!("{} {}", keys.join(" "), writes.join(" ")), timeout)?;
    Ok(pairs.iter().filter_map(|pair| pair.split_once('=')).map(|(key, value)| (key.into(), value.into())).collect())
}

pub fn read_many(address: &str, keys: &[&str], timeout: Duration) -> Result<Values> {
    transact(address, keys, &[], timeout)
}

pub fn read_all(address: &str, timeout: Duration) -> Result<Values> {
    read_many(address, &["k0", "k1", "k2", "k3", "k4", "k5"], timeout)
}

pub fn write_many(address: &str, values: &[(&str, &str)], timeout: Duration) -> Result<()> {
    transact(address, &[], values, timeout).map(drop)
}

pub fn list_keys(address: &str, timeout: Duration) -> Result<Vec<String>> {
    Ok(call(address, "GET /keys", "", timeout)?.1)
}

pub fn read(address: &str, key: &str, timeout: Duration) -> Result<Option<String>> {
    Ok(read_many(address, &[key], timeout)?.pop().map(|(_, value)| value))
}

/// With the variable `LOG`, it appends to the log.
pub fn write(address: &str, key: &str, value: &str, timeout: Duration) -> Result<()> {
    if std::env::var_os("LOG").is_none() {
        return write_many(address, &[(key, value)], timeout);
    }
    call(address, "POST /log", value, timeout).map(drop)
}

pub fn subscribe(address: &str, _key: &str, deliver: &dyn Fn(&str), timeout: Duration) -> Result<()> {
    let step = Duration::from_millis(200);
    let mut offset = 0;
    for _ in 0..timeout.as_millis() / step.as_millis() {
        let (_, elements) = call(address, "GET /log", "", step)?;
        for element in elements.iter().skip(offset) {
            deliver(element);
        }
        offset = offset.max(elements.len());
        std::thread::sleep(step);
    }
    Ok(())
}

pub fn acquire(address: &str, key: &str, owner: &str, timeout: Duration) -> Result<bool> {
    Ok(call(address, &format!("PUT /locks/{key}"), owner, timeout)?.0 != CONFLICT)
}

pub fn renew(address: &str, key: &str, owner: &str, timeout: Duration) -> Result<bool> {
    Ok(call(address, &format!("POST /locks/{key}"), owner, timeout)?.0 != CONFLICT)
}

pub fn release(address: &str, key: &str, owner: &str, timeout: Duration) -> Result<bool> {
    Ok(call(address, &format!("DELETE /locks/{key}"), owner, timeout)?.0 != CONFLICT)
}
