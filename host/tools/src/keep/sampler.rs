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
//!
//! With a budget of time, the choice should end after half of it. After an interrupt no further run starts, and each
//! step returns its best result so far.

use super::rate::{Rate, UNMEASURED_SEEDS};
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
/// The share of a budget for the choice of a candidate, in percent. The measurement gets the rest.
const PERCENT_TO_CHOOSE: u64 = 50;

/// The limits of the work, and the way to follow it.
pub struct Limits<'a> {
    /// The number of threads.
    pub threads: usize,
    /// The most runs to choose a candidate. Its measurement can take as many again.
    pub runs: u64,
    /// Returns the used share of a budget of time, in percent. Without a budget, that is 0.
    pub percent_of_budget: &'a dyn Fn() -> u64,
    /// Gets the status after each run.
    pub progress: &'a mut dyn FnMut(Status),
    /// Ends the work with the best result so far. The caller also sets it at the end of the budget.
    pub interrupted: &'a AtomicBool,
}

/// The state of the work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Status {
    /// The number of all runs.
    pub total_runs: u64,
    /// Whether the measurement has begun.
    pub is_measuring: bool,
    /// The number of seeds of the measurement, or else of the leader of the latest race.
    pub runs: u64,
    /// The number of those that have failed like the original run.
    pub failures: u64,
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
    /// Whether an interrupt has ended the measurement early, or has prevented it.
    pub is_cut_short: bool,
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
    pub(super) fn new(candidate: C) -> Self {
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
    status: Status,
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
        on_threads(limits.threads, &start_thread, |trials| {
            work(&mut Sampler { trials, limits, status: Status::default() })
        })
    }

    /// Whether the choice may go on, if `reserved_quarters` quarters of its runs and its time must remain for later.
    pub(super) fn has_runs_left(&self, reserved_quarters: u64) -> bool {
        self.status.total_runs * 4 < self.limits.runs.saturating_mul(4 - reserved_quarters)
            && self.has_time_left(reserved_quarters)
    }

    /// Like [`Self::has_runs_left`], but only for the time.
    pub(super) fn has_time_left(&self, reserved_quarters: u64) -> bool {
        (self.limits.percent_of_budget)() * 4 < PERCENT_TO_CHOOSE * (4 - reserved_quarters) && !self.is_interrupted()
    }

    pub(super) fn is_interrupted(&self) -> bool {
        self.limits.interrupted.load(Ordering::Relaxed)
    }

    /// Whether an interrupt has ended a race without failures so early that the original failure is still a good guess.
    pub(super) fn may_guess(&self) -> bool {
        self.is_interrupted() && self.status.runs < UNMEASURED_SEEDS
    }

    /// Passes the sample of each run to `take`, until that breaks or an interrupt comes. `take` updates the status.
    fn run<B>(
        &mut self,
        runs: impl Iterator<Item = (C, u64)>,
        mut take: impl FnMut(Sample, &mut Status) -> ControlFlow<B>,
    ) -> Result<Option<B>, Abort> {
        let Self { trials, limits, status } = self;
        let interrupted = limits.interrupted;
        let end = trials.run(runs.take_while(|_| !interrupted.load(Ordering::Relaxed)), |result| {
            // An interrupt can abort a program in the middle of a call. That abort is no error.
            if interrupted.load(Ordering::Relaxed) {
                return ControlFlow::Break(Ok(None));
            }
            status.total_runs += 1;
            let decision = match result {
                Ok(sample) => take(sample, status).map_break(|value| Ok(Some(value))),
                Err(abort) => ControlFlow::Break(Err(abort)),
            };
            (limits.progress)(*status);
            decision
        });
        end.unwrap_or(Ok(None))
    }

    /// Returns the index of the first run that fails, with its witness.
    ///
    /// # Errors
    /// If an engine failed.
    pub fn first_failure(&mut self, runs: impl Iterator<Item = (C, u64)>) -> Result<Option<(usize, Witness)>, Abort> {
        let mut index = 0;
        self.run(runs, |sample, _| {
            if let SampleResult::Fails(witness) = sample.result {
                return ControlFlow::Break((index, witness));
            }
            index += 1;
            ControlFlow::Continue(())
        })
    }

    /// Runs all candidates on the same seeds, for at most `rounds_max` rounds. Returns the one with the most failures.
    /// In a tie the first one wins, so list the simplest ones first. Returns `None` if none has failed.
    pub(super) fn race(&mut self, candidates: Vec<C>, rounds_max: u64) -> Result<Option<Entry<C>>, Abort> {
        let mut entries = Vec::from_iter(candidates.into_iter().map(Entry::new));
        for round in 0..rounds_max {
            let runs = Vec::from_iter(entries.iter().map(|entry| (entry.candidate.clone(), FIRST_RACE_SEED + round)));
            let mut index = 0;
            self.run(runs.into_iter(), |sample, status| {
                entries[index].add(sample);
                index += 1;
                if let Some(leader) = entries.iter().min_by_key(|entry| Reverse(entry.failure_count())) {
                    status.runs = leader.runs;
                    status.failures = leader.failure_count();
                }
                ControlFlow::<()>::Continue(())
            })?;

            entries.retain(Entry::can_pass);
            let most_failures = entries.iter().map(Entry::failure_count).max().unwrap_or(0);
            entries.retain(|entry| entry.failure_count() + DECISIVE_LEAD > most_failures);

            // Before the first failure there is nothing to measure, so the race may take the measurement's time too.
            let is_time_to_measure = most_failures > 0 && !self.has_time_left(0);
            let must_stop = self.status.total_runs >= self.limits.runs || self.is_interrupted();
            if entries.is_empty() || entries.iter().any(Entry::has_won) || is_time_to_measure || must_stop {
                break;
            }
        }

        entries.retain(|entry| !entry.failures.is_empty());
        Ok(entries.into_iter().min_by_key(|entry| Reverse(entry.failure_count())))
    }

    /// Returns the candidate that fails most often, or `None` if none has failed. After an early interrupt, it returns
    /// the first one instead, which should be like the original failure.
    ///
    /// # Errors
    /// If an engine failed.
    pub fn choose(&mut self, candidates: Vec<C>) -> Result<Option<C>, Abort> {
        let first = candidates.first().cloned();
        let winner = self.race(candidates, u64::MAX)?;
        Ok(winner.map(|winner| winner.candidate).or(first.filter(|_| self.may_guess())))
    }

    /// Runs a candidate on fresh seeds, until it has failed often enough for a rate.
    ///
    /// # Errors
    /// If an engine failed.
    pub fn measure(&mut self, candidate: C) -> Result<Measured<C>, Abort> {
        let mut rate = Rate::default();
        let mut other_failures = 0;
        let mut witnesses = Vec::new();
        let runs = (0..self.limits.runs).map(|seed| (candidate.clone(), seed));
        self.run(runs, |sample, status| {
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
            *status = Status { is_measuring: true, runs: rate.runs, failures: rate.failures, ..*status };
            if rate.failures == MEASURED_FAILURES { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;

        let is_cut_short = rate.failures < MEASURED_FAILURES && rate.runs < self.limits.runs;
        Ok(Measured { candidate, rate, other_failures, witnesses, total_runs: self.status.total_runs, is_cut_short })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;

    /// Races candidates. Each is a number `n`, and fails in every `n`-th seed. Two of them cannot win: 1 is undecided
    /// in odd seeds, and 5 never reaches its situation.
    ///
    /// The budget has room for `affordable_runs`.
    fn measured_winner(threads: usize, candidates: &[u64], affordable_runs: u64) -> Option<Measured<u64>> {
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
        let percent = Cell::new(0);
        let interrupted = &AtomicBool::new(false);
        let progress = &mut |status: Status| {
            percent.set(100 * status.total_runs / affordable_runs);
            interrupted.store(status.total_runs == affordable_runs, Ordering::Relaxed);
        };
        let limits = Limits { threads, runs: 100, percent_of_budget: &|| percent.get(), progress, interrupted };
        Sampler::with(limits, &start, |sampler| {
            let best = sampler.choose(candidates.to_vec()).unwrap()?;
            Some(sampler.measure(best).unwrap())
        })
    }

    fn winner(threads: usize, candidates: &[u64]) -> Option<(u64, Rate)> {
        let measured = measured_winner(threads, candidates, u64::MAX)?;
        assert!(!measured.is_cut_short);
        Some((measured.candidate, measured.rate))
    }

    #[test]
    fn a_short_budget_leaves_time_to_measure_the_leader() {
        // 7 fails in round 4, so the race ends after round 5, at half of the budget. Seeds 0 to 9 then measure it.
        let rate = Rate { failures: 2, runs: 10, first_failing_seed: Some(0) };
        for threads in [1, 3] {
            let measured = measured_winner(threads, &[1_000, 7], 20).unwrap();
            assert_eq!((measured.candidate, measured.rate, measured.is_cut_short), (7, rate, true));
        }
    }

    #[test]
    fn without_any_failure_only_an_early_interrupt_leaves_a_guess() {
        let guess = measured_winner(1, &[1_000, 7], 3).unwrap();
        assert_eq!((guess.candidate, guess.rate, guess.is_cut_short), (1_000, Rate::default(), true));
        assert!(measured_winner(1, &[1_000], 30).is_none());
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
