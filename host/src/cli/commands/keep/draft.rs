//! The types that the searches for a *kept file* share. Such a file is a regression test that survives edits.
//!
//! A search tries many candidates, and measures how often the best one fails. The result is a [`Draft`].

use crate::Error;
use crate::cli::arguments::keep::Args;
use crate::cli::interrupts;
use crate::cli::output::waiting::Waiting;
use crate::cli::results::last_failure::LastFailure;
use crate::environment::Environment;
use crate::kept::FOLDER;
use crate::paths::shortest_form;
use raftbox_scenario::kept::Kept;
use raftbox_tools::files;
use raftbox_tools::keep::{Limits, Measured, Stop};
use std::io::Write;
use std::path::{Path, PathBuf};

/// The default of `--runs` for servers, whose seeds take seconds.
pub(crate) const RUNS_OF_SERVERS: u64 = 300;

/// The default of `--runs` for tests, and for Raft nodes written for raftbox.
pub(crate) const RUNS_OF_OTHERS: u64 = 3_000;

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

/// The end of the search for a file.
pub(crate) enum Ending {
    Drafted(Box<Draft>),
    /// No other seed has failed in the same way.
    NeverAgain,
    Interrupted,
}

impl Ending {
    /// Takes the result of a search, which is `None` if nothing has failed.
    pub(crate) fn of(result: Result<Option<Draft>, Stop>) -> Result<Self, Error> {
        match result {
            Ok(Some(draft)) => Ok(Self::Drafted(Box::new(draft))),
            Ok(None) => Ok(Self::NeverAgain),
            Err(Stop::Interrupted) => Ok(Self::Interrupted),
            Err(Stop::Aborted(abort)) => Err(abort.into()),
        }
    }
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

    /// Calls `search` with the limits of the flags, and shows its progress.
    pub(crate) fn with_limits<T>(
        &self,
        default_runs: u64,
        err: &mut dyn Write,
        search: impl FnOnce(Limits<'_>) -> T,
    ) -> T {
        let mut waiting = Waiting::new(self.environment, err);
        let runs_max = self.args.runs.unwrap_or(default_runs);
        search(Limits {
            threads: self.args.jobs.threads(),
            runs: runs_max,
            progress: &mut |runs| waiting.update(|| describe_progress(runs, runs_max)),
            interrupted: interrupts::stop_flag(),
        })
    }
}

/// Describes the runs so far. `runs_max` limits the choice of a file, and then its measurement.
fn describe_progress(runs: u64, runs_max: u64) -> String {
    format!("looking for a reliable file: {runs} runs (up to {runs_max} to choose it, then {runs_max} to measure it)")
}

/// Separates a measurement from its candidate.
pub(crate) fn split_off_candidate<C>(measured: Measured<C>) -> (C, Measured<()>) {
    let Measured { candidate, rate, other_failures, witnesses, total_runs } = measured;
    (candidate, Measured { candidate: (), rate, other_failures, witnesses, total_runs })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_progress_names_both_limits() {
        assert!(describe_progress(32, 300).ends_with("32 runs (up to 300 to choose it, then 300 to measure it)"));
    }
}
