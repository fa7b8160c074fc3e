//! The list of random steps while it is drawn, and the tools that all kinds of faults share.
//!
//! Each fault consists of a few steps: some that break something, and some that end the fault. The method for a kind
//! passes a closure to [`Schedule::recur`], which calls it for each occurrence, with a time and a generator. The
//! closure adds the steps. The *fault window* is the time in which random faults happen.

use super::bursts::Burst;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::units::{Ratio, Span};
use raftbox_event::{Endpoint, Micros, NodeId};
use raftbox_scenario::step::{Act, CrashPoint, Name, Step, Target, When};
use raftbox_scenario::{FaultKind, Scenario};
use std::ops::Range;

pub(super) const HALF: Ratio = Ratio { times: 1, of: 2 };

/// A *turn* is one call into a node, and its *effects* are actions such as a send or a write. A random crash within a
/// turn follows one of this many first effects. Most turns have few.
const EFFECTS_MAX: u64 = 4;

/// A *dense* seed has several times the usual faults, and so it gets two lulls in which none begins. These are their
/// times, in sixteenths of the fault window. The second is longer, because earlier faults still last.
const LULLS: [Range<u64>; 2] = [0..1, 7..10];

/// One occurrence of a kind of fault.
pub(super) struct Fault {
    pub(super) kind: FaultKind,
    /// The indexes of its steps.
    pub(super) steps: Range<usize>,
}

pub(super) struct Schedule<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) seed: u64,
    /// The nodes that may be damaged permanently.
    pub(super) damageable: Vec<NodeId>,
    bursts: Vec<Burst>,
    steps: Vec<Step>,
    faults: Vec<Fault>,
}

impl<'a> Schedule<'a> {
    /// Starts without steps. It draws the bursts first, because they add occurrences to the other kinds.
    pub(super) fn new(scenario: &'a Scenario, seed: u64, damageable: Vec<NodeId>) -> Self {
        let mut schedule =
            Self { scenario, seed, damageable, bursts: Vec::new(), steps: Vec::new(), faults: Vec::new() };
        if let Some(spec) = &scenario.faults.burst {
            let kinds = Burst::eligible_kinds(scenario, &schedule.damageable);
            schedule.recur(FaultKind::Burst, spec.every, |schedule, at, draw| {
                let number = 1 + schedule.bursts.len() as u64;
                schedule.bursts.push(Burst::draw(seed, number, at, spec.within, &kinds, draw));
            });
        }
        schedule
    }

    // Faults.

    /// Adds all faults of a kind. `add_steps` gets the time and the generator of each one.
    pub(super) fn recur(
        &mut self,
        kind: FaultKind,
        every: Span,
        mut add_steps: impl FnMut(&mut Self, Micros, &mut Draw),
    ) {
        for (at, mut draw) in self.occurrences(kind, every) {
            self.add_fault(kind, &mut |schedule| add_steps(schedule, at, &mut draw));
        }
    }

    /// Draws the times of a kind, each with its generator: first the regular ones, and then those in bursts.
    pub(super) fn occurrences(&self, kind: FaultKind, every: Span) -> Vec<(Micros, Draw)> {
        let mut occurrences = Vec::new();
        let mut at = self.scenario.faults.from.0;
        for number in 0.. {
            let (gap, draw) = self.gap_before(kind, number, every);
            at += gap;
            if at >= self.window_end() {
                break;
            }
            if !self.is_in_lull(at) {
                occurrences.push((at, draw));
            }
        }

        let in_bursts = self.bursts.iter().filter_map(|burst| burst.occurrence(kind, self.seed));
        occurrences.extend(in_bursts.filter(|(at, _)| *at < self.window_end()));
        occurrences
    }

    /// Draws the time before the fault with this number, which is 0.5 to 1.5 times `every`. Also returns its generator.
    pub(super) fn gap_before(&self, kind: FaultKind, number: u64, every: Span) -> (Micros, Draw) {
        let mut draw = Draw::new(self.seed, Concern::Fault, [kind as u64, number, 0]);
        (every.0 / 2 + draw.below(every.0 + 1), draw)
    }

    /// Whether this seed is dense, and `at` is in one of its lulls. Without lulls, its cluster might never commit
    /// anything.
    fn is_in_lull(&self, at: Micros) -> bool {
        let faults = &self.scenario.faults;
        let length = self.window_end().saturating_sub(faults.from.0).max(1);
        let sixteenth = (at - faults.from.0) * 16 / length;
        !faults.density.is_empty() && LULLS.iter().any(|lull| lull.contains(&sixteenth))
    }

    /// Adds one fault, unless the scenario exempts the node of its first step from this kind.
    pub(super) fn add_fault(&mut self, kind: FaultKind, add_steps: &mut dyn FnMut(&mut Self)) {
        let first = self.steps.len();
        add_steps(self);
        match self.steps.get(first).and_then(|step| step.act.target()) {
            Some(Target::Node(node)) if self.scenario.spares(node, kind) => self.steps.truncate(first),
            _ => self.faults.push(Fault { kind, steps: first..self.steps.len() }),
        }
    }

    /// Returns the time at which the random faults end.
    pub(super) fn window_end(&self) -> Micros {
        match self.scenario.faults.until {
            Span(0) => self.scenario.duration.0,
            Span(until) => until,
        }
    }

    // Steps.

