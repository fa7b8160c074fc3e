//! Performs the large steps that bring nodes back: `reboot`, `replace` (a reboot with an empty disk) and `calm`.

use super::{Phase, Progress, Running};
use crate::scheduler::node_steps::Done;
use crate::scheduler::{Scheduler, disk};
use raftbox_event::{Cause, DiskFault, Endpoint, NodeId};
use raftbox_observe::members::NodeSet;
use raftbox_scenario::step::{Kept, Request, Survive};

impl Scheduler {
    pub(super) fn reboot(&mut self, node: NodeId, kept: Kept, wipes: bool) -> Done {
        self.disarm(node);
        let survivors = disk::kept(&self.node(node).disk, kept);
        if self.node(node).up {
            self.apply(Cause::Crash { node });
        }
        if wipes {
            self.apply(Cause::Disk { node, fault: DiskFault::Wiped });
        }
        self.apply(Cause::Boot { node, survivors });
        Ok(())
    }

    pub(super) fn replace(&mut self, node: NodeId) -> Done {
        self.may_wipe(node).map_err(|why| format!("an empty disk is not safe for S{node}: {why}"))?;
        self.large.history.wipe(node);
        self.reboot(node, Kept::Named(Survive::None), true)
    }

    /// Checks that no quorum can ever count a node's old votes and entries. A committed removal is not enough: a node that knows only
    /// the old members could get a second vote from the empty disk. With `unsafe_replace`, only the removal is checked.
    pub(super) fn may_wipe(&self, node: NodeId) -> Result<(), &'static str> {
        let large = &self.large;
        let leader = large.newest_leader().ok_or("no node leads")?;
        let members = large.members(leader);
        if members.all().has(node) || large.node(leader).commit < members.index || members.index == 0 {
            return Err("its removal is not committed");
        }
        if large.unsafe_replace {
            let adds_it = |other| large.members(other).index > members.index && large.members(other).all().has(node);
            return if large.started().iter().any(adds_it) { Err("a later change adds it again") } else { Ok(()) };
        }
        if large.sole_voters.has(node) {
            return Err("it was the only voter once, and could elect itself with a part of the log");
        }
        let is_its = |end| end == Endpoint::Node(node);
        if large.outbox.iter().any(|(message, _)| is_its(message.from) || is_its(message.to)) {
            return Err("a message from it or to it is under way");
        }
        let knows = |other| {
            let (noted, term) = (large.node(other), large.node(leader).log.term(members.index));
            let has_entry = noted.commit >= members.index || noted.log.term(members.index) == term;
            large.members(other) == members && noted.durable >= members.index && has_entry
        };
        let others = large.started() - NodeSet::only(node);
        if others.iter().all(knows) { Ok(()) } else { Err("not all other nodes have its removal") }
    }

    /// Ends all faults of some nodes, and crashes the others.
    pub(super) fn calm(&mut self, among: NodeSet) -> Phase {
        self.heal_links(|from, to| matches!((from, to), (Endpoint::Node(_), Endpoint::Node(_))));
        for node in self.large.started().iter() {
            self.disarm(node);
            if among.has(node) {
                self.heal_node(node);
                self.sync_overrides.unstall_node(node);
                self.drain(node);
            } else if self.node(node).up {
                self.apply(Cause::Crash { node });
            }
        }
        Phase::Calm(None)
    }

    /// Gives each new leader a write, and ends the step when all running members have committed it.
    pub(super) fn await_agreement(&mut self, running: &mut Running) -> Progress {
        if self.large.is_holding {
            self.end_hold();
            return Progress::Acted;
        }
        let large = &self.large;
        let Some(leader) = large.newest_leader() else { return Progress::Waits };
        let (noted, members) = (large.node(leader), large.members(leader));
        match running.phase {
            Phase::Calm(Some((term, last))) if term == noted.term => {
                let judged = if large.followers_commit { members.all() & large.up() } else { NodeSet::only(leader) };
                let agree = members.outgoing.is_empty() && judged.iter().all(|node| large.node(node).commit > last);
                if agree { Progress::Ended(Ok(())) } else { Progress::Waits }
            }
            _ => {
                let written = (noted.term, noted.log.last());
                let (cause, sent) = self.workload.direct(Request::Write, leader).expect("a write needs no earlier one");
                self.apply(cause);
                running.phase = Phase::Calm(sent.map(|_| written));
                Progress::Acted
            }
        }
    }
}
