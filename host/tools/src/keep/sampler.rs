//! Runs the candidates of `raftbox keep` on several threads, to find the one that shows a bug most often.
//!
//! `keep` turns a failure into a regression test, a file that must fail now and pass after the fix. A *candidate* is
//! anything that gives a run for each seed, such as a scenario with certain faults. Its *situation* is the set of
//! conditions that it should bring about. In a *race*, all candidates run the same seed in each round:
//!
//! ```text
//! round   A       B       C
//! 1       fails   passes  fails
//! 2       fails   passes  passes    B leaves: A is 2 failures ahead
//! 3       fails           fails     A wins with 3 failures
//! ```
//!
//! The winner was also lucky, so a measurement on other seeds gives its real rate. The results arrive in order, so the
//! number of threads changes no choice.

use super::Rate;
use super::witness::Witness;
use crate::trials::{Runner, Trials, on_threads};
use raftbox_sim::engine::Abort;
use std::cmp::Reverse;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};

/// The first seed of a race. The measurement begins at seed 0, and must not meet the seeds that chose its candidate.
pub(super) const FIRST_RACE_SEED: u64 = 1 << 32;
/// A race ends when a candidate has failed this often.
const WINNING_FAILURES: u64 = 3;
/// A candidate leaves the race when another one is this many failures ahead.
const DECISIVE_LEAD: u64 = 2;
/// A candidate leaves the race after this many passes that have all missed its situation.
const PASSES_WITHOUT_SITUATION_MAX: u64 = 3;
/// A measurement ends after this many failures.
const MEASURED_FAILURES: u64 = 6;

/// The limits of the work, and the way to follow it.
pub struct Limits<'a> {
    /// The number of threads.
    pub threads: usize,
    /// The most runs to choose a candidate. Its measurement can take as many again.
    pub runs: u64,
    /// Gets the number of runs so far.
    pub progress: &'a mut dyn FnMut(u64),
    /// Ends the work without a result.
    pub interrupted: &'a AtomicBool,
}

/// The end of one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SampleResult {
    /// It has failed like the original run. The witness lists the faults that led there. It is empty for a unit test.
    Fails(Witness),
    /// It has passed.
    Passes {
        /// Whether it has reached the situation of its candidate.
        has_situation: bool,
    },
    /// It has failed only in another way.
    FailsOtherwise,
    /// It has left a property undecided. A file with such runs would have no result after the fix.
    Undecided,
}

/// One run of a candidate.
#[derive(Clone, Debug)]
pub struct Sample {
    /// Its seed.
    pub seed: u64,
    /// Its end.
    pub result: SampleResult,
}

/// The reason why the work has ended without a result.
#[derive(Debug)]
pub enum Stop {
    /// The user has interrupted it.
    Interrupted,
    /// An engine has failed.
    Aborted(Abort),
}

impl From<Abort> for Stop {
    fn from(abort: Abort) -> Self {
        Self::Aborted(abort)
    }
}

/// A candidate after its measurement.
#[derive(Clone, Debug)]
pub struct Measured<C> {
    /// The candidate.
    pub candidate: C,
    /// Its failures in fresh seeds.
    pub rate: Rate,
    /// The number of those seeds that have failed only in another way, or have left a property undecided.
    pub other_failures: u64,
    /// The witness of each failure in `rate`.
    pub witnesses: Vec<Witness>,
    /// The number of all runs, also those that chose the candidate.
    pub total_runs: u64,
}

/// A candidate with its results in a race.
pub(super) struct Entry<C> {
    pub(super) candidate: C,
    /// The seeds that have failed, each with its witness.
    pub(super) failures: Vec<(u64, Witness)>,
    pub(super) runs: u64,
    passes_without_situation: u64,
    has_passed_with_situation: bool,
    is_undecided: bool,
}

impl<C> Entry<C> {
    fn new(candidate: C) -> Self {
        Self {
            candidate,
            failures: Vec::new(),
            runs: 0,
            passes_without_situation: 0,
            has_passed_with_situation: false,
            is_undecided: false,
        }
    }

