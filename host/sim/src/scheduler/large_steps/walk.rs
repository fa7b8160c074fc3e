//! Draws a *walk*: random large steps, such as elections, writes and reboots, until the time for faults ends.
//!
//! A *large step* lets one node act, and then chosen nodes exchange messages (*talk*) until they are quiet. Each step
//! is drawn when the previous one has ended, so it fits the state of the cluster. A walk is a sequence of short
//! *episodes*. Each uses only a few kinds of steps (swarm testing). A draw from all kinds would rarely hit a bug that
//! needs five steps of the same two kinds. Half of the episodes have a *victim*: a node that is left out, restarted,
//! removed, and sent old messages.
//!
//! No step breaks an assumption of Raft. At most one disk is corrupted, and only in a seed whose members never change.
//!
//! A change of any weight, or of the order of any two draws, changes the runs of all walks.
//!
//! | file | content |
//! |---|---|
//! | `chooser` | draws a single step |
//! | `interruptions` | draws a few related steps |
//! | `comeback` | draws a *comeback*: a deposed leader is elected again, and gets an old acknowledgement |
//! | `dice` | the random numbers: each step has its own generator, from the seed and a *key* |

mod chooser;
mod comeback;
mod dice;
mod interruptions;

use super::raft_view::RaftView;
use super::rounds::Rounds;
use crate::compat::quirks::Quirks;
use crate::scheduler::disks::Disks;
use crate::scheduler::workload::Workload;
use chooser::Chooser;
use comeback::Comeback;
use dice::Dice;
use raftbox_event::NodeId;
use raftbox_observe::members::NodeSet;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Damage, Large, Request, Target};
use raftbox_scenario::{FaultKind, Scenario, Setting};

// The keys of the dice for the choices that hold for a whole walk. The keys of steps count from 0.
const MEMBERS_KEY: u64 = u64::MAX;
const HISTORY_KEY: u64 = u64::MAX - 1;
const INTERRUPTIONS_KEY: u64 = u64::MAX - 2;
/// Added to the key of a step, this gives the dice for a comeback before that step.
const COMEBACK_KEYS: u64 = 1 << 62;

/// A kind of step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Lead,
    Write,
    /// A node times out once.
    Timer,
    Read,
    Retry,
    Redeliver,
    Snapshot,
    Transfer,
    Members,
    Reboot,
    /// A disk stops completing its syncs, or goes on.
    Stall,
    SyncFails,
    WriteFails,
    Rot,
    /// A follower gets only a part of a snapshot.
    InterruptSnapshot,
    /// A node restarts before it has answered a request.
    InterruptRequest,
}

/// The kinds other than elections and writes, as (kind, fault, weight). A scenario that switches the fault off also
/// switches the kind off.
const KINDS: [(Kind, Option<FaultKind>, usize); 14] = [
    (Kind::Timer, None, 6),
    (Kind::Read, None, 5),
    (Kind::Retry, None, 3),
    (Kind::Redeliver, None, 12),
    (Kind::Snapshot, Some(FaultKind::Compact), 8),
    (Kind::Transfer, Some(FaultKind::Transfer), 4),
    (Kind::Members, Some(FaultKind::Members), 30),
    (Kind::Reboot, Some(FaultKind::Crash), 6),
    (Kind::Stall, Some(FaultKind::Stall), 8),
    (Kind::SyncFails, Some(FaultKind::SyncFails), 1),
    (Kind::WriteFails, Some(FaultKind::WriteFails), 1),
    (Kind::Rot, Some(FaultKind::Rot), 1),
    (Kind::InterruptSnapshot, Some(FaultKind::Compact), 8),
    (Kind::InterruptRequest, Some(FaultKind::Crash), 4),
];

/// The state of a walk.
#[derive(Clone, Debug, Default)]
pub(super) struct Walk {
    seed: u64,
    /// The kinds of this seed, each as often as its weight.
    kinds: Vec<Kind>,
    /// Whether the nodes can serve reads from a leader's lease.
    has_leases: bool,
    /// Whether every episode keeps its messages for redelivery, even an episode that redelivers none itself.
    keeps_all_messages: bool,
    /// Whether a removed node may get an empty disk.
    may_replace: bool,
    may_crash: bool,
    /// Whether a comeback may still begin. A walk has at most one.
    may_come_back: bool,

