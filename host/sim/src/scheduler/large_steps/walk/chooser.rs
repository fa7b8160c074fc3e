//! Draws one step of a walk, which fits the state of the cluster.

use super::{Dice, Kind, Walk};
use crate::scheduler::Scheduler;
use crate::scheduler::large_steps::LargeSteps;
use crate::scheduler::large_steps::rounds::Old;
use raftbox_event::{NodeId, node_index};
use raftbox_observe::members::{Members, NodeSet};
use raftbox_scenario::step::{Act, Damage, Kept, Large, Request, Survive, Syncs, Talk, Target};

/// The most old messages that a node gets in a row.
const FLOOD_MAX: usize = 16;

pub(super) struct Chooser<'a> {
    pub(super) scheduler: &'a Scheduler,
    pub(super) walk: &'a mut Walk,
    pub(super) dice: &'a mut Dice,
}

impl<'a> Chooser<'a> {
    /// Draws a step. Returns `None` if the drawn kind has nothing to act on.
    pub(super) fn step(&mut self) -> Option<Act> {
        if let Some(node) = std::mem::take(&mut self.walk.to_flood).iter().next() {
            return self.flood(node);
        }
        match self.walk.episode.left {
            0 => self.ending(),
            _ => self.repair().or_else(|| self.sequel()).or_else(|| self.of_episode()),
        }
    }

