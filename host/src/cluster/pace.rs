//! Measures how quickly servers elect a leader, so that the profile `chaos` can fit its faults to that.
//!
//! One server replaces its leader in 200 ms, and another in 5 s. No fixed rate of faults suits both. So, before the
//! first seed, `Recipe::build` calls [`fit`]. That runs a few *probes*: runs whose only fault is a crash of the first
//! leader. It recognises leaders in the servers' output, by the user's log rules or by *facts*, lines in raftbox's own
//! format. The result is the *pace*:
//!
//! ```text
//! seed   first leader   crash   next leader      start   election
//!  0        1.2 s       1.7 s      2.6 s         1.2 s    0.9 s
//!  1        1.5 s       2.0 s      3.4 s         1.5 s    1.4 s
//!  2        1.1 s       1.6 s      2.7 s         1.1 s    1.1 s
//!                                    medians:    1.2 s    1.1 s
//!                             pace (rounded):    1.6 s    0.8 s
//! ```
//!
//! If the user fixes the pace with its key, one probe still runs. It shows which faults the servers can have.

use super::built::Built;
use super::nodes::{Engine, Nodes};
use crate::Error;
use crate::environment::{ENDS_SEEDS, Environment};
use raftbox_abi::note::Role;
use raftbox_event::trace::Keep;
use raftbox_event::units::{Span, seconds};
use raftbox_event::{Cause, Effect, Event, Micros, printable};
use raftbox_observe::facts::{self, Change, RaftFact};
use raftbox_observe::host_line::HostLine;
use raftbox_programs::{Disk, Questions};
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Step, Target, When};
use raftbox_scenario::{FaultKind, Faults, Network, OwnFile, Pace, Scenario};
use raftbox_sim::simulation::Simulation;
use raftbox_toolchain::memo::Memo;
use raftbox_tools::scope::{Absence, Item, Topic};
use serde::{Deserialize, Serialize};
use std::io::Write;
use std::sync::atomic::Ordering;

/// The number of probes. Timeouts are random, so the median counts.
const PROBES: u64 = 3;
/// The longest time for each of the two elections.
const PATIENCE: Micros = 20_000_000;
/// The time between the first election and the crash of its winner.
const REIGN: Micros = 500_000;
/// The time until the crash in a second attempt, after no successor appeared. The other servers may have needed more
/// time to join the cluster.
const LONG_REIGN: Micros = 15_000_000;
/// The pace of servers whose elections raftbox cannot measure.
const ASSUMED_PACE: Pace = Pace { start: 1_000_000, election: 600_000 };

/// The smallest Raft group that still has a majority after one crash.
const FAULT_TOLERANT_MEMBERS: usize = 3;

/// Returns the cluster without faults, except a crash of its first leader.
fn probe_scenario(scenario: &Scenario, reign: Micros) -> Result<Scenario, Error> {
    // A step needs an action. Resuming a leader that is not paused does nothing, so the first step only waits for the
    // election.
    let step = vec![
        Step { when: When::Once("a leader is known".parse().map_err(Error::Input)?), act: Act::Resume(Target::Leader) },
        Step { when: When::Then(Span(reign)), act: Act::Crash(Target::Leader, None) },
    ];
    let network = Network { latency: scenario.network.latency, ..Network::default() };
    // This leaves room for two elections, and for the reign between them.
    let duration = Span(3 * PATIENCE);
    Ok(Scenario { step, network, duration, faults: Faults::default(), expect: None, ..scenario.clone() })
}

/// The things that faults can aim at or ask for in these servers.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Abilities {
    /// The name of their *tap*: code that raftbox adds to a known Raft library, to print facts and to trigger actions.
    tap: Option<String>,
    /// Whether they print facts.
    has_facts: bool,
    /// Whether raftbox can make them take a snapshot.
    can_snapshot: bool,
    /// Whether raftbox can make them transfer the leadership.
    can_transfer: bool,
    can_stall: bool,
}

