//! A search runs many seeds of a cluster or a test on all cores. The command, the library and campaigns all use it.
//!
//! | file | contents |
//! |---|---|
//! | `subject` | the thing that runs, and its description |
//! | `summary` | the results of all seeds |
//! | `book` | writes the ledger |
//! | `shard` | finds the share of this machine in an array of jobs |
//! | `merge` | reads the results of several machines from their ledgers |

mod book;
pub mod examples;
pub mod merge;
pub mod shard;
mod subject;
mod summary;

pub use book::without_program;
pub use subject::{About, Inputs, Searchable, Worker};
pub use summary::{Conclusion, Stop, Summary};

use crate::error::{Error, wrong};
use crate::hunt::ledger::Before;
use crate::hunt::{Hunt, Outcome, cores};
use book::Book;
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::released::failures::Broken;
use raftbox_sim::bug;
use raftbox_sim::engine::Abort;
use std::collections::{BTreeMap, BTreeSet};
use std::iter::Peekable;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};
use subject::Forecast;

/// Many seeds of a cluster or a test. [`check`](Self::check) runs them in a test, and [`run`](Self::run) returns their results.
///
/// The results do not depend on the number of threads. These variables change a search without a change of its code:
///
/// | variable | meaning |
/// |---|---|
/// | `RAFTBOX_SEED=17` | run only this seed; `check` also prints what happens in it |
/// | `RAFTBOX_SEEDS=5000` | run this number of seeds, from the first one on |
/// | `RAFTBOX_JOBS=4` | use this number of threads |
#[must_use = "`check` or `run` starts a search"]
pub struct Search<'a> {
    subject: Result<Searchable<'a>, Error>,
    settings: Settings,
}

#[derive(Default)]
struct Settings {
    seeds: Range<u64>,
    jobs: Option<usize>,
    shard: Option<(u64, u64)>,
    budget: Option<Duration>,
    fail_fast: bool,
    twice: bool,
    ledger: Option<PathBuf>,
}

/// Follows a search while it runs.
pub trait Observer {
    /// The search begins, with the results in its ledger and the number of seeds to run.
    fn begin(&mut self, _before: &Before, _wanted: u64) {}
    /// A seed has failed, with a new cause or not. Seeds arrive in order.
    fn fail(&mut self, seed: u64, failures: &[Failure], is_new: bool);
    /// Returns a reason to stop. The search asks after each seed, and when it has waited for some time.
    fn poll(&mut self, _summary: &Summary, _has_waited: bool) -> Option<Stop> {
        None
    }
}

/// Reads a variable that selects seeds. It does not change their runs.
pub(crate) fn variable(name: &str) -> Result<Option<u64>, Error> {
    let Some(text) = std::env::var_os(name) else { return Ok(None) };
    let number = text.to_str().and_then(|text| text.parse().ok());
    number.map(Some).ok_or_else(|| wrong(format!("{name} is {text:?}; expected a whole number")))
}

/// The variable that selects a single seed.
pub(crate) const SEED: &str = "RAFTBOX_SEED";

impl<'a> Search<'a> {
    #[doc(hidden)]
    pub fn new(subject: Result<Searchable<'a>, Error>, seeds: Range<u64>) -> Self {
        Self { subject, settings: Settings { seeds, ..Settings::default() } }
    }

    /// Sets the number of threads. The default is one for each core.
    pub fn jobs(mut self, jobs: usize) -> Self {
        self.settings.jobs = Some(jobs);
        self
    }

    /// Runs every `count`-th seed, from the `index`-th on, counted from 1: `shard(2, 4)` is the share of the second of four machines.
    ///
    /// Without it, a search finds its shard in a Slurm array, a Kubernetes Indexed Job or an AWS Batch array.
    pub fn shard(mut self, index: u64, count: u64) -> Self {
        self.settings.shard = Some((index, count));
        self
    }

    /// Starts no seed after this real time. That is no failure.
    pub fn budget(mut self, budget: Duration) -> Self {
        self.settings.budget = Some(budget);
        self
    }

    /// Starts no seed after a failure.
    pub fn fail_fast(mut self) -> Self {
        self.settings.fail_fast = true;
        self
    }

    /// Runs each seed twice. If the runs differ, the seed fails with the property `determinism`.
    pub fn twice(mut self) -> Self {
        self.settings.twice = true;
        self
    }

    /// Saves the result of each seed in a file. The next search runs the failed seeds first, and skips those that passed with the
    /// same programs. `{shard}` in the path becomes the number of the shard, and `raftbox merge` joins such files.
    pub fn ledger(mut self, file: impl AsRef<Path>) -> Self {
        self.settings.ledger = Some(file.as_ref().to_owned());
        self
    }

