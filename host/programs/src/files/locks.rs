//! The advisory locks of `flock` and `fcntl` on a machine. `calls::locks` sets them, and a `close` releases them.
//!
//! A lock covers a range of bytes. It blocks only other locks, not reads or writes. An owner has at most one lock on
//! each byte, so a new lock splits or merges its earlier ones:
//!
//! ```text
//! call of one owner    its locks afterwards
//! read-lock 0..100     read 0..100
//! write-lock 40..60    read 0..40, write 40..60, read 60..100
//! read-lock 40..60     read 0..100
//! ```

use super::InodeId;
use std::ops::Range;

/// The holder of a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Owner {
    /// The open file with this [id](super::OpenFile::open_id), by `flock`. It never conflicts with the other two kinds.
    Flock(u64),
    /// The process with this pid, by `F_SETLK`.
    Process(u32),
    /// The open file with this id, by `F_OFD_SETLK`.
    OpenFile(u64),
}

/// A lock on some bytes of a file.
#[derive(Clone, Debug)]
pub(crate) struct Lock {
    pub(crate) inode: InodeId,
    pub(crate) owner: Owner,
    pub(crate) bytes: Range<u64>,
    pub(crate) is_exclusive: bool,
}

impl Lock {
    fn overlaps(&self, other: &Self) -> bool {
        self.bytes.start < other.bytes.end && other.bytes.start < self.bytes.end
    }

    fn has_same_file_and_owner(&self, other: &Self) -> bool {
        self.inode == other.inode && self.owner == other.owner
    }

    fn is_flock(&self) -> bool {
        matches!(self.owner, Owner::Flock(_))
    }

    fn conflicts_with(&self, other: &Self) -> bool {
        self.inode == other.inode
            && self.owner != other.owner
            && self.is_flock() == other.is_flock()
            && (self.is_exclusive || other.is_exclusive)
            && self.overlaps(other)
    }

    fn can_merge_with(&self, other: &Self) -> bool {
        let is_adjacent = self.bytes.end == other.bytes.start || self.bytes.start == other.bytes.end;
        self.has_same_file_and_owner(other) && self.is_exclusive == other.is_exclusive && is_adjacent
    }
}

/// The locks of a machine.
#[derive(Debug, Default)]
pub(crate) struct Locks(Vec<Lock>);

impl Locks {
    /// Returns a held lock that prevents the wanted one. Of several, that is the first in the file.
    pub(crate) fn conflict(&self, wanted: &Lock) -> Option<&Lock> {
        self.0.iter().filter(|held| held.conflicts_with(wanted)).min_by_key(|held| held.bytes.start)
    }

    /// Unlocks the bytes of `unlocked` for its owner, which keeps its locks on the bytes around them.
    pub(crate) fn clear(&mut self, unlocked: &Lock) {
        let own_locks: Vec<Lock> = self.0.extract_if(.., |held| held.has_same_file_and_owner(unlocked)).collect();
        for held in own_locks {
            let before = held.bytes.start..held.bytes.end.min(unlocked.bytes.start);
            let after = held.bytes.start.max(unlocked.bytes.end)..held.bytes.end;
            for bytes in [before, after] {
                if !bytes.is_empty() {
                    self.0.push(Lock { bytes, ..held });
                }
            }
        }
    }

    /// Sets a lock that has no [conflict](Self::conflict), and merges it with its neighbours.
    pub(crate) fn set(&mut self, requested: &Lock) {
        self.clear(requested);

        let mut bytes = requested.bytes.clone();
        for neighbour in self.0.extract_if(.., |held| held.can_merge_with(requested)) {
            bytes = bytes.start.min(neighbour.bytes.start)..bytes.end.max(neighbour.bytes.end);
        }
        let merged = Lock { bytes, ..*requested };

        assert!(self.conflict(&merged).is_none(), "an exclusive lock has no other holder");
        let is_locked_twice = self.0.iter().any(|held| held.has_same_file_and_owner(&merged) && held.overlaps(&merged));
        assert!(!is_locked_twice, "an owner has one lock on a byte");
        self.0.push(merged);
    }

    /// Ends the locks of an owner on a file.
    pub(crate) fn release(&mut self, owner: Owner, inode: InodeId) {
        self.0.retain(|lock| (lock.owner, lock.inode) != (owner, inode));
    }
}
