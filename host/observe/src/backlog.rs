//! A queue of the writes and truncates of a disk that no sync has made durable yet.
//!
//! A sync of one file affects only some of them. So the queue knows where the first operation on each file is, and the
//! sync can skip all older ones:
//!
//! ```text
//! queue         write A, write A, write B, write A
//! a sync of B   takes the last two, and its caller pushes back the write to A
//! ```

use raftbox_event::sorted::Map;
use raftbox_event::{NAMES_FILE, SyncScope};
use std::collections::VecDeque;
use std::ops::Deref;

/// Only real servers sync single files. The web page runs none, so it leaves out the index to stay small.
const HAS_INDEX: bool = !cfg!(target_family = "wasm");

/// An operation on a file.
pub trait OnFile {
    /// Returns the number of that file.
    fn file(&self) -> u32;
}

/// A queue of operations.
#[derive(Clone, Debug)]
pub struct Backlog<T> {
    all: VecDeque<T>,
    /// The index in `all` of the first operation on each file. Only `first_on` fills it, on demand.
    first_by_file: Map<u32, usize>,
    /// The number of operations, from the oldest on, that `first_by_file` covers.
    indexed: usize,
}

impl<T> Default for Backlog<T> {
    fn default() -> Self {
        Self { all: VecDeque::new(), first_by_file: Map::default(), indexed: 0 }
    }
}

impl<T: PartialEq> PartialEq for Backlog<T> {
    fn eq(&self, other: &Self) -> bool {
        self.all == other.all
    }
}

impl<T: Eq> Eq for Backlog<T> {}

impl<T> Deref for Backlog<T> {
    type Target = VecDeque<T>;

    fn deref(&self) -> &VecDeque<T> {
        &self.all
    }
}

impl<T: OnFile> Backlog<T> {
    /// Adds the newest operation.
    #[inline]
    pub fn push_back(&mut self, operation: T) {
        self.all.push_back(operation);
    }

    /// Removes the oldest operation.
    #[inline]
    pub fn pop_front(&mut self) -> Option<T> {
        if HAS_INDEX && self.indexed > 0 {
            self.first_by_file.clear();
            self.indexed = 0;
        }
        self.all.pop_front()
    }

    /// Returns the operations from the index `start` on. The caller must not change their files.
    pub fn from_mut(&mut self, start: usize) -> impl DoubleEndedIterator<Item = &mut T> {
        self.all.range_mut(start..)
    }

    /// Returns the index of the first operation on a file, or the length of the queue if there is none.
    pub fn first_on(&mut self, file: u32) -> usize {
        while let Some(operation) = self.all.get(self.indexed) {
            if !self.first_by_file.contains_key(&operation.file()) {
                self.first_by_file.insert(operation.file(), self.indexed);
            }
            self.indexed += 1;
        }
        self.first_by_file.get(&file).copied().unwrap_or(self.all.len())
    }

    /// Removes the first operation that a sync can affect, and all later ones. Returns them with their indexes.
    pub fn take_for(&mut self, scope: SyncScope) -> impl Iterator<Item = (usize, T)> + use<T> {
        if !HAS_INDEX {
            return (0..).zip(std::mem::take(&mut self.all));
        }

        // A sync can also cover the directory entries, which the simulated disk stores in the special file
        // `NAMES_FILE`.
        let covers_directories = scope.settles(NAMES_FILE, /* truncates */ false, /* succeeds */ true);
        let mut start = self.first_on(scope.file());
        if covers_directories {
            start = start.min(self.first_on(NAMES_FILE));
        }

        let taken = self.all.split_off(start);
        for operation in &taken {
            if self.first_by_file.get(&operation.file()).is_some_and(|first| *first >= start) {
                self.first_by_file.remove(&operation.file());
            }
        }
        self.indexed = start;
        (start..).zip(taken)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl OnFile for u32 {
        fn file(&self) -> u32 {
            *self
        }
    }

    #[test]
    fn a_sync_takes_no_operation_before_its_first_one() {
        // Each operation is only the number of its file. `alone` syncs a file without the directory entries, and `of`
        // syncs it with them. A result has pairs of an index and a file.
        let mut backlog = Backlog::default();
        [7, 8, NAMES_FILE, 7, 9, 8].into_iter().for_each(|file| backlog.push_back(file));
        assert_eq!(Vec::from_iter(backlog.take_for(SyncScope::alone(9, false))), [(4, 9), (5, 8)]);
        assert_eq!([7, 8, 9].map(|file| backlog.first_on(file)), [0, 1, 4]);
        assert_eq!(Vec::from_iter(backlog.take_for(SyncScope::of(9))), [(2, NAMES_FILE), (3, 7)]);
        assert_eq!((backlog.pop_front(), backlog.first_on(8), backlog.first_on(7)), (Some(7), 0, 1));
    }
}
