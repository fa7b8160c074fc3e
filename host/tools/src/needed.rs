//! Finds the faults that a failure needs. A fault counts only if a run without it was tried, and has passed.
//!
//! Any change of a run can make a rare failure disappear. So a fault can also have a control run, in which it only
//! comes a little later:
//!
//! | without the fault | its control | the fault is |
//! |---|---|---|
//! | fails | not tried | harmless |
//! | passes | fails, or there is none | needed |
//! | passes | passes | unknown |
//!
//! A *plan* is a scenario with a seed. Two functions choose some faults of a failing plan, and then try them in the
//! same way:
//!
//! | function | run | faults |
//! |---|---|---|
//! | [`find`] | a run that is reduced to few faults | all, without controls |
//! | [`try_suspects`] | a long run, whose shrinking would take hundreds of runs | the few that its report points to |

mod candidates;
mod suspects;

pub use suspects::{FailureSite, SuspectReport, try_suspects};

use crate::hunt::judge_until;
use crate::trials::{Runner, on_threads};
use raftbox_scenario::plan::{Header, Plan};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;
use std::ops::ControlFlow;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The most faults that a sentence names.
const NAMED_MAX: usize = 6;

/// Creates the engine of a thread.
pub type Start<'a, E> = &'a (dyn Fn() -> Result<Rc<E>, Abort> + Sync);

/// Runs a plan, and returns whether it still fails.
type StillFails<'a, E> = &'a (dyn Fn(Rc<E>, &Header) -> Result<bool, Abort> + Sync);

/// A fault to try.
struct Candidate {
    description: String,
    /// The plan that lacks it.
    without: Plan,
    /// The plan in which it only comes later.
    control: Option<Plan>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Relevance {
    Needed,
    Harmless,
    /// The failure disappears with any change of the fault.
    Unknown,
}

#[derive(Clone, Debug)]
struct TriedFault {
    description: String,
    relevance: Relevance,
}

impl Candidate {
    fn judge(self, still_fails: impl Fn(Plan) -> Result<bool, Abort>) -> Result<TriedFault, Abort> {
        let relevance = if still_fails(self.without)? {
            Relevance::Harmless
        } else if self.control.map_or(Ok(true), still_fails)? {
            Relevance::Needed
        } else {
            Relevance::Unknown
        };
        Ok(TriedFault { description: self.description, relevance })
    }
}

/// Tries some faults of a failing plan. Returns their results in the same order, or `None` after an interrupt.
fn try_faults<E: Engine<Turn> + 'static>(
    threads: usize,
    create_engine: Start<'_, E>,
    header: &Header,
    candidates: Vec<Candidate>,
    still_fails: StillFails<'_, E>,
    interrupted: &AtomicBool,
) -> Result<Option<Vec<TriedFault>>, Abort> {
    let start_thread = || -> Runner<'_, Candidate, Result<TriedFault, Abort>> {
        let engine = create_engine();
        Box::new(move |candidate, _| {
            candidate.judge(|plan| still_fails(engine.clone()?, &Header { plan, ..header.clone() }))
        })
    };

    let mut faults = Vec::new();
    let early_end = on_threads(threads.min(candidates.len()), &start_thread, |trials| {
        trials.run(candidates.into_iter(), |result| match result {
            Err(abort) => ControlFlow::Break(Err(abort)),
            // An interrupted run looks like one that has passed.
            Ok(_) if interrupted.load(Ordering::Relaxed) => ControlFlow::Break(Ok(None)),
            Ok(fault) => {
                faults.push(fault);
                ControlFlow::Continue(())
            }
        })
    });
    early_end.unwrap_or(Ok(Some(faults)))
}

/// The result of the runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Needed {
    /// The faults without which the run passes.
    pub faults: Vec<String>,
    /// The number of runs: one for each fault that was tried.
    pub runs: usize,
}

impl Needed {
    /// Describes the result.
    #[must_use]
    pub fn words(&self) -> String {
        let named = self.faults[..self.faults.len().min(NAMED_MAX)].join("; ");
        match (self.faults.len(), self.runs) {
            (0, 0) => "no fault: the failure also happens without any".into(),
            (0, _) => "not known: no run without one of the remaining faults has passed".into(),
            (1, _) => format!("{named} (a run without it has passed)"),
            (..=NAMED_MAX, _) => format!("{named} (for each, a run without it has passed)"),
            (count, _) => format!("{named}; and {} more (for each, a run without it has passed)", count - NAMED_MAX),
        }
    }
}

/// Runs a failing plan once without each of its faults. Returns `None` if `interrupted` became true.
///
/// # Errors
/// If an engine failed.
pub fn find<E: Engine<Turn> + 'static>(
    threads: usize,
    engine: Start<'_, E>,
    header: &Header,
    interrupted: &AtomicBool,
) -> Result<Option<Needed>, Abort> {
    let has_any_failure = |engine, header: &Header| {
        let outcome = judge_until(engine, header, interrupted)?;
        Ok(outcome.is_some_and(|outcome| !outcome.is_well()))
    };
    let candidates = candidates::all(&header.plan);
    let Some(tried) = try_faults(threads, engine, header, candidates, &has_any_failure, interrupted)? else {
        return Ok(None);
    };

    let runs = tried.len();
    let needed = tried.into_iter().filter(|fault| fault.relevance == Relevance::Needed);
    Ok(Some(Needed { faults: needed.map(|fault| fault.description).collect(), runs }))
}
