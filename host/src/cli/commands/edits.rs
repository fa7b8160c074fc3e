//! `edits`: lists raftbox's edits that miss a version of Go, of Rust, or of a library.
//!
//! raftbox changes copies of their sources by *edits*, so that programs run on its simulated machine. An edit *misses*
//! if the sources lack the text that it changes.

use crate::Error;
use crate::cli::arguments::edits::Args;
use crate::cli::exit_code;
use crate::cli::output::edits;
use crate::environment::Environment;
use raftbox_toolchain::fit::{self, Subject};
use raftbox_tools::error::wrong;
use std::io::Write;

/// Runs the command, and returns its exit code.
pub(crate) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let mut exit_code = exit_code::SUCCESS;
    for sources in &args.sources {
        let subject = match sources.to_str() {
            Some("go") => Subject::Go,
            Some("rust") => Subject::Rust,
            _ => Subject::Library(sources),
        };
        let fit = fit::check(subject, &environment.builds()).map_err(|failure| wrong(failure.0))?;
        edits::print(&fit, out)?;
        if !fit.misses.is_empty() {
            exit_code = exit_code::FAILURE;
        }
    }
    Ok(exit_code)
}
