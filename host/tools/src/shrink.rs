//! Shrinking reduces a failing run, and keeps its violation.
//!
//! [`shrink_until`] first replaces random faults with steps. Then it simplifies the plan:
//!
//! - It ends the run right after the violation.
//! - It removes steps: first half of them, then a quarter, and at last single steps. The result is 1-minimal: without
//!   any one of its steps, the violation disappears.
//! - It removes nodes and clients, and makes the network, the disks and the clocks reliable.
//! - It replaces the random requests of clients with steps, and removes those that are not needed.
//!
//! A walk becomes a *row*, the explicit list of its large steps. `large` shrinks rows, and `programs` shrinks clusters of programs.
//! If the wrong step of a row leads to harm, such as the loss of an entry, the result keeps both.
//!
//! If many steps are left, it also tries each change with other seeds. Busy clients send thousands of messages, and each
//! removed step changes the random delays of all later ones. So even a step without a use can seem necessary.
//!
//! Several threads try the next changes at once. A trial of programs ends soon after the time of the violation, unless it shows one.
//!
//! It runs the plan again after each change, and keeps a change only if the run violates the same property, and no later than the
//! original run. A reference guest can check a broken guest. If the reference passes the original run, it must also pass the result. Otherwise
//! the result would show another problem.

mod asked;
mod large;
mod programs;
mod simplify;
#[doc(hidden)]
pub mod suspects;
mod text;
mod times;
mod trial;

pub use text::told;

use crate::steps::wrong_step_and_harm;
use crate::trials::{Trials, on_threads};
use raftbox_check::Breach;
use raftbox_event::trace::Keep;
use raftbox_event::units::Span;
use raftbox_event::{EventNumber, Micros};
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::step::{Act, Step, When};
use raftbox_scenario::{Faults, Scenario};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::scheduler::{faults, swarm};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use std::iter;
use std::ops::{ControlFlow, Range};
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
pub(crate) use trial::Wanted;
use trial::{Trial, Tried, find, runner};

/// The result of [`shrink_until`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shrunk {
    /// The reduced plan.
    pub plan: Plan,
    /// The property that it violates.
    pub property: String,
    /// A description of the violation.
    pub what: String,
    /// The original number of steps, including random faults and random requests.
    pub before: usize,
    /// The number of runs that the search needed.
    pub runs: u64,
}

impl Shrunk {
    /// Returns the number of steps in the result.
    #[must_use]
    pub fn len(&self) -> usize {
        self.plan.scenario.step.len()
    }

    /// Whether clients still send random requests, because the violation disappears without them.
    #[must_use]
    pub fn makes_up(&self) -> bool {
        self.plan.scenario.clients.operations != 1
    }

    /// Whether the result is a row of large steps.
    #[doc(hidden)]
    #[must_use]
    pub fn is_row(&self) -> bool {
        crate::steps::is_row(&self.plan.scenario)
    }

