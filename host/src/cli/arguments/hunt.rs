//! The arguments of `raftbox hunt`, which `commands/hunt.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.
//!
//! A *hunt* runs many seeds of a scenario. A *pack* is a file with built servers. A *ledger* is a file with the result
//! of each seed.

use super::help_texts::{EXIT_CODES, SAVED_RUN};
use super::request::Request;
use super::search_flags::SearchFlags;
use crate::subject::Subject;
use clap::Arg;
use clap::builder::ArgPredicate;

const EXAMPLES: &str = "\
Examples:
  raftbox hunt
      run 100 seeds of chaos on all cores
  raftbox hunt deep --guest my-raft --seeds 0..2000
      take random large steps, and print the shortest failure
  raftbox hunt chaos --budget 10m
      run as many seeds as possible in ten minutes
  raftbox hunt chaos --seeds 0..5000 --ledger a.jsonl
      run failed seeds first, and skip seeds that passed
  raftbox hunt chaos --seeds 0..5000 --shard 2/4
      run every fourth seed, on the second of four machines
  raftbox hunt chaos --guest my-node.wasm --shrink
      reduce a failure to a small scenario
  raftbox hunt chaos --guest my-node.wasm --html a.html --fail-fast
      stop at the first failure, and save it as an HTML file
  raftbox hunt chaos --guest my-node.wasm --twice
      check whether your node is deterministic
  raftbox hunt chaos --compare nodes=3,5,7 --plot outages.svg
      measure how long clusters of three sizes are down
  raftbox hunt cluster.toml --seeds 0..200
      run your own servers
  raftbox hunt cluster.toml --pack servers.pack
      build them once, for `raftbox hunt servers.pack` on other machines

`raftbox merge a.jsonl b.jsonl` prints one report for the ledgers of several
machines.";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{SAVED_RUN}\n\n{EXAMPLES}\n\n{EXIT_CODES}"), mut_arg("seeds", with_default_seeds))]
pub(crate) struct Args {
    /// Built-in scenario (see `raftbox scenarios`), path of a .toml file, or a pack
    #[arg(default_value = "chaos")]
    scenario: String,
    #[command(flatten)]
    flags: Flags,
}

#[derive(clap::Args, Debug)]
pub(crate) struct Flags {
    #[command(flatten)]
    search: SearchFlags,
    /// Shrink one run for each kind of failure, and print the results
    #[arg(long, help_heading = "Output")]
    shrink: bool,
}

impl Args {
    pub(crate) fn into_request(self) -> Request {
        self.flags.into_request(Subject::Scenario(self.scenario))
    }
}

impl Flags {
    pub(crate) fn into_request(self, subject: Subject) -> Request {
        let mut request = self.search.into_request(subject);
        request.outputs.shrink.shrink = self.shrink;
        request
    }
}

fn with_default_seeds(flag: Arg) -> Arg {
    flag.default_value("0..100")
        .default_value_if("budget", ArgPredicate::IsPresent, None)
        .help("Seeds to run: 0..1000 is a thousand seeds, 7 is one")
}
