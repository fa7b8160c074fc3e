//! The part of a scope that only a live run has: the random faults that had an effect.

use super::{Absence, Counter, Item, Scope, Topic};
use raftbox_event::units::Span;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::Name;
use raftbox_scenario::swarm::mix;
use raftbox_scenario::{FaultKind, FaultTrait, Faults, OwnFile, Recurring, Scenario, Slows};
use raftbox_sim::scheduler::fault_schedule;
use raftbox_sim::scheduler::script::{Miss, Origin};
use std::collections::BTreeMap;

/// Returns the kinds of random faults that are on, each with its mean interval.
pub(super) fn kinds(scenario: &Scenario) -> Vec<(FaultKind, Span)> {
    let mut faults = scenario.faults.clone();
    faults.leave_out_switched_off();
    // A burst only adds faults of other kinds.
    faults.leave_out(FaultKind::Burst);
    let sites = faults.sites.is_some().then_some((FaultKind::Sites, Span(0)));
    faults.every().into_iter().map(|(kind, every)| (kind, *every)).chain(sites).collect()
}

/// Describes the time of the random faults, if it is too short for a kind with this mean interval.
fn short_window(
    Scenario { faults: Faults { from, until, swarm, .. }, duration, .. }: &Scenario,
    every: Span,
) -> Option<String> {
    let end = if until.0 == 0 { duration } else { until.min(duration) };
    let earliest = from.0 + every.0 / if *swarm { 4 } else { 2 };
    (earliest >= end.0).then(|| match from >= end {
        true => format!("faults begin at {from} and end at {end}; use a longer `for`, or an earlier `faults.from`"),
        false => format!("it comes every {every}, and faults last only from {from} to {end}; use a shorter `every`, or a longer `for`"),
    })
}

/// Returns why the steps of a kind run, and still change nothing.
fn harmless(Scenario { faults, nodes, .. }: &Scenario, kind: FaultKind) -> Option<&'static str> {
    let lasts = |fault: &Option<Recurring>| fault.as_ref().map(|fault| fault.lasts.high);
    let slows = |fault: &Option<Slows>| fault.as_ref().map(|fault| fault.lasts.high.min(fault.by.high));
    let longest = match kind {
        _ if *nodes == 1 && kind.is(FaultTrait::Delay) => return Some("it needs two nodes; remove it"),
        FaultKind::Partition => faults.partition.as_ref().map(|fault| fault.lasts.high),
        FaultKind::Clock => faults.clock.as_ref().filter(|fault| fault.drift == 0).map(|fault| fault.jump.high),
        FaultKind::Pause => lasts(&faults.pause),
        FaultKind::OneWay => lasts(&faults.one_way),
        FaultKind::Deaf => lasts(&faults.deaf),
        FaultKind::Mute => lasts(&faults.mute),
        FaultKind::Bridge => lasts(&faults.bridge),
        FaultKind::Jam => lasts(&faults.jam),
        FaultKind::Stall => lasts(&faults.stall),
        FaultKind::Clog => slows(&faults.clog),
        FaultKind::Swizzle => slows(&faults.swizzle),
        FaultKind::Slow => slows(&faults.slow),
        _ => None,
    };
    (longest == Some(Span(0))).then_some("its `lasts`, `by` or `jump` is always 0; use a longer time")
}

/// Returns why no seed can have a kind, and what to change.
fn obstacle(scenario: &Scenario, kind: FaultKind, every: Span) -> Option<String> {
    let why = if scenario.lacks_fault(kind) {
        "these programs have no request for it; remove it"
    } else if (1..=scenario.nodes).all(|node| scenario.spares(node, kind)) {
        "each program has it in `without`; remove it there, or switch it off in [faults]"
    } else if let Some(why) = harmless(scenario, kind) {
        why
    } else {
        return short_window(scenario, every);
    };
    Some(why.into())
}

/// Returns the steps of one origin that had no effect, by their index.
pub(super) fn by_place(misses: &[Miss], origin: Origin) -> BTreeMap<usize, &Miss> {
    misses.iter().filter(|miss| miss.origin == origin).map(|miss| (miss.place, miss)).collect()
}

