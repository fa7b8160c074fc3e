//! Syncs, from their start to their answer. A sync covers the operations that were issued before it.

use super::Disk;
use super::queue::Operation;
use raftbox_event::{SyncScope, SyncedBytes};

/// A sync that is not answered yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct PendingSync {
    number: u64,
    ticket: u64,
    /// The total number of operations that were issued before this sync.
    pub(super) covers: u64,
    /// The files that it covers; `None` for all files.
    file: Option<SyncScope>,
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
    /// Operations on the same bytes must become durable in their order. So the part grows by each write that reaches into it.
    #[cfg(any(test, feature = "wasmtime"))]
    pub(in crate::world) fn partial_sync_range(&self, file: u32, bytes: SyncedBytes) -> Option<SyncedBytes> {
        if bytes == SyncedBytes::ALL || self.has_misdirected {
            return None;
        }
        let (mut writes, mut longest) = (Vec::new(), 0);
        for operation in self.operations.iter().filter(|operation| operation.file == file) {
            let (start, end) = (operation.offset, operation.offset + operation.len as u64);
            if !operation.truncates {
                writes.push((start, end));
                longest = longest.max(end);
            } else if start < longest {
                // This truncation has cut an earlier write. Each sync covers it, so the sync must cover that write too.
                return None;
            }
        }
        writes.sort_unstable();
        let SyncedBytes { mut start, mut end } = bytes;
        writes.iter().for_each(|write| end = if write.0 < end { end.max(write.1) } else { end });
        writes.sort_unstable_by_key(|write| std::cmp::Reverse(write.1));
        writes.iter().for_each(|write| start = if write.1 > start { start.min(write.0) } else { start });
        let part = SyncedBytes { start, end };
        writes.iter().any(|write| part.leaves_out(file, write.0)).then_some(part)
    }

    fn start_sync(&mut self, ticket: u64, file: Option<SyncScope>, bytes: SyncedBytes) -> u64 {
        let number = self.syncs_started;
        self.syncs_started += 1;
        let covers = self.issued();
        self.syncs.push_back(PendingSync { number, ticket, covers, file, bytes });
        number
    }

    /// Completes the sync with this number, and returns its ticket. Returns `None` if that sync is not the next in order.
    pub fn synced(&mut self, number: u64, ok: bool) -> Option<u64> {
        let sync = *self.syncs.front().filter(|sync| sync.number == number)?;
        self.syncs.pop_front();
        assert!(
            (self.settled..=self.issued()).contains(&sync.covers),
            "syncs settle operations in the order of their start"
        );
        let (issued, lost) = (self.issued(), self.lost);
        if !ok {
            // Build the node's view now, before the failed writes are dropped.
            self.has_failed_sync = true;
            self.view();
        }
        #[cfg(any(test, feature = "wasmtime"))]
        if !ok || self.lies {
            self.suspect_written_bytes();
        }
        if ok && self.lies {
            return Some(sync.ticket);
        }
        if let Some(scope) = sync.file {
            self.settle_file(scope, sync, ok);
        }
        while sync.file.is_none() && self.settled < sync.covers {
            self.settle(ok);
        }
        if self.operations.is_empty() && !self.has_failed_sync {
            // The comparison is only for guests. A program's removed files leave the view before they leave the durable data.
            let view = self.view.take().filter(|_| sync.file.is_none());
            assert!(view.is_none_or(|view| view == self.durable), "a node reads the same before and after a sync");
        }
        assert!(self.issued() == issued, "each operation is settled or still in doubt");
        assert!(!ok || self.lost == lost, "a successful sync loses nothing");
        assert!(
            sync.file.is_some() || self.settled == sync.covers,
            "a sync of all files settles exactly the earlier operations"
        );
        self.assert_invariants();
        Some(sync.ticket)
    }

    /// Records that a sync has lost writes. Only bytes that a file has, on the disk or in the node's view, can then be wrong.
    #[cfg(any(test, feature = "wasmtime"))]
    fn suspect_written_bytes(&mut self) {
        self.metadata.had_fault = true;
        self.metadata.promises.has_bad_sync = true;
        for file in Vec::from_iter(self.metadata.files.keys().copied()) {
            let end = self.len(file).max(self.durable.get(file).map_or(0, |durable| durable.len));
            self.metadata.files.entry(file).or_default().suspect_up_to(end);
        }
    }

    /// Ends the doubt about the bytes of an operation that has become durable. A misdirected write repairs nothing.
    #[cfg(any(test, feature = "wasmtime"))]
    fn repair(&mut self, Operation { file, offset, len, truncates, .. }: Operation) {
        if self.metadata.had_fault
            && !self.has_misdirected
            && let Some(about) = self.metadata.files.get_mut(&file)
        {
            let end = if truncates { u64::MAX } else { offset + len as u64 };
            about.doubtful.remove(&(offset..end));
        }
    }

    /// Removes the oldest operation from the queue, and makes it durable if `ok`.
    fn settle(&mut self, ok: bool) {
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

    /// Like `settle`, for all operations that a sync of one file covers. The others stay in doubt, in their order.
    fn settle_file(&mut self, scope: SyncScope, PendingSync { covers, bytes, .. }: PendingSync, ok: bool) {
        let settles = |&Operation { file, offset, truncates, .. }: &Operation| {
            scope.settles(file, truncates, ok) && (truncates || !bytes.leaves_out(file, offset))
        };
        let issued = usize::try_from(covers - self.settled).expect("they are in memory");
        let later = self.operations.len() - issued;
        let taken = self.operations.take_for(scope);
        let untouched = self.operations.len();
        for (place, operation) in taken {
            if place < issued && settles(&operation) {
                self.follow_pages(operation, ok);
                self.finish(operation, ok);
            } else {
                self.operations.push_back(operation);
            }
        }
        self.write_buffer.trim(self.operations.front());
        assert!(self.operations.len() >= later, "a sync settles no later operation");
        let mut earlier = self.operations.range(untouched..).rev().skip(later);
        assert!(!earlier.any(settles), "a sync leaves nothing that it covers in doubt");
        if ok {
            self.save_retried(scope);
        }
    }
}
