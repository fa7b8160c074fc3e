//! Syncs, from their start to their answer. A sync covers the operations that were issued before it.

use super::Disk;
use super::queue::Operation;
use raftbox_event::SyncScope;

/// A sync that is not answered yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct PendingSync {
    number: u64,
    ticket: u64,
    /// The total number of operations that were issued before this sync.
    covers: u64,
    /// The files that it covers; `None` for all files.
    file: Option<SyncScope>,
}

impl Disk {
    /// Starts a sync of all earlier operations. Returns the number of the sync in this boot, from 0.
    pub fn sync(&mut self, ticket: u64) -> u64 {
        self.start_sync(ticket, None)
    }

    /// Starts a sync of a [`SyncScope`]. Returns the number of the sync in this boot, which is also its ticket.
    pub fn sync_file(&mut self, file: u32) -> u64 {
        self.sync_scope(SyncScope::of(file))
    }

    pub(in crate::world) fn sync_scope(&mut self, scope: SyncScope) -> u64 {
        self.start_sync(self.syncs_asked, Some(scope))
    }

    fn start_sync(&mut self, ticket: u64, file: Option<SyncScope>) -> u64 {
        let number = self.syncs_asked;
        self.syncs_asked += 1;
        let covers = self.issued();
        self.syncs.push_back(PendingSync { number, ticket, covers, file });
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
            self.failed = true;
            self.current();
        }
        if ok && self.lies {
            return Some(sync.ticket);
        }
        if let Some(scope) = sync.file {
            self.settle_file(scope, sync.covers, ok);
        }
        while sync.file.is_none() && self.settled < sync.covers {
            self.settle(ok);
        }
        if self.operations.is_empty() && !self.failed {
            // A program frees its removed files in the view first.
            let view = self.current.take().filter(|_| sync.file.is_none());
            assert!(view.is_none_or(|view| view == self.durable), "a node reads the same before and after a sync");
        }
        assert!(self.issued() == issued, "each operation is settled or still in doubt");
        assert!(!ok || self.lost == lost, "a successful sync loses nothing");
        assert!(
            sync.file.is_some() || self.settled == sync.covers,
            "a sync of all files settles exactly the earlier operations"
        );
        self.check();
        Some(sync.ticket)
    }

    /// Removes the oldest operation from the queue, and makes it durable if `ok`.
    fn settle(&mut self, ok: bool) {
        let operation = self.operations.pop_front().expect("a sync covers only operations that were issued");
        self.finish(operation, ok);
        self.waiting.trim(self.operations.front());
    }

    /// Makes an operation that has left the queue durable if `ok`, and counts it as lost if not.
    fn finish(&mut self, operation: Operation, ok: bool) {
        self.settled += 1;
        if ok {
            self.durable.apply(operation, self.waiting.of(operation));
        } else {
            self.lost += 1;
        }
    }

    /// Like `settle`, for all operations that a sync of one file covers. The others stay in doubt, in their order.
    fn settle_file(&mut self, scope: SyncScope, covers: u64, ok: bool) {
        let issued = usize::try_from(covers - self.settled).expect("they are in memory");
        let later = self.operations.len() - issued;
        for (place, operation) in std::mem::take(&mut self.operations).into_iter().enumerate() {
            if place < issued && scope.settles(operation.file, operation.truncates, ok) {
                self.follow_pages(operation, ok);
                self.finish(operation, ok);
            } else {
                self.operations.push_back(operation);
            }
        }
        self.waiting.trim(self.operations.front());
        assert!(self.operations.len() >= later, "a sync settles no later operation");
        let mut earlier = self.operations.iter().rev().skip(later);
        assert!(
            !earlier.any(|left| scope.settles(left.file, left.truncates, ok)),
            "a sync leaves nothing of its file in doubt"
        );
        if ok {
            self.save_retried(scope);
        }
    }
}
