//! Runs the seeds of a cluster, prints the results, and writes the requested files. `hunt` and `cluster` only fill in their flags.

use super::account::{Explainer, Questions, SeedAccount};
use super::bug_report::BugReport;
use super::deferred::DeferredErrors;
use super::findings::{SearchPrinter, code_of};
use super::last_failure::LastFailure;
use super::paint::{FAINT, format_thousands};
use super::programs::status_line;
use super::run::{OutputFiles, OutputPaths, PrintedRun, link_of_programs, run_and_print_seed};
use super::seeds::Execution;
use super::shrink::{self, Destination};
use super::{
    Environment, Error, OutputOptions, Sharing, brief, code, files, harm, json, kept, output_if, plan, project, wrong,
};
use crate::cluster::{Built, Changes, Nodes, Recipe};
use crate::environment::quoted;
use crate::site::address::SiteAddress;
use crate::{Summary, pack};
use raftbox_scenario::judgement::first_breach;
use raftbox_scenario::plan::Header;
use raftbox_tools::search::{About, examples};
use std::io::{self, Write};
use std::ops::Range;
use std::path::Path;

/// The help on the flags that a search shares with `run`.
pub(super) const SAVED_RUN: &str =
    "Flags that save a run take the first failing one. With a single seed, they take that run in any case.";

/// The form of the output.
pub(super) enum Layout {
    /// A title, the failures, and the totals.
    Hunt,
    /// The failures, and the last line of `go test`. A single seed is shown in this way, as by `run`.
    Cluster(OutputOptions),
}

