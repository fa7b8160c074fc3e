//! Shrinking reduces a failing run, and keeps its violation.
//!
//! [`shrink`] first replaces random faults with steps. Then it simplifies the plan:
//!
//! - It ends the run right after the violation.
//! - It removes steps: first half of them, then a quarter, and at last single steps. The result is 1-minimal: without
//!   any one of its steps, the violation disappears.
//! - It removes nodes and clients, and makes the network, the disks and the clocks reliable.
//! - It replaces the random requests of clients with steps, and removes those that are not needed.
//!
//! If many steps are left, it also tries each change with other seeds. Busy clients send thousands of messages, and each
//! removed step changes the random delays of all later ones. So even a step without a use can seem necessary.
//!
//! It runs the plan again after each change, and keeps a change only if the run violates the same property. A reference
//! guest can check a broken guest. If the reference passes the original run, it must also pass the result. Otherwise
//! the result would show another problem.

mod asked;
mod simplify;
mod text;
mod times;

pub use text::told;

use crate::hunt::causes::key;
use crate::hunt::settings;
use raftbox_check::programs::PROGRAMS;
use raftbox_check::{Verdict, Violation};
use raftbox_event::Micros;
use raftbox_event::trace::Keep;
use raftbox_event::units::Span;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::step::{Act, Step, When};
use raftbox_scenario::{Faults, Scenario};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::scheduler::{faults, swarm};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use std::iter;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The result of [`shrink`].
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

/// A property with its violation.
type Found = (&'static str, Violation);

/// The state of a search for a smaller plan.
struct Shrinker<'a, E> {
    engine: Rc<E>,
    /// The engine whose guest must not violate the property.
    reference: Option<Rc<E>>,
    header: &'a Header,
    property: &'static str,
    /// The cause that must stay. Programs end for many reasons, which all violate one property.
    cause: Option<String>,
    /// The violation of the best plan.
    what: String,
    runs: u64,
    /// Called after each run with the number of runs and the number of steps in the plan.
    told: &'a mut dyn FnMut(u64, usize),
    /// Ends the search when it is true.
    ends: &'a AtomicBool,
    /// The number of other seeds to try with each change.
    other_seeds: usize,
}

/// The most steps that are few enough for a person. The search does not try other seeds then.
const FEW: usize = 4;
/// The number of other seeds to try with each change.
const OTHER_SEEDS: usize = 8;

/// Returns the header of a smaller plan, whose nodes run the same guests or the first ones of them.
#[must_use]
pub fn shrunk_header(header: &Header, plan: Plan) -> Header {
    let count = if plan.scenario.has_programs() { header.guests.len() } else { plan.scenario.guests().len() };
    Header { guests: header.guests.iter().take(count).cloned().collect(), plan, abi: header.abi }
}

/// Runs a plan until it violates `property`, or any property if that is `None`. Returns the first violation, or the first one with
/// this [cause](key).
fn find<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    plan: &Plan,
    (property, cause): (Option<&str>, Option<&str>),
    ends: &AtomicBool,
) -> Result<Option<Found>, Abort> {
    let header = Header { plan: plan.clone(), ..header.clone() };
    let mut simulation = Simulation::new(Rc::clone(&engine), &header, Keep::Nothing)?;
    while simulation.step(|_| ())? {
        if ends.load(Ordering::Relaxed) {
            return Ok(None);
        }
        // Most checkers report a violation at once, so the run can end here.
        if let Some((name, violation)) = simulation.record().checkers.first_violation()
            && property.is_some_and(|property| property == name)
        {
            return Ok(Some((name, violation.clone())));
        }
    }
    let verdicts = simulation.record().all_verdicts().into_iter();
    let found = verdicts.filter_map(|(name, verdict)| match verdict {
        Verdict::Violated { event, at, what } if cause.is_none_or(|cause| cause == key(name, &what)) => {
            Some((name, Violation { event, at, what }))
        }
        _ => None,
    });
    let found =
        found.filter(|(found, _)| property.is_none_or(|property| property == *found)).min_by_key(|(_, found)| found.at);
    // Nodes that reject their settings never answer, but that is another failure.
    let may_be_refused = found.is_some() && property.is_some() && !plan.scenario.has_programs();
    Ok(if may_be_refused && settings::refused(engine, &header)?.is_some() { None } else { found })
}

