//! Reports a failed sync to each descriptor that was open then, once, as Linux does. The failure has lost the writes of all of them.

use crate::files::{InodeId, SyncRequest};
use std::collections::{BTreeMap, BTreeSet};

/// The last failed sync of a file.
struct FailedSync {
    /// The descriptors up to this number were open when it began.
    newest: u64,
    reported: BTreeSet<u64>,
}

#[derive(Default)]
pub(super) struct SyncErrors {
    /// The syncs without an answer, each with the number of the newest descriptor at its start.
    pending: BTreeMap<u64, (SyncRequest, u64)>,
    failures: BTreeMap<InodeId, FailedSync>,
}

impl SyncErrors {
    pub(super) fn begin(&mut self, number: u64, request: SyncRequest, newest: u64) {
        self.pending.insert(number, (request, newest));
    }

    /// Takes the answer of the disk. Returns whether the call succeeds.
    pub(super) fn end(&mut self, number: u64, succeeds: bool) -> bool {
        let Some((SyncRequest { inode, open_id, .. }, newest)) = self.pending.remove(&number) else { return succeeds };
        if !succeeds {
            self.failures.insert(inode, FailedSync { newest, reported: BTreeSet::new() });
        }
        self.failures.get_mut(&inode).is_none_or(|last| open_id > last.newest || !last.reported.insert(open_id))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_open_descriptor_of_the_file_gets_a_failure_once() {
        let mut errors = SyncErrors::default();
        // The file, the descriptor, the newest descriptor, the answer of the disk, and that of the call.
        let syncs = [
            (1, 1, 3, true, true),
            (1, 1, 3, false, false),
            (1, 1, 3, true, true),
            (2, 3, 3, true, true),
            (1, 4, 4, true, true),
            (1, 2, 4, true, false),
            (1, 2, 4, true, true),
        ];
        for (number, (inode, open_id, newest, of_disk, of_call)) in (0..).zip(syncs) {
            errors.begin(number, SyncRequest { inode, open_id, bytes: raftbox_event::SyncedBytes::ALL }, newest);
            assert_eq!(errors.end(number, of_disk), of_call, "sync {number}");
        }
    }
}
