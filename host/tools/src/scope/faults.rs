//! Adds the random faults of a run to its scope, and explains each kind that never had an effect.
//!
//! The *scope* counts what a run has really tested, and `Tally::conclude` fills it. Only a live run has this part,
//! because a replay has no scheduler.
//!
//! A seed draws its faults before the run, as a list of steps. A step without an effect, such as the crash of a node
//! that is down, is a [`Miss`]. A kind of fault counts the steps that start such a fault and were no miss. If there are
//! none, its [`Absence`] says whether other seeds can help:
//!
//! | absence | reason | example |
//! |---|---|---|
//! | `Certain` | the scenario prevents the fault in every seed | the run ends before faults begin |
//! | `Missed` | the fault was drawn, and had no effect | no server printed the line that it waited for |
//! | `Rare` | bad luck | this seed did not draw it |
//!
//! Each kind has a mean interval between its faults, the key `every`. The exception is `Sites`, which stands for the
//! fault points in the nodes' own code. The *fault window* is the time in which faults happen.

use super::{Absence, Counter, Item, Scope, Topic, switched_off};
use raftbox_event::units::Span;
use raftbox_scenario::moves::Move;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::Name;
use raftbox_scenario::swarm::mix;
use raftbox_scenario::{FaultKind, FaultTrait, Faults, OwnFile, Recurring, Scenario, Slows};
use raftbox_sim::scheduler::fault_schedule;
use raftbox_sim::scheduler::script::{Miss, Origin};
use std::collections::BTreeMap;

/// Returns the kinds of random faults that are on, each with its mean interval.
pub(super) fn enabled_kinds(scenario: &Scenario) -> Vec<(FaultKind, Span)> {
    let mut faults = scenario.faults.clone();
    faults.leave_out_switched_off();
    // A burst only adds faults of other kinds.
    faults.leave_out(FaultKind::Burst);

    let mut kinds = Vec::from_iter(faults.intervals_mut().into_iter().map(|(kind, interval)| (kind, *interval)));
    if faults.sites.is_some() {
        kinds.push((FaultKind::Sites, Span(0)));
    }
    kinds
}

/// Describes the fault window, if it ends before a kind with this mean interval can begin.
fn why_window_is_too_short(scenario: &Scenario, interval: Span) -> Option<String> {
    let Faults { from, until, swarm, .. } = scenario.faults;
    let end = if until.0 == 0 { scenario.duration } else { until.min(scenario.duration) };

    // The first fault waits at least half of its interval. With `swarm`, a seed can also halve the interval.
    let shortest_wait = if swarm { interval.0 / 4 } else { interval.0 / 2 };
    if from.0 + shortest_wait < end.0 {
        return None;
    }

    if from >= end {
        Some(format!("faults begin at {from} and end at {end}; use a longer `for`, or an earlier `faults.from`"))
    } else {
        let remedy = "use a shorter `every`, or a longer `for`";
        Some(format!("it comes every {interval}, and faults last only from {from} to {end}; {remedy}"))
    }
}

/// Returns why the steps of a kind run, and still change nothing.
fn why_harmless(scenario: &Scenario, kind: FaultKind) -> Option<&'static str> {
    if scenario.nodes == 1 && kind.has_trait(FaultTrait::Delay) {
        return Some("it needs two nodes; remove it");
    }

    // Each fault draws its times from a range. A slowdown needs both a duration and a delay above 0.
    let faults = &scenario.faults;
    let lasts = |fault: &Option<Recurring>| fault.as_ref().map(|fault| fault.lasts.high);
    let slows = |fault: &Option<Slows>| fault.as_ref().map(|fault| fault.lasts.high.min(fault.by.high));
    let longest = match kind {
        FaultKind::Partition => faults.partition.as_ref().map(|fault| fault.lasts.high),
        FaultKind::Clock => faults.clock.as_ref().filter(|fault| fault.drift == 0).map(|fault| fault.jump.high),
        FaultKind::Pause => lasts(&faults.pause),
        FaultKind::OneWay => lasts(&faults.one_way),
        FaultKind::Deaf => lasts(&faults.deaf),
        FaultKind::Mute => lasts(&faults.mute),
        FaultKind::Bridge => lasts(&faults.bridge),
        FaultKind::Jam => lasts(&faults.jam),
        FaultKind::Stall => lasts(&faults.stall),
        FaultKind::Lag => lasts(&faults.lag),
        FaultKind::Long => faults.long.as_ref().map(|fault| fault.lasts.high),
        FaultKind::Clog => slows(&faults.clog),
        FaultKind::Swizzle => slows(&faults.swizzle),
        FaultKind::Slow => slows(&faults.slow),
        _ => None,
    };
    if longest == Some(Span(0)) { Some("its `lasts`, `by` or `jump` is always 0; use a longer time") } else { None }
}

