//! The arguments of `raftbox run`, which `commands/run.rs` runs, and the command line that repeats a run.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`. A *plan* is a scenario with a seed. A *guest*
//! is a Raft node written for raftbox, and a *program* is an ordinary server. A *pack* is a file with built programs.

use super::bug_report;
use super::output_options::OutputOptions;
use super::request::{Outputs, Request};
use super::run_files::{self, Sharing};
use super::run_options::RunOptions;
use super::values::parse_range;
use crate::Error;
use crate::cli::results::runs::Runs;
use crate::cluster::{Built, Changes};
use crate::subject::Subject;
use raftbox_tools::error::wrong;
use std::ops::Range;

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
    /// With --out, save only the causes of a run of guests; a replay computes the effects again
    #[arg(long, requires = "out", help_heading = "Files to write")]
    pub(crate) causes_only: bool,
    /// With --out, save only the plan and the digest of a run of guests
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
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Seeds {
    One(u64),
    /// A range, which starts a search.
    Many(Range<u64>),
}

fn parse_seeds(text: &str) -> Result<Seeds, String> {
    if text.contains("..") {
        return parse_range(text).map(Seeds::Many);
    }
    text.parse().map(Seeds::One).map_err(|_| format!("expected a whole number from 0 to {}", u64::MAX))
}

impl Args {
    /// Returns the runs that these arguments choose.
    pub(crate) fn runs(&self) -> Runs {
        let subject = match &self.link {
            Some(text) => Subject::Link { text: text.clone(), is_current: self.current },
            None => Subject::Scenario(self.scenario.clone()),
        };
        let runs = Runs { subject, seeds: None, changes: self.run_options.changes() };
        match &self.seed {
            Some(Seeds::One(seed)) => runs.only(*seed),
            Some(Seeds::Many(seeds)) => Runs { seeds: Some(seeds.clone()), ..runs },
            None => runs,
        }
    }

    /// Returns the arguments that repeat a run. These flags override those of that run.
    pub(crate) fn repeating(mut self, runs: &Runs) -> Result<Self, Error> {
        let changes = self.run_options.changes();
        if let Subject::Link { text, is_current } = &runs.subject {
            // `--guest` is the only flag of `RunOptions` that can accompany `--link`.
            let is_changed = !Changes { guest: None, ..changes.clone() }.flags().is_empty();
            if self.seed.is_some() || is_changed {
                return Err(wrong("the last failure is the run of a link, so no flag can change its seed or its plan"));
            }
            self.link = Some(text.clone());
            self.current = *is_current;
        } else {
            self.scenario = runs.subject.name();
        }

        self.seed = self.seed.or(runs.chosen_seed().map(Seeds::One));
        self.run_options = RunOptions::of(runs.changes.clone().overridden_by(changes));
        Ok(self)
    }

    /// Returns the search that a range of seeds stands for.
    pub(crate) fn into_search(self) -> Result<Request, Error> {
        if self.causes_only || self.plan_only {
            return Err(wrong("--causes-only and --plan-only need a single seed, for example --seed 17"));
        }

        let mut request = Request::new(self.runs());
        request.execution.reports.verbose = self.output.verbose;
        request.execution.reports.format = self.output.format;
        request.outputs = Outputs {
            paths: self.paths,
            bug_report: self.bug_report,
            questions: self.questions,
            sharing: self.sharing,
            events: self.output.events,
            filter: self.output.filter,
            quiet: self.output.quiet,
            ..request.outputs
        };
        Ok(request)
    }

    /// Returns the run that repeats a seed of the cluster that these arguments have built.
    pub(crate) fn runs_to_repeat(&self, built: &Built, seed: u64) -> Runs {
        match self.link {
            Some(_) => self.runs(),
            None => Runs { changes: built.changes_to_repeat().of_flags(), ..self.runs().only(seed) },
        }
    }
}

/// Returns the command that reproduces a run with this seed.
pub(crate) fn reproduce_command(args: &Args, built: &Built, seed: u64) -> String {
    args.runs_to_repeat(built, seed).to_string()
}
