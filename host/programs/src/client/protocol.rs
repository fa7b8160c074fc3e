//! The requests of the built-in client in each protocol, and the meaning of replies.

use super::http;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The errors by which Redis servers reject a command before they run it.
const REJECTIONS: [&str; 7] = ["MOVED", "ASK", "READONLY", "LOADING", "CLUSTERDOWN", "NOAUTH", "ERR unknown command"];

/// A protocol. Its texts are the requests to read, to write and to compare-and-set, with `{key}`, `{value}` and `{old}`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Protocol {
    /// Version 3 of etcd's API, as JSON over HTTP.
    Etcd,
    /// The protocol of Redis. A request is a list of words.
    Redis(String, String, Option<String>),
    /// HTTP/1.1. A request is a method, a path and a body.
    Http(String, String, Option<String>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Read,
    Write(u64),
    /// Replaces the first value by the second one.
    Cas(u64, u64),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Operation {
    pub(super) key: u32,
    pub(super) action: Action,
}

impl Operation {
    pub(super) fn key(self) -> String {
        format!("k{}", self.key)
    }

    /// Its name in a history.
    pub(super) fn name(self) -> &'static str {
        match self.action {
            Action::Read => "read",
            Action::Write(_) => "write",
            Action::Cas(..) => "cas",
        }
    }

    /// Its argument in a history.
    pub(super) fn value(self) -> Value {
        match self.action {
            Action::Read => Value::Null,
            Action::Write(new) => json!(new),
            Action::Cas(old, new) => json!([old, new]),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Reply {
    /// The result of a read.
    Value(Option<String>),
    /// The value was written.
    Done,
    /// A compare-and-set found another value.
    Mismatch,
    /// The operation had no effect, for this reason.
    Rejected(String),
    /// The operation may have an effect, or none.
    Unknown(String),
}

impl Protocol {
    pub(super) fn has_cas(&self) -> bool {
        matches!(self, Self::Etcd | Self::Redis(_, _, Some(_)) | Self::Http(_, _, Some(_)))
    }

    /// Returns the request for an operation.
    pub(super) fn request(&self, operation: Operation, host: &str) -> Vec<u8> {
        let (Self::Redis(read, write, cas) | Self::Http(read, write, cas)) = self else {
            return etcd_request(operation, host);
        };
        let (text, old, new) = match operation.action {
            Action::Read => (read.as_str(), 0, 0),
            Action::Write(new) => (write.as_str(), 0, new),
            Action::Cas(old, new) => (cas.as_deref().unwrap_or_default(), old, new),
        };
        let text = text.replace("{key}", &operation.key());
        let text = text.replace("{old}", &old.to_string()).replace("{value}", &new.to_string());
        if let Self::Redis(..) = self {
            let words: Vec<String> =
                text.split_whitespace().map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
            return format!("*{}\r\n{}", words.len(), words.concat()).into_bytes();
        }
        let (method, rest) = first_word(&text);
        let (path, body) = first_word(rest);
        http::request(method, path, body, host)
    }

    /// Returns the reply in the bytes so far, or `None` if it is incomplete.
    pub(super) fn reply(&self, action: Action, bytes: &[u8], is_closed: bool) -> Option<Reply> {
        if let Self::Redis(..) = self {
            return redis_reply(action, bytes);
        }
        let Ok(response) = http::response(bytes, is_closed) else {
            return Some(Reply::Unknown(format!("this is no HTTP: {}", excerpt(&String::from_utf8_lossy(bytes)))));
        };
        let (status, body) = response?;
        let why = || format!("status {status} {}", excerpt(&body)).trim().to_owned();
        Some(match (self, status, action) {
            (Self::Etcd, 200, _) => etcd_reply(action, &body).unwrap_or_else(|| Reply::Unknown(why())),
            (Self::Etcd, ..) => Reply::Unknown(why()),
            (_, 200..300, Action::Read) => {
                let text = body.trim().trim_matches('"');
                Reply::Value((!["", "null"].contains(&text)).then(|| text.to_owned()))
            }
            (_, 404, Action::Read) => Reply::Value(None),
            // These say that the server is not done yet, or has stopped waiting.
            (_, 202 | 408 | 499, _) => Reply::Unknown(why()),
            (_, 200..300, _) => Reply::Done,
            (_, 409 | 412, Action::Cas(..)) => Reply::Mismatch,
            (_, 307 | 308 | 400..500, _) => Reply::Rejected(why()),
            _ => Reply::Unknown(why()),
        })
    }
}

/// Splits a text after its first word.
fn first_word(text: &str) -> (&str, &str) {
    let text = text.trim();
    text.split_once(char::is_whitespace).map_or((text, ""), |(word, rest)| (word, rest.trim()))
}

/// Returns the start of a server's text, for an error message.
fn excerpt(text: &str) -> String {
    text.lines().next().unwrap_or_default().chars().take(100).collect()
}

fn etcd_request(operation: Operation, host: &str) -> Vec<u8> {
    let key = BASE64_STANDARD.encode(operation.key());
    let encoded = |value: u64| BASE64_STANDARD.encode(value.to_string());
    let put = |new| json!({ "key": key, "value": encoded(new) });
    let (path, body) = match operation.action {
        Action::Read => ("/v3/kv/range", json!({ "key": key })),
        Action::Write(new) => ("/v3/kv/put", put(new)),
        Action::Cas(old, new) => {
            let compare = json!({ "key": key, "target": "VALUE", "value": encoded(old) });
            ("/v3/kv/txn", json!({ "compare": [compare], "success": [{ "request_put": put(new) }] }))
        }
    };
    http::request("POST", path, &body.to_string(), host)
}

fn etcd_reply(action: Action, body: &str) -> Option<Reply> {
    let body: Value = serde_json::from_str(body).ok().filter(|body: &Value| body["header"].is_object())?;
    Some(match (action, body["kvs"][0]["value"].as_str()) {
        (Action::Read, Some(value)) => {
            Reply::Value(Some(String::from_utf8_lossy(&BASE64_STANDARD.decode(value).ok()?).into()))
        }
        (Action::Read, None) => Reply::Value(None),
        (Action::Cas(..), _) if body["succeeded"] != true => Reply::Mismatch,
        _ => Reply::Done,
    })
}

fn redis_reply(action: Action, bytes: &[u8]) -> Option<Reply> {
    let end = memchr::memmem::find(bytes, b"\r\n")?;
    let (line, rest) = (String::from_utf8_lossy(&bytes[..end]), &bytes[end + 2..]);
    let unknown = || Some(Reply::Unknown(excerpt(&line)));
    let value = match line.split_at_checked(1).unwrap_or_default() {
        ("-", error) if REJECTIONS.iter().any(|known| error.starts_with(known)) => {
            return Some(Reply::Rejected(excerpt(error)));
        }
        ("$" | "*", "-1") | ("_", "") => None,
        ("+" | ":", text) => Some(text.to_owned()),
        ("$", length) => {
            let Ok(length) = length.parse() else { return unknown() };
            let (text, _) = rest.split_at_checked(length).filter(|(_, end)| end.len() >= 2)?;
            Some(String::from_utf8_lossy(text).into_owned())
        }
        _ => return unknown(),
    };
    Some(match (action, value.as_deref()) {
        (Action::Read, _) => Reply::Value(value),
        (Action::Cas(..), None | Some("0")) => Reply::Mismatch,
        _ => Reply::Done,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const CAS: Action = Action::Cas(1, 2);

    fn answered(protocol: &Protocol, action: Action, status: u16, body: &str) -> Reply {
        protocol.reply(action, format!("HTTP/1.0 {status} X\r\n\r\n{body}").as_bytes(), true).unwrap()
    }

    #[test]
    fn a_status_says_whether_an_operation_happened() {
        let http = Protocol::Http(String::new(), String::new(), Some(" PUT  /{key}?if={old}  {\"v\": {value}}".into()));
        let request = String::from_utf8(http.request(Operation { key: 0, action: CAS }, "s1")).unwrap();
        assert!(
            request.starts_with("PUT /k0?if=1 HTTP/1.1\r\n") && request.ends_with("8\r\n\r\n{\"v\": 2}"),
            "{request}"
        );
        assert_eq!(answered(&http, Action::Read, 200, "\"7\"\n"), Reply::Value(Some("7".into())));
        assert_eq!(answered(&http, Action::Read, 404, "no"), Reply::Value(None));
        assert_eq!(answered(&http, CAS, 204, ""), Reply::Done);
        assert_eq!(answered(&http, CAS, 409, ""), Reply::Mismatch);
        assert_eq!(answered(&http, CAS, 421, "ask S2"), Reply::Rejected("status 421 ask S2".into()));
        for status in [202, 303, 408, 500, 503] {
            assert_eq!(answered(&http, CAS, status, ""), Reply::Unknown(format!("status {status}")));
        }
    }

    #[test]
    fn etcd_leaves_out_empty_fields() {
        let reply = |action, rest: &str| answered(&Protocol::Etcd, action, 200, &format!(r#"{{"header":{{}}{rest}}}"#));
        assert_eq!(reply(Action::Read, ""), Reply::Value(None));
        assert_eq!(reply(Action::Read, r#","kvs":[{"value":"Nw=="}]"#), Reply::Value(Some("7".into())));
        assert_eq!([reply(CAS, ""), reply(CAS, r#","succeeded":true"#)], [Reply::Mismatch, Reply::Done]);
        assert!(matches!(answered(&Protocol::Etcd, Action::Read, 404, ""), Reply::Unknown(_)));
    }

    #[test]
    fn a_reply_of_redis_is_complete_with_its_last_byte() {
        for (action, text, reply) in [
            (Action::Read, "$2\r\n17\r\n", Reply::Value(Some("17".into()))),
            (Action::Read, "$-1\r\n", Reply::Value(None)),
            (CAS, "+OK\r\n", Reply::Done),
            (CAS, ":0\r\n", Reply::Mismatch),
            (CAS, "-MOVED 1 s2\r\n", Reply::Rejected("MOVED 1 s2".into())),
            (CAS, "-ERR timeout\r\n", Reply::Unknown("-ERR timeout".into())),
            (CAS, "ü\r\n", Reply::Unknown("ü".into())),
        ] {
            (0..text.len()).for_each(|end| assert_eq!(redis_reply(action, &text.as_bytes()[..end]), None));
            assert_eq!(redis_reply(action, text.as_bytes()), Some(reply));
        }
    }
}
