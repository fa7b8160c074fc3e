//! Ends a run of programs soon after a violation that the rest of the run cannot change.
//!
//! Most rules judge a whole run at once, which takes a few percent of its time. So a `Lookout` judges the run so far
//! only when its number of events has doubled, and when a checker reports a violation. If a violation is not yet
//! certain, it looks again after the time of an election, then after twice that time, and so on.
//!
//! ```text
//! event  4,000   no violation
//! event  8,000   a term has fallen at event 7,900, but a write from before that has no result yet
//! event  8,700   an election later: the write has timed out, so the run ends
//! ```
//!
//! All of that depends only on the events, so a seed always ends at the same one. A *shortened* run is the beginning of
//! the whole run of its seed, and has the same first failure.
//!
//! *Guests*, the Raft nodes that are written for raftbox, always run to the end. Their runs are cheap, and their
//! reports follow a wrong step to its harm.

use crate::shrink::WantedViolation;
use raftbox_check::programs::{PROGRAMS, Programs};
use raftbox_check::{Breach, Ruling};
use raftbox_event::Micros;
use raftbox_event::trace::Keep;
use raftbox_scenario::Scenario;
use raftbox_scenario::judgement::{Failure, Known, failures};
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::simulation::{Record, Simulation};
use raftbox_sim::world::turn::Turn;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The number of events at the first look.
const FIRST_LOOK_EVENTS: u64 = 1_000;

/// Chooses the violations that may end a run.
type IsWanted<'a> = &'a dyn Fn(&Breach) -> bool;

/// A violation that lets its run end.
pub(crate) struct CertainViolation {
    /// The earliest wanted violation.
    pub(crate) breach: Breach,
    /// The rulings so far, without the violations that are not certain, and without the undecided properties.
    pub(crate) rulings: Vec<Ruling>,
}

/// Decides after each step of a run whether the run can end.
pub(crate) struct Lookout<'a> {
    scenario: &'a Scenario,
    is_wanted: IsWanted<'a>,
    /// The number of events at the next regular look.
    next_look_events: u64,
    /// Set while a wanted violation is not yet certain.
    retry: Option<Retry>,
    /// The last value of [`Programs::reported_count`].
    reported_count: usize,
}

#[derive(Clone, Copy)]
struct Retry {
    at: Micros,
    delay: Micros,
}

impl<'a> Lookout<'a> {
    pub(crate) fn new(scenario: &'a Scenario, is_wanted: IsWanted<'a>) -> Self {
        Self { scenario, is_wanted, next_look_events: FIRST_LOOK_EVENTS, retry: None, reported_count: 0 }
    }

    /// Returns the reason to end the run after its last step, if there is one.
    pub(crate) fn check(&mut self, record: &Record) -> Option<CertainViolation> {
        if self.take_due(record) { self.look(record) } else { None }
    }

    /// Whether a look is due. If so, it counts as done.
    fn take_due(&mut self, record: &Record) -> bool {
        // The table `[expect]` is about the whole run.
        let Some(programs) = record.checkers.programs().filter(|_| self.scenario.expect.is_none()) else {
            return false;
        };
        let now = record.trace.at();

        // After the faults, too little of the run is left to pay for a regular look.
        if record.trace.events() >= self.next_look_events && now < self.scenario.duration.0 {
            self.next_look_events = 2 * record.trace.events();
            return true;
        }
        match self.retry {
            Some(retry) => now >= retry.at,
            None => self.take_report(programs),
        }
    }

    /// Whether a checker has reported a new violation. A server can exit many times in a known way, which is no news.
    fn take_report(&mut self, programs: &Programs) -> bool {
        let new_count = programs.reported_count() - self.reported_count;
        self.reported_count += new_count;
        if new_count == 0 {
            return false;
        }
        let is_known = |exit: &Breach| self.scenario.known.iter().any(|known| known.is(exit));
        let new_known_exits = programs.exit_failures().iter().rev().take(new_count).filter(|exit| is_known(exit));
        new_known_exits.count() < new_count
    }