impl Abilities {
    fn observe(&mut self, event: &Event<'_>) {
        if let Some((_, RaftFact { change: Change::Start(start), .. })) = RaftFact::of(event) {
            self.has_facts = true;
            self.tap = start.tap.map(str::to_owned).or(self.tap.take());
            self.can_snapshot |= start.levers.snapshot;
            self.can_transfer |= start.levers.transfer;
            self.can_stall |= start.levers.stall;
        }
    }

    /// Switches off the faults of `chaos` that these servers cannot have. Otherwise a seed that draws only such
    /// faults would test nothing. A kind that the file names stays, so that the result reports its absence.
    fn fit(&self, scenario: &mut Scenario, file: OwnFile<'_>) -> Result<(), Error> {
        for (kind, is_possible) in [
            (FaultKind::Moves, self.has_facts),
            (FaultKind::Compact, self.can_snapshot),
            (FaultKind::Transfer, self.can_transfer),
            (FaultKind::Lag, self.can_stall),
        ] {
            if !is_possible && !file.has(&format!("faults.{}", kind.key())) {
                scenario.faults.switch_off(kind.key()).map_err(Error::Input)?;
            }
        }
        Ok(())
    }
}

/// The result of a crash of the first leader.
#[derive(Serialize, Deserialize)]
enum Succession {
    Measured {
        /// The time of the first leader.
        start: Micros,
        /// The time from its crash to its successor.
        election: Micros,
        abilities: Abilities,
    },
    /// The logs show no leader, or the run ends too early.
    Unseen,
    /// No other server led within [`PATIENCE`].
    Missing {
        /// Whether facts show that. A log rule could just have missed the line.
        by_facts: bool,
    },
}

/// Names each loop that never waits, as soon as a probe meets it. Such a loop can make the probes take minutes.
struct BusyLoops<'a> {
    locations: Vec<String>,
    notes: &'a mut dyn Write,
}

impl BusyLoops<'_> {
    fn observe(&mut self, event: &Event<'_>) {
        if let Event::Effect(Effect::Printed { line, .. }) = event
            && let Some(HostLine::Loop(location)) = HostLine::parse(&String::from_utf8_lossy(line))
        {
            self.report(location);
        }
    }

    fn report(&mut self, location: &str) {
        if self.locations.iter().any(|known| known == location) {
            return;
        }
        self.locations.push(location.to_owned());

        // A failed write is ignored here. A later write to `notes` reports the error.
        let advice = "so each simulated second costs about a real one, or more. Let it sleep, or wait for a channel";
        drop(writeln!(self.notes, "warning: the loop at {} never waits, {advice}", printable(location)));
        drop(self.notes.flush());
    }
}

/// Runs one probe, in which the first leader crashes `reign` after its election.
fn run_probe(
    built: &Built,
    disk: &Disk,
    reign: Micros,
    seed: u64,
    loops: &mut BusyLoops<'_>,
) -> Result<Succession, Error> {
    let Engine::Programs(engine) = built.nodes.engine_on(disk)? else { return Ok(Succession::Unseen) };
    let scenario = probe_scenario(&built.scenario, reign)?;
    let header = built.nodes.header(Plan { scenario: scenario.clone(), seed, interventions: Vec::new() });
    let mut run = Simulation::start(engine, &header, Keep::Nothing)?;
    let mut logs = scenario.logs();

    let mut first_elected_at = None;
    let mut crashed_at = None;
    let mut election_time = None;
    let mut by_facts = false;
    let mut abilities = Abilities::default();
    while election_time.is_none() {
        let waiting_since = crashed_at.or(first_elected_at).unwrap_or(0);
        if run.record().trace.at() >= waiting_since + PATIENCE {
            break;
        }

        let has_stepped = run.step(|observed| {
            if matches!(observed.event, Event::Cause(Cause::Crash { .. })) {
                crashed_at.get_or_insert(observed.at);
            }
            abilities.observe(observed.event);
            loops.observe(observed.event);
            let line = logs.observe(observed.event);
            if line.is_some_and(|line| line.is_new && line.server.role == Some(Role::Leader)) {
                by_facts |= facts::text(observed.event).is_some();
                first_elected_at.get_or_insert(observed.at);
                if let Some(crashed_at) = crashed_at {
                    election_time.get_or_insert(observed.at - crashed_at);
                }
            }
        })?;
        if !has_stepped {
            break;
        }
    }

    Ok(match (first_elected_at, crashed_at, election_time) {
        (Some(start), _, Some(election)) => Succession::Measured { start, election, abilities },
        // Without clients, a run can end early because no event is left. Then no leader would have appeared later
        // either.
        (_, Some(crash), None) if run.record().trace.at() >= crash + PATIENCE || scenario.client_programs() == 0 => {
            Succession::Missing { by_facts }
        }
        _ => Succession::Unseen,
    })
}

