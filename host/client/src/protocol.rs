//! Turns the client's requests into bytes, and the servers' bytes into replies. It does no I/O.
//!
//! There are two kinds of requests:
//!
//! - An [`Operation`] of the workload. A worker calls [`Protocol::encode_operation`] and [`Protocol::parse_reply`].
//!   The resulting [`Reply`] says whether the operation had an effect: certainly, certainly not, or perhaps.
//! - Any other request, given as text, such as `POST /snapshot`. [`Protocol::encode`] and [`Protocol::decode`] handle
//!   these, and only distinguish success from failure.
//!
//! For HTTP and Redis, the user's cluster file has a *template* for each operation, such as `PUT /{key} {value}`. Its
//! [`Dialect`] can override the usual meaning of a reply. An [`Envelope`] has the rest of a request: the host, the
//! headers and the ids. Each of the `quirks` keeps the behaviour of an old release for its saved runs.
//!
//! | file | contents |
//! |---|---|
//! | `adapter` | the calls of the user's adapter, and its replies |
//! | `template`, `batch` | the user's requests for one key, and for several |
//! | `etcd_json` | the fixed requests and replies of etcd |
//! | `redis` | the wire format of Redis |

mod adapter;
mod batch;
mod etcd_json;
mod redis;
mod template;

pub use adapter::Calls;

use crate::dialect::{Dialect, Envelope};
use crate::operation::{Action, Operation, Reply, excerpt};
use crate::place::Parts;
use crate::{http, reply_heuristics};
use raftbox_observe::setup_state::Captured;
use raftbox_scenario::{BatchKind, CONDITIONS, ITEMS};
use serde::{Deserialize, Serialize};
use template::allows_padding;

/// The most bytes that follow the number in a value. Such a value covers several sectors and packets.
const PADDING: u64 = 2_000;

/// A protocol. Its texts are the templates to read, to write and to compare-and-set, in this order.
///
/// They can contain `{key}`, `{value}` and `{old}`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Protocol {
    /// Version 3 of etcd's API, as JSON over HTTP.
    Etcd,
    /// The protocol of Redis. A request is a list of words.
    Redis(String, String, Option<String>),
    /// HTTP/1.1. A request is a method, a path and a body.
    Http(String, String, Option<String>),
    /// The functions of the user's adapter. It takes only the operations of the workload.
    Adapter(Calls),
}

impl Protocol {
    /// The default requests to read and to write in Redis.
    pub const REDIS: [&str; 2] = ["GET {key}", "SET {key} {value}"];

    pub(crate) fn has_cas(&self) -> bool {
        match self {
            Self::Etcd => true,
            Self::Redis(_, _, cas) | Self::Http(_, _, cas) => cas.is_some(),
            Self::Adapter(calls) => calls.has_cas,
        }
    }

    pub(crate) fn is_adapter(&self) -> bool {
        matches!(self, Self::Adapter(_))
    }

    /// Returns the most bytes that follow the number in a value, as in `17xxxx`, unless the user says otherwise.
    ///
    /// A value in a path, or a bare number in JSON, has none.
    #[must_use]
    pub fn padding(&self, dialect: &Dialect) -> u64 {
        let Self::Http(_, write, cas) = self else { return PADDING };
        let batches = Vec::from_iter(dialect.batches.values().map(|batch| {
            let request = batch.request.replace(CONDITIONS, batch.condition.as_deref().unwrap_or_default());
            request.replace(ITEMS, batch.item.as_deref().unwrap_or_default())
        }));
        let mut templates = [write].into_iter().chain(cas).chain(&batches);
        if templates.all(|template| allows_padding(template)) { PADDING } else { 0 }
    }

