//! Performs three steps of a scenario that bring nodes back. They are *large steps*: the next step waits for their end.
//!
//! - `reboot` crashes a node if it is up, and boots it.
//! - `replace` does the same with an empty disk, for a node that is no longer a member.
//! - `calm` lets the cluster run freely and without faults, until its nodes have committed a new write.

use super::context::{Context, Directive};
use super::raft_view::RaftView;
use super::rounds::Rounds;
use crate::scheduler::disks::survivors;
use crate::scheduler::step_list::{StepId, StepList, StepResult};
use crate::scheduler::timeline::Timeline;
use crate::scheduler::workload::Workload;
use raftbox_event::{Cause, DiskFault, NodeId};
use raftbox_observe::members::NodeSet;
use raftbox_scenario::step::{Kept, Request};

/// Reboots a node. `kept` chooses the unsynced writes that survive.
pub(super) fn reboot(node: NodeId, kept: Kept, step_list: &mut StepList, context: &mut Context<'_>) {
    power_off(node, step_list, context);
    context.timeline.apply(Cause::Boot { node, survivors: survivors::select(context.disks.unsynced(node), kept) });
}

/// Reboots a node with an empty disk, unless that would break an assumption of Raft.
pub(super) fn replace(
    node: NodeId,
    raft: &RaftView,
    rounds: &mut Rounds,
    step_list: &mut StepList,
    context: &mut Context<'_>,
) -> StepResult {
    if let Err(reason) = raft.check_wipe(node, rounds.held_names()) {
        return Err(format!("an empty disk is not safe for S{node}: {reason}"));
    }

    rounds.history_mut().record_wipe(node);
    power_off(node, step_list, context);
    context.timeline.apply(Cause::Disk { node, fault: DiskFault::Wiped });
    context.timeline.apply(Cause::Boot { node, survivors: Vec::new() });
    Ok(())
}

fn power_off(node: NodeId, step_list: &mut StepList, context: &mut Context<'_>) {
    context.nodes.cancel_pending_crash(node, step_list, context.timeline);
    context.nodes.crash_if_up(node, context.timeline);
}

/// The progress of `calm`, after the scheduler has ended the faults.
#[derive(Clone, Debug, Default)]
pub(super) struct Calm {
    /// The last write that it has sent.
    test_write: Option<TestWrite>,
}

/// The state of a leader at the moment when `calm` sent it a write.
#[derive(Clone, Copy, Debug)]
struct TestWrite {
    term: u64,
    last_index: u64,
}

impl Calm {
    /// Gives each new leader a write, and ends the step when all running members have committed a new entry.
    pub(super) fn advance(
        &mut self,
        step: StepId,
        raft: &RaftView,
        workload: &mut Workload,
        timeline: &mut Timeline,
    ) -> Directive {
        let Some(leader) = raft.newest_leader() else { return Directive::Wait };
        let term = raft.node(leader).term;
        let Some(test_write) = self.test_write.filter(|test_write| test_write.term == term) else {
            // Without a sender no client was free, and the next call tries again.
            let sender =
                workload.send_directed(Request::Write, leader, timeline).expect("a write needs no earlier one");
            let last_index = raft.node(leader).log.last();
            self.test_write = if sender.is_some() { Some(TestWrite { term, last_index }) } else { None };
            return Directive::Proceed;
        };

        let members = raft.members(leader);
        let is_joint = !members.outgoing.is_empty();
        let must_commit =
            if raft.followers_report_commits() { members.all() & raft.up() } else { NodeSet::only(leader) };
        if !is_joint && must_commit.iter().all(|node| raft.node(node).commit > test_write.last_index) {
            Directive::Finish(step, Ok(()))
        } else {
            Directive::Wait
        }
    }
}
