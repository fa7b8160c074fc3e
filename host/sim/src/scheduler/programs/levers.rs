//! Pulls *levers*: makes the Raft library inside an ordinary server act, because a step of the scenario says so.
//!
//! A [`Lever`] takes a snapshot, transfers the leadership, or stalls and resumes some [`Work`], such as applying
//! entries. The *tap*, code that raftbox adds to a known Raft library, performs it inside the server. This file checks
//! that the lever can work now, and puts it on the timeline as an event. An error is the reason why the step is
//! ignored.

use crate::scheduler::moves::Servers;
use crate::scheduler::step_list::{StepResult, require};
use crate::scheduler::timeline::Timeline;
use raftbox_event::{Cause, Event, Lever, NodeId, Operation, Work};

#[derive(Clone, Debug, Default)]
pub(super) struct Levers {
    /// The work that is stalled now, with its server.
    stalls: Vec<(NodeId, Work)>,
}

impl Levers {
    /// Forgets the stalls of a server that restarts.
    pub(super) fn observe(&mut self, event: &Event<'_>) {
        if let Event::Cause(Cause::Boot { node, .. }) = event {
            self.stalls.retain(|(stalled, _)| stalled != node);
        }
    }

    pub(super) fn pull(
        &mut self,
        node: NodeId,
        lever: Lever,
        servers: &Servers,
        timeline: &mut Timeline,
    ) -> StepResult {
        if !servers.node(node).state.is_up() {
            return Err(format!("S{node} is down"));
        }
        let machine = servers.machine(node);
        if machine.id.is_none() {
            return Err(format!("S{node} has started no Raft node with a tap"));
        }
        if !machine.levers.has(lever) {
            return Err(format!("the Raft library of S{node} has no such lever"));
        }

        // A transfer names its target by the ID that the library uses. Other levers have none.
        let mut successor_id = "";
        match lever {
            Lever::Snapshot | Lever::Compact => {}
            Lever::Transfer(successor) => {
                require(successor != node, "that server leads already")?;
                let id = servers.machine(successor).id.as_deref();
                successor_id = id.ok_or_else(|| format!("S{successor} has started no Raft node"))?;
            }
            Lever::Stall(work) => {
                require(!self.stalls.contains(&(node, work)), "that work stalls already")?;
                self.stalls.push((node, work));
            }
            Lever::Resume(work) => {
                require(self.stalls.contains(&(node, work)), "that work does not stall")?;
                self.stalls.retain(|stall| *stall != (node, work));
            }
        }

        timeline.apply(Operation::Pulls(lever, successor_id.to_owned()).on(node));
        Ok(())
    }

    /// Ends the stalls of all servers that still run.
    pub(super) fn end_stalls(&mut self, servers: &Servers, timeline: &mut Timeline) {
        for (node, work) in self.stalls.drain(..) {
            if servers.node(node).state.is_up() {
                timeline.apply(Operation::Pulls(Lever::Resume(work), String::new()).on(node));
            }
        }
    }
}
