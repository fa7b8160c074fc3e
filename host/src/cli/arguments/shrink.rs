//! The arguments of `raftbox shrink`, which `commands/shrink.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

use super::execution::Jobs;
use super::help_texts::EXIT_CODES;
use super::values::parse_quantity;
use clap::ValueHint;
use raftbox_event::units::Span;
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  raftbox shrink
      reduce the last failure in this folder
  raftbox run chaos --seed 7 --guest my-node.wasm --out 7.run
  raftbox shrink 7.run --guest my-node.wasm --out small.run
  raftbox serve small.run
      watch the result
  raftbox shrink 7.run > small.toml
      save a scenario with the same violation: raftbox run ./small.toml
  raftbox shrink 7.run --property liveness

The output is a scenario file that includes the seed. With --out, raftbox also
writes a run file. Ctrl-C stops early, and keeps the best result so far.";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(crate) struct Args {
    /// Run file of a run that violates a property [default: the last failure in this folder]
    #[arg(value_name = "RUN", value_hint = ValueHint::FilePath)]
    pub(crate) run: Option<PathBuf>,
    /// Guest that made the run, if it was not the built-in one; the built-in guest must then pass the result
    #[arg(long, requires = "run", value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) guest: Option<PathBuf>,
    /// Property that the result must violate [default: the first one that the run violates]
    #[arg(long, value_name = "NAME")]
    pub(crate) property: Option<String>,
    #[command(flatten)]
    pub(crate) jobs: Jobs,
    /// Stop after this much real time, not counting builds, and print the best result so far: 90s, 10m
    #[arg(long, value_name = "DURATION", value_parser = parse_quantity::<Span>, help_heading = "Execution")]
    pub(crate) budget: Option<Span>,
    /// Save the result as a run file
    #[arg(long, value_name = "RUN", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) out: Option<PathBuf>,
    #[arg(from_global)]
    pub(crate) verbose: bool,
}
