//! Chooses the nodes that may lose data permanently, and the nodes that stay broken when the fault window ends.
//!
//! Data that a damaged disk has lost does not come back. So a majority of the disks is never damaged. When the fault window ends,
//! either all nodes are healed, or (`core`) only a majority. The faults of the other nodes stay, or get worse. The healed majority
//! must still elect a leader and serve clients.
//!
//! Faults are drawn before the run. If random faults change the members, the later majority is unknown at that time. So these runs
//! damage no disk permanently, and at the end all nodes are healed.

use super::swarm::mix;
use raftbox_event::NodeId;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::sorted::SharedSort as _;
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Large, Question, Request, Step};

/// The voters of a scenario, in random order.
fn shuffled(scenario: &Scenario, seed: u64) -> Vec<NodeId> {
    let voters = scenario.voters.unwrap_or(scenario.nodes);
    let key = |node: NodeId| Draw::new(seed, Concern::Core, [u64::from(node), 0, 0]).number();
    let mut nodes: Vec<NodeId> = (1..=voters).collect();
    nodes.shared_sort_by_key(|node| (key(*node), *node));
    nodes
}

/// Whether random faults change the members.
fn chance_changes_members(scenario: &Scenario) -> bool {
    scenario.faults.members.is_some() || scenario.faults.replace.is_some()
}

/// The only member that is ever replaced; `None` with fewer than three voters. A second empty disk could break the majority that
/// removed the first member.
pub(super) fn replaced(scenario: &Scenario, seed: u64) -> Option<NodeId> {
    let nodes = shuffled(scenario, seed);
    nodes.first().copied().filter(|_| nodes.len() >= 3)
}

/// The nodes that may be damaged permanently. There are none if random faults change the members, because the majority is then
/// unknown in advance.
#[must_use]
pub fn damaged(scenario: &Scenario, seed: u64) -> Vec<NodeId> {
    if chance_changes_members(scenario) {
        return Vec::new();
    }
    let nodes = shuffled(scenario, seed);
    let minority = (nodes.len() - 1) / 2;
    let count = scenario.faults.budget.map_or(minority, |budget| budget as usize);
    nodes.into_iter().take(count).collect()
}

/// Whether a random fault, a step or an intervention requests a membership change.
#[must_use]
pub fn members_change(plan: &Plan) -> bool {
    let changes = |step: &Step| match &step.act {
        Act::Request(_, ask, _) => matches!(ask.what, Question::Members { .. }),
        Act::Large(large) => matches!(large, Large::Ask(_, Request::Members(_), _)),
        _ => false,
    };
    plan.scenario.faults.walk
        || chance_changes_members(&mix(&plan.scenario, plan.seed))
        || plan.scenario.step.iter().chain(&plan.interventions).any(changes)
}

/// The nodes that are healed when the fault window ends: all, or only a majority if the scenario sets `core`. If the members change,
/// the majority is unknown in advance, so all nodes are healed.
#[must_use]
pub fn core(plan: &Plan) -> Vec<NodeId> {
    if !plan.scenario.faults.core || members_change(plan) {
        return (1..=plan.scenario.nodes).collect();
    }
    let (scenario, seed) = (&mix(&plan.scenario, plan.seed), &plan.seed);
    let mut nodes = shuffled(scenario, *seed);
    nodes.reverse();
    let majority = nodes.len() / 2 + 1;
    let whole = nodes.len() - damaged(scenario, *seed).len().min(nodes.len() - majority);
    let more = Draw::new(*seed, Concern::Core, [0, 1, 0]).below((whole - majority) as u64 + 1);
    nodes.truncate(majority + usize::try_from(more).expect("there are few nodes"));
    nodes.shared_sort();
    nodes
}

/// The state of a node that is not healed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The node keeps its current faults.
    Left,
    /// It is down.
    Down,
    /// It takes no turns.
    Paused,
    /// It receives no messages from healed nodes.
    Deaf,
    /// Its messages do not reach healed nodes.
    Mute,
    /// It is both deaf and mute.
    Isolated,
}

/// Draws the state of a node that is not healed.
#[must_use]
pub fn fate(seed: u64, node: NodeId) -> Fate {
    let fates = [Fate::Left, Fate::Down, Fate::Paused, Fate::Deaf, Fate::Mute, Fate::Isolated];
    let place = Draw::new(seed, Concern::Core, [u64::from(node), 2, 0]).below(fates.len() as u64);
    fates[usize::try_from(place).expect("there are few fates")]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_core_is_a_majority_that_was_never_damaged_and_any_may_be_one() {
        let mut scenario = Scenario::built_in("chaos", None).unwrap();
        (scenario.faults.members, scenario.faults.replace) = (None, None);
        let mut cores = std::collections::BTreeSet::new();
        for seed in 0..300 {
            let plan = Plan { scenario: scenario.clone(), seed, interventions: Vec::new() };
            let (core, damaged) = (core(&plan), damaged(&scenario, seed));
            assert!(core.len() >= 3 && damaged.len() == 2);
            assert!(damaged.iter().all(|node| !core.contains(node)), "{core:?} {damaged:?}");
            cores.insert(core);
        }
        assert_eq!(cores.len(), 10, "all triples, and what is not damaged of five is three");
    }

    #[test]
    fn with_membership_changes_no_node_is_damaged_and_all_are_healed() {
        let scenario = Scenario::built_in("chaos", None).unwrap();
        let changing = |seed: &u64| chance_changes_members(&mix(&scenario, *seed));
        let seeds: Vec<u64> = (0..100).filter(changing).collect();
        assert!((20..60).contains(&seeds.len()), "{seeds:?}");
        for seed in seeds {
            let plan = Plan { scenario: scenario.clone(), seed, interventions: Vec::new() };
            assert_eq!(core(&plan), [1, 2, 3, 4, 5]);
            assert_eq!(damaged(&mix(&scenario, seed), seed), [0; 0]);
        }
    }
}