    /// Whether the result has no steps. Then the clients and the network are enough to violate the property.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// The reason why a run cannot be shrunk.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// The run violates no property.
    #[error("the run violates no property")]
    Nothing,
    /// The engine failed.
    #[error(transparent)]
    Aborted(#[from] Abort),
}

/// Gets the number of runs after each one, and the best result so far. The flag says whether that is new.
#[doc(hidden)]
pub type Progress<'a> = &'a mut dyn FnMut(&Shrunk, bool);

/// The engine of a thread, and the one whose guest must not violate the property.
#[doc(hidden)]
pub type Engines<E> = (Rc<E>, Option<Rc<E>>);

/// The state of a search for a smaller plan.
struct Shrinker<'a, 'b, E> {
    /// The engine of this thread.
    engine: Rc<E>,
    trials: &'a mut Trials<'b, Trial, Tried>,
    header: &'a Header,
    wanted: Wanted,
    has_reference: bool,
    best: Shrunk,
    /// The time of its violation.
    at: Micros,
    /// The time of the original violation. No result has a later one.
    latest: Micros,
    progress: Progress<'a>,
    /// Ends the search when it is true.
    ends: &'a AtomicBool,
    /// The number of other seeds to try with each change.
    other_seeds: usize,
}

/// A result with at most this number of steps is short enough to read, so the search does not try other seeds.
const FEW: usize = 4;
/// The number of other seeds to try with each change.
const OTHER_SEEDS: usize = 8;

/// Returns the header of a smaller plan, whose nodes run the same guests or the first ones of them.
#[must_use]
pub fn shrunk_header(header: &Header, plan: Plan) -> Header {
    let count = if plan.scenario.has_programs() { header.guests.len() } else { plan.scenario.guests().len() };
    Header { guests: header.guests.iter().take(count).cloned().collect(), plan, abi: header.abi }
}

/// Shrinks the plan of a header, and keeps the violation of `property`. Without a property, it keeps the first
/// violation. It calls `told` after each run, with the number of runs and the number of steps in the plan. As soon as `ends` is
/// true, it returns the best result so far, or `None` if there is none yet.
///
/// # Errors
/// If the plan violates no property, or an engine failed.
pub fn shrink_until<E: Engine<Turn>>(
    engine: Rc<E>,
    reference: Option<Rc<E>>,
    header: &Header,
    property: Option<&str>,
    told: &mut dyn FnMut(u64, usize),
    ends: &AtomicBool,
) -> Result<Option<Shrunk>, Failure> {
    let engines = (engine, reference);
    let trials = &mut Trials::Here(runner(Ok(engines.clone()), header, ends));
    let progress = &mut |best: &Shrunk, _| told(best.runs, best.len());
    search(engines, trials, header, property, progress, ends)
}

/// Does the same as [`shrink_until`] on several threads.
///
/// # Errors
/// If the plan violates no property, or an engine failed.
#[doc(hidden)]
pub fn shrink_on<E: Engine<Turn> + 'static>(
    threads: usize,
    engines: &(dyn Fn() -> Result<Engines<E>, Abort> + Sync),
    header: &Header,
    property: Option<&str>,
    progress: Progress<'_>,
    ends: &AtomicBool,
) -> Result<Option<Shrunk>, Failure> {
    let start = || runner(engines(), header, ends);
    on_threads(threads, &start, |trials| search(engines()?, trials, header, property, progress, ends))
}

fn search<E: Engine<Turn>>(
    (engine, reference): Engines<E>,
    trials: &mut Trials<'_, Trial, Tried>,
    header: &Header,
    property: Option<&str>,
    progress: Progress<'_>,
    ends: &AtomicBool,
) -> Result<Option<Shrunk>, Failure> {
    let (plan, is_ended) = (&header.plan, || ends.load(Ordering::Relaxed));
    let known = if property.is_none() { plan.scenario.known.clone() } else { Vec::new() };
    let any = Wanted { property: property.map(str::to_owned), known, ..Wanted::default() };
    let Some(first) = find(Rc::clone(&engine), header, &any, &is_ended)? else {
        return if is_ended() { Ok(None) } else { Err(Failure::Nothing) };
    };
    let (mut walked, is_in_step) = walk(Rc::clone(&engine), header, first.event)?;
    // `first` may lack its caveats, so a second run finds out whether the original keeps the property's assumptions.
    let fair = Wanted { is_fair: true, known: any.known, ..Wanted::like(&first) };
    let is_fair = plan.scenario.has_large_steps() && find(Rc::clone(&engine), header, &fair, &is_ended)?.is_some();
    let mut wanted = Wanted { is_in_step, is_fair, ..fair };
    let passes = |reference| find(reference, header, &wanted, &is_ended).map(|found| found.is_none());
    let has_reference = reference.map_or(Ok(false), passes)?;

    let harm = if is_in_step { harm_to_keep(Rc::clone(&engine), header, is_fair)? } else { None };
    if let Some(harm) = &harm {
        (walked, _) = walk(Rc::clone(&engine), header, harm.event)?;
        wanted.harm = Some(harm.property.to_string());
    }
    let goal = harm.unwrap_or(first);

    let has_requests = !plan.scenario.has_programs() && !plan.scenario.has_large_steps();
    let asked = if has_requests { asked::requests(Rc::clone(&engine), header)?.len() } else { 0 };
    let mut explicit = explicit(Rc::clone(&engine), header)?;
    explicit.scenario.step.splice(plan.scenario.step.len()..plan.scenario.step.len(), walked);
    let before = explicit.scenario.step.len() + asked;
    let best =
        Shrunk { plan: plan.clone(), property: goal.property.to_string(), what: goal.to_string(), before, runs: 0 };
    let at = goal.at;
    let mut shrinker = Shrinker {
        engine,
        trials,
        header,
        wanted,
        has_reference,
        best,
        at,
        latest: at,
        progress,
        ends,
        other_seeds: 0,
    };
    // If the violation depends on the order of simultaneous events, the faults stay random.
    shrinker.first_failing(&mut iter::once((0, explicit)))?;
    match shrinker.run() {
        // An interrupt aborts a running program. That abort is no error.
        Err(abort) if !is_ended() => Err(abort.into()),
        _ => Ok(Some(shrinker.into_result()?)),
    }
}

