//! Runs a *trial*: one changed plan, in which the shrinker looks for the violation of the original run.
//!
//! The shrinker needs hundreds of trials, so each one ends as early as it can. A violation, a [`Breach`], shows in one
//! of two ways. Most checkers *report* it at its event, which is cheap to ask for after each step. The *rulings* judge
//! the whole run so far. Only they have the late results, such as liveness, and the *caveats* of a violation. One such
//! caveat is a fault that has broken an assumption of Raft, such as a disk that loses synced data.
//!
//! A *row* is a list of large steps, such as "S2 wins an election", that follow each other at once.

use super::Engines;
use crate::settings;
use crate::steps::run_to_harm;
use crate::trials::{IsDropped, Runner};
use raftbox_check::{Breach, BreachKind, Caveat, Ruling};
use raftbox_event::Micros;
use raftbox_event::trace::Keep;
use raftbox_scenario::judgement::{GroupKey, Known};
use raftbox_scenario::plan::{Header, Plan};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::simulation::{Record, Simulation};
use raftbox_sim::world::turn::Turn;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The time after the known violation at which a trial with a deadline gives up.
pub(crate) const GRACE_PERIOD: Micros = 2_000_000;

/// The violation to look for. By default, that is the first one.
#[derive(Clone, Debug, Default)]
pub(crate) struct WantedViolation {
    pub(crate) property: Option<String>,
    /// Its group. Programs end for many reasons, which all violate one property.
    pub(crate) group: Option<GroupKey>,
    /// The violations to pass over, because the scenario accepts them.
    pub(crate) known: Vec<Known>,
    /// The virtual time by which the run must show it.
    pub(crate) deadline: Option<Micros>,
    /// Whether it must be the first violation, and come before the row has ended.
    pub(crate) is_within_row: bool,
    /// Whether the run must keep the assumptions of the property.
    pub(crate) keeps_assumptions: bool,
    /// The *harm*: a second property that must fail after this violation, within the row. [`find_violation`] then
    /// returns that later violation.
    pub(crate) harm: Option<String>,
}

/// The reason why [`WantedViolation::run_until_found`] has returned.
pub(crate) enum TrialEnd {
    /// The run need not go on. The value is `None` if it has no such violation, or was interrupted.
    Decided(Option<Box<Breach>>),
    /// No checker has reported the violation in time. The rulings may have it, and the run can go on.
    PastDeadline,
}

impl TrialEnd {
    pub(crate) fn violation(self) -> Option<Breach> {
        match self {
            Self::Decided(Some(breach)) => Some(*breach),
            Self::Decided(None) | Self::PastDeadline => None,
        }
    }
}

impl WantedViolation {
    /// Looks for the same violation in other runs.
    pub(crate) fn like(breach: &Breach) -> Self {
        let group = match breach.kind {
            BreachKind::Exit { .. } => Some(GroupKey::of(breach)),
            _ => None,
        };
        Self { property: Some(breach.property.to_string()), group, ..Self::default() }
    }

    pub(crate) fn matches(&self, breach: &Breach) -> bool {
        self.property.as_ref().is_none_or(|property| *property == breach.property)
            && self.group.as_ref().is_none_or(|group| *group == GroupKey::of(breach))
            && !self.known.iter().any(|known| known.is(breach))
            && self.allows_caveats_of(breach)
    }

    /// Whether a violation meets the condition `keeps_assumptions`.
    pub(super) fn allows_caveats_of(&self, breach: &Breach) -> bool {
        let breaks_assumption = breach.caveats.iter().any(|caveat| matches!(caveat, Caveat::Assumption(_)));
        !(self.keeps_assumptions && breaks_assumption)
    }

    /// Computes the rulings of the run so far, and returns the earliest matching violation.
    pub(crate) fn earliest_in(&self, record: &Record) -> Option<Breach> {
        let rulings = record.rulings();
        let matching = rulings.iter().filter_map(Ruling::breach).filter(|breach| self.matches(breach));
        matching.min_by_key(|breach| (breach.at, breach.event)).cloned()
    }

