//! The arguments of `raftbox merge`, which `commands/merge.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

use super::help_texts::EXIT_CODES;
use super::measuring::Measuring;
use super::reports::ReportOptions;
use clap::ValueHint;
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  raftbox hunt chaos --seeds 0..5000 --shard 2/4 --ledger 'shard-{shard}.jsonl'
      run this on each of four machines, with its own number
  raftbox merge shard-*.jsonl
      print the report of all 5000 seeds

It needs only the ledgers. If they lack seeds, it names the shards to run again,
and the exit code is not 0.";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(crate) struct Args {
    /// Ledgers of `hunt`, `cluster`, `test`, `go test` or `cargo test`
    #[arg(required = true, value_name = "LEDGER", value_hint = ValueHint::FilePath)]
    pub(crate) ledgers: Vec<PathBuf>,
    /// Print only the failures and the result
    #[arg(long, short, help_heading = "Output")]
    pub(crate) quiet: bool,
    #[command(flatten)]
    pub(crate) reports: ReportOptions,
    #[command(flatten)]
    pub(crate) measuring: Measuring,
}
