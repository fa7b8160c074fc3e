//! Shrinking reduces a failing run, and keeps its violation. `raftbox shrink` and `--shrink` call it.
//!
//! A *plan* is a scenario with a seed, and a *step* is one scripted action in it, such as a crash. A *trial* runs a
//! changed plan. The shrinker keeps the change only if the trial violates the same property, and no later than the
//! original run. Several threads run the next trials at once.
//!
//! [`shrink_until`] first replaces random faults with steps. Then it simplifies the plan:
//!
//! - It ends the run right after the violation.
//! - It removes steps: first half of them, then a quarter, and at last single steps. The result is 1-minimal: without
//!   any one of its steps, the violation disappears.
//! - It removes nodes and clients, and makes the network, the disks and the clocks reliable.
//! - It replaces the random requests of clients with steps, and removes those that are not needed.
//!
//! If many steps are left, it also tries each change with other seeds. Busy clients send thousands of messages, and
//! each removed step changes the random delays of all later ones. So even an irrelevant step can seem necessary.
//!
//! A *large step* is a whole exchange, such as "S2 wins an election". A *walk* draws large steps at random. It becomes
//! a *row*, the explicit list of them. A *wrong step* breaks a rule of Raft. If the wrong step of a row leads to
//! *harm*, such as the loss of an entry, the result keeps both.
//!
//! A *reference* is a correct guest that checks a broken one. If the reference passes the original run, it must also
//! pass the result. Otherwise the result would show another problem.
//!
//! | file | contents |
//! |---|---|
//! | `trial` | runs a plan, and looks for the violation |
//! | `materialize`, `asked` | turn random faults and random requests into steps |
//! | `delta_debugging` | removes the unneeded items of a list |
//! | `simplify`, `times` | simpler settings, and simpler times |
//! | `large`, `programs` | the changes for rows, and for clusters of programs |
//! | `text` | writes the result as a scenario file |

mod asked;
mod delta_debugging;
mod large;
mod materialize;
mod programs;
mod simplify;
#[cfg(not(target_family = "wasm"))]
mod text;
mod times;
mod trial;

pub use delta_debugging::{minimize, without};
pub(crate) use materialize::materialize_run;
pub use materialize::materialized;
#[cfg(not(target_family = "wasm"))]
pub use text::told;
#[cfg(not(target_family = "wasm"))]
pub(crate) use trial::TrialEnd;
pub(crate) use trial::{GRACE_PERIOD, WantedViolation, find_violation};

