//! Operations without an answer. They may take effect at any later time, so a long history collects them. A search of a
//! piece needs only those that can matter there.

use super::machine::Op;
use super::values::{ValueId, ValueOp};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::sorted::set_of;
use std::collections::{BTreeMap, BTreeSet};

/// The operations of a key without an answer, in the order of their requests.
#[derive(Default)]
pub(super) struct Unanswered {
    /// Those that write a value, by that value and by their step.
    writes: BTreeMap<ValueId, BTreeMap<ValueOp, Vec<usize>>>,
    /// Appends and increments.
    others: Vec<usize>,
    /// Those that already have a place.
    placed: BTreeSet<usize>,
}

impl Unanswered {
    pub(super) fn new(ops: &[Op]) -> Self {
        let mut unanswered = Self::default();
        for (number, op) in ops.iter().enumerate().filter(|(_, op)| op.open && !op.observes()) {
            match op.leaves() {
                Some(value) => unanswered.writes.entry(value).or_default().entry(op.step).or_default().push(number),
                None => unanswered.others.push(number),
            }
        }
        unanswered
    }

    /// Marks operations as placed, or as not placed.
    pub(super) fn mark(&mut self, numbers: &[usize], is_placed: bool) {
        for number in numbers {
            if is_placed {
                self.placed.insert(*number);
            } else {
                self.placed.remove(number);
            }
        }
    }

    /// Returns the unanswered operations before number `end` that can affect `others`. With `is_fresh`, it includes those already placed.
    ///
    /// Between two others, an order never needs the same write twice: after the second one, the key is as it was after
    /// the first. So it needs each write at most once more than there are others. Of the writes whose values no
    /// operation expects, each is as good as another.
    pub(super) fn that_matter(&self, ops: &[Op], others: &[(usize, bool)], end: usize, is_fresh: bool) -> Vec<usize> {
        let most = others.iter().filter(|(_, open)| !open).count() + 1;
        let is_there = |number: &&usize| **number < end && (is_fresh || !self.placed.contains(number));
        let mut found: Vec<usize> = self.others.iter().filter(is_there).copied().collect();
        let steps = || others.iter().map(|(number, _)| &ops[*number]);
        let grows = !found.is_empty() || steps().any(|op| matches!(op.step, ValueOp::Append(..) | ValueOp::Add(..)));
        let mut seen: BTreeSet<ValueId> = match grows || steps().any(Op::accepts_any) {
            // Any value can lead to another one.
            true => set_of(self.writes.keys().copied()),
            false => set_of(steps().filter_map(Op::expects)),
        };
        let mut values: Vec<ValueId> = seen.iter().copied().collect();
        while let Some(value) = values.pop() {
            for (step, numbers) in self.writes.get(&value).into_iter().flatten() {
                found.extend(numbers.iter().filter(is_there).take(most));
                if let ValueOp::Swap(expected, ..) = step
                    && seen.insert(*expected)
                {
                    values.push(*expected);
                }
            }
        }
        found.shared_sort();
        found
    }
}
