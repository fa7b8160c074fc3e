//! The types that the searches for a *kept file* share. Such a file is a regression test that survives edits.
//!
//! A search tries many candidates, and measures how often the best one fails. The result is a [`Draft`].

use crate::Error;
use crate::cli::arguments::execution::real_time;
use crate::cli::arguments::keep::Args;
use crate::cli::deadline::Deadline;
use crate::cli::output::keep::describe_status;
use crate::cli::results::last_failure::LastFailure;
use crate::environment::Environment;
use crate::kept::FOLDER;
use crate::paths::shortest_form;
use raftbox_scenario::kept::Kept;
use raftbox_tools::files;
use raftbox_tools::keep::{Limits, Measured, Status};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The default of `--runs` for servers, whose seeds take seconds.
pub(crate) const RUNS_OF_SERVERS: u64 = 300;

/// The default of `--runs` for tests, and for Raft nodes written for raftbox.
pub(crate) const RUNS_OF_OTHERS: u64 = 3_000;

/// The default of `--runs` if `--budget` limits the search instead.
const RUNS_WITH_BUDGET: u64 = u64::MAX;

/// A failure that is being kept.
pub(crate) struct Keeping<'a> {
    pub(crate) args: &'a Args,
    pub(crate) failure: &'a LastFailure,
    pub(crate) environment: &'a Environment,
}

/// The best file that the search has found.
pub(crate) struct Draft {
    pub(crate) path: PathBuf,
    /// The text of the scenario that precedes the table `[kept]`. It is empty if the file has none of its own.
    pub(crate) own_scenario: String,
    /// The table `[kept]`, still without the property and the seeds.
    pub(crate) kept: Kept,
    /// A description of the faults or the schedule with which it fails.
    pub(crate) description: String,
    /// How often it has failed.
    pub(crate) measured: Measured<()>,
}

impl Keeping<'_> {
    /// Returns a path for a new file. By default it lies below `project`, where `raftbox test` looks.
    pub(crate) fn choose_path(&self, project: &Path) -> Result<PathBuf, Error> {
        if let Some(file) = &self.args.out {
            return Ok(file.clone());
        }

        // The name of a test can have any letters, such as the `/` of a subtest.
        let is_separator = |letter: char| !letter.is_ascii_alphanumeric() && letter != '_';
        let words = Vec::from_iter(self.failure.property.split(is_separator).filter(|word| !word.is_empty()));
        let stem = if words.is_empty() { "failure".into() } else { words.join("-") };

        let folder = shortest_form(&project.join(FOLDER));
        let mut path = folder.join(format!("{stem}.toml"));
        for number in 2.. {
            if path.symlink_metadata().is_err() {
                break;
            }
            path = folder.join(format!("{stem}-{number}.toml"));
        }
        files::check_creatable("keep", &path)?;
        Ok(path)
    }

    /// Returns the value of `--budget`. Without that flag, the time never ends.
    pub(crate) fn budget(&self) -> Duration {
        self.args.budget.map_or(Duration::MAX, real_time)
    }

    /// Returns the most runs to choose a file. `default` applies if no flag limits the search.
    pub(crate) fn runs_max(&self, default: u64) -> u64 {
        self.args.runs.unwrap_or(if self.args.budget.is_some() { RUNS_WITH_BUDGET } else { default })
    }

    /// Calls `search` with its limits, and shows its progress.
    pub(crate) fn with_limits<T>(&self, runs: u64, deadline: &Deadline, search: impl FnOnce(Limits<'_>) -> T) -> T {
        // Without the first run, nothing would be known about the failure.
        let mut grace = Some(deadline.grace());
        let wait = self.environment.show_progress("keeping");
        let runs_max = (runs != RUNS_WITH_BUDGET).then_some(runs);
        let budget_micros = self.budget().as_micros().max(1);
        search(Limits {
            threads: self.args.jobs.threads(),
            runs,
            percent_of_budget: &|| (100 * deadline.spent().real.as_micros() / budget_micros).min(100) as u64,
            progress: &mut |status: Status| {
                grace = None;
                wait.set_status(&describe_status(status, runs_max, deadline.spent().cpu));
            },
            interrupted: deadline.stop_flag(),
        })
    }
}

/// Separates a measurement from its candidate.
pub(crate) fn split_off_candidate<C>(measured: Measured<C>) -> (C, Measured<()>) {
    let Measured { candidate, rate, other_failures, witnesses, total_runs, is_cut_short } = measured;
    (candidate, Measured { candidate: (), rate, other_failures, witnesses, total_runs, is_cut_short })
}