use crate::steps::wrong_step_and_harm;
use crate::trials::{Trials, on_threads};
use raftbox_event::trace::Keep;
use raftbox_event::units::Span;
use raftbox_event::{EventNumber, Micros};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::step::{Step, When};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use std::cell::Cell;
use std::iter;
use std::ops::ControlFlow;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
use times::{MILLISECOND, SECOND};
use trial::{Trial, TrialResult, create_runner};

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
        // A client's first operation only opens its session, so 1 means no random requests.
        self.plan.scenario.clients.operations != 1
    }

    /// Whether the result is a row of large steps.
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
pub enum ShrinkError {
    /// The run violates no property.
    #[error("the run violates no property")]
    Nothing,
    /// The engine failed.
    #[error(transparent)]
    Aborted(#[from] Abort),
}

/// Gets the best result so far after each trial. The flag says whether this trial has improved it.
pub type Progress<'a> = &'a mut dyn FnMut(&Shrunk, bool);

/// The engine of a thread, and that of the reference guest, if there is one.
pub type Engines<E> = (Rc<E>, Option<Rc<E>>);

/// The state of a search for a smaller plan.
struct Shrinker<'a, 'b, E> {
    /// The engine of this thread.
    engine: Rc<E>,
    trials: &'a mut Trials<'b, Trial, TrialResult>,
    /// The original plan, with its guests.
    header: &'a Header,
    wanted: WantedViolation,
    /// Whether a reference has passed the original run, and so must pass each trial.
    reference_must_pass: bool,
    /// The smallest failing plan so far. Each change starts from it.
    best: Shrunk,
    best_violation_at: Micros,
    /// The time of the violation in the original run. A trial that fails later is rejected.
    original_violation_at: Micros,
    progress: Progress<'a>,
    /// Ends the search when it is true.
    interrupted: &'a AtomicBool,
    /// The number of other seeds to try with each change.
    other_seeds: usize,
}

/// A result with at most this number of steps is short enough to read, so the search does not try other seeds.
const READABLE_STEPS_MAX: usize = 4;
/// The number of other seeds to try with each change.
const OTHER_SEEDS: usize = 8;

/// Returns the header of a smaller plan, with only those guests of `header` that the plan still uses. These are always
/// the first ones.
#[must_use]
pub fn shrunk_header(header: &Header, plan: Plan) -> Header {
    let count = if plan.scenario.has_programs() { header.guests.len() } else { plan.scenario.guests().len() };
    Header { guests: header.guests.iter().take(count).cloned().collect(), plan, abi: header.abi }
}

/// Shrinks the plan of a header, and keeps the violation of `property`. Without a property, it keeps the first
/// violation. It calls `report_progress` after each run, with the number of runs and the number of steps in the plan.
/// As soon as `interrupted` is true, it returns the best result so far, or `None` if there is none yet.
///
/// # Errors
/// If the plan violates no property, or an engine failed.
pub fn shrink_until<E: Engine<Turn>>(
    engine: Rc<E>,
    reference: Option<Rc<E>>,
    header: &Header,
    property: Option<&str>,
    report_progress: &mut dyn FnMut(u64, usize),
    interrupted: &AtomicBool,
) -> Result<Option<Shrunk>, ShrinkError> {
    let engines = (engine, reference);
    let trials = &mut Trials::Here(create_runner(Ok(engines.clone()), header, interrupted));
    let progress = &mut |best: &Shrunk, _| report_progress(best.runs, best.len());
    shrink_with(engines, trials, header, property, progress, interrupted)
}

/// Does the same as [`shrink_until`] on several threads.
///
/// # Errors
/// If the plan violates no property, or an engine failed.
pub fn shrink_on<E: Engine<Turn> + 'static>(
    threads: usize,
    engines: &(dyn Fn() -> Result<Engines<E>, Abort> + Sync),
    header: &Header,
    property: Option<&str>,
    progress: Progress<'_>,
    interrupted: &AtomicBool,
) -> Result<Option<Shrunk>, ShrinkError> {
    let start_thread = || create_runner(engines(), header, interrupted);
    on_threads(threads, &start_thread, |trials| {
        shrink_with(engines()?, trials, header, property, progress, interrupted)
    })
}

/// Like [`shrink_until`], but tries only the allowed plans, and stops when its trials have processed `causes_max`
/// *causes*: inputs of the simulation, such as a delivery or a timer. That limit needs neither a clock nor a second
/// thread, so it also works in a browser.
///
/// # Errors
/// If the plan violates no property, or an engine failed.
pub fn shrink_within<E: Engine<Turn>>(
    engine: &Rc<E>,
    header: &Header,
    property: &str,
    is_allowed: &dyn Fn(&Plan) -> bool,
    causes_max: u64,
    progress: Progress<'_>,
) -> Result<Option<Shrunk>, ShrinkError> {
    // After each cause, a trial calls a function to ask whether it should stop. `count_cause` is that function, so it
    // sees all causes. It ends the search through `is_exhausted`.
    let is_exhausted = AtomicBool::new(false);
    let causes = Cell::new(0);
    let count_cause = || {
        causes.set(causes.get() + 1);
        is_exhausted.store(causes.get() > causes_max, Ordering::Relaxed);
        false
    };

    let engines = (Rc::clone(engine), None);
    let mut run = create_runner(Ok(engines.clone()), header, &is_exhausted);
    let mut trials = Trials::Here(Box::new(|trial: Trial, _| {
        if is_allowed(&trial.plan) { run(trial, &count_cause) } else { TrialResult { trial, violation: Ok(None) } }
    }));
    shrink_with(engines, &mut trials, header, Some(property), progress, &is_exhausted)
}

