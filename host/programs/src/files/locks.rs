//! The advisory locks of `flock` and `fcntl`. They block only other locks, not reads or writes, and end with their process.

use super::InodeId;
use std::ops::Range;

/// The holder of a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Owner {
    /// An [opening](super::OpenFile::open_id) (one call of `open`), by `flock`. These locks never conflict with those of `fcntl`.
    Flock(u64),
    /// A process, by `F_SETLK`.
    Process(u32),
    /// An opening, by `F_OFD_SETLK`.
    Opening(u64),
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

    fn is_beside(&self, other: &Self) -> bool {
        (self.inode, self.owner) == (other.inode, other.owner)
    }
}

/// The locks of a machine.
#[derive(Debug, Default)]
pub(crate) struct Locks(Vec<Lock>);

impl Locks {
    /// Returns a lock that is in the way of another.
    pub(crate) fn conflict(&self, wanted: &Lock) -> Option<&Lock> {
        let is_whole = |lock: &Lock| matches!(lock.owner, Owner::Flock(_));
        let others = self.0.iter().filter(|held| held.inode == wanted.inode && !held.is_beside(wanted));
        others
            .filter(|held| is_whole(held) == is_whole(wanted) && (held.is_exclusive || wanted.is_exclusive))
            .filter(|held| held.overlaps(wanted))
            .min_by_key(|held| held.bytes.start)
    }

    /// Frees the bytes of a lock for its owner, which keeps those around them.
    pub(crate) fn clear(&mut self, lock: &Lock) {
        for held in Vec::from_iter(self.0.extract_if(.., |held| held.is_beside(lock))) {
            let Range { start, end } = held.bytes;
            let around = [start..end.min(lock.bytes.start), start.max(lock.bytes.end)..end];
            self.0.extend(around.into_iter().filter(|bytes| !bytes.is_empty()).map(|bytes| Lock { bytes, ..held }));
        }
    }

    /// Sets a lock, and joins it with its neighbours.
    pub(crate) fn set(&mut self, mut lock: Lock) {
        self.clear(&lock);
        let own = lock.clone();
        let touches = |held: &Lock| held.bytes.end == own.bytes.start || held.bytes.start == own.bytes.end;
        for held in
            self.0.extract_if(.., |held| held.is_beside(&own) && held.is_exclusive == own.is_exclusive && touches(held))
        {
            lock.bytes = lock.bytes.start.min(held.bytes.start)..lock.bytes.end.max(held.bytes.end);
        }
        assert!(self.conflict(&lock).is_none(), "an exclusive lock has no other holder");
        assert!(
            !self.0.iter().any(|held| held.is_beside(&lock) && held.overlaps(&lock)),
            "an owner has one lock on a byte"
        );
        self.0.push(lock);
    }

    /// Ends the locks of an owner on a file.
    pub(crate) fn release(&mut self, owner: Owner, inode: InodeId) {
        self.0.retain(|lock| (lock.owner, lock.inode) != (owner, inode));
    }
}
