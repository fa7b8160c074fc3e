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
//! A call for several keys has three lists instead: the read keys, the written keys, and their values. Its reply has
//! each key with its value, in hexadecimal. A subscription that an error has ended replies with the kind `partial`.
//!
//! ```text
//! transact s2:7000 1500000 [k0,k1] [k1] [18]      values 9
//!                                                 6b30=3137
//! ```
//!
//! A saved run contains its adapter, so these forms must stay.

use crate::batch::Batch;
use crate::dialect::{Dialect, Envelope};
use crate::operation::{Action, Operation, Reply, excerpt};
use raftbox_scenario::BatchKind;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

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
    /// Whether it reads a log as a subscription.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub subscribes: bool,
}

impl Calls {
    pub(super) fn encode(
        self,
        operation: Operation,
        value_text: &dyn Fn(u64) -> String,
        envelope: Envelope<'_>,
    ) -> Vec<u8> {
        let (old, new) = operation.action.old_and_new();
        let arguments = match operation.action {
            Action::Batch(batch) => {
                let values = Vec::from_iter(batch.written().map(|(_, value)| value_text(value)));
                [batch.reads.names(), batch.writes.names(), values].map(|list| format!("[{}]", list.join(",")))
            }
            _ => [operation.key(), value_text(old), value_text(new)],
        };
        let micros = self.timeout / NANOS_PER_MICRO;
        format!("{} {} {micros} {}\n", self.function(operation), envelope.host, arguments.join(" ")).into_bytes()
    }

    /// Returns the name of the function that performs an operation.
    pub(crate) fn function(self, operation: Operation) -> String {
        match operation.action {
            Action::Batch(batch) => batch.kind.to_string(),
            action if action.is_read() && self.subscribes => "subscribe".into(),
            _ => operation.name().into(),
        }
    }
}

/// Returns the value of each key that a batch reads, from the pairs in a reply.
fn parse_values(batch: Batch, pairs: &str) -> Vec<Option<String>> {
    let mut values = BTreeMap::new();
    for (key, value) in pairs.split(' ').filter_map(|pair| pair.split_once('=')) {
        values.insert(decode_hex(key), decode_hex(value));
    }

    let keys = batch.reads.names();
    if batch.kind == BatchKind::ListKeys {
        return super::batch::listed(&keys, &Vec::from_iter(values.into_keys()).join(" "));
    }
    keys.iter().map(|key| values.remove(key).filter(|value| !value.is_empty())).collect()
}

fn decode_hex(digits: &str) -> String {
    let (pairs, _) = digits.as_bytes().as_chunks::<2>();
    let bytes = pairs.iter().filter_map(|pair| u8::from_str_radix(str::from_utf8(pair).ok()?, 16).ok());
    String::from_utf8_lossy(&Vec::from_iter(bytes)).into_owned()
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
        "partial" if action == Action::Subscribe => (Reply::Value(Some(text.to_string())), excerpt(&text)),
        "partial" => (Reply::Unknown, "an error has ended the subscription".into()),
        "values" if let Action::Batch(batch) = action => {
            let values = parse_values(batch, &text);
            let shown = Vec::from_iter(values.iter().map(|value| value.as_deref().unwrap_or("missing"))).join(", ");
            (Reply::Values(values), excerpt(&shown.replace("xx", "")))
        }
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
        let envelope = Envelope { host: "s1:70", ids: None, captured: &[].into(), dialect: &Dialect::default() };
        let call = Calls { has_cas: true, timeout: 2_000_000, subscribes: false }.encode(
            operation,
            &|value| format!("{value}x"),
            envelope,
        );
        assert_eq!(call, b"cas s1:70 2000 k2 4x 5x\n");
    }

    #[test]
    fn a_reply_is_complete_with_its_last_byte_and_an_error_may_have_an_effect() {
        let dialect = Dialect { rejected: vec!["not leader".into()], ..Dialect::default() };
        let batch = |kind| Action::Batch(Batch::new(kind, (0..2).collect(), (0..0).collect(), 0));
        for (action, text, reply) in [
            (Action::Read, "value 3\n7\nx", Reply::Value(Some("7\nx".into()))),
            (Action::Read, "value 0\n", Reply::Value(None)),
            (Action::Subscribe, "partial 1\n7", Reply::Value(Some("7".into()))),
            (Action::Read, "partial 1\n7", Reply::Unknown),
            (batch(BatchKind::ReadMany), "values 13\n6b31=37 6b30=", Reply::Values(vec![None, Some("7".into())])),
            (batch(BatchKind::ListKeys), "values 9\n612f6b31=", Reply::Values(vec![None, Some("k1".into())])),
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
