//! Turns the random faults of a plan into steps of its scenario, so that the shrinker can remove them one by one.
//!
//! A scenario says "crash a node about every 3 s", and the seed decides the rest. The *materialized* plan says "crash
//! S2 at 2.1 s, restart it at 2.9 s", and has the random crashes switched off.

use raftbox_event::Micros;
use raftbox_event::trace::Keep;
use raftbox_event::units::Span;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::step::{Act, When};
use raftbox_scenario::{Faults, Scenario};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::scheduler::{fault_schedule, swarm};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use std::rc::Rc;

/// Returns the plan with all random faults and interventions as steps of its scenario.
///
/// The run stays the same, unless two of these steps have the same time. The initial clocks stay as they are. The
/// expectations are removed, because a smaller run need not meet them.
#[must_use]
pub fn materialized(plan: &Plan) -> Plan {
    materialize_with_delay(plan, 0)
}

/// Does the same as [`materialized`], but also handles random faults that wait for the cluster's setup, or for a
/// *condition*: a statement on the cluster's state.
pub(crate) fn materialize_run<E: Engine<Turn>>(engine: Rc<E>, header: &Header) -> Result<Plan, Abort> {
    let scenario = &header.plan.scenario;
    if scenario.faults.once.is_none() && scenario.setup_machine().is_none() {
        return Ok(materialized(&header.plan));
    }

    // Only a run shows how long they wait. If they never begin, the delay moves them beyond the end.
    let mut simulation = Simulation::start(engine, header, Keep::Nothing)?;
    while simulation.faults_began().is_none() && simulation.step(|_| ())? {}
    let delay = simulation.faults_began().unwrap_or(scenario.duration.0);
    Ok(materialize_with_delay(&header.plan, delay))
}

fn materialize_with_delay(plan: &Plan, delay: Micros) -> Plan {
    // Each seed has its own mix of the scenario's faults.
    let mut scenario = swarm::mix(&plan.scenario, plan.seed);

    // The initial clocks are set aside, or they would become steps too.
    let clock = std::mem::take(&mut scenario.clock);
    for mut step in fault_schedule::draw(&scenario, plan.seed) {
        if let When::At(at) = &mut step.when {
            at.0 += delay;
            let is_delayed_past_end = delay > 0 && *at >= scenario.duration;
            if is_delayed_past_end {
                continue;
            }
        }
        scenario.step.push(step);
    }
    scenario.step.extend(plan.interventions.iter().cloned());
    scenario.clock = clock;

    remove_expectations(&mut scenario);
    scenario.faults = remaining_faults(&scenario, delay);
    scenario.faults.without = plan.scenario.faults.switches_of_core();
    Plan { scenario, seed: plan.seed, interventions: Vec::new() }
}

fn remove_expectations(scenario: &mut Scenario) {
    scenario.expect = None;
    for step in &mut scenario.step {
        if let Act::Request(_, request, _) = &mut step.act {
            request.answer = None;
        }
    }
}

/// Returns the keys of `[faults]` that steps cannot replace.
fn remaining_faults(scenario: &Scenario, delay: Micros) -> Faults {
    let Faults { from, until, core, sites, budget, client_slowdown, client_stretch, client_rush, flood, .. } =
        scenario.faults.clone();
    // The step `replace` reads this key, so it stays if the scenario can have such a step.
    let unsafe_replace = scenario.faults.unsafe_replace && scenario.has_large_steps();

    // Failpoints and the client's `admin` requests stay random, so they still need the window `from..until`. The new
    // plan no longer waits for a condition, so the window moves by the delay. A plan with a setup still waits for that,
    // so its window stays. An `until` of 0 means the end of the run.
    let shift = if scenario.setup.is_some() { 0 } else { delay };
    let from = Span(from.0 + shift);
    let until = if until.0 == 0 { until } else { Span(until.0 + shift) };
    Faults {
        from,
        until,
        core,
        sites,
        budget,
        unsafe_replace,
        client_slowdown,
        client_stretch,
        client_rush,
        flood,
        write_before_heal: scenario.faults.write_before_heal && scenario.registers_of(1).is_some(),
        ..Faults::default()
    }
}
