//! Describes what the check of a history has judged, and what it has left out, so that the result can say so.
//!
//! A history can come from another tool, such as Jepsen. Each of its keys is an [`Object`], whose [`Model`] is inferred
//! from its operations. [`LeftOut`] counts the parts of the file that the reader has skipped.

use std::collections::BTreeSet;

/// The model by which the operations of a key are judged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Model {
    /// One value.
    Register,
    /// One value, with a version that each write raises.
    VersionedRegister,
    /// Elements without an order.
    Set,
    /// Elements in the order of their appends.
    List,
    /// Elements that leave in the order in which they came.
    Queue,
    /// At most one holder.
    Lock,
}

impl Model {
    /// Returns its name in the output.
    pub fn name(self) -> &'static str {
        match self {
            Self::Register => "register",
            Self::VersionedRegister => "versioned register",
            Self::Set => "set",
            Self::List => "list",
            Self::Queue => "unordered queue",
            Self::Lock => "lock",
        }
    }
}

/// A key as the clients named it.
#[derive(Clone, Debug)]
pub struct Object {
    /// The key.
    pub key: Vec<u8>,
    /// The model that its operations are checked against.
    pub model: Model,
    /// Whether an answer about it could have been wrong.
    pub is_observed: bool,
}

/// The parts of a text that have no effect on the verdict.
#[derive(Clone, Debug, Default)]
pub struct LeftOut {
    /// The number of lines of a log that are no entries.
    pub lines: usize,
    /// The number of entries of a nemesis: a process that injects faults.
    pub nemesis: usize,
    /// The names of unknown fields.
    pub fields: BTreeSet<String>,
    /// The number of answers whose value is not checked, such as the token of a lock.
    pub values: usize,
    /// The number of failed reads with Maelstrom's error for an absent key.
    pub absent_keys: usize,
    /// The number of reads that return a number in quotation marks, although no request has such a value.
    pub quoted_numbers: usize,
    /// The number of compare-and-sets that have found another value, at an isolation level that cannot judge that.
    pub mismatches: usize,
}