/// Returns the harm of a run's wrong step, unless it needs a fault that breaks an assumption, and the wrong step does not.
fn harm_to_keep<E: Engine<Turn>>(engine: Rc<E>, header: &Header, is_step_fair: bool) -> Result<Option<Breach>, Abort> {
    let harm = wrong_step_and_harm(engine, header)?.map(|[_, harm]| harm);
    Ok(harm.filter(|harm| !is_step_fair || trial::is_fair(harm)))
}

/// Returns the plan with all random faults and interventions as steps of its scenario. The run stays the same, unless
/// two of these steps have the same time. The initial clocks stay as they are. The expectations are removed, because a
/// smaller run need not meet them.
#[must_use]
pub fn materialized(plan: &Plan) -> Plan {
    materialized_after(plan, 0)
}

/// Returns the random large steps of a run up to an event, and whether that event is part of a large step.
fn walk<E: Engine<Turn>>(engine: Rc<E>, header: &Header, event: EventNumber) -> Result<(Vec<Step>, bool), Abort> {
    if !header.plan.scenario.has_large_steps() {
        return Ok((Vec::new(), false));
    }
    let mut simulation = Simulation::start(engine, header, Keep::Nothing)?;
    while simulation.record().trace.events() <= event.get() && simulation.step(|_| ())? {}
    let is_reported = simulation.record().checkers.first_breach().is_some_and(|first| first.event == event);
    let is_row = header.plan.scenario.step.iter().all(Step::follows_at_once);
    Ok((simulation.walked().to_vec(), is_row && is_reported && simulation.step_in_chain().is_some()))
}

/// Does the same as [`materialized`], also if the random faults wait for their fact, or for the setup.
pub(crate) fn explicit<E: Engine<Turn>>(engine: Rc<E>, header: &Header) -> Result<Plan, Abort> {
    if header.plan.scenario.faults.once.is_none() && header.plan.scenario.setup_machine().is_none() {
        return Ok(materialized(&header.plan));
    }
    let mut simulation = Simulation::start(engine, header, Keep::Nothing)?;
    while simulation.faults_began().is_none() && simulation.step(|_| ())? {}
    Ok(materialized_after(&header.plan, simulation.faults_began().unwrap_or(header.plan.scenario.duration.0)))
}

/// Does the same as [`materialized`] for random faults that began with a delay.
fn materialized_after(plan: &Plan, delay: Micros) -> Plan {
    let mut scenario = swarm::mix(&plan.scenario, plan.seed);
    let clock = std::mem::take(&mut scenario.clock);
    for mut step in faults::draw(&scenario, plan.seed) {
        if let When::At(at) = &mut step.when {
            at.0 += delay;
            if delay > 0 && *at >= scenario.duration {
                continue;
            }
        }
        scenario.step.push(step);
    }
    scenario.step.extend(plan.interventions.iter().cloned());
    scenario.clock = clock;
    scenario.expect = None;
    for step in &mut scenario.step {
        if let Act::Request(_, ask, _) = &mut step.act {
            ask.answer = None;
        }
    }
    // The large step `replace` reads this key.
    let unsafe_replace = scenario.faults.unsafe_replace && scenario.has_large_steps();
    let Faults { from, until, core, sites, budget, .. } = scenario.faults;
    // Failpoints and `admin` keep their window, which no longer waits for a fact.
    let later = if scenario.setup.is_some() { 0 } else { delay };
    let (from, until) = (Span(from.0 + later), Span(if until.0 == 0 { 0 } else { until.0 + later }));
    scenario.faults = Faults { from, until, core, sites, budget, unsafe_replace, ..Faults::default() };
    Plan { scenario, seed: plan.seed, interventions: Vec::new() }
}

/// The time after the best violation at which a trial of programs gives up.
const PATIENCE: Micros = 2_000_000;

