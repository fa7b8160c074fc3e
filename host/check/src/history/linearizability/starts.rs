//! For a key that grows: the writes with which an expected value can begin.

use super::machine::Op;
use super::values::{ValueId, ValueOp, Values};
use raftbox_event::sorted::SharedSort as _;
use std::collections::BTreeMap;

/// The most different lengths of written values. Each length costs a look-up.
const LENGTHS_MAX: usize = 16;

/// The writes of a key to which texts are appended.
pub(super) struct Starts {
    /// The written values, each with the number of remaining operations that can write it.
    left: BTreeMap<ValueId, u32>,
    /// The same values by their bytes. Absence and an empty text have the same bytes.
    values: BTreeMap<Vec<u8>, Vec<ValueId>>,
    lengths: Vec<usize>,
}

impl Starts {
    /// Collects the writes of these operations; `None` if other kinds of operations can change the value.
    pub(super) fn new(ops: &[Op], values: &Values) -> Option<Self> {
        if !ops.iter().all(|op| matches!(op.step, ValueOp::Read(_) | ValueOp::Write(_) | ValueOp::Append(..))) {
            return None;
        }
        let written = ops.iter().filter_map(Op::leaves);
        let mut left = BTreeMap::new();
        left.extend(written.map(|value| (value, 0)));
        let bytes = |value: &ValueId| values.get(*value).unwrap_or_default().to_vec();
        let mut lengths: Vec<usize> = left.keys().map(|value| bytes(value).len()).collect();
        lengths.shared_sort();
        lengths.dedup();
        let mut by_bytes: BTreeMap<Vec<u8>, Vec<ValueId>> = BTreeMap::new();
        for value in left.keys() {
            by_bytes.entry(bytes(value)).or_default().push(*value);
        }
        (lengths.len() <= LENGTHS_MAX).then_some(Self { left, values: by_bytes, lengths })
    }

    /// Adds an operation to the remaining ones (1), or removes it (-1).
    pub(super) fn change(&mut self, op: &Op, by: i32) {
        if let Some(left) = op.leaves().and_then(|value| self.left.get_mut(&value)) {
            *left = left.saturating_add_signed(by);
        }
    }

    /// Whether a remaining operation can write a beginning of this value.
    pub(super) fn can_begin(&self, value: &[u8]) -> bool {
        let beginnings = self.lengths.iter().filter_map(|length| value.get(..*length));
        beginnings.filter_map(|start| self.values.get(start)).flatten().any(|start| self.left[start] > 0)
    }
}