/// Shrinks the plan of a header, and keeps the violation of `property`. Without a property, it keeps the first
/// violation. It calls `told` after each run, with the number of runs and the number of steps in the plan.
///
/// # Errors
/// If the plan violates no property, or an engine failed.
pub fn shrink<E: Engine<Turn>>(
    engine: Rc<E>,
    reference: Option<Rc<E>>,
    header: &Header,
    property: Option<&str>,
    told: &mut dyn FnMut(u64, usize),
) -> Result<Shrunk, Failure> {
    Ok(shrink_until(engine, reference, header, property, told, &AtomicBool::new(false))?.expect("nobody ends it"))
}

/// Does the same as [`shrink`], but returns the best result so far as soon as `ends` is true. Returns `None` if there is
/// none yet.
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
    let plan = &header.plan;
    let is_ended = || ends.load(Ordering::Relaxed);
    let Some((property, first)) = find(Rc::clone(&engine), header, plan, (property, None), ends)? else {
        return if is_ended() { Ok(None) } else { Err(Failure::Nothing) };
    };
    let reference = match reference {
        Some(reference) if find(Rc::clone(&reference), header, plan, (Some(property), None), ends)?.is_none() => {
            Some(reference)
        }
        _ => None,
    };
    let asked = asked::requests(Rc::clone(&engine), header)?.len();
    let (cause, what) = ((property == PROGRAMS).then(|| key(property, &first.what)), first.what);
    let mut shrinker =
        Shrinker { engine, reference, header, property, cause, what, runs: 0, told, ends, other_seeds: 0 };
    let mut best = materialized_after(plan, fault_delay(Rc::clone(&shrinker.engine), header)?);
    let before = best.scenario.step.len() + asked;
    if !shrinker.fails(&best)? {
        if is_ended() {
            return Ok(None);
        }
        // The violation depends on the order of simultaneous events, so the faults stay random.
        best = plan.clone();
    }
    let at = shrinker.find(&best)?.map_or(first.at, |(_, found)| found.at);
    shrinker.end_at(&mut best, at)?;
    shrinker.simplify(&mut best)?;
    shrinker.reduce(&mut best)?;
    shrinker.shorten(&mut best)?;
    shrinker.reduce_with_other_seeds(&mut best)?;
    if shrinker.ask(&mut best)? {
        shrinker.reduce(&mut best)?;
        shrinker.shorten(&mut best)?;
        shrinker.reduce_with_other_seeds(&mut best)?;
    }
    shrinker.round(&mut best)?;
    let what = match shrinker.find(&best)? {
        Some((_, last)) => last.what,
        None if is_ended() => shrinker.what,
        None => return Err(Failure::Nothing),
    };
    Ok(Some(Shrunk { plan: best, property: property.to_owned(), what, before, runs: shrinker.runs }))
}

/// Returns the plan with all random faults and interventions as steps of its scenario. The run stays the same, unless
/// two of these steps have the same time. The initial clocks stay as they are. The expectations are removed, because a
/// smaller run need not meet them.
#[must_use]
pub fn materialized(plan: &Plan) -> Plan {
    materialized_after(plan, 0)
}

/// Returns the time for which the random faults of a run wait for their fact, or for the setup.
fn fault_delay<E: Engine<Turn>>(engine: Rc<E>, header: &Header) -> Result<Micros, Abort> {
    if header.plan.scenario.faults.once.is_none() && header.plan.scenario.setup_machine().is_none() {
        return Ok(0);
    }
    let mut simulation = Simulation::new(engine, header, Keep::Nothing)?;
    while simulation.faults_began().is_none() && simulation.step(|_| ())? {}
    Ok(simulation.faults_began().unwrap_or(header.plan.scenario.duration.0))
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
    let Faults { from, until, core, sites, budget, .. } = scenario.faults;
    scenario.faults = Faults { from, until, core, sites, budget, ..Faults::default() };
    let mut added = scenario.added();
    added.faults = raftbox_scenario::AddedFaults::default();
    scenario.set_added(&added);
    Plan { scenario, seed: plan.seed, interventions: Vec::new() }
}

