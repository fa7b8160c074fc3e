//! The search of a cluster as the user has asked for it, and the checks of whether its flags fit together.
//!
//! A *guest* is a Raft node written for raftbox, and a *program* is an ordinary server. A *walk* is a run of random
//! large steps, as in `hunt deep`. A *kept file* is a regression test from `raftbox keep`.

use crate::Error;
use crate::cli::arguments::bug_report::BugReport;
use crate::cli::arguments::comparison::Comparison;
use crate::cli::arguments::execution::Execution;
use crate::cli::arguments::measuring::Measuring;
use crate::cli::arguments::output_options::OutputOptions;
use crate::cli::arguments::request::Request;
use crate::cli::arguments::run_files::{OutputPaths, Questions, Sharing};
use crate::cli::work::{seeds, sharing};
use crate::cluster::{Built, Changes};
use crate::tool::Tool;
use raftbox_scenario::Scenario;
use raftbox_tools::error::wrong;
use std::ops::Range;
use std::path::Path;

/// The place for the shrunk runs of a search.
#[derive(Clone, Copy)]
pub(crate) enum Destination<'a> {
    /// The output gets one shrunk run for each violated property.
    Output,
    /// This file gets the first failing run.
    File(&'a Path),
}

/// A search as the user has asked for it.
pub(crate) struct ClusterSearch<'a> {
    /// `hunt` prints a title, the failures and the totals. `cluster` ends with a status line like that of `go test`.
    pub(crate) tool: Tool,
    /// The options for a single seed that is printed as by `run`.
    pub(crate) single_run_output: OutputOptions,
    /// The scenario or file, as the user wrote it.
    pub(crate) name: &'a str,
    /// The flags that change the scenario.
    pub(crate) changes: Changes,
    /// `None` stands for the usual seed of the cluster.
    pub(crate) seeds: Option<Range<u64>>,
    pub(crate) execution: &'a Execution,
    pub(crate) is_quiet: bool,
    pub(crate) questions: &'a Questions,
    pub(crate) shrink: Option<Destination<'a>>,
    /// The file for a run in which the first broken rule of Raft gives a client a wrong answer.
    pub(crate) harm_file: Option<&'a Path>,
    pub(crate) bug_report: &'a BugReport,
    pub(crate) paths: &'a OutputPaths,
    /// The folder for the files that the first failing seed wrote.
    pub(crate) files_folder: Option<&'a Path>,
    pub(crate) sharing: &'a Sharing,
    pub(crate) measuring: &'a Measuring,
    pub(crate) comparison: Option<&'a Comparison>,
}

impl<'a> ClusterSearch<'a> {
    /// Returns the search of a request. `name` is its scenario or file, as the user wrote it.
    pub(crate) fn new(request: &'a Request, tool: Tool, name: &'a str) -> Self {
        let Request { runs, execution, outputs } = request;
        let single_run_output = OutputOptions {
            events: outputs.events,
            // Here `--quiet` keeps the story of a failing run, so the search applies that flag itself.
            quiet: false,
            verbose: execution.reports.verbose,
            format: execution.reports.format,
            filter: outputs.filter.clone(),
        };
        let shrunk_file = outputs.shrunk_cluster.as_deref().map(Destination::File);

        Self {
            tool,
            single_run_output,
            name,
            changes: runs.changes.clone(),
            seeds: runs.seeds.clone(),
            execution,
            is_quiet: outputs.quiet,
            bug_report: &outputs.bug_report,
            questions: &outputs.questions,
            shrink: shrunk_file.or(outputs.shrink.shrink.then_some(Destination::Output)),
            harm_file: outputs.harm.as_deref(),
            paths: &outputs.paths,
            files_folder: outputs.save_files.as_deref(),
            sharing: &outputs.sharing,
            measuring: &outputs.measuring,
            comparison: outputs.comparison.as_ref(),
        }
    }

    /// Refuses the flags that do not fit `--compare`.
    pub(crate) fn check_comparison(&self) -> Result<(), Error> {
        if seeds::cover_file(self.execution)?.is_some() {
            return Err(wrong("--cover counts the lines of one search, and a comparison has several"));
        }

        if self.execution.reports.annotate {
            return Err(wrong("--annotate needs the accounts of one search, and a comparison has several"));
        }

        let writes_one_run = self.harm_file.is_some() || self.files_folder.is_some();
        if writes_one_run || self.sharing.share || self.single_run_output.lists_events() {
            return Err(wrong(
                "--compare runs several searches, so it takes no flag for one run; use a command that it prints",
            ));
        }
        Ok(())
    }

    /// Checks whether a built cluster can do what the flags ask for.
    pub(crate) fn check_cluster(&self, built: &Built) -> Result<(), Error> {
        self.check_scenario(&built.scenario)?;
        if self.execution.pack.is_some() && built.kept_goal().is_some() {
            return Err(wrong("--pack: a kept file needs its cluster file; pack that one instead"));
        }
        built.check_settings(self.seed_range(built).start)
    }

    /// Makes those of these checks that need no build.
    pub(crate) fn check_scenario(&self, scenario: &Scenario) -> Result<(), Error> {
        if scenario.faults.walk && (self.measuring.is_wanted() || self.comparison.is_some()) {
            return Err(wrong(format!(
                "{} is a walk, which sets the clocks as it likes, so raftbox cannot measure it; try `chaos`",
                self.name
            )));
        }
        if !scenario.has_programs() {
            self.check_flags_for_guests(scenario)?;
        }
        Ok(())
    }

    /// Refuses the flags that need programs, and `--share` if no link can describe these guests.
    fn check_flags_for_guests(&self, scenario: &Scenario) -> Result<(), Error> {
        if self.harm_file.is_some() {
            return Err(wrong("--harm is for servers; for a Raft guest, `deep` follows a wrong step to its harm"));
        }
        if self.files_folder.is_some() {
            return Err(wrong("--save-files is for programs; the files of a Raft guest have no names"));
        }
        if self.sharing.share {
            sharing::check_can_share(scenario)?;
        }
        Ok(())
    }

    /// Whether each run must go on after its first violation: for its harm, its measurements or its lines of code.
    pub(crate) fn needs_whole_runs(&self) -> bool {
        let is_measured = self.measuring.is_wanted() || self.comparison.is_some();
        self.execution.run_to_end || self.harm_file.is_some() || is_measured || self.execution.cover.is_some()
    }

    pub(crate) fn is_text(&self) -> bool {
        self.execution.reports.is_text()
    }

    pub(crate) fn is_brief(&self) -> bool {
        self.execution.reports.is_brief()
    }

    pub(crate) fn has_single_seed(&self) -> bool {
        self.seeds.as_ref().is_none_or(|seeds| seeds.end - seeds.start == 1)
    }

    pub(crate) fn seed_range(&self, built: &Built) -> Range<u64> {
        self.seeds.clone().unwrap_or(built.default_seed()..built.default_seed().saturating_add(1))
    }
}