    /// Returns the first violation that the checkers have reported during the run, if it has the wanted property.
    fn reported_in<'a>(&self, record: &'a Record) -> Option<&'a Breach> {
        record.checkers.first_breach().filter(|breach| self.property.as_deref() == Some(&breach.property))
    }

    /// Runs until a checker reports the violation, the run ends, or the violation cannot come in time.
    pub(crate) fn run_until_found<E: Engine<Turn>>(
        &self,
        simulation: &mut Simulation<E>,
        is_interrupted: IsDropped<'_>,
    ) -> Result<TrialEnd, Abort> {
        while simulation.step(|_| ())? {
            let record = simulation.record();
            if is_interrupted() {
                return Ok(TrialEnd::Decided(None));
            }

            if let Some(breach) = self.reported_in(record) {
                let needs_caveats = self.keeps_assumptions || self.is_within_row;
                let violation = if needs_caveats { self.earliest_in(record) } else { Some(breach.clone()) };
                return Ok(TrialEnd::Decided(violation.map(Box::new)));
            }

            if self.is_within_row {
                let has_row_ended = simulation.step_in_chain().is_none();
                let has_other_violation = record.checkers.first_breach().is_some();
                if has_row_ended || has_other_violation {
                    return Ok(TrialEnd::Decided(None));
                }
            }
            if self.deadline.is_some_and(|deadline| record.trace.at() > deadline) {
                return Ok(TrialEnd::PastDeadline);
            }
        }
        Ok(TrialEnd::Decided(self.earliest_in(simulation.record()).map(Box::new)))
    }

    /// Continues a run beyond the deadline, until the violation is certain or the run ends.
    fn run_until_confirmed<E: Engine<Turn>>(
        &self,
        simulation: &mut Simulation<E>,
        header: &Header,
        is_interrupted: IsDropped<'_>,
    ) -> Result<TrialEnd, Abort> {
        if header.plan.scenario.has_programs() {
            #[cfg(not(target_family = "wasm"))]
            {
                let scenario = &header.plan.scenario;
                let is_wanted = |breach: &Breach| self.matches(breach);
                let certain = crate::early_end::run_until_certain(simulation, scenario, &is_wanted, is_interrupted)?;
                let at_end = || if is_interrupted() { None } else { self.earliest_in(simulation.record()) };
                return Ok(TrialEnd::Decided(certain.or_else(at_end).map(Box::new)));
            }
        }
        Self { deadline: None, ..self.clone() }.run_until_found(simulation, is_interrupted)
    }
}

/// Runs the plan of a header, and returns the wanted violation, or its harm if that is wanted too.
pub(crate) fn find_violation<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    wanted: &WantedViolation,
    is_interrupted: IsDropped<'_>,
) -> Result<Option<Breach>, Abort> {
    let mut simulation = Simulation::start(Rc::clone(&engine), header, Keep::Nothing)?;
    let mut end = wanted.run_until_found(&mut simulation, is_interrupted)?;
    if matches!(end, TrialEnd::PastDeadline) && wanted.earliest_in(simulation.record()).is_some() {
        // The violation is only provisional: the rest of the run can still make the verdict inconclusive.
        end = wanted.run_until_confirmed(&mut simulation, header, is_interrupted)?;
    }
    let Some(violation) = end.violation() else { return Ok(None) };

    if let Some(harmed_property) = &wanted.harm {
        let harm = run_to_harm(&mut simulation)?;
        return Ok(harm.filter(|harm| harm.property == *harmed_property && wanted.allows_caveats_of(harm)));
    }

    // Guests that reject their settings never answer. The rulings can count that as the wanted violation, but it is
    // another failure.
    let is_only_in_rulings = wanted.reported_in(simulation.record()).is_none();
    let may_be_refusal = is_only_in_rulings && wanted.property.is_some() && !header.plan.scenario.has_programs();
    if may_be_refusal && settings::refused(engine, header)?.is_some() {
        return Ok(None);
    }
    Ok(Some(violation))
}

/// A changed plan, for one of the threads.
pub(super) struct Trial {
    /// Tells the shrinker which of its changes has made this plan.
    pub(super) change_index: usize,
    pub(super) plan: Plan,
    pub(super) wanted: WantedViolation,
    /// Whether the violation counts only if the *reference*, a correct guest, does not show it too.
    pub(super) reference_must_pass: bool,
}

pub(super) struct TrialResult {
    pub(super) trial: Trial,
    pub(super) violation: Result<Option<Breach>, Abort>,
}

impl Trial {
    fn run<E: Engine<Turn>>(
        &self,
        (engine, reference): Engines<E>,
        original: &Header,
        is_interrupted: IsDropped<'_>,
    ) -> Result<Option<Breach>, Abort> {
        let header = Header { plan: self.plan.clone(), ..original.clone() };
        let Some(violation) = find_violation(engine, &header, &self.wanted, is_interrupted)? else { return Ok(None) };

        if self.reference_must_pass
            && let Some(reference) = reference
        {
            // The reference fails even if no harm follows. An interrupted run does not show that it passes.
            let without_harm = WantedViolation { harm: None, ..self.wanted.clone() };
            let reference_fails = find_violation(reference, &header, &without_harm, is_interrupted)?.is_some();
            if reference_fails || is_interrupted() {
                return Ok(None);
            }
        }
        Ok(Some(violation))
    }
}

/// Returns the function that runs the trials of one thread. If its engines did not start, each trial has that error.
pub(super) fn create_runner<'a, E: Engine<Turn> + 'a>(
    engines: Result<Engines<E>, Abort>,
    original: &'a Header,
    interrupted: &'a AtomicBool,
) -> Runner<'a, Trial, TrialResult> {
    Box::new(move |trial, is_dropped| {
        // A trial is dropped when the shrinker has kept an earlier candidate.
        let is_interrupted = || is_dropped() || interrupted.load(Ordering::Relaxed);
        let violation = engines.clone().and_then(|engines| trial.run(engines, original, &is_interrupted));
        TrialResult { trial, violation }
    })
}
