//! Shrinks a failing seed of a test to the interruptions that it needs, for `--shrink` and `Test::shrink`.
//!
//! An *interruption* is a forced switch to another thread or goroutine, at a *point* in the execution. A seed draws
//! many of them, but a race needs few. So the seed runs again with ever shorter lists of points, as long as the same
//! test fails. A last run records the *story*: the steps of the threads around each remaining interruption.

use super::runner::{Isolation, JudgedRun, Runner};
use crate::environment::quoted;
use raftbox_programs::Settings;
use raftbox_programs::interrupt::{Choice, InterruptOptions, StoryStep};
use raftbox_scenario::judgement::Failure;
use raftbox_sim::engine::Abort;
use raftbox_tools::shrink::{minimize, without};
use raftbox_tools::trials::{self, Trials};
use std::ops::{ControlFlow, Range};
use std::sync::atomic::{AtomicBool, Ordering};

/// The number of runs after which shrinking keeps its best result.
const RUNS_MAX: u32 = 1_000;
/// The most interruptions that a story and a command list.
const LISTED_POINTS_MAX: usize = 50;

/// A failure with the few interruptions that it needs.
pub(crate) struct ShrunkFailure {
    pub(crate) failure: Failure,
    /// The numbers of interruptions before and after shrinking.
    pub(crate) points_before_and_after: (usize, usize),
    /// The number of runs that shrinking took.
    pub(crate) runs: u32,
    /// Whether shrinking has ended early, so that some of the interruptions can be unneeded.
    pub(crate) is_cancelled: bool,
    pub(crate) story: Vec<StoryStep>,
    /// The command that repeats the failure.
    pub(crate) command: String,
}

/// The threads of some shrinking, and the ways to follow and to end it.
pub(crate) struct Shrinking<'a> {
    pub(crate) threads: usize,
    /// Ends the work with the best result so far.
    pub(crate) cancelled: &'a AtomicBool,
    /// Gets the status after each run.
    pub(crate) progress: &'a dyn Fn(ShrinkingStatus),
}

/// The state of some shrinking.
#[derive(Clone, Copy)]
pub(crate) struct ShrinkingStatus {
    /// The number of runs, including the original one.
    pub(crate) runs: u32,
    /// The number of those that have failed.
    pub(crate) failed_runs: u32,
    /// The number of interruptions or faults that are left.
    pub(crate) items: usize,
}

impl Runner {
    /// Shrinks the first failure of a seed. Returns `None` if the seed passes.
    pub(crate) fn shrink(&self, seed: u64, shrinking: &Shrinking<'_>) -> Result<Option<ShrunkFailure>, Abort> {
        let original =
            self.run_with_interruptions(seed, plan_that_lists_points(self.scheduling.overrides.interrupt.clone()))?;
        let Some(failure) = original.failures.into_iter().next() else { return Ok(None) };

        // If a Go test fails alone, the trials need not run the other tests. The `property` of a failure is the name of
        // its test, and the pattern selects that test for Go's flag `-run`.
        let go_pattern = match &self.isolation {
            Isolation::PerGoTest(tests) if !original.fails_only_together => {
                tests.pattern_to_run_alone(&failure.property)
            }
            _ => None,
        };
        let runner = match &go_pattern {
            Some(pattern) => &self.with_go_pattern(pattern),
            None => self,
        };

        // A trial counts if its first failure is in the same test, whatever the message is.
        let still_fails = |points| {
            let trial = runner.run_with_interruptions(seed, plan_that_lists_points(Some(Choice::At(points))))?;
            Ok(trial.failures.first().is_some_and(|first| first.property == failure.property))
        };
        let mut points = original.run.interruptions.points;
        let count_before = points.len();
        let runs = remove_unneeded(&mut points, shrinking, &still_fails)?;
        let is_cancelled = shrinking.cancelled.load(Ordering::Relaxed);
        let count_after = points.len();

        // If too many points remain, the last run and the command keep the original interruptions, without a story.
        let is_short = count_after <= LISTED_POINTS_MAX;
        let mut scheduling = self.scheduling.clone();
        if is_short {
            scheduling.overrides.interrupt = Some(Choice::At(points));
        }
        let story_plan = InterruptOptions {
            records_story: is_short,
            ..plan_that_lists_points(scheduling.overrides.interrupt.clone())
        };
        let last = runner.run_with_interruptions(seed, story_plan)?;

        // `command_around_seed` returns the texts before and after the seed, so `join` puts the seed between them.
        let mut command = self.subject.command_around_seed(&scheduling.flags()).join(&seed.to_string());
        if let Some(pattern) = &go_pattern {
            command += &format!(" -run {}", quoted(pattern));
        }
        Ok(Some(ShrunkFailure {
            failure: last.failures.into_iter().next().unwrap_or(failure),
            points_before_and_after: (count_before, count_after),
            runs,
            is_cancelled,
            story: last.run.interruptions.story,
            command,
        }))
    }

