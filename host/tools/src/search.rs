//! A search runs many seeds of a cluster or a test on all cores. The command line, the library and `Campaign` all use
//! it.
//!
//! The cluster or test is the search's *subject*. Several machines can share a search: each runs one *shard*, every
//! n-th seed. A *ledger* is a file that keeps the result of each seed, for the next search and for `raftbox merge`.
//!
//! A search has two rounds. The first one retries the seeds that the ledger has as failed. The second one runs the
//! seeds of the shard that the ledger does not know. In each round, a [`Hunt`] hands the seeds to a pool of threads,
//! and the calling thread collects their outcomes.
//!
//! ```text
//! seeds 0..10, shard 2 of 2     1, 3, 5, 7, 9
//! the ledger                    3 passed, 7 failed
//! first round                   7
//! second round                  1, 5, 9
//! ```
//!
//! | file | contents |
//! |---|---|
//! | `subject` | the thing that runs, and its description |
//! | `variables` | `RAFTBOX_SEED` and similar variables |
//! | `shard` | finds the share of this machine in an array of jobs |
//! | `collector` | receives the outcomes from the threads, and decides when to stop |
//! | `stopwatch` | measures the time of the budget |
//! | `observer` | lets the command line follow a search |
//! | `summary` | the results of all seeds |
//! | `ledger_writer` | finds the seeds to skip, and writes the ledger |
//! | `merge` | reads the results of several machines from their ledgers |
//! | `examples` | chooses the seeds to save, explain and shrink |

mod collector;
pub mod examples;
mod ledger_writer;
pub mod merge;
mod observer;
pub mod shard;
mod stopwatch;
mod subject;
mod summary;
mod variables;

pub use ledger_writer::record_search_without_program;
pub use observer::Observer;
pub use stopwatch::{Stopwatch, TimeSpent};
pub use subject::{About, FiredProbes, Inputs, OPEN_SEED_COUNT, Probes, RunMode, Searchable, Worker};
pub use summary::{Conclusion, Stop, Summary};

use crate::error::{Error, wrong};
use crate::hunt::{Hunt, Outcome, cores};
use collector::Collector;
use ledger_writer::{EarlierResults, LedgerWriter};
use raftbox_scenario::judgement::Failure;
use raftbox_sim::bug;
use raftbox_sim::engine::Abort;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Many seeds of a cluster or a test. [`check`](Self::check) runs them in a test, and [`run`](Self::run) returns their
/// results.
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
    /// An error of the build waits here until the search runs, so that callers can chain the setters.
    subject: Result<Searchable<'a>, Error>,
    settings: Settings,
}

/// The options of a search. The setters of [`Search`] describe each one.
#[derive(Default)]
struct Settings {
    seeds: Range<u64>,
    jobs: Option<usize>,
    shard: Option<(u64, u64)>,
    budget: Option<Duration>,
    fail_fast: bool,
    twice: bool,
    runs_to_end: bool,
    ledger: Option<PathBuf>,
}

impl Settings {
    /// Applies `RAFTBOX_SEED` and similar variables, which override the settings in the code.
    fn apply_environment(&mut self) -> Result<(), Error> {
        let single_seed = variables::read_number(variables::SEED)?;
        let seed_count = variables::read_number(variables::SEED_COUNT)?;
        if let Some(seed) = single_seed {
            self.seeds = seed..seed.saturating_add(1);
            self.shard = None;
        } else if let Some(count) = seed_count {
            self.seeds.end = self.seeds.start.saturating_add(count);
        }

        if let Some(jobs) = variables::read_number(variables::JOBS)?
            && let Ok(jobs) = usize::try_from(jobs)
        {
            self.jobs = Some(jobs);
        }
        if self.shard.is_none() {
            self.shard = Some(shard::of_this_process(&self.seeds, &mut std::io::stderr()));
        }
        Ok(())
    }

    /// A single seed runs to its end, because it is the way to see a whole run. A ledger has the digest and the
    /// measurements of each whole run.
    fn run_mode(&self) -> RunMode {
        if self.twice {
            RunMode::Twice
        } else if self.runs_to_end || self.ledger.is_some() || self.seeds.end.saturating_sub(self.seeds.start) == 1 {
            RunMode::ToEnd
        } else {
            RunMode::UntilViolation
        }
    }