    /// Runs the seeds, and panics if one of them fails. Use it in a `#[test]`.
    ///
    /// # Panics
    /// With each cause of failures, and the way to reproduce it. Also after an [`Error`], and if a guest reports a property as
    /// reachable that no seed has reached.
    #[track_caller]
    pub fn check(self) {
        let checked = || {
            if let (Ok(subject), Some(seed)) = (&self.subject, variable(SEED)?) {
                println!("{}", bug::catch_in(Some(seed), || (subject.story)(seed))?);
            }
            self.run().map(|summary| summary.problems())
        };
        if let Some(message) = checked().unwrap_or_else(|error| Some(error.to_string())) {
            panic!("{message}");
        }
    }

    /// Runs the seeds, and returns their results.
    ///
    /// # Errors
    /// If a program does not build or cannot run, or the ledger cannot be written.
    pub fn run(self) -> Result<Summary, Error> {
        self.run_with(|_, _| ())
    }

    /// Does the same as [`run`](Self::run), and passes each failing seed to `report` at once, in the order of the seeds.
    ///
    /// # Errors
    /// As for `run`.
    pub fn run_with(mut self, mut report: impl FnMut(u64, &[Broken])) -> Result<Summary, Error> {
        let Settings { seeds, jobs, shard, .. } = &mut self.settings;
        match (variable(SEED)?, variable("RAFTBOX_SEEDS")?) {
            (Some(seed), _) => (*seeds, *shard) = (seed..seed.saturating_add(1), None),
            (None, Some(count)) => seeds.end = seeds.start.saturating_add(count),
            (None, None) => {}
        }
        *jobs = variable("RAFTBOX_JOBS")?.and_then(|jobs| usize::try_from(jobs).ok()).or(*jobs);
        if shard.is_none() {
            *shard = Some(shard::of_this_process(seeds, &mut std::io::stderr()));
        }
        let (summary, errors) = self.follow(&mut report)?;
        errors.into_iter().next().map_or(Ok(summary), Err)
    }

    /// Runs the seeds, and ignores `RAFTBOX_SEED` and similar variables. Errors of a seed or the ledger are returned beside the summary.
    #[doc(hidden)]
    pub fn follow(self, observer: &mut dyn Observer) -> Result<(Summary, Vec<Error>), Error> {
        let (mut subject, Settings { seeds, jobs, shard, budget, fail_fast, twice, ledger }) =
            (self.subject?, self.settings);
        let (index, shards) = shard.unwrap_or((1, 1));
        if !(1..=shards).contains(&index) {
            return Err(wrong(format!("there is no shard {index} of {shards}; the first one is 1")));
        }
        let seeds = seeds.start..seeds.end.max(seeds.start);
        let about = &mut subject.about;
        (about.seeds, about.shard) = (seeds.clone(), (index, shards));
        (about.has_budget, about.fails_fast, about.twice) = (budget.is_some(), fail_fast, Some(twice));
        let (mut book, before) = Book::open(ledger.map(|file| shard::fill(&file, (index, shards))), &subject)?;
        let (again, stop, jobs) = (&before.broke, AtomicBool::new(false), jobs.unwrap_or_else(cores));
        let known: BTreeSet<u64> = before.held.iter().chain(again).copied().collect();
        let all = Hunt { seeds: seeds.clone(), shard: index - 1, shards, jobs, stop: &stop };
        let skipped = known.iter().filter(|seed| subject.about.has(**seed)).count();
        let wanted = all.count() - skipped as u64 + again.len() as u64;
        observer.begin(&before, wanted);
        let order = again.iter().copied().chain(all.each().filter(|seed| !known.contains(seed))).peekable();
        let (mut summary, waiting) = (Summary::new(subject.about.clone(), wanted), BTreeMap::new());
        summary.skipped = std::mem::take(&mut book.skipped);
        let mut results = Results {
            summary,
            order,
            waiting,
            again,
            book,
            inputs: subject.inputs.as_deref(),
            observer,
            stop: &stop,
            budget,
            started: now(),
            jobs: jobs as u64,
            forecast: subject.forecast.as_ref(),
        };
        results.report_forecast(0);
        let worker = || bug::catch_in(None, || (subject.worker)(twice));
        let one = |worker: &mut Worker<'_>, seed: u64| {
            // After an error the worker is unusable, so it must not start another seed.
            let outcome =
                bug::catch_in(Some(seed), || worker(seed)).inspect_err(|_| stop.store(true, Ordering::Relaxed))?;
            if fail_fast && outcome.as_ref().is_some_and(|outcome| !outcome.is_well()) {
                // This thread must not start another seed before the result is known.
                stop.store(true, Ordering::Relaxed);
            }
            Ok(outcome)
        };
        let earlier =
            Hunt { seeds: 0..again.len() as u64, shard: 0, shards: 1, jobs: jobs.min(again.len()), stop: &stop };
        let seed_at = |place: u64| again[usize::try_from(place).expect("it is the place of one of them")];
        let mut ended = Ok(());
        if !again.is_empty() {
            ended = earlier.collect(worker, |own, place| one(own, seed_at(place)), |new| results.follow(&new));
        }
        let unknown = |own: &mut Worker<'_>, seed| if known.contains(&seed) { Ok(None) } else { one(own, seed) };
        let ended = ended.and_then(|()| all.collect(worker, unknown, |new| results.follow(&new)));
        let (summary, unwritten) = results.finish();
        Ok((summary, ended.err().map(Error::from).into_iter().chain(unwritten).collect()))
    }
}