    fn run_with_interruptions(&self, seed: u64, plan: InterruptOptions) -> Result<JudgedRun, Abort> {
        self.run(seed, &Settings { interrupt: plan, ..self.settings() })
    }
}

/// Returns the options for a run that reports where it was interrupted. Without a `choice`, the seed draws the points.
fn plan_that_lists_points(choice: Option<Choice>) -> InterruptOptions {
    InterruptOptions { choice, lists_points: true, ..InterruptOptions::default() }
}

/// The reason why shrinking stops before every item is known to be needed.
enum EarlyStop {
    /// The runs are used up, or the user has cancelled. The items so far are the result.
    GaveUp,
    Aborted(Abort),
}

/// Removes items as long as `still_fails` holds for the rest. Returns the number of runs, including the original one.
///
/// It tries to remove all items, then halves, quarters and so on, each time from the end. Here only item 3 is needed:
///
/// ```text
/// items      gap        rest    still fails?
/// 1 2 3 4    1 2 3 4    none    no
/// 1 2 3 4    3 4        1 2     no
/// 1 2 3 4    1 2        3 4     yes
/// 3 4        4          3       yes
/// 3          3          none    no, also in a last round
/// ```
pub(super) fn remove_unneeded<T: Clone + Send>(
    items: &mut Vec<T>,
    shrinking: &Shrinking<'_>,
    still_fails: &(dyn Fn(Vec<T>) -> Result<bool, Abort> + Sync),
) -> Result<u32, Abort> {
    let mut status = ShrinkingStatus { runs: 1, failed_runs: 1, items: items.len() };
    let create_worker = || -> trials::Runner<'_, _, _> { Box::new(|items, _| still_fails(items)) };
    let result = trials::on_threads(shrinking.threads, &create_worker, |trials| {
        let everything = 0..items.len();
        if first_removable_gap(trials, items, &[everything], &mut status, shrinking)?.is_some() {
            items.clear();
        }
        minimize(items, |items, gaps| first_removable_gap(trials, items, gaps, &mut status, shrinking))
    });

    match result {
        Ok(()) | Err(EarlyStop::GaveUp) => Ok(status.runs),
        Err(EarlyStop::Aborted(abort)) => Err(abort),
    }
}

/// Returns the index of the first gap, a range of `items`, without which the run still fails. Counts its runs.
fn first_removable_gap<T: Clone + Send>(
    trials: &mut Trials<'_, Vec<T>, Result<bool, Abort>>,
    items: &[T],
    gaps: &[Range<usize>],
    status: &mut ShrinkingStatus,
    shrinking: &Shrinking<'_>,
) -> Result<Option<usize>, EarlyStop> {
    // The trials run in parallel, but their results arrive in the order of the gaps.
    let candidates = gaps.iter().map(|gap| without(items, gap));
    let mut gap_index = 0;
    let found = trials.run(candidates, |still_fails| {
        status.runs += 1;
        status.failed_runs += u32::from(matches!(still_fails, Ok(true)));
        status.items = items.len();
        (shrinking.progress)(*status);

        if status.runs > RUNS_MAX || shrinking.cancelled.load(Ordering::Relaxed) {
            return ControlFlow::Break(Err(EarlyStop::GaveUp));
        }
        match still_fails {
            Err(abort) => ControlFlow::Break(Err(EarlyStop::Aborted(abort))),
            Ok(true) => ControlFlow::Break(Ok(gap_index)),
            Ok(false) => {
                gap_index += 1;
                ControlFlow::Continue(())
            }
        }
    });
    found.transpose()
}
