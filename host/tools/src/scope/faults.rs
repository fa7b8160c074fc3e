//! The part of a scope that only a live run has: the random faults and the steps that had an effect.

use super::{Counter, Demand, Item, Scope, Topic};
use raftbox_event::units::Span;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Damage, Name, Syncs};
use raftbox_scenario::swarm::mix;
use raftbox_scenario::{FaultKind, FaultTrait, Faults, OwnFile, Recurring, Scenario, Slows};
use raftbox_sim::scheduler::fault_schedule;
use raftbox_sim::scheduler::script::{Miss, Origin};
use std::collections::BTreeMap;
use std::mem::discriminant;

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

/// Whether an act breaks something. Steps about single messages and syncs fit only one run, so a repaired node can lack them.
fn is_fault(act: &Act) -> bool {
    match act {
        Act::Crash(..) | Act::Kill(_) | Act::Terminate(_) | Act::Pause(_) | Act::Clock(..) | Act::Operate(_) => true,
        Act::Cut(..) | Act::Partition(_) | Act::Isolate(..) | Act::Fail(Syncs::Of(_)) | Act::Stall(Syncs::Of(_)) => {
            true
        }
        Act::Disk(_, damage) => !matches!(damage, Damage::Lie(false) | Damage::Fill(false) | Damage::Slow(Span(0))),
        _ => false,
    }
}

fn is_same_verb(one: &Act, other: &Act) -> bool {
    match (one, other) {
        (Act::Disk(_, one), Act::Disk(_, other)) => discriminant(one) == discriminant(other),
        (Act::Operate(one), Act::Operate(other)) => discriminant(one) == discriminant(other),
        _ => discriminant(one) == discriminant(other),
    }
}

/// Returns the misses of an author, by the places of their steps.
fn by_place(misses: &[Miss], origin: Origin) -> BTreeMap<usize, &Miss> {
    misses.iter().filter(|miss| miss.origin == origin).map(|miss| (miss.place, miss)).collect()
}

