//! Decides which calls of `fsync` fail after the disk has failed one. `Storage` reports each sync here.
//!
//! A failed sync loses the writes of all descriptors of its file. So Linux reports it once to each descriptor that was
//! open at that time. Each call of `open` has an `open_id`, and a later call has a higher one:
//!
//! ```text
//! open_id   the disk   fsync returns
//! 1         fails      EIO             1 and 2 are open
//! 1         succeeds   0               1 has had the error
//! 3         succeeds   0               3 was opened later
//! 2         succeeds   EIO             2 gets the error now
//! ```

use crate::files::{InodeId, SyncRequest};
use std::collections::{BTreeMap, BTreeSet};

/// A sync that the disk has not answered.
struct PendingSync {
    request: SyncRequest,
    /// The highest `open_id` at its start.
    last_open_id: u64,
}

/// The last failed sync of a file.
struct FailedSync {
    /// The highest `open_id` at its start.
    last_open_id: u64,
    /// The `open_id`s that have had its error.
    reported_to: BTreeSet<u64>,
}

#[derive(Default)]
pub(super) struct SyncErrors {
    pending_by_id: BTreeMap<u64, PendingSync>,
    failures: BTreeMap<InodeId, FailedSync>,
}

impl SyncErrors {
    pub(super) fn begin(&mut self, sync_id: u64, request: SyncRequest, last_open_id: u64) {
        self.pending_by_id.insert(sync_id, PendingSync { request, last_open_id });
    }

    /// Takes the answer of the disk. Returns whether the program's call succeeds.
    pub(super) fn end(&mut self, sync_id: u64, disk_succeeded: bool) -> bool {
        let Some(PendingSync { request, last_open_id }) = self.pending_by_id.remove(&sync_id) else {
            return disk_succeeded;
        };
        if !disk_succeeded {
            self.failures.insert(request.inode, FailedSync { last_open_id, reported_to: BTreeSet::new() });
        }

        let Some(failure) = self.failures.get_mut(&request.inode) else { return true };
        if request.open_id > failure.last_open_id {
            return true;
        }
        let is_first_report = failure.reported_to.insert(request.open_id);
        !is_first_report
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_open_descriptor_of_the_file_gets_a_failure_once() {
        let mut errors = SyncErrors::default();
        // The columns: the inode, the caller's `open_id`, the highest `open_id` so far, whether the disk succeeds, and
        // whether the call succeeds. The sixth call fails because 2 was open during the second, and has not had the
        // error.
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
