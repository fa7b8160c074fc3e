//! The operations of the built-in client and the meanings of their replies, independent of any protocol.
//!
//! A workload chooses an [`Operation`], and `protocol` turns it into bytes, and the server's bytes into a [`Reply`].
//! Keys and values are numbers here. The servers see key 3 as `k3`, and value 17 as `17` or, with padding, `17xxxx`.

use crate::batch::Batch;
use raftbox_scenario::BatchKind;
use serde_json::{Value, json};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Read,
    Write(u64),
    Delete,
    /// A compare-and-set, with the expected value and the new one.
    Cas(u64, u64),
    /// Takes a lock for this owner.
    Acquire(u64),
    Renew(u64),
    Release(u64),
    Batch(Batch),
    /// Reads a log as its elements arrive, for as long as it may. Unlike for `Read`, a part of them is a success.
    Subscribe,
}

impl Action {
    /// Whether it can fail with [`Reply::Mismatch`].
    pub(crate) fn is_conditional(self) -> bool {
        match self {
            Self::Batch(batch) => batch.kind == BatchKind::CasMany,
            other => matches!(other, Self::Cas(..) | Self::Acquire(_) | Self::Renew(_) | Self::Release(_)),
        }
    }

    /// Whether it writes nothing. The read of a queue still removes an element.
    pub(crate) fn is_read(self) -> bool {
        match self {
            Self::Batch(batch) => batch.writes.len() == 0,
            other => matches!(other, Self::Read | Self::Subscribe),
        }
    }

    /// Returns the action whose errors it has. A batch that only reads has those of a single read.
    pub(crate) fn for_errors(self) -> Self {
        if matches!(self, Self::Batch(_)) && self.is_read() { Self::Read } else { self }
    }

    /// Returns the numbers for `{old}` and `{value}`. One that it lacks is 0.
    pub(crate) fn old_and_new(self) -> (u64, u64) {
        match self {
            Self::Read | Self::Delete | Self::Batch(_) | Self::Subscribe => (0, 0),
            Self::Write(new) | Self::Acquire(new) => (0, new),
            Self::Cas(old, new) => (old, new),
            Self::Renew(owner) | Self::Release(owner) => (owner, owner),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Operation {
    /// For a batch, one of its keys.
    pub(crate) key: u32,
    pub(crate) action: Action,
}

impl Operation {
    pub(crate) fn key(self) -> String {
        key_name(self.key)
    }

    /// Returns its name in the *history*: the printed log of operations that the checker reads.
    pub(crate) fn name(self) -> &'static str {
        match self.action {
            Action::Read | Action::Subscribe => "read",
            Action::Delete => "delete",
            Action::Write(_) => "write",
            Action::Cas(..) => "cas",
            Action::Acquire(_) => "acquire",
            Action::Renew(_) => "renew",
            Action::Release(_) => "release",
            Action::Batch(_) => "txn",
        }
    }

    /// Returns its argument in the history.
    pub(crate) fn value(self) -> Value {
        match self.action {
            Action::Read | Action::Delete | Action::Subscribe => Value::Null,
            Action::Write(new) | Action::Acquire(new) | Action::Renew(new) | Action::Release(new) => json!(new),
            Action::Batch(batch) => batch.steps(&[]),
            Action::Cas(old, new) => json!([old, new]),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    /// The result of a read.
    Value(Option<String>),
    /// The result of each read of a batch. A list of keys has their names.
    Values(Vec<Option<String>>),
    /// The value was written.
    Done,
    /// A compare-and-set found another value.
    Mismatch,
    /// The operation had no effect.
    Rejected,
    /// The operation may have an effect, or none.
    Unknown,
    /// The status reports a success, and the text a failure. A workload gets `Unknown` instead.
    Unclear,
}

impl Reply {
    /// Whether it is the result of a read.
    pub(crate) fn has_values(&self) -> bool {
        matches!(self, Self::Value(_) | Self::Values(_))
    }
}

pub(crate) fn key_name(key: u32) -> String {
    format!("k{key}")
}

/// Returns the start of a server's text, for an error message.
pub(crate) fn excerpt(text: &str) -> String {
    raftbox_event::excerpt(text, 100)
}
