//! `edits`: lists raftbox's edits that miss a version of Go, of Rust, or of a library.

use super::paint::{BAD, FAINT, GOOD};
use super::{Environment, Error, code, wrong};
use raftbox_toolchain::fit::{self, Fit, Subject};
use std::io::{self, Write};
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  raftbox edits go rust
      check the Go and the Rust that run in this folder
  GOTOOLCHAIN=go1.28rc1 raftbox edits go
      check another Go
  raftbox edits vendor/tokio
      check a crate or a Go module that raftbox patches or taps

The exit code is 1 if an edit misses. This command compiles nothing, and an
edit that fits can still be wrong.";

#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// `go`, `rust`, or the folder of a crate or a Go module
    #[arg(value_name = "SOURCES", required = true)]
    sources: Vec<PathBuf>,
}

/// Runs the command, and returns its exit code.
pub(super) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let mut exit_code = code::SUCCESS;
    for sources in &args.sources {
        let subject = match sources.to_str() {
            Some("go") => Subject::Go,
            Some("rust") => Subject::Rust,
            _ => Subject::Library(sources),
        };
        let fit = fit::check(subject, &environment.builds()).map_err(|failure| wrong(failure.0))?;
        print(&fit, out)?;
        if !fit.misses.is_empty() {
            exit_code = code::FAILURE;
        }
    }
    Ok(exit_code)
}

fn print(Fit { name, misses }: &Fit, out: &mut dyn Write) -> io::Result<()> {
    match misses.len() {
        0 => writeln!(out, "{GOOD}✓{GOOD:#} {name}: all edits fit")?,
        1 => writeln!(out, "{BAD}✗{BAD:#} {name}: 1 edit misses")?,
        count => writeln!(out, "{BAD}✗{BAD:#} {name}: {count} edits miss")?,
    }
    for miss in misses {
        let consequence = miss.lost_feature.as_ref().map_or("essential".into(), |feature| format!("loses {feature}"));
        writeln!(out, "  {}: {} {FAINT}({consequence}){FAINT:#}", miss.location, miss.reason)?;
    }
    Ok(())
}
