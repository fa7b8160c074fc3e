//! Measures how quickly servers elect a leader, so that the profile `chaos` can fit its faults to that.

use super::built::Nodes;
use super::{Built, Engine};
use crate::Error;
use crate::environment::{ENDS_SEEDS, Environment};
use raftbox_abi::note::Role;
use raftbox_event::trace::Keep;
use raftbox_event::units::{Span, seconds};
use raftbox_event::{Cause, Event, Micros};
use raftbox_observe::facts;
use raftbox_programs::{Disk, Questions};
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Step, Target, When};
use raftbox_scenario::{FaultKind, Faults, Network, Pace, Scenario};
use raftbox_sim::simulation::Simulation;
use raftbox_toolchain::memo::Memo;
use raftbox_tools::scope::{Absence, Item, Topic};
use serde::{Deserialize, Serialize};
use std::io::Write;
use std::sync::atomic::Ordering;

/// The number of runs. Timeouts are random, so the median counts.
const RUNS: u64 = 3;
/// The longest time for each of the two elections.
const PATIENCE: Micros = 20_000_000;
/// The time between the first election and the crash of its winner.
const REIGN: Micros = 500_000;
/// The same for a second attempt, after no successor appeared. The other servers may have needed more time to join the cluster.
const LONG_REIGN: Micros = 15_000_000;
/// The pace of servers whose elections raftbox cannot measure.
const ASSUMED: Pace = Pace { start: 1_000_000, election: 600_000 };
/// The lower limit of the measured election time. With less, faults would come faster than TCP and restarts can recover.
const QUICKEST: Micros = 100_000;

/// Returns the cluster without faults, except a crash of its first leader.
fn probe(scenario: &Scenario, reign: Micros) -> Result<Scenario, Error> {
    let step = vec![
        Step { when: When::Once("a leader is known".parse().map_err(Error::Input)?), act: Act::Resume(Target::Leader) },
        Step { when: When::Then(Span(reign)), act: Act::Crash(Target::Leader, None) },
    ];
    let (network, duration) = (Network { latency: scenario.network.latency, ..Network::default() }, Span(3 * PATIENCE));
    Ok(Scenario { step, network, duration, faults: Faults::default(), expect: None, ..scenario.clone() })
}

/// The result of a crash of the first leader.
#[derive(Serialize, Deserialize)]
enum Succession {
    Measured(Pace),
    /// The logs show no leader, or the run ends too early.
    Unseen,
    /// No other server led within [`PATIENCE`].
    Missing {
        /// Whether facts show that. A log rule could just have missed the line.
        by_facts: bool,
    },
}

/// Measures one succession.
fn elections(built: &Built, disk: &Disk, reign: Micros, seed: u64) -> Result<Succession, Error> {
    let Engine::Programs(engine) = built.nodes.engine_on(disk)? else { return Ok(Succession::Unseen) };
    let scenario = probe(&built.scenario, reign)?;
    let header = built.nodes.header(Plan { scenario: scenario.clone(), seed, interventions: Vec::new() });
    let (mut run, mut logs) = (Simulation::start(engine, &header, Keep::Nothing)?, scenario.logs());
    let (mut first, mut crash, mut second) = (None, None, None);
    let mut by_facts = false;
    while second.is_none()
        && run.record().trace.at() < crash.or(first).unwrap_or_default() + PATIENCE
        && run.step(|seen| {
            let leads =
                logs.observe(seen.event).is_some_and(|line| line.is_new && line.server.role == Some(Role::Leader));
            by_facts |= leads && facts::text(seen.event).is_some();
            crash = crash.or(matches!(seen.event, Event::Cause(Cause::Crash { .. })).then_some(seen.at));
            first = first.or(leads.then_some(seen.at));
            second = second.or(crash.filter(|_| leads).map(|crash| seen.at - crash));
        })?
    {}
    Ok(match (first, crash, second) {
        (Some(start), _, Some(election)) => Succession::Measured(Pace { start, election }),
        // Without clients, a run can end early because no event is left. Then no leader would have appeared later either.
        (_, Some(crash), None) if run.record().trace.at() >= crash + PATIENCE || scenario.client_programs() == 0 => {
            Succession::Missing { by_facts }
        }
        _ => Succession::Unseen,
    })
}

