//! The interface between the scheduler and a large step.
//!
//! A *large step* is an instruction of a scenario that takes several rounds of messages, such as "S2 becomes the
//! leader". So it is a state machine, which the scheduler advances again and again, each time with a [`Context`].
//!
//! The step puts simple inputs for the nodes on the timeline by itself, such as the ring of a timer (an *alarm*). For
//! work that involves other steps or more parts of the scheduler, it returns a [`Directive`]. So it never calls back
//! into the scheduler.

use crate::scheduler::disks::Disks;
use crate::scheduler::network::Network;
use crate::scheduler::nodes::Nodes;
use crate::scheduler::queue::Item;
use crate::scheduler::step_list::{StepId, StepResult};
use crate::scheduler::timeline::Timeline;
use raftbox_event::{Cause, NodeId};
use raftbox_observe::members::NodeSet;

/// The parts of the scheduler that a large step borrows.
pub(in crate::scheduler) struct Context<'a> {
    pub(crate) timeline: &'a mut Timeline,
    pub(crate) nodes: &'a mut Nodes,
    pub(crate) disks: &'a Disks,
    pub(crate) network: &'a Network,
}

impl Context<'_> {
    /// Wakes a node that has an alarm.
    pub(super) fn ring_alarm(&mut self, node: NodeId) {
        let Some(Item::Wake(node, boot, alarm)) = self.nodes[node].alarm.map(|alarm| alarm.due.item) else {
            unreachable!("an alarm wakes its node");
        };
        self.nodes.clear_alarm(node);
        self.timeline.apply(Cause::Wake { node, boot, alarm });
    }
}

/// The work that the scheduler must do before it advances the large steps again.
pub(crate) enum Directive {
    /// Let time pass until the next item of the queue, such as a message or the end of a sync.
    Wait,
    /// Apply the actions that the step has put on the timeline, and let no time pass.
    Proceed,
    /// Schedule the messages of the round that the step has prepared.
    SendRound,
    /// End the faults of these nodes, and crash the others.
    Calm(NodeSet),
    /// Let the cluster run freely: timers, clients and messages no longer wait for large steps.
    EndHold,
    /// Record the result of a step that has ended.
    Finish(StepId, StepResult),
    /// Perform the step that follows at once.
    Perform(StepId),
}
