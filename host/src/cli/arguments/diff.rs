//! The arguments of `raftbox diff`, which `commands/diff.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

use clap::ValueHint;
use std::path::PathBuf;

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// First run file
    #[arg(value_name = "A", value_hint = ValueHint::FilePath)]
    pub(crate) first: PathBuf,
    /// Second run file
    #[arg(value_name = "B", value_hint = ValueHint::FilePath)]
    pub(crate) second: PathBuf,
    /// Guest for run files without effects, which raftbox must run again
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) guest: Option<PathBuf>,
}