/// The time without a result after which a search asks its observer, and looks at its budget.
const PATIENCE: Duration = Duration::from_millis(100);

#[allow(clippy::disallowed_methods, reason = "the wall time only limits the number of seeds")]
fn now() -> Instant {
    Instant::now()
}

/// Collects the results of a search while it runs.
struct Results<'a, I: Iterator<Item = u64>> {
    summary: Summary,
    /// The seeds that the observer has not seen, in order.
    order: Peekable<I>,
    /// The seeds that wait for earlier ones.
    waiting: BTreeMap<u64, Vec<Failure>>,
    /// The seeds that failed before.
    again: &'a [u64],
    book: Book,
    inputs: Option<&'a dyn Inputs>,
    observer: &'a mut dyn Observer,
    /// Whether no more seeds start.
    stop: &'a AtomicBool,
    budget: Option<Duration>,
    started: Instant,
    jobs: u64,
    forecast: Option<&'a Forecast<'a>>,
}

impl<I: Iterator<Item = u64>> Results<'_, I> {
    /// Takes all results, until the last seed has ended. Returns the first error.
    fn follow(&mut self, results: &Receiver<Result<Option<Outcome>, Abort>>) -> Result<(), Abort> {
        let (mut failed, mut has_waited) = (Ok(()), false);
        loop {
            self.poll(failed.is_err(), std::mem::take(&mut has_waited));
            match results.recv_timeout(PATIENCE) {
                Ok(Ok(outcome)) => outcome.into_iter().for_each(|outcome| self.take(outcome)),
                Ok(Err(abort)) => failed = failed.and(Err(abort)),
                Err(RecvTimeoutError::Timeout) => has_waited = true,
                Err(RecvTimeoutError::Disconnected) => return failed,
            }
        }
    }

    /// Stops the search if there is a reason.
    fn poll(&mut self, has_error: bool, has_waited: bool) {
        let summary = &mut self.summary;
        summary.wall = self.started.elapsed();
        let reasons = [
            has_error.then_some(Stop::Error),
            self.observer.poll(summary, has_waited),
            (summary.about.fails_fast && summary.first().is_some()).then_some(Stop::FailFast),
            self.budget.filter(|budget| summary.wall > *budget).map(|_| Stop::Budget),
        ];
        summary.stopped = summary.stopped.or(reasons.into_iter().flatten().next());
        if summary.stopped.is_some() {
            self.stop.store(true, Ordering::Relaxed);
        }
    }

    /// Passes the number of seeds that will probably follow to the programs.
    fn report_forecast(&self, started_seeds: u64) {
        let Some(forecast) = self.forecast else { return };
        // Any seed can be the last one of a search that stops at a failure.
        if self.summary.about.fails_fast || self.summary.stopped.is_some() {
            return;
        }

        let mut remaining_seeds = self.summary.wanted.saturating_sub(started_seeds);
        if let Some(budget) = self.budget {
            let elapsed = self.started.elapsed();
            let affordable =
                u128::from(started_seeds) * budget.saturating_sub(elapsed).as_micros() / elapsed.as_micros().max(1);
            remaining_seeds = remaining_seeds.min(u64::try_from(affordable).unwrap_or(u64::MAX));
        }
        forecast(started_seeds, remaining_seeds);
    }

    fn take(&mut self, outcome: Outcome) {
        self.book.write(&outcome, &self.summary, self.inputs);
        if outcome.is_well() && self.again.binary_search(&outcome.seed).is_ok() {
            self.summary.mended.insert(outcome.seed);
        }
        self.summary.count(&outcome);
        // The other threads are in the middle of their seeds.
        self.report_forecast(self.summary.seeds + self.jobs.saturating_sub(1));
        self.waiting.insert(outcome.seed, outcome.failures);
        while let Some((seed, failures)) = self.order.peek().and_then(|next| self.waiting.remove_entry(next)) {
            self.order.next();
            self.summary.report(seed, &failures, self.observer);
        }
    }

    fn finish(mut self) -> (Summary, Option<Error>) {
        for (seed, failures) in self.waiting {
            self.summary.report(seed, &failures, self.observer);
        }
        let Summary { seeds, wanted, stopped, .. } = self.summary;
        (self.summary.wall, self.summary.stopped) = (self.started.elapsed(), stopped.filter(|_| seeds < wanted));
        self.book.finish(&self.summary);
        (self.summary, self.book.problem)
    }
}
