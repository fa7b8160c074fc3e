//! Performs the steps about syncs: stall, complete at once, or fail.
//!
//! A *step* is an instruction of a scenario or of a random fault, such as "stall the disk of S2". It names the disk of
//! a node, or one sync, which need not have started yet. `SyncOverrides` stores its decision. An error is the reason
//! why the step does nothing, for its author. For example, a disk completes its syncs in order, so a step that would
//! break this order is rejected.
//!
//! Each started sync has an item in the scheduler's queue. If it stalls when that item is due, it is parked until a
//! step releases it.

use super::Disks;
use super::sync_overrides::Override;
use crate::scheduler::nodes::Nodes;
use crate::scheduler::queue::Item;
use crate::scheduler::step_list::{StepId, StepResult, Targets, require};
use crate::scheduler::timeline::Timeline;
use raftbox_event::NodeId;
use raftbox_scenario::step::{Sync, Syncs};

/// The reason to ignore a step that completes or fails a sync too early.
const OUT_OF_ORDER: &str = "a disk completes syncs in order, and an earlier sync is still pending";

/// The state of a sync that has not completed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SyncState {
    NotStarted,
    /// Its completion is scheduled, or waits for a paused node.
    Running,
    /// It is due, but it stalls, or waits for an earlier one that stalls.
    Parked,
}

impl Disks {
    /// Keeps one sync, or all syncs of a disk, from completing.
    pub(crate) fn stall(
        &mut self,
        syncs: Syncs,
        step: StepId,
        targets: Targets,
        nodes: &Nodes,
        timeline: &Timeline,
    ) -> StepResult {
        match syncs {
            Syncs::One(sync) => {
                let has_started = self.sync_state(sync, nodes, timeline)? != SyncState::NotStarted;
                self.overrides.stall(sync, Override { step, has_started });
            }
            Syncs::Of(target) => {
                let node = targets.resolve(target);
                if !self.overrides.stall_disk(node, step) {
                    return Err(format!("the disk of S{node} already stalls"));
                }
            }
        }
        Ok(())
    }

    /// Completes one sync as soon as possible, or ends the stalls of a disk.
    pub(crate) fn complete(
        &mut self,
        syncs: Syncs,
        step: StepId,
        targets: Targets,
        nodes: &mut Nodes,
        timeline: &mut Timeline,
    ) -> StepResult {
        match syncs {
            Syncs::One(sync) => match self.sync_state(sync, nodes, timeline)? {
                SyncState::NotStarted => self.overrides.postpone(sync, step),
                SyncState::Running => self.complete_early(sync, nodes, timeline)?,
                SyncState::Parked => self.complete_parked(sync, nodes, timeline)?,
            },
            Syncs::Of(target) => {
                let node = targets.resolve(target);
                let was_stalled = self.overrides.unstall_disk(node);
                if !was_stalled && self.overrides.oldest_parked(node).is_none() {
                    return Err(format!("no sync of S{node} stalls"));
                }
                self.complete_unstalled(node, nodes, timeline);
            }
        }
        Ok(())
    }

    /// Fails one sync, or the next sync of a disk. A parked sync fails at once, and any other one when it is due.
    pub(crate) fn fail(
        &mut self,
        syncs: Syncs,
        step: StepId,
        targets: Targets,
        nodes: &mut Nodes,
        timeline: &mut Timeline,
    ) -> StepResult {
        match syncs {
            Syncs::One(sync) => {
                let state = self.sync_state(sync, nodes, timeline)?;
                self.overrides.fail(sync, Override { step, has_started: state != SyncState::NotStarted });
                if state == SyncState::Parked {
                    self.complete_parked(sync, nodes, timeline)?;
                }
            }
            Syncs::Of(target) => {
                let node = targets.resolve(target);
                nodes.require_up(node)?;
                if let Some(sync) = self.overrides.oldest_parked(node) {
                    self.overrides.fail(sync, Override { step, has_started: true });
                    self.complete_parked(sync, nodes, timeline)?;
                } else {
                    self.overrides.fail_next(node, step);
                }
            }
        }
        Ok(())
    }

