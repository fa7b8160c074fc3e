//! Plans steps of a walk that stop something halfway: a snapshot between its parts, or a request before its answer.
//!
//! A *walk* is a sequence of random steps, and its [`Chooser`] draws the next one. Each function here returns the first
//! step, and leaves the others in the walk's list of planned steps. A [`Talk`] says which nodes exchange messages in a
//! step, and for how many rounds. By default all do, until they are quiet.

use super::chooser::Chooser;
use raftbox_event::NodeId;
use raftbox_observe::members::NodeSet;
use raftbox_scenario::step::{Act, Kept, Large, Request, Survive, Talk, Target};

impl Chooser<'_> {
    /// Plans that a member falls behind a snapshot, and gets only some of its parts.
    pub(super) fn interrupt_snapshot(&mut self) -> Option<Act> {
        let (leader, member) = self.draw_leader_and_member()?;
        let others = self.raft.started() - NodeSet::only(member);
        let new_snapshot = [ask(leader, Request::Write, among(others)), ask(leader, Request::Snapshot, among(others))];
        let mut steps = Vec::from(new_snapshot);

        // The first two rounds only find out that the member is behind. After the last one, a part is lost or late.
        let partial_transfer = Talk {
            among: NodeSet::only(leader) | NodeSet::only(member),
            rounds: Some(self.dice.pick(&[1, 2, 3, 3, 4, 4, 5, 6, 8])),
            holds: self.dice.chance(1, 3),
        };
        steps.push(heartbeat(leader, partial_transfer));

        // Before the transfer goes on, the member can restart, the leader can take a newer snapshot, or the member can
        // campaign.
        match self.dice.below(4) {
            0 if self.walk.may_crash => steps.push(reboot(member)),
            1 => steps.extend(new_snapshot),
            // The member campaigns, and the voters must compare its log with their snapshots.
            2 => {
                let followers = (others & self.raft.up()) - NodeSet::only(leader);
                steps.extend(followers.iter().map(|node| ask(node, Request::Snapshot, among(others))));
                steps.push(elect(member));
            }
            _ => {}
        }

        // Only a time without faults (`Calm`; the empty set means all nodes) shows whether the member ever catches up.
        steps.push(if self.dice.chance(1, 2) {
            Large::Calm(NodeSet::EMPTY)
        } else {
            heartbeat(leader, Talk::default())
        });
        self.plan(steps)
    }

    /// Plans that a node restarts during a request. A similar request follows. Then `node_to_flood` gets many old
    /// messages, which can include those about the first request.
    pub(super) fn interrupt_request(&mut self) -> Option<Act> {
        let (leader, member) = self.draw_leader_and_member()?;
        let unfinished = Talk { rounds: Some(self.dice.pick(&[0, 1, 2, 3, 3])), ..Talk::default() };

        if self.dice.chance(1, 2) {
            // The member misses a write between two reads.
            let others = self.raft.started() - NodeSet::only(member);
            self.walk.node_to_flood = Some(member);
            self.plan(vec![
                ask(member, Request::Read, unfinished),
                reboot(member),
                heartbeat(leader, Talk::default()),
                ask(leader, Request::Write, among(others)),
                ask(member, Request::Read, among(NodeSet::only(member))),
            ])
        } else {
            // A client retries a write in the next term.
            let next_leader = self.dice.pick(&[leader, member]);
            self.walk.node_to_flood = Some(next_leader);
            self.plan(vec![
                ask(leader, Request::Write, unfinished),
                reboot(leader),
                elect(next_leader),
                ask(next_leader, Request::Retry, Talk::default()),
            ])
        }
    }

    /// Returns the newest leader, and a random other member that is up.
    fn draw_leader_and_member(&mut self) -> Option<(NodeId, NodeId)> {
        let leader = self.raft.newest_leader()?;
        let members = (self.raft.members(leader).all() & self.raft.up()) - NodeSet::only(leader);
        Some((leader, self.dice.node_favouring(members, self.walk.episode.victim)?))
    }

    /// Returns the first step, and plans the others.
    pub(super) fn plan(&mut self, steps: Vec<Large>) -> Option<Act> {
        self.walk.planned = steps.into_iter().rev().collect();
        self.walk.planned.pop().map(Act::Large)
    }
}

pub(super) fn ask(node: NodeId, request: Request, talk: Talk) -> Large {
    Large::Ask(Target::Node(node), request, talk)
}

fn heartbeat(leader: NodeId, talk: Talk) -> Large {
    Large::Talk(Some(Target::Node(leader)), talk)
}

fn elect(node: NodeId) -> Large {
    Large::Lead(Target::Node(node), Talk::default())
}

fn reboot(node: NodeId) -> Large {
    Large::Reboot(Target::Node(node), Kept::Named(Survive::None))
}

pub(super) fn among(nodes: NodeSet) -> Talk {
    Talk { among: nodes, ..Talk::default() }
}
