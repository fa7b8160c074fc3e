//! `run`: runs a scenario, prints the results, and writes the requested files.

use super::account::{self, Explainer, SeedAccount};
use super::deferred::DeferredErrors;
use super::last_failure::LastFailure;
use super::paint::{self, FAINT};
use super::plan::{self, OpenedLink, RunSource, reproduce};
use super::replay::{FirstDifference, SAME, compared_with_link};
use super::report::Report;
use super::watch::Watch;
use super::{Environment, Error, OutputOptions, Run, brief, files, json, output_if, project, scope, wrong};
use crate::Summary;
use crate::cluster::{Built, Nodes};
use crate::environment::quoted;
use crate::site::address::SiteAddress;
use crate::site::html::Page;
use clap::ValueHint;
use raftbox_check::history::edn;
use raftbox_event::Micros;
use raftbox_event::trace::Keep;
use raftbox_explain::perfetto;
use raftbox_programs::Disk;
use raftbox_scenario::plan::Header;
use raftbox_sim::simulation::Record;
use raftbox_tools::hunt::{Outcome, cores};
use raftbox_tools::run_file::RunFile;
use raftbox_tools::search::Conclusion;
use raftbox_tools::share_link;
use serde_json::Value;
use std::fmt::Display;
use std::io::Write;
use std::path::{Path, PathBuf};

/// Runs a scenario.
pub(super) fn run(
    args: &Run,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let source = RunSource::of(args)?;
    args.bug_report.check()?;
    let files = OutputFiles::prepare(&args.paths, environment)?;
    let (built, header, link) = source.build(args, environment, &mut output_if(args.show.format.is_text(), out))?;
    let (nodes, disk) = (&built.nodes, built.nodes.disk().recorder());
    // With --current, the run is not the run of the link.
    let recorded = link.as_ref().filter(|_| !args.current);
    let identity = recorded.map_or_else(|| header.bytes(), |written| header.identity(written.format));
    built.check_settings(header.plan.seed)?;
    let watch = Watch::new(nodes, &header, &args.show, environment, out).named(&built.name);
    let report = watch.run(nodes.engine_on(&disk)?, &identity, kept(args))?;
    // A link only repeats a run, so a fault or a check that never happened does not prevent a pass.
    let report = if link.is_none() { report.require_scope_of(&built) } else { report };
    let opened = link.as_ref().map(|link| OpenedLink::of(link, &header, report.digest(), args.current));
    let conclusion = report.compared(opened.as_ref().is_none_or(OpenedLink::is_well));
    let compare = |written| compared_with_link(written, &report.record, nodes, environment);
    let difference = link.as_ref().filter(|_| args.current).map(compare).transpose()?.flatten();
    let explainer = &mut Explainer { nodes, threads: cores(), environment, err };
    let is_wanted = args.bug_report.report.is_some() || args.paths.html.is_some();
    let accounts = &explain(&report, &built, &args.show, is_wanted, &args.questions, explainer, out)?;
    let drawn = &args.bug_report.complete(accounts, &built, &|seed| Some(reproduce(args, seed)));
    let (private, written) =
        (files.private_parts(nodes, &disk), files.write(&header, drawn, &report.record, nodes, &disk));
    let share = || match nodes.guests() {
        Some(_) => plan::share(&header, report.digest(), recorded).map_err(too_long),
        None => link_of_programs(nodes, &header),
    };
    let shared = args.sharing.share.then(share).transpose()?.map(|link| in_site(link, args, &header));
    if args.show.format.is_json() {
        let mut json = report.json(accounts, conclusion);
        json.first_difference = link.is_some().then(|| difference.as_ref().map(FirstDifference::json));
        let reproduce = reproduce(args, header.plan.seed);
        json.started = Some(json::Started { reproduce, saved_contains: private, link: shared, opened });
        match nodes.guests().is_some() || args.show.lists_events() {
            true => report.write_json(&json, out)?,
            false => writeln!(out, "{}", as_search(&json, &built, &report))?,
        }
    } else {
        write!(out, "{}", plan::warnings(&header.plan.scenario, &built.changes, environment))?;
        writeln!(out, "{FAINT}digest      {FAINT:#}{}", report.digest())?;
        if let (Some(file), Ok(Some(bytes))) = (&args.paths.out, &written) {
            let bytes = paint::format_thousands(*bytes);
            writeln!(out, "{FAINT}saved       {FAINT:#}{bytes} bytes in {}", file.display())?;
            private.iter().try_for_each(|private| writeln!(out, "{private}"))?;
        }
        opened.map_or(Ok(()), |opened| opened.print(out))?;
        match difference {
            Some(difference) => difference.print(["shared", "now"], environment, out)?,
            None if args.current => writeln!(out, "{SAME}")?,
            None => {}
        }
        writeln!(
            output_if(!args.show.is_brief(), out),
            "{FAINT}reproduce   {FAINT:#}{}",
            reproduce(args, header.plan.seed)
        )?;
        shared.map_or(Ok(()), |link| writeln!(out, "{FAINT}link        {FAINT:#}{link}"))?;
    }
    let reported =
        args.bug_report.write(drawn.iter().map(|one| &one.account), &mut output_if(args.show.format.is_text(), out));
    conclude(args, &report, conclusion, environment, out)?;
    project::warn_of_untested_guest(nodes.guests().filter(|_| link.is_none()), err)?;
    files::all_written([written.map(drop), reported, out.finish()])?;
    Ok(scope::exit_code(conclusion))
}

