//! The operations of the built-in client and the meanings of their replies, independent of any protocol.
//!
//! A workload chooses an [`Operation`], and `protocol` turns it into bytes, and the server's bytes into a [`Reply`].
//! Keys and values are numbers here. The servers see key 3 as `k3`, and value 17 as `17` or, with padding, `17xxxx`.

use serde_json::{Value, json};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Read,
    Write(u64),
    Delete,
    /// A compare-and-set, with the expected value and the new one.
    Cas(u64, u64),
    /// Takes a lock for this owner. A compare-and-set releases it.
    Acquire(u64),
}

impl Action {
    /// Whether it can fail with [`Reply::Mismatch`].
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

    /// Returns its name in the *history*: the printed log of operations that the checker reads.
    pub(crate) fn name(self) -> &'static str {
        match self.action {
            Action::Read => "read",
            Action::Delete => "delete",
            Action::Write(_) | Action::Acquire(_) => "write",
            Action::Cas(..) => "cas",
        }
    }

    /// Returns its argument in the history.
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
