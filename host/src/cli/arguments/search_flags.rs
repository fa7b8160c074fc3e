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
use super::run_files::{OutputPaths, Questions, Sharing};
use super::run_options::RunOptions;
use crate::cluster::Changes;
use clap::ValueHint;
use std::path::PathBuf;

#[derive(clap::Args, Debug)]
pub(crate) struct SearchFlags {
    #[command(flatten)]
    pub(crate) options: Options,
    #[command(flatten)]
    run_options: RunOptions,
    #[command(flatten)]
    pub(crate) comparison: ComparisonFlag,

    /// Look for visible harm. If servers break a rule of Raft, raftbox continues the run with aimed faults. It writes
    /// the first run in which a client gets a wrong answer to this file
    #[arg(long, value_name = "TOML", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) harm: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) paths: OutputPaths,
    #[command(flatten)]
    pub(crate) bug_report: BugReport,
    #[command(flatten)]
    pub(crate) questions: Questions,
    #[command(flatten)]
    pub(crate) sharing: Sharing,
    #[command(flatten)]
    pub(crate) measuring: Measuring,

    /// Print every event and log line of a single seed, instead of the timeline and the account
    #[arg(long, conflicts_with = "quiet", help_heading = "Output")]
    pub(crate) events: bool,
    /// Print only the failures and the result. A single run that fails keeps its timeline
    #[arg(long, short, help_heading = "Output")]
    pub(crate) quiet: bool,
    #[command(flatten)]
    pub(crate) filter: Filter,
}

impl SearchFlags {
    /// Returns the changes that the flags make to the scenario.
    pub(crate) fn changes(&self) -> Changes {
        Changes { scheduling: self.options.scheduling(), ..self.run_options.changes() }
    }
}
