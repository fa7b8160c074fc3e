//! `--shrink` and `--svg` of Go and Rust tests: finds the few forced thread switches that a failure needs.
//!
//! A *lab* is a student's Raft from a course. With `--faults` it runs under random faults, so those are shrunk instead.

use crate::Error;
use crate::cli::arguments::program_options::ShrinkFlags;
use crate::cli::arguments::reports::ReportOptions;
use crate::cli::interrupts;
use crate::cli::output::{course, lanes, shrunk_test};
use crate::test::{Excerpt, Runner};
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
    threads: usize,
    reports: &ReportOptions,
    out: &mut dyn Write,
) -> Result<Option<Runner>, Error> {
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

    if let Some(shrunk_faults) = runner.shrink_fault_steps(seed, threads, interrupts::stop_flag())? {
        course::print_steps(seed, &shrunk_faults, is_text, out)?;
        return Ok(Some(shrunk_faults.runner));
    }
    let Some(shrunk) = runner.shrink(seed, threads, interrupts::stop_flag())? else { return Ok(None) };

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
