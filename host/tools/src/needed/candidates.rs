//! Lists all faults of a failing plan, each with a copy of the plan that lacks it.
//!
//! `needed` runs those copies. If one passes, the failure needs that fault. A fault is one step of the scenario, or a
//! whole source of trouble, such as "an unreliable network".

use super::Candidate;
use raftbox_event::units::Ratio;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::Act;
use raftbox_scenario::{Faults, Network, Scenario};
use raftbox_sim::scheduler::fault_schedule;

/// The most faults that are tried.
const TRIED_MAX: usize = 64;

/// Returns the steps of a plan, and then its random faults and its unreliable parts.
pub(super) fn all(plan: &Plan) -> Vec<Candidate> {
    let scenario = &plan.scenario;
    let mut candidates = Vec::new();
    let mut add = |description: &str, remove: &dyn Fn(&mut Scenario)| {
        if candidates.len() == TRIED_MAX {
            return;
        }
        let mut without = plan.clone();
        remove(&mut without.scenario);
        if without.scenario != *scenario && without.scenario.check().is_ok() {
            candidates.push(Candidate { description: description.to_owned(), without, control: None });
        }
    };

    for (index, step) in scenario.step.iter().enumerate() {
        let is_read_or_write = matches!(&step.act, Act::Request(_, request, _) if !request.key.is_empty());
        if !is_read_or_write {
            add(&step.to_string(), &|scenario| drop(scenario.step.remove(index)));
        }
    }

    // Wrong clocks are drawn like random faults, but are a candidate of their own below.
    let with_exact_clocks = Scenario { clock: scenario.clock.exact(), ..scenario.clone() };
    if !fault_schedule::draw(&with_exact_clocks, plan.seed).is_empty() {
        add("the random faults", &|scenario| scenario.faults = Faults::default());
    }
    add("an unreliable network", &|scenario| {
        scenario.network = Network { latency: scenario.network.latency, ..Network::default() };
    });
    if scenario.step.iter().any(|step| matches!(step.act, Act::Crash(..))) {
        add("unsynced writes that survive a crash", &|scenario| scenario.disk.survive = Ratio::NEVER);
    }
    add("wrong clocks", &|scenario| scenario.clock = scenario.clock.exact());
    candidates
}