/// A search as the user has asked for it.
pub(super) struct ClusterSearch<'a> {
    pub(super) layout: Layout,
    /// The scenario or file, as the user wrote it.
    pub(super) name: &'a str,
    pub(super) changes: &'a Changes,
    /// `None` stands for the usual seed of the cluster.
    pub(super) seeds: Option<Range<u64>>,
    pub(super) execution: &'a Execution,
    pub(super) is_quiet: bool,
    pub(super) questions: &'a Questions,
    pub(super) shrink: Option<Destination<'a>>,
    /// The file for a run in which the first wrong step does harm.
    pub(super) harm: Option<&'a Path>,
    pub(super) bug_report: &'a BugReport,
    pub(super) paths: &'a OutputPaths,
    /// The folder for the files that the first failing seed wrote.
    pub(super) keep: Option<&'a Path>,
    pub(super) sharing: &'a Sharing,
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
        let execution = &self.execution.prepare(self.seeds.as_ref().unwrap_or(&(0..1)), err)?;
        self.shrink.map_or(Ok(()), Destination::check)?;
        self.harm.map_or(Ok(()), harm::check)?;
        self.bug_report.check()?;
        let files = OutputFiles::prepare(self.paths, environment)?;
        if matches!(&self.layout, Layout::Cluster(show) if show.lists_events()) && !self.is_single() {
            return Err(wrong("--events needs a single seed, for example --seeds 17"));
        }
        let built = recipe.and_then(|recipe| recipe.build(environment, &mut output_if(self.is_text(), out)));
        if let Err(Error::Build(messages)) = &built {
            self.report_failed_build(execution, messages, out)?;
        }
        let built = built?;
        built.check_settings(self.range(&built).start)?;
        if let Some(file) = &execution.pack {
            return write_pack(file, &built, &mut output_if(self.is_text(), out));
        }
        let explainer = &mut Explainer { nodes: &built.nodes, threads: execution.threads(), environment, err };
        ClusterSearch { execution, ..self }.search(&built, &files, explainer, out)
    }

    /// Records a failed build in the JSON, the ledger and the JUnit report, so none shows an earlier pass. The caller prints the error.
    fn report_failed_build(&self, execution: &Execution, messages: &str, out: &mut dyn Write) -> Result<(), Error> {
        let about = About { seeds: self.seeds.clone().unwrap_or(0..1), ..self.changes.about(self.tool(), self.name) };
        let summary = execution.without_program(About { build: Some(messages.to_owned()), ..about })?;
        writeln!(output_if(!self.is_text(), out), "{}", json::search(&summary, &[]))?;
        execution.reports.write_junit(self.tool(), &[summary])
    }

    fn tool(&self) -> &'static str {
        if let Layout::Hunt = self.layout { "hunt" } else { "cluster" }
    }

    fn is_text(&self) -> bool {
        self.execution.reports.is_text()
    }

    fn is_single(&self) -> bool {
        self.seeds.as_ref().is_none_or(|seeds| seeds.end - seeds.start == 1)
    }

    fn range(&self, built: &Built) -> Range<u64> {
        self.seeds.clone().unwrap_or(built.usual_seed()..built.usual_seed().saturating_add(1))
    }

    /// Runs the seeds. A file that cannot be written prevents no other result, so its error comes last.
    fn search(
        &self,
        built: &Built,
        files: &OutputFiles<'_>,
        explainer: &mut Explainer<'_>,
        out: &mut DeferredErrors<'_>,
    ) -> Result<u8, Error> {
        let (execution, seeds, is_text) = (self.execution, self.range(built), self.is_text());
        let is_hunt = matches!(self.layout, Layout::Hunt);
        let mut subject = built.subject(self.tool());
        let shown = self.show(built, explainer, out)?;
        // Only these two options need another run of the seed.
        let has_outcome = shown.is_some() && !execution.twice && execution.ledger.is_none();
        if has_outcome {
            subject.reuse(shown.as_ref().map(|shown| shown.outcome.clone()));
        }
        let about = &About { seeds: seeds.clone(), shard: execution.shard(), ..subject.about.clone() };
        let printer = SearchPrinter {
            shows_run: shown.is_some(),
            has_outcome,
            ..self.printer(about, built, explainer.environment)
        };
        let (summary, ended) = execution.search(subject, seeds, &printer, out, explainer.err)?;
        let (summaries, is_aborted) = (std::slice::from_ref(&summary), matches!(ended, Err(Error::Aborted(_))));
        let junit = execution.reports.write_junit(&about.tool, summaries);

        // Only a hunt reports on the seeds before one that could not run.
        if is_aborted && !is_hunt {
            printer.summary(&summary, "", out)?;
            return ended.map(|()| code::NO_RESULT);
        }

        let walk = if is_aborted { None } else { self.walk_to_shrink(built, &summary) };
        let mut accounts = match &shown {
            Some(shown) if execution.reports.is_brief() => shown.accounts.clone(),
            Some(shown) => tell_result(&printer, &summary, shown, out).map(|()| shown.accounts.clone())?,
            None if walk.is_some() && execution.reports.is_brief() => Vec::new(),
            None => self.print_causes(&printer, built, &summary, is_aborted, explainer, out)?,
        };
        tell_variables(built, &summary, &mut output_if(is_text, out))?;

        let mut example = examples::to_save(&summary).map(|seed| built.header(seed));
        let shrunk = match self.shrink {
            _ if is_aborted => Ok(()),
            Some(destination) => destination.shrink(built, &summary, &mut accounts, is_text, explainer, out),
            None if let Some(walk) = walk => print_walk(&printer, built, &summary, walk, explainer, out).map(|short| {
                if let Some((header, seed_account)) = short {
                    example = Some(header);
                    accounts = Vec::from_iter(seed_account);
                }
            }),
            None => Ok(()),
        };
        let harm = self.harm.filter(|_| !is_aborted);
        let harm =
            harm.map_or(Ok(()), |file| harm::write(file, built, &summary, explainer, &mut output_if(is_text, out)));
        printer.totals(&summary, execution.ledger.as_deref(), out)?;

        let reported = if is_aborted { Ok(()) } else { self.report(built, &summary, &mut accounts, explainer, out) };
        let saved = files.save(built, example.as_ref(), &accounts, &mut output_if(is_text, out));
        let kept = self.keep_files(built, &summary, out);
        let shared = share(built, examples::to_save(&summary), self.sharing, is_text, out);
        conclude(&printer, &summary, shown.as_ref(), walk.map(|(seed, _)| seed), out)?;
        project::warn_of_untested_guest(built.nodes.guests(), explainer.err)?;
        files::all_written([ended, junit, shrunk, harm, reported, saved, kept, shared, out.finish()])?;
        Ok(code_of(summaries))
    }

    fn printer<'p>(&'p self, about: &'p About, built: &Built, environment: &'p Environment) -> SearchPrinter<'p> {
        SearchPrinter {
            subject: Some(built.nodes.describe()),
            title_end: self.execution.describe(),
            warnings: plan::warnings(&built.scenario, self.changes, environment),
            is_quiet: self.is_quiet && matches!(self.layout, Layout::Hunt),
            ..SearchPrinter::new(about, &self.execution.reports, environment)
        }
    }

    /// Returns the seed and the property of a walk that is shrunk without being asked for.
    fn walk_to_shrink<'s>(&self, built: &Built, summary: &'s Summary) -> Option<(u64, &'s str)> {
        // The short text has each cause once, and `--likelihood` needs its account in place of its steps.
        let has_account = self.questions.likelihood && self.execution.reports.is_brief();
        if has_account || self.shrink.is_some() || super::interrupts::received().is_some() {
            return None;
        }
        examples::of_walks(&built.scenario, summary)
    }

    /// Prints the causes, and returns their accounts. JSON and the verbose text also get the verdict here.
    fn print_causes(
        &self,
        printer: &SearchPrinter<'_>,
        built: &Built,
        summary: &Summary,
        is_aborted: bool,
        explainer: &mut Explainer<'_>,
        out: &mut dyn Write,
    ) -> Result<Vec<SeedAccount>, Error> {
        let has_walk = examples::of_walks(&built.scenario, summary).is_some();
        let wants_accounts = !is_aborted && (self.questions.likelihood || !has_walk && !self.is_quiet);
        match (printer.reports.is_brief(), wants_accounts) {
            (true, true) => {
                return brief::search::explain_causes(printer, built, summary, self.questions, explainer, out);
            }
            (true, false) => brief::search::print_causes(printer, &summary.by_cause(), out)?,
            (false, true) => return self.print_with_accounts(printer, built, summary, explainer, out),
            (false, false) => printer.summary(summary, "", out)?,
        }
        Ok(Vec::new())
    }

    /// Prints the whole result, and returns its accounts. Text has the verdict before the runs that the accounts need.
    fn print_with_accounts(
        &self,
        printer: &SearchPrinter<'_>,
        built: &Built,
        summary: &Summary,
        explainer: &mut Explainer<'_>,
        out: &mut dyn Write,
    ) -> Result<Vec<SeedAccount>, Error> {
        if !self.is_text() {
            let accounts = explainer.explain_search(built, summary, self.questions, &mut io::sink())?;
            writeln!(out, "{}", json::search(summary, &accounts))?;
            return Ok(accounts);
        }

        printer.verdict(summary, "", out)?;
        let accounts = explainer.explain_search(built, summary, self.questions, out)?;
        printer.statistics(summary, out)?;
        Ok(accounts)
    }

    /// Writes the bug report. It first adds the accounts that the report and the page need, but that the terminal output did not.
    fn report(
        &self,
        built: &Built,
        summary: &Summary,
        accounts: &mut Vec<SeedAccount>,
        explainer: &mut Explainer<'_>,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        if accounts.is_empty() && self.bug_report.is_wanted() {
            *accounts = explainer.explain_search(built, summary, self.questions, &mut io::sink())?;
        }
        let causes = accounts.len();
        // The page has the first failing seed, which need not be the shortest run of its cause. A walk's page has the shrunk run.
        if let Some((seed, failures)) = summary.failures.first_key_value()
            && self.paths.html.is_some()
            && (causes == 0 || examples::of_walks(&built.scenario, summary).is_none())
            && let Some(breach) = first_breach(failures)
            && accounts.iter().all(|one| (one.seed, one.event) != (*seed, breach.event))
        {
            accounts.extend(explainer.explain_one(built.header(*seed), breach, failures)?);
        }
        *accounts = self.bug_report.complete(accounts, built, &|seed| summary.about.command(seed));
        self.bug_report.write(accounts[..causes].iter().map(|one| &one.account), &mut output_if(self.is_text(), out))
    }

    /// Shows the run of a single seed, if the output has a place for it.
    fn show(
        &self,
        built: &Built,
        explainer: &mut Explainer<'_>,
        out: &mut dyn Write,
    ) -> Result<Option<PrintedRun>, Error> {
        match &self.layout {
            Layout::Cluster(show)
                if self.is_single() && self.execution.has_first_seed() && (self.is_text() || show.lists_events()) =>
            {
                run_and_print_seed(built, self.range(built).start, show, self.is_quiet, self.questions, explainer, out)
                    .map(Some)
            }
            _ => Ok(None),
        }
    }

    /// Saves the files of all machines at the first failure.
    fn keep_files(&self, built: &Built, summary: &Summary, out: &mut dyn Write) -> Result<(), Error> {
        let last = |seed| summary.failures.get(&seed).and_then(|failures| failures.first()?.event).unwrap_or(u64::MAX);
        let written = |seed| Ok(built.nodes.files(&built.header(seed), last(seed))?);
        kept::save(self.keep, summary.first(), &written, self.is_text(), out)
    }
}

