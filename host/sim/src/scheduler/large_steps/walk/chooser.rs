//! Draws the next step of a random test of a Raft cluster, so that the step fits the state of the cluster.
//!
//! Such a test is a *walk*. In most of its steps one node acts, and then some nodes *talk*: they exchange messages for
//! some rounds, and all other messages are lost. A walk consists of *episodes*. Each has only a few kinds of steps, and
//! perhaps a *victim*: a node that the steps favour. For example:
//!
//! ```text
//! Lead(S1, among S1 S2)       S1 times out until it leads. S3 hears nothing
//! Ask(S1, Write, 1 round)     the entry reaches the followers, but their replies are lost
//! Reboot(S2, no writes)       S2 restarts, and loses its unsynced writes
//! Redeliver(an old message)   a message of an earlier step arrives, perhaps for the second time
//! Calm                        the cluster runs without faults, so that the checkers can demand progress
//! ```
//!
//! A function returns `None` if it finds nothing to act on, or if the dice decide against it. The walk then draws
//! again. Each use of the dice shifts all later ones, so the order of the conditions here is part of every walk.

use super::dice::Dice;
use super::{Kind, Walk};
use crate::scheduler::disks::Disks;
use crate::scheduler::large_steps::history::KeptMessage;
use crate::scheduler::large_steps::raft_view::RaftView;
use crate::scheduler::large_steps::rounds::Rounds;
use crate::scheduler::workload::Workload;
use raftbox_event::NodeId;
use raftbox_observe::members::{Members, NodeSet};
use raftbox_scenario::step::{Act, Damage, Kept, Large, Request, Survive, Syncs, Talk, Target};

/// The most old messages that a node gets in a row.
const FLOOD_MAX: usize = 16;
/// The number of old messages that count as recent.
const RECENT_MESSAGES: usize = 12;
/// The most old messages that are compared for one redelivery.
const SAMPLE_MAX: usize = 8;
/// The most unsynced writes among which a reboot chooses. Each needs a bit of [`Kept::Listed`].
const LISTED_WRITES_MAX: usize = 31;
/// The most candidates that an election draws to find one that can win.
const CANDIDATES_MAX: u32 = 6;

// The indexes of the sets in `Request::Members`.
const VOTERS: usize = 0;
const LEARNERS: usize = 1;
const REMOVED: usize = 2;

/// A probability: `Odds(3, 8)` means 3 times out of 8. Each one below applies only where the cluster allows its event.
struct Odds(u64, u64);

/// An episode does not end with `Calm` now.
const SKIP_CALM: Odds = Odds(5, 8);
/// One node is down during `Calm`.
const CRASH_DURING_CALM: Odds = Odds(1, 2);
/// A removed node gets an empty disk.
const REPLACE_DISK: Odds = Odds(1, 2);
/// A crashed node restarts.
const RESTART_CRASHED: Odds = Odds(1, 2);
/// The messages that the last step has left in flight are delivered.
const DELIVER_HELD: Odds = Odds(1, 2);
/// An old message follows a restart or a membership change.
const REDELIVER_AFTER_CHANGE: Odds = Odds(1, 2);
/// `Calm` follows that message.
const CALM_AFTER_REDELIVERY: Odds = Odds(3, 8);
/// A node gets a flood of old messages, in an episode that redelivers messages.
const FLOOD: Odds = Odds(1, 6);
/// A node gets a flood in any other episode.
const RARE_FLOOD: Odds = Odds(1, 12);
/// An election follows a restart or a membership change.
const ELECT_AFTER_CHANGE: Odds = Odds(1, 2);
/// Nodes with empty logs become voters.
const ADD_NODES_WITHOUT_LOG: Odds = Odds(1, 2);
/// The leader that was just elected gets the next request.
const USE_NEW_LEADER: Odds = Odds(3, 4);
/// A drawn step `Rot` really corrupts a disk.
const CORRUPT_DISK: Odds = Odds(1, 4);
/// A read uses the lease.
const READ_BY_LEASE: Odds = Odds(1, 2);
/// A leader's timeout repeats several times.
const REPEAT_HEARTBEATS: Odds = Odds(1, 2);
/// An election looks for a candidate that can win.
const SEEK_WINNER: Odds = Odds(3, 4);
/// The messages after the last round stay in flight.
const HOLD_LEFTOVERS: Odds = Odds(3, 4);
/// The nodes that talk are a bare quorum with the victim.
const QUORUM_WITH_VICTIM: Odds = Odds(3, 4);
/// All nodes talk, except those that were just restarted, added or removed.
const LEAVE_OUT_CHANGED: Odds = Odds(3, 8);
/// A node is in a random set of nodes that talk.
const JOIN_TALK: Odds = Odds(1, 2);
/// A flood has only the newest messages.
const FLOOD_WITH_NEWEST: Odds = Odds(1, 2);
/// A redelivery prefers a message that has never arrived.
const PREFER_LOST: Odds = Odds(1, 2);
/// A redelivery prefers a message to a leader.
const PREFER_LEADERS: Odds = Odds(1, 2);

