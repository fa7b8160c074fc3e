//! Performs steps about syncs: stall, complete at once, or fail.
//!
//! A step names a sync, which need not have started yet. [`sync_overrides`](super::sync_overrides) stores the step's decision. A disk
//! completes syncs in order, so a step that would break this order is rejected.

use super::node_steps::Done;
use super::queue::{Due, Item};
use super::script::EARLIER_SYNC;
use super::{Action, Scheduler};
use raftbox_abi::boundary::status;
use raftbox_event::{Cause, NodeId};
use raftbox_scenario::step::{Sync, Syncs};

/// The state of a sync.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SyncState {
    /// No node has started it yet.
    Ahead,
    /// It runs.
    Asked,
    /// It is due, but it stalls, or waits for an earlier one that stalls.
    Parked,
}

impl Scheduler {
    /// The state of a sync, or the reason why it cannot be changed any more.
    fn sync_state(&mut self, sync: Sync) -> Result<SyncState, String> {
        let Sync { node, boot, n } = sync;
        let tracker = self.node(node);
        let (up, now, asked) = (tracker.up, tracker.boot, tracker.syncs);
        if boot < now || boot == now && !up {
            return Err(format!("boot {boot} of S{node} has ended"));
        }
        if boot > now || n >= asked {
            return Ok(SyncState::Ahead);
        }
        if self.sync_overrides.is_parked(sync) {
            return Ok(SyncState::Parked);
        }
        let waits = self.pending().any(|due| due.item == Item::Synced(node, boot, n));
        if waits && !self.sync_overrides.is_early(sync) {
            Ok(SyncState::Asked)
        } else {
            Err("the sync has already completed".into())
        }
    }

    pub(super) fn stall(&mut self, syncs: Syncs) -> Done {
        let step = self.performing;
        match syncs {
            Syncs::One(sync) => {
                let state = self.sync_state(sync)?;
                self.sync_overrides.stall(sync, step, state != SyncState::Ahead);
            }
            Syncs::Of(target) => {
                let node = self.target(target);
                if !self.sync_overrides.stall_node(node, step) {
                    return Err(format!("the disk of S{node} already stalls"));
                }
            }
        }
        Ok(())
    }

    pub(super) fn complete(&mut self, syncs: Syncs) -> Done {
        match syncs {
            Syncs::One(sync) => match self.sync_state(sync)? {
                SyncState::Ahead => self.sync_overrides.put_ahead(sync, self.performing),
                SyncState::Parked => self.answer_parked(sync)?,
                SyncState::Asked => {
                    self.sync_overrides.unstall(sync);
                    let earlier = |due: &Due| match due.item {
                        Item::Synced(node, boot, n) => (node, boot) == (sync.node, sync.boot) && n < sync.n,
                        _ => false,
                    };
                    if self.sync_overrides.oldest(sync.node).is_some() || self.pending().any(earlier) {
                        return Err(EARLIER_SYNC.into());
                    }
                    let cause = self.answer(sync);
                    if cause.is_some() {
                        self.sync_overrides.answer_early(sync);
                    }
                    self.ready.extend(cause.map(Action::Apply));
                }
            },
            Syncs::Of(target) => {
                let node = self.target(target);
                let stalled = self.sync_overrides.unstall_node(node);
                if !stalled && self.sync_overrides.oldest(node).is_none() {
                    return Err(format!("no sync of S{node} stalls"));
                }
                self.drain(node);
            }
        }
        Ok(())
    }

    pub(super) fn fail(&mut self, syncs: Syncs) -> Done {
        let step = self.performing;
        match syncs {
            Syncs::One(sync) => {
                let state = self.sync_state(sync)?;
                self.sync_overrides.fail(sync, step, state != SyncState::Ahead);
                if state == SyncState::Parked {
                    self.answer_parked(sync)?;
                }
            }
            Syncs::Of(target) => {
                let node = self.target(target);
                self.is_up(node)?;
                match self.sync_overrides.oldest(node) {
                    Some(sync) => {
                        self.sync_overrides.fail(sync, step, true);
                        self.answer_parked(sync)?;
                    }
                    None => self.sync_overrides.fail_next(node, step),
                }
            }
        }
        Ok(())
    }

    /// Answers a parked sync, and then the syncs that waited behind it.
    fn answer_parked(&mut self, sync: Sync) -> Done {
        if self.sync_overrides.oldest(sync.node) != Some(sync) {
            return Err(EARLIER_SYNC.into());
        }
        self.sync_overrides.unpark(sync.node);
        let cause = self.answer(sync);
        self.ready.extend(cause.map(Action::Apply));
        self.drain(sync.node);
        Ok(())
    }

    /// Answers the parked syncs that no longer stall, in order.
    pub(super) fn drain(&mut self, node: NodeId) {
        while let Some(sync) = self.sync_overrides.next(node) {
            let cause = self.answer(sync);
            self.ready.extend(cause.map(Action::Apply));
        }
    }

    /// The answer to a sync. If the node is paused, defers the sync and returns `None`.
    pub(super) fn answer(&mut self, sync: Sync) -> Option<Cause> {
        let Sync { node, boot, n } = sync;
        let due = self.queue.due(self.now, Item::Synced(node, boot, n));
        if self.defer_if_paused(node, due) {
            return None;
        }
        let status = if self.sync_overrides.fails(sync) { status::IO } else { status::OK };
        Some(Cause::Synced { node, boot, sync: n, status })
    }
}
