//! The arguments of `raftbox keep`, which `commands/keep.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

use super::execution::Jobs;
use super::values::parse_quantity;
use clap::ValueHint;
use raftbox_event::units::Span;
use std::path::PathBuf;

const DETAILS: &str = "\
raftbox looks for the moves, faults or schedule with which many seeds fail in
the same way. It measures that rate on fresh seeds, and writes enough seeds to
bring the chance of a miss below 1 %. `raftbox test` runs the file first.

At the end of --budget, or at Ctrl-C, raftbox writes the best file so far. If
too few fresh seeds have failed by then, that file is marked as unmeasured.

Exit codes:
  0  a reliable file is written
  2  there is no failure to keep, or it does not repeat
  3  raftbox found no reliable file; it wrote none, or an unmeasured one";

#[derive(clap::Args, Debug)]
#[command(after_help = DETAILS)]
pub(crate) struct Args {
    /// Keep the failure of this seed of the same search [default: the seed of the last failure]
    #[arg(long, value_name = "N", help_heading = "Execution")]
    pub(crate) seed: Option<u64>,
    /// Most runs to look for a reliable file; its measurement can take as many again [default: 300 for servers,
    /// otherwise 3000; no limit with --budget]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(10..=1_000_000), help_heading = "Execution")]
    pub(crate) runs: Option<u64>,
    /// Stop after this much real time, not counting builds, and write the best file so far: 90s, 10m
    #[arg(long, value_name = "DURATION", value_parser = parse_quantity::<Span>, help_heading = "Execution")]
    pub(crate) budget: Option<Span>,
    #[command(flatten)]
    pub(crate) jobs: Jobs,
    /// Write this new file [default: raftbox-kept/PROPERTY.toml, beside the cluster file or in the project]
    #[arg(long, value_name = "TOML", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) out: Option<PathBuf>,
}
