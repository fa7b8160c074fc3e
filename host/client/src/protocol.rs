//! The requests of the built-in client in each protocol, and the meaning of replies.

use crate::dialect::{Dialect, Envelope};
use crate::operation::{Action, Operation, Reply, excerpt};
use crate::{http, reply_heuristics};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use raftbox_scenario::placeholder;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The errors by which Redis servers reject a command. [`Dialect::reconsider`] has the exceptions.
const REJECTIONS: [&str; 7] = ["MOVED", "ASK", "READONLY", "LOADING", "CLUSTERDOWN", "NOAUTH", "ERR unknown command"];

/// The most bytes that follow the number in a value. Such a value covers several sectors and packets.
const PADDING: u64 = 2_000;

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

impl Protocol {
    /// The default requests to read and to write in Redis.
    pub const REDIS: [&str; 2] = ["GET {key}", "SET {key} {value}"];

    pub(crate) fn has_cas(&self) -> bool {
        matches!(self, Self::Etcd | Self::Redis(_, _, Some(_)) | Self::Http(_, _, Some(_)))
    }

    /// Returns the most bytes that follow the number in a value, unless the user says otherwise. A value in a path, or a bare number in
    /// JSON, has none.
    #[must_use]
    pub fn padding(&self) -> u64 {
        let Self::Http(_, write, cas) = self else { return PADDING };
        let takes_text = |request: &String| {
            let (path, body) = first_word(first_word(request).1);
            let is_bare = |field: &&str| {
                body.starts_with(['{', '['])
                    && body != *field
                    && body.contains(*field)
                    && !body.contains(&format!("\"{field}\""))
            };
            !path.contains("{value}") && !["{value}", "{old}"].iter().any(is_bare)
        };
        if std::iter::once(write).chain(cas).all(takes_text) { PADDING } else { 0 }
    }

    /// Returns the request for an operation. `text` returns the text of a value.
    pub(crate) fn request(
        &self,
        operation: Operation,
        text: &dyn Fn(u64) -> String,
        envelope: Envelope<'_>,
    ) -> Vec<u8> {
        let (Self::Redis(read, write, cas) | Self::Http(read, write, cas)) = self else {
            let (path, body) = etcd_request(operation, text);
            return http::request("POST", path, &body.to_string(), envelope);
        };
        let (request, old, new) = match operation.action {
            Action::Read => (read.as_str(), 0, 0),
            Action::Delete => (envelope.dialect.delete.as_deref().unwrap_or("DEL {key}"), 0, 0),
            Action::Write(new) | Action::Acquire(new) => (write.as_str(), 0, new),
            Action::Cas(old, new) => (cas.as_deref().unwrap_or_default(), old, new),
        };
        let values = [("{key}", operation.key()), ("{old}", text(old)), ("{value}", text(new))];
        let request =
            values.iter().fold(request.to_owned(), |request, (name, value)| match envelope.has_placeholders() {
                true => placeholder::replace(&request, name, value),
                false => request.replace(name, value),
            });
        self.encode(&request, envelope)
    }

    /// Returns a request as the cluster file has it, without placeholders.
    pub(crate) fn encode(&self, request: &str, envelope: Envelope<'_>) -> Vec<u8> {
        let request = &envelope.fill(request);
        if let Self::Redis(..) = self {
            let words: Vec<String> =
                words(request, envelope.dialect).map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
            return format!("*{}\r\n{}", words.len(), words.concat()).into_bytes();
        }
        let (method, rest) = first_word(request);
        let (path, body) = first_word(rest);
        http::request(method, path, body, envelope)
    }

    /// Returns whether the reply to such a request reports success, and its whole text. Returns `None` if it is incomplete.
    pub(crate) fn decode(&self, bytes: &[u8], is_closed: bool) -> Option<(bool, String)> {
        if let Self::Redis(..) = self {
            return redis_reply(Action::Read, bytes).map(|(reply, text)| (matches!(reply, Reply::Value(_)), text));
        }
        Some(match http::response(bytes, is_closed).transpose()? {
            Ok((200..300, body)) => (true, body),
            Ok((status, body)) => (false, format!("status {status} {body}")),
            Err(_) => (false, "this is no HTTP".into()),
        })
    }