/// Returns what it means if a kind has had no effect in a run, and what to change. `miss` says why a drawn fault had none.
fn explain(scenario: &Scenario, kind: FaultKind, every: Span, is_drawn: bool, miss: Option<&str>) -> (Absence, String) {
    if let Some(why) = obstacle(scenario, kind, every) {
        return (Absence::Certain, why);
    }
    match (kind, miss) {
        (FaultKind::Sites, Some(why)) => (Absence::Rare, format!("{why}; add one, or remove the fault")),
        (FaultKind::After, _) if is_drawn => {
            (Absence::Missed, "no server printed any of its `lines` while it waited; check their text".into())
        }
        (FaultKind::Rare, _) if is_drawn => {
            (Absence::Rare, "no server did anything rare while it waited; use a shorter `every`".into())
        }
        (_, Some(why)) if is_drawn => (Absence::Missed, format!("{why}; change that, or remove the fault")),
        _ => (Absence::Rare, "no seed drew it; run more seeds, use a shorter `every`, or check `faults.budget`".into()),
    }
}

/// Whether a kind must happen even if the file does not name it. Most kinds of `chaos` need not fit each cluster.
fn is_required(scenario: &Scenario, kind: FaultKind) -> bool {
    scenario.profile != "chaos" || kind.is(FaultTrait::Required) || kind == FaultKind::Members && scenario.is_operated()
}

fn never_happened(kind: FaultKind, why: &str) -> String {
    format!("the fault `{}` never happened: {why}", kind.word())
}

impl Scope {
    /// Demands the kinds of faults that a file names, also if its profile has them. `lacks_sites` says that no node has a fault point.
    ///
    /// A ledger identifies its checks by a hash of these items. If a text changes, the seeds in older ledgers run again.
    pub fn demand_faults(&mut self, scenario: &Scenario, file: OwnFile<'_>, lacks_sites: bool) {
        for (kind, every) in kinds(scenario) {
            if !file.has(&format!("faults.{}", kind.word())) {
                continue;
            }
            let obstacle = obstacle(scenario, kind, every);
            let (absence, why) = match &obstacle {
                _ if kind == FaultKind::Sites && lacks_sites => {
                    (Absence::Certain, "the programs have no failpoints of gofail; remove it")
                }
                Some(why) => (Absence::Certain, why.as_str()),
                None => (Absence::Rare, "it is too rare, or found no target; use a shorter `every`, or remove it"),
            };
            self.add(Topic::Fault, kind.word(), Item::counted(0).or_else(absence, never_happened(kind, why)));
        }
    }

    /// Adds the random faults and the steps of a live run.
    pub fn add_script(&mut self, plan: &Plan, misses: &[Miss], counter: &Counter) {
        self.add_faults(plan, misses, counter);
        self.add_steps(&plan.scenario, misses, counter);
        self.add_upgrades(&plan.scenario, counter);
        if plan.scenario.client.as_ref().is_some_and(|client| client.go_test.is_some()) {
            let why = "the tests of the client never sent a message; check that they run, and do not skip themselves";
            self.add(
                Topic::Reached,
                "messages of tests",
                Item::counted(counter.has_requests.into()).or_else(Absence::Certain, why),
            );
        }
    }

    /// Adds the steps of a walk by kind. Only elections and writes can have a count of 0.
    pub fn add_walk(&mut self, counts: &[(&str, u64)]) {
        for (kind, count) in counts {
            // A walk without any leader has tested nothing.
            let has_writes = counts.iter().any(|(other, count)| *other == "write" && *count > 0);
            let absence = if *kind == "lead" && !has_writes { Absence::Certain } else { Absence::Missed };
            let why = format_args!(
                "no step `{kind}` of the walk succeeded; a walk needs the notes `Role`, `Append` and `Commit`"
            );
            self.add(Topic::Fault, kind, Item::counted(*count).or_else(absence, why));
        }
    }

