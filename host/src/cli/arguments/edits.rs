//! The arguments of `raftbox edits`, which `commands/edits.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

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
pub(crate) struct Args {
    /// `go`, `rust`, or the folder of a crate or a Go module
    #[arg(value_name = "SOURCES", required = true)]
    pub(crate) sources: Vec<PathBuf>,
}