/// Measures successions, up to the first one that fails. The cache has them if the programs, their files and the scenario are the same.
fn successions(built: &Built, needs_successor: bool, environment: &Environment) -> Result<Vec<Succession>, Error> {
    let Nodes::Programs(servers) = &built.nodes else { return Ok(Vec::new()) };
    let memo = Memo::new(
        &environment.builds(),
        &format!("{} {:?} {needs_successor}", servers.key(), probe(&built.scenario, 0)?),
    );
    if let Some(((all, questions, known), _)) = memo.as_ref().and_then(Memo::read::<(_, Questions, u64)>)
        && servers.disk.answers_to(&questions).hash() == known
    {
        return Ok(all);
    }
    let _shown = environment.show_progress("measuring the elections of the servers");
    let (disk, mut all) = (servers.disk.recorder(), Vec::new());
    for seed in 0..RUNS {
        all.push(match elections(built, &disk, REIGN, seed)? {
            Succession::Missing { .. } if needs_successor => elections(built, &disk, LONG_REIGN, seed)?,
            found => found,
        });
        if !matches!(all.last(), Some(Succession::Measured(_))) {
            break;
        }
    }
    if let Some(memo) = memo.filter(|_| !ENDS_SEEDS.load(Ordering::Relaxed) && disk.check().is_ok()) {
        let answers = disk.take_recording();
        memo.write(&(&all, answers.questions(), answers.hash()), &[]);
    }
    Ok(all)
}

/// Measures the servers, and replaces the scenario by the one that `paced` returns for that pace. A missing successor prevents a pass.
pub(super) fn fit(
    built: &mut Built,
    paced: &dyn Fn(Pace) -> Result<Scenario, Error>,
    environment: &Environment,
    notes: &mut dyn Write,
) -> Result<(), Error> {
    let (assumed, mut all) = (paced(ASSUMED)?, Vec::new());
    let members = assumed.groups().iter().filter(|group| group.is_empty()).count();
    let needs_successor = members >= 3 && !assumed.faults.is_off(FaultKind::Leader);
    for found in successions(built, needs_successor, environment)? {
        match found {
            Succession::Measured(pace) => all.push(pace),
            Succession::Missing { by_facts } if needs_successor => {
                let why = format!(
                    "raftbox crashed the leader, and no log showed a new one for {}. Repair the elections or `log.leader`, \
                     or set `faults.leader = false` if these servers need not replace their leader",
                    Span(PATIENCE)
                );
                let item = Item::counted(0).or_else(Absence::Certain, why);
                built.scope.add(Topic::Reached, "a successor of a crashed leader", item);
                if by_facts {
                    // As a scenario of its own, this crash violates `liveness`, and gets an account and a command.
                    let duration = Span(2 * PATIENCE + built.scenario.settle.0);
                    built.scenario = Scenario { duration, ..probe(&built.scenario, LONG_REIGN)? };
                    return Ok(writeln!(
                        notes,
                        "chaos: the servers do not replace a crashed leader, so each seed has only that fault"
                    )?);
                }
            }
            Succession::Missing { .. } | Succession::Unseen => {}
        }
    }
    let median = |time: fn(&Pace) -> Micros| {
        let mut times = Vec::from_iter(all.iter().map(time));
        times.sort_unstable();
        times.get(times.len() / 2).copied()
    };
    let Some((start, election)) = median(|pace| pace.start).zip(median(|pace| pace.election)) else {
        let Scenario { faults: Faults { from, until, .. }, duration, .. } = &built.scenario;
        let result = if duration >= until && duration > from {
            format!("keep their usual times, from {from} on")
        } else {
            built.scenario = assumed;
            format!("assume elections of {}", seconds(ASSUMED.election))
        };
        return Ok(writeln!(
            notes,
            "warning: no log shows a new leader after a crash, so the faults of chaos {result}"
        )?);
    };
    writeln!(notes, "chaos: the servers replace a leader in {}, and the faults follow that pace", seconds(election))?;
    built.scenario = paced(Pace { start, election: election.max(QUICKEST) })?;
    Ok(())
}
