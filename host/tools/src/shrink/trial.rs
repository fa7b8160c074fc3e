//! Runs a plan, and looks for one violation in it.

use super::Engines;
use crate::hunt::settings;
use crate::steps::run_to_harm;
use crate::trials::{IsDropped, Runner};
use raftbox_check::{Breach, BreachKind, Caveat, Ruling};
use raftbox_event::Micros;
use raftbox_event::trace::Keep;
use raftbox_scenario::judgement::{CauseKey, Known};
use raftbox_scenario::plan::{Header, Plan};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::simulation::{Record, Simulation};
use raftbox_sim::world::turn::Turn;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The violation to look for. By default, that is the first one.
#[derive(Clone, Debug, Default)]
pub(crate) struct Wanted {
    pub(crate) property: Option<String>,
    /// Its cause. Programs end for many reasons, which all violate one property.
    pub(crate) cause: Option<CauseKey>,
    /// The violations to pass over.
    pub(crate) known: Vec<Known>,
    /// The time by which the run must show it.
    pub(crate) until: Option<Micros>,
    /// Whether it must be the first violation, and come before the row of large steps has ended.
    pub(crate) is_in_step: bool,
    /// Whether the run must keep the assumptions of the property.
    pub(crate) is_fair: bool,
    /// The property that must fail after it, within the row of large steps. A search then returns that later violation.
    pub(crate) harm: Option<String>,
}

/// Whether no fault has broken an assumption of the violated property.
pub(super) fn is_fair(breach: &Breach) -> bool {
    !breach.caveats.iter().any(|caveat| matches!(caveat, Caveat::Assumption(_)))
}

impl Wanted {
    /// Looks for the same violation in other runs.
    pub(crate) fn like(breach: &Breach) -> Self {
        let cause = matches!(breach.kind, BreachKind::Exit { .. }).then(|| CauseKey::of(breach));
        Self { property: Some(breach.property.to_string()), cause, ..Self::default() }
    }

    fn matches(&self, breach: &Breach) -> bool {
        self.property.as_ref().is_none_or(|property| *property == breach.property)
            && self.cause.as_ref().is_none_or(|cause| *cause == CauseKey::of(breach))
            && !self.known.iter().any(|known| known.is(breach))
            && (!self.is_fair || is_fair(breach))
    }

    /// Returns the first such violation so far.
    pub(crate) fn in_record(&self, record: &Record) -> Option<Breach> {
        let rulings = record.rulings();
        rulings
            .iter()
            .filter_map(Ruling::breach)
            .filter(|breach| self.matches(breach))
            .min_by_key(|breach| (breach.at, breach.event))
            .cloned()
    }

    /// Returns the first violation that the checkers have reported during the run, if it has the wanted property.
    fn reported<'a>(&self, record: &'a Record) -> Option<&'a Breach> {
        record.checkers.first_breach().filter(|breach| self.property.as_deref() == Some(&breach.property))
    }

    /// Runs until a checker reports the violation. Returns `None` if the run passes `until`, and `Some(None)` if it ends without one.
    pub(crate) fn run<E: Engine<Turn>>(
        &self,
        simulation: &mut Simulation<E>,
        is_ended: IsDropped<'_>,
    ) -> Result<Option<Option<Breach>>, Abort> {
        while simulation.step(|_| ())? {
            let record = simulation.record();
            if is_ended() {
                return Ok(Some(None));
            }
            // Most checkers report a violation at once, so the run can end here.
            if let Some(breach) = self.reported(record) {
                // Only a ruling has the caveats.
                let needs_caveats = self.is_fair || self.is_in_step;
                return Ok(Some(if needs_caveats { self.in_record(record) } else { Some(breach.clone()) }));
            }
            if self.is_in_step && (simulation.step_in_chain().is_none() || record.checkers.first_breach().is_some()) {
                return Ok(Some(None));
            }
            if self.until.is_some_and(|until| record.trace.at() > until) {
                return Ok(None);
            }
        }
        Ok(Some(self.in_record(simulation.record())))
    }
}

/// Runs the plan of a header, and returns the wanted violation.
pub(super) fn find<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    wanted: &Wanted,
    is_ended: IsDropped<'_>,
) -> Result<Option<Breach>, Abort> {
    let mut simulation = Simulation::start(Rc::clone(&engine), header, Keep::Nothing)?;
    let found = match wanted.run(&mut simulation, is_ended)? {
        Some(found) => found,
        None if wanted.in_record(simulation.record()).is_none() => None,
        // The violation is only provisional: the rest of the run can still make the verdict inconclusive.
        None => Wanted { until: None, ..wanted.clone() }.run(&mut simulation, is_ended)?.flatten(),
    };
    if let (Some(_), Some(property)) = (&found, &wanted.harm) {
        let harm = run_to_harm(&mut simulation)?;
        return Ok(harm.filter(|harm| harm.property == *property && (!wanted.is_fair || is_fair(harm))));
    }

    // Nodes that reject their settings never answer, but that is another failure.
    let is_late = wanted.reported(simulation.record()).is_none();
    let may_be_refused =
        found.is_some() && is_late && wanted.property.is_some() && !header.plan.scenario.has_programs();
    Ok(if may_be_refused && settings::refused(engine, header)?.is_some() { None } else { found })
}

/// A changed plan, with the number of its change.
pub(super) struct Trial {
    pub(super) number: usize,
    pub(super) plan: Plan,
    pub(super) wanted: Wanted,
    /// Whether the reference must pass it.
    pub(super) has_reference: bool,
}

/// A trial with its violation.
pub(super) type Tried = (Trial, Result<Option<Breach>, Abort>);

/// Returns the runner of a thread with these engines.
pub(super) fn runner<'a, E: Engine<Turn> + 'a>(
    engines: Result<Engines<E>, Abort>,
    header: &'a Header,
    ends: &'a AtomicBool,
) -> Runner<'a, Trial, Tried> {
    let run = move |trial: &Trial, is_ended: IsDropped<'_>| {
        let ((engine, reference), header) = (engines.clone()?, Header { plan: trial.plan.clone(), ..header.clone() });
        let Some(violation) = find(engine, &header, &trial.wanted, is_ended)? else { return Ok(None) };
        let shares = match reference.filter(|_| trial.has_reference) {
            Some(reference) => {
                find(reference, &header, &Wanted { harm: None, ..trial.wanted.clone() }, is_ended)?.is_some()
                    || is_ended()
            }
            None => false,
        };
        Ok((!shares).then_some(violation))
    };
    Box::new(move |trial, is_dropped| {
        let found = run(&trial, &|| is_dropped() || ends.load(Ordering::Relaxed));
        (trial, found)
    })
}