/// Finds the violation to keep in the original run, and then shrinks the plan.
fn shrink_with<E: Engine<Turn>>(
    (engine, reference): Engines<E>,
    trials: &mut Trials<'_, Trial, TrialResult>,
    header: &Header,
    property: Option<&str>,
    progress: Progress<'_>,
    interrupted: &AtomicBool,
) -> Result<Option<Shrunk>, ShrinkError> {
    let scenario = &header.plan.scenario;
    let is_interrupted = || interrupted.load(Ordering::Relaxed);
    let find_in_original =
        |engine: &Rc<E>, wanted: &WantedViolation| find_violation(Rc::clone(engine), header, wanted, &is_interrupted);

    // A failure that the scenario accepts as known is shrunk only if the user names its property.
    let known = if property.is_none() { scenario.known.clone() } else { Vec::new() };
    let requested = WantedViolation { property: property.map(str::to_owned), known, ..WantedViolation::default() };
    let Some(violation) = find_in_original(&engine, &requested)? else {
        return if is_interrupted() { Ok(None) } else { Err(ShrinkError::Nothing) };
    };
    let mut walk = record_walk(Rc::clone(&engine), header, violation.event)?;

    // If the original run keeps the property's assumptions, such as honest disks, each trial must keep them too.
    // `violation` may not say whether it does, so a second run finds that out.
    let strict =
        WantedViolation { keeps_assumptions: true, known: requested.known, ..WantedViolation::like(&violation) };
    let keeps_assumptions = scenario.has_large_steps() && find_in_original(&engine, &strict)?.is_some();
    let mut wanted = WantedViolation { is_within_row: walk.fails_within_row, keeps_assumptions, ..strict };
    let reference_must_pass = match reference {
        Some(reference) => find_in_original(&reference, &wanted)?.is_none(),
        None => false,
    };

    // To keep the harm of a wrong step, the row must go on up to that harm.
    let mut goal = violation;
    if wanted.is_within_row
        && let Some([_, harm]) = wrong_step_and_harm(Rc::clone(&engine), header)?
        && wanted.allows_caveats_of(&harm)
    {
        walk = record_walk(Rc::clone(&engine), header, harm.event)?;
        wanted.harm = Some(harm.property.to_string());
        goal = harm;
    }

    // Replace the random faults with steps. The steps of the walk directly follow the scenario's own.
    let has_requests = !scenario.has_programs() && !scenario.has_large_steps();
    let request_count = if has_requests { asked::requests(Rc::clone(&engine), header)?.len() } else { 0 };
    let mut explicit_plan = materialize_run(Rc::clone(&engine), header)?;
    let own_step_count = scenario.step.len();
    explicit_plan.scenario.step.splice(own_step_count..own_step_count, walk.steps);

    let best = Shrunk {
        plan: header.plan.clone(),
        property: goal.property.to_string(),
        what: goal.to_string(),
        before: explicit_plan.scenario.step.len() + request_count,
        runs: 0,
    };
    let mut shrinker = Shrinker {
        engine,
        trials,
        header,
        wanted,
        reference_must_pass,
        best,
        best_violation_at: goal.at,
        original_violation_at: goal.at,
        progress,
        interrupted,
        other_seeds: 0,
    };

    // Even the explicit plan needs a trial. If the violation depends on the order of simultaneous events, the faults
    // stay random.
    shrinker.keep_first_failing(&mut iter::once(explicit_plan).enumerate())?;
    match shrinker.run() {
        // An interrupt aborts a running program. That abort is no error.
        Err(abort) if !is_interrupted() => Err(abort.into()),
        _ => Ok(Some(shrinker.into_result()?)),
    }
}

/// The random large steps of a run, up to a violation.
#[derive(Default)]
struct RecordedWalk {
    steps: Vec<Step>,
    /// Whether all steps form a row, and the violation is the run's first one and happens during one of them.
    fails_within_row: bool,
}

fn record_walk<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    violation_event: EventNumber,
) -> Result<RecordedWalk, Abort> {
    if !header.plan.scenario.has_large_steps() {
        return Ok(RecordedWalk::default());
    }

    let mut simulation = Simulation::start(engine, header, Keep::Nothing)?;
    while simulation.record().trace.events() <= violation_event.get() && simulation.step(|_| ())? {}

    let is_first = simulation.record().checkers.first_breach().is_some_and(|first| first.event == violation_event);
    let is_row = header.plan.scenario.step.iter().all(Step::follows_at_once);
    let is_step_running = simulation.step_in_chain().is_some();
    Ok(RecordedWalk {
        steps: simulation.walked_steps().to_vec(),
        fails_within_row: is_row && is_first && is_step_running,
    })
}

