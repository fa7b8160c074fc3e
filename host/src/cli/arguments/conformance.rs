//! The arguments of `raftbox conformance`, which `commands/conformance.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.
//!
//! A *guest* is a Raft node written for raftbox. A `Case` is one scenario with one seed.

use super::execution::Jobs;
use super::help_texts::{EXIT_CODES, VERBOSE};
use super::output_options::Format;
use super::run_options::RunOptions;
use super::values::{parse_quantity, parse_range};
use crate::cli::results::runs::Runs;
use crate::subject::Subject;
use clap::ValueHint;
use raftbox_event::units::Size;
use raftbox_tools::conformance::Case;
use std::ops::Range;
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  raftbox conformance my-node.wasm
      run everything
  raftbox conformance my-raft
      build the crate in this folder first
  raftbox conformance my-node.wasm --only reports
      run one group: reports, situations, course or random
  raftbox conformance my-node.wasm --only figure-8
      run one scenario
  raftbox conformance my-node.wasm --seeds 0..100
      run more seeds with random faults";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(crate) struct Args {
    /// Your own Raft node: a script (.js), a WebAssembly module, or the folder of its crate, which raftbox builds
    /// [default: the built-in node]
    #[arg(value_name = "GUEST", value_hint = ValueHint::FilePath)]
    pub(crate) guest: Option<PathBuf>,
    /// The same as GUEST, as other commands have it
    #[arg(long = "guest", value_name = "FILE", value_hint = ValueHint::FilePath, conflicts_with = "guest", hide = true)]
    flag: Option<PathBuf>,
    /// Run only this group or scenario; can be repeated
    #[arg(long, value_name = "NAME")]
    pub(crate) only: Vec<String>,
    /// Seeds of the scenarios with random faults
    #[arg(long, alias = "seed", default_value = "0..5", value_name = "A..B", value_parser = parse_range)]
    pub(crate) seeds: Range<u64>,
    /// Memory of each node, 1MiB to 256MiB [default: from the scenario, or 4MiB]
    #[arg(long, value_name = "SIZE", value_parser = parse_quantity::<Size>, help_heading = "Run options")]
    pub(crate) arena: Option<Size>,
    #[command(flatten)]
    pub(crate) jobs: Jobs,
    #[command(flatten)]
    pub(crate) format: Format,
    #[arg(long, short, help = VERBOSE, help_heading = "Output")]
    pub(crate) verbose: bool,
}

impl Args {
    pub(crate) fn guest(&self) -> Option<&PathBuf> {
        self.guest.as_ref().or(self.flag.as_ref())
    }

    /// Returns the run that repeats a case.
    pub(crate) fn runs_to_repeat(&self, case: &Case) -> Runs {
        let options = RunOptions { guest: self.guest().cloned(), arena: self.arena, ..RunOptions::default() };
        Runs { subject: Subject::Scenario(case.name.clone()), seeds: None, changes: options.changes() }.only(case.seed)
    }
}
