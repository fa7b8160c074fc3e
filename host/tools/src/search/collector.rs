//! Receives the outcomes of a running search from its threads, and decides when the search stops.
//!
//! The collector runs on the thread that has started the search. Each outcome goes to the ledger, the file of results,
//! as soon as it arrives. But the output must not depend on the timing of threads. So the observer, which prints the
//! failures, gets a seed only after all seeds that started before it:
//!
//! ```text
//! arrives   reported   held back
//! seed 1    -          1
//! seed 3    -          1, 3
//! seed 0    0, 1       3
//! seed 2    2, 3       -
//! ```

use super::ledger_writer::LedgerWriter;
use super::observer::{Observer, report_failures};
use super::stopwatch::Stopwatch;
use super::subject::{Forecast, Inputs, Probes};
use super::summary::{Stop, Summary};
use crate::error::Error;
use crate::hunt::Outcome;
use raftbox_scenario::judgement::Failure;
use raftbox_sim::engine::Abort;
use std::collections::BTreeMap;
use std::iter::Peekable;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

/// The time without an outcome after which the collector asks the observer, and checks the budget.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Collects the results of a search while it runs.
pub(super) struct Collector<'a, I: Iterator<Item = u64>> {
    pub(super) summary: Summary,
    /// The seeds that are not reported yet, in the order in which they start.
    pub(super) unreported_seeds: Peekable<I>,
    /// The finished seeds that wait for earlier ones, each with its failures.
    pub(super) held_back: BTreeMap<u64, Vec<Failure>>,
    /// The seeds that failed in an earlier search, sorted.
    pub(super) retried_seeds: &'a [u64],
    pub(super) ledger: LedgerWriter,
    /// The files that the programs read while they run, for the ledger.
    pub(super) inputs: Option<&'a dyn Inputs>,
    /// The probes of `--cover`, for the ledger.
    pub(super) probes: Option<&'a dyn Probes>,
    pub(super) observer: &'a mut dyn Observer,
    /// Once this is true, the threads start no more seeds.
    pub(super) stop: &'a AtomicBool,
    /// The time of the stopwatch after which no seed starts.
    pub(super) budget: Option<Duration>,
    pub(super) stopwatch: Stopwatch,
    pub(super) thread_count: u64,
    pub(super) forecast: Option<&'a Forecast<'a>>,
}

impl<I: Iterator<Item = u64>> Collector<'_, I> {
    /// Receives outcomes until all threads have ended, also after an error. Returns the first error.
    pub(super) fn receive_all(&mut self, outcomes: &Receiver<Result<Option<Outcome>, Abort>>) -> Result<(), Abort> {
        let mut result = Ok(());
        let mut has_waited = false;
        loop {
            self.stop_if_needed(result.is_err(), has_waited);
            has_waited = false;

            match outcomes.recv_timeout(POLL_INTERVAL) {
                Ok(Ok(Some(outcome))) => self.add_outcome(outcome),
                // The seed was skipped, or the user has interrupted it.
                Ok(Ok(None)) => {}
                Ok(Err(abort)) => result = result.and(Err(abort)),
                Err(RecvTimeoutError::Timeout) => has_waited = true,
                Err(RecvTimeoutError::Disconnected) => return result,
            }
        }
    }

    /// Stops the search if there is a reason. The summary keeps the first reason.
    fn stop_if_needed(&mut self, has_error: bool, has_waited: bool) {
        let summary = &mut self.summary;
        summary.wall = self.stopwatch.wall_time();
        summary.spent = self.stopwatch.read();
        let requested_stop = self.observer.poll(summary, has_waited);

        let reason = if has_error {
            Some(Stop::Error)
        } else if requested_stop.is_some() {
            requested_stop
        } else if summary.about.fails_fast && summary.first_with_violation().is_some() {
            Some(Stop::FailFast)
        } else if self.budget.is_some_and(|budget| summary.spent.real >= budget) {
            Some(Stop::Budget)
        } else {
            None
        };

        summary.stopped = summary.stopped.or(reason);
        if summary.stopped.is_some() {
            self.stop.store(true, Ordering::Relaxed);
        }
    }

    /// Reports how many more seeds will probably run. The tested programs use that number to choose their compiler.
    pub(super) fn report_forecast(&self, started_seeds: u64) {
        let Some(forecast) = self.forecast else { return };
        // Any seed can be the last one of a search that stops at a failure.
        if self.summary.about.fails_fast || self.summary.stopped.is_some() {
            return;
        }

        let mut remaining_seeds = self.summary.wanted.saturating_sub(started_seeds);
        if let Some(budget) = self.budget {
            // Assume that the pace stays: after 30 seeds in 10 s, a budget of 60 s allows 150 more.
            let elapsed = self.summary.spent.real;
            let time_left = budget.saturating_sub(elapsed);
            let affordable = u128::from(started_seeds) * time_left.as_micros() / elapsed.as_micros().max(1);
            remaining_seeds = remaining_seeds.min(u64::try_from(affordable).unwrap_or(u64::MAX));
        }
        forecast(started_seeds, remaining_seeds);
    }

    fn add_outcome(&mut self, outcome: Outcome) {
        // The ledger comes first, because its line leaves out the details that the summary has already.
        self.ledger.write_outcome(&outcome, &self.summary, self.inputs, self.probes);
        if outcome.is_well() && self.retried_seeds.binary_search(&outcome.seed).is_ok() {
            self.summary.mended.insert(outcome.seed);
        }
        self.summary.add_outcome(&outcome);

        // The other threads are in the middle of their seeds.
        self.report_forecast(self.summary.seeds + self.thread_count.saturating_sub(1));

        if !outcome.is_well() {
            self.observer.find(outcome.seed, &outcome.broken);
        }

        // Report each seed whose turn has come.
        self.held_back.insert(outcome.seed, outcome.broken);
        while let Some(&seed) = self.unreported_seeds.peek()
            && let Some(failures) = self.held_back.remove(&seed)
        {
            self.unreported_seeds.next();
            report_failures(self.observer, &mut self.summary, seed, &failures);
        }
    }

    /// Returns the summary, and the error if the ledger could not be written.
    pub(super) fn finish(mut self) -> (Summary, Option<Error>) {
        // These seeds wait for one that ended without an outcome.
        for (seed, failures) in self.held_back {
            report_failures(self.observer, &mut self.summary, seed, &failures);
        }

        self.summary.wall = self.stopwatch.wall_time();
        self.summary.spent = self.stopwatch.read();
        // A stop that came too late to prevent any seed leaves the search complete.
        if self.summary.seeds >= self.summary.wanted {
            self.summary.stopped = None;
        }

        let ledger_error = self.ledger.finish(&self.summary).err();
        (self.summary, ledger_error)
    }
}
