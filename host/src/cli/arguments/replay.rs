//! The arguments of `raftbox replay`, which `commands/replay.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

use super::bug_report;
use super::output_options::OutputOptions;
use clap::ValueHint;
use std::path::PathBuf;

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Run file to replay, and to compare event by event [default: the seed of the last failure in this folder, with
    /// your current code]
    #[arg(value_name = "RUN", value_hint = ValueHint::FilePath)]
    pub(crate) run: Option<PathBuf>,
    /// Guest that made the run, if the file does not contain it; with --current, the guest to compare with
    #[arg(long, requires = "run", value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) guest: Option<PathBuf>,
    /// Run the same plan with the current node or programs, and print the first event that differs
    #[arg(long, requires = "run")]
    pub(crate) current: bool,
    /// Save the run in the current format, with its events and its account, so that later releases open it whole
    #[arg(long, requires = "run", conflicts_with = "current", value_name = "NEW", value_hint = ValueHint::FilePath)]
    #[arg(help_heading = "Files to write")]
    pub(crate) out: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) bug_report: bug_report::BugReport,
    #[command(flatten)]
    pub(crate) output: OutputOptions,
}