/// Runs the probes, up to the first one that measures no pace.
fn measure_successions(
    built: &Built,
    probe_count: u64,
    needs_successor: bool,
    environment: &Environment,
    notes: &mut dyn Write,
) -> Result<Vec<Succession>, Error> {
    let Nodes::Programs(servers) = &built.nodes else { return Ok(Vec::new()) };

    // Cached results hold for the same programs and scenario, if the files that the probes read are unchanged.
    // `Questions` lists those accesses to the host's files.
    let cache_folder = environment.builds();
    let cache_key =
        format!("{} {:?} {probe_count} {needs_successor}", servers.key(), probe_scenario(&built.scenario, 0)?);
    let memo = Memo::new(&cache_folder, &cache_key);
    let mut loops = BusyLoops { locations: Vec::new(), notes };
    let cached = memo.as_ref().and_then(Memo::read::<(_, Vec<String>, Questions, u64)>);
    if let Some(((successions, locations, questions, answers_hash), _)) = cached
        && servers.disk.answers_to(&questions).hash() == answers_hash
    {
        for location in &locations {
            loops.report(location);
        }
        return Ok(successions);
    }

    let _progress = environment.show_progress("measuring the elections of the servers");
    let disk = servers.disk.recorder();
    let mut successions = Vec::new();
    for seed in 0..probe_count {
        let mut succession = run_probe(built, &disk, REIGN, seed, &mut loops)?;
        if needs_successor && matches!(succession, Succession::Missing { .. }) {
            succession = run_probe(built, &disk, LONG_REIGN, seed, &mut loops)?;
        }
        let is_measured = matches!(succession, Succession::Measured { .. });
        successions.push(succession);
        if !is_measured {
            break;
        }
    }

    // An interrupt or a problem with the host's files can have distorted the results.
    if let Some(memo) = memo
        && !ENDS_SEEDS.load(Ordering::Relaxed)
        && disk.check().is_ok()
    {
        let answers = disk.take_recording();
        memo.write(&(&successions, &loops.locations, answers.questions(), answers.hash()), &[]);
    }
    Ok(successions)
}

