//! Runs one seed of an experiment, for as long as its settings need.
//!
//! A scenario's key `for`, its duration, suits its usual settings. With longer timeouts, or just by chance, it can end
//! during an outage that the cluster would survive. Such a run is lengthened: it gets a longer `for`, which ends soon
//! after that outage.
//!
//! ```text
//! for = 3 s     the leader crashes at 1.5 s, and there is none at 3 s
//! a trial       with a much longer `for`, writes succeed again by 3.4 s, and the trial stops there
//! for = 3.4 s   this run is measured
//! ```
//!
//! A fixed longer time would be simpler. But totals such as the number of elections grow with the time, and would then
//! set the lengthened runs apart from the others.

use raftbox_event::Micros;
use raftbox_event::trace::Keep;
use raftbox_event::units::Span;
use raftbox_scenario::Scenario;
use raftbox_scenario::judgement::failures;
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::scheduler::script::Origin;
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use raftbox_tools::measure::{Measurement, Meter};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The most time by which a run is lengthened: 5 minutes.
const EXTRA_TIME_MAX: Micros = 300_000_000;
/// How often a trial checks for a recovery within its extra time.
const CHECKS: u64 = 200;
const MILLISECOND: Micros = 1_000;

/// The result of one seed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Run {
    /// The seed.
    pub seed: u64,
    /// Its numbers.
    pub measurement: Measurement,
    /// The property of its first failure.
    pub failure: Option<String>,
    /// Whether a step of the scenario had no effect.
    pub has_ignored_step: bool,
    /// The time at which it first lost its leader.
    pub leader_lost_at: Option<Micros>,
    /// Its `for`, if that is longer than in the scenario.
    pub lengthened_to: Option<Micros>,
}

/// Runs a plan, measures it, and checks every property. If the cluster is down at the end, the run is lengthened.
///
/// # Errors
/// If the engine failed.
#[inline(never)]
pub fn run<E: Engine<Turn>>(engine: &Rc<E>, header: &Header) -> Result<Run, Abort> {
    let scenario = &header.plan.scenario;
    let extra_time = extra_time(scenario);
    let limit = (scenario.duration.0 + extra_time).min(Span::MAX.0);
    let check_interval = (extra_time / CHECKS).max(1).next_multiple_of(MILLISECOND);

    let mut duration = scenario.duration.0;
    let mut result = measure(engine, header)?;
    // A trial cannot know whether a pending request will succeed. In rare cases it stops too early, and this loop then
    // lengthens the run again.
    while result.measurement.is_down_at_end() && duration < limit {
        let recovered_at = find_recovery(engine, &with_duration(header, limit), duration, check_interval)?;
        duration = recovered_at.unwrap_or(limit);
        result = Run { lengthened_to: Some(duration), ..measure(engine, &with_duration(header, duration))? };
    }
    Ok(result)
}

/// Returns the time after which a cluster counts as down for good. It allows for 20 elections, and 4 attempts of a
/// client.
fn extra_time(scenario: &Scenario) -> Micros {
    let round_trip = 2 * (scenario.network.latency.high.0 + scenario.disk.sync.high.0);
    let election = scenario.timeouts().election_max.0.min(EXTRA_TIME_MAX) + round_trip;
    (20 * election + 4 * scenario.clients.timeout.0).min(EXTRA_TIME_MAX)
}

fn with_duration(header: &Header, duration: Micros) -> Header {
    let mut header = header.clone();
    header.plan.scenario.duration = Span(duration);
    header
}

/// Runs a trial. Returns the time of its first check after `down_at` at which the cluster works.
fn find_recovery<E: Engine<Turn>>(
    engine: &Rc<E>,
    header: &Header,
    down_at: Micros,
    check_interval: Micros,
) -> Result<Option<Micros>, Abort> {
    let scenario = &header.plan.scenario;
    let mut simulation = Simulation::start(Rc::clone(engine), header, Keep::Nothing)?;
    let mut meter = Meter::new(scenario);

    let mut next_check = down_at + check_interval;
    while next_check < scenario.duration.0 && simulation.step_with_log(|observed, _| meter.observe(observed))? {
        let record = simulation.record();
        let now = record.trace.at();
        if now < next_check {
            continue;
        }
        let so_far = meter.clone().finish(&record.checkers).unwrap_or_default();
        if !so_far.is_down_at_end() && now < scenario.duration.0 {
            return Ok(Some((now + 1).next_multiple_of(MILLISECOND).min(scenario.duration.0)));
        }
        next_check = now + check_interval;
    }
    Ok(None)
}

/// Runs a plan exactly as it is.
fn measure<E: Engine<Turn>>(engine: &Rc<E>, header: &Header) -> Result<Run, Abort> {
    let plan = &header.plan;
    let mut simulation = Simulation::start(Rc::clone(engine), header, Keep::Nothing)?;
    let mut meter = Meter::new(&plan.scenario);
    while simulation.step_with_log(|observed, _| meter.observe(observed))? {}

    let record = simulation.record();
    let expectations = simulation.judge_expectations().results;
    let last_event = record.trace.events().saturating_sub(1);
    let failures = failures(&plan.scenario, Some(&expectations), &record.rulings(), last_event);
    Ok(Run {
        seed: plan.seed,
        failure: failures.into_iter().next().map(|failure| failure.property),
        has_ignored_step: simulation.misses().iter().any(|miss| miss.origin == Origin::Scenario),
        leader_lost_at: meter.leader_lost_at(),
        lengthened_to: None,
        measurement: meter.finish(&record.checkers).unwrap_or_default(),
    })
}

/// Instantiates the generic function `run` in this crate, where the optimiser is on. `instances.rs` in `raftbox-sim`
/// explains it.
#[cfg(feature = "wasmtime")]
mod instances {
    use super::{Abort, Header, Rc, Run, Turn, run};
    use raftbox_sim::engine::wasmtime::Wasmtime;

    type Guests = Rc<Wasmtime<Turn>>;

    #[used]
    static RUN: fn(&Guests, &Header) -> Result<Run, Abort> = run;
}