impl Scope {
    /// Demands the kinds of faults that a file names, also if its profile has them. `lacks_sites` says that no node has a fault point.
    pub fn demand_faults(&mut self, scenario: &Scenario, file: OwnFile<'_>, lacks_sites: bool) {
        for (kind, every) in
            kinds(scenario).into_iter().filter(|(kind, _)| file.has(&format!("faults.{}", kind.word())))
        {
            let (demand, why) = match obstacle(scenario, kind, every) {
                _ if kind == FaultKind::Sites && lacks_sites => {
                    (Demand::Always, "the programs have no failpoints of gofail; remove it".into())
                }
                Some(why) => (Demand::Always, why),
                None => {
                    (Demand::InMany, "it is too rare, or found no target; use a shorter `every`, or remove it".into())
                }
            };
            self.add(
                Topic::Fault,
                kind.word(),
                Item::counted(0).or_else(demand, format_args!("the fault `{}` never happened: {why}", kind.word())),
            );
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
                Item::counted(counter.has_requests.into()).or_else(Demand::Always, why),
            );
        }
    }

    /// Adds the steps of a walk by kind. Only elections and writes can have a count of 0.
    pub fn add_walk(&mut self, counts: &[(&str, u64)]) {
        for (kind, count) in counts {
            let why = format_args!(
                "no step `{kind}` of the walk succeeded; a walk needs the notes `Role`, `Append` and `Commit`"
            );
            self.add(Topic::Fault, kind, Item::counted(*count).or_else(Demand::InFew, why));
        }
    }

    /// Adds the programs and versions that nodes run only from a later boot on.
    fn add_upgrades(&mut self, scenario: &Scenario, counter: &Counter) {
        let of_programs = scenario.programs().filter_map(|(_, program)| Some((program.boot?, &program.nodes)));
        let of_guests = scenario.version.iter().map(|version| (version.boot, &version.nodes));
        let demand = if self.total(Topic::Fault).is_some() { Demand::InMany } else { Demand::Always };
        for (boot, nodes) in of_programs.chain(of_guests).filter(|(boot, _)| *boot > 1) {
            for Name(node) in nodes {
                let (name, has_run) =
                    (format!("boot {boot} of {node}"), counter.boots.get(&node.program()) >= Some(&boot));
                let why = format_args!("the upgrade at {name} never ran; add a crash and a restart");
                self.add(Topic::Reached, &name, Item::counted(has_run.into()).or_else(demand, why));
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
            self.add(Topic::Reached, &format!("after {line}"), Item::counted(count).or_else(Demand::Warning, why));
        }
    }

    /// Adds each kind of random fault that a plan asks for.
    fn add_faults(&mut self, plan: &Plan, misses: &[Miss], counter: &Counter) {
        let (scenario, onsets, misses) =
            (&plan.scenario, fault_schedule::onsets(plan), by_place(misses, Origin::Chance));
        self.add_repeats(onsets.again.iter().filter(|place| !misses.contains_key(place)).count(), onsets.bursts);
        let (mut first_reason, mut is_bad_luck) = (None, false);
        for (kind, every) in kinds(scenario) {
            // The other kinds of `chaos` need not fit each cluster.
            let is_named = scenario.profile != "chaos"
                || kind.is(FaultTrait::Required)
                || kind == FaultKind::Members && scenario.is_operated();
            if !is_named && scenario.lacks_fault(kind) {
                continue;
            }
            let drawn = onsets.kinds.get(&kind).map_or(&[][..], Vec::as_slice);
            let struck = Vec::from_iter(drawn.iter().copied().filter(|place| !misses.contains_key(place)));
            if kind == FaultKind::After {
                self.add_lines(plan, &struck);
            }
            let idle = counter.idle_kind(kind);
            let count = match idle.or(harmless(scenario, kind)) {
                Some(_) => 0,
                None => counter.calls_hit(kind).unwrap_or(struck.len() as u64),
            };
            let miss = drawn.iter().find_map(|place| misses.get(place)).map(|miss| miss.why.as_str());
            let (demand, why) = match (obstacle(scenario, kind, every), idle.or(miss)) {
                (Some(why), _) => (Demand::Always, why),
                _ if kind == FaultKind::After && !drawn.is_empty() => {
                    (Demand::InFew, "no server printed any of its `lines` while it waited; check their text".into())
                }
                _ if kind == FaultKind::Rare && !drawn.is_empty() => {
                    (Demand::InMany, "no server did anything rare while it waited; use a shorter `every`".into())
                }
                (None, Some(why)) if !drawn.is_empty() => {
                    (Demand::InFew, format!("{why}; change that, or remove the fault"))
                }
                (None, Some(why)) if kind == FaultKind::Sites => {
                    (Demand::InMany, format!("{why}; add one, or remove the fault"))
                }
                _ => (
                    Demand::InMany,
                    "no seed drew it; run more seeds, use a shorter `every`, or check `faults.budget`".into(),
                ),
            };
            let why = format!("the fault `{}` never happened: {why}", kind.word());
            self.add(
                Topic::Fault,
                kind.word(),
                Item::counted(count).or_else(if is_named { demand } else { Demand::Optional }, &why),
            );
            // A short cut can miss the messages of one seed.
            is_bad_luck |= demand == Demand::InMany && kind != FaultKind::Sites
                || demand == Demand::InFew && counter.missed_traffic(kind);
            first_reason.get_or_insert(why);
        }
        if let (Some(0), Some(why)) = (self.total(Topic::Fault), first_reason) {
            let has_others = self.of(Topic::Fault).count() > 1;
            let why = why + if has_others { ". No other random fault happened either" } else { "" };
            self.no_faults = Some((if is_bad_luck { Demand::InFew } else { Demand::Always }, why));
        }
    }

    /// Adds the steps of a scenario. Its faults must happen, unless it has expectations, which check its course.
    fn add_steps(
        &mut self,
        scenario @ Scenario { step: steps, expect, .. }: &Scenario,
        misses: &[Miss],
        counter: &Counter,
    ) {
        let misses = by_place(misses, Origin::Scenario);
        let performed =
            || steps.iter().enumerate().filter(|(place, _)| !misses.contains_key(place)).map(|(_, step)| &step.act);
        for (place, step) in steps.iter().enumerate() {
            let name = format!("step {}", place + 1);
            let (demand, why) = match (misses.get(&place), counter.idle_act(&step.act).filter(|_| expect.is_none())) {
                (Some(Miss { was_tried, why, .. }), _) => {
                    // An example is the crash of a node that is down already.
                    let is_repeat = *was_tried && performed().any(|other| is_same_verb(other, &step.act));
                    let is_needed =
                        is_fault(&step.act) || scenario.has_programs() && matches!(step.act, Act::Request(..));
                    let demand = match step.act {
                        _ if !is_needed || is_repeat || expect.is_some() => Demand::Warning,
                        // Whether a turn reaches this point depends on the seed.
                        Act::Crash(_, Some(_)) if *was_tried => Demand::InMany,
                        _ => Demand::Always,
                    };
                    (demand, why.as_str())
                }
                (None, Some(idle)) => idle,
                (None, None) => {
                    self.add(Topic::Step, &name, Item::counted(1));
                    continue;
                }
            };
            let why = format_args!("{name} ({step}) never had an effect: {why}; change it, or remove it");
            self.add(Topic::Step, &name, Item::counted(0).or_else(demand, why));
        }
    }
}