    fn add(&mut self, sample: Sample) {
        self.runs += 1;
        match sample.result {
            SampleResult::Fails(witness) => self.failures.push((sample.seed, witness)),
            SampleResult::Passes { has_situation: true } => self.has_passed_with_situation = true,
            SampleResult::Passes { has_situation: false } => self.passes_without_situation += 1,
            SampleResult::FailsOtherwise => {}
            SampleResult::Undecided => self.is_undecided = true,
        }
    }

    fn failure_count(&self) -> u64 {
        self.failures.len() as u64
    }

    /// Whether it has failed often enough to end the race.
    pub(super) fn has_won(&self) -> bool {
        self.failure_count() >= WINNING_FAILURES
    }

    /// Whether its file could pass after the fix, as far as its runs show.
    fn can_pass(&self) -> bool {
        let misses_situation =
            !self.has_passed_with_situation && self.passes_without_situation >= PASSES_WITHOUT_SITUATION_MAX;
        !misses_situation && !self.is_undecided
    }
}

/// Runs a seed of a candidate.
pub type RunSeed<'a, C> = Box<dyn FnMut(&C, u64) -> Result<Sample, Abort> + 'a>;

/// Runs candidates of the type `C`, and counts the runs.
pub struct Sampler<'a, 'b, 'c, C> {
    trials: &'a mut Trials<'b, (C, u64), Result<Sample, Abort>>,
    limits: Limits<'c>,
    total_runs: u64,
}

