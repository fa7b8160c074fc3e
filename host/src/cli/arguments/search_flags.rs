//! The flags that `hunt` and `cluster` share.
//!
//! Both commands run the same search over many seeds. They differ only in their default seeds, in the form of
//! `--shrink`, and in the layout of their result.
//!
//! The *account* of a failure lists the few events that led to it.

use super::bug_report::BugReport;
use super::comparison::ComparisonFlag;
use super::event_filter::Filter;
use super::measuring::Measuring;
use super::program_options::Options;
use super::request::{Outputs, Request};
use super::run_files::{OutputPaths, Questions, Sharing};
use super::run_options::RunOptions;
use crate::subject::Subject;
use clap::ValueHint;
use std::path::PathBuf;

#[derive(clap::Args, Debug)]
pub(crate) struct SearchFlags {
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    run_options: RunOptions,
    #[command(flatten)]
    comparison: ComparisonFlag,

    /// Look for visible harm. If servers break a rule of Raft, raftbox continues the run with aimed faults. It writes
    /// the first run in which a client gets a wrong answer to this file
    #[arg(long, value_name = "TOML", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    harm: Option<PathBuf>,
    #[command(flatten)]
    paths: OutputPaths,
    #[command(flatten)]
    bug_report: BugReport,
    #[command(flatten)]
    questions: Questions,
    #[command(flatten)]
    sharing: Sharing,
    #[command(flatten)]
    measuring: Measuring,

    /// Print every event and log line of a single seed, instead of the story and the account
    #[arg(long, conflicts_with = "quiet", help_heading = "Output")]
    events: bool,
    /// Print only the failures and the result. A single run that fails keeps its story
    #[arg(long, short, help_heading = "Output")]
    quiet: bool,
    #[command(flatten)]
    filter: Filter,
}

impl SearchFlags {
    pub(crate) fn into_request(self, subject: Subject) -> Request {
        let mut request = self.options.into_request(subject);
        request.runs.changes = request.runs.changes.overridden_by(self.run_options.changes());
        request.outputs = Outputs {
            paths: self.paths,
            bug_report: self.bug_report,
            harm: self.harm,
            questions: self.questions,
            sharing: self.sharing,
            measuring: self.measuring,
            comparison: self.comparison.compare,
            events: self.events,
            filter: self.filter,
            quiet: self.quiet,
            ..request.outputs
        };
        request
    }
}
