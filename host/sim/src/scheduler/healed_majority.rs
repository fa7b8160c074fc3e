//! Chooses the nodes that may lose data permanently, and the nodes that stay broken when the fault window ends.
//!
//! Data that a damaged disk has lost does not come back. So a majority of the disks is never damaged. When the fault
//! window ends, either all nodes are healed, or only a majority: the *core*. The faults of the other nodes stay, or get
//! worse. The core must still elect a leader and serve clients.
//!
//! Both choices use the same random order of the voters, from opposite ends. With five voters and `faults.budget = 1`:
//!
//! ```text
//! shuffled         S4 S1 S5 S2 S3
//! may be damaged   S4
//! core                   S5 S2 S3   and in half of the seeds also S1
//! ```
//!
//! Faults are drawn before the run. If random faults change the members, the later majority is unknown at that time. So
//! these runs damage no disk permanently, and at the end all nodes are healed.

use super::links;
use super::network::Network;
use super::nodes::Nodes;
use super::swarm::mix;
use super::timeline::Timeline;
use crate::compat::quirks::Quirks;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{Cause, Endpoint, NodeId};
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Large, Name, Question, Request, Step};
use raftbox_scenario::{FaultKind, Faults, Scenario};

/// The servers of a run that are healed when the fault window ends.
#[derive(Clone, Debug)]
pub(super) struct HealedMajority {
    nodes: Vec<NodeId>,
    /// The fates that the other nodes do not get, because their kinds of faults are switched off.
    forbidden_fates: Vec<Fate>,
    /// Whether this is a run of an earlier release, which gives its nodes those fates too.
    ignores_switches: bool,
}

impl HealedMajority {
    /// Draws the core of a plan. A cluster of programs is always healed as a whole.
    pub(super) fn new(plan: &Plan, quirks: Quirks) -> Self {
        if plan.scenario.has_programs() {
            let nodes = (1..=plan.scenario.nodes).collect();
            return Self { nodes, forbidden_fates: Vec::new(), ignores_switches: false };
        }

        let faults = &plan.scenario.faults;
        let forbidden_fates = Vec::from_iter(FATES.into_iter().filter(|fate| fate.is_switched_off(faults)));
        let ignores_switches = quirks.core_ignores_switches && faults.core && !forbidden_fates.is_empty();
        Self { nodes: core(plan), forbidden_fates, ignores_switches }
    }

    pub(super) fn ignores_switches(&self) -> bool {
        self.ignores_switches
    }

    pub(super) fn has(&self, node: NodeId) -> bool {
        self.nodes.contains(&node)
    }

    /// Whether both ends of a link are healed. Clients always are.
    pub(super) fn has_link(&self, from: Endpoint, to: Endpoint) -> bool {
        [from, to].into_iter().all(|endpoint| match endpoint {
            Endpoint::Node(node) => self.has(node),
            Endpoint::Client(_) => true,
        })
    }

    /// Gives a node outside the core its [`Fate`].
    pub(super) fn leave_unhealed(
        &self,
        node: NodeId,
        seed: u64,
        nodes: &Nodes,
        network: &Network,
        timeline: &mut Timeline,
    ) {
        let outsider = [Name(Endpoint::Node(node))];
        let core = Vec::from_iter(self.nodes.iter().map(|healed| Name(Endpoint::Node(*healed))));
        match fate(seed, node) {
            fate if self.forbidden_fates.contains(&fate) && !self.ignores_switches => {}
            Fate::Down => nodes.crash_if_up(node, timeline),
            Fate::Paused if nodes[node].takes_turns() => timeline.apply(Cause::Pause { node }),
            Fate::Paused | Fate::Left => {}
            Fate::Deaf => {
                links::cut(&core, &outsider, network, timeline);
            }
            Fate::Mute => {
                links::cut(&outsider, &core, network, timeline);
            }
            Fate::Isolated => {
                links::cut(&core, &outsider, network, timeline);
                links::cut(&outsider, &core, network, timeline);
            }
        }
    }
}

/// Returns the nodes that are healed when the fault window ends: all, or only a majority if the scenario sets `core`.
#[must_use]
pub fn core(plan: &Plan) -> Vec<NodeId> {
    if !plan.scenario.faults.core || members_change(plan) {
        return (1..=plan.scenario.nodes).collect();
    }
    let scenario = mix(&plan.scenario, plan.seed);
    let mut voters = shuffled_voters(&scenario, plan.seed);

    // The core has a bare majority, and a random number of the other undamaged voters.
    let majority = voters.len() / 2 + 1;
    let extra_max = (voters.len() - majority).saturating_sub(damaged(&scenario, plan.seed).len());
    let extra = Draw::new(plan.seed, Concern::Core, [0, 1, 0]).below(extra_max as u64 + 1);

    voters.reverse();
    voters.truncate(majority + usize::try_from(extra).expect("there are few nodes"));
    voters.shared_sort();
    voters
}

