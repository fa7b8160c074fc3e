//! The arguments of `raftbox cluster`, which `commands/cluster.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.
//!
//! A *guest* is a Raft node written for raftbox, unlike the ordinary servers of a cluster. A *pack* is a file with
//! built servers.

use super::help_texts::{EXIT_CODES, SAVED_RUN};
use super::request::Request;
use super::search_flags::SearchFlags;
use crate::subject::Subject;
use clap::{Arg, ValueHint};
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  raftbox cluster cluster.toml
      run a cluster once, and print what happens
  raftbox cluster cluster.toml --seeds 0..200
      run 200 seeds, and print every failure
  raftbox cluster cluster.toml --seeds 17 --shrink small.toml
      find the few faults that the failure of seed 17 needs
  raftbox cluster cluster.toml --seeds 17 --likelihood
      find the events between which that failure became certain
  raftbox cluster cluster.toml --seeds 17 --node S2 --from 3s --to 4s
      print the events of one node in one second
  raftbox cluster cluster.toml --seeds 17 --out 17.run
      save the run, for `raftbox replay 17.run` on any machine

A file has the keys of a scenario, and says what the nodes run:

  nodes = 3
  for = \"20s\"

  [program]
  go = \"./server\"            # a Go package, or rust = \"./server\"
  args = [\"-id\", \"{node}\"]   # the addresses are 10.0.0.1, 10.0.0.2 and so on

  [faults]
  partition = { every = \"5s\", lasts = [\"1s\", \"3s\"] }
  crash = { every = \"8s\", lasts = [\"0s\", \"2s\"] }";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{SAVED_RUN}\n\n{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(crate) struct Args {
    /// File that describes the cluster, or its pack
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    file: PathBuf,
    #[command(flatten)]
    flags: Flags,
}

#[derive(clap::Args, Debug)]
#[command(mut_args = hide_guest_flag)]
pub(crate) struct Flags {
    #[command(flatten)]
    search: SearchFlags,
    /// Write the first failing run to this file, with as few faults and nodes as possible
    #[arg(long, value_name = "TOML", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    shrink: Option<PathBuf>,
}

impl Args {
    pub(crate) fn into_request(self) -> Request {
        self.flags.into_request(Subject::Cluster(self.file.to_string_lossy().into_owned()))
    }
}

impl Flags {
    pub(crate) fn into_request(self, subject: Subject) -> Request {
        let mut request = self.search.into_request(subject);
        request.outputs.shrunk_cluster = self.shrink;
        request
    }
}

/// Hides a flag that only Raft guests take. It still parses, so that the error can say what to use instead.
fn hide_guest_flag(flag: Arg) -> Arg {
    if matches!(flag.get_id().as_str(), "guest" | "old" | "arena") { flag.hide(true) } else { flag }
}
