//! The operations of the built-in client and the meanings of their replies, independent of any protocol.

use serde_json::{Value, json};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Read,
    Write(u64),
    Delete,
    /// Replaces the first value by the second one.
    Cas(u64, u64),
    /// Takes a lock for this owner. A compare-and-set releases it.
    Acquire(u64),
}

impl Action {
    /// Whether a server can answer it with no.
    pub(crate) fn is_conditional(self) -> bool {
        matches!(self, Self::Cas(..) | Self::Acquire(_))
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Operation {
    pub(crate) key: u32,
    pub(crate) action: Action,
}

impl Operation {
    pub(crate) fn key(self) -> String {
        format!("k{}", self.key)
    }

    /// Its name in a history.
    pub(crate) fn name(self) -> &'static str {
        match self.action {
            Action::Read => "read",
            Action::Delete => "delete",
            Action::Write(_) | Action::Acquire(_) => "write",
            Action::Cas(..) => "cas",
        }
    }

    /// Its argument in a history.
    pub(crate) fn value(self) -> Value {
        match self.action {
            Action::Read | Action::Delete => Value::Null,
            Action::Write(new) | Action::Acquire(new) => json!(new),
            Action::Cas(old, new) => json!([old, new]),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    /// The result of a read.
    Value(Option<String>),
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

/// Returns the start of a server's text, for an error message.
pub(crate) fn excerpt(text: &str) -> String {
    raftbox_event::excerpt(text, 100)
}