/// A walk, with the state of the cluster that its next step must fit.
pub(super) struct Chooser<'a> {
    pub(super) walk: &'a mut Walk,
    pub(super) dice: &'a mut Dice,
    pub(super) raft: &'a RaftView,
    pub(super) rounds: &'a Rounds,
    pub(super) disks: &'a Disks,
    pub(super) workload: &'a Workload,
}

impl Chooser<'_> {
    pub(super) fn draw_step(&mut self) -> Option<Act> {
        if let Some(node) = self.walk.node_to_flood.take() {
            return self.draw_flood(node);
        }
        if self.walk.episode.steps_left == 0 {
            return self.draw_end_of_episode();
        }
        self.draw_repair().or_else(|| self.draw_follow_up()).or_else(|| self.draw_from_episode())
    }

    fn happens(&mut self, Odds(times, cases): Odds) -> bool {
        self.dice.chance(times, cases)
    }

    /// Draws the last step of an episode. Only `Calm` lets the checkers judge that elections end and members catch up.
    fn draw_end_of_episode(&mut self) -> Option<Act> {
        if self.happens(SKIP_CALM) {
            // End a stall, if there is one, and then draw the last step again.
            let node = self.dice.node(self.stalled_nodes())?;
            self.walk.episode.steps_left = 1;
            return Some(Act::Complete(Syncs::Of(Target::Node(node))));
        }

        let dispensable = self.raft.started().filter(|node| self.can_recover_without(node));
        let healthy_nodes = match self.dice.node(dispensable) {
            Some(node) if self.walk.may_crash && self.happens(CRASH_DURING_CALM) => {
                self.raft.started() - NodeSet::only(node)
            }
            // The empty set stands for all nodes.
            _ => NodeSet::EMPTY,
        };
        Some(Act::Large(Large::Calm(healthy_nodes)))
    }

    /// Whether Raft promises progress while this node is down.
    fn can_recover_without(&self, node: NodeId) -> bool {
        let others = self.raft.started() - NodeSet::only(node);
        let undamaged = others - self.walk.damaged;
        // A quorum is not enough if the newest log is that of a learner which a candidate counts as a voter.
        let can_win = |candidate| self.raft.election_obstacle(candidate, undamaged, self.disks).is_none();
        self.raft.is_quorum_everywhere(undamaged)
            && self.rounds.held_messages().is_empty()
            && others.iter().any(can_win)
    }

    /// Draws a step that brings a node back: after its removal, or after a crash.
    fn draw_repair(&mut self) -> Option<Act> {
        let replaceable = self.raft.started().filter(|node| self.is_replaceable(node));
        if let Some(node) = self.dice.node(replaceable)
            && self.happens(REPLACE_DISK)
        {
            return Some(Act::Large(Large::Replace(Target::Node(node))));
        }

        let node = self.dice.node(self.raft.started() - self.raft.up() - self.walk.damaged)?;
        if self.happens(RESTART_CRASHED) { Some(self.draw_reboot(node)) } else { None }
    }

    fn is_replaceable(&self, node: NodeId) -> bool {
        let has_entries = self.raft.node(node).log.last() > 0;
        self.walk.may_replace && has_entries && self.raft.check_wipe(node, self.rounds.held_names()).is_ok()
    }

    /// Draws a step that builds on the last one, such as an old message after a restart.
    fn draw_follow_up(&mut self) -> Option<Act> {
        let raft = self.raft;
        let changed = self.walk.last_changed;

        // The last step may have left messages in flight.
        if !self.rounds.held_messages().is_empty() && self.happens(DELIVER_HELD) {
            let node = self.dice.node(raft.up())?;
            return Some(Act::Large(Large::Talk(None, self.draw_talk(node))));
        }

        // An old message does most harm right after a change.
        let redelivers = self.walk.episode.kinds.contains(&Kind::Redeliver);
        if !changed.is_empty() && redelivers && self.happens(REDELIVER_AFTER_CHANGE) {
            // The harm may break no rule at once. `Calm` lets the checkers judge progress before later steps hide it.
            if self.happens(CALM_AFTER_REDELIVERY) {
                self.walk.planned.push(Large::Calm(NodeSet::EMPTY));
            }
            return self.draw_redelivery(changed);
        }
        if self.rounds.history().keeps_all() && self.happens(if redelivers { FLOOD } else { RARE_FLOOD }) {
            let node = self.dice.node_favouring(raft.up(), self.walk.last_target)?;
            return self.draw_flood(node);
        }

        // A voter that has just restarted may have forgotten a promise.
        if !changed.is_empty() && self.walk.episode.is_victim_pivot && self.happens(ELECT_AFTER_CHANGE) {
            return self.draw_election();
        }

        // A node with a new disk is often added again.
        let leader = raft.newest_leader()?;
        let nodes_without_log = (changed - raft.members(leader).all()).filter(|node| raft.node(node).log.last() == 0);
        if self.walk.episode.kinds.contains(&Kind::Members)
            && !nodes_without_log.is_empty()
            && self.happens(ADD_NODES_WITHOUT_LOG)
        {
            return Some(self.ask(leader, Request::Members([nodes_without_log, NodeSet::EMPTY, NodeSet::EMPTY])));
        }
        None
    }

    /// Draws one of the episode's kinds, and a step of that kind.
    fn draw_from_episode(&mut self) -> Option<Act> {
        let mut kind = self.dice.pick(&self.walk.episode.kinds);
        let mut leaders = self.raft.leaders();

        // A new leader mostly gets its request before it is deposed.
        let new_leader = std::mem::take(&mut self.walk.last_candidate) & leaders;
        if !new_leader.is_empty() && self.happens(USE_NEW_LEADER) {
            leaders = new_leader;
            if kind == Kind::Lead {
                kind = self.dice.pick(&self.walk.episode.kinds);
            }
        }

        let needs_leader = matches!(kind, Kind::Write | Kind::Retry | Kind::Transfer | Kind::Members);
        if needs_leader && leaders.is_empty() { self.draw_election() } else { self.draw_of_kind(kind, leaders) }
    }

    fn draw_of_kind(&mut self, kind: Kind, leaders: NodeSet) -> Option<Act> {
        let up = self.raft.up();
        let victim = self.walk.episode.victim;
        match kind {
            Kind::Lead => self.draw_election(),
            Kind::Timer => self.draw_timeout(leaders),
            Kind::Redeliver => self.draw_redelivery(victim),
            Kind::InterruptSnapshot => self.interrupt_snapshot(),
            Kind::InterruptRequest => self.interrupt_request(),

            // Crashes and disks.
            Kind::Reboot => {
                let unsynced = up.filter(|node| self.disks.unsynced(node).operations() > 0);
                let node = self.dice.node_favouring(up, if unsynced.is_empty() { victim } else { unsynced })?;
                Some(self.draw_reboot(node))
            }
            Kind::Stall => {
                let stalled = self.stalled_nodes();
                let node = self.dice.node_favouring(up, if stalled.is_empty() { victim } else { stalled })?;
                let syncs = Syncs::Of(Target::Node(node));
                Some(if stalled.has(node) { Act::Complete(syncs) } else { Act::Stall(syncs) })
            }
            Kind::SyncFails => Some(Act::Fail(Syncs::Of(Target::Node(self.dice.node_favouring(up, victim)?)))),
            Kind::WriteFails => Some(Act::Disk(Target::Node(self.dice.node_favouring(up, victim)?), Damage::FailWrite)),
            Kind::Rot => {
                let node = self.dice.node(up)?;
                if !self.walk.damaged.is_empty() || !self.happens(CORRUPT_DISK) {
                    return None;
                }
                self.walk.damaged = NodeSet::only(node);
                Some(Act::Disk(Target::Node(node), Damage::Rot(None)))
            }

            // Requests.
            Kind::Write => {
                let leader = self.dice.node(leaders)?;
                Some(self.ask(leader, Request::Write))
            }
            Kind::Retry => {
                let leader = self.dice.node(leaders)?;
                if self.workload.can_retry() { Some(self.ask(leader, Request::Retry)) } else { None }
            }
            Kind::Read if self.walk.has_leases && self.happens(READ_BY_LEASE) => {
                let leader = self.dice.node(leaders)?;
                Some(self.ask(leader, Request::LeaseRead))
            }
            Kind::Read => {
                let node = self.dice.node_favouring(up, leaders | victim)?;
                Some(self.ask(node, Request::Read))
            }
            Kind::Snapshot => {
                let can_compact = self.raft.nodes_where(|node| node.commit >= node.log.first());
                let node = self.dice.node_favouring(up & can_compact, leaders | victim)?;
                Some(self.ask(node, Request::Snapshot))
            }
            Kind::Transfer => {
                let leader = self.dice.node(leaders)?;
                let successor = self.dice.node(self.raft.members(leader).voters - NodeSet::only(leader))?;
                Some(self.ask(leader, Request::Transfer(successor)))
            }
            Kind::Members => self.draw_membership_change(leaders),
        }
    }

    fn stalled_nodes(&self) -> NodeSet {
        self.raft.started().filter(|node| self.disks.is_stalled(node))
    }

    /// Returns the step that sends a request to a node, with a random talk.
    fn ask(&mut self, node: NodeId, request: Request) -> Act {
        Act::Large(Large::Ask(Target::Node(node), request, self.draw_talk(node)))
    }

    /// Draws a reboot. Of the unsynced writes, a prefix survives, or a single one, or all with the last one torn.
    fn draw_reboot(&mut self, node: NodeId) -> Act {
        let write_count = self.disks.unsynced(node).operations().min(LISTED_WRITES_MAX);
        let last_survivor = self.dice.below(write_count + 1);
        // The writes count from 1 here. `Listed` has a bit for each write that survives, the oldest in bit 0.
        // Of 8 rolls, 1 tears the last write, 3 keep a single write, and 4 keep a prefix.
        let kept = match self.dice.below(8) {
            _ if last_survivor == 0 => Kept::Named(Survive::None),
            0 => Kept::Named(Survive::Torn),
            1..4 => Kept::Listed(1 << (last_survivor - 1)),
            _ if last_survivor == write_count => Kept::Named(Survive::All),
            _ => Kept::Listed((1 << last_survivor) - 1),
        };
        Act::Large(Large::Reboot(Target::Node(node), kept))
    }

    fn draw_timeout(&mut self, leaders: NodeSet) -> Option<Act> {
        let node = self.dice.node_favouring(self.raft.up(), leaders | self.walk.episode.victim)?;
        let mut talk = self.draw_talk(node);

        // A leader keeps a few followers with heartbeats, until the timers of the others have run out.
        if leaders.has(node) && self.happens(REPEAT_HEARTBEATS) {
            talk = Talk { among: talk.among, ..Talk::default() };
            self.walk.planned = vec![Large::Talk(Some(Target::Node(node)), talk); self.dice.pick(&[3, 6, 9])];
        }
        Some(Act::Large(Large::Talk(Some(Target::Node(node)), talk)))
    }

    /// Draws an election. It prefers a candidate that can win and is not the leader yet.
    fn draw_election(&mut self) -> Option<Act> {
        let voters = self.raft.up().filter(|node| self.raft.is_voter(node));
        let mut tries_left = if self.happens(SEEK_WINNER) { CANDIDATES_MAX } else { 1 };
        loop {
            let candidate = self.dice.node(voters)?;
            let talk = self.draw_talk(candidate);
            tries_left -= 1;

            let can_win = self.raft.election_obstacle(candidate, self.walk.last_participants, self.disks).is_none();
            if tries_left == 0 || (can_win && self.raft.newest_leader() != Some(candidate)) {
                self.walk.last_candidate = NodeSet::only(candidate);
                return Some(Act::Large(Large::Lead(Target::Node(candidate), talk)));
            }
        }
    }

    /// Draws a membership change for one or two nodes.
    fn draw_membership_change(&mut self, leaders: NodeSet) -> Option<Act> {
        let leader = self.dice.node(leaders)?;
        let members = self.raft.members(leader);
        let favoured = match self.walk.episode.victim {
            // Without a victim, a small cluster tends to grow.
            NodeSet::EMPTY if members.voters.len() < 4 => self.raft.servers() - members.voters,
            victim => victim,
        };

        // `pick` draws uniformly, so an item that is listed three times is three times as likely.
        let mut change = [NodeSet::EMPTY; 3];
        let mut unchanged = self.raft.servers();
        for _ in 0..self.dice.pick(&[1, 1, 1, 2]) {
            let node = self.dice.node_favouring(unchanged, favoured)?;
            let destination = if members.voters.has(node) {
                self.dice.pick(&[REMOVED, REMOVED, REMOVED, LEARNERS])
            } else if members.learners.has(node) {
                self.dice.pick(&[VOTERS, VOTERS, VOTERS, REMOVED])
            } else {
                self.dice.pick(&[VOTERS, VOTERS, VOTERS, LEARNERS])
            };
            change[destination] = change[destination] | NodeSet::only(node);
            unchanged = unchanged - NodeSet::only(node);
        }

        let voters = (members.voters & unchanged) | change[VOTERS];
        if voters.is_empty() {
            return None;
        }
        let talk = self.draw_talk_under(Members { voters, ..members }, leader);
        Some(Act::Large(Large::Ask(Target::Node(leader), Request::Members(change), talk)))
    }

    // The nodes that talk.

    /// Draws the nodes that talk with the step's `target`, and the limit of their rounds.
    fn draw_talk(&mut self, target: NodeId) -> Talk {
        self.draw_talk_under(self.raft.members(target), target)
    }

    /// Like `draw_talk`, but a majority is one of `members`.
    fn draw_talk_under(&mut self, members: Members, target: NodeId) -> Talk {
        let participants = self.draw_peers(members, target) | NodeSet::only(target);
        self.walk.last_participants = participants;

        // The default is a talk of all nodes, without a limit.
        let mut talk = Talk::default();
        if participants != self.raft.servers() {
            talk.among = participants;
        }
        if self.dice.chance(self.walk.episode.limit_eighths, 8) {
            talk.rounds = Some(self.dice.pick(&[0, 0, 1, 1, 2, 3, 4, 6]));
            talk.holds = self.walk.episode.may_keep_leftovers && self.happens(HOLD_LEFTOVERS);
        }
        talk
    }

    /// Draws the nodes that talk with `target`. The result may lack `target` itself.
    fn draw_peers(&mut self, members: Members, target: NodeId) -> NodeSet {
        let servers = self.raft.servers();
        let victim = self.walk.episode.victim;
        let roll = self.dice.below(8);

        // Two bare quorums may share only the victim. Safety then depends on what that one node remembers.
        if self.walk.episode.is_victim_pivot && self.happens(QUORUM_WITH_VICTIM) {
            return self.grow_to_quorum(NodeSet::only(target) | victim, members);
        }
        if !self.walk.last_changed.is_empty() && self.happens(LEAVE_OUT_CHANGED) {
            return servers - self.walk.last_changed;
        }
        if self.dice.chance(self.walk.episode.all_talk_eighths, 8) {
            return servers;
        }

        match roll {
            // All but the victim, or the nodes of the last step, or the target alone.
            0 | 1 if !victim.is_empty() => servers - victim,
            2 if self.walk.last_participants.has(target) => self.walk.last_participants,
            3 => NodeSet::only(target),
            // A smallest majority leaves the most nodes behind.
            5.. => self.grow_to_quorum(NodeSet::only(target), members),
            // Any other roll gives a random set.
            _ => servers.filter(|_| self.happens(JOIN_TALK)),
        }
    }

    /// Adds random voters to `nodes` until they are a quorum. The last draw is unused, but removing it would shift all
    /// later draws.
    fn grow_to_quorum(&mut self, mut nodes: NodeSet, members: Members) -> NodeSet {
        while let Some(voter) = self.dice.node(members.voting() - nodes)
            && !members.is_quorum(nodes)
        {
            nodes = nodes | NodeSet::only(voter);
        }
        nodes
    }

    // Old messages.

    /// Plans that a node gets many old messages: either the newest ones, or a few of each kind. Its answers are lost.
    fn draw_flood(&mut self, node: NodeId) -> Option<Act> {
        let newest_first = self.rounds.history().kept().iter().rev();
        let deliverable = newest_first.filter(|message| message.id.to == node && message.may_arrive());
        let pool_size = if self.happens(FLOOD_WITH_NEWEST) { FLOOD_MAX } else { 8 * FLOOD_MAX };
        let mut messages = Vec::from_iter(deliverable.take(pool_size));

        // Of two random messages, drop the one whose size is more common. The size stands in for the kind of a message,
        // so rare kinds tend to stay.
        while messages.len() > FLOOD_MAX {
            let first = self.dice.below(messages.len());
            let second = self.dice.below(messages.len());
            let frequency = |index: usize| messages.iter().filter(|other| other.size == messages[index].size).count();
            messages.remove(if frequency(first) > frequency(second) { first } else { second });
        }

        let talk = Talk { among: self.walk.last_participants | NodeSet::only(node), rounds: Some(0), holds: false };
        self.walk.planned = Vec::from_iter(messages.iter().map(|message| Large::Redeliver(message.id, talk)));
        self.walk.planned.pop().map(Act::Large)
    }

    /// Draws an old message: mostly one of this episode, and from or to a victim.
    fn draw_redelivery(&mut self, victims: NodeSet) -> Option<Act> {
        let kept = self.rounds.history().kept();
        let episode_start = self.walk.episode.first_message;
        let start = self.dice.pick(&[0, episode_start, episode_start, kept.len().saturating_sub(RECENT_MESSAGES)]);
        let pool = &kept[start..];

        let prefers_lost = self.happens(PREFER_LOST);
        let preferred_receivers = if self.happens(PREFER_LEADERS) { self.raft.leaders() } else { NodeSet::EMPTY };
        let rank = |KeptMessage { id, deliveries, .. }: &KeptMessage| {
            let concerns_victim = victims.has(id.from) || victims.has(id.to);
            (concerns_victim, preferred_receivers.has(id.to), prefers_lost && *deliveries == 0)
        };

        // Take the message with the highest rank from a small random sample.
        let up = self.raft.up();
        let sample = (0..pool.len().min(SAMPLE_MAX)).map(|_| self.dice.pick(pool));
        let best = sample.filter(|message| up.has(message.id.to) && message.may_arrive()).max_by_key(rank)?;
        Some(Act::Large(Large::Redeliver(best.id, self.draw_talk(best.id.to))))
    }
}