    episode: Episode,
    /// The node whose disk has rotted.
    damaged: NodeSet,
    /// The nodes that talked last.
    last_participants: NodeSet,
    /// The candidate of the last election, until the next step of one of the episode's kinds.
    last_candidate: NodeSet,
    /// The nodes that the last step has restarted, added or removed.
    last_changed: NodeSet,
    /// The node that the last step has elected, asked or restarted.
    last_target: NodeSet,

    /// The steps that are drawn in advance, as a stack: the last one runs next.
    planned: Vec<Large>,
    /// The node that gets many old messages after the planned steps.
    node_to_flood: Option<NodeId>,
    comeback: Option<Comeback>,

    /// The key of the dice for the next step.
    next_key: u64,
    /// For the name of each kind, the number of its steps that had an effect.
    counts: Vec<(&'static str, u64)>,
}

#[derive(Clone, Debug, Default)]
struct Episode {
    /// The number of its remaining steps, with the one that ends it.
    steps_left: usize,
    /// A kind is here as often as its weight.
    kinds: Vec<Kind>,
    /// The chance, out of 8, that all nodes talk in a step.
    all_talk_eighths: u64,
    /// The chance, out of 8, that a step limits its rounds.
    limit_eighths: u64,
    /// Whether messages can stay in flight after a step with limited rounds.
    may_keep_leftovers: bool,
    victim: NodeSet,
    /// Whether most majorities include the victim. Two majorities may then share only this node, so safety depends on
    /// what it remembers.
    is_victim_pivot: bool,
    /// The index of its first message among those that are kept for redelivery.
    first_message: usize,
}

impl Walk {
    /// `mixed` is the plan's scenario with this seed's mix of faults.
    pub(super) fn new(plan: &Plan, mixed: &Scenario, quirks: Quirks) -> Self {
        let is_on = |fault| !plan.scenario.faults.is_off(fault);
        let toss_coin = |key| Dice::new(plan.seed, key).chance(1, 2);
        let changes_members = toss_coin(MEMBERS_KEY) && is_on(FaultKind::Members);
        let interrupts = toss_coin(INTERRUPTIONS_KEY) && !quirks.walks_never_interrupt;

        let mut kinds = Vec::new();
        for (kind, fault, weight) in KINDS {
            let fits_seed = match kind {
                Kind::InterruptSnapshot | Kind::InterruptRequest => interrupts,
                Kind::Members => changes_members,
                Kind::Rot => !changes_members && mixed.voters.unwrap_or(mixed.nodes) >= 3 && mixed.step.is_empty(),
                _ => true,
            };
            if fits_seed && fault.is_none_or(is_on) {
                kinds.extend(std::iter::repeat_n(kind, weight));
            }
        }

        Self {
            seed: plan.seed,
            kinds,
            has_leases: mixed.node.get("lease") == Some(&Setting::Switch(true)),
            keeps_all_messages: toss_coin(HISTORY_KEY),
            may_replace: is_on(FaultKind::Replace),
            may_crash: is_on(FaultKind::Crash),
            may_come_back: mixed.faults.comebacks,
            counts: vec![("lead", 0), ("write", 0)],
            ..Self::default()
        }
    }

    pub(super) fn reseed(&mut self, seed: u64) {
        self.seed = seed;
    }

    /// Returns the next step of the walk.
    pub(super) fn draw_step(
        &mut self,
        raft: &RaftView,
        rounds: &mut Rounds,
        disks: &Disks,
        workload: &Workload,
    ) -> Act {
        if let Some(step) = self.planned.pop() {
            return Act::Large(step);
        }
        if let Some(act) = self.draw_comeback_step(raft, rounds, disks, workload) {
            return act;
        }
        let dice = &mut Dice::new(self.seed, self.next_key);
        self.next_key += 1;

        // A draw that finds nothing to act on uses up a step of the episode too.
        loop {
            if self.episode.steps_left == 0 {
                self.episode = self.draw_episode(dice, raft.started(), rounds.history().kept().len());
                let redelivers =
                    self.episode.kinds.iter().any(|kind| matches!(kind, Kind::Redeliver | Kind::InterruptRequest));
                rounds.history_mut().set_keeps_all(self.keeps_all_messages || redelivers);
            }
            self.episode.steps_left -= 1;

            let mut chooser = Chooser { walk: self, dice, raft, rounds, disks, workload };
            if let Some(act) = chooser.draw_step() {
                self.remember(&act);
                return act;
            }
        }
    }