impl<'b, 'c, C: Clone + Send + 'b> Sampler<'_, 'b, 'c, C> {
    /// Calls `work` with a sampler. Each of its threads calls `start` once.
    pub fn with<T>(
        limits: Limits<'c>,
        start: &(dyn Fn() -> RunSeed<'b, C> + Sync),
        work: impl FnOnce(&mut Sampler<'_, 'b, 'c, C>) -> T,
    ) -> T {
        let start_thread = || -> Runner<'b, (C, u64), Result<Sample, Abort>> {
            let mut run_seed = start();
            Box::new(move |(candidate, seed), _| run_seed(&candidate, seed))
        };
        on_threads(limits.threads, &start_thread, |trials| work(&mut Sampler { trials, limits, total_runs: 0 }))
    }

    /// Whether more runs are allowed, if `reserved_quarters` quarters of `limits.runs` must remain for later.
    pub(super) fn has_runs_left(&self, reserved_quarters: u64) -> bool {
        self.total_runs * 4 < self.limits.runs.saturating_mul(4 - reserved_quarters)
    }

    /// Passes the sample of each run to `take`, until that breaks.
    fn run<B>(
        &mut self,
        runs: impl Iterator<Item = (C, u64)>,
        mut take: impl FnMut(Sample) -> ControlFlow<B>,
    ) -> Result<Option<B>, Stop> {
        let Self { trials, limits, total_runs } = self;
        let end = trials.run(runs, |result| {
            // An interrupt can abort a program in the middle of a call. That abort is no error.
            if limits.interrupted.load(Ordering::Relaxed) {
                return ControlFlow::Break(Err(Stop::Interrupted));
            }
            *total_runs += 1;
            (limits.progress)(*total_runs);
            match result {
                Ok(sample) => take(sample).map_break(Ok),
                Err(abort) => ControlFlow::Break(Err(abort.into())),
            }
        });
        end.transpose()
    }

    /// Returns the index of the first run that fails, with its witness.
    ///
    /// # Errors
    /// After an interrupt, or if an engine failed.
    pub fn first_failure(&mut self, runs: impl Iterator<Item = (C, u64)>) -> Result<Option<(usize, Witness)>, Stop> {
        let mut index = 0;
        self.run(runs, |sample| {
            if let SampleResult::Fails(witness) = sample.result {
                return ControlFlow::Break((index, witness));
            }
            index += 1;
            ControlFlow::Continue(())
        })
    }

    /// Runs all candidates on the same seeds, for at most `rounds_max` rounds. Returns the one with the most failures.
    /// In a tie the first one wins, so list the simplest ones first. Returns `None` if none has failed.
    pub(super) fn race(&mut self, candidates: Vec<C>, rounds_max: u64) -> Result<Option<Entry<C>>, Stop> {
        let mut entries = Vec::from_iter(candidates.into_iter().map(Entry::new));
        for round in 0..rounds_max {
            let runs = Vec::from_iter(entries.iter().map(|entry| (entry.candidate.clone(), FIRST_RACE_SEED + round)));
            let mut samples = Vec::new();
            self.run(runs.into_iter(), |sample| {
                samples.push(sample);
                ControlFlow::<()>::Continue(())
            })?;
            for (entry, sample) in entries.iter_mut().zip(samples) {
                entry.add(sample);
            }

            entries.retain(Entry::can_pass);
            let most_failures = entries.iter().map(Entry::failure_count).max().unwrap_or(0);
            entries.retain(|entry| entry.failure_count() + DECISIVE_LEAD > most_failures);
            if entries.is_empty() || entries.iter().any(Entry::has_won) || !self.has_runs_left(0) {
                break;
            }
        }

        entries.retain(|entry| !entry.failures.is_empty());
        Ok(entries.into_iter().min_by_key(|entry| Reverse(entry.failure_count())))
    }

    /// Returns the candidate that fails most often, or `None` if none has failed.
    ///
    /// # Errors
    /// After an interrupt, or if an engine failed.
    pub fn choose(&mut self, candidates: Vec<C>) -> Result<Option<C>, Stop> {
        Ok(self.race(candidates, u64::MAX)?.map(|winner| winner.candidate))
    }

    /// Runs a candidate on fresh seeds, until it has failed often enough for a rate.
    ///
    /// # Errors
    /// After an interrupt, or if an engine failed.
    pub fn measure(&mut self, candidate: C) -> Result<Measured<C>, Stop> {
        let mut rate = Rate::default();
        let mut other_failures = 0;
        let mut witnesses = Vec::new();
        let runs = (0..self.limits.runs).map(|seed| (candidate.clone(), seed));
        self.run(runs, |sample| {
            rate.runs += 1;
            match sample.result {
                SampleResult::Fails(witness) => {
                    witnesses.push(witness);
                    rate.failures += 1;
                    rate.first_failing_seed.get_or_insert(sample.seed);
                }
                SampleResult::FailsOtherwise | SampleResult::Undecided => other_failures += 1,
                SampleResult::Passes { .. } => {}
            }
            if rate.failures == MEASURED_FAILURES { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        Ok(Measured { candidate, rate, other_failures, witnesses, total_runs: self.total_runs })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Races candidates. Each is a number `n`, and fails in every `n`-th seed. Two of them cannot win: 1 is undecided
    /// in odd seeds, and 5 never reaches its situation.
    fn winner(threads: usize, candidates: &[u64]) -> Option<(u64, Rate)> {
        let start = || -> RunSeed<'_, u64> {
            Box::new(|period, seed| {
                let result = match (period, seed % period) {
                    (1, _) if seed % 2 == 1 => SampleResult::Undecided,
                    (_, 0) => SampleResult::Fails(Witness::default()),
                    _ => SampleResult::Passes { has_situation: *period != 5 },
                };
                Ok(Sample { seed, result })
            })
        };
        let limits = Limits { threads, runs: 100, progress: &mut |_| (), interrupted: &AtomicBool::new(false) };
        Sampler::with(limits, &start, |sampler| {
            let best = sampler.choose(candidates.to_vec()).unwrap()?;
            Some((best, sampler.measure(best).unwrap().rate))
        })
    }

    #[test]
    fn the_commonest_failure_wins_unless_its_file_could_not_pass() {
        let rate = Rate { failures: 6, runs: 36, first_failing_seed: Some(0) };
        for threads in [1, 3] {
            assert_eq!(winner(threads, &[1_000, 1, 5, 7, 30]), Some((7, rate)));
            assert_eq!(winner(threads, &[1_000]), None);
        }
    }
}
