//! Encodes the built-in client's calls of an *adapter*, and parses its replies. An adapter is a program with the user's
//! functions, which reach the servers through their own SDK. `adapter.go` and `adapter.rs` in `host/toolchain`
//! implement its side of this protocol.
//!
//! A call is one line: the function, the server, the microseconds until the deadline, the key, the old value and the
//! new value. An unused value is 0. A reply has its kind and the length of its text on one line, and then that text:
//!
//! ```text
//! call                                reply
//! cas s2:7000 1500000 k0 16 17xx      mismatch 0
//! read s2:7000 1500000 k0 0 0         value 4
//!                                     15xx
//! ```
//!
//! A saved run contains its adapter, so these forms must stay.

use crate::dialect::{Dialect, Envelope};
use crate::operation::{Action, Operation, Reply, excerpt};
use serde::{Deserialize, Serialize};

/// The most characters of an error in messages. SDKs wrap their errors, so the reason often comes late.
const ERROR_CHARS_MAX: usize = 200;
const NANOS_PER_MICRO: u64 = 1_000;

/// The calls that the client makes to an adapter.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Calls {
    /// Whether the adapter has a function to compare-and-set.
    pub has_cas: bool,
    /// The time from the start of a call to its deadline, in nanoseconds.
    pub timeout: u64,
}

impl Calls {
    pub(super) fn encode(
        self,
        operation: Operation,
        value_text: &dyn Fn(u64) -> String,
        envelope: Envelope<'_>,
    ) -> Vec<u8> {
        let (old, new) = match operation.action {
            Action::Read | Action::Delete => (0, 0),
            Action::Write(new) | Action::Acquire(new) => (0, new),
            Action::Cas(old, new) => (old, new),
        };
        let micros = self.timeout / NANOS_PER_MICRO;
        let head = format!("{} {} {micros} {}", operation.name(), envelope.host, operation.key());
        format!("{head} {} {}\n", value_text(old), value_text(new)).into_bytes()
    }
}

/// Returns the meaning of a reply and its text for messages, or `None` if it is incomplete.
pub(super) fn parse_reply(action: Action, bytes: &[u8], dialect: &Dialect) -> Option<(Reply, String)> {
    let (head, rest) = bytes.split_at(memchr::memchr(b'\n', bytes)? + 1);
    let (kind, length) = str::from_utf8(head).ok()?.trim_end().split_once(' ')?;
    let text = String::from_utf8_lossy(rest.get(..length.parse().ok()?)?);
    let error = || raftbox_event::excerpt(&text, ERROR_CHARS_MAX);

    Some(match kind {
        "ok" => (Reply::Done, kind.into()),
        "mismatch" => (Reply::Mismatch, kind.into()),
        // No client writes an empty value, and Protocol Buffers cannot tell one from a missing one.
        "value" if text.is_empty() => (Reply::Value(None), "missing".into()),
        "value" => (Reply::Value(Some(text.to_string())), excerpt(&text)),
        "rejected" => (Reply::Rejected, error()),
        // The cluster file can give the text of an error a meaning.
        _ => (dialect.configured_meaning(action, None, &text).unwrap_or(Reply::Unknown), error()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_is_one_line() {
        let operation = Operation { key: 2, action: Action::Cas(4, 5) };
        let envelope = Envelope { host: "s1:70", ids: None, dialect: &Dialect::default() };
        let call =
            Calls { has_cas: true, timeout: 2_000_000 }.encode(operation, &|value| format!("{value}x"), envelope);
        assert_eq!(call, b"cas s1:70 2000 k2 4x 5x\n");
    }

    #[test]
    fn a_reply_is_complete_with_its_last_byte_and_an_error_may_have_an_effect() {
        let dialect = Dialect { rejected: vec!["not leader".into()], ..Dialect::default() };
        for (action, text, reply) in [
            (Action::Read, "value 3\n7\nx", Reply::Value(Some("7\nx".into()))),
            (Action::Read, "value 0\n", Reply::Value(None)),
            (Action::Write(1), "ok 0\n", Reply::Done),
            (Action::Cas(1, 2), "mismatch 0\n", Reply::Mismatch),
            (Action::Write(1), "rejected 7\ntimeout", Reply::Rejected),
            (Action::Write(1), "error 13\ns2 not leader", Reply::Rejected),
            (Action::Write(1), "error 9\nno quorum", Reply::Unknown),
        ] {
            for end in 0..text.len() {
                assert_eq!(parse_reply(action, &text.as_bytes()[..end], &dialect), None);
            }
            assert_eq!(parse_reply(action, text.as_bytes(), &dialect).unwrap().0, reply);
        }
    }
}
