//! Syncs that a step stalls, completes at once, or fails.
//!
//! A disk answers in order. So later syncs wait behind a stalled one.

use super::script::Number;
use raftbox_event::NodeId;
use raftbox_event::sorted::set_of;
use raftbox_event::sorted::{Map, Set};
use raftbox_scenario::step::Sync;
use std::collections::{BTreeSet, VecDeque};

/// A step's override of one sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Override {
    step: Number,
    /// Whether the node has started this sync.
    started: bool,
}

/// The overrides of all nodes' syncs.
#[derive(Clone, Debug, Default)]
pub(super) struct SyncOverrides {
    /// The syncs that stall, including those that have not started yet.
    stalled: Map<Sync, Override>,
    /// The syncs that fail.
    failing: Map<Sync, Override>,
    /// Nodes whose syncs all stall.
    nodes: Map<NodeId, Number>,
    /// Nodes whose next answer is a failure.
    next_fails: Map<NodeId, Number>,
    /// The *parked* syncs, by node, in order: they are due, but stall or wait behind one that stalls.
    parked: Map<NodeId, VecDeque<Sync>>,
    /// The syncs that were answered before they were due.
    early: Set<Sync>,
    /// Steps that complete a sync as soon as it starts.
    ahead: Map<Sync, Number>,
    /// Whether a sync was ever parked.
    pub(super) has_stalled: bool,
}

impl SyncOverrides {
    /// Whether there is nothing to look up.
    #[inline]
    pub(super) fn is_idle(&self) -> bool {
        self.stalled.is_empty()
            && self.failing.is_empty()
            && self.nodes.is_empty()
            && self.next_fails.is_empty()
            && self.parked.is_empty()
            && self.early.is_empty()
            && self.ahead.is_empty()
    }

    pub(super) fn stall(&mut self, sync: Sync, step: Number, started: bool) {
        self.stalled.insert(sync, Override { step, started });
    }

    /// Stalls all syncs of a node from now on. Returns `false` if they already stall.
    pub(super) fn stall_node(&mut self, node: NodeId, step: Number) -> bool {
        let is_new = !self.nodes.contains_key(&node);
        if is_new {
            self.nodes.insert(node, step);
        }
        is_new
    }

    /// Makes a sync fail, and ends its stall.
    pub(super) fn fail(&mut self, sync: Sync, step: Number, started: bool) {
        self.stalled.remove(&sync);
        self.failing.insert(sync, Override { step, started });
    }

    pub(super) fn fail_next(&mut self, node: NodeId, step: Number) {
        self.next_fails.insert(node, step);
    }

    /// Cancels the failures of a node's syncs, and returns the steps that requested them.
    pub(super) fn cancel_failures(&mut self, node: NodeId) -> Vec<Number> {
        let named = self.failing.extract_if(|sync, _| sync.node == node).map(|(_, entry)| entry.step);
        named.chain(self.next_fails.remove(&node)).collect()
    }

    /// Ends the stall of a sync. Returns whether it stalled.
    pub(super) fn unstall(&mut self, sync: Sync) -> bool {
        self.stalled.remove(&sync).is_some()
    }

    /// Ends the stall of a node's syncs. Returns whether any stalled.
    pub(super) fn unstall_node(&mut self, node: NodeId) -> bool {
        let named = self.stalled.len();
        self.stalled.retain(|sync, entry| sync.node != node || !entry.started);
        self.nodes.remove(&node).is_some() || self.stalled.len() != named
    }

    /// Records that a sync was answered before it was due.
    pub(super) fn answer_early(&mut self, sync: Sync) {
        self.early.insert(sync);
    }

    pub(super) fn put_ahead(&mut self, sync: Sync, step: Number) {
        self.ahead.insert(sync, step);
    }

    /// Records that a sync has started. Returns the step that completes it at once, if there is one.
    pub(super) fn asked(&mut self, sync: Sync) -> Option<Number> {
        for overrides in [&mut self.stalled, &mut self.failing] {
            if let Some(entry) = overrides.get_mut(&sync) {
                entry.started = true;
            }
        }
        self.ahead.remove(&sync)
    }