/// Remembers the failure of a run. The short text ends with the verdict and the next commands.
fn conclude(
    args: &Run,
    report: &Report<'_>,
    conclusion: Conclusion,
    environment: &Environment,
    out: &mut dyn Write,
) -> std::io::Result<()> {
    let is_brief = args.show.is_brief();
    brief::run::print_verdict(report, conclusion, &mut output_if(is_brief, out))?;

    let failures = report.failures();
    let first = failures.iter().find(|failure| failure.breach.is_some()).or(failures.first());
    let command = reproduce(args, report.header.plan.seed);
    if let Some(failure) = first.and_then(|first| LastFailure::of_cluster(first, command)) {
        failure.remember(environment, &mut output_if(is_brief, out))?;
    }
    out.flush()
}

/// Returns the URL that opens a link in the site that `--site` names. Without that flag, returns the link.
fn in_site(link: String, args: &Run, header: &Header) -> String {
    let own_node = args.what.guest.as_ref().and(header.guests.first());
    SiteAddress::of_link(args.sharing.site.as_ref(), link, own_node)
}

/// The only seed of a search, after the user has seen its run.
pub(super) struct PrintedRun {
    pub(super) outcome: Outcome,
    /// The simulated time at its end.
    pub(super) time: Micros,
    pub(super) accounts: Vec<SeedAccount>,
}

