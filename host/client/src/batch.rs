//! A *batch*: one operation on several keys. The history has it as a transaction, with one step for each key:
//!
//! ```text
//! write_many   [["w", "k0", 17], ["w", "k3", 18]]
//! read_many    [["r", "k0", 17], ["r", "k1", null]]
//! list_keys    [["has", "k0", true], ["has", "k1", false]]
//! ```

use crate::operation::key_name;
use raftbox_scenario::BatchKind;
use serde_json::{Value, json};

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

/// Its reads come before its writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Batch {
    pub(crate) kind: BatchKind,
    pub(crate) reads: KeySet,
    pub(crate) writes: KeySet,
    /// The value of the first written key. The others get the following numbers.
    pub(crate) first_value: u64,
}

impl Batch {
    /// Returns each written key with its value.
    pub(crate) fn written(self) -> impl Iterator<Item = (u32, u64)> {
        self.writes.iter().zip(self.first_value..)
    }

    /// Returns its steps for the history. `results` has one for each read key, or is empty without a reply.
    pub(crate) fn steps(self, results: &[Value]) -> Value {
        let read_name = if self.kind == BatchKind::ListKeys { "has" } else { "r" };
        let mut steps = Vec::new();
        for (index, key) in self.reads.iter().enumerate() {
            steps.push(json!([read_name, key_name(key), results.get(index)]));
        }
        for (key, value) in self.written() {
            steps.push(json!(["w", key_name(key), value]));
        }
        Value::Array(steps)
    }
}