/// Returns why no seed can have a kind, and what to change.
fn find_obstacle(scenario: &Scenario, kind: FaultKind, interval: Span) -> Option<String> {
    let why = if scenario.lacks_request_for(kind) {
        "these programs have no request for it; remove it"
    } else if (1..=scenario.nodes).all(|node| scenario.spares(node, kind)) {
        "each program has it in `without`; remove it there, or switch it off in [faults]"
    } else if kind == FaultKind::Long && !scenario.allows_a_long_fault() {
        "all of its `kinds` are ruled out; allow one, or switch it off"
    } else if let Some(why) = why_harmless(scenario, kind) {
        why
    } else {
        return why_window_is_too_short(scenario, interval);
    };
    Some(why.into())
}

/// Returns the steps of one origin that had no effect, by their index.
pub(super) fn misses_by_index(misses: &[Miss], origin: Origin) -> BTreeMap<usize, &Miss> {
    misses.iter().filter(|miss| miss.origin == origin).map(|miss| (miss.place, miss)).collect()
}

/// The reason why a kind of fault has had no effect.
struct Diagnosis {
    absence: Absence,
    /// For the user, with a remedy.
    message: String,
}

impl Diagnosis {
    fn new(kind: FaultKind, absence: Absence, why: &str) -> Self {
        Self { absence, message: format!("the fault `{}` never happened: {why}", kind.key()) }
    }

    /// Rewords it for a run in which the user sees the `effect` of this kind, because something else has had it.
    fn admit(&mut self, kind: FaultKind, effect: &str, obstacle: Option<&str>) {
        // Without an obstacle, the reason must hold for all seeds of a search.
        let why = obstacle.unwrap_or("it was not drawn, or found no target; run more seeds, or use a shorter `every`");
        self.message = format!("only steps or other faults caused {effect}, and not `faults.{}`: {why}", kind.key());
    }

    /// Diagnoses a kind without an obstacle in one run. `why_idle` is the reason that the run itself gives.
    fn from_run(kind: FaultKind, starts: &[usize], why_idle: Option<&str>) -> Self {
        let rare = |why: &str| Self::new(kind, Absence::Rare, why);
        let missed = |why: &str| Self::new(kind, Absence::Missed, why);
        let is_drawn = !starts.is_empty();

        match (kind, why_idle) {
            (FaultKind::Sites, Some(why)) => rare(&format!("{why}; add one, or remove the fault")),
            (FaultKind::After, _) if is_drawn => {
                missed("no server printed any of its `lines` while it waited; check their text")
            }
            (FaultKind::Rare, _) if is_drawn => {
                rare("no server did anything rare while it waited; use a shorter `every`")
            }
            (_, Some(why)) if is_drawn => missed(&format!("{why}; change that, or remove the fault")),
            _ => rare("no seed drew it; run more seeds, use a shorter `every`, or check `faults.budget`"),
        }
    }
}

/// Whether a kind must happen even if the file does not name it. The profile `chaos` switches on many kinds, and most
/// of them need not fit each cluster.
fn is_required(scenario: &Scenario, kind: FaultKind) -> bool {
    scenario.profile != "chaos"
        || kind.has_trait(FaultTrait::Required)
        || (kind == FaultKind::Members && scenario.operator_changes_members())
}

