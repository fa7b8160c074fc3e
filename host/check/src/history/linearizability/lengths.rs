//! The lengths that appends have answered. A key that only grows passes through each of them.

use super::machine::Op;
use super::values::{ValueId, ValueOp, Values};
use super::visited::DoneSet;
use raftbox_event::sorted::SharedSort as _;

/// The appends with such an answer. It is empty for a key with other writes.
#[derive(Default)]
pub(super) struct Lengths {
    /// The length after each append, and the number of its operation, sorted.
    appends: Vec<(u64, usize)>,
    /// All appends before this one have a place.
    first: usize,
}

fn length(value: ValueId, values: &Values) -> u64 {
    values.get(value).map_or(0, <[u8]>::len) as u64
}

impl Lengths {
    /// Takes the operations of one key.
    pub(super) fn new(ops: &[Op]) -> Self {
        let mut appends = Vec::new();
        for (number, op) in ops.iter().enumerate() {
            match op.step {
                ValueOp::Append(_, Some(after)) if !op.open => appends.push((after, number)),
                ValueOp::Append(..) | ValueOp::Read(_) => {}
                _ => return Self::default(),
            }
        }
        appends.shared_sort();
        Self { appends, first: 0 }
    }

    /// Records that an operation has no place any more.
    pub(super) fn put_back(&mut self, op: &Op) {
        if let ValueOp::Append(_, Some(after)) = op.step {
            self.first = self.appends[..self.first].partition_point(|(other, _)| *other < after);
        }
    }

    /// Whether the next of these appends still fits if another operation comes first.
    pub(super) fn has_room(&mut self, op: &Op, value: ValueId, ops: &[Op], done: &DoneSet, values: &Values) -> bool {
        self.first += self.appends[self.first..].iter().take_while(|(_, number)| done.contains(*number)).count();
        let Some((after, next)) = self.appends.get(self.first) else { return true };
        if !Values::is_known(value) {
            return true;
        }
        let suffix = |op: &Op| if let ValueOp::Append(suffix, _) = op.step { length(suffix, values) } else { 0 };
        length(value, values) + suffix(op) + suffix(&ops[*next]) <= *after
    }
}