/// Prints a run up to its digest; the search adds the rest. A quiet run prints its timeline only if it fails.
pub(super) fn run_and_print_seed(
    built: &Built,
    seed: u64,
    show: &OutputOptions,
    is_quiet: bool,
    questions: &account::Questions,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<PrintedRun, Error> {
    let (header, environment, mut held) = (&built.header(seed), explainer.environment, Vec::new());
    let watch = Watch::new(&built.nodes, header, show, environment, if is_quiet { &mut held } else { &mut *out })
        .named(&built.name);
    let mut report = watch.run(explainer.nodes.engine()?, &header.bytes(), Keep::Nothing)?.require_scope_of(built);
    if !report.is_well() {
        out.write_all(&held)?;
    } else if is_quiet {
        report.summary.outline.clear();
    }
    let accounts = explain(&report, built, show, false, questions, explainer, out)?;
    if show.format.is_json() {
        report.write_json(&report.json(&accounts, report.compared(true)), out)?;
    } else {
        if show.is_brief() && report.is_well() {
            writeln!(out, "{FAINT}·{FAINT:#} {}", brief::run::describe_pass(&report))?;
        }
        writeln!(out, "{FAINT}digest      {FAINT:#}{}", report.digest())?;
    }
    Ok(PrintedRun { outcome: report.outcome(), time: report.record.trace.at(), accounts })
}

/// Returns the accounts of a single run, if it fails and an output has a place for them. If the output is text, this prints the
/// report up to its digest, with the verdicts before the runs that the accounts need.
fn explain(
    report: &Report<'_>,
    built: &Built,
    show: &OutputOptions,
    is_for_file: bool,
    questions: &account::Questions,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<Vec<SeedAccount>, Error> {
    let is_wanted = show.has_account() || is_for_file || questions.likelihood;
    if show.is_brief() {
        return brief::run::explain(report, built, is_wanted.then_some(questions), explainer, out);
    }

    let failures = if is_wanted { report.failures() } else { Vec::new() };
    if !show.format.is_text() {
        return explainer.explain(report.header, &failures, questions, &mut std::io::sink());
    }

    print_verdicts(report, show, explainer.environment, out)?;
    let accounts = explainer.explain(report.header, &failures, questions, out)?;
    print_numbers(report, &accounts, out)?;
    Ok(accounts)
}

/// The events that the files and comparisons of a run need.
fn kept(args: &Run) -> Keep {
    match (&args.paths.out, args.causes_only) {
        (Some(_), true) => Keep::Causes,
        (Some(_), false) if !args.plan_only => Keep::All,
        _ if args.current => Keep::All,
        _ => Keep::Nothing,
    }
}

/// Adds the keys of a one-seed search to the JSON of a run of programs, because release 0.1.2 printed them.
fn as_search(run: &json::Run, built: &Built, report: &Report<'_>) -> Value {
    let (mut json, outcome, about) = (serde_json::json!(run), report.outcome(), built.about("hunt"));
    json["command"] = about.command(outcome.seed).into();
    let search = json::search(&Summary::of(about, 1, [(outcome.seed, outcome.failures)]), &[]);
    for key in ["program", "seeds", "failed", "wanted", "stopped", "causes", "coverage"] {
        json[key] = search[key].clone();
    }
    json
}

/// Returns a link with the events of a run of programs.
pub(super) fn link_of_programs(nodes: &Nodes, header: &Header) -> Result<String, Error> {
    let record = nodes.run(header, &header.bytes(), &nodes.disk(), Keep::All)?;
    share_link::recorded(&RunFile::of(header.store(), &record.trace)).map_err(too_long)
}

fn too_long(why: impl Display) -> Error {
    wrong(format!("--share: {why}; use a shorter run, or share a page or a run file (--html or --out)"))
}

/// The flags that write files of a run.
#[derive(clap::Args, Debug)]
pub(super) struct OutputPaths {
    /// Save the run as a run file, for `replay`, `diff`, `shrink` and `serve`
    #[arg(long, value_name = "RUN", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    out: Option<PathBuf>,
    /// Write the requests and replies of all clients, for `raftbox check` and other checkers: Jepsen's EDN for guests, JSON lines for programs
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    history: Option<PathBuf>,
    /// Write the run and the page as one HTML file, which works in any browser without a network
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(super) html: Option<PathBuf>,
    /// Write the run as a trace for Perfetto
    #[arg(long, value_name = "JSON", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    perfetto: Option<PathBuf>,
}

impl OutputPaths {
    /// Returns the flags that write only a page.
    pub(super) fn of_page(file: &Path) -> Self {
        Self { out: None, history: None, html: Some(file.to_owned()), perfetto: None }
    }
}

/// The files that a user wants of a run.
pub(super) struct OutputFiles<'a> {
    out: Option<&'a Path>,
    history: Option<&'a Path>,
    html: Option<Page<'a>>,
    perfetto: Option<&'a Path>,
}

impl<'a> OutputFiles<'a> {
    /// Checks before the run whether the files can be written.
    pub(super) fn prepare(paths: &'a OutputPaths, environment: &'a Environment) -> Result<Self, Error> {
        let [out, history, html, perfetto] =
            [&paths.out, &paths.history, &paths.html, &paths.perfetto].map(Option::as_deref);
        out.map_or(Ok(()), files::check_out)?;
        history.map_or(Ok(()), files::check_history)?;
        perfetto.map_or(Ok(()), |file| files::check_new("--perfetto", file, perfetto::MARK, "trace by raftbox"))?;
        Ok(Self { out, history, html: html.map(|file| Page::find(file, environment)).transpose()?, perfetto })
    }

    /// Returns the paths of the files.
    fn paths(&self) -> impl Iterator<Item = &Path> {
        [self.out, self.history, self.html.as_ref().map(|page| page.file), self.perfetto].into_iter().flatten()
    }

    /// Whether the user wants any file.
    fn is_wanted(&self) -> bool {
        self.paths().next().is_some()
    }

    /// Writes the files of a run. `disk` has recorded the files that its programs read. Returns the size of the run file, if there is one.
    fn write(
        &self,
        header: &Header,
        accounts: &[SeedAccount],
        record: &Record,
        nodes: &Nodes,
        disk: &Disk,
    ) -> Result<Option<u64>, Error> {
        let history = |file: &Path| {
            let recorder = record.checkers.recorder();
            let text = match record.checkers.programs().map(|programs| programs.history().0) {
                None => edn::write(&recorder.history(), |place| recorder.time(place) * 1_000),
                Some(printed) if printed.is_empty() => {
                    let why = "the programs printed no history; a [client] with a `protocol` prints one";
                    return Err(Error::File(format!("--history {}: {why}", file.display())));
                }
                Some(printed) => printed.replacen('{', files::PRINTED_MARK, 1),
            };
            files::write_new("--history", file, text.as_bytes()).map(drop)
        };
        let mut size = None;
        let run = |file| {
            let run = RunFile::of(header.store(), &record.trace).with_guests(nodes.packed(disk)?);
            size = Some(files::write_run(file, &run)?);
            Ok(())
        };
        let findings = accounts
            .iter()
            .filter(|one| one.seed == header.plan.seed)
            .min_by_key(|one| one.event)
            .map(|one| (&one.account, one.findings()));
        let trace = |file| files::write_new("--perfetto", file, nodes.perfetto(header)?.as_bytes()).map(drop);
        files::all_written([
            self.perfetto.map_or(Ok(()), trace),
            self.history.map_or(Ok(()), history),
            self.html.as_ref().map_or(Ok(()), |page| page.write(nodes, header, record.trace.identity(), findings)),
            self.out.map_or(Ok(()), run),
        ])?;
        Ok(size)
    }

    /// Runs a seed of a search again, and writes its files.
    pub(super) fn save(
        &self,
        built: &Built,
        header: Option<&Header>,
        accounts: &[SeedAccount],
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        let Some(header) = header.filter(|_| self.is_wanted()) else {
            return Ok(self
                .paths()
                .try_for_each(|file| writeln!(out, "no seed failed, so {} was not written", file.display()))?);
        };
        let (seed, disk) = (header.plan.seed, built.nodes.disk().recorder());
        let form = if header.plan.scenario == built.scenario { "" } else { ", shrunk," };
        let keep = if self.out.is_some() { Keep::All } else { Keep::Nothing };
        let record = built.nodes.run(header, &header.bytes(), &disk, keep)?;
        let private = self.private_parts(&built.nodes, &disk);
        self.write(header, accounts, &record, &built.nodes, &disk)?;
        for file in self.paths() {
            let replay =
                (Some(file) == self.out).then(|| format!(": raftbox replay {}", quoted(&file.to_string_lossy())));
            writeln!(out, "saved seed {seed}{form} in {}{}", file.display(), replay.unwrap_or_default())?;
        }
        Ok(private.iter().try_for_each(|private| writeln!(out, "{private}"))?)
    }

    /// Returns a note on the data of the user that the run file will contain.
    fn private_parts(&self, nodes: &Nodes, disk: &Disk) -> Option<String> {
        let (Nodes::Programs(servers), Some(_)) = (nodes, self.out) else { return None };
        Some(format!("note: the run file contains {}", servers.private_parts(disk)?))
    }
}

/// Prints the part of a report before its accounts.
pub(super) fn print_verdicts(
    report: &Report<'_>,
    show: &OutputOptions,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    // Programs have no terms and logs, as far as raftbox knows.
    if !show.quiet && !report.header.plan.scenario.has_programs() {
        report.table(environment, out)?;
    }
    report.verdicts(environment, out)?;
    Ok(())
}

/// Prints the part of a report between its accounts and its digest.
pub(super) fn print_numbers(report: &Report<'_>, accounts: &[SeedAccount], out: &mut dyn Write) -> Result<(), Error> {
    let has_guests = !report.header.plan.scenario.has_programs();
    if has_guests || !accounts.is_empty() {
        writeln!(out)?;
    }
    if has_guests {
        report.numbers(out)?;
    }
    Ok(())
}