impl<E: Engine<Turn>> Shrinker<'_, '_, E> {
    fn run(&mut self) -> Result<(), Abort> {
        if crate::steps::is_row(self.scenario()) {
            return self.reduce_row();
        }
        self.end_early()?;
        self.remove_parts()?;
        self.simplify()?;
        self.reduce()?;
        self.shorten()?;
        self.reduce_with_other_seeds()?;
        if self.ask()? {
            self.remove_parts()?;
            self.reduce()?;
            self.shorten()?;
            self.reduce_with_other_seeds()?;
        }
        self.round()?;
        // In a run of programs, a step is often needed only for its timing, which has changed.
        if self.scenario().has_programs() { self.remove_steps(|_, _| false) } else { Ok(()) }
    }

    /// Returns the best plan. A search that has kept the harm still reports the wrong step, because that is the bug.
    fn into_result(mut self) -> Result<Shrunk, Abort> {
        if self.wanted.harm.take().is_some() {
            let header = Header { plan: self.best.plan.clone(), ..self.header.clone() };
            if let Some(wrong_step) = find(self.engine, &header, &self.wanted, &|| false)? {
                self.best.property = wrong_step.property.to_string();
                self.best.what = wrong_step.to_string();
            }
        }
        Ok(self.best)
    }

    fn scenario(&self) -> &Scenario {
        &self.best.plan.scenario
    }

    /// Keeps the first plan that is valid and violates the property, while the reference does not. Returns its number. The engine has
    /// the guests in the order of the original plan, so a plan that needs another order is not valid.
    fn first_failing(&mut self, plans: &mut dyn Iterator<Item = (usize, Plan)>) -> Result<Option<usize>, Abort> {
        let Self { header, trials, best, at, latest, progress, ends, has_reference, .. } = self;
        let guests = header.plan.scenario.guests();
        let until = header.plan.scenario.has_programs().then_some(*at + PATIENCE);
        let wanted = Wanted { until, ..self.wanted.clone() };
        let plans = plans.take_while(|_| !ends.load(Ordering::Relaxed));
        let valid =
            plans.filter(|(_, plan)| guests.starts_with(&plan.scenario.guests()) && plan.scenario.check().is_ok());
        let all =
            valid.map(|(number, plan)| Trial { number, plan, wanted: wanted.clone(), has_reference: *has_reference });
        let found = trials.run(all, |(Trial { number, plan, .. }, found)| {
            best.runs += 1;
            let is_late = |found: &Result<Breach, Abort>| found.as_ref().is_ok_and(|violation| violation.at > *latest);
            let found = found.transpose().filter(|found| !is_late(found)).map(|found| {
                let violation = found?;
                (best.plan, best.what, *at) = (plan, violation.to_string(), violation.at);
                Ok(number)
            });
            progress(best, matches!(found, Some(Ok(_))));
            found.map_or(ControlFlow::Continue(()), ControlFlow::Break)
        });
        if ends.load(Ordering::Relaxed) { Ok(found.and_then(Result::ok)) } else { found.transpose() }
    }

    /// Keeps the first of some numbered changes with which the plan still violates the property, and returns its number.
    fn try_each(&mut self, count: usize, change: &dyn Fn(usize, &mut Scenario)) -> Result<Option<usize>, Abort> {
        let (best, other_seeds) = (&self.best.plan.clone(), self.other_seeds);
        let changed = (0..count).map(|number| {
            let mut plan = best.clone();
            change(number, &mut plan.scenario);
            (number, plan)
        });
        let seeds = iter::once(best.seed).chain((0..).filter(|seed| *seed != best.seed).take(other_seeds));
        let with_seeds =
            |(number, plan): (usize, Plan)| seeds.clone().map(move |seed| (number, Plan { seed, ..plan.clone() }));
        self.first_failing(&mut changed.filter(|(_, plan)| plan != best).flat_map(with_seeds))
    }

    /// Does the same for a change with one of some values. Returns whether it has kept one.
    fn try_with<T: Copy>(&mut self, values: &[T], change: impl Fn(&mut Scenario, T)) -> Result<bool, Abort> {
        Ok(self.try_each(values.len(), &|number, scenario| change(scenario, values[number]))?.is_some())
    }

    /// Ends the run soon after the violation, if the violation stays.
    fn end_early(&mut self) -> Result<bool, Abort> {
        let at = self.at;
        self.try_with(&[1_000, 100_000, 1_000_000], |scenario, slack| {
            let ends = Span((at + slack).next_multiple_of(1_000));
            scenario.duration = scenario.duration.min(ends);
            scenario.faults.from = scenario.faults.from.min(ends);
            scenario.faults.until = scenario.faults.until.min(ends);
            scenario.step.retain(|step| !matches!(step.when, When::At(at) if at >= ends));
        })
    }

