//! Keeps the calls and returns of operations in the order of time, as a doubly linked list.
//!
//! The search for a sequential order walks this list to find the operations that can come next. It unlinks each one
//! that it puts into its order, and links it again when it backtracks. An unlinked entry keeps its own links, so both
//! take constant time (Knuth's "dancing links").
//!
//! ```text
//! operation 0 runs from time 1 to 4, operation 1 from 2 to 3, and operation 2 from 5 on, without an answer
//!
//! HEAD   call 0   call 1   return 1   return 0   call 2   END
//! 0      2        4        5          3          6        1       the number of each entry
//! ```

use super::op::Op;
use raftbox_event::sorted::SharedSort as _;

/// The start of the list.
pub(super) const HEAD: u32 = 0;
/// The end of the list.
pub(super) const END: u32 = 1;
/// The entry of the first operation's call.
const FIRST_CALL: usize = 2;

/// A doubly linked list with an entry for each call, and one for each return.
pub(super) struct Timeline {
    next: Vec<u32>,
    previous: Vec<u32>,
}

pub(super) fn call_entry(op_index: usize) -> u32 {
    u32::try_from(FIRST_CALL + 2 * op_index).expect("there are few operations")
}

fn return_entry(op_index: usize) -> u32 {
    call_entry(op_index) + 1
}

/// Returns the index of the operation to which an entry belongs.
pub(super) fn op_index(entry: u32) -> usize {
    (entry as usize - FIRST_CALL) / 2
}

pub(super) fn is_call(entry: u32) -> bool {
    entry.is_multiple_of(2)
}

impl Timeline {
    pub(super) fn new(ops: &[Op]) -> Self {
        let mut timed_entries: Vec<(u64, u32)> = Vec::new();
        for (index, op) in ops.iter().enumerate() {
            timed_entries.push((op.invoked_at, call_entry(index)));
            if op.returns() {
                timed_entries.push((op.returned_at, return_entry(index)));
            }
        }
        timed_entries.shared_sort();

        let entry_count = FIRST_CALL + 2 * ops.len();
        let mut timeline = Self { next: vec![END; entry_count], previous: vec![HEAD; entry_count] };
        let mut last = HEAD;
        for entry in timed_entries.into_iter().map(|(_, entry)| entry).chain([END]) {
            timeline.next[last as usize] = entry;
            timeline.previous[entry as usize] = last;
            last = entry;
        }
        timeline
    }

    pub(super) fn next(&self, entry: u32) -> u32 {
        self.next[entry as usize]
    }

    fn unlink(&mut self, entry: u32) {
        let next = self.next[entry as usize];
        let previous = self.previous[entry as usize];
        self.next[previous as usize] = next;
        self.previous[next as usize] = previous;
    }

    fn relink(&mut self, entry: u32) {
        let next = self.next[entry as usize];
        let previous = self.previous[entry as usize];
        self.next[previous as usize] = entry;
        self.previous[next as usize] = entry;
    }

    /// Removes an operation.
    pub(super) fn take(&mut self, index: usize, op: &Op) {
        self.unlink(call_entry(index));
        if op.returns() {
            self.unlink(return_entry(index));
        }
    }

    /// Undoes the last [`Timeline::take`], which must be that of this operation.
    pub(super) fn put_back(&mut self, index: usize, op: &Op) {
        if op.returns() {
            self.relink(return_entry(index));
        }
        self.relink(call_entry(index));
    }
}
