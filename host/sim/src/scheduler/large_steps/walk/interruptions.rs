//! Plans a few steps that stop something halfway: a snapshot between its parts, or a request before its answer.

use super::chooser::Chooser;
use raftbox_event::NodeId;
use raftbox_observe::members::NodeSet;
use raftbox_scenario::step::{Act, Kept, Large, Request, Survive, Talk, Target};

fn ask(node: NodeId, request: Request, talk: Talk) -> Large {
    Large::Ask(Target::Node(node), request, talk)
}

fn reboot(node: NodeId) -> Large {
    Large::Reboot(Target::Node(node), Kept::Named(Survive::None))
}

fn among(nodes: NodeSet) -> Talk {
    Talk { among: nodes, ..Talk::default() }
}

impl Chooser<'_> {
    /// Draws the newest leader, and one of its members that runs.
    fn leader_and_member(&mut self) -> Option<(NodeId, NodeId)> {
        let leader = self.large().newest_leader()?;
        let members = (self.large().members(leader).all() & self.large().up()) - NodeSet::only(leader);
        Some((leader, self.dice.favouring(members, self.walk.episode.victim)?))
    }

    /// Returns the first step, and plans the others.
    fn plan(&mut self, steps: Vec<Large>) -> Option<Act> {
        self.walk.planned = steps.into_iter().rev().collect();
        self.walk.planned.pop().map(Act::Large)
    }

    /// A member falls behind a snapshot, and gets some of its parts. Then the next part is lost or late, the member restarts, the leader
    /// takes a newer snapshot, or the member starts an election.
    pub(super) fn interrupt_snapshot(&mut self) -> Option<Act> {
        let (leader, member) = self.leader_and_member()?;
        let [others, both] =
            [self.large().started() - NodeSet::only(member), NodeSet::only(leader) | NodeSet::only(member)];
        let snapshot = [ask(leader, Request::Write, among(others)), ask(leader, Request::Snapshot, among(others))];
        // The first two rounds only find out that the member is behind.
        let parts = Talk {
            among: both,
            rounds: Some(self.dice.pick(&[1, 2, 3, 3, 4, 4, 5, 6, 8])),
            holds: self.dice.chance(1, 3),
        };
        let mut steps = [&snapshot[..], &[Large::Talk(Some(Target::Node(leader)), parts)]].concat();
        match self.dice.below(4) {
            0 if self.walk.crashes => steps.push(reboot(member)),
            1 => steps.extend(snapshot),
            // The voters must then compare the member's log with their snapshots.
            2 => {
                let followers = (others & self.large().up()) - NodeSet::only(leader);
                steps.extend(followers.iter().map(|node| ask(node, Request::Snapshot, among(others))));
                steps.push(Large::Lead(Target::Node(member), Talk::default()));
            }
            _ => {}
        }
        // Only `calm` shows whether the member ever catches up.
        steps.push(match self.dice.chance(1, 2) {
            true => Large::Calm(NodeSet::EMPTY),
            false => Large::Talk(Some(Target::Node(leader)), Talk::default()),
        });
        self.plan(steps)
    }

    /// A node restarts while it serves a request, and then gets a similar one. The old messages about the first one arrive after that.
    pub(super) fn interrupt_request(&mut self) -> Option<Act> {
        let (leader, member) = self.leader_and_member()?;
        let unfinished = Talk { rounds: Some(self.dice.pick(&[0, 1, 2, 3, 3])), ..Talk::default() };
        let (node, steps) = if self.dice.chance(1, 2) {
            let others = self.large().started() - NodeSet::only(member);
            let heartbeat = Large::Talk(Some(Target::Node(leader)), Talk::default());
            let [first, second] =
                [unfinished, among(NodeSet::only(member))].map(|talk| ask(member, Request::Read, talk));
            (member, vec![first, reboot(member), heartbeat, ask(leader, Request::Write, among(others)), second])
        } else {
            let next = self.dice.pick(&[leader, member]);
            let election = Large::Lead(Target::Node(next), Talk::default());
            (
                next,
                vec![
                    ask(leader, Request::Write, unfinished),
                    reboot(leader),
                    election,
                    ask(next, Request::Retry, Talk::default()),
                ],
            )
        };
        self.walk.to_flood = NodeSet::only(node);
        self.plan(steps)
    }
}
