//! The arguments of `raftbox run`, which `commands/run.rs` runs, and the command line that repeats a run.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`. A *plan* is a scenario with a seed. A *guest*
//! is a Raft node written for raftbox, and a *program* is an ordinary server. A *pack* is a file with built programs.

use super::bug_report;
use super::output_options::OutputOptions;
use super::run_files::{self, Sharing};
use super::run_options::RunOptions;
use super::values::parse_range;
use crate::cluster::{Built, Changes};
use crate::environment::quoted;

pub(crate) const EXAMPLES: &str = "\
Examples:
  raftbox
      watch the tour: elections, a partition, a crash
  raftbox run chaos --seed 7
      random faults; the same seed gives the same run
  raftbox hunt chaos --seeds 0..1000
      run 1000 seeds, and print every failure
  raftbox run chaos --seed 7 --out 7.run
      save the run
  raftbox replay 7.run
      run it again, and compare every event
  raftbox run tour --events | less
      print every event, one per line
  raftbox run figure-8:by-count
      run a situation with a broken node
  raftbox run cluster.toml
      run your own servers
  raftbox run calm --guest my-raft
      run your own node instead of the built-in one
  raftbox run rolling-upgrade --guest new.wasm --old old.wasm
      restart each node with a new build, and then go back";

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Built-in scenario (see `raftbox scenarios`), path of a .toml file, or a pack; add :VARIANT to run a variant
    #[arg(default_value = "tour")]
    pub(crate) scenario: String,

    /// Seed of all random choices; the same seed gives the same run. A range, such as 0..100, starts a hunt [default:
    /// the seed in the scenario, or 1; for programs 0, their usual schedule]
    #[arg(long, value_name = "N", value_parser = parse_seeds, allow_negative_numbers = true, help_heading = "Run options")]
    #[arg(alias = "seeds")]
    pub(crate) seed: Option<Seeds>,
    #[command(flatten)]
    pub(crate) run_options: RunOptions,

    /// Run a shared link of guests: its text, or an address that ends with it
    #[arg(long, value_name = "LINK", conflicts_with_all = ["scenario", "seed", "nodes", "profile", "duration", "set", "without", "arena", "old"], help_heading = "Run options")]
    pub(crate) link: Option<String>,
    /// Run the plan of the link with the current node, and print the first event that differs
    #[arg(long, requires = "link", conflicts_with_all = ["guest", "causes_only", "plan_only"], help_heading = "Run options")]
    pub(crate) current: bool,

    #[command(flatten)]
    pub(crate) paths: run_files::OutputPaths,
    /// With --out, save only the causes; a replay computes the effects again
    #[arg(long, requires = "out", help_heading = "Files to write")]
    pub(crate) causes_only: bool,
    /// With --out, save only the plan and the digest
    #[arg(long, requires = "out", conflicts_with = "causes_only", help_heading = "Files to write")]
    pub(crate) plan_only: bool,

    #[command(flatten)]
    pub(crate) bug_report: bug_report::BugReport,

    #[command(flatten)]
    pub(crate) sharing: Sharing,
    #[command(flatten)]
    pub(crate) questions: run_files::Questions,
    #[command(flatten)]
    pub(crate) output: OutputOptions,
}

/// The value of `--seed` in `run`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Seeds {
    One(u64),
    /// A range, which `hunt` runs.
    Many,
}

fn parse_seeds(text: &str) -> Result<Seeds, String> {
    if text.contains("..") {
        // `hunt` parses the range again, so this only checks it.
        parse_range(text)?;
        return Ok(Seeds::Many);
    }
    text.parse().map(Seeds::One).map_err(|_| format!("expected a whole number from 0 to {}", u64::MAX))
}

/// Returns the command that reproduces a run with this seed.
pub(crate) fn reproduce_command(args: &Args, built: &Built, seed: u64) -> String {
    match &args.link {
        // `--guest` is the only flag of `RunOptions` that can accompany `--link`.
        Some(link) => {
            let current = if args.current { " --current" } else { "" };
            format!("raftbox run --link {}{current}{}", quoted(link), args.run_options.changes().flags())
        }
        None => run_command(&args.scenario, seed, &built.changes_to_repeat()),
    }
}

/// Returns the command that runs a seed of a scenario.
pub(crate) fn run_command(scenario: &str, seed: u64, changes: &Changes) -> String {
    format!("raftbox run {} --seed {seed}{}", quoted(scenario), changes.flags())
}
