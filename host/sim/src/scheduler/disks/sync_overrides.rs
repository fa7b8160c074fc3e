//! Remembers which syncs the steps of a run stall, fail or complete early.
//!
//! Each sync gets an item in the scheduler's queue when it starts, and the queue cannot remove or move that item. So
//! the decision of a step is kept here, and is looked up when the item is due. A step names either a whole disk, or one
//! sync, which need not have started yet.
//!
//! A sync that is due but cannot complete is parked. A disk completes its syncs in order, so later syncs are parked
//! behind a stalled one:
//!
//! ```text
//! event                      stalled   parked
//! a step stalls sync 4       4
//! syncs 4 and 5 are due      4         4 5
//! a step completes sync 4                       the node gets the results of 4 and 5
//! ```

use crate::scheduler::step_list::StepId;
use raftbox_event::NodeId;
use raftbox_event::sorted::{Map, Set, set_of};
use raftbox_scenario::step::Sync;
use std::collections::{BTreeSet, VecDeque};

/// A step's decision about one sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Override {
    pub(super) step: StepId,
    /// Whether the node has started this sync.
    pub(super) has_started: bool,
}

/// The overrides of all nodes' syncs.
#[derive(Clone, Debug, Default)]
pub(super) struct SyncOverrides {
    stalled_syncs: Map<Sync, Override>,
    failing_syncs: Map<Sync, Override>,
    /// The nodes whose syncs all stall.
    stalled_disks: Map<NodeId, StepId>,
    /// The nodes whose next completed sync fails.
    failing_disks: Map<NodeId, StepId>,
    /// The parked syncs of each node, the oldest first. No list is empty.
    parked: Map<NodeId, VecDeque<Sync>>,
    /// The syncs that a step has completed, and whose items are not due yet.
    completed_early: Set<Sync>,
    /// The steps that complete a sync as soon as it starts.
    postponed: Map<Sync, StepId>,
    has_parked: bool,
}

