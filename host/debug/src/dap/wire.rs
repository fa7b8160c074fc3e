//! Reads and writes the messages of the Debug Adapter Protocol, through which an editor controls the debugger.
//!
//! Each message is JSON, behind a header with its length in bytes:
//!
//! ```text
//! Content-Length: 46
//!
//! {"seq":7,"type":"request","command":"threads"}
//! ```
//!
//! The editor sends requests. The debugger sends a response to each, and events such as `stopped`.

use serde::Deserialize;
use serde_json::{Value, json};
use std::io::{self, BufRead, Read as _, Write};

#[derive(Debug, Deserialize)]
pub(super) struct Request {
    seq: u64,
    pub(super) command: String,
    #[serde(default)]
    pub(super) arguments: Value,
}

pub(super) struct Connection<'a> {
    input: &'a mut dyn BufRead,
    output: &'a mut dyn Write,
    sent_count: u64,
}

impl<'a> Connection<'a> {
    pub(super) fn new(input: &'a mut dyn BufRead, output: &'a mut dyn Write) -> Self {
        Self { input, output, sent_count: 0 }
    }

    /// Returns the next request, or `None` at the end of the input. Any error has the kind `InvalidData`.
    pub(super) fn receive(&mut self) -> io::Result<Option<Request>> {
        self.read_request().map_err(|error| {
            let what = format!("the input is no request of the Debug Adapter Protocol: {error}");
            io::Error::new(io::ErrorKind::InvalidData, what)
        })
    }

    fn read_request(&mut self) -> io::Result<Option<Request>> {
        let mut length = None;
        loop {
            let mut line = String::new();
            if self.input.read_line(&mut line)? == 0 {
                return Ok(None);
            }
            match line.trim().split_once(':') {
                Some((name, value)) if name.eq_ignore_ascii_case("Content-Length") => {
                    length = value.trim().parse().ok();
                }
                Some(_) => {}
                None => break,
            }
        }

        let length = length.ok_or_else(|| io::Error::other("expected the header `Content-Length`"))?;
        Ok(Some(serde_json::from_reader((&mut self.input).take(length))?))
    }

    pub(super) fn respond(&mut self, request: &Request, result: Result<Value, String>) -> io::Result<()> {
        let mut message = json!({
            "type": "response",
            "request_seq": request.seq,
            "command": request.command,
            "success": result.is_ok(),
        });
        match result {
            Ok(Value::Null) => {}
            Ok(body) => message["body"] = body,
            Err(text) => {
                message["message"] = text.into();
                message["body"] = json!({});
            }
        }
        self.send(message)
    }

    pub(super) fn send_event(&mut self, name: &str, body: &Value) -> io::Result<()> {
        self.send(json!({ "type": "event", "event": name, "body": body }))
    }

    fn send(&mut self, mut message: Value) -> io::Result<()> {
        self.sent_count += 1;
        message["seq"] = self.sent_count.into();

        // raftbox removes control characters from its output, which would falsify the length. JSON escapes the ASCII
        // ones except DEL, so escape that here.
        let text = message.to_string().replace('\x7f', "\\u007f");
        write!(self.output, "Content-Length: {}\r\n\r\n{text}", text.len())?;
        self.output.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_broken_message_is_an_error_of_the_input() {
        let receive = |mut input: &[u8]| Connection::new(&mut input, &mut io::sink()).receive();
        for input in [&b"hello\r\n"[..], b"\xff\r\n", b"Content-Length: 2\r\n\r\n{}", b"Content-Length: 9\r\n\r\n{"] {
            assert_eq!(receive(input).unwrap_err().kind(), io::ErrorKind::InvalidData);
        }
        assert_eq!(receive(b"Content-Length: 23\r\n\r\n{\"seq\":1,\"command\":\"a\"}").unwrap().unwrap().command, "a");
        assert!(receive(b"").unwrap().is_none());
    }
}
