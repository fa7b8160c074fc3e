//! Checks before the build whether all files of a search can be written, so that no long search is lost.
//!
//! A file cannot be written if raftbox did not write the one that has its name, or if its folder is missing or
//! read-only. The check leaves nothing behind, so it can be repeated.

use super::run_files::OutputFiles;
use super::seeds;
use crate::cli::arguments::bug_report::BugReport;
use crate::cli::arguments::execution::Execution;
use crate::cli::arguments::measuring::Measuring;
use crate::cli::arguments::run_files::OutputPaths;
use crate::cli::output::{bug_report, junit, lanes, measure};
use crate::{Error, pack};
use raftbox_tools::files::{self, Sealed};
use raftbox_tools::hunt::ledger;
use std::path::Path;

/// The flags of a command that name files to write. A command leaves out those that it does not have.
#[derive(Default)]
pub(crate) struct Outputs<'a> {
    /// `--junit`, `--ledger`, `--cover` and `--pack`, as [`seeds::prepare`] returns them.
    pub(crate) execution: Option<&'a Execution>,
    /// `--out`, `--history`, `--html` and `--perfetto`.
    pub(crate) paths: Option<&'a OutputPaths>,
    pub(crate) bug_report: Option<&'a BugReport>,
    /// `--data` and `--plot`, for this shard.
    pub(crate) measuring: Option<&'a Measuring>,
    /// `--shrink` of a cluster.
    pub(crate) shrink: Option<&'a Path>,
    pub(crate) harm: Option<&'a Path>,
    /// `--svg` of a Go or Rust test.
    pub(crate) svg: Option<&'a Path>,
    pub(crate) save_files: Option<&'a Path>,
}

impl Outputs<'_> {
    /// Returns an error for the first file that cannot be written.
    pub(crate) fn check(&self) -> Result<(), Error> {
        self.execution.map(check_files_of_seeds).transpose()?;
        self.paths.map(OutputFiles::check).transpose()?;
        self.bug_report.map(bug_report::check_files).transpose()?;
        self.measuring.map(measure::check_files).transpose()?;

        if let Some(file) = self.shrink {
            Sealed::SCENARIO.check("--shrink", file)?;
        }
        if let Some(file) = self.harm {
            Sealed::SCENARIO.check("--harm", file)?;
        }
        if let Some(file) = self.svg {
            files::check_new("--svg", file, lanes::MARK, "picture by raftbox")?;
        }
        if let Some(folder) = self.save_files {
            files::check_folder("--save-files", folder)?;
        }
        Ok(())
    }
}

fn check_files_of_seeds(execution: &Execution) -> Result<(), Error> {
    junit::check_file(&execution.reports)?;
    seeds::cover_file(execution)?;
    if let Some(file) = &execution.ledger {
        files::check_new("--ledger", file, ledger::MARK, "ledger")?;
    }
    if let Some(file) = &execution.pack {
        pack::check(file)?;
    }
    Ok(())
}
