//! Rules out appends without an answer by the lengths that other appends have returned.
//!
//! The search for a sequential order may put an append without an answer anywhere, or leave it out. But a key that only
//! grows must pass through each length that an append has returned:
//!
//! ```text
//! the key has "ab", and `append "c" -> length 4` is the next append with an answer
//! append "x"  without an answer     may come first: 2 + 1 + 1 <= 4
//! append "xy" without an answer     may not:        2 + 2 + 1 >  4
//! ```

use super::op::Op;
use super::values::{ValueId, ValueOp, Values};
use super::visited::DoneSet;
use raftbox_event::sorted::SharedSort as _;

/// The appends that have returned a length. The list is empty for a key with other writes.
#[derive(Default)]
pub(super) struct Lengths {
    /// The length after each append, and the index of its operation, sorted.
    appends: Vec<(u64, usize)>,
    /// This many appends at the start of the list are known to be in the order.
    placed_count: usize,
}

impl Lengths {
    /// Collects the appends among the operations of one key.
    pub(super) fn new(ops: &[Op]) -> Self {
        let mut appends = Vec::new();
        for (index, op) in ops.iter().enumerate() {
            match op.value_op {
                ValueOp::Append(_, Some(length)) if !op.is_optional => appends.push((length, index)),
                ValueOp::Append(..) | ValueOp::Read(_) => {}
                _ => return Self::default(),
            }
        }
        appends.shared_sort();
        Self { appends, placed_count: 0 }
    }

    /// Records that the search has taken an operation out of its order again.
    pub(super) fn put_back(&mut self, op: &Op) {
        if let ValueOp::Append(_, Some(length)) = op.value_op {
            self.placed_count = self.appends[..self.placed_count].partition_point(|(other, _)| *other < length);
        }
    }

    /// Whether the next of these appends can still return its length if `op` is applied to `value` first.
    pub(super) fn has_room(&mut self, op: &Op, value: ValueId, ops: &[Op], done: &DoneSet, values: &Values) -> bool {
        while self.appends.get(self.placed_count).is_some_and(|(_, index)| done.contains(*index)) {
            self.placed_count += 1;
        }
        let Some(&(next_length, next_index)) = self.appends.get(self.placed_count) else { return true };
        if !Values::is_known(value) {
            return true;
        }

        let added_bytes = |op: &Op| match op.value_op {
            ValueOp::Append(suffix, _) => values.length(suffix) as u64,
            _ => 0,
        };
        values.length(value) as u64 + added_bytes(op) + added_bytes(&ops[next_index]) <= next_length
    }
}