    /// Returns the request for an operation. `value_text` turns the number of a value into the text to store, and
    /// `fields_of` into the captured fields that a batch needs. Those of a single operation are in the envelope.
    pub(crate) fn encode_operation(
        &self,
        operation: Operation,
        value_text: &dyn Fn(u64) -> String,
        fields_of: &dyn Fn(u64) -> Captured,
        envelope: Envelope<'_>,
    ) -> Vec<u8> {
        if let Self::Adapter(calls) = self {
            return calls.encode(operation, value_text, envelope);
        }
        let (Self::Redis(read, write, cas) | Self::Http(read, write, cas)) = self else {
            let (path, body) = etcd_json::path_and_body(operation, value_text);
            return http::request("POST", path, &body.to_string(), envelope);
        };

        let dialect = envelope.dialect;
        let template = match operation.action {
            Action::Read | Action::Subscribe => read.as_str(),
            Action::Write(_) | Action::Acquire(_) => write.as_str(),
            Action::Cas(..) | Action::Release(_) => cas.as_deref().unwrap_or_default(),
            Action::Renew(_) => dialect.renew.as_deref().unwrap_or_default(),
            // The default is for Redis. With HTTP, the client deletes only if the user gives a template.
            Action::Delete => dialect.delete.as_deref().unwrap_or("DEL {key}"),
            Action::Batch(batch) => {
                let separator = if let Self::Redis(..) = self { " " } else { "," };
                let request = batch::request(&dialect.batches[&batch.kind], separator, batch, value_text, fields_of);
                return self.encode(&request, envelope);
            }
        };

        let (old, new) = operation.action.old_and_new();
        let mut request = template.to_owned();
        for (name, value) in [("key", operation.key()), ("old", value_text(old)), ("value", value_text(new))] {
            request = if dialect.quirks.basic_placeholders {
                request.replace(&format!("{{{name}}}"), &value)
            } else {
                template::fill(&request, name, &value)
            };
        }
        self.encode(&request, envelope)
    }

    /// Encodes a request in the syntax of the cluster file. Only the placeholders for the envelope's ids may be left.
    pub(crate) fn encode(&self, request: &str, envelope: Envelope<'_>) -> Vec<u8> {
        let request = envelope.fill(request);
        if let Self::Redis(..) = self {
            return redis::encode_command(&request, envelope.dialect);
        }

        let (method, rest) = split_first_word(&request);
        let (path, body) = split_first_word(rest);
        http::request(method, path, body, envelope)
    }

    /// Returns whether a reply reports success, and its whole text. Returns `None` if it is incomplete.
    ///
    /// `is_closed` says that no more bytes follow, which ends an HTTP body without a length.
    pub(crate) fn decode(&self, bytes: &[u8], is_closed: bool) -> Option<(bool, String)> {
        // An adapter gets only operations, and its replies name their result. So there is no text to judge.
        if self.is_adapter() {
            return None;
        }
        if let Self::Redis(..) = self {
            // For a read, each reply except an error is a value.
            let (reply, text) = redis::parse_reply(Action::Read, bytes)?;
            let succeeds = matches!(reply, Reply::Value(_));
            return Some((succeeds, text));
        }

        match http::response(bytes, is_closed) {
            Ok(None) => None,
            Ok(Some((200..300, body))) => Some((true, body)),
            Ok(Some((status, body))) => Some((false, format!("status {status} {body}"))),
            Err(http::Invalid) => Some((false, "this is no HTTP".into())),
        }
    }

    /// Like [`Self::decode`], for a complete reply to the *operator*, who changes the members of the cluster.
    ///
    /// A good status does not confirm a change: the text must not report a failure either.
    pub(crate) fn decode_for_operator(
        &self,
        bytes: &[u8],
        dialect: &Dialect,
        is_member_list: bool,
    ) -> Option<(bool, String)> {
        let is_closed = true;
        let (succeeds, text) = self.decode(bytes, is_closed)?;
        let status = http::response(bytes, is_closed).ok().flatten().map(|(status, _)| status);
        // The reply is judged like that to a write, whose value does not matter.
        let action = Action::Write(0);

        // A list of members is data, and can contain any word. So only the user's rules can make it a failure.
        if is_member_list {
            return Some((succeeds && dialect.configured_meaning(action, status, &text).is_none(), text));
        }

        // "202 Accepted" says that the server is not done yet.
        if status == Some(202) {
            return Some((false, format!("status 202 {text}")));
        }
        if !succeeds {
            return Some((false, text));
        }

        let reply = dialect.reconsider(action, status, &text, Reply::Done);
        if reply == Reply::Unclear && !dialect.quirks.unexplained_refusals {
            let phrase = reply_heuristics::failure_phrase(&text);
            return Some((false, format!("{} (raftbox reads {phrase} as an error)", text.trim_end())));
        }
        Some((reply == Reply::Done, text))
    }

    /// Whether a complete reply counts as a mismatch only by the convention for its status. Many servers answer 409 for
    /// other conflicts too.
    pub(crate) fn only_assumes_mismatch(&self, action: Action, bytes: &[u8], dialect: &Dialect) -> bool {
        let is_closed = true;
        match (self, http::response(bytes, is_closed)) {
            (Self::Http(..), Ok(Some((status @ (409 | 412), body)))) => {
                dialect.configured_meaning(action, Some(status), &body).is_none()
            }
            _ => false,
        }
    }