    pub(super) fn large(&self) -> &'a LargeSteps {
        &self.scheduler.large
    }

    fn stalled(&self) -> NodeSet {
        self.large().started().filter(|node| self.scheduler.sync_overrides.stalls(node))
    }

    /// Returns the number of a node's unsynced writes.
    fn unsynced(&self, node: NodeId) -> usize {
        self.scheduler.nodes[node_index(node)].disk.operations()
    }

    /// Draws the last step of an episode. Only `calm` lets the checkers judge whether elections end and members catch up.
    fn ending(&mut self) -> Option<Act> {
        if self.dice.chance(5, 8) {
            let node = self.dice.node(self.stalled())?;
            self.walk.episode.left = 1;
            return Some(Act::Complete(Syncs::Of(Target::Node(node))));
        }
        let (large, whole) = (self.large(), self.large().started() - self.walk.damaged);
        let rest = |down| large.started() - NodeSet::only(down);
        let spares = large.started().filter(|down| large.members.iter().all(|its| its.is_quorum(rest(down) & whole)));
        // Raft promises no leader if the newest log is that of a learner which a candidate counts as a voter.
        let can_win = |down| rest(down).iter().any(|node| self.scheduler.obstacle(node, rest(down) & whole).is_none());
        let spares = spares.filter(|down| large.outbox.is_empty() && can_win(down));
        let down = self.dice.node(spares).filter(|_| self.walk.crashes && self.dice.chance(1, 2));
        Some(Act::Large(Large::Calm(down.map_or(NodeSet::EMPTY, rest))))
    }

    /// Draws a step that brings a node back: after a crash, or after its removal.
    fn repair(&mut self) -> Option<Act> {
        let has_data = |node| self.large().node(node).log.last() > 0;
        let removed = self
            .large()
            .started()
            .filter(|node| self.walk.replaces && has_data(node) && self.scheduler.may_wipe(node).is_ok());
        if let Some(node) = self.dice.node(removed).filter(|_| self.dice.chance(1, 2)) {
            return Some(Act::Large(Large::Replace(Target::Node(node))));
        }
        let node = self
            .dice
            .node(self.large().started() - self.large().up() - self.walk.damaged)
            .filter(|_| self.dice.chance(1, 2))?;
        Some(self.reboot(node))
    }

    /// Draws a reboot. Of the unsynced writes, a prefix survives, or a single one, or all with the last one torn.
    fn reboot(&mut self, node: NodeId) -> Act {
        let writes = self.unsynced(node).min(31);
        let kept = match (self.dice.below(writes + 1), self.dice.below(8)) {
            (0, _) => Kept::Named(Survive::None),
            (_, 0) => Kept::Named(Survive::Torn),
            (number, 1..4) => Kept::Listed(1 << (number - 1)),
            (count, _) if count == writes => Kept::Named(Survive::All),
            (count, _) => Kept::Listed((1 << count) - 1),
        };
        Act::Large(Large::Reboot(Target::Node(node), kept))
    }

    /// Draws a follow-up to the last step, such as an old message after a restart.
    fn sequel(&mut self) -> Option<Act> {
        let (large, changed) = (self.large(), self.walk.changed);
        if !large.outbox.is_empty() && self.dice.chance(1, 2) {
            let node = self.dice.node(large.up())?;
            return Some(Act::Large(Large::Talk(None, self.talk(node))));
        }
        // An old message does most harm right after a change.
        let redelivers = self.walk.episode.kinds.contains(&Kind::Redeliver);
        if !changed.is_empty() && redelivers && self.dice.chance(1, 2) {
            // The harm may show in no note. `calm` lets the checkers judge progress before later steps hide it.
            self.walk.planned.extend(self.dice.chance(3, 8).then_some(Large::Calm(NodeSet::EMPTY)));
            return self.redelivery(changed);
        }
        if large.history.keeps_all && self.dice.chance(1, if redelivers { 6 } else { 12 }) {
            let node = self.dice.favouring(large.up(), self.walk.actor)?;
            return self.flood(node);
        }
        // A voter that has just restarted may have forgotten a promise.
        if !changed.is_empty() && self.walk.episode.is_pivot && self.dice.chance(1, 2) {
            return self.election();
        }
        // A node with a new disk is often added again.
        let leader = large.newest_leader().filter(|_| self.walk.episode.kinds.contains(&Kind::Members))?;
        let new = (changed - large.members(leader).all()).filter(|node| large.node(node).log.last() == 0);
        let request = Request::Members([new, NodeSet::EMPTY, NodeSet::EMPTY]);
        (!new.is_empty() && self.dice.chance(1, 2))
            .then(|| Act::Large(Large::Ask(Target::Node(leader), request, self.talk(leader))))
    }

    /// Draws a step of a kind of the episode.
    fn of_episode(&mut self) -> Option<Act> {
        let (large, victim, mut kind) =
            (self.large(), self.walk.episode.victim, self.dice.pick(&self.walk.episode.kinds));
        let (up, mut leaders, stalled) = (large.up(), large.leaders(), self.stalled());
        // A new leader mostly gets its request before it is deposed.
        let elected = std::mem::take(&mut self.walk.elected) & leaders;
        if !elected.is_empty() && self.dice.chance(3, 4) {
            leaders = elected;
            kind = if kind == Kind::Lead { self.dice.pick(&self.walk.episode.kinds) } else { kind };
        }
        let needs_leader = matches!(kind, Kind::Write | Kind::Retry | Kind::Transfer | Kind::Members);
        let (node, request) = match if needs_leader && leaders.is_empty() { Kind::Lead } else { kind } {
            Kind::Lead => return self.election(),
            Kind::Timer => {
                let node = self.dice.favouring(up, leaders | victim)?;
                let mut talk = self.talk(node);
                // A leader keeps a few followers, until the timers of the others have run out.
                if leaders.has(node) && self.dice.chance(1, 2) {
                    talk = Talk { among: talk.among, ..Talk::default() };
                    self.walk.planned = vec![Large::Talk(Some(Target::Node(node)), talk); self.dice.pick(&[3, 6, 9])];
                }
                return Some(Act::Large(Large::Talk(Some(Target::Node(node)), talk)));
            }
            Kind::InterruptSnapshot => return self.interrupt_snapshot(),
            Kind::InterruptRequest => return self.interrupt_request(),
            Kind::Redeliver => return self.redelivery(victim),
            Kind::Reboot => {
                let unsynced = up.filter(|node| self.unsynced(node) > 0);
                let node = self.dice.favouring(up, if unsynced.is_empty() { victim } else { unsynced })?;
                return Some(self.reboot(node));
            }
            Kind::Stall => {
                let node = if stalled.is_empty() {
                    self.dice.favouring(up, victim)
                } else {
                    self.dice.favouring(up, stalled)
                }?;
                let syncs = Syncs::Of(Target::Node(node));
                return Some(if stalled.has(node) { Act::Complete(syncs) } else { Act::Stall(syncs) });
            }
            Kind::SyncFails => return Some(Act::Fail(Syncs::Of(Target::Node(self.dice.favouring(up, victim)?)))),
            Kind::WriteFails => {
                return Some(Act::Disk(Target::Node(self.dice.favouring(up, victim)?), Damage::FailWrite));
            }
            Kind::Rot => {
                let node = self.dice.node(up).filter(|_| self.walk.damaged.is_empty() && self.dice.chance(1, 4))?;
                self.walk.damaged = NodeSet::only(node);
                return Some(Act::Disk(Target::Node(node), Damage::Rot(None)));
            }
            Kind::Write => (self.dice.node(leaders)?, Request::Write),
            Kind::Retry => (self.dice.node(leaders).filter(|_| self.scheduler.workload.can_retry())?, Request::Retry),
            Kind::Read if self.walk.has_leases && self.dice.chance(1, 2) => {
                (self.dice.node(leaders)?, Request::LeaseRead)
            }
            Kind::Read => (self.dice.favouring(up, leaders | victim)?, Request::Read),
            Kind::Snapshot => {
                let has_entries = large.those(|node| node.commit >= node.log.first());
                (self.dice.favouring(up & has_entries, leaders | victim)?, Request::Snapshot)
            }
            Kind::Transfer => {
                let leader = self.dice.node(leaders)?;
                (leader, Request::Transfer(self.dice.node(large.members(leader).voters - NodeSet::only(leader))?))
            }
            Kind::Members => {
                let leader = self.dice.node(leaders)?;
                return self.members(leader);
            }
        };
        Some(Act::Large(Large::Ask(Target::Node(node), request, self.talk(node))))
    }

    /// Draws an election. It prefers a candidate that can win and is not the leader yet.
    fn election(&mut self) -> Option<Act> {
        let (large, mut tries) = (self.large(), if self.dice.chance(3, 4) { 6 } else { 1 });
        let voters = large.up().filter(|node| large.members(node).voting().has(node));
        loop {
            let node = self.dice.node(voters)?;
            let talk = self.talk(node);
            tries -= 1;
            if tries == 0
                || self.scheduler.obstacle(node, self.walk.side).is_none() && large.newest_leader() != Some(node)
            {
                self.walk.elected = NodeSet::only(node);
                return Some(Act::Large(Large::Lead(Target::Node(node), talk)));
            }
        }
    }

    /// Draws the nodes that talk with a node, and the rounds.
    fn talk(&mut self, node: NodeId) -> Talk {
        self.talk_under(self.large().members(node), node)
    }

    /// Like `talk`, but a majority is one of `members`.
    fn talk_under(&mut self, members: Members, node: NodeId) -> Talk {
        let (all, own) = (NodeSet::first(self.scheduler.servers), NodeSet::only(node));
        let majority = |mut among: NodeSet, dice: &mut Dice| {
            while let Some(next) = dice.node(members.voting() - among).filter(|_| !members.is_quorum(among)) {
                among = among | NodeSet::only(next);
            }
            among
        };
        let among = match self.dice.below(8) {
            _ if self.walk.episode.is_pivot && self.dice.chance(3, 4) => {
                majority(own | self.walk.episode.victim, self.dice)
            }
            _ if !self.walk.changed.is_empty() && self.dice.chance(3, 8) => all - self.walk.changed,
            _ if self.dice.chance(self.walk.episode.whole, 8) => all,
            0 | 1 if !self.walk.episode.victim.is_empty() => all - self.walk.episode.victim,
            2 if self.walk.side.has(node) => self.walk.side,
            3 => own,
            // A smallest majority leaves the most nodes behind.
            5.. => majority(own, self.dice),
            _ => all.filter(|_| self.dice.chance(1, 2)),
        };
        self.walk.side = among | own;
        let rounds = self.dice.chance(self.walk.episode.brief, 8).then(|| self.dice.pick(&[0, 0, 1, 1, 2, 3, 4, 6]));
        let holds = rounds.is_some() && self.walk.episode.holds && self.dice.chance(3, 4);
        Talk { among: if self.walk.side == all { NodeSet::EMPTY } else { self.walk.side }, rounds, holds }
    }

    /// Draws a membership change for one or two nodes.
    fn members(&mut self, leader: NodeId) -> Option<Act> {
        let (members, all) = (self.large().members(leader), NodeSet::first(self.scheduler.servers));
        let (mut changed, mut left) = ([NodeSet::EMPTY; 3], all);
        let favoured = match self.walk.episode.victim {
            NodeSet::EMPTY if members.voters.len() < 4 => all - members.voters,
            victim => victim,
        };
        for _ in 0..self.dice.pick(&[1, 1, 1, 2]) {
            let (node, [voter, learner, gone]) = (self.dice.favouring(left, favoured)?, [0, 1, 2]);
            let place = match (members.voters.has(node), members.learners.has(node)) {
                (true, _) => self.dice.pick(&[gone, gone, gone, learner]),
                (_, true) => self.dice.pick(&[voter, voter, voter, gone]),
                _ => self.dice.pick(&[voter, voter, voter, learner]),
            };
            (changed[place], left) = (changed[place] | NodeSet::only(node), left - NodeSet::only(node));
        }
        let voters = Some(members.voters & left | changed[0]).filter(|voters| !voters.is_empty())?;
        let talk = self.talk_under(Members { voters, ..members }, leader);
        Some(Act::Large(Large::Ask(Target::Node(leader), Request::Members(changed), talk)))
    }

    /// Plans that a node gets many old messages, and that its answers are lost: the last ones, or a few of each kind.
    fn flood(&mut self, node: NodeId) -> Option<Act> {
        let its = self.large().history.old.iter().rev().filter(|old| old.message.to == node && old.may_arrive());
        let mut chosen = Vec::from_iter(its.take(if self.dice.chance(1, 2) { FLOOD_MAX } else { 8 * FLOOD_MAX }));
        while chosen.len() > FLOOD_MAX {
            let [one, other] = [(); 2].map(|()| self.dice.below(chosen.len()));
            let count = |place: usize| chosen.iter().filter(|old| old.bytes == chosen[place].bytes).count();
            chosen.remove(if count(one) > count(other) { one } else { other });
        }
        let talk = Talk { among: self.walk.side | NodeSet::only(node), rounds: Some(0), holds: false };
        self.walk.planned = Vec::from_iter(chosen.iter().map(|old| Large::Redeliver(old.message, talk)));
        self.walk.planned.pop().map(Act::Large)
    }

    /// Draws an old message: mostly one of this episode, and from or to a victim.
    fn redelivery(&mut self, victims: NodeSet) -> Option<Act> {
        let (all, up) = (&self.large().history.old, self.large().up());
        let old =
            &all[self.dice.pick(&[0, self.walk.episode.old, self.walk.episode.old, all.len().saturating_sub(12)])..];
        let (wants_lost, wants_leader, leaders) =
            (self.dice.chance(1, 2), self.dice.chance(1, 2), self.large().leaders());
        let rank = |Old { message, copies, .. }: &Old| {
            let is_for_leader = wants_leader && leaders.has(message.to);
            (victims.has(message.from) || victims.has(message.to), is_for_leader, wants_lost && *copies == 0)
        };
        let some = (0..old.len().min(8)).map(|_| old[self.dice.below(old.len())]);
        let message = some.filter(|old| up.has(old.message.to) && old.may_arrive()).max_by_key(rank)?.message;
        Some(Act::Large(Large::Redeliver(message, self.talk(message.to))))
    }
}