/// Shrinks the example of a search of walks, and prints its steps. Returns the result, with its account.
fn print_walk(
    printer: &SearchPrinter<'_>,
    built: &Built,
    summary: &Summary,
    walk: (u64, &str),
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<Option<(Header, Option<SeedAccount>)>, Error> {
    if !printer.reports.is_brief() {
        return shrink::print_walk(built, walk, printer.reports.is_text(), explainer, out);
    }
    let reduced = brief::search::explain_walk(printer, built, summary, walk, explainer, out)?;
    Ok(reduced.map(|reduced| reduced.into_example(built)))
}

/// Remembers the failure of a search, or the seed of its printed `walk`. The short text ends with the verdict and the next commands.
fn conclude(
    printer: &SearchPrinter<'_>,
    summary: &Summary,
    shown: Option<&PrintedRun>,
    walk: Option<u64>,
    out: &mut dyn Write,
) -> io::Result<()> {
    let is_brief = printer.reports.is_brief();
    match shown {
        _ if !is_brief => {}
        Some(shown) => tell_result(printer, summary, shown, out)?,
        None => brief::search::print_ending(printer, summary, "", out)?,
    }
    if let Some(failure) = LastFailure::of_search(summary, walk) {
        failure.remember(printer.environment, &mut output_if(is_brief, out))?;
    }
    out.flush()
}

/// Prints the result, without the parts that the user has seen with a shown run.
fn tell_result(
    printer: &SearchPrinter<'_>,
    summary: &Summary,
    shown: &PrintedRun,
    out: &mut dyn Write,
) -> io::Result<()> {
    let PrintedRun { outcome, time, .. } = shown;
    // A ledger can add seeds that failed before, or skip this one.
    let is_all = summary.seeds == 1 && summary.first().is_none_or(|seed| seed == outcome.seed);
    if is_all && printer.reports.is_text() {
        printer.single(summary, outcome.seed, &status_line(&printer.about.name, summary.conclusion(), *time), out)
    } else {
        printer.summary(summary, "", out)
    }
}

/// Returns the names of the variables that the programs of a cluster have from the user's shell, if there are any.
fn variables(built: &Built) -> Option<String> {
    let Nodes::Programs(servers) = &built.nodes else { return None };
    Some(Vec::from_iter(servers.inherited.iter().map(String::as_str)).join(", ")).filter(|names| !names.is_empty())
}

/// Names these variables after a failure.
fn tell_variables(built: &Built, summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let Some(names) = variables(built).filter(|_| summary.first().is_some()) else { return Ok(()) };
    writeln!(out, "note: the programs got {names} from your shell; other values can give other runs")
}

/// Writes a cluster into a pack.
fn write_pack(file: &Path, built: &Built, out: &mut dyn Write) -> Result<u8, Error> {
    let (size, name) = (pack::write_cluster(file, built)?, quoted(&file.to_string_lossy()));
    writeln!(out, "packed {}, {} KiB: raftbox hunt {name}", built.name, format_thousands(size >> 10))?;
    if built.scenario.has_programs() {
        let variables = variables(built).map(|names| format!(", and your values of {names}")).unwrap_or_default();
        writeln!(out, "note: it contains all files that the programs see{variables}")?;
    }
    Ok(code::SUCCESS)
}

/// Prints the link to the run of a seed, if the user wants that.
fn share(built: &Built, seed: Option<u64>, sharing: &Sharing, is_text: bool, out: &mut dyn Write) -> Result<(), Error> {
    if !sharing.share {
        return Ok(());
    }
    let Some(seed) = seed else { return Ok(writeln!(output_if(is_text, out), "no seed failed, so there is no link")?) };
    let link = SiteAddress::of_link(sharing.site.as_ref(), link_of_programs(&built.nodes, &built.header(seed))?, None);
    match is_text {
        true => Ok(writeln!(out, "{FAINT}link        {FAINT:#}{link}")?),
        false => Ok(json::Line::Shared { seed, link }.print(out)?),
    }
}