    pub(super) fn add_step(&mut self, when: When, act: Act) {
        self.steps.push(Step { when, act });
    }

    pub(super) fn act_at(&mut self, at: Micros, act: Act) {
        self.add_step(When::At(Span(at)), act);
    }

    /// Adds a step that ends a fault, at the latest with the fault window.
    pub(super) fn end_at(&mut self, at: Micros, act: Act) {
        self.act_at(at.min(self.window_end()), act);
    }

    /// Ends a fault by several acts, a microsecond apart. So they keep their order even if other faults end then.
    pub(super) fn end_in_order<const N: usize>(&mut self, at: Micros, acts: [Act; N]) {
        let last_at = at.min(self.window_end());
        for (lead_time, act) in (0..).zip(acts.into_iter().rev()) {
            self.act_at(last_at.saturating_sub(lead_time), act);
        }
    }

    // Random nodes.

    pub(super) fn random_node(&self, draw: &mut Draw) -> NodeId {
        1 + NodeId::try_from(draw.below(u64::from(self.scenario.nodes))).expect("there are few nodes")
    }

    pub(super) fn random_target(&self, draw: &mut Draw) -> Target {
        Target::Node(self.random_node(draw))
    }

    /// Draws two different nodes, each as a group of one. A cluster of one gives its node twice.
    pub(super) fn random_pair(&self, draw: &mut Draw) -> [Vec<Name>; 2] {
        let node_count = self.scenario.nodes;
        let first = self.random_node(draw);
        let distance = 1 + u32::try_from(draw.below(u64::from(node_count).max(2) - 1)).expect("there are few nodes");
        let second = (first - 1 + distance) % node_count + 1;
        [only(first), only(second)]
    }

    /// Returns the group of all nodes but one.
    pub(super) fn all_except(&self, node: NodeId) -> Vec<Name> {
        group((1..=self.scenario.nodes).filter(|other| *other != node))
    }

    /// Splits all nodes into two to `groups_max` non-empty groups. A cluster of one node gives one group.
    ///
    /// ```text
    /// The mask 0b01101 splits five nodes:       S1 S3 S4 | S2 S5
    /// Then group 0 is split after one node:     S1 | S2 S5 | S3 S4
    /// ```
    pub(super) fn random_groups(&self, draw: &mut Draw, groups_max: u32) -> Vec<Vec<Name>> {
        // The mask has one bit for each node. Neither none nor all of them are set.
        let full_mask = (1_u64 << self.scenario.nodes) - 1;
        let mask = 1 + draw.below(full_mask.max(2) - 1);
        let side = |bit| group((1..=self.scenario.nodes).filter(|node| (mask >> (node - 1)) & 1 == bit));
        let mut groups = vec![side(1), side(0)];
        groups.retain(|group| !group.is_empty());

        for _ in 2..groups_max {
            let index = random_index(draw, groups.len());
            let split_point = random_index(draw, groups[index].len());
            if split_point > 0 {
                let new_group = groups[index].split_off(split_point);
                groups.push(new_group);
            }
        }
        groups
    }

    // The result.

    pub(super) fn faults(&self) -> &[Fault] {
        &self.faults
    }

    /// Returns the number of bursts with more than one kind.
    pub(super) fn mixed_burst_count(&self) -> usize {
        self.bursts.iter().filter(|burst| burst.is_mixed()).count()
    }

    pub(super) fn steps(&self) -> &[Step] {
        &self.steps
    }

    pub(super) fn into_steps(self) -> Vec<Step> {
        self.steps
    }

    /// Returns each step with the time at which its fault begins. That is 0 if there is no fault, or no fixed time.
    pub(super) fn into_steps_with_starts(self) -> impl Iterator<Item = (Step, Micros)> {
        let mut starts = vec![0; self.steps.len()];
        for fault in self.faults {
            if let [Step { when: When::At(Span(start)), .. }, ..] = self.steps[fault.steps.clone()] {
                starts[fault.steps].fill(start);
            }
        }
        self.steps.into_iter().zip(starts)
    }
}

/// Returns the group of one node, as the steps about links name it.
pub(super) fn only(node: NodeId) -> Vec<Name> {
    group([node])
}

fn group(nodes: impl IntoIterator<Item = NodeId>) -> Vec<Name> {
    nodes.into_iter().map(|node| Name(Endpoint::Node(node))).collect()
}

/// Returns the act that heals all links.
pub(super) fn heal_all_links() -> Act {
    Act::Heal(Vec::new(), Vec::new())
}

/// Draws an index into a list. For an empty list it uses up a random number too, and returns 0.
pub(super) fn random_index(draw: &mut Draw, length: usize) -> usize {
    usize::try_from(draw.below(length as u64)).expect("it is below a length")
}

/// Draws the effect of a turn after which a node crashes.
pub(super) fn random_crash_point(draw: &mut Draw) -> CrashPoint {
    CrashPoint::Nth(u32::try_from(draw.below(EFFECTS_MAX)).expect("it is below the bound"))
}

/// Draws which call from now on fails. Half of the draws give the first, and a few give one as late as the 32nd.
pub(super) fn random_call_number(draw: &mut Draw) -> u8 {
    if draw.happens(HALF) {
        return 1;
    }
    let range = 2 << draw.below(5);
    u8::try_from(1 + draw.below(range)).expect("it is at most 32")
}
