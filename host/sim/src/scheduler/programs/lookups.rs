//! Begins and ends the faults of the lookups of servers' names.

use crate::scheduler::step_list::{StepResult, require};
use crate::scheduler::timeline::Timeline;
use raftbox_event::{NodeId, Operation, Resolution};
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default)]
pub(in crate::scheduler) struct Lookups {
    /// The result that other servers get for each name that a step has changed.
    resolutions: BTreeMap<NodeId, Resolution>,
}

impl Lookups {
    pub(in crate::scheduler) fn set(&mut self, node: NodeId, new: Resolution, timeline: &mut Timeline) -> StepResult {
        let old = self.resolutions.insert(node, new).unwrap_or_default();
        let state = if new == Resolution::Works { "work" } else { "already fail" };
        require(old != new, &format!("lookups of S{node}'s name {state}"))?;
        timeline.apply(Operation::Resolves(new).on(node));
        Ok(())
    }

    pub(super) fn heal(&mut self, timeline: &mut Timeline) {
        for (node, resolution) in std::mem::take(&mut self.resolutions) {
            if resolution != Resolution::Works {
                timeline.apply(Operation::Resolves(Resolution::Works).on(node));
            }
        }
    }
}