impl SyncOverrides {
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.stalled_syncs.is_empty()
            && self.failing_syncs.is_empty()
            && self.stalled_disks.is_empty()
            && self.failing_disks.is_empty()
            && self.parked.is_empty()
            && self.completed_early.is_empty()
            && self.postponed.is_empty()
    }

    /// Records that a sync has started. Returns the step that completes it at once, if there is one.
    pub(super) fn observe_start(&mut self, sync: Sync) -> Option<StepId> {
        for overrides in [&mut self.stalled_syncs, &mut self.failing_syncs] {
            if let Some(entry) = overrides.get_mut(&sync) {
                entry.has_started = true;
            }
        }
        self.postponed.remove(&sync)
    }

    /// Forgets the syncs of a node that has gone down. Decisions about its whole disk or about later syncs stay.
    pub(super) fn forget_started_syncs(&mut self, node: NodeId) {
        self.parked.remove(&node);
        self.completed_early.retain(|sync| sync.node != node);
        for overrides in [&mut self.stalled_syncs, &mut self.failing_syncs] {
            overrides.retain(|sync, entry| sync.node != node || !entry.has_started);
        }
    }

    // Stalls.

    pub(super) fn stall(&mut self, sync: Sync, entry: Override) {
        self.stalled_syncs.insert(sync, entry);
    }

    pub(super) fn unstall(&mut self, sync: Sync) {
        self.stalled_syncs.remove(&sync);
    }

    /// Stalls all syncs of a node from now on. Returns `false` if they already stall.
    pub(super) fn stall_disk(&mut self, node: NodeId, step: StepId) -> bool {
        if self.is_disk_stalled(node) {
            return false;
        }
        self.stalled_disks.insert(node, step);
        true
    }

    /// Ends the stalls of a disk and of its started syncs. Returns whether there were any.
    pub(super) fn unstall_disk(&mut self, node: NodeId) -> bool {
        let count_before = self.stalled_syncs.len();
        self.stalled_syncs.retain(|sync, entry| sync.node != node || !entry.has_started);
        let was_disk_stalled = self.stalled_disks.remove(&node).is_some();
        was_disk_stalled || self.stalled_syncs.len() != count_before
    }

    pub(super) fn is_disk_stalled(&self, node: NodeId) -> bool {
        self.stalled_disks.contains_key(&node)
    }

    /// Whether a step stalls this sync, or its whole disk.
    pub(super) fn is_stalled(&self, sync: Sync) -> bool {
        self.is_disk_stalled(sync.node) || self.stalled_syncs.contains_key(&sync)
    }

    /// Parks a due sync if it stalls or is behind a parked one. Returns whether it has done so.
    pub(super) fn park_if_stalled(&mut self, sync: Sync) -> bool {
        let must_wait = self.parked.contains_key(&sync.node) || self.is_stalled(sync);
        if must_wait {
            self.has_parked = true;
            self.parked.or_default(sync.node).push_back(sync);
        }
        must_wait
    }

    pub(super) fn is_parked(&self, sync: Sync) -> bool {
        self.parked.get(&sync.node).is_some_and(|parked| parked.contains(&sync))
    }

    pub(super) fn oldest_parked(&self, node: NodeId) -> Option<Sync> {
        self.parked.get(&node)?.front().copied()
    }

    pub(super) fn unpark_oldest(&mut self, node: NodeId) {
        if let Some(parked) = self.parked.get_mut(&node) {
            parked.pop_front();
        }
        self.parked.retain(|_, parked| !parked.is_empty());
    }

    // Failures.

    /// Makes a sync fail, and ends its stall.
    pub(super) fn fail(&mut self, sync: Sync, entry: Override) {
        self.unstall(sync);
        self.failing_syncs.insert(sync, entry);
    }

    pub(super) fn fail_next(&mut self, node: NodeId, step: StepId) {
        self.failing_disks.insert(node, step);
    }

    /// Removes the overrides of a sync that completes now, and returns whether it fails.
    pub(super) fn take_failure(&mut self, sync: Sync) -> bool {
        self.unstall(sync);
        self.failing_syncs.remove(&sync).is_some() || self.failing_disks.remove(&sync.node).is_some()
    }

    /// Cancels the failures of a node's syncs, and returns the steps that requested them.
    pub(super) fn cancel_failures(&mut self, node: NodeId) -> Vec<StepId> {
        let sync_steps = self.failing_syncs.extract_if(|sync, _| sync.node == node).map(|(_, entry)| entry.step);
        sync_steps.chain(self.failing_disks.remove(&node)).collect()
    }

    // Early completions.

    /// Saves a step that completes a sync which has not started yet.
    pub(super) fn postpone(&mut self, sync: Sync, step: StepId) {
        self.postponed.insert(sync, step);
    }

    pub(super) fn mark_completed_early(&mut self, sync: Sync) {
        self.completed_early.insert(sync);
    }

    pub(super) fn is_completed_early(&self, sync: Sync) -> bool {
        self.completed_early.contains(&sync)
    }

    /// Returns whether a due sync is already complete, and forgets that.
    pub(super) fn take_completed_early(&mut self, sync: Sync) -> bool {
        self.completed_early.remove(&sync)
    }

    // Summaries.

    /// Returns the steps that stall a disk or a started sync.
    pub(super) fn stalling_steps(&self) -> BTreeSet<StepId> {
        let sync_steps = self.stalled_syncs.values().filter(|entry| entry.has_started).map(|entry| entry.step);
        set_of(sync_steps.chain(self.stalled_disks.values().copied()))
    }

    /// Returns the nodes that have a stalled disk, or a stalled or parked sync.
    pub(super) fn stalled_nodes(&self) -> BTreeSet<NodeId> {
        let with_stalled_sync = self.stalled_syncs.keys().map(|sync| sync.node);
        set_of(self.stalled_disks.keys().copied().chain(with_stalled_sync).chain(self.parked.keys().copied()))
    }

    /// Returns the steps that wait for a sync to start, or for the next one to complete.
    pub(super) fn waiting_steps(&self) -> BTreeSet<StepId> {
        let entries = self.stalled_syncs.values().chain(self.failing_syncs.values());
        let sync_steps = entries.filter(|entry| !entry.has_started).map(|entry| entry.step);
        let other_steps = self.failing_disks.values().chain(self.postponed.values()).copied();
        set_of(sync_steps.chain(other_steps))
    }

    /// Whether a sync was ever parked.
    pub(super) fn has_parked(&self) -> bool {
        self.has_parked
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_stall_of_a_disk_leaves_the_first_step_in_effect() {
        let mut overrides = SyncOverrides::default();
        assert_eq!([overrides.stall_disk(2, 5), overrides.stall_disk(2, 6)], [true, false]);
        assert_eq!(overrides.stalling_steps(), BTreeSet::from([5]));
    }
}