    /// Whether a sync was answered and is not due yet.
    pub(super) fn is_early(&self, sync: Sync) -> bool {
        self.early.contains(&sync)
    }

    /// Whether a sync that is due was answered before.
    pub(super) fn was_early(&mut self, sync: Sync) -> bool {
        self.early.remove(&sync)
    }

    /// Parks a due sync if it stalls or is behind a parked one. Returns whether it was parked.
    pub(super) fn parks(&mut self, sync: Sync) -> bool {
        let behind = self.parked.contains_key(&sync.node);
        let stalls = behind || self.nodes.contains_key(&sync.node) || self.stalled.contains_key(&sync);
        if stalls {
            self.has_stalled = true;
            self.parked.or_default(sync.node).push_back(sync);
        }
        stalls
    }

    /// Whether a sync is due and not answered.
    pub(super) fn is_parked(&self, sync: Sync) -> bool {
        self.parked.get(&sync.node).is_some_and(|parked| parked.contains(&sync))
    }

    /// The oldest sync of a node that is due and not answered.
    pub(super) fn oldest(&self, node: NodeId) -> Option<Sync> {
        self.parked.get(&node)?.front().copied()
    }

    /// Takes the oldest parked sync of a node, unless it still stalls.
    pub(super) fn next(&mut self, node: NodeId) -> Option<Sync> {
        if self.nodes.contains_key(&node) {
            return None;
        }
        let sync = self.oldest(node)?;
        if self.stalled.contains_key(&sync) {
            return None;
        }
        self.unpark(node);
        Some(sync)
    }

    /// Takes the oldest parked sync of a node.
    pub(super) fn unpark(&mut self, node: NodeId) {
        if let Some(parked) = self.parked.get_mut(&node) {
            parked.pop_front();
        }
        self.parked.retain(|_, parked| !parked.is_empty());
    }

    /// Whether a sync that is answered now fails.
    pub(super) fn fails(&mut self, sync: Sync) -> bool {
        self.stalled.remove(&sync);
        self.failing.remove(&sync).is_some() || self.next_fails.remove(&sync.node).is_some()
    }

    /// Forgets the started syncs of a node that went down.
    pub(super) fn down(&mut self, node: NodeId) {
        self.parked.remove(&node);
        self.early.retain(|sync| sync.node != node);
        for overrides in [&mut self.stalled, &mut self.failing] {
            overrides.retain(|sync, entry| sync.node != node || !entry.started);
        }
    }

    /// Whether all syncs of a node stall.
    pub(super) fn stalls(&self, node: NodeId) -> bool {
        self.nodes.contains_key(&node)
    }

    /// The steps that stall something now.
    pub(super) fn holders(&self) -> BTreeSet<Number> {
        let named = self.stalled.values().filter(|entry| entry.started).map(|entry| entry.step);
        set_of(named.chain(self.nodes.values().copied()))
    }

    /// The nodes that have a stalled disk, or a stalled or parked sync.
    pub(super) fn nodes(&self) -> BTreeSet<NodeId> {
        let named = self.stalled.keys().map(|sync| sync.node);
        set_of(self.nodes.keys().copied().chain(named).chain(self.parked.keys().copied()))
    }

    /// The steps about syncs that never started, or about answers that never came.
    pub(super) fn unmet(&self) -> BTreeSet<Number> {
        let named = self.stalled.values().chain(self.failing.values()).filter(|entry| !entry.started);
        let next = self.next_fails.values().chain(self.ahead.values()).copied();
        set_of(named.map(|entry| entry.step).chain(next))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_stall_of_a_disk_leaves_the_first_step_in_effect() {
        let mut overrides = SyncOverrides::default();
        assert_eq!([overrides.stall_node(2, 5), overrides.stall_node(2, 6)], [true, false]);
        assert_eq!(overrides.holders(), BTreeSet::from([5]));
    }
}
