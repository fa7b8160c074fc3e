//! Measures how quickly servers elect a leader, so that the profile `chaos` can fit its faults to that.

use super::{Built, Engine};
use crate::Error;
use raftbox_abi::note::Role;
use raftbox_event::trace::Keep;
use raftbox_event::units::{Span, seconds};
use raftbox_event::{Cause, Event, Micros};
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Step, Target, When};
use raftbox_scenario::{Faults, Network, Pace, Scenario};
use raftbox_sim::simulation::Simulation;
use std::io::Write;

/// The number of runs. Timeouts are random, so the median counts.
const RUNS: u64 = 3;
/// The longest time for each of the two elections.
const PATIENCE: Micros = 20_000_000;
/// The time for which the first leader leads.
const REIGN: Micros = 500_000;
/// The shortest election that counts. Quicker faults would outrun TCP and restarts.
const QUICKEST: Micros = 100_000;

/// Returns the cluster without faults, except a crash of its first leader.
fn probe(scenario: &Scenario) -> Result<Scenario, Error> {
    let step = vec![
        Step { when: When::Once("a leader is known".parse().map_err(Error::Input)?), act: Act::Resume(Target::Leader) },
        Step { when: When::Then(Span(REIGN)), act: Act::Crash(Target::Leader, None) },
    ];
    let (network, duration) = (Network { latency: scenario.network.latency, ..Network::default() }, Span(3 * PATIENCE));
    Ok(Scenario { step, network, duration, faults: Faults::default(), expect: None, ..scenario.clone() })
}

/// Returns the time of the first leader, and the time from its crash to the next one.
fn elections(built: &Built, scenario: &Scenario, seed: u64) -> Result<Option<Pace>, Error> {
    let Engine::Programs(engine) = built.nodes.engine()? else { return Ok(None) };
    let header = built.nodes.header(Plan { scenario: scenario.clone(), seed, interventions: Vec::new() });
    let (mut run, mut logs) = (Simulation::start(engine, &header, Keep::Nothing)?, scenario.logs());
    let (mut first, mut crash, mut second) = (None, None, None);
    while second.is_none()
        && run.record().trace.at() < crash.or(first).unwrap_or_default() + PATIENCE
        && run.step(|seen| {
            let leads =
                logs.observe(seen.event).is_some_and(|line| line.is_new && line.server.role == Some(Role::Leader));
            crash = crash.or(matches!(seen.event, Event::Cause(Cause::Crash { .. })).then_some(seen.at));
            first = first.or(leads.then_some(seen.at));
            second = second.or(crash.filter(|_| leads).map(|crash| seen.at - crash));
        })?
    {}
    Ok(first.zip(second).map(|(start, election)| Pace { start, election }))
}

/// Returns the medians of these times, if the logs show elections, and says what follows from that.
pub(super) fn measure(built: &Built, notes: &mut dyn Write) -> Result<Option<Pace>, Error> {
    let (probe, mut all) = (probe(&built.scenario)?, Vec::new());
    for seed in 0..RUNS {
        let Some(times) = elections(built, &probe, seed)? else { break };
        all.push(times);
    }
    let median = |time: fn(&Pace) -> Micros| {
        let mut times = Vec::from_iter(all.iter().map(time));
        times.sort_unstable();
        times.get(times.len() / 2).copied()
    };
    let Some((start, election)) = median(|pace| pace.start).zip(median(|pace| pace.election)) else {
        let why =
            "no log shows a new leader after a crash, so the faults of chaos keep their usual times, from 10 s to 50 s";
        return Ok(writeln!(notes, "warning: {why}").map(|()| None)?);
    };
    writeln!(notes, "chaos: the servers replace a leader in {}, and the faults follow that pace", seconds(election))?;
    Ok(Some(Pace { start, election: election.max(QUICKEST) }))
}