    /// Returns the status of a complete reply, if it is a 4xx about which the user's cluster file says nothing.
    pub(crate) fn unlisted_client_error(&self, action: Action, bytes: &[u8], dialect: &Dialect) -> Option<u16> {
        let is_closed = true;
        let (Self::Http(..), Ok(Some((status @ 400..500, body)))) = (self, http::response(bytes, is_closed)) else {
            return None;
        };
        let is_listed = dialect.lists(status) || dialect.configured_meaning(action, Some(status), &body).is_some();
        if is_listed { None } else { Some(status) }
    }

    /// Returns the meaning of the reply to an operation and an excerpt of it, or `None` if it is incomplete.
    pub(crate) fn parse_reply(
        &self,
        operation: Operation,
        bytes: &[u8],
        is_closed: bool,
        dialect: &Dialect,
    ) -> Option<(Reply, String)> {
        let action = operation.action;
        if self.is_adapter() {
            return adapter::parse_reply(action, bytes, dialect);
        }
        if let Self::Redis(..) = self {
            return redis::parse_reply_in_dialect(action, bytes, dialect);
        }

        let Ok(response) = http::response(bytes, is_closed) else {
            return Some((Reply::Unknown, format!("this is no HTTP: {}", excerpt(&String::from_utf8_lossy(bytes)))));
        };
        let (status, body) = response?;

        let reply = if let Self::Etcd = self {
            etcd_json::parse_reply(action, status, &body)
        } else {
            let single = Operation { action: action.for_errors(), ..operation };
            let usual = usual_http_meaning(single, status, Parts { body: &body, bytes }, dialect);
            let data = (200..300).contains(&status).then_some(body.as_str());
            final_meaning(action, usual, Response { status: Some(status), text: &body, data }, dialect)
        };
        Some((reply, format!("status {status} {}", excerpt(&body)).trim().to_owned()))
    }
}

/// A complete reply of HTTP or Redis.
#[derive(Clone, Copy)]
struct Response<'a> {
    /// Only HTTP has one.
    status: Option<u16>,
    /// The text that the user's patterns can match.
    text: &'a str,
    /// The text in which a batch can find its values. An error has none.
    data: Option<&'a str>,
}

/// Returns the meaning of a response in a dialect, given the `usual` one for [`Action::for_errors`].
fn final_meaning(action: Action, usual: Reply, response: Response<'_>, dialect: &Dialect) -> Reply {
    let Response { status, text, data } = response;
    let reply = dialect.reconsider(action.for_errors(), status, text, usual);
    let (Action::Batch(batch), Reply::Value(_)) = (action, &reply) else { return reply };

    // The values in a success have priority, because a text of `missing` can be about one of the keys.
    match data.and_then(|data| batch::values(&dialect.batches[&batch.kind], batch, data)) {
        Some(values) => Reply::Values(values),
        None if data.is_some() && dialect.configured_meaning(Action::Read, status, text).is_none() => Reply::Unclear,
        // "Not found" does not say which of the keys is missing.
        None if batch.kind == BatchKind::ReadMany => Reply::Rejected,
        None => Reply::Values(vec![None; batch.reads.len()]),
    }
}

/// Returns the meaning of a response by the conventions of HTTP.
fn usual_http_meaning(operation: Operation, status: u16, reply: Parts<'_>, dialect: &Dialect) -> Reply {
    let is_read = operation.action == Action::Read;
    let is_conditional = operation.action.is_conditional();

    match status {
        // Accepted, Request Timeout, Client Closed Request: the server is not done yet, or has stopped waiting.
        202 | 408 | 499 => Reply::Unknown,

        200..300 if is_read => Reply::Value(dialect.value(&operation.key(), reply)),
        200..300 if is_conditional && reply.body.trim() == "false" => Reply::Mismatch,
        200..300 => Reply::Done,

        // Not Found, Gone.
        404 if is_read => Reply::Value(None),
        410 if is_read && !dialect.quirks.gone_is_rejection => Reply::Value(None),
        // Conflict, Precondition Failed.
        409 | 412 if is_conditional => Reply::Mismatch,
        // These two redirects ask the client to repeat the request elsewhere, so it had no effect.
        307 | 308 | 400..500 => Reply::Rejected,
        _ => Reply::Unknown,
    }
}