    /// Decodes a complete reply to the operator. The text of a success must not report a failure either, unless it is the list of members.
    pub(crate) fn decode_for_operator(&self, bytes: &[u8], dialect: &Dialect, is_list: bool) -> Option<(bool, String)> {
        let (succeeds, text) = self.decode(bytes, true)?;
        let status = http::response(bytes, true).ok().flatten().map(|(status, _)| status);
        Some(match status {
            _ if is_list => (succeeds && dialect.configured_meaning(Action::Write(0), status, &text).is_none(), text),
            Some(202) => (false, format!("status 202 {text}")),
            _ if !succeeds => (false, text),
            _ => match dialect.reconsider(Action::Write(0), status, &text, Reply::Done) {
                Reply::Unclear if !dialect.quirks.unexplained_refusals => (
                    false,
                    format!(
                        "{} (raftbox reads {} as an error)",
                        text.trim_end(),
                        reply_heuristics::failure_phrase(&text)
                    ),
                ),
                reply => (reply == Reply::Done, text),
            },
        })
    }

    /// Returns the reply in the bytes so far with its text for people, or `None` if it is incomplete.
    pub(crate) fn reply(
        &self,
        operation: Operation,
        bytes: &[u8],
        is_closed: bool,
        dialect: &Dialect,
    ) -> Option<(Reply, String)> {
        let action = operation.action;
        if let Self::Redis(..) = self {
            let (reply, text) = redis_reply(action, bytes)?;
            // Redis answers DEL with a number. A server can answer each command that it does not know with OK.
            if action == Action::Delete && dialect.delete.is_none() && reply == Reply::Done && !bytes.starts_with(b":")
            {
                return Some((Reply::Unknown, excerpt(&text)));
            }
            return Some((dialect.reconsider(action, None, &text, reply), excerpt(&text)));
        }
        let Ok(response) = http::response(bytes, is_closed) else {
            return Some((Reply::Unknown, format!("this is no HTTP: {}", excerpt(&String::from_utf8_lossy(bytes)))));
        };
        let (status, body) = response?;
        let reply = match (self, status, action) {
            (Self::Etcd, 200, _) => etcd_reply(action, &body).unwrap_or(Reply::Unknown),
            (Self::Etcd, ..) => Reply::Unknown,
            // These say that the server is not done yet, or has stopped waiting.
            (_, 202 | 408 | 499, _) => Reply::Unknown,
            (_, 200..300, Action::Read) => Reply::Value(dialect.value(&operation.key(), &body)),
            (_, 404, Action::Read) => Reply::Value(None),
            (_, 410, Action::Read) if !dialect.quirks.gone_is_rejection => Reply::Value(None),
            (_, 200..300, _) if action.is_conditional() && body.trim() == "false" => Reply::Mismatch,
            (_, 200..300, _) => Reply::Done,
            (_, 409 | 412, _) if action.is_conditional() => Reply::Mismatch,
            (_, 307 | 308 | 400..500, _) => Reply::Rejected,
            _ => Reply::Unknown,
        };
        let reply = if let Self::Etcd = self { reply } else { dialect.reconsider(action, Some(status), &body, reply) };
        Some((reply, format!("status {status} {}", excerpt(&body)).trim().to_owned()))
    }
}

/// Splits a command of Redis into its words. A text in quotation marks is one word.
fn words<'a>(mut command: &'a str, dialect: &Dialect) -> impl Iterator<Item = &'a str> {
    std::iter::from_fn(move || {
        command = command.trim();
        let quote = command.chars().next()?;
        let quoted = command.strip_prefix(['"', '\'']).and_then(|rest| rest.split_once(quote));
        let word;
        (word, command) = quoted.filter(|_| !dialect.quirks.no_quoted_words).unwrap_or_else(|| first_word(command));
        Some(word)
    })
}

fn first_word(text: &str) -> (&str, &str) {
    let text = text.trim();
    text.split_once(char::is_whitespace).map_or((text, ""), |(word, rest)| (word, rest.trim()))
}

