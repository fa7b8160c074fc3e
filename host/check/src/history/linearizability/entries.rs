//! Calls and returns in the order of time, as a list. The search removes operations from it and puts them back.

use super::machine::Op;
use raftbox_event::sorted::SharedSort as _;

/// The start of the list.
pub(super) const HEAD: u32 = 0;
/// The end of the list.
pub(super) const END: u32 = 1;

/// A doubly linked list with an entry for each call, and one for each return.
pub(super) struct Entries {
    next: Vec<u32>,
    previous: Vec<u32>,
}

/// The entry of an operation's call; that of its return is the next number.
pub(super) fn call(op: usize) -> u32 {
    u32::try_from(2 + 2 * op).expect("there are few operations")
}

/// The operation of an entry.
pub(super) fn operation(entry: u32) -> usize {
    (entry as usize - 2) / 2
}

/// Whether an entry is a call.
pub(super) fn is_call(entry: u32) -> bool {
    entry.is_multiple_of(2)
}

impl Entries {
    pub(super) fn new(ops: &[Op]) -> Self {
        let mut times: Vec<(u64, u32)> = Vec::new();
        for (number, op) in ops.iter().enumerate() {
            times.push((op.invoked_at, call(number)));
            if op.returns() {
                times.push((op.returned_at, call(number) + 1));
            }
        }
        times.shared_sort();
        let mut entries = Self { next: vec![END; 2 + 2 * ops.len()], previous: vec![HEAD; 2 + 2 * ops.len()] };
        let mut last = HEAD;
        for (_, entry) in times.into_iter().chain([(0, END)]) {
            entries.next[last as usize] = entry;
            entries.previous[entry as usize] = last;
            last = entry;
        }
        entries
    }

    pub(super) fn next(&self, entry: u32) -> u32 {
        self.next[entry as usize]
    }

    fn unlink(&mut self, entry: u32) {
        let (next, previous) = (self.next[entry as usize], self.previous[entry as usize]);
        self.next[previous as usize] = next;
        self.previous[next as usize] = previous;
    }

    fn relink(&mut self, entry: u32) {
        let (next, previous) = (self.next[entry as usize], self.previous[entry as usize]);
        self.next[previous as usize] = entry;
        self.previous[next as usize] = entry;
    }

    /// Removes an operation.
    pub(super) fn take(&mut self, number: usize, op: &Op) {
        self.unlink(call(number));
        if op.returns() {
            self.unlink(call(number) + 1);
        }
    }

    /// Undoes the last [`Entries::take`], which must be that of this operation.
    pub(super) fn put_back(&mut self, number: usize, op: &Op) {
        if op.returns() {
            self.relink(call(number) + 1);
        }
        self.relink(call(number));
    }
}
