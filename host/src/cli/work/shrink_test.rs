//! `--shrink` and `--svg` of Go and Rust tests: finds the few forced thread switches that a failure needs.
//!
//! A *lab* is a student's Raft from a course. With `--faults` it runs under random faults, so those are shrunk instead.

use crate::Error;
use crate::cli::arguments::execution::Execution;
use crate::cli::arguments::program_options::ShrinkFlags;
use crate::cli::deadline::Deadline;
use crate::cli::interrupts;
use crate::cli::output::{course, lanes, shrunk_run, shrunk_test};
use crate::environment::Environment;
use crate::test::{Excerpt, Runner, Shrinking, ShrinkingStatus};
use raftbox_tools::files;
use std::io::Write;
use std::path::Path;

/// Checks whether the file of `--svg` can be written.
pub(crate) fn check_picture(file: &Path) -> Result<(), Error> {
    files::check_new("--svg", file, lanes::MARK, "picture by raftbox")
}

/// Shrinks the failure of a seed, if the user wants that, and prints the result.
///
/// For a lab under `--faults`, it returns the program with fewer faults, from which the caller writes its files.
pub(crate) fn run(
    flags: &ShrinkFlags,
    runner: &Runner,
    failed_seed: Option<u64>,
    execution: &Execution,
    deadline: &Deadline,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<Option<Runner>, Error> {
    let reports = &execution.reports;
    let is_text = reports.is_text();
    let Some(seed) = failed_seed else {
        if is_text && let Some(file) = &flags.svg {
            writeln!(out, "no seed failed, so there is nothing to draw in {}", file.display())?;
        }
        return Ok(None);
    };
    if !flags.is_wanted() || interrupts::received().is_some() {
        return Ok(None);
    }

    let wait = environment.show_progress(&format!("shrinking seed {seed}"));
    let shrinking = &Shrinking {
        threads: execution.threads(),
        cancelled: deadline.stop_flag(),
        progress: &|ShrinkingStatus { runs, failed_runs, items }| {
            wait.set_status(&format!("{failed_runs} of {runs} runs still failed; {items} steps are left"));
        },
    };
    let shrunk_faults = runner.shrink_fault_steps(seed, shrinking)?;
    let shrunk = if shrunk_faults.is_none() { runner.shrink(seed, shrinking)? } else { None };
    drop(wait);

    let early_end = deadline.early_end();
    if is_text && let Some(early_end) = early_end {
        writeln!(out, "note: {}", shrunk_run::describe_early_end(early_end))?;
    }
    if let Some(shrunk_faults) = shrunk_faults {
        course::print_steps(seed, &shrunk_faults, early_end.is_some(), is_text, out)?;
        return Ok(Some(shrunk_faults.runner));
    }
    let Some(shrunk) = shrunk else { return Ok(None) };

    let language = runner.binary.language;
    let excerpt = if reports.verbose { None } else { Excerpt::of(&shrunk.story) };
    if is_text {
        shrunk_test::print_text(seed, &shrunk, excerpt.as_ref(), language, out)?;
    } else {
        shrunk_test::print_json(seed, &shrunk, out)?;
    }
    if let Some(file) = &flags.svg {
        check_picture(file)?;
        files::write_new("--svg", file, shrunk_test::draw(&shrunk, excerpt.as_ref(), language).as_bytes())?;
    }
    Ok(None)
}