impl<E: Engine<Turn>> Shrinker<'_, '_, E> {
    /// Runs all passes. Each one leaves its result in `best`.
    fn run(&mut self) -> Result<(), Abort> {
        if crate::steps::is_row(self.scenario()) {
            return self.reduce_row();
        }

        // Shrink the faults, while the clients stay random. An early end makes all later trials cheaper.
        self.end_soon_after_violation()?;
        self.remove_chunks_for_programs()?;
        self.simplify_settings()?;
        self.reduce()?;
        self.shorten_times()?;
        self.reduce_with_other_seeds()?;

        // Do the same for the requests.
        if self.materialize_requests()? {
            self.remove_chunks_for_programs()?;
            self.reduce()?;
            self.shorten_times()?;
            self.reduce_with_other_seeds()?;
        }

        self.round_times()?;
        // In a run of programs, a step is often needed only for its timing, which has changed.
        if self.scenario().has_programs() {
            self.remove_steps()?;
        }
        Ok(())
    }

    /// Returns the best plan. A search that has kept the harm still reports the wrong step, because that is the bug.
    fn into_result(mut self) -> Result<Shrunk, Abort> {
        if self.wanted.harm.take().is_some() {
            let header = self.best_header();
            let never_interrupted = || false;
            if let Some(wrong_step) = find_violation(self.engine, &header, &self.wanted, &never_interrupted)? {
                self.best.property = wrong_step.property.to_string();
                self.best.what = wrong_step.to_string();
            }
        }
        Ok(self.best)
    }

    /// Returns the scenario of the best plan so far.
    fn scenario(&self) -> &Scenario {
        &self.best.plan.scenario
    }

    fn best_header(&self) -> Header {
        Header { plan: self.best.plan.clone(), ..self.header.clone() }
    }

    /// Runs candidates, each with the index of its change, until one shows the violation. That one becomes the best
    /// plan, and its index is returned.
    fn keep_first_failing(
        &mut self,
        candidates: &mut dyn Iterator<Item = (usize, Plan)>,
    ) -> Result<Option<usize>, Abort> {
        let original = &self.header.plan.scenario;
        let is_interrupted = || self.interrupted.load(Ordering::Relaxed);

        // Programs are slow, so their trials give up soon after the time of the violation.
        let deadline = if original.has_programs() { Some(self.best_violation_at + GRACE_PERIOD) } else { None };
        let wanted = WantedViolation { deadline, ..self.wanted.clone() };

        // The engine has the guests in the order of the original plan, so a plan that needs another order cannot run.
        let guests = original.guests();
        let can_run = |plan: &Plan| guests.starts_with(&plan.scenario.guests()) && plan.scenario.check().is_ok();
        let reference_must_pass = self.reference_must_pass;
        let trials = candidates
            .take_while(|_| !is_interrupted())
            .filter(|(_, plan)| can_run(plan))
            .map(|(change_index, plan)| Trial { change_index, plan, wanted: wanted.clone(), reference_must_pass });

        // Results arrive in the order of the candidates, so the number of threads does not affect the choice.
        let kept = self.trials.run(trials, |TrialResult { trial, violation }| {
            self.best.runs += 1;
            let decision = match violation {
                Ok(Some(violation)) if violation.at <= self.original_violation_at => {
                    self.best.plan = trial.plan;
                    self.best.what = violation.to_string();
                    self.best_violation_at = violation.at;
                    ControlFlow::Break(Ok(trial.change_index))
                }
                Ok(_) => ControlFlow::Continue(()),
                Err(abort) => ControlFlow::Break(Err(abort)),
            };
            let has_improved = matches!(decision, ControlFlow::Break(Ok(_)));
            (self.progress)(&self.best, has_improved);
            decision
        });

        match kept.transpose() {
            Err(_) if is_interrupted() => Ok(None),
            result => result,
        }
    }

    /// Tries the changes `0..count`, each one alone. Keeps the first that leaves the violation, and returns its index.
    fn try_changes(&mut self, count: usize, change: &dyn Fn(usize, &mut Scenario)) -> Result<Option<usize>, Abort> {
        let base = self.best.plan.clone();
        let changed_plans = (0..count).filter_map(|index| {
            let mut plan = base.clone();
            change(index, &mut plan.scenario);
            // A change without an effect would always succeed, and the passes would never end.
            if plan == base { None } else { Some((index, plan)) }
        });

        let other_seeds = (0..).filter(|seed| *seed != base.seed).take(self.other_seeds);
        let seeds = iter::once(base.seed).chain(other_seeds);
        let mut candidates = changed_plans
            .flat_map(|(index, plan)| seeds.clone().map(move |seed| (index, Plan { seed, ..plan.clone() })));
        self.keep_first_failing(&mut candidates)
    }