    /// Checks the settings, and copies them into the description that reports and the ledger get.
    fn fill_description(&self, about: &mut About) -> Result<(), Error> {
        let (shard_number, shard_count) = self.shard.unwrap_or(About::UNSHARDED);
        if !(1..=shard_count).contains(&shard_number) {
            return Err(wrong(format!("there is no shard {shard_number} of {shard_count}; the first one is 1")));
        }

        // A reversed range becomes an empty one, so that `end - start` is always the number of seeds.
        about.seeds = self.seeds.start..self.seeds.end.max(self.seeds.start);
        about.shard = (shard_number, shard_count);
        about.has_budget = self.budget.is_some();
        about.fails_fast = self.fail_fast;
        about.twice = Some(self.twice);
        Ok(())
    }
}

impl<'a> Search<'a> {
    /// Creates a search. If `subject` is an error, the search reports it when it runs.
    pub fn new(subject: Result<Searchable<'a>, Error>, seeds: Range<u64>) -> Self {
        Self { subject, settings: Settings { seeds, ..Settings::default() } }
    }

    /// Sets the number of threads. The default is one for each core.
    pub fn jobs(mut self, jobs: usize) -> Self {
        self.settings.jobs = Some(jobs);
        self
    }

    /// Runs every `count`-th seed, from the `index`-th on, counted from 1: `shard(2, 4)` is the share of the second of
    /// four machines.
    ///
    /// Without it, a search finds its shard in a Slurm array, a Kubernetes Indexed Job or an AWS Batch array.
    pub fn shard(mut self, index: u64, count: u64) -> Self {
        self.settings.shard = Some((index, count));
        self
    }

    /// Starts no seed after this real time, not counting builds. Such a search passes only if each requested fault and
    /// check has happened.
    pub fn budget(mut self, budget: Duration) -> Self {
        self.settings.budget = Some(budget);
        self
    }

    /// Starts no seed after a failure. An inconclusive seed does not stop the search.
    pub fn fail_fast(mut self) -> Self {
        self.settings.fail_fast = true;
        self
    }

    /// Runs each seed to its end. By default, a run of servers ends soon after a violation that no later event can
    /// change, so it lacks later failures.
    pub fn run_to_end(mut self) -> Self {
        self.settings.runs_to_end = true;
        self
    }

    /// Runs each seed twice. If the runs differ, the seed fails with the property `determinism`.
    pub fn twice(mut self) -> Self {
        self.settings.twice = true;
        self
    }

    /// Saves the result of each seed in a file. The next search runs the failed seeds first, and skips those that
    /// passed with the same programs. `{shard}` in the path becomes the number of the shard, and `raftbox merge` joins
    /// such files.
    pub fn ledger(mut self, file: impl AsRef<Path>) -> Self {
        self.settings.ledger = Some(file.as_ref().to_owned());
        self
    }

    /// Runs the seeds, and panics if one of them fails. Use it in a `#[test]`.
    ///
    /// # Panics
    /// With each cause of failures, and the way to reproduce it. Also after an [`Error`], and if a guest reports a
    /// property as reachable that no seed has reached.
    #[track_caller]
    pub fn check(self) {
        let failure_message = match self.print_selected_seed().and_then(|()| self.run()) {
            Ok(summary) => summary.failure_message(),
            Err(error) => Some(error.to_string()),
        };
        if let Some(message) = failure_message {
            panic!("{message}");
        }
    }

    /// Prints the story of the seed that `RAFTBOX_SEED` selects, if that is set.
    fn print_selected_seed(&self) -> Result<(), Error> {
        if let Some(seed) = variables::read_number(variables::SEED)?
            && let Ok(subject) = &self.subject
        {
            let story = bug::catch_in(Some(seed), || (subject.describe_run)(seed))?;
            println!("{story}");
        }
        Ok(())
    }

    /// Runs the seeds, and returns their results.
    ///
    /// # Errors
    /// If a program does not build or cannot run, or the ledger cannot be written.
    pub fn run(self) -> Result<Summary, Error> {
        self.run_with(|_, _| ())
    }

    /// Does the same as [`run`](Self::run), and passes each failing seed to `report` at once, in the order of the
    /// seeds.
    ///
    /// # Errors
    /// As for `run`.
    pub fn run_with(mut self, mut report: impl FnMut(u64, &[Failure])) -> Result<Summary, Error> {
        self.settings.apply_environment()?;
        let (summary, errors) = self.run_observed(&mut report)?;
        match errors.into_iter().next() {
            Some(error) => Err(error),
            None => Ok(summary),
        }
    }

