//! The syncs of a disk, from their start to their result.
//!
//! A disk queues its *operations*, the writes and truncations that are not durable yet. A sync covers operations that
//! were issued before it, and *settles* them when it ends: they leave the queue, and are durable if it succeeds, or
//! lost if it fails. Until then they are *in doubt*. Syncs end in the order of their start.
//!
//! A node reads the *view*: the durable data with the queued operations on top. The sync of a *guest*, a Raft node
//! written for raftbox, covers all files. That of an ordinary server (a *program*) has a [`SyncScope`], which is mostly
//! one file and the directories. It can be limited further to some bytes, as `msync` does.
//!
//! ```text
//! action                        queue      durable
//! write A to file 1, B to 2     A B
//! a sync of file 1 starts       A B
//! write C to file 1             A B C
//! the sync succeeds             B C        A
//! ```

use super::Disk;
use super::queue::Operation;
use raftbox_event::{SyncScope, SyncedBytes};

/// A sync that has no result yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct PendingSync {
    number: u64,
    /// The node's own name for the sync. The node gets it back with the result.
    ticket: u64,
    /// The total number of operations that were issued before this sync.
    pub(super) issued_before: u64,
    /// The files that it covers; `None` for all files.
    scope: Option<SyncScope>,
    /// The part of the file that it covers.
    bytes: SyncedBytes,
}

impl Disk {
    /// Starts a sync of all earlier operations. Returns the number of the sync in this boot, from 0.
    pub fn sync(&mut self, ticket: u64) -> u64 {
        self.start_sync(ticket, None, SyncedBytes::ALL)
    }

    /// Starts a sync of a [`SyncScope`]. Returns the number of the sync in this boot, which is also its ticket.
    pub fn sync_file(&mut self, file: u32) -> u64 {
        self.sync_scope(SyncScope::of(file), SyncedBytes::ALL)
    }

    pub(in crate::world) fn sync_scope(&mut self, scope: SyncScope, bytes: SyncedBytes) -> u64 {
        self.start_sync(self.syncs_started, Some(scope), bytes)
    }

    /// Returns the part of a file that a sync of some pages covers, or `None` if that part has all its writes.
    ///
    /// Operations on the same bytes must become durable in their order. So the part grows by each write that reaches
    /// into it. With writes to 10..30, 25..40 and 90..95, a sync of 0..20 covers 0..40.
    #[cfg(any(test, feature = "wasmtime"))]
    pub(in crate::world) fn partial_sync_range(&self, file: u32, bytes: SyncedBytes) -> Option<SyncedBytes> {
        if bytes == SyncedBytes::ALL || self.has_misdirected {
            return None;
        }

        let mut writes = Vec::new();
        let mut written_end = 0;
        for operation in self.operations.iter().filter(|operation| operation.file == file) {
            if !operation.truncates {
                let end = operation.offset + operation.len as u64;
                writes.push(operation.offset..end);
                written_end = written_end.max(end);
            } else if operation.offset < written_end {
                // This truncation has cut an earlier write. Each sync covers it, so the sync must cover that write too.
                return None;
            }
        }

        // Grow the part towards the end of the file, and then towards its start.
        let mut part = bytes;
        writes.sort_unstable_by_key(|write| write.start);
        for write in &writes {
            if write.start < part.end {
                part.end = part.end.max(write.end);
            }
        }
        writes.sort_unstable_by_key(|write| std::cmp::Reverse(write.end));
        for write in &writes {
            if write.end > part.start {
                part.start = part.start.min(write.start);
            }
        }

        let leaves_out_write = writes.iter().any(|write| part.leaves_out(file, write.start));
        if leaves_out_write { Some(part) } else { None }
    }

    fn start_sync(&mut self, ticket: u64, scope: Option<SyncScope>, bytes: SyncedBytes) -> u64 {
        let number = self.syncs_started;
        self.syncs_started += 1;
        let issued_before = self.issued();
        self.syncs.push_back(PendingSync { number, ticket, issued_before, scope, bytes });
        number
    }