fn etcd_request(operation: Operation, text: &dyn Fn(u64) -> String) -> (&'static str, Value) {
    let key = BASE64_STANDARD.encode(operation.key());
    let encoded = |value: u64| BASE64_STANDARD.encode(text(value));
    let put = |new| json!({ "key": key, "value": encoded(new) });
    match operation.action {
        Action::Delete => ("/v3/kv/deleterange", json!({ "key": key })),
        Action::Read => ("/v3/kv/range", json!({ "key": key })),
        Action::Write(new) | Action::Acquire(new) => ("/v3/kv/put", put(new)),
        Action::Cas(old, new) => {
            let compare = json!({ "key": key, "target": "VALUE", "value": encoded(old) });
            ("/v3/kv/txn", json!({ "compare": [compare], "success": [{ "request_put": put(new) }] }))
        }
    }
}

fn etcd_reply(action: Action, body: &str) -> Option<Reply> {
    let body: Value = serde_json::from_str(body).ok().filter(|body: &Value| body["header"].is_object())?;
    Some(match (action, body["kvs"][0]["value"].as_str()) {
        (Action::Read, Some(value)) => {
            let bytes = BASE64_STANDARD.decode(value).unwrap_or_else(|_| format!("no base64: {value}").into_bytes());
            Reply::Value(Some(String::from_utf8_lossy(&bytes).into()))
        }
        (Action::Read, None) => Reply::Value(None),
        (Action::Cas(..), _) if body["succeeded"] != true => Reply::Mismatch,
        _ => Reply::Done,
    })
}

/// Reads a value of Redis, and leaves the bytes after it. The elements of an array get spaces between them. An error is its line.
fn redis_value(bytes: &mut &[u8], is_inner: bool) -> Option<Result<Option<String>, String>> {
    let end = memchr::memmem::find(bytes, b"\r\n")?;
    let line = String::from_utf8_lossy(&bytes[..end]).into_owned();
    *bytes = &bytes[end + 2..];
    Some(Ok(match line.split_at_checked(1).unwrap_or_default() {
        ("$" | "*", "-1") | ("_", "") => None,
        ("+" | ":", text) => Some(text.to_owned()),
        ("$", length) if let Ok(length) = length.parse() => {
            let (text, rest) = bytes.split_at_checked(length)?;
            *bytes = rest.get(2..)?;
            Some(String::from_utf8_lossy(text).into_owned())
        }
        ("*" | "~", count) if let (Ok(count), false) = (count.parse::<u32>(), is_inner) => {
            let mut all = Vec::new();
            for _ in 0..count {
                match redis_value(bytes, true)? {
                    Ok(element) => all.extend(element),
                    error => return Some(error),
                }
            }
            Some(all.join(" "))
        }
        _ => return Some(Err(line)),
    }))
}

