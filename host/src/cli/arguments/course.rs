//! The flags of `go test` for a *lab*: a student's Raft with the tester of its course.
//!
//! raftbox *watches* a lab: it checks the rules of Raft on its RPCs. With `--faults`, a seed draws numbered *steps*,
//! such as crashes, which replace the tests.

use super::bug_report::BugReport;
use crate::test::FaultSteps;
use clap::ValueHint;
use std::path::PathBuf;

#[derive(clap::Args, Debug, Default)]
#[command(next_help_heading = "Raft lab of a course")]
pub(crate) struct Course {
    /// Run the lab's Raft under raftbox's own random faults, in place of the tests
    #[arg(long, conflicts_with_all = ["pack", "svg"])]
    pub(crate) faults: bool,
    /// Keep only the steps of --faults with these numbers, as --shrink prints them
    #[arg(long, value_name = "N,N", value_delimiter = ',', requires = "faults")]
    pub(crate) steps: Option<Vec<usize>>,
    /// Write the cluster of the first failure as one HTML file, without the sources
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, conflicts_with = "pack", help_heading = "Files to write")]
    pub(crate) html: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) bug_report: BugReport,
    /// Leave the verdict to the lab's tester, and do not watch the RPCs
    #[arg(long, conflicts_with_all = ["faults", "html", "report"])]
    pub(crate) no_watch: bool,
}

impl Course {
    /// Returns the steps that replace the tests, or `None` without `--faults`.
    pub(crate) fn fault_steps(&self) -> Option<FaultSteps> {
        if !self.faults {
            return None;
        }
        match &self.steps {
            Some(numbers) => Some(FaultSteps::Only(numbers.clone())),
            None => Some(FaultSteps::All),
        }
    }
}