impl Scope {
    /// Requires each kind of fault that the user's file names, even if its profile (its set of defaults) has that kind
    /// too.
    ///
    /// Each gets a count of 0 before the first seed, to which the runs add. `lacks_sites` says that no node has a fault
    /// point.
    ///
    /// A ledger, the file with the result of each seed, stores a hash of these items. So if one of these messages
    /// changes, the seeds in older ledgers run again.
    pub fn demand_faults(&mut self, scenario: &Scenario, file: OwnFile<'_>, lacks_sites: bool) {
        switched_off::check_scenario(scenario, file);
        for (kind, interval) in enabled_kinds(scenario) {
            if !file.has(&format!("faults.{}", kind.key())) {
                continue;
            }

            let diagnosis = if kind == FaultKind::Sites && lacks_sites {
                Diagnosis::new(kind, Absence::Certain, "the programs have no failpoints of gofail; remove it")
            } else if let Some(obstacle) = find_obstacle(scenario, kind, interval) {
                Diagnosis::new(kind, Absence::Certain, &obstacle)
            } else {
                let why = "it is too rare, or found no target; use a shorter `every`, or remove it";
                Diagnosis::new(kind, Absence::Rare, why)
            };
            self.add(Topic::Fault, kind.key(), Item::counted(0).if_absent(diagnosis.absence, diagnosis.message));
        }
    }

    /// Adds the random faults and the steps of a live run.
    pub fn add_script(&mut self, plan: &Plan, misses: &[Miss], counter: &Counter) {
        self.add_faults(plan, misses, counter);
        self.add_steps(&plan.scenario, misses, counter);
        self.add_upgrades(&plan.scenario, counter);
        self.add_moves(counter);

        // Go tests that act as the client also pass if they skip themselves.
        if plan.scenario.client.as_ref().is_some_and(|client| client.go_test.is_some()) {
            let why = "the tests of the client never sent a message; check that they run, and do not skip themselves";
            let item = Item::counted(counter.has_requests.into()).if_absent(Absence::Certain, why);
            self.add(Topic::Reached, "messages of tests", item);
        }
    }

    /// Adds the steps of a *walk*, a run of random large steps, by kind. Only elections and writes can have a count of
    /// 0.
    pub fn add_walk(&mut self, counts: &[(&str, u64)]) {
        let has_writes = counts.iter().any(|(kind, count)| *kind == "write" && *count > 0);
        for (kind, count) in counts {
            // A walk without any leader has tested nothing. A successful write shows that there was one.
            let absence = if *kind == "lead" && !has_writes { Absence::Certain } else { Absence::Missed };
            let why = format_args!(
                "no step `{kind}` of the walk succeeded; a walk needs the notes `Role`, `Append` and `Commit`"
            );
            self.add(Topic::Fault, kind, Item::counted(*count).if_absent(absence, why));
        }
    }

    /// Adds the *moves* that have begun: series of faults that wait for states. Each counts the times that it has
    /// reached its *situation*, the state that it aims at.
    fn add_moves(&mut self, counter: &Counter) {
        for (name, count) in &counter.moves {
            let advice = if Move::named(name).is_ok_and(Move::needs_forwarding) {
                "that is right if followers forward no writes, and `faults.moves.only` can then leave it out"
            } else {
                "`--events` shows where it ends. If the servers are only slow, use a longer `patience` in `faults.moves`"
            };
            let why = format_args!("the move `{name}` never reached its situation; {advice}");
            self.add(Topic::Move, name, Item::counted(*count).if_absent(Absence::Notable, why));
        }
    }

    /// Adds the programs and versions that nodes run only from a later boot on.
    fn add_upgrades(&mut self, scenario: &Scenario, counter: &Counter) {
        let program_boots = scenario.programs().filter_map(|(_, program)| Some((program.boot?, &program.nodes)));
        let guest_boots = scenario.version.iter().map(|version| (version.boot, &version.nodes));
        let upgrades = program_boots.chain(guest_boots).filter(|(boot, _)| *boot > 1);

        // With random faults, another seed may restart the node often enough.
        let has_random_faults = self.total(Topic::Fault).is_some();
        let absence = if has_random_faults { Absence::Rare } else { Absence::Certain };

        for (boot, nodes) in upgrades {
            for Name(node) in nodes {
                let name = format!("boot {boot} of {node}");
                let has_run = counter.boots.get(&node.program()).is_some_and(|boot_count| *boot_count >= boot);
                let why = format_args!("the upgrade at {name} never ran; add a crash and a restart");
                self.add(Topic::Reached, &name, Item::counted(has_run.into()).if_absent(absence, why));
            }
        }
    }