    /// Tries one change. Returns whether it was kept.
    fn try_change(&mut self, change: &dyn Fn(&mut Scenario)) -> Result<bool, Abort> {
        Ok(self.try_changes(1, &|_, scenario| change(scenario))?.is_some())
    }

    /// Tries a change with one value after the other. Returns whether one was kept.
    fn try_values<T: Copy>(&mut self, values: &[T], change: impl Fn(&mut Scenario, T)) -> Result<bool, Abort> {
        Ok(self.try_changes(values.len(), &|index, scenario| change(scenario, values[index]))?.is_some())
    }

    fn end_soon_after_violation(&mut self) -> Result<bool, Abort> {
        let violation_at = self.best_violation_at;
        self.try_values(&[MILLISECOND, 100 * MILLISECOND, SECOND], |scenario, slack| {
            let end = Span((violation_at + slack).next_multiple_of(MILLISECOND));
            scenario.duration = scenario.duration.min(end);
            scenario.faults.from = scenario.faults.from.min(end);
            scenario.faults.until = scenario.faults.until.min(end);
            scenario.step.retain(|step| !matches!(step.when, When::At(at) if at >= end));
        })
    }

    /// Removes steps and simplifies the settings in turn, because each can make more of the other possible.
    fn reduce(&mut self) -> Result<(), Abort> {
        loop {
            self.remove_steps()?;
            if !self.simplify_settings()? {
                return Ok(());
            }
        }
    }

    /// Removes steps until the violation needs each remaining one.
    fn remove_steps(&mut self) -> Result<(), Abort> {
        self.remove_steps_until(|_step_count, _chunk_size| false)
    }

    /// Removes steps in ever smaller chunks. `is_enough` gets the number of steps and the size of the next chunk, and
    /// can end the pass over the chunks of that size.
    fn remove_steps_until(&mut self, is_enough: impl Fn(usize, usize) -> bool) -> Result<(), Abort> {
        minimize(&mut large::numbered_steps(self.scenario()), |steps, chunks| {
            if chunks.first().is_some_and(|chunk| is_enough(steps.len(), chunk.len())) {
                return Ok(None);
            }
            self.try_changes(chunks.len(), &|index, scenario| {
                scenario.step = large::renumber(without(steps, &chunks[index]));
            })
        })
    }

    /// Reduces the plan further with other seeds, if many steps are left.
    fn reduce_with_other_seeds(&mut self) -> Result<(), Abort> {
        if self.best.len() <= READABLE_STEPS_MAX {
            return Ok(());
        }
        self.with_other_seeds(OTHER_SEEDS, Self::reduce)?;
        self.shorten_times()
    }

    /// Runs a pass that tries each change with `count` more seeds.
    fn with_other_seeds<T>(&mut self, count: usize, pass: impl FnOnce(&mut Self) -> T) -> T {
        self.other_seeds = count;
        let result = pass(self);
        self.other_seeds = 0;
        result
    }

    /// Simplifies everything except the steps, one value at a time. Returns whether anything changed.
    fn simplify_settings(&mut self) -> Result<bool, Abort> {
        self.apply_simplifications(&simplify::changes(self.scenario()))
    }

    /// Keeps each change that leaves the violation. Returns whether there was one.
    fn apply_simplifications(&mut self, mut changes: &[simplify::Change]) -> Result<bool, Abort> {
        let mut is_simpler = false;
        while let Some(kept) = self.try_changes(changes.len(), &|index, scenario| changes[index](scenario))? {
            // Go on with the same change, because one such as "a node less" can succeed again.
            changes = &changes[kept..];
            is_simpler = true;
        }
        Ok(is_simpler)
    }

    /// Replaces random requests with steps. Returns whether that change was kept.
    fn materialize_requests(&mut self) -> Result<bool, Abort> {
        if self.interrupted.load(Ordering::Relaxed) {
            return Ok(false);
        }
        if self.scenario().has_programs() {
            return self.materialize_admin_requests();
        }

        match asked::scenario_with_requests(Rc::clone(&self.engine), &self.best_header())? {
            Some(explicit) => self.try_change(&|scenario| scenario.clone_from(&explicit)),
            None => Ok(false),
        }
    }
}