/// Returns the nodes that may be damaged permanently. There are none if random faults change the members.
#[must_use]
pub fn damaged(scenario: &Scenario, seed: u64) -> Vec<NodeId> {
    if faults_change_members(scenario) {
        return Vec::new();
    }
    let mut voters = shuffled_voters(scenario, seed);
    let minority = (voters.len() - 1) / 2;
    voters.truncate(scenario.faults.budget.map_or(minority, |budget| budget as usize));
    voters
}

/// Returns the only member that the fault `replace` ever wipes; `None` with fewer than three voters.
///
/// A second empty disk could break the majority that removed the first member.
pub(super) fn replaced_member(scenario: &Scenario, seed: u64) -> Option<NodeId> {
    let voters = shuffled_voters(scenario, seed);
    if voters.len() >= 3 { Some(voters[0]) } else { None }
}

fn shuffled_voters(scenario: &Scenario, seed: u64) -> Vec<NodeId> {
    let random_key = |node: NodeId| Draw::new(seed, Concern::Core, [u64::from(node), 0, 0]).number();
    let mut voters: Vec<NodeId> = (1..=scenario.voters.unwrap_or(scenario.nodes)).collect();
    voters.shared_sort_by_key(|node| (random_key(*node), *node));
    voters
}

/// Whether a random fault, a step or an intervention requests a membership change.
#[must_use]
pub fn members_change(plan: &Plan) -> bool {
    plan.scenario.faults.walk
        || faults_change_members(&mix(&plan.scenario, plan.seed))
        || plan.scenario.step.iter().chain(&plan.interventions).any(step_changes_members)
}

fn faults_change_members(scenario: &Scenario) -> bool {
    scenario.faults.members.is_some() || scenario.faults.replace.is_some()
}

fn step_changes_members(step: &Step) -> bool {
    match &step.act {
        Act::Request(_, request, _) => matches!(request.what, Question::Members { .. }),
        Act::Large(large) => matches!(large, Large::Ask(_, Request::Members(_), _)),
        _ => false,
    }
}

/// The state of a node that is not healed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The node keeps its current faults.
    Left,
    /// It is down.
    Down,
    /// It is paused.
    Paused,
    /// It receives no messages from healed nodes.
    Deaf,
    /// Its messages do not reach healed nodes.
    Mute,
    /// It is both deaf and mute.
    Isolated,
}

const FATES: [Fate; 6] = [Fate::Left, Fate::Down, Fate::Paused, Fate::Deaf, Fate::Mute, Fate::Isolated];

impl Fate {
    /// Whether this fate needs a kind of fault that is switched off. The node then keeps its current faults instead.
    #[must_use]
    pub fn is_switched_off(self, faults: &Faults) -> bool {
        let needed_kinds: &[FaultKind] = match self {
            Self::Left => &[],
            Self::Down => &[FaultKind::Crash],
            Self::Paused => &[FaultKind::Pause],
            Self::Deaf => &[FaultKind::Partition, FaultKind::Deaf],
            Self::Mute => &[FaultKind::Partition, FaultKind::Mute],
            Self::Isolated => &[FaultKind::Partition],
        };
        needed_kinds.iter().any(|kind| faults.is_off(*kind))
    }
}

/// Draws the state of a node that is not healed.
#[must_use]
pub fn fate(seed: u64, node: NodeId) -> Fate {
    let index = Draw::new(seed, Concern::Core, [u64::from(node), 2, 0]).below(FATES.len() as u64);
    FATES[usize::try_from(index).expect("there are few fates")]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_core_is_a_majority_that_was_never_damaged_and_any_may_be_one() {
        let mut scenario = Scenario::built_in("chaos", None).unwrap();
        scenario.faults.members = None;
        scenario.faults.replace = None;
        let mut cores = std::collections::BTreeSet::new();
        for seed in 0..300 {
            let plan = Plan { scenario: scenario.clone(), seed, interventions: Vec::new() };
            let core = core(&plan);
            let damaged = damaged(&scenario, seed);
            assert!(core.len() >= 3 && damaged.len() == 2);
            assert!(damaged.iter().all(|node| !core.contains(node)), "{core:?} {damaged:?}");
            cores.insert(core);
        }
        // Two of five nodes may be damaged, so the core is the other three. There are 10 such triples.
        assert_eq!(cores.len(), 10, "all triples, and what is not damaged of five is three");
    }

    #[test]
    fn with_membership_changes_no_node_is_damaged_and_all_are_healed() {
        let scenario = Scenario::built_in("chaos", None).unwrap();
        let changing = |seed: &u64| faults_change_members(&mix(&scenario, *seed));
        let seeds: Vec<u64> = (0..100).filter(changing).collect();
        assert!((20..60).contains(&seeds.len()), "{seeds:?}");
        for seed in seeds {
            let plan = Plan { scenario: scenario.clone(), seed, interventions: Vec::new() };
            assert_eq!(core(&plan), [1, 2, 3, 4, 5]);
            assert_eq!(damaged(&mix(&scenario, seed), seed), [0; 0]);
        }
    }
}