    /// Adds an item for each printed line that can trigger the fault `after`. With one line, the fault's item is
    /// enough.
    fn add_trigger_lines(&mut self, Plan { scenario, seed, .. }: &Plan, effective_starts: &[usize]) {
        let Some(after) = scenario.faults.after.as_ref().filter(|after| after.lines.len() > 1) else { return };

        // Only the index of each step is known. Drawing the seed's steps again shows the line that it has waited for.
        let steps = fault_schedule::draw(&mix(scenario, *seed), *seed);
        for line in &after.lines {
            let triggers =
                Vec::from_iter((1..=scenario.nodes).filter_map(|node| fault_schedule::after_line(node, line)));
            let count = effective_starts.iter().filter(|start| triggers.contains(&steps[**start].when)).count() as u64;
            let why = format_args!(
                "the fault `after` never followed the line {line:?}: no server printed it while the fault waited; \
                 check its text, or run more seeds"
            );
            self.add(Topic::Reached, &format!("after {line}"), Item::counted(count).if_absent(Absence::Notable, why));
        }
    }

    /// Adds each kind of random fault that a plan asks for.
    fn add_faults(&mut self, plan: &Plan, misses: &[Miss], counter: &Counter) {
        let scenario = &plan.scenario;
        let drawn = fault_schedule::onsets(plan);
        let misses = misses_by_index(misses, Origin::Chance);
        let had_effect = |start: &usize| !misses.contains_key(start);

        let crashes_after_restart = drawn.repeated_crashes.iter().copied().filter(had_effect).count();
        self.add_repeats(crashes_after_restart, drawn.bursts);

        let mut diagnoses = Vec::new();
        for (kind, interval) in enabled_kinds(scenario) {
            let is_required = is_required(scenario, kind);
            if !is_required && scenario.lacks_request_for(kind) {
                continue;
            }

            let starts = drawn.kinds.get(&kind).map(Vec::as_slice).unwrap_or_default();
            let effective_starts = Vec::from_iter(starts.iter().copied().filter(had_effect));
            if kind == FaultKind::After {
                self.add_trigger_lines(plan, &effective_starts);
            }

            // The events can show that a kind had nothing to hit, although its steps ran. A kind that waits for a call
            // of a node counts the calls that it has hit.
            let why_idle = counter.idle_kind(kind);
            let can_have_effect = why_idle.is_none() && why_harmless(scenario, kind).is_none();
            let count =
                if can_have_effect { counter.calls_hit(kind).unwrap_or(effective_starts.len() as u64) } else { 0 };

            // The item uses the diagnosis only if its count is 0.
            let why_missed = starts.iter().find_map(|start| misses.get(start)).map(|miss| miss.why.as_str());
            let is_lever = kind.has_trait(FaultTrait::Lever) && scenario.has_programs();
            let obstacle = find_obstacle(scenario, kind, interval);
            let mut diagnosis = match &obstacle {
                Some(obstacle) => Diagnosis::new(kind, Absence::Certain, obstacle),
                // A *lever* makes a server's Raft library do something, such as taking a snapshot. The library may lack
                // it, and only the step's miss says so.
                None if is_lever && effective_starts.is_empty() => Diagnosis::from_run(kind, starts, why_missed),
                None => Diagnosis::from_run(kind, starts, why_idle.or(why_missed)),
            };
            let item = if is_required {
                Item::counted(count).if_absent(diagnosis.absence, &diagnosis.message)
            } else if starts.is_empty() && can_have_effect && obstacle.is_none() {
                Item::counted(count).if_absent(Absence::Undrawn, "")
            } else {
                Item::counted(count)
            };
            self.add(Topic::Fault, kind.key(), item);

            if count == 0
                && effective_starts.is_empty()
                && let Some(effect) = counter.visible_effect(kind)
            {
                diagnosis.admit(kind, effect, obstacle.as_deref());
                self.caused_otherwise.insert(kind.key().into(), diagnosis.message.clone());
            }

            // Fault points, which come last, have no time of their own. So they do not make up for a run that is too
            // short for all other kinds.
            if kind == FaultKind::Sites && !diagnoses.is_empty() {
                diagnosis.absence = Absence::Certain;
            }
            diagnoses.push(diagnosis);
        }

        // Bad luck can explain a run without any fault if it can explain the absence of at least one kind.
        if self.total(Topic::Fault) == Some(0)
            && let Some(mildest) = diagnoses.iter().map(|diagnosis| diagnosis.absence).min()
        {
            let others = if diagnoses.len() > 1 { ". No other random fault happened either" } else { "" };
            self.no_faults = Some((mildest, format!("{}{others}", diagnoses[0].message)));
        }
    }
}