fn redis_reply(action: Action, mut bytes: &[u8]) -> Option<(Reply, String)> {
    let value = match redis_value(&mut bytes, false)? {
        Ok(value) => value,
        Err(line) => {
            let rejection =
                line.strip_prefix('-').filter(|error| REJECTIONS.iter().any(|known| error.starts_with(known)));
            return Some(
                rejection.map_or_else(|| (Reply::Unknown, line.clone()), |error| (Reply::Rejected, error.into())),
            );
        }
    };
    let text = value.clone().unwrap_or_else(|| "nil".into());
    let reply = match (action, value.as_deref()) {
        (Action::Read, _) => Reply::Value(value),
        (_, None | Some("0")) if action.is_conditional() => Reply::Mismatch,
        _ => Reply::Done,
    };
    Some((reply, text))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compat::Quirks;
    use raftbox_programs::compat::Version;

    const CAS: Action = Action::Cas(1, 2);

    fn http(write: &str) -> Protocol {
        Protocol::Http(String::new(), write.into(), Some(write.into()))
    }

    fn request(protocol: &Protocol, dialect: &Dialect) -> String {
        String::from_utf8(protocol.request(
            Operation { key: 0, action: CAS },
            &|value| value.to_string(),
            Envelope { host: "s1", ids: Some([3, 4]), dialect },
        ))
        .unwrap()
    }

    fn answered(protocol: &Protocol, dialect: &Dialect, action: Action, status: u16, body: &str) -> Reply {
        let bytes = format!("HTTP/1.0 {status} X\r\n\r\n{body}");
        protocol.reply(Operation { key: 0, action }, bytes.as_bytes(), true, dialect).unwrap().0
    }

    #[test]
    fn a_request_has_its_body_its_headers_and_its_words() {
        let plain = Dialect::default();
        let json = request(&http(" PUT  /{key}?if={old}  {\"v\": {value}}"), &plain);
        assert!(json.starts_with("PUT /k0?if=1 HTTP/1.1\r\n") && json.ends_with("8\r\n\r\n{\"v\": 2}"), "{json}");
        let form = http("PUT /{key} value={value}");
        assert!(request(&form, &plain).contains("Content-Type: application/x-www-form-urlencoded\r\n"));
        let own =
            request(&form, &Dialect { headers: [("content-type".into(), "a/b".into())].into(), ..Dialect::default() });
        assert!(own.contains("content-type: a/b\r\n") && !own.contains("form"), "{own}");
        let redis = Protocol::Redis(String::new(), String::new(), Some("EVAL \"a 'b'\" {old} ''".into()));
        assert_eq!(request(&redis, &plain), "*4\r\n$4\r\nEVAL\r\n$5\r\na 'b'\r\n$1\r\n1\r\n$0\r\n\r\n");
    }

    #[test]
    fn only_a_value_that_can_be_text_has_padding() {
        let requests = ["PUT /a {value}", "PUT /a {\"v\":\"{value}\"}", "PUT /a {\"v\":{value}}", "PUT /a?v={value}"];
        assert_eq!(requests.map(|write| http(write).padding()), [PADDING, PADDING, 0, 0]);
    }

    #[test]
    fn a_status_says_whether_an_operation_happened() {
        let reply = |action, status, body| answered(&http(""), &Dialect::default(), action, status, body);
        assert_eq!(reply(Action::Read, 200, "\"7\"\n"), Reply::Value(Some("7".into())));
        assert_eq!(reply(Action::Read, 410, "error: gone"), Reply::Value(None));
        assert_eq!(
            [reply(Action::Read, 404, "no"), reply(Action::Read, 202, "7")],
            [Reply::Value(None), Reply::Unknown]
        );
        assert_eq!([reply(CAS, 204, ""), reply(CAS, 421, "ask S2")], [Reply::Done, Reply::Rejected]);
        assert_eq!([reply(CAS, 409, ""), reply(CAS, 200, "false\n")], [Reply::Mismatch, Reply::Mismatch]);
        for status in [202, 303, 408, 500, 503] {
            assert_eq!(reply(CAS, status, ""), Reply::Unknown);
        }
    }

    #[test]
    fn the_user_says_where_the_value_is_and_what_replies_mean() {
        let [mismatch, rejected, unknown] = ["NO", "503", "moved"].map(|sign| vec![sign.to_owned()]);
        let dialect = Dialect { answer: Some("all.0.{key}".into()), mismatch, rejected, unknown, ..Dialect::default() };
        let reply = |action, status, body| answered(&http(""), &dialect, action, status, body);
        assert_eq!(reply(Action::Read, 200, r#"{"all": [{"k0": 503}]}"#), Reply::Value(Some("503".into())));
        assert_eq!(reply(Action::Read, 200, r#"{"all": []}"#), Reply::Value(None));
        let replies = [reply(CAS, 200, "NO"), reply(CAS, 503, ""), reply(CAS, 421, "it moved")];
        assert_eq!(replies, [Reply::Mismatch, Reply::Rejected, Reply::Unknown]);
    }

    #[test]
    fn only_an_operation_has_ids() {
        let dialect = &Dialect { headers: [("Once".into(), "{id}".into())].into(), ..Dialect::default() };
        let sent = request(&http("PUT /{client}/{id}/\\{tag}"), dialect);
        assert!(sent.starts_with("PUT /3/4/{tag} ") && sent.contains("Once: 4\r\n"), "{sent}");
        assert!(Envelope { host: "s1", ids: None, dialect }.headers().is_empty());
    }

    #[test]
    fn a_text_tells_a_missing_key_from_an_error_with_its_status() {
        let dialect = Dialect { missing: vec!["no key".into()], rejected: vec!["500".into()], ..Dialect::default() };
        let replies = [(Action::Read, "no key"), (Action::Read, "no disk"), (CAS, "no key")]
            .map(|(action, body)| answered(&http(""), &dialect, action, 500, body));
        assert_eq!(replies, [Reply::Value(None), Reply::Rejected, Reply::Rejected]);
    }

    #[test]
    fn the_text_of_a_reply_can_make_its_result_uncertain_except_in_an_older_run() {
        let redis = Protocol::Redis(String::new(), String::new(), None);
        for (protocol, bytes, expected) in [
            (&redis, "-CLUSTERDOWN\r\n", [Reply::Rejected, Reply::Unknown]),
            (&redis, "-LOADING\r\n", [Reply::Rejected, Reply::Rejected]),
            (&http(""), "HTTP/1.0 400 X\r\n\r\nleadership lost", [Reply::Rejected, Reply::Unknown]),
            (&http(""), "HTTP/1.0 200 X\r\n\r\nnot leader", [Reply::Done, Reply::Unclear]),
        ] {
            let dialects = [Version::V0_1_3, Version::CURRENT]
                .map(|version| Dialect { quirks: Quirks::new(version), ..Dialect::default() });
            let operation = Operation { key: 0, action: CAS };
            assert_eq!(
                dialects.map(|one| protocol.reply(operation, bytes.as_bytes(), true, &one).unwrap().0),
                expected
            );
        }
    }

    #[test]
    fn only_a_clear_success_confirms_a_request_of_the_operator() {
        let dialect = Dialect { rejected: vec!["busy".into()], ..Dialect::default() };
        let confirms = |(status, body): (u16, &str)| {
            http("")
                .decode_for_operator(format!("HTTP/1.0 {status} X\r\n\r\n{body}").as_bytes(), &dialect, false)
                .unwrap()
                .0
        };
        assert_eq!([(200, ""), (204, ""), (200, r#"{"error":null,"voters":[1]}"#)].map(confirms), [true; 3]);
        let refusals = [(202, ""), (500, ""), (200, "false"), (200, "error: not leader"), (200, "I am busy")];
        assert_eq!(refusals.map(confirms), [false; 5]);
        let (_, text) =
            http("").decode_for_operator(b"HTTP/1.0 200 X\r\n\r\nit will shut down", &dialect, false).unwrap();
        assert_eq!(text, "it will shut down (raftbox reads \"shutdown\" as an error)");
        let redis = Protocol::Redis(String::new(), String::new(), None);
        let confirms = |reply: &str| redis.decode_for_operator(reply.as_bytes(), &dialect, false).unwrap().0;
        assert_eq!(["+OK\r\n", "+busy\r\n", "-ERR\r\n"].map(confirms), [true, false, false]);
    }

    #[test]
    fn etcd_leaves_out_empty_fields() {
        let answered =
            |action, status, body: &str| answered(&Protocol::Etcd, &Dialect::default(), action, status, body);
        let reply = |action, rest: &str| answered(action, 200, &format!(r#"{{"header":{{}}{rest}}}"#));
        assert_eq!(reply(Action::Read, ""), Reply::Value(None));
        assert_eq!(reply(Action::Read, r#","kvs":[{"value":"Nw=="}]"#), Reply::Value(Some("7".into())));
        assert_eq!([reply(CAS, ""), reply(CAS, r#","succeeded":true"#)], [Reply::Mismatch, Reply::Done]);
        assert_eq!(answered(Action::Read, 404, ""), Reply::Unknown);
    }

    #[test]
    fn a_reply_of_redis_is_complete_with_its_last_byte() {
        for (action, text, reply) in [
            (Action::Read, "$2\r\n17\r\n", Reply::Value(Some("17".into()))),
            (Action::Read, "$-1\r\n", Reply::Value(None)),
            (Action::Read, "*2\r\n$1\r\n7\r\n:8\r\n", Reply::Value(Some("7 8".into()))),
            (Action::Acquire(1), "$-1\r\n", Reply::Mismatch),
            (CAS, "+OK\r\n", Reply::Done),
            (CAS, ":0\r\n", Reply::Mismatch),
            (CAS, "-MOVED 1 s2\r\n", Reply::Rejected),
            (CAS, "-ERR timeout\r\n", Reply::Unknown),
            (CAS, "ü\r\n", Reply::Unknown),
        ] {
            (0..text.len()).for_each(|end| assert_eq!(redis_reply(action, &text.as_bytes()[..end]), None));
            assert_eq!(redis_reply(action, text.as_bytes()).unwrap().0, reply);
        }
    }
}