/// Measures the servers, and replaces the scenario by the one that `scenario_for` returns for their pace.
///
/// If they should replace a crashed leader and do not, the search cannot pass.
pub(super) fn fit(
    built: &mut Built,
    file: OwnFile<'_>,
    scenario_for: &dyn Fn(Pace) -> Result<Scenario, Error>,
    environment: &Environment,
    notes: &mut dyn Write,
) -> Result<(), Error> {
    let assumed_scenario = scenario_for(ASSUMED_PACE)?;
    // Count the servers of the main Raft group, whose name is empty.
    let members = assumed_scenario.groups().iter().filter(|group| group.is_empty()).count();
    let needs_successor = members >= FAULT_TOLERANT_MEMBERS && !assumed_scenario.faults.is_off(FaultKind::Leader);

    let fixed_pace = built.scenario.faults.pace.take();
    let probe_count = if fixed_pace.is_some() { 1 } else { PROBES };

    let mut paces = Vec::new();
    let mut abilities = Abilities::default();
    for succession in measure_successions(built, probe_count, needs_successor, environment, notes)? {
        match succession {
            Succession::Measured { start, election, abilities: found } => {
                // Only the abilities from the first probe count. A run with a fixed pace has just that probe, and must
                // get the same faults.
                if paces.is_empty() {
                    abilities = found;
                }
                paces.push(Pace { start, election });
            }
            Succession::Missing { by_facts } if needs_successor => {
                record_missing_successor(built);
                if by_facts && fixed_pace.is_none() {
                    // Make the probe the scenario. Its crash then violates `liveness`, so the user gets an explanation
                    // and a command that repeats it.
                    let duration = Span(2 * PATIENCE + built.scenario.settle.0);
                    built.scenario = Scenario { duration, ..probe_scenario(&built.scenario, LONG_REIGN)? };
                    writeln!(
                        notes,
                        "chaos: the servers do not replace a crashed leader, so each seed has only that fault"
                    )?;
                    return Ok(());
                }
            }
            Succession::Missing { .. } | Succession::Unseen => {}
        }
    }

    if let Some(pace) = fixed_pace {
        built.scenario = scenario_for(pace)?;
    } else if paces.is_empty() {
        built.chosen_pace = warn_of_unknown_pace(&built.scenario, notes)?;
        if built.chosen_pace.is_some() {
            built.scenario = assumed_scenario;
        }
    } else {
        let start = median(paces.iter().map(|pace| pace.start).collect());
        let election = median(paces.iter().map(|pace| pace.election).collect());
        let pace = Pace { start, election }.rounded();
        built.scenario = scenario_for(pace)?;
        built.chosen_pace = Some(pace);
        writeln!(
            notes,
            "chaos: the servers replace a leader in {}, so {} is \"{pace}\", and `for` is {}",
            seconds(election),
            Pace::KEY,
            built.scenario.duration
        )?;
    }
    built.election_setting = Some(election_setting(abilities.tap.as_deref()));
    abilities.fit(&mut built.scenario, file)
}

/// Warns that no election was measured. Returns [`ASSUMED_PACE`], or `None` if the faults keep their usual times.
fn warn_of_unknown_pace(scenario: &Scenario, notes: &mut dyn Write) -> Result<Option<Pace>, Error> {
    // A run that is too short for the usual times would have no faults.
    let Scenario { faults: Faults { from, until, .. }, duration, .. } = scenario;
    let (pace, consequence) = if duration >= until && duration > from {
        (None, format!("keep their usual times, from {from} on"))
    } else {
        (Some(ASSUMED_PACE), format!("assume elections of {}", seconds(ASSUMED_PACE.election)))
    };
    writeln!(notes, "warning: no log shows a new leader after a crash, so the faults of chaos {consequence}")?;
    Ok(pace)
}

/// Returns the setting that decides the time of an election, for the library of a tap.
fn election_setting(tap: Option<&str>) -> &'static str {
    match tap {
        Some("hashicorp") => "HeartbeatTimeout, ElectionTimeout and LeaderLeaseTimeout",
        Some("etcd") => "ElectionTick, or the time between two ticks",
        Some("dragonboat") => "RTTMillisecond or ElectionRTT",
        Some("raft-rs") => "election_tick, or the time between two ticks",
        Some("openraft") => "election_timeout_min, election_timeout_max and heartbeat_interval",
        _ => "election timeout",
    }
}

/// Adds a gap to the scope, the list of what the search has tested. This gap prevents a pass.
fn record_missing_successor(built: &mut Built) {
    let why = format!(
        "raftbox crashed the leader, and no log showed a new one for {}. Repair the elections or `log.leader`, \
         or set `faults.leader = false` if these servers need not replace their leader",
        Span(PATIENCE)
    );
    let item = Item::counted(0).if_absent(Absence::Certain, why);
    built.scope.add(Topic::Reached, "a successor of a crashed leader", item);
}

/// Returns the upper median of at least one time.
fn median(mut times: Vec<Micros>) -> Micros {
    times.sort_unstable();
    times[times.len() / 2]
}
