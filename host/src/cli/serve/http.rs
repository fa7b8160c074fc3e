//! The part of HTTP/1.1 that a page on this machine needs: one request per connection.
//!
//! A browser opens more connections than it uses, and keeps them open. With a pool of threads, a request could wait for
//! these connections. So each connection has its own thread, and ends with its response. A local connection costs
//! little.

use std::io::{self, Read, Write as _};
use std::net::{Shutdown, TcpStream};
use std::time::Duration;

/// The maximum size of a request without its body.
const HEAD_BYTES_MAX: usize = 32 * 1024;
/// The timeout for a request, and for a response.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum size of a request's body.
const BODY_BYTES_MAX: u64 = 1 << 20;
/// The timeout for the rest of a body that is not needed.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) struct Request {
    pub(super) method: String,
    pub(super) target: String,
    headers: Vec<(String, Vec<u8>)>,
    /// The body of a `POST` request, if it is not too large.
    pub(super) body: Vec<u8>,
}

impl Request {
    /// Returns the value of a header. It is empty if the header is missing or not text.
    pub(super) fn header(&self, name: &str) -> &str {
        let found = self.headers.iter().find(|(known, _)| known.eq_ignore_ascii_case(name));
        found.and_then(|(_, value)| str::from_utf8(value).ok()).unwrap_or_default()
    }

    /// Parses the request at the start of some bytes. Returns `None` if its headers are incomplete.
    fn parse(bytes: &[u8]) -> Result<Option<Self>, httparse::Error> {
        let mut headers = [httparse::EMPTY_HEADER; 64];
        let mut request = httparse::Request::new(&mut headers);
        let httparse::Status::Complete(head_length) = request.parse(bytes)? else { return Ok(None) };

        let headers = request.headers.iter().map(|header| (header.name.to_owned(), header.value.to_vec())).collect();
        let text = |part: Option<&str>| part.unwrap_or_default().to_owned();
        let body = bytes[head_length..].to_vec();
        Ok(Some(Self { method: text(request.method), target: text(request.path), headers, body }))
    }

    /// Reads the rest of the body of a `POST` request. A body that is too large stays incomplete.
    fn read_body(&mut self, stream: &TcpStream) -> io::Result<()> {
        let length = self.header("Content-Length").trim().parse::<u64>().unwrap_or(0);
        if self.method == "POST" && length <= BODY_BYTES_MAX {
            stream.take(length.saturating_sub(self.body.len() as u64)).read_to_end(&mut self.body)?;
        }
        Ok(())
    }
}

pub(super) struct Response {
    pub(super) status: u16,
    pub(super) headers: Vec<(&'static str, String)>,
    pub(super) body: Vec<u8>,
}

/// Returns the reason phrase of a status.
fn reason(status: u16) -> &'static str {
    match status {
        200 => "OK",
        304 => "Not Modified",
        400 => "Bad Request",
        403 => "Forbidden",
        404 => "Not Found",
        405 => "Method Not Allowed",
        _ => "Internal Server Error",
    }
}

/// Reads one request, and sends the response that `respond` returns. `respond` gets `None` if the request is invalid.
///
/// A client that disconnects before the end of its request gets no response.
pub(super) fn serve_connection(
    stream: &TcpStream,
    respond: impl FnOnce(Option<&Request>) -> Response,
) -> io::Result<()> {
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.set_write_timeout(Some(TIMEOUT))?;

    let request = match read_request(stream)? {
        Received::Request(request) => Some(request),
        Received::Invalid => None,
        Received::Disconnected => return Ok(()),
    };
    let response = respond(request.as_ref());
    let has_body = request.is_none_or(|request| request.method != "HEAD");
    write_response(stream, &response, has_body)?;

    // Closing a connection with unread bytes would lose the response, so read the rest.
    stream.shutdown(Shutdown::Write)?;
    stream.set_read_timeout(Some(DRAIN_TIMEOUT))?;
    io::copy(&mut stream.take(BODY_BYTES_MAX), &mut io::sink())?;
    Ok(())
}

enum Received {
    Request(Request),
    /// The bytes are no HTTP request, or its headers are too long.
    Invalid,
    Disconnected,
}

fn read_request(mut stream: &TcpStream) -> io::Result<Received> {
    let mut bytes = Vec::new();
    let mut buffer = [0; 4096];
    loop {
        let count = stream.read(&mut buffer)?;
        bytes.extend_from_slice(&buffer[..count]);

        match Request::parse(&bytes) {
            Ok(Some(mut request)) => {
                request.read_body(stream)?;
                return Ok(Received::Request(request));
            }
            Ok(None) if count == 0 => return Ok(Received::Disconnected),
            Ok(None) if bytes.len() < HEAD_BYTES_MAX => {}
            Ok(None) | Err(_) => return Ok(Received::Invalid),
        }
    }
}

fn write_response(mut stream: &TcpStream, response: &Response, has_body: bool) -> io::Result<()> {
    let Response { status, headers, body } = response;
    let mut head =
        format!("HTTP/1.1 {status} {}\r\nConnection: close\r\nContent-Length: {}\r\n", reason(*status), body.len());
    for (name, value) in headers {
        head += &format!("{name}: {value}\r\n");
    }
    head += "\r\n";

    stream.write_all(head.as_bytes())?;
    if has_body {
        stream.write_all(body)?;
    }
    Ok(())
}
