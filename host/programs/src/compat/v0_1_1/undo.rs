//! The effect of a crash on files, in saved runs of release 0.1.1. Synced writes survive, and possibly the first ones after them.
//!
//! Names are durable at once, in the order of their changes, as on a file system with a journal.

use crate::compat::UnsyncedChange;
use crate::errno::SyscallResult;
use crate::files::{Content, Files, InodeId};
use crate::random::RandomStream;

impl Files {
    /// Remembers from now on what a crash has to undo.
    pub(crate) fn can_crash(&mut self) {
        self.can_crash = true;
    }

    /// Remembers the bytes from `start` to `end` before they change.
    pub(crate) fn remember_for_undo(&mut self, inode: InodeId, start: usize, end: usize) -> SyscallResult {
        if !self.can_crash {
            return Ok(());
        }
        let bytes = self.bytes(inode)?;
        let len = bytes.len();
        let at = start.min(len);
        let replaced = bytes[at..end.clamp(at, len)].to_vec();
        self.inodes[inode].unsynced.push(UnsyncedChange { at, replaced, len });
        Ok(())
    }

    /// Makes all changes of a file durable.
    pub(crate) fn sync(&mut self, inode: InodeId) {
        self.inodes[inode].unsynced.clear();
    }

    /// Loses what was not synced, and all descriptors. Half of the crashes lose all of it, and the others the last part of
    /// it, a whole number of writes.
    pub(crate) fn crash(&mut self, rng: &mut RandomStream) {
        for inode in 1..self.inodes.len() {
            let unsynced = std::mem::take(&mut self.inodes[inode].unsynced);
            let most = if rng.below(2) == 0 { 0 } else { unsynced.len() as u64 };
            let kept = usize::try_from(rng.below(most + 1)).unwrap_or_default();
            if let Content::File { bytes, .. } = &mut self.inodes[inode].content {
                for UnsyncedChange { at, replaced, len } in unsynced.into_iter().skip(kept).rev() {
                    bytes.resize(len, 0);
                    bytes[at..at + replaced.len()].copy_from_slice(&replaced);
                }
            }
        }
        self.close_all();
    }

    /// Closes all descriptors, as the operating system does when a program ends.
    pub(crate) fn close_all(&mut self) {
        for inode in 1..self.inodes.len() {
            self.inodes[inode].open_count = 0;
            self.free_if_unused(inode);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::{Disk, ROOT};
    use crate::nanos::Nanos;
    use crate::random::Purpose;
    use std::collections::BTreeSet;

    #[test]
    fn a_crash_keeps_what_was_synced_and_a_first_part_of_the_rest() {
        let mut seen = BTreeSet::new();
        for seed in 0..40 {
            let mut files = Files::new(Disk::default(), Nanos::ZERO);
            files.can_crash();
            let place = files.find(ROOT, "/file", true).unwrap();
            let file = files.create_file(&place, Nanos::new(1)).unwrap();
            files.write(file, 0, b"durable", Nanos::new(2)).unwrap();
            files.sync(file);
            files.write(file, 0, b"DUR", Nanos::new(3)).unwrap();
            files.resize(file, 4, Nanos::new(4)).unwrap();
            files.write(file, 6, b"!", Nanos::new(5)).unwrap();
            files.crash(&mut RandomStream::new(seed, Purpose::Disk));
            seen.insert(String::from_utf8(files.bytes(file).unwrap().clone()).unwrap());
        }
        assert_eq!(seen.iter().map(String::as_str).collect::<Vec<_>>(), ["DURa", "DURa\0\0!", "DURable", "durable"]);
    }
}