impl<E: Engine<Turn>> Shrinker<'_, E> {
    fn find(&mut self, plan: &Plan) -> Result<Option<Found>, Abort> {
        self.runs += 1;
        let found =
            find(Rc::clone(&self.engine), self.header, plan, (Some(self.property), self.cause.as_deref()), self.ends)?;
        (self.told)(self.runs, plan.scenario.step.len());
        Ok(found)
    }

    /// Whether the plan is valid and violates the property, and the reference does not violate it. The engine has the guests
    /// in the order of the original plan, so a plan that needs another order is not valid.
    fn fails(&mut self, plan: &Plan) -> Result<bool, Abort> {
        let has_guests = self.header.plan.scenario.guests().starts_with(&plan.scenario.guests());
        if self.is_ended() || !has_guests || plan.scenario.check().is_err() {
            return Ok(false);
        }
        let Some(found) = self.find(plan)? else { return Ok(false) };
        if let Some(reference) = &self.reference {
            let violates =
                find(Rc::clone(reference), self.header, plan, (Some(self.property), None), self.ends)?.is_some();
            if violates || self.is_ended() {
                return Ok(false);
            }
        }
        self.what = found.1.what;
        Ok(true)
    }

    fn is_ended(&self) -> bool {
        self.ends.load(Ordering::Relaxed)
    }

    /// Keeps a change if the plan still violates the property.
    fn try_out(&mut self, best: &mut Plan, change: impl FnOnce(&mut Scenario)) -> Result<bool, Abort> {
        let mut changed = best.clone();
        change(&mut changed.scenario);
        if changed == *best {
            return Ok(false);
        }
        let own = best.seed;
        let others = (0..).filter(|seed| *seed != own).take(self.other_seeds);
        for seed in iter::once(own).chain(others) {
            changed.seed = seed;
            if self.fails(&changed)? {
                *best = changed;
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Ends the run soon after the violation, if the violation stays.
    fn end_at(&mut self, best: &mut Plan, at: u64) -> Result<(), Abort> {
        for slack in [1_000, 100_000, 1_000_000] {
            let ends = Span((at + slack).next_multiple_of(1_000));
            let end = |scenario: &mut Scenario| {
                scenario.duration = scenario.duration.min(ends);
                scenario.faults.until = scenario.faults.until.min(ends);
                let before = |step: &Step| !matches!(step.when, When::At(at) if at >= ends);
                scenario.step.retain(before);
            };
            if self.try_out(best, end)? {
                break;
            }
        }
        Ok(())
    }

    /// Removes steps and simplifies the scenario in turn, because each can make more of the other possible.
    fn reduce(&mut self, best: &mut Plan) -> Result<(), Abort> {
        loop {
            self.steps(best)?;
            if !self.simplify(best)? {
                return Ok(());
            }
        }
    }

    /// Reduces the plan further with other seeds, if many steps are left.
    fn reduce_with_other_seeds(&mut self, best: &mut Plan) -> Result<(), Abort> {
        if best.scenario.step.len() <= FEW {
            return Ok(());
        }
        self.other_seeds = OTHER_SEEDS;
        self.reduce(best)?;
        self.other_seeds = 0;
        self.shorten(best)
    }

    /// Simplifies everything except the steps, one value at a time. Returns whether anything changed.
    fn simplify(&mut self, best: &mut Plan) -> Result<bool, Abort> {
        let mut any = false;
        for change in simplify::changes(&best.scenario) {
            while self.try_out(best, &change)? {
                any = true;
            }
        }
        Ok(any)
    }

    /// Replaces random requests with steps. Returns whether the violation stays.
    fn ask(&mut self, best: &mut Plan) -> Result<bool, Abort> {
        if self.is_ended() {
            return Ok(false);
        }
        let header = Header { plan: best.clone(), ..self.header.clone() };
        match asked::asked(Rc::clone(&self.engine), &header)? {
            Some(explicit) => self.try_out(best, |scenario| *scenario = explicit),
            None => Ok(false),
        }
    }

    /// Removes steps until every step is needed.
    fn steps(&mut self, best: &mut Plan) -> Result<(), Abort> {
        let mut steps = best.scenario.step.clone();
        minimize(&mut steps, |fewer| self.try_out(best, |scenario| scenario.step = fewer.to_vec()))
    }
}

/// Removes items, first many at a time and then one by one, until every item is needed. `fails` says whether the failure
/// stays with fewer items.
#[doc(hidden)]
pub fn minimize<T: Clone, E>(items: &mut Vec<T>, mut fails: impl FnMut(&[T]) -> Result<bool, E>) -> Result<(), E> {
    let mut chunk = items.len().div_ceil(2);
    while chunk > 0 {
        let (mut place, mut any) = (items.len(), false);
        while place > 0 {
            let from = place.saturating_sub(chunk);
            let fewer = [&items[..from], &items[place..]].concat();
            if fails(&fewer)? {
                (*items, any) = (fewer, true);
            }
            place = from;
        }
        if chunk > 1 {
            chunk /= 2;
        } else if !any {
            chunk = 0;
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
            let fails = |list: &[u32]| {
                runs += 1;
                Ok::<_, ()>(needed.iter().all(|item| list.contains(item)))
            };
            super::minimize(&mut items, fails).unwrap();
            assert!(items == needed && runs < 100, "{items:?} after {runs} runs");
        }
    }
}
