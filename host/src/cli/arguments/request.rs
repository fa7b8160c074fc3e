//! A request to run seeds: the parsed form of `test`, `hunt`, `cluster`, `go test` and `cargo test`.
//!
//! A command that stands for another one builds or changes a [`Request`], and `commands/execute.rs` runs it. Only its
//! [`Runs`] are printed as a command line, and stored as the last failure.

use super::bug_report::BugReport;
use super::comparison::Comparison;
use super::event_filter::Filter;
use super::execution::Execution;
use super::measuring::Measuring;
use super::program_options::ShrinkFlags;
use super::run_files::{OutputPaths, Questions, Sharing};
use crate::cli::results::runs::Runs;
use crate::subject::Subject;
use raftbox_explain::failure::PICTURE_WIDTH;
use raftbox_tools::search::OPEN_SEED_COUNT;
use std::path::PathBuf;

/// All that the user has asked of one search.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) runs: Runs,
    pub(crate) execution: Execution,
    pub(crate) outputs: Outputs,
}

/// The further results of a search. Each field has a flag, and each kind of subject has only some of these flags.
#[derive(Clone, Debug, Default)]
pub(crate) struct Outputs {
    pub(crate) paths: OutputPaths,
    pub(crate) bug_report: BugReport,
    /// The folder for the files that the first failing seed wrote.
    pub(crate) save_files: Option<PathBuf>,
    pub(crate) shrink: ShrinkFlags,
    /// The file for the shrunk run of a cluster.
    pub(crate) shrunk_cluster: Option<PathBuf>,
    pub(crate) harm: Option<PathBuf>,
    pub(crate) questions: Questions,
    pub(crate) sharing: Sharing,
    pub(crate) measuring: Measuring,
    pub(crate) comparison: Option<Comparison>,
    pub(crate) events: bool,
    pub(crate) filter: Filter,
    pub(crate) quiet: bool,
    /// Whether Rust tests are only built.
    pub(crate) no_run: bool,
}

impl Request {
    /// Returns the request of a command line that has no further flags.
    pub(crate) fn new(runs: Runs) -> Self {
        let bug_report = BugReport { width: PICTURE_WIDTH, ..BugReport::default() };
        Self { runs, execution: Execution::default(), outputs: Outputs { bug_report, ..Outputs::default() } }
    }

    /// Whether the output is text for people.
    pub(crate) fn is_text(&self) -> bool {
        self.execution.reports.is_text()
    }

    /// Whether the user has chosen the seeds. In `go test`, `-count` does that too.
    pub(crate) fn has_seeds(&self) -> bool {
        let has_count = matches!(&self.runs.subject, Subject::Go(tests) if tests.has_count());
        self.runs.seeds.is_some() || has_count
    }

    /// Gives a search that has a budget but no seeds so many that only the budget ends it.
    pub(crate) fn fill_budget_with_seeds(&mut self) {
        if self.execution.budget.is_some() && !self.has_seeds() {
            self.runs.seeds = Some(0..OPEN_SEED_COUNT);
        }
    }
}

impl Outputs {
    /// Removes the files that hold one failure, so that a later search does not replace those of the first one.
    pub(crate) fn drop_files_of_failure(&mut self) {
        self.paths = OutputPaths::default();
        self.bug_report.report = None;
        self.save_files = None;
        self.shrink.svg = None;
        self.shrunk_cluster = None;
        self.harm = None;
    }
}