    /// Completes the sync with this number, and returns its ticket. Returns `None` if that sync is not the next in
    /// order.
    pub fn synced(&mut self, number: u64, ok: bool) -> Option<u64> {
        let sync = *self.syncs.front().filter(|sync| sync.number == number)?;
        self.syncs.pop_front();
        assert!(
            (self.settled..=self.issued()).contains(&sync.issued_before),
            "syncs settle operations in the order of their start"
        );
        let issued_at_first = self.issued();
        let lost_at_first = self.lost;

        if !ok {
            // Build the node's view now, before the failed writes are dropped.
            self.has_failed_sync = true;
            self.view();
        }
        #[cfg(any(test, feature = "wasmtime"))]
        if !ok || self.lies {
            self.suspect_written_bytes();
        }
        // A lying disk reports success, but leaves the operations in the queue.
        if ok && self.lies {
            return Some(sync.ticket);
        }

        if let Some(scope) = sync.scope {
            self.settle_scope(scope, sync, ok);
        } else {
            while self.settled < sync.issued_before {
                self.settle_oldest(ok);
            }
        }

        // The node can read the durable data again, so its view is dropped.
        if self.operations.is_empty() && !self.has_failed_sync {
            // The comparison is only for guests, whose syncs have no scope. A program's removed files leave the view
            // before they leave the durable data.
            let view = self.view.take().filter(|_| sync.scope.is_none());
            assert!(view.is_none_or(|view| view == self.durable), "a node reads the same before and after a sync");
        }

        assert!(self.issued() == issued_at_first, "each operation is settled or still in doubt");
        assert!(!ok || self.lost == lost_at_first, "a successful sync loses nothing");
        assert!(
            sync.scope.is_some() || self.settled == sync.issued_before,
            "a sync of all files settles exactly the earlier operations"
        );
        self.assert_invariants();
        Some(sync.ticket)
    }

    /// Records that a sync has lost writes. Each file is then suspect up to its length on the disk or in the node's
    /// view, whichever is greater.
    #[cfg(any(test, feature = "wasmtime"))]
    fn suspect_written_bytes(&mut self) {
        self.metadata.had_fault = true;
        self.metadata.promises.has_bad_sync = true;
        for file in Vec::from_iter(self.metadata.files.keys().copied()) {
            let end = self.len(file).max(self.durable.get(file).map_or(0, |durable| durable.len));
            self.metadata.files.entry(file).or_default().suspect_up_to(end);
        }
    }

    /// Records that the bytes of a durable operation are right again after a fault, unless a write went astray.
    #[cfg(any(test, feature = "wasmtime"))]
    fn repair(&mut self, Operation { file, offset, len, truncates, .. }: Operation) {
        if self.metadata.had_fault
            && !self.has_misdirected
            && let Some(metadata) = self.metadata.files.get_mut(&file)
        {
            let end = if truncates { u64::MAX } else { offset + len as u64 };
            metadata.doubtful.remove(&(offset..end));
        }
    }

    /// Removes the oldest operation from the queue, and makes it durable if `ok`.
    fn settle_oldest(&mut self, ok: bool) {
        let operation = self.operations.pop_front().expect("a sync covers only operations that were issued");
        self.finish(operation, ok);
        self.write_buffer.trim(self.operations.front());
    }

    /// Makes an operation that has left the queue durable if `ok`, and counts it as lost if not.
    fn finish(&mut self, operation: Operation, ok: bool) {
        self.settled += 1;
        self.write_buffer.needed -= operation.len;
        if ok {
            self.durable.apply(operation, self.write_buffer.bytes_of(operation));
            #[cfg(any(test, feature = "wasmtime"))]
            self.repair(operation);
        } else {
            self.lost += 1;
        }
    }

    /// Settles the operations that a program's sync covers. The others stay in the queue, in their order.
    fn settle_scope(&mut self, scope: SyncScope, sync: PendingSync, ok: bool) {
        let is_in_scope = |&Operation { file, offset, truncates, .. }: &Operation| {
            scope.settles(file, truncates, ok) && (truncates || !sync.bytes.leaves_out(file, offset))
        };
        // The queue has operations from before the start of the sync, and then later ones.
        let earlier_count = usize::try_from(sync.issued_before - self.settled).expect("they are in memory");
        let later_count = self.operations.len() - earlier_count;

        // Take the queue from the first operation that can be in scope, and put back those that are not covered.
        let taken = self.operations.take_for(scope);
        let untouched_count = self.operations.len();
        for (index, operation) in taken {
            if index < earlier_count && is_in_scope(&operation) {
                self.update_given_up(operation, ok);
                self.finish(operation, ok);
            } else {
                self.operations.push_back(operation);
            }
        }
        self.write_buffer.trim(self.operations.front());

        assert!(self.operations.len() >= later_count, "a sync settles no later operation");
        let mut remaining_earlier = self.operations.range(untouched_count..).rev().skip(later_count);
        assert!(!remaining_earlier.any(is_in_scope), "a sync leaves nothing that it covers in doubt");

        if ok {
            self.save_retried(scope);
        }
    }
}
