//! The flags that `hunt` and `cluster` share.
//!
//! The two commands are one search. They differ only in their default seeds, in the form of `--shrink`, and in the
//! layout of their result.

use super::account::Questions;
use super::bug_report::BugReport;
use super::comparison::ComparisonFlag;
use super::events::Filter;
use super::measure::Measuring;
use super::programs::Options;
use super::run_files::OutputPaths;
use super::search::ClusterSearch;
use super::shrink::Destination;
use super::{OutputOptions, RunOptions, Sharing};
use crate::cluster::Changes;
use crate::tool::Tool;
use clap::ValueHint;
use std::path::PathBuf;

#[derive(clap::Args, Debug)]
pub(super) struct SearchFlags {
    #[command(flatten)]
    pub(super) options: Options,
    #[command(flatten)]
    run_options: RunOptions,
    #[command(flatten)]
    comparison: ComparisonFlag,

    /// Continue runs of servers that break a rule of Raft with aimed faults, and write the first one with a wrong answer to this file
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

    /// Print every event and log line of a single seed, instead of the timeline and the account
    #[arg(long, conflicts_with = "quiet", help_heading = "Output")]
    events: bool,
    /// Print only the failures and the result. A single run that fails keeps its timeline
    #[arg(long, short, help_heading = "Output")]
    quiet: bool,
    #[command(flatten)]
    filter: Filter,
}

impl SearchFlags {
    /// Returns the changes that the flags make to the scenario.
    pub(super) fn changes(&self) -> Changes {
        Changes { scheduling: self.options.scheduling(), ..self.run_options.changes() }
    }

    /// Returns the search of a command. `name` is its scenario or file, as the user wrote it.
    pub(super) fn to_search<'a>(
        &'a self,
        tool: Tool,
        name: &'a str,
        shrink: Option<Destination<'a>>,
    ) -> ClusterSearch<'a> {
        let Options { seeds, execution, save_files, .. } = &self.options;
        let single_run_output = OutputOptions {
            events: self.events,
            // Here `--quiet` keeps the timeline of a failing run, so the search applies that flag itself.
            quiet: false,
            verbose: execution.reports.verbose,
            format: execution.reports.format,
            filter: self.filter.clone(),
        };

        ClusterSearch {
            tool,
            single_run_output,
            name,
            changes: self.changes(),
            seeds: seeds.clone(),
            execution,
            is_quiet: self.quiet,
            bug_report: &self.bug_report,
            questions: &self.questions,
            shrink,
            harm_file: self.harm.as_deref(),
            paths: &self.paths,
            files_folder: save_files.as_deref(),
            sharing: &self.sharing,
            measuring: &self.measuring,
            comparison: self.comparison.compare.as_ref(),
        }
    }
}