/// Returns the first word of a text and the rest, both trimmed.
fn split_first_word(text: &str) -> (&str, &str) {
    let text = text.trim();
    match text.split_once(char::is_whitespace) {
        Some((word, rest)) => (word, rest.trim()),
        None => (text, ""),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::batch::Batch;
    use crate::compat::Quirks;
    use raftbox_programs::compat::Version;

    const CAS: Action = Action::Cas(1, 2);

    fn http(write: &str) -> Protocol {
        Protocol::Http(String::new(), write.into(), Some(write.into()))
    }

    fn request(protocol: &Protocol, dialect: &Dialect) -> String {
        String::from_utf8(protocol.encode_operation(
            Operation { key: 0, action: CAS },
            &|value| value.to_string(),
            &|_| Captured::new(),
            Envelope { host: "s1", ids: Some([3, 4]), captured: &[("token".into(), "t".into())].into(), dialect },
        ))
        .unwrap()
    }

    fn meaning_of(protocol: &Protocol, dialect: &Dialect, action: Action, status: u16, body: &str) -> Reply {
        let bytes = format!("HTTP/1.0 {status} X\r\n\r\n{body}");
        protocol.parse_reply(Operation { key: 0, action }, bytes.as_bytes(), true, dialect).unwrap().0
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
        assert_eq!(requests.map(|write| http(write).padding(&Dialect::default())), [PADDING, PADDING, 0, 0]);
    }

    #[test]
    fn a_status_says_whether_an_operation_happened() {
        let reply = |action, status, body| meaning_of(&http(""), &Dialect::default(), action, status, body);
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
        let reply = |action, status, body| meaning_of(&http(""), &dialect, action, status, body);
        assert_eq!(reply(Action::Read, 200, r#"{"all": [{"k0": 503}]}"#), Reply::Value(Some("503".into())));
        assert_eq!(reply(Action::Read, 200, r#"{"all": []}"#), Reply::Value(None));
        let replies = [reply(CAS, 200, "NO"), reply(CAS, 503, ""), reply(CAS, 421, "it moved")];
        assert_eq!(replies, [Reply::Mismatch, Reply::Rejected, Reply::Unknown]);
    }

    #[test]
    fn only_a_client_error_that_the_user_has_not_listed_is_a_guess() {
        let [mismatch, rejected] = [vec!["409".into()], vec!["421".into(), "busy".into()]];
        let dialect = Dialect { mismatch, rejected, ..Dialect::default() };
        let replies = [(400, ""), (429, "later"), (400, "busy"), (421, ""), (409, ""), (307, ""), (200, "false")];
        let guesses = replies.map(|(status, body)| {
            let bytes = format!("HTTP/1.0 {status} X\r\n\r\n{body}");
            http("").unlisted_client_error(CAS, bytes.as_bytes(), &dialect)
        });
        assert_eq!(guesses, [Some(400), Some(429), None, None, None, None, None]);
    }

    #[test]
    fn only_an_operation_has_ids() {
        let dialect = &Dialect { headers: [("Once".into(), "{id}".into())].into(), ..Dialect::default() };
        let sent = request(&http("PUT /{client}/{id}/\\{tag}"), dialect);
        assert!(sent.starts_with("PUT /3/4/{tag} ") && sent.contains("Once: 4\r\n"), "{sent}");
        assert!(Envelope { host: "s1", ids: None, captured: &[].into(), dialect }.headers().is_empty());
    }

    #[test]
    fn a_request_has_the_captured_fields_and_omits_a_header_that_lacks_one() {
        let headers = [("A".into(), "{token}".into()), ("If-Match".into(), "{version}".into())].into();
        let dialect = &Dialect { headers, capture: [("version".into(), "v".into())].into(), ..Dialect::default() };
        let sent = request(&http("PUT /{key:base64}?t={token} {value:base64}"), dialect);
        assert!(sent.starts_with("PUT /azA=?t=t ") && sent.ends_with("A: t\r\n\r\nMg=="), "{sent}");
    }

    #[test]
    fn only_a_read_of_all_keys_takes_not_found_for_an_answer() {
        let redis = Protocol::Redis(String::new(), String::new(), None);
        let [absent, found] = [vec![None, None], vec![None, Some("7".into())]].map(Reply::Values);
        for (protocol, kind, bytes, expected) in [
            (&http(""), BatchKind::ReadAll, "HTTP/1.0 404 X\r\n\r\n", &absent),
            (&http(""), BatchKind::ReadAll, "HTTP/1.0 200 X\r\n\r\n", &absent),
            (&http(""), BatchKind::ReadAll, "HTTP/1.0 200 X\r\n\r\nnull\n", &absent),
            (&http(""), BatchKind::ReadMany, "HTTP/1.0 404 X\r\n\r\n", &Reply::Rejected),
            (&http(""), BatchKind::ReadMany, "HTTP/1.0 503 X\r\n\r\n,7", &Reply::Unknown),
            (&http(""), BatchKind::ReadMany, "HTTP/1.0 200 X\r\n\r\n7", &Reply::Unclear),
            // Neither a listed status nor a listed text in the body hides its values.
            (&http(""), BatchKind::ReadAll, "HTTP/1.0 200 X\r\n\r\n{\"k1\": 7, \"index\": 421}", &found),
            (&http(""), BatchKind::ReadMany, "HTTP/1.0 200 X\r\n\r\n{\"k1\": 7, \"note\": \"none\"}", &found),
            (&http(""), BatchKind::ReadAll, "HTTP/1.0 200 X\r\n\r\n421", &Reply::Unclear),
            (&http(""), BatchKind::ReadAll, "HTTP/1.0 200 X\r\n\r\nnone", &absent),
            (&redis, BatchKind::ReadMany, "*2\r\n$-1\r\n$1\r\n7\r\n", &found),
            (&redis, BatchKind::ReadAll, "*2\r\n$2\r\nk1\r\n$1\r\n7\r\n", &found),
            (&redis, BatchKind::ReadAll, "*0\r\n", &absent),
        ] {
            let dialect = Dialect {
                batches: [(kind, raftbox_scenario::BatchRequest::default())].into(),
                rejected: vec!["421".into()],
                missing: vec!["none".into()],
                ..Dialect::default()
            };
            let batch = Batch::new(kind, (0..2).collect(), (0..0).collect(), 0);
            let operation = Operation { key: 0, action: Action::Batch(batch) };
            let (reply, _) = protocol.parse_reply(operation, bytes.as_bytes(), true, &dialect).unwrap();
            assert_eq!(&reply, expected, "{bytes}");
        }
    }

    #[test]
    fn a_text_tells_a_missing_key_from_an_error_with_its_status() {
        let dialect = Dialect { missing: vec!["no key".into()], rejected: vec!["500".into()], ..Dialect::default() };
        let replies = [(Action::Read, "no key"), (Action::Read, "no disk"), (CAS, "no key")]
            .map(|(action, body)| meaning_of(&http(""), &dialect, action, 500, body));
        assert_eq!(replies, [Reply::Value(None), Reply::Rejected, Reply::Rejected]);
    }

    #[test]
    fn the_text_of_a_reply_can_make_its_result_uncertain_except_in_an_older_run() {
        let redis = Protocol::Redis(String::new(), String::new(), None);
        for (protocol, bytes, expected) in [
            // Each row ends with the meaning of the reply in release 0.1.3, and in the current release.
            (&redis, "-CLUSTERDOWN\r\n", [Reply::Rejected, Reply::Unknown]),
            (&redis, "-LOADING\r\n", [Reply::Rejected, Reply::Rejected]),
            (&http(""), "HTTP/1.0 400 X\r\n\r\nleadership lost", [Reply::Rejected, Reply::Unknown]),
            (&http(""), "HTTP/1.0 200 X\r\n\r\nnot leader", [Reply::Done, Reply::Unclear]),
        ] {
            let dialects = [Version::V0_1_3, Version::CURRENT]
                .map(|version| Dialect { quirks: Quirks::new(version), ..Dialect::default() });
            let operation = Operation { key: 0, action: CAS };
            assert_eq!(
                dialects.map(|one| protocol.parse_reply(operation, bytes.as_bytes(), true, &one).unwrap().0),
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
        let meaning_of =
            |action, status, body: &str| meaning_of(&Protocol::Etcd, &Dialect::default(), action, status, body);
        let reply = |action, rest: &str| meaning_of(action, 200, &format!(r#"{{"header":{{}}{rest}}}"#));
        assert_eq!(reply(Action::Read, ""), Reply::Value(None));
        assert_eq!(reply(Action::Read, r#","kvs":[{"value":"Nw=="}]"#), Reply::Value(Some("7".into())));
        assert_eq!([reply(CAS, ""), reply(CAS, r#","succeeded":true"#)], [Reply::Mismatch, Reply::Done]);
        assert_eq!(meaning_of(Action::Read, 404, ""), Reply::Unknown);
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
            for end in 0..text.len() {
                assert_eq!(redis::parse_reply(action, &text.as_bytes()[..end]), None);
            }
            assert_eq!(redis::parse_reply(action, text.as_bytes()).unwrap().0, reply);
        }
    }
}
