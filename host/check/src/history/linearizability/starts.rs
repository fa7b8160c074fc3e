//! Tracks the writes with which a value can begin, for a key that has both writes and appends.
//!
//! A read of "abc" needs the current value to grow to that text, or a later write of "", "a", "ab" or "abc". So the
//! search for a sequential order may overwrite the value "a" only while such a write remains to be put into the order.
//! `Demand` asks [`Starts`] for that.

use super::op::Op;
use super::values::{ValueId, ValueOp, Values};
use raftbox_event::sorted::SharedSort as _;
use std::collections::BTreeMap;

/// The most different lengths of written values. Each length costs a look-up.
const LENGTHS_MAX: usize = 16;

/// The writes of a key to which texts are appended.
pub(super) struct Starts {
    /// The written values, each with the number of remaining operations that can write it.
    writer_counts: BTreeMap<ValueId, u32>,
    /// The same values by their bytes. Absence and an empty text have the same bytes.
    by_bytes: BTreeMap<Vec<u8>, Vec<ValueId>>,
    /// The different lengths of these values.
    lengths: Vec<usize>,
}

impl Starts {
    /// Collects the written values, with no writers yet. Returns `None` if a compare-and-set or an increment can change
    /// the key too, or if the values have too many lengths.
    pub(super) fn new(ops: &[Op], values: &Values) -> Option<Self> {
        if !ops.iter().all(|op| matches!(op.value_op, ValueOp::Read(_) | ValueOp::Write(_) | ValueOp::Append(..))) {
            return None;
        }

        let mut writer_counts = BTreeMap::new();
        for value in ops.iter().filter_map(Op::written_value) {
            writer_counts.insert(value, 0);
        }

        let mut by_bytes: BTreeMap<Vec<u8>, Vec<ValueId>> = BTreeMap::new();
        let mut lengths = Vec::new();
        for &value in writer_counts.keys() {
            let bytes = values.get(value).unwrap_or_default();
            by_bytes.entry(bytes.to_vec()).or_default().push(value);
            lengths.push(bytes.len());
        }
        lengths.shared_sort();
        lengths.dedup();
        if lengths.len() > LENGTHS_MAX {
            return None;
        }
        Some(Self { writer_counts, by_bytes, lengths })
    }

    /// Adds an operation to the remaining ones if `delta` is 1, and removes it if `delta` is -1.
    pub(super) fn update(&mut self, op: &Op, delta: i32) {
        if let Some(count) = op.written_value().and_then(|value| self.writer_counts.get_mut(&value)) {
            *count = count.saturating_add_signed(delta);
        }
    }

    /// Whether a remaining operation can write a prefix of this value.
    pub(super) fn can_begin(&self, value: &[u8]) -> bool {
        let prefixes = self.lengths.iter().filter_map(|length| value.get(..*length));
        let mut written_prefixes = prefixes.filter_map(|prefix| self.by_bytes.get(prefix)).flatten();
        written_prefixes.any(|prefix| self.writer_counts[prefix] > 0)
    }
}