    /// Ends the stalls of a disk, and completes its parked syncs.
    pub(crate) fn end_stalls(&mut self, node: NodeId, nodes: &mut Nodes, timeline: &mut Timeline) {
        self.overrides.unstall_disk(node);
        self.complete_unstalled(node, nodes, timeline);
    }

    pub(crate) fn end_all_stalls(&mut self, nodes: &mut Nodes, timeline: &mut Timeline) {
        for node in self.overrides.stalled_nodes() {
            self.end_stalls(node, nodes, timeline);
        }
    }

    /// Returns the state of a sync, or the reason why it cannot be changed any more.
    fn sync_state(&self, sync: Sync, nodes: &Nodes, timeline: &Timeline) -> Result<SyncState, String> {
        let Sync { node, boot, n } = sync;
        let latest_boot = nodes[node].boot;
        if boot < latest_boot || (boot == latest_boot && !nodes[node].is_up) {
            return Err(format!("boot {boot} of S{node} has ended"));
        }

        if boot > latest_boot || n >= self.disks[node].started_syncs {
            Ok(SyncState::NotStarted)
        } else if self.overrides.is_parked(sync) {
            Ok(SyncState::Parked)
        } else if pending_syncs(nodes, timeline).any(|other| other == sync) && !self.overrides.is_completed_early(sync)
        {
            Ok(SyncState::Running)
        } else {
            Err("the sync has already completed".into())
        }
    }

    /// Whether the completion of an earlier sync of the same disk is still scheduled.
    #[cold]
    pub(super) fn follows_running_sync(&self, sync: Sync, nodes: &Nodes, timeline: &Timeline) -> bool {
        let is_earlier = |other: &Sync| other.node == sync.node && other.boot == sync.boot && other.n < sync.n;
        pending_syncs(nodes, timeline).filter(is_earlier).any(|other| !self.overrides.is_completed_early(other))
    }

    /// Completes a running sync before it is due.
    fn complete_early(&mut self, sync: Sync, nodes: &mut Nodes, timeline: &mut Timeline) -> StepResult {
        self.overrides.unstall(sync);
        let is_earlier = |other: Sync| other.node == sync.node && other.boot == sync.boot && other.n < sync.n;
        if self.overrides.oldest_parked(sync.node).is_some() || pending_syncs(nodes, timeline).any(is_earlier) {
            return Err(OUT_OF_ORDER.into());
        }

        if let Some(cause) = self.completion_cause(sync, nodes, timeline) {
            self.overrides.mark_completed_early(sync);
            timeline.apply(cause);
        }
        Ok(())
    }

    /// Completes a parked sync, even if it stalls, and then the syncs that only waited behind it.
    fn complete_parked(&mut self, sync: Sync, nodes: &mut Nodes, timeline: &mut Timeline) -> StepResult {
        require(self.overrides.oldest_parked(sync.node) == Some(sync), OUT_OF_ORDER)?;
        self.complete_oldest(sync, nodes, timeline);
        self.complete_unstalled(sync.node, nodes, timeline);
        Ok(())
    }

    /// Completes the parked syncs of a node in order, up to the first one that still stalls.
    fn complete_unstalled(&mut self, node: NodeId, nodes: &mut Nodes, timeline: &mut Timeline) {
        while let Some(oldest) = self.overrides.oldest_parked(node)
            && !self.overrides.is_stalled(oldest)
        {
            self.complete_oldest(oldest, nodes, timeline);
        }
    }

    fn complete_oldest(&mut self, oldest: Sync, nodes: &mut Nodes, timeline: &mut Timeline) {
        self.overrides.unpark_oldest(oldest.node);
        if let Some(cause) = self.completion_cause(oldest, nodes, timeline) {
            timeline.apply(cause);
        }
    }
}

/// Returns the syncs whose items are scheduled, or wait for a paused node.
fn pending_syncs<'a>(nodes: &'a Nodes, timeline: &'a Timeline) -> impl Iterator<Item = Sync> {
    timeline.queue().iter().chain(nodes.deferred_items()).filter_map(|due| match due.item {
        Item::Synced(node, boot, n) => Some(Sync { node, boot, n }),
        _ => None,
    })
}