    fn look(&mut self, record: &Record) -> Option<CertainViolation> {
        let programs = record.checkers.programs()?;
        let interim = programs.interim();
        let mut rulings = interim.rulings();
        record.add_trap_reasons(&mut rulings);

        let unknown = rulings.iter().filter(|ruling| !Known::accept(&self.scenario.known, ruling));
        let violations = Vec::from_iter(unknown.filter_map(Ruling::breach));
        let wanted = violations.iter().copied().filter(|breach| (self.is_wanted)(breach));
        let Some(first_wanted) = wanted.min_by_key(|breach| breach.event) else {
            self.retry = None;
            return None;
        };

        // An earlier violation must be certain too, or the whole run could have another first failure.
        let is_certain = |breach: &Breach| interim.is_certain(breach);
        let mut so_far = violations.iter().filter(|breach| breach.event <= first_wanted.event);
        let can_end = so_far.all(|breach| is_certain(breach) && !self.may_become_known(breach));
        if !can_end || !interim.is_complete_before(first_wanted) {
            let delay = self.retry.map_or(programs.election_time(), |retry| 2 * retry.delay);
            self.retry = Some(Retry { at: record.trace.at() + delay, delay });
            return None;
        }

        let breach = first_wanted.clone();
        rulings.retain(|ruling| match ruling.breach() {
            Some(_) if Known::accept(&self.scenario.known, ruling) => ruling.breach().is_some_and(is_certain),
            Some(other) => is_certain(other) && !self.may_become_known(other),
            None => ruling.inconclusive().is_none(),
        });
        Some(CertainViolation { breach, rulings })
    }

    /// Whether a table `[[known]]` may match the message that a violation has at the end of the run. Later events can
    /// add remarks to each message but that of an exit.
    fn may_become_known(&self, breach: &Breach) -> bool {
        breach.property != PROGRAMS && self.scenario.known.iter().any(|known| known.property == breach.property)
    }
}

/// Continues a run until a wanted violation is certain, and returns it. Returns `None` if the run has ended first, or
/// was interrupted.
pub(crate) fn run_until_certain<E: Engine<Turn>>(
    simulation: &mut Simulation<E>,
    scenario: &Scenario,
    is_wanted: IsWanted<'_>,
    is_interrupted: &dyn Fn() -> bool,
) -> Result<Option<Breach>, Abort> {
    let mut lookout = Lookout::new(scenario, is_wanted);
    while !is_interrupted() && simulation.step(|_| ())? {
        if let Some(end) = lookout.check(simulation.record()) {
            return Ok(Some(end.breach));
        }
    }
    Ok(None)
}

/// Runs a changed plan, to see whether it still has a violation like `original`, or any if that is `None`.
///
/// Returns only that violation, as soon as it is certain, or else all failures of the whole run. Returns `None` if
/// `interrupted` became true.
///
/// # Errors
/// If the engine failed.
pub fn failures_of_trial<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    original: Option<&Breach>,
    interrupted: &AtomicBool,
) -> Result<Option<Vec<Failure>>, Abort> {
    let scenario = &header.plan.scenario;
    let wanted = original.map(WantedViolation::like).unwrap_or_default();
    let is_interrupted = || interrupted.load(Ordering::Relaxed);

    let mut simulation = Simulation::start(engine, header, Keep::Nothing)?;
    let certain = run_until_certain(&mut simulation, scenario, &|breach| wanted.matches(breach), &is_interrupted)?;
    if is_interrupted() {
        return Ok(None);
    }
    if let Some(breach) = certain {
        return Ok(Some(vec![breach.into()]));
    }

    let record = simulation.record();
    let expectations = simulation.judge_expectations().results;
    let last_event = record.trace.events().saturating_sub(1);
    Ok(Some(failures(scenario, Some(&expectations), &record.rulings(), last_event)))
}