    /// Adds the programs and versions that nodes run only from a later boot on.
    fn add_upgrades(&mut self, scenario: &Scenario, counter: &Counter) {
        let of_programs = scenario.programs().filter_map(|(_, program)| Some((program.boot?, &program.nodes)));
        let of_guests = scenario.version.iter().map(|version| (version.boot, &version.nodes));
        let absence = if self.total(Topic::Fault).is_some() { Absence::Rare } else { Absence::Certain };
        for (boot, nodes) in of_programs.chain(of_guests).filter(|(boot, _)| *boot > 1) {
            for Name(node) in nodes {
                let (name, has_run) =
                    (format!("boot {boot} of {node}"), counter.boots.get(&node.program()) >= Some(&boot));
                let why = format_args!("the upgrade at {name} never ran; add a crash and a restart");
                self.add(Topic::Reached, &name, Item::counted(has_run.into()).or_else(absence, why));
            }
        }
    }

    /// Adds each line of the fault `after`. `struck` has the places of its steps that had an effect.
    fn add_lines(&mut self, Plan { scenario, seed, .. }: &Plan, struck: &[usize]) {
        let Some(after) = scenario.faults.after.as_ref().filter(|after| after.lines.len() > 1) else { return };
        let steps = fault_schedule::draw(&mix(scenario, *seed), *seed);
        for line in &after.lines {
            let waits = Vec::from_iter((1..=scenario.nodes).filter_map(|node| fault_schedule::after_line(node, line)));
            let count = struck.iter().filter(|place| waits.contains(&steps[**place].when)).count() as u64;
            let why = format_args!(
                "the fault `after` never followed the line {line:?}: no server printed it while the fault waited; check its text, or run more seeds"
            );
            self.add(Topic::Reached, &format!("after {line}"), Item::counted(count).or_else(Absence::Notable, why));
        }
    }

    /// Adds each kind of random fault that a plan asks for.
    fn add_faults(&mut self, plan: &Plan, misses: &[Miss], counter: &Counter) {
        let (scenario, onsets) = (&plan.scenario, fault_schedule::onsets(plan));
        let misses = by_place(misses, Origin::Chance);
        self.add_repeats(onsets.again.iter().filter(|place| !misses.contains_key(place)).count(), onsets.bursts);
        let mut reasons = Vec::new();
        for (kind, every) in kinds(scenario) {
            if !is_required(scenario, kind) && scenario.lacks_fault(kind) {
                continue;
            }
            let drawn = onsets.kinds.get(&kind).map_or(&[][..], Vec::as_slice);
            let struck = Vec::from_iter(drawn.iter().copied().filter(|place| !misses.contains_key(place)));
            if kind == FaultKind::After {
                self.add_lines(plan, &struck);
            }
            let idle = counter.idle_kind(kind);
            let has_effect = idle.is_none() && harmless(scenario, kind).is_none();
            let count = if has_effect { counter.calls_hit(kind).unwrap_or(struck.len() as u64) } else { 0 };
            let miss = drawn.iter().find_map(|place| misses.get(place)).map(|miss| miss.why.as_str());
            let (absence, why) = explain(scenario, kind, every, !drawn.is_empty(), idle.or(miss));
            let why = never_happened(kind, &why);
            let own = if is_required(scenario, kind) { absence } else { Absence::Normal };
            self.add(Topic::Fault, kind.word(), Item::counted(count).or_else(own, &why));
            // Fault points have no time of their own, so they do not make up for a run that is too short for all other kinds.
            let is_extra = kind == FaultKind::Sites && !reasons.is_empty();
            reasons.push((if is_extra { Absence::Certain } else { absence }, why));
        }
        // Bad luck can explain a run without any fault if it can explain the absence of at least one kind.
        if self.total(Topic::Fault) == Some(0)
            && let Some(absence) = reasons.iter().map(|(absence, _)| *absence).min()
        {
            let others = if reasons.len() > 1 { ". No other random fault happened either" } else { "" };
            self.no_faults = Some((absence, format!("{}{others}", reasons[0].1)));
        }
    }
}
