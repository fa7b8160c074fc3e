//! Searches a cluster: runs its seeds, prints the results, and writes the requested files.
//!
//! `hunt` and `cluster` only fill a [`ClusterSearch`] with their flags. It then works in this order:
//!
//! 1. It checks that the files can be written, so that no long search is lost.
//! 2. It builds the nodes. With `--pack`, it writes them to a file for other machines, and stops.
//! 3. It runs the seeds. `cluster` prints a single seed as a whole run, as `run` does.
//! 4. It prints each *cause*, a group of failures that differ only in details. The *account* of a cause lists the few
//!    events that led to it.
//! 5. It shrinks failures, and writes the files of one example run. A [`Header`] has all that determines this run.
//!
//! A *walk* is a run of random large steps, as in `hunt deep`. One failing walk is shrunk without being asked for,
//! and its steps replace the accounts. A *ledger* is a file with the result of each seed, also of earlier searches.

use super::account::{Explainer, Questions, SeedAccount};
use super::annotation::{self, Place};
use super::bug_report::BugReport;
use super::comparison::Comparison;
use super::conclusion;
use super::cost::SeedLength;
use super::cover::{self, CoverFile};
use super::deferred::DeferredErrors;
use super::findings::SearchPrinter;
use super::last_events;
use super::last_failure::{self, LastFailure};
use super::measure::Measuring;
use super::paint::{FAINT, format_thousands};
use super::run::{PrintedRun, link_of_run, run_and_print_seed};
use super::run_files::{OutputFiles, OutputPaths};
use super::scope::status_line;
use super::seeds::Execution;
use super::shrink::{self, Destination, FailingWalk, ShrunkExample};
use super::{
    Environment, Error, OutputOptions, Sharing, brief, code, files, harm, interrupts, json, output_if, plan, project,
    saved_files, wrong,
};
use crate::Summary;
use crate::cluster::{Built, Changes, Nodes, Recipe};
use crate::debug::cover::CountedCluster;
use crate::environment::quoted;
use crate::site::address::SiteAddress;
use crate::tool::Tool;
use raftbox_scenario::judgement::first_breach;
use raftbox_scenario::plan::Header;
use raftbox_tools::search::{About, examples};
use std::io::{self, Write};
use std::ops::Range;
use std::path::Path;

/// The help on the flags that a search shares with `run`.
pub(super) const SAVED_RUN: &str = "\
Flags that save a run take the first failing one. With a single seed, they take
that run in any case.";

/// The seeds that stand for the usual one until the build has revealed it.
const PLACEHOLDER_SEEDS: Range<u64> = 0..1;

/// A search as the user has asked for it.
pub(super) struct ClusterSearch<'a> {
    /// `hunt` prints a title, the failures and the totals. `cluster` ends with the last line of `go test`.
    pub(super) tool: Tool,
    /// The options for a single seed that is printed as by `run`.
    pub(super) single_run_output: OutputOptions,
    /// The scenario or file, as the user wrote it.
    pub(super) name: &'a str,
    /// The flags that change the scenario.
    pub(super) changes: Changes,
    /// `None` stands for the usual seed of the cluster.
    pub(super) seeds: Option<Range<u64>>,
    pub(super) execution: &'a Execution,
    pub(super) is_quiet: bool,
    pub(super) questions: &'a Questions,
    pub(super) shrink: Option<Destination<'a>>,
    /// The file for a run in which the first broken rule of Raft gives a client a wrong answer.
    pub(super) harm_file: Option<&'a Path>,
    pub(super) bug_report: &'a BugReport,
    pub(super) paths: &'a OutputPaths,
    /// The folder for the files that the first failing seed wrote.
    pub(super) files_folder: Option<&'a Path>,
    pub(super) sharing: &'a Sharing,
    pub(super) measuring: &'a Measuring,
    pub(super) comparison: Option<&'a Comparison>,
}

