//! Draws the random large steps of a walk.
//!
//! A walk is a sequence of short *episodes*. Each uses only a few kinds of steps, because a bug that needs five steps of two kinds is rare
//! among all kinds (swarm testing). Half of them have a *victim*: a node that is left out, restarted, removed, and sent old messages.
//!
//! No step breaks an assumption of Raft. At most one disk rots, and only in a seed whose members never change.
//!
//! `chooser` draws a single step, and `interruptions` a few related ones. Changing any weight changes the runs of all walks.

mod chooser;
mod dice;
mod interruptions;

use crate::scheduler::Scheduler;
use chooser::Chooser;
use dice::Dice;
use raftbox_observe::members::NodeSet;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Damage, Large, Request, Target};
use raftbox_scenario::{FaultKind, Scenario, Setting};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Lead,
    Write,
    Timer,
    Read,
    Retry,
    Redeliver,
    Snapshot,
    Transfer,
    Members,
    Reboot,
    Stall,
    SyncFails,
    WriteFails,
    Rot,
    InterruptSnapshot,
    InterruptRequest,
}

/// The kinds beside elections and writes: each with the random fault that switches it off, and its weight.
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
    /// The kinds of this seed, each as often as its weight.
    kinds: Vec<Kind>,
    has_leases: bool,
    /// Whether the network keeps the messages of all episodes for redelivery, also of those that redeliver none.
    keeps_all: bool,
    replaces: bool,
    crashes: bool,
    /// The node whose disk has rotted.
    damaged: NodeSet,
    /// The nodes that talked last.
    side: NodeSet,
    /// The node of the last step, if that was an election.
    elected: NodeSet,
    /// The nodes that the last step has restarted, added or removed.
    changed: NodeSet,
    /// The node that the last step has elected, asked or restarted.
    actor: NodeSet,
    /// The planned steps, in reverse order: the next one is last.
    planned: Vec<Large>,
    /// The node that gets old messages after these steps.
    to_flood: NodeSet,
    episode: Episode,
    drawn: u64,
    /// The number of steps of each kind that had an effect.
    pub(super) counts: Vec<(&'static str, u64)>,
}

#[derive(Clone, Debug, Default)]
struct Episode {
    /// The number of its remaining steps, with the one that ends it.
    left: usize,
    /// A kind is here as often as its weight.
    kinds: Vec<Kind>,
    /// Two chances out of 8: that all nodes talk in a step (`whole`), and that a step limits its rounds (`brief`).
    whole: u64,
    brief: u64,
    /// Whether messages can stay in flight after a step with limited rounds.
    holds: bool,
    victim: NodeSet,
    /// Whether most majorities include the victim. Two of them may then share only this node, so safety depends on what it remembers.
    is_pivot: bool,
    /// The length of `History::old` when the episode began.
    old: usize,
}

impl Walk {
    pub(super) fn new(plan: &Plan, mixed: &Scenario) -> Self {
        let is_on = |fault| !plan.scenario.faults.is_off(fault);
        let changes_members = Dice::new(plan.seed, u64::MAX).chance(1, 2) && is_on(FaultKind::Members);
        let interrupts = Dice::new(plan.seed, u64::MAX - 2).chance(1, 2);
        let fits = |kind| match kind {
            Kind::InterruptSnapshot | Kind::InterruptRequest => interrupts,
            Kind::Members => changes_members,
            Kind::Rot => !changes_members && mixed.voters.unwrap_or(mixed.nodes) >= 3 && mixed.step.is_empty(),
            _ => true,
        };
        let kinds = KINDS.into_iter().filter(|(kind, fault, _)| fits(*kind) && fault.is_none_or(is_on));
        Self {
            kinds: kinds.flat_map(|(kind, _, weight)| std::iter::repeat_n(kind, weight)).collect(),
            has_leases: mixed.node.get("lease") == Some(&Setting::Switch(true)),
            keeps_all: Dice::new(plan.seed, u64::MAX - 1).chance(1, 2),
            replaces: is_on(FaultKind::Replace),
            crashes: is_on(FaultKind::Crash),
            counts: vec![("lead", 0), ("write", 0)],
            ..Self::default()
        }
    }

    pub(super) fn interrupt_nothing(&mut self) {
        self.kinds.retain(|kind| !matches!(kind, Kind::InterruptSnapshot | Kind::InterruptRequest));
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

    fn begin_episode(&mut self, dice: &mut Dice, started: NodeSet, old: usize) {
        let count = dice.pick(&[0, 1, 1, 2, 2, 3, 3, 5]);
        let mut own = Vec::from_iter((0..count).map(|_| dice.pick(&self.kinds)));
        // An episode without elections keeps its leader.
        own.extend(dice.chance(3, 4).then_some(Kind::Lead));
        own.push(Kind::Write);
        let victim = dice.node(started).filter(|_| dice.chance(1, 2)).map_or(NodeSet::EMPTY, NodeSet::only);
        let is_pivot = !victim.is_empty() && dice.chance(1, 3);
        own.extend((is_pivot && self.crashes).then_some(Kind::Reboot));
        let kinds = own.into_iter().flat_map(|kind| std::iter::repeat_n(kind, dice.pick(&[1, 2]))).collect();
        let (whole, brief) = (dice.pick(&[0, 0, 2, 5]), dice.pick(&[1, 1, 4]));
        let holds = dice.chance(3, 8);
        self.episode = Episode { left: 6 + dice.below(40), kinds, whole, brief, holds, victim, is_pivot, old };
    }
}

impl Scheduler {
    /// Draws the next step of the walk, if there is one.
    pub(super) fn draw_step(&mut self) -> Option<Act> {
        if let Some(step) = self.large.walk.as_mut()?.planned.pop() {
            return Some(Act::Large(step));
        }
        let mut walk = self.large.walk.take()?;
        let dice = &mut Dice::new(self.seed, walk.drawn);
        walk.drawn += 1;
        let act = loop {
            if walk.episode.left == 0 {
                walk.begin_episode(dice, self.large.started(), self.large.history.old.len());
                let needs_old = |kind: &Kind| matches!(kind, Kind::Redeliver | Kind::InterruptRequest);
                self.large.history.keeps_all = walk.keeps_all || walk.episode.kinds.iter().any(needs_old);
            }
            walk.episode.left -= 1;
            if let Some(act) = (Chooser { scheduler: self, walk: &mut walk, dice }).step() {
                break act;
            }
        };
        walk.changed = match act {
            Act::Large(Large::Reboot(Target::Node(node), _) | Large::Replace(Target::Node(node))) => {
                NodeSet::only(node)
            }
            Act::Large(Large::Ask(_, Request::Members([voters, learners, gone]), _)) => voters | learners | gone,
            _ => NodeSet::EMPTY,
        };
        walk.actor = match act {
            Act::Large(Large::Lead(Target::Node(node), _) | Large::Ask(Target::Node(node), ..)) => NodeSet::only(node),
            _ => walk.changed,
        };
        self.large.walk = Some(walk);
        Some(act)
    }
}
