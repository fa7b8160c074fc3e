//! A *batch*: one operation on several keys. The history has it as a transaction, with one step for each key:
//!
//! ```text
//! write_many   [["w", "k0", 17], ["w", "k3", 18]]
//! read_many    [["r", "k0", 17], ["r", "k1", null]]
//! cas_many     [["r", "k0", 17], ["r", "k3", 18], ["w", "k3", 19]]
//! list_keys    [["has", "k0", true], ["has", "k1", false]]
//! ```

use crate::operation::key_name;
use raftbox_scenario::BatchKind;
use serde_json::{Value, json};

/// The most keys that a `cas_many` compares. With more, nearly each one would find another value.
pub(crate) const COMPARED_KEYS_MAX: usize = 4;

/// Some of the client's at most 32 keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct KeySet(u32);

impl KeySet {
    /// Returns the keys in rising order.
    pub(crate) fn iter(self) -> impl Iterator<Item = u32> {
        (0..u32::BITS).filter(move |key| self.0 >> key & 1 == 1)
    }

    pub(crate) fn len(self) -> usize {
        self.iter().count()
    }

    pub(crate) fn names(self) -> Vec<String> {
        self.iter().map(key_name).collect()
    }
}

impl FromIterator<u32> for KeySet {
    fn from_iter<Keys: IntoIterator<Item = u32>>(keys: Keys) -> Self {
        Self(keys.into_iter().fold(0, |bits, key| bits | 1 << key))
    }
}

/// Its reads come before its writes. A `cas_many` reads the keys that it compares, and writes some of those.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Batch {
    pub(crate) kind: BatchKind,
    pub(crate) reads: KeySet,
    pub(crate) writes: KeySet,
    /// The value of the first written key. The others get the following numbers.
    pub(crate) first_value: u64,
    /// The value that a `cas_many` expects for each read key. The unused end is `None`.
    pub(crate) expected: [Option<u64>; COMPARED_KEYS_MAX],
}

impl Batch {
    /// Returns a batch without conditions.
    pub(crate) fn new(kind: BatchKind, reads: KeySet, writes: KeySet, first_value: u64) -> Self {
        Self { kind, reads, writes, first_value, expected: [None; COMPARED_KEYS_MAX] }
    }

    /// Returns each compared key with its expected value.
    pub(crate) fn conditions(self) -> impl Iterator<Item = (u32, u64)> {
        self.reads.iter().zip(self.expected.into_iter().flatten())
    }

    /// Returns each written key with its value.
    pub(crate) fn written(self) -> impl Iterator<Item = (u32, u64)> {
        self.writes.iter().zip(self.first_value..)
    }

    /// Returns its steps for the history. `results` has one for each read key, or is empty without a reply.
    /// A comparison has its expected value in any case, which counts only for a success.
    pub(crate) fn steps(self, results: &[Value]) -> Value {
        let read_name = if self.kind == BatchKind::ListKeys { "has" } else { "r" };
        let mut steps = Vec::new();
        for (index, key) in self.reads.iter().enumerate() {
            let expected = self.expected.get(index).copied().flatten().map(Value::from);
            steps.push(json!([read_name, key_name(key), results.get(index).or(expected.as_ref())]));
        }
        for (key, value) in self.written() {
            steps.push(json!(["w", key_name(key), value]));
        }
        Value::Array(steps)
    }
}