    /// Runs the seeds, and ignores `RAFTBOX_SEED` and similar variables.
    ///
    /// Once the seeds have begun, errors of a seed or of the ledger are returned beside the summary of the others.
    pub fn run_observed(self, observer: &mut dyn Observer) -> Result<(Summary, Vec<Error>), Error> {
        let mut subject = self.subject?;
        let settings = self.settings;
        settings.fill_description(&mut subject.about)?;
        let about = &subject.about;

        let ledger_path = settings.ledger.as_ref().map(|pattern| shard::fill(pattern, about.shard));
        let (ledger, EarlierResults { seeds: earlier, skipped_tally }) = LedgerWriter::open(ledger_path, &subject)?;

        // Choose the seeds. Those that failed before run again even if they are outside of this shard.
        let stop = AtomicBool::new(false);
        let jobs = settings.jobs.unwrap_or_else(cores);
        let (shard_number, shard_count) = about.shard;
        let whole_shard =
            Hunt { seeds: about.seeds.clone(), shard: shard_number - 1, shards: shard_count, jobs, stop: &stop };
        let retried_seeds = &earlier.broke;
        let known_seeds: BTreeSet<u64> = earlier.held.iter().chain(retried_seeds).copied().collect();
        let new_seeds = whole_shard.each().filter(|seed| !known_seeds.contains(seed));
        let known_in_shard = known_seeds.iter().filter(|seed| about.shard_contains(**seed)).count();
        let seed_count = whole_shard.count() - known_in_shard as u64 + retried_seeds.len() as u64;
        observer.begin(&earlier, seed_count);

        let mut collector = Collector {
            summary: Summary { skipped: skipped_tally, ..Summary::new(about.clone(), seed_count) },
            unreported_seeds: retried_seeds.iter().copied().chain(new_seeds).peekable(),
            held_back: BTreeMap::new(),
            retried_seeds,
            ledger,
            inputs: subject.inputs.as_deref(),
            probes: subject.probes,
            observer,
            stop: &stop,
            budget: settings.budget,
            stopwatch: Stopwatch::start(subject.is_compiling),
            thread_count: jobs as u64,
            forecast: subject.forecast.as_ref(),
        };
        collector.report_forecast(0);
        let create_worker = || bug::catch_in(None, || (subject.create_worker)(settings.run_mode()));

        // The first round. A hunt takes only a range, so this one runs over the indexes of the retried seeds.
        let mut result = Ok(());
        if !retried_seeds.is_empty() {
            let count = retried_seeds.len();
            let retries = Hunt { seeds: 0..count as u64, shard: 0, shards: 1, jobs: jobs.min(count), stop: &stop };
            let retry = |worker: &mut Worker<'_>, index: u64| {
                let index = usize::try_from(index).expect("it is an index of `retried_seeds`");
                run_seed(worker, retried_seeds[index], &settings, &stop)
            };
            result = retries.collect(create_worker, retry, |outcomes| collector.receive_all(&outcomes));
        }

        // The second round.
        if result.is_ok() {
            let run_if_new = |worker: &mut Worker<'_>, seed| {
                if known_seeds.contains(&seed) { Ok(None) } else { run_seed(worker, seed, &settings, &stop) }
            };
            result = whole_shard.collect(create_worker, run_if_new, |outcomes| collector.receive_all(&outcomes));
        }

        let (summary, ledger_error) = collector.finish();
        let seed_error = result.err().map(Error::from);
        Ok((summary, seed_error.into_iter().chain(ledger_error).collect()))
    }
}

/// Runs one seed on a thread of the pool. A broken assertion of raftbox itself becomes an error.
fn run_seed(
    worker: &mut Worker<'_>,
    seed: u64,
    settings: &Settings,
    stop: &AtomicBool,
) -> Result<Option<Outcome>, Abort> {
    let result = bug::catch_in(Some(seed), || worker(seed));

    // The collector would stop the search too, but this thread could have started its next seed by then.
    let must_stop = match &result {
        // After an error the worker is unusable.
        Err(_) => true,
        Ok(Some(outcome)) => settings.fail_fast && outcome.broken.iter().any(Failure::is_violation),
        Ok(None) => false,
    };
    if must_stop {
        stop.store(true, Ordering::Relaxed);
    }
    result
}
