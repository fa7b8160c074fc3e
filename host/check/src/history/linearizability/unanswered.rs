//! Chooses the operations without an answer that the search of one piece of a history must consider.
//!
//! Such an operation may take effect at any later time, or never. So they pile up in a long history, and each one
//! multiplies the possible orders. But most of them cannot matter to a given piece:
//!
//! ```text
//! the piece has only `get -> 2`
//! put 2                     matters: the piece expects its value
//! compare-and-set 1 to 2    matters for the same reason, and expects 1
//! put 1                     so it matters too
//! put 7                     does not matter
//! ```

use super::op::Op;
use super::part::SelectedOp;
use super::values::{ValueId, ValueOp};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::sorted::set_of;
use std::collections::{BTreeMap, BTreeSet};

/// The operations of a key without an answer, by their indexes. Each list is in the order of their invocations.
#[derive(Default)]
pub(super) struct Unanswered {
    /// Those that write a whole value, by that value. Equal operations share a list.
    writes: BTreeMap<ValueId, BTreeMap<ValueOp, Vec<usize>>>,
    appends_and_increments: Vec<usize>,
    /// Those that the order of earlier pieces already has.
    placed: BTreeSet<usize>,
}

/// The operations among which [`Unanswered::relevant_to`] chooses.
#[derive(Clone, Copy)]
pub(super) enum Candidates {
    /// For a search that continues the order of earlier pieces.
    NotPlaced,
    /// For a search that assumes nothing about that order.
    All,
}

impl Unanswered {
    pub(super) fn new(ops: &[Op]) -> Self {
        let mut unanswered = Self::default();
        for (index, op) in ops.iter().enumerate().filter(|(_, op)| op.is_optional && !op.is_read_only()) {
            match op.written_value() {
                Some(value) => unanswered.writes.entry(value).or_default().entry(op.value_op).or_default().push(index),
                None => unanswered.appends_and_increments.push(index),
            }
        }
        unanswered
    }

    pub(super) fn mark_placed(&mut self, indexes: &[usize]) {
        for index in indexes {
            self.placed.insert(*index);
        }
    }

    pub(super) fn unmark_placed(&mut self, indexes: &[usize]) {
        for index in indexes {
            self.placed.remove(index);
        }
    }

    /// Returns the sorted indexes of the unanswered operations before the index `end` that can affect a piece.
    pub(super) fn relevant_to(
        &self,
        piece: &[SelectedOp],
        ops: &[Op],
        end: usize,
        candidates: Candidates,
    ) -> Vec<usize> {
        let is_candidate = |index: &&usize| match candidates {
            Candidates::NotPlaced => **index < end && !self.placed.contains(index),
            Candidates::All => **index < end,
        };
        let mut relevant: Vec<usize> = self.appends_and_increments.iter().filter(is_candidate).copied().collect();

        // An append or an increment can turn any value into an expected one.
        let piece_ops = || piece.iter().map(|selected| &ops[selected.index]);
        let all_values_matter =
            !relevant.is_empty() || piece_ops().any(|op| !op.is_register_op() || op.accepts_many_values());
        let mut wanted: BTreeSet<ValueId> = if all_values_matter {
            set_of(self.writes.keys().copied())
        } else {
            set_of(piece_ops().filter_map(Op::expected_value))
        };

        // Between two required operations, an order never needs the same write twice: after the second one, the key is
        // as it was after the first.
        let equal_writes_max = piece.iter().filter(|selected| !selected.is_optional).count() + 1;

        // Add the writers of each wanted value. A compare-and-set makes its old value wanted too.
        let mut pending: Vec<ValueId> = wanted.iter().copied().collect();
        while let Some(value) = pending.pop() {
            for (value_op, indexes) in self.writes.get(&value).into_iter().flatten() {
                relevant.extend(indexes.iter().filter(is_candidate).take(equal_writes_max));
                if let ValueOp::Swap(expected, ..) = value_op
                    && wanted.insert(*expected)
                {
                    pending.push(*expected);
                }
            }
        }
        relevant.shared_sort();
        relevant
    }
}
