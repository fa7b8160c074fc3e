//! The arguments of `raftbox init`, which `commands/init.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

use clap::ValueHint;
use std::path::PathBuf;

const DETAILS: &str = "\
raftbox finds the server among the Go or Rust packages in this folder. It takes
the servers from a compose file and its Dockerfile, but runs none of their
commands, and reads neither .env nor secrets. A line with TODO marks each thing
that it cannot know. It then runs the servers once without faults, and reports
what they do.

It replaces no file. After an edit of cluster.toml, run it again for the report.

Exit codes:
  0  cluster.toml exists, and its servers have run; this is no verdict on them
  2  there is no server here, a file has a mistake, or the server did not build
  3  a file could not be written";

#[derive(clap::Args, Debug)]
#[command(after_help = DETAILS)]
pub(crate) struct Args {
    /// Take the servers from this compose file [default: the nearest one that has a cluster]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) compose: Option<PathBuf>,
    /// Also write a workflow for GitHub Actions
    #[arg(long)]
    pub(crate) ci: bool,
}