/// A search whose seeds have run.
struct FinishedSearch<'a> {
    request: &'a ClusterSearch<'a>,
    built: &'a Built,
    summary: &'a Summary,
    printer: &'a SearchPrinter<'a>,
    /// The only seed, if the user has seen its whole run.
    printed_run: Option<PrintedRun>,
    /// Whether a seed could not run. The failures before it then get no accounts, and are not shrunk.
    is_aborted: bool,
    /// For `--cover`: its file, and the nodes that have counted.
    cover: Option<&'a (CoverFile, CountedCluster)>,
}

impl ClusterSearch<'_> {
    /// Checks the flags, builds the cluster, and then packs or searches it. Returns the exit code.
    pub(super) fn run(
        self,
        recipe: Result<Recipe, Error>,
        environment: &Environment,
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<u8, Error> {
        // Refuse wrong flags before the build, which can take minutes.
        let execution = &self.execution.prepare(self.seeds.as_ref().unwrap_or(&PLACEHOLDER_SEEDS), err)?;
        if let Some(destination) = self.shrink {
            destination.check()?;
        }
        if let Some(file) = self.harm_file {
            harm::check(file)?;
        }
        self.bug_report.check()?;
        let measuring = &self.measuring.for_shard(execution.shard());
        measuring.check()?;
        if let Some(comparison) = self.comparison {
            self.check_comparison()?;
            return comparison.run(&ClusterSearch { execution, measuring, ..self }, environment, out, err);
        }
        let output_files = OutputFiles::prepare(self.paths, environment)?;
        if self.single_run_output.lists_events() && !self.has_single_seed() {
            return Err(wrong("--events needs a single seed, for example --seeds 17"));
        }

        let build_result = recipe.and_then(|recipe| recipe.build(environment, &mut output_if(self.is_text(), out)));
        if let Err(Error::Build(messages)) = &build_result {
            self.report_failed_build(execution, messages, out)?;
        }
        let built = build_result?;
        self.check_cluster(&built)?;

        if let Some(file) = &execution.pack {
            return write_pack(file, &built, &mut output_if(self.is_text(), out));
        }
        let explainer = &mut Explainer { nodes: &built.nodes, threads: execution.threads(), environment, err };
        ClusterSearch { execution, measuring, ..self }.search(&built, &output_files, explainer, out)
    }

    /// Refuses the flags that do not fit `--compare`.
    fn check_comparison(&self) -> Result<(), Error> {
        if self.execution.cover_file()?.is_some() {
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
    pub(super) fn check_cluster(&self, built: &Built) -> Result<(), Error> {
        if built.scenario.faults.walk && (self.measuring.is_wanted() || self.comparison.is_some()) {
            return Err(wrong(format!(
                "{} is a walk, which sets the clocks as it likes, so raftbox cannot measure it; try `chaos`",
                self.name
            )));
        }
        if self.execution.pack.is_some() && built.kept_goal().is_some() {
            return Err(wrong("--pack: a kept file needs its cluster file; pack that one instead"));
        }
        if !built.scenario.has_programs() {
            self.check_flags_for_guests(built)?;
        }
        built.check_settings(self.seed_range(built).start)
    }

    /// Refuses the flags that need programs, or that need guests with a link.
    fn check_flags_for_guests(&self, built: &Built) -> Result<(), Error> {
        if self.harm_file.is_some() {
            return Err(wrong("--harm is for servers; for a Raft guest, `deep` follows a wrong step to its harm"));
        }
        if self.files_folder.is_some() {
            return Err(wrong("--save-files is for programs; the files of a Raft guest have no names"));
        }
        if self.sharing.share {
            plan::check_can_share(&built.scenario)?;
        }
        Ok(())
    }

    /// Records a failed build in the JSON, the ledger and the JUnit report, so that none shows an earlier pass.
    /// The caller prints the error.
    fn report_failed_build(&self, execution: &Execution, messages: &str, out: &mut dyn Write) -> Result<(), Error> {
        let about = About {
            seeds: self.seeds.clone().unwrap_or(PLACEHOLDER_SEEDS),
            build: Some(messages.to_owned()),
            ..self.changes.about(self.tool, self.name)
        };
        let summary = execution.record_without_program(about)?;
        if !self.is_text() {
            writeln!(out, "{}", json::search(&summary, &[]))?;
        }
        execution.reports.write_junit(self.tool.name(), &[summary])
    }

    /// Runs the seeds, and reports on them. Returns the exit code.
    fn search(
        &self,
        built: &Built,
        output_files: &OutputFiles<'_>,
        explainer: &mut Explainer<'_>,
        out: &mut DeferredErrors<'_>,
    ) -> Result<u8, Error> {
        let execution = self.execution;
        let seeds = self.seed_range(built);
        let count = |file| Ok::<_, Error>((file, CountedCluster::prepare(built, seeds.start, explainer.environment)?));
        let cover = execution.cover_file()?.map(count).transpose()?;
        let mut searchable = built.searchable(self.tool);
        if let Some((_, counted)) = &cover {
            counted.take_over(built, &mut searchable);
        }

        // A printed run passes its outcome on to the search. Only `--twice`, `--ledger` and `--measure` run the seed again.
        let printed_run = self.print_single_seed(built, explainer, out)?;
        let has_outcome =
            printed_run.is_some() && !execution.twice && execution.ledger.is_none() && !self.measuring.is_wanted();
        if has_outcome {
            searchable.reuse_outcome(printed_run.as_ref().map(|run| run.outcome.clone()));
        }

        let about = &About { seeds: seeds.clone(), shard: execution.shard(), ..searchable.about.clone() };
        let printer = &SearchPrinter {
            subject: Some(built.nodes.describe()),
            title_end: execution.describe_shard_and_threads(),
            warnings: plan::warnings(&built.scenario, &built.changes, explainer.environment),
            is_quiet: self.is_quiet && self.tool == Tool::Hunt,
            shows_run: printed_run.is_some(),
            has_outcome,
            has_table: self.measuring.is_wanted(),
            seed_length: SeedLength::of(built),
            ..SearchPrinter::new(about, &execution.reports, explainer.environment)
        };
        let (mut summary, search_result) = execution.search(searchable, seeds, printer, out, explainer.err)?;
        if let Some(run) = &printed_run {
            summary.keep_violation_of_interrupted_seed(&run.outcome);
        }
        let summaries = std::slice::from_ref(&summary);
        let junit_result = execution.reports.write_junit(&about.tool, summaries);

        // Only a hunt reports in full on the seeds before one that could not run.
        let is_aborted = matches!(search_result, Err(Error::Aborted(_)));
        if is_aborted && self.tool != Tool::Hunt {
            printer.print_summary(&summary, out)?;
            return search_result.map(|()| code::NO_RESULT);
        }

        // A file that cannot be written prevents no other result, so its error comes last.
        let finished = FinishedSearch {
            request: self,
            built,
            summary: &summary,
            printer,
            printed_run,
            is_aborted,
            cover: cover.as_ref(),
        };
        let mut deferred_results = vec![search_result, junit_result];
        finished.report(output_files, &mut deferred_results, explainer, out)?;
        deferred_results.push(out.finish());
        interrupts::forgive_ended_runs(&mut deferred_results, summary.conclusion(), explainer.err);
        files::all_written(deferred_results)?;
        Ok(conclusion::exit_code(summaries))
    }

    /// Runs and prints the seed, if there is only one, and the output shows a run. A hunt shows only its events.
    fn print_single_seed(
        &self,
        built: &Built,
        explainer: &mut Explainer<'_>,
        out: &mut dyn Write,
    ) -> Result<Option<PrintedRun>, Error> {
        let output = &self.single_run_output;
        let runs_single_seed = self.has_single_seed() && self.execution.has_first_seed();
        let shows_run = (self.is_text() && self.tool == Tool::Cluster) || output.lists_events();
        if !runs_single_seed || !shows_run {
            return Ok(None);
        }

        let seed = self.seed_range(built).start;
        run_and_print_seed(built, seed, output, self.is_quiet, self.questions, explainer, out).map(Some)
    }

    fn is_text(&self) -> bool {
        self.execution.reports.is_text()
    }

    fn is_brief(&self) -> bool {
        self.execution.reports.is_brief()
    }

    fn has_single_seed(&self) -> bool {
        self.seeds.as_ref().is_none_or(|seeds| seeds.end - seeds.start == 1)
    }

    pub(super) fn seed_range(&self, built: &Built) -> Range<u64> {
        self.seeds.clone().unwrap_or(built.default_seed()..built.default_seed().saturating_add(1))
    }
}

impl FinishedSearch<'_> {
    /// Prints the results, and writes the files. The steps that may fail alone add to `deferred_results`.
    fn report(
        &self,
        output_files: &OutputFiles<'_>,
        deferred_results: &mut Vec<Result<(), Error>>,
        explainer: &mut Explainer<'_>,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        let Self { request, built, summary, printer, .. } = *self;
        let is_text = request.is_text();

        let walk = self.walk_to_shrink();
        let mut accounts = if let Some(run) = &self.printed_run {
            // The short text has the result at its very end.
            if !request.is_brief() {
                self.print_result_after_run(run, out)?;
            }
            run.accounts.clone()
        } else if walk.is_some() && request.is_brief() {
            // The short text prints the causes together with the walk.
            Vec::new()
        } else {
            self.print_causes(explainer, out)?
        };
        if is_text
            && summary.first().is_some()
            && let Some(names) = inherited_variables(built)
        {
            writeln!(out, "note: the programs got {names} from your shell; other values can give other runs")?;
        }

        // The files show the first failing seed, or the only seed. A shrunk walk replaces that example.
        let mut example: Option<Header> = examples::to_save(summary).map(|seed| built.header(seed));
        if let Some(walk) = walk {
            match self.shrink_and_print_walk(walk, explainer, out) {
                Ok(Some(shrunk)) => {
                    example = Some(shrunk.header);
                    accounts = Vec::from_iter(shrunk.account);
                }
                Ok(None) => {}
                Err(error) => deferred_results.push(Err(error)),
            }
        }

        if !self.is_aborted {
            if let Some(destination) = request.shrink {
                deferred_results.push(destination.shrink(built, summary, &mut accounts, is_text, explainer, out));
            }
            if let Some(file) = request.harm_file {
                deferred_results.push(harm::write(file, built, summary, explainer, &mut output_if(is_text, out)));
            }
        }
        printer.print_speed_and_ledger(summary, request.execution.ledger.as_deref(), out)?;

        if !self.is_aborted {
            deferred_results.push(self.write_bug_report(&mut accounts, explainer, out));
        }
        deferred_results.push(self.report_to_ci(&accounts, explainer.err));
        deferred_results.push(output_files.save(built, example.as_ref(), &accounts, &mut output_if(is_text, out)));
        deferred_results.push(self.save_written_files(out));
        deferred_results.push(self.print_link(out));

        if request.measuring.is_wanted() {
            let summaries = std::slice::from_ref(summary);
            deferred_results.push(request.measuring.report(summaries, is_text, printer.environment, out));
        }
        deferred_results.push(self.report_coverage(out));
        self.conclude(walk, out)?;
        project::warn_of_untested_guest(built.nodes.guests(), explainer.err)?;
        Ok(())
    }

    /// Returns the best example among the failing walks, if this is a search of walks.
    fn failing_walk(&self) -> Option<FailingWalk<'_>> {
        let (seed, property) = examples::walk_to_shrink(&self.built.scenario, self.summary)?;
        Some(FailingWalk { seed, property })
    }

    /// Returns the walk that is shrunk without being asked for.
    fn walk_to_shrink(&self) -> Option<FailingWalk<'_>> {
        // The short text has each cause once, and `--likelihood` needs its account in place of its steps.
        let needs_account = self.request.questions.likelihood && self.request.is_brief();
        if self.is_aborted || needs_account || self.request.shrink.is_some() || interrupts::received().is_some() {
            return None;
        }
        self.failing_walk()
    }

    fn shrink_and_print_walk(
        &self,
        walk: FailingWalk<'_>,
        explainer: &mut Explainer<'_>,
        out: &mut dyn Write,
    ) -> Result<Option<ShrunkExample>, Error> {
        let shrunk_run = if self.request.is_brief() {
            brief::search::explain_walk(self.printer, self.built, self.summary, walk, explainer, out)?
        } else {
            shrink::print_walk(self.built, walk, self.request.is_text(), explainer, out)?
        };
        Ok(shrunk_run.map(|run| run.into_example(self.built)))
    }

    /// Prints the causes, and returns their accounts. JSON and the verbose text also get the verdict here.
    fn print_causes(&self, explainer: &mut Explainer<'_>, out: &mut dyn Write) -> Result<Vec<SeedAccount>, Error> {
        let Self { request, built, summary, printer, .. } = *self;
        let questions = request.questions;

        let explains_by_default = self.failing_walk().is_none() && !request.is_quiet;
        let wants_accounts = !self.is_aborted && (explains_by_default || questions.likelihood);
        if !wants_accounts {
            if request.is_brief() {
                brief::search::print_causes(printer, &summary.causes_by_frequency(), out)?;
            } else {
                printer.print_summary(summary, out)?;
            }
            return Ok(Vec::new());
        }

        if request.is_brief() {
            brief::search::explain_causes(printer, built, summary, questions, explainer, out)
        } else if request.is_text() {
            // The accounts need further runs, and the verdict must not wait for them.
            printer.print_verdict(summary, "", out)?;
            let accounts = explainer.explain_search(built, summary, questions, out)?;
            printer.print_statistics(summary, out)?;
            Ok(accounts)
        } else {
            let accounts = explainer.explain_search(built, summary, questions, &mut io::sink())?;
            writeln!(out, "{}", json::search(summary, &accounts))?;
            Ok(accounts)
        }
    }

    /// Prints the result, without the parts that the user has seen in the printed run.
    fn print_result_after_run(&self, run: &PrintedRun, out: &mut dyn Write) -> io::Result<()> {
        let Self { summary, printer, .. } = *self;
        let seed = run.outcome.seed;

        // A ledger can add seeds that failed before, or skip this one.
        let is_whole_search = summary.seeds == 1 && summary.first().is_none_or(|failed_seed| failed_seed == seed);
        if is_whole_search && self.request.is_text() {
            let status = status_line(&printer.about.name, summary.conclusion(), run.ended_at);
            printer.print_end_of_single_run(summary, seed, &status, out)
        } else {
            printer.print_summary(summary, out)
        }
    }

    /// Writes the bug report. It first adds the accounts that the report and `--html` need, but the terminal did not.
    fn write_bug_report(
        &self,
        accounts: &mut Vec<SeedAccount>,
        explainer: &mut Explainer<'_>,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        let Self { request, built, summary, .. } = *self;
        if accounts.is_empty() && (request.bug_report.is_wanted() || request.execution.reports.needs_accounts()) {
            *accounts = explainer.explain_search(built, summary, request.questions, &mut io::sink())?;
        }
        let cause_count = accounts.len();

        // The page has the first failing seed, which need not be the shortest run of its cause. So that seed can need
        // one more account, which the report leaves out. A walk's page has the shrunk run.
        if let Some(seed) = summary.first()
            && let Some(failures) = summary.failures.get(&seed)
            && request.paths.html.is_some()
            && (cause_count == 0 || self.failing_walk().is_none())
            && let Some(breach) = first_breach(failures)
            && !accounts.iter().any(|account| account.seed == seed && account.event == breach.event)
        {
            accounts.extend(explainer.explain_violation(built.header(seed), breach, failures)?);
        }

        *accounts = request
            .bug_report
            .with_commands_and_code(accounts, built, &|seed| summary.about.reproduction_command(seed));
        let cause_accounts = accounts[..cause_count].iter().map(|seed_account| &seed_account.account);
        request.bug_report.write(cause_accounts, &mut output_if(request.is_text(), out))
    }

    /// Prints the annotations, and adds the accounts to the JUnit report.
    fn report_to_ci(&self, accounts: &[SeedAccount], err: &mut dyn Write) -> Result<(), Error> {
        let Self { request, built, summary, .. } = *self;
        let reports = &request.execution.reports;
        if reports.annotate {
            annotation::print(summary, &|cause| Place::in_cluster(cause, accounts, built), err)?;
        }
        if accounts.is_empty() || !reports.needs_accounts() {
            return Ok(());
        }
        reports.write_junit_with_accounts(&summary.about.tool, std::slice::from_ref(summary), accounts)
    }

    /// For `--save-files`: saves the files of all simulated machines, as they were at the first failure.
    fn save_written_files(&self, out: &mut dyn Write) -> Result<(), Error> {
        let Self { request, built, summary, .. } = *self;
        let files_at_failure = |seed| {
            // Without the event of a failure, the seed runs to its end.
            let failure_event = summary.failures.get(&seed).and_then(|failures| failures.first()?.event);
            Ok(built.nodes.written_files(&built.header(seed), failure_event.unwrap_or(u64::MAX))?)
        };
        saved_files::save(request.files_folder, summary.first(), &files_at_failure, request.is_text(), out)
    }

    /// For `--cover`: prints the functions that never ran, and writes the file.
    fn report_coverage(&self, out: &mut dyn Write) -> Result<(), Error> {
        let Some((file, counted)) = self.cover else { return Ok(()) };
        let coverage = counted.coverage();
        cover::print(&coverage, Some(&self.built.scenario), self.request.is_text(), self.printer.environment, out)?;
        file.write(&coverage)
    }

    /// For `--share`: prints the link to the first failing run, or to the only one.
    fn print_link(&self, out: &mut dyn Write) -> Result<(), Error> {
        let Self { request, built, summary, .. } = *self;
        if !request.sharing.share {
            return Ok(());
        }
        let Some(seed) = examples::to_save(summary) else {
            writeln!(output_if(request.is_text(), out), "no seed failed, so there is no link")?;
            return Ok(());
        };

        let header = built.header(seed);
        let link = link_of_run(&built.nodes, &header)?;
        let own_guest_hash = built.changes.guest.as_ref().and(header.guests.first());
        let link = SiteAddress::of_link(request.sharing.site.as_ref(), link, own_guest_hash);
        if request.is_text() {
            writeln!(out, "{FAINT}link        {FAINT:#}{link}")?;
        } else {
            json::Line::Shared { seed, link }.print(out)?;
        }
        Ok(())
    }

    /// Ends the short text with the verdict and the next commands.
    ///
    /// In any format, it remembers a failure for a bare `show`, `shrink` or `replay`: preferably the printed walk.
    fn conclude(&self, walk: Option<FailingWalk<'_>>, out: &mut dyn Write) -> io::Result<()> {
        let is_brief = self.request.is_brief();
        if is_brief {
            match &self.printed_run {
                Some(run) => self.print_result_after_run(run, out)?,
                None => brief::search::print_ending(self.printer, self.summary, "", out)?,
            }
        }

        let environment = self.printer.environment;
        let chosen_seed = walk.map(|walk| walk.seed);
        if let Some((seed, failure)) = last_failure::example(self.summary, chosen_seed)
            && let Some(last_failure) = LastFailure::of_search(self.summary, chosen_seed)
        {
            let last_failure = LastFailure { kept_file: self.built.kept_file(), ..last_failure };
            self.request.execution.reports.batch.set_last_failure(&last_failure);
            last_failure.remember(environment, &mut output_if(is_brief, out))?;
            out.flush()?;
            last_events::keep(&self.built.nodes, &self.built.header(seed), failure, environment);
        }
        out.flush()
    }
}

/// Returns the names of the variables that the programs of a cluster have from the user's shell, if there are any.
fn inherited_variables(built: &Built) -> Option<String> {
    let Nodes::Programs(servers) = &built.nodes else { return None };
    let names = Vec::from_iter(servers.inherited.iter().map(String::as_str)).join(", ");
    if names.is_empty() { None } else { Some(names) }
}

/// Writes a built cluster into a pack, and warns of the user's data in it. Returns the exit code.
fn write_pack(file: &Path, built: &Built, out: &mut dyn Write) -> Result<u8, Error> {
    let kibibytes = format_thousands(built.write_pack(file)? / 1024);
    writeln!(out, "packed {}, {kibibytes} KiB: raftbox hunt {}", built.name, quoted(&file.to_string_lossy()))?;

    if built.scenario.has_programs() {
        let variables = inherited_variables(built).map(|names| format!(", and your values of {names}"));
        writeln!(out, "note: it contains all files that the programs see{}", variables.unwrap_or_default())?;
    }
    Ok(code::SUCCESS)
}