    /// Continues a comeback, or perhaps begins one between two episodes. It has its own dice, so it changes no step
    /// before it, and no walk without one.
    fn draw_comeback_step(
        &mut self,
        raft: &RaftView,
        rounds: &mut Rounds,
        disks: &Disks,
        workload: &Workload,
    ) -> Option<Act> {
        let dice = &mut Dice::new(self.seed, COMEBACK_KEYS + self.next_key);
        if let Some(comeback) = self.comeback.take() {
            return Chooser { walk: self, dice, raft, rounds, disks, workload }.end_comeback(comeback);
        }
        if !self.may_come_back || self.episode.steps_left > 0 || !dice.chance(1, 3) {
            return None;
        }

        let first_step = Chooser { walk: self, dice, raft, rounds, disks, workload }.begin_comeback()?;
        self.may_come_back = false;
        rounds.history_mut().set_keeps_all(true);
        Some(first_step)
    }

    fn draw_episode(&self, dice: &mut Dice, started_nodes: NodeSet, first_message: usize) -> Episode {
        // `pick` draws uniformly, so a value that is listed twice is twice as likely.
        let kind_count = dice.pick(&[0, 1, 1, 2, 2, 3, 3, 5]);
        let mut kinds = Vec::from_iter((0..kind_count).map(|_| dice.pick(&self.kinds)));
        // An episode without elections keeps its leader.
        if dice.chance(3, 4) {
            kinds.push(Kind::Lead);
        }
        kinds.push(Kind::Write);

        let victim = match dice.node(started_nodes) {
            Some(node) if dice.chance(1, 2) => NodeSet::only(node),
            _ => NodeSet::EMPTY,
        };
        let is_victim_pivot = !victim.is_empty() && dice.chance(1, 3);
        if is_victim_pivot && self.may_crash {
            kinds.push(Kind::Reboot);
        }

        let mut weighted_kinds = Vec::new();
        for kind in kinds {
            let weight = dice.pick(&[1, 2]);
            weighted_kinds.extend(std::iter::repeat_n(kind, weight));
        }

        Episode {
            kinds: weighted_kinds,
            all_talk_eighths: dice.pick(&[0, 0, 2, 5]),
            limit_eighths: dice.pick(&[1, 1, 4]),
            may_keep_leftovers: dice.chance(3, 8),
            steps_left: 6 + dice.below(40),
            victim,
            is_victim_pivot,
            first_message,
        }
    }

    /// Remembers the nodes of a step, so that the next one can aim at them.
    fn remember(&mut self, act: &Act) {
        self.last_changed = match *act {
            Act::Large(Large::Reboot(Target::Node(node), _) | Large::Replace(Target::Node(node))) => {
                NodeSet::only(node)
            }
            Act::Large(Large::Ask(_, Request::Members([voters, learners, removed]), _)) => voters | learners | removed,
            _ => NodeSet::EMPTY,
        };
        self.last_target = match *act {
            Act::Large(Large::Lead(Target::Node(node), _) | Large::Ask(Target::Node(node), ..)) => NodeSet::only(node),
            _ => self.last_changed,
        };
    }

    /// Returns the number of steps of each kind that had an effect.
    pub(super) fn counts(&self) -> &[(&'static str, u64)] {
        &self.counts
    }

    /// Counts a step that had an effect.
    pub(super) fn count(&mut self, act: &Act) {
        let kind = match act {
            Act::Large(large) => large.kind(),
            Act::Stall(_) => "stall",
            Act::Disk(_, Damage::Rot(_)) => "rot",
            // The events show whether a sync or a write has failed.
            _ => return,
        };
        match self.counts.iter_mut().find(|(known, _)| *known == kind) {
            Some((_, count)) => *count += 1,
            None => self.counts.push((kind, 1)),
        }
    }
}
