//! `cluster`: runs a cluster of programs, which are ordinary servers, with one seed or many.
//!
//! It does the work of both `run` and `hunt`, and prints its result as `go test` does. This file has only the flags.
//! It reads the cluster file into a [`Recipe`], which describes a cluster before its build. [`ClusterSearch`] does
//! the rest.

use super::account::Questions;
use super::bug_report::BugReport;
use super::comparison::ComparisonFlag;
use super::deferred::DeferredErrors;
use super::events::Filter;
use super::measure::Measuring;
use super::programs::Options;
use super::run_files::OutputPaths;
use super::search::{ClusterSearch, Layout, SAVED_RUN};
use super::shrink::Destination;
use super::{EXIT_CODES, Environment, Error, OutputOptions, RunOptions, Sharing, wrong};
use crate::cluster::{Changes, Recipe};
use clap::{Arg, ValueHint};
use std::io::Write;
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
#[command(after_help = format!("{SAVED_RUN}\n\n{EXAMPLES}\n\n{EXIT_CODES}"), mut_args = hide_guest_flag)]
pub(super) struct Args {
    /// File that describes the cluster, or its pack
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    file: PathBuf,
    /// Write the first failing run to this file, with as few faults and nodes as possible
    #[arg(long, value_name = "TOML", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    shrink: Option<PathBuf>,
    /// Continue runs that break a rule of Raft with aimed faults, and write the first one with a wrong answer to this file
    #[arg(long, value_name = "TOML", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    harm: Option<PathBuf>,
    #[command(flatten)]
    paths: OutputPaths,
    #[command(flatten)]
    bug_report: BugReport,
    #[command(flatten)]
    questions: Questions,
    #[command(flatten)]
    sharing: Sharing,
    /// Print every event and log line of a single seed, instead of the timeline and the account
    #[arg(long, conflicts_with = "quiet", help_heading = "Output")]
    events: bool,
    /// Omit the timeline of a single run, unless it fails, and the accounts of several
    #[arg(long, short, help_heading = "Output")]
    quiet: bool,
    #[command(flatten)]
    filter: Filter,
    #[command(flatten)]
    run_options: RunOptions,
    #[command(flatten)]
    comparison: ComparisonFlag,
    #[command(flatten)]
    measuring: Measuring,
    #[command(flatten)]
    pub(super) options: Options,
}

impl Args {
    /// Returns the changes that the flags make to the cluster file.
    fn changes(&self) -> Changes {
        Changes { scheduling: self.options.scheduling(), ..self.run_options.changes() }
    }

    /// Reads the cluster file, and applies the flags.
    pub(super) fn recipe(&self) -> Result<Recipe, Error> {
        let is_file = true;
        Recipe::read(&self.file.to_string_lossy(), is_file, &self.changes())
    }
}

/// Hides a flag that only Raft guests take. It still parses, so that the error can say what to use instead.
fn hide_guest_flag(flag: Arg) -> Arg {
    if matches!(flag.get_id().as_str(), "guest" | "old" | "arena") { flag.hide(true) } else { flag }
}

/// Runs the command, and returns its exit code.
pub(super) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let name = args.file.to_string_lossy();
    let Options { seeds, execution, save_files, .. } = &args.options;
    let changes = &args.changes();

    let wants_one_run =
        args.harm.is_some() || save_files.is_some() || args.sharing.share || args.events || args.filter.is_given();
    if args.comparison.compare.is_some() && wants_one_run {
        return Err(wrong(
            "--compare runs several searches, so it takes no flag for one run; use a command that it prints",
        ));
    }

    let recipe = args.recipe()?;
    if !recipe.scenario.has_programs() {
        let problem = "there is no table [program]; it says what the nodes run, for example go = \"./server\"";
        return Err(wrong(format!(
            "{name}: {problem}. `raftbox run` and `raftbox hunt` take scenarios of Raft guests"
        )));
    }

    let single_run_output = OutputOptions {
        events: args.events,
        // Here `--quiet` keeps the timeline of a failing run, so the search applies that flag itself.
        quiet: false,
        verbose: execution.reports.verbose,
        format: execution.reports.format,
        filter: args.filter.clone(),
    };
    let search = ClusterSearch {
        layout: Layout::Cluster(single_run_output),
        name: &name,
        changes,
        seeds: seeds.clone(),
        execution,
        is_quiet: args.quiet,
        bug_report: &args.bug_report,
        questions: &args.questions,
        shrink: args.shrink.as_deref().map(Destination::File),
        harm_file: args.harm.as_deref(),
        paths: &args.paths,
        files_folder: save_files.as_deref(),
        sharing: &args.sharing,
        measuring: &args.measuring,
        comparison: args.comparison.compare.as_ref(),
    };
    search.run(Ok(recipe), environment, out, err)
}
