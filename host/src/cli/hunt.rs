//! `hunt`: runs many seeds of a scenario, and prints every failure.
//!
//! It shares its [flags](SearchFlags) and its search with `cluster`. This file reads the scenario into a [`Recipe`],
//! which describes a cluster before its build.

use super::deferred::DeferredErrors;
use super::search::SAVED_RUN;
use super::search_flags::SearchFlags;
use super::shrink::Destination;
use super::{EXIT_CODES, Environment, Error};
use crate::cluster::Recipe;
use crate::tool::Tool;
use clap::Arg;
use std::io::Write;

const EXAMPLES: &str = "\
Examples:
  raftbox hunt
      run 100 seeds of chaos on all cores
  raftbox hunt deep --guest my-raft --seeds 0..2000
      take random large steps, and print the shortest failure
  raftbox hunt chaos --seeds 0..100000 --budget 10m
      run as many of them as possible in ten minutes
  raftbox hunt chaos --seeds 0..5000 --ledger a.jsonl
      run failed seeds first, and skip seeds that passed
  raftbox hunt chaos --seeds 0..5000 --shard 2/4
      run every fourth seed, on the second of four machines
  raftbox hunt chaos --guest my-node.wasm --shrink
      reduce a failure to a small scenario
  raftbox hunt chaos --guest my-node.wasm --html a.html --fail-fast
      stop at the first failure, and save it as a page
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
pub(super) struct Args {
    /// Built-in scenario (see `raftbox scenarios`), path of a .toml file, or a pack
    #[arg(default_value = "chaos")]
    scenario: String,

    #[command(flatten)]
    pub(super) flags: SearchFlags,
    /// Shrink one run for each kind of failure, and print the results
    #[arg(long, help_heading = "Output")]
    shrink: bool,
}

fn with_default_seeds(flag: Arg) -> Arg {
    flag.default_value("0..100").help("Seeds to run: 0..1000 is a thousand seeds, 7 is one")
}

/// Runs the command, and returns its exit code.
pub(super) fn hunt(
    args: &Args,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let search = args.flags.to_search(Tool::Hunt, &args.scenario, args.shrink.then_some(Destination::Output));

    // This step builds the crate of a guest. The search gets its error too, to record a failed build in its reports.
    let recipe = Recipe::read(&args.scenario, Recipe::is_file(&args.scenario), &search.changes);
    search.run(recipe, environment, out, err)
}

#[cfg(test)]
mod tests {
    use crate::cli::parse_range;

    #[test]
    fn seeds_are_read() {
        assert_eq!(
            [parse_range("3..5"), parse_range("7"), parse_range("0..=9")].map(Result::unwrap),
            [3..5, 7..8, 0..10]
        );
        assert!(["", "5..3", "5..5", "a..b", "-1"].into_iter().all(|text| parse_range(text).is_err()));
    }
}