    /// Removes steps and simplifies the scenario in turn, because each can make more of the other possible.
    fn reduce(&mut self) -> Result<(), Abort> {
        loop {
            self.remove_steps(|_, _| false)?;
            if !self.simplify()? {
                return Ok(());
            }
        }
    }

    /// Removes steps, in parts that become smaller until `is_enough` says so for the number of all steps, and the length of a part.
    fn remove_steps(&mut self, is_enough: impl Fn(usize, usize) -> bool) -> Result<(), Abort> {
        minimize(&mut large::numbered(self.scenario()), |steps, gaps| {
            let remove =
                |number, scenario: &mut Scenario| scenario.step = large::renumbered(without(steps, &gaps[number]));
            let ends = gaps.first().is_some_and(|gap| is_enough(steps.len(), gap.len()));
            if ends { Ok(None) } else { self.try_each(gaps.len(), &remove) }
        })
    }

    /// Reduces the plan further with other seeds, if many steps are left.
    fn reduce_with_other_seeds(&mut self) -> Result<(), Abort> {
        if self.best.len() <= FEW {
            return Ok(());
        }
        self.with_other_seeds(OTHER_SEEDS, Self::reduce)?;
        self.shorten()
    }

    /// Runs a part of the search that tries each change with `count` more seeds.
    fn with_other_seeds<T>(&mut self, count: usize, search: impl FnOnce(&mut Self) -> T) -> T {
        self.other_seeds = count;
        let result = search(self);
        self.other_seeds = 0;
        result
    }

    /// Simplifies everything except the steps, one value at a time. Returns whether anything changed.
    fn simplify(&mut self) -> Result<bool, Abort> {
        self.simplify_with(&simplify::changes(self.scenario()))
    }

    fn simplify_with(&mut self, mut changes: &[simplify::Change]) -> Result<bool, Abort> {
        let mut any = false;
        while let Some(number) = self.try_each(changes.len(), &|number, scenario| changes[number](scenario))? {
            (changes, any) = (&changes[number..], true);
        }
        Ok(any)
    }

    /// Replaces random requests with steps. Returns whether the violation stays.
    fn ask(&mut self) -> Result<bool, Abort> {
        if self.ends.load(Ordering::Relaxed) {
            return Ok(false);
        }
        if self.scenario().has_programs() {
            return self.send();
        }
        let header = Header { plan: self.best.plan.clone(), ..self.header.clone() };
        let explicit = asked::asked(Rc::clone(&self.engine), &header)?;
        self.try_with(explicit.as_ref().as_slice(), Scenario::clone_from)
    }
}

/// Returns some items without a gap.
#[doc(hidden)]
#[must_use]
pub fn without<T: Clone>(items: &[T], gap: &Range<usize>) -> Vec<T> {
    [&items[..gap.start], &items[gap.end..]].concat()
}

/// Removes items, first many at a time and then one by one, until every item is needed. `first` gets the items and some gaps. It returns
/// the number of the first gap [without] which the failure stays.
#[doc(hidden)]
pub fn minimize<T: Clone, E>(
    items: &mut Vec<T>,
    mut first: impl FnMut(&[T], &[Range<usize>]) -> Result<Option<usize>, E>,
) -> Result<(), E> {
    let mut chunk = items.len().div_ceil(2);
    while chunk > 0 {
        let gaps = Vec::from_iter((1..=items.len()).rev().step_by(chunk).map(|end| end.saturating_sub(chunk)..end));
        let (mut gaps, before) = (gaps.as_slice(), items.len());
        while let Some(number) = first(items, gaps)? {
            items.drain(gaps[number].clone());
            gaps = &gaps[number + 1..];
        }
        if chunk > 1 || items.len() == before {
            chunk /= 2;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_the_needed_items_stay() {
        for needed in [&[][..], &[0], &[999], &[3, 500, 501]] {
            let (mut items, mut runs): (Vec<u32>, _) = ((0..1000).collect(), 0);
            let fails = |list: &[u32], gaps: &[std::ops::Range<usize>]| {
                Ok::<_, ()>(gaps.iter().position(|gap| {
                    runs += 1;
                    needed.iter().all(|item| super::without(list, gap).contains(item))
                }))
            };
            super::minimize(&mut items, fails).unwrap();
            assert!(items == needed && runs < 100, "{items:?} after {runs} runs");
        }
    }
}
