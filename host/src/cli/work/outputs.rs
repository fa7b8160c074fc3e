//! Checks before the build whether all files of a search can be written, so that no long search is lost.
//!
//! A file cannot be written if raftbox did not write the one that has its name, or if its folder is missing or
//! read-only. The check leaves nothing behind, so it can be repeated.

use super::run_files::OutputFiles;
use super::{seeds, shrink_test};
use crate::cli::arguments::execution::Execution;
use crate::cli::arguments::request::Request;
use crate::cli::output::{bug_report, junit, measure};
use crate::{Error, pack};
use raftbox_tools::files::{self, Sealed};
use raftbox_tools::hunt::ledger;
use std::io;

/// Returns an error for the first file of a request that cannot be written.
pub(crate) fn check(request: &Request) -> Result<(), Error> {
    let outputs = &request.outputs;
    let execution = seeds::prepare(&request.execution, &request.runs.seed_range(), &mut io::sink());
    check_files_of_seeds(&execution)?;
    OutputFiles::check(&outputs.paths)?;
    bug_report::check_files(&outputs.bug_report)?;
    measure::check_files(&outputs.measuring.for_shard(execution.shard()))?;

    if let Some(file) = &outputs.shrunk_cluster {
        Sealed::SCENARIO.check("--shrink", file)?;
    }
    if let Some(file) = &outputs.harm {
        Sealed::SCENARIO.check("--harm", file)?;
    }
    if let Some(file) = &outputs.shrink.svg {
        shrink_test::check_picture(file)?;
    }
    if let Some(folder) = &outputs.save_files {
        files::check_folder("--save-files", folder)?;
    }
    Ok(())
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
