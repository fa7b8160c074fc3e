//! `run`: runs one seed of a scenario, prints the results, and writes the requested files.
//!
//! A [`Watch`] prints the run while it runs, and returns a [`Report`]. Each failure then gets an *account*: the few
//! events that led to it. `cluster` prints a single seed in the same way, through [`run_and_print_seed`].
//!
//! A *plan* is a scenario with a seed, and a [`Header`] adds the hashes of the nodes' code. The *digest* is a hash of
//! the header and all events. A *link* is a short text with a plan and its digest, so `--link` can repeat and verify a
//! run that somebody has shared. Nodes are either *guests*, written for raftbox, or ordinary *programs*.

use super::account::{Explainer, Questions, SeedAccount};
use super::deferred::DeferredErrors;
use super::difference::{FirstDifference, NO_DIFFERENCE};
use super::last_failure::LastFailure;
use super::paint::{BAD, FAINT, GOOD, format_thousands};
use super::plan::{self, OpenedLink, PreparedRun, RunSource, reproduce_command};
use super::report::Report;
use super::run_files::OutputFiles;
use super::script_link::ScriptLink;
use super::watch::Watch;
use super::{
    Environment, Error, OutputOptions, Run, brief, files, interrupts, json, last_events, output_if, project, scope,
    wrong,
};
use crate::cluster::{Built, Nodes};
use crate::site::address::SiteAddress;
use crate::tool::Tool;
use crate::{Summary, compat};
use raftbox_event::trace::Keep;
use raftbox_event::{Micros, printable};
use raftbox_scenario::plan::Header;
use raftbox_tools::challenge::{self, Attempt};
use raftbox_tools::hunt::{Outcome, cores};
use raftbox_tools::run_file::RunFile;
use raftbox_tools::search::Conclusion;
use raftbox_tools::share_link::{self, Written};
use std::fmt::Display;
use std::io::{self, Write};

/// Runs the command, and returns its exit code.
pub(super) fn run(
    args: &Run,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let is_text = args.output.format.is_text();

    // Check the files before the build, which can take minutes.
    let source = RunSource::of(args)?;
    args.bug_report.check()?;
    let output_files = OutputFiles::prepare(&args.paths, environment)?;
    let PreparedRun { built, header, link, script } = source.build(args, environment, &mut output_if(is_text, out))?;
    let script = script.as_ref();
    let nodes = &built.nodes;
    let disk = nodes.disk().recorder();

    // The digest starts with the encoded header, so a repeated link needs the encoding of its own format.
    // With `--current`, the run is not the run of the link.
    let repeated_link = if args.current { None } else { link.as_ref() };
    let identity = match repeated_link {
        Some(link) => header.identity(link.format),
        None => header.bytes(),
    };

    built.check_settings(header.plan.seed)?;
    let watch = Watch::new(nodes, &header, &args.output, environment, out).named(&built.name);
    let mut report = watch.run(nodes.engine_on(&disk)?, &identity, events_to_keep(args))?;

    // A link only repeats a run, so a fault or a check that never happened does not prevent a pass.
    if link.is_none() {
        report.require_scope_of(&built);
    }
    let opened_link = link.as_ref().map(|link| OpenedLink::of(link, script, &header, report.digest(), args.current));
    let conclusion = if opened_link.as_ref().is_some_and(OpenedLink::fails_to_repeat) {
        Conclusion::Failure
    } else {
        report.conclusion()
    };
    let difference = match &link {
        Some(link) if args.current => FirstDifference::from_link(link, script, &report.record, nodes, environment)?,
        _ => None,
    };

    // Files need the accounts too, even if the terminal does not show them.
    let explainer = &mut Explainer { nodes, threads: cores(), environment, err };
    let is_for_file = args.bug_report.report.is_some() || args.paths.html.is_some();
    let accounts = &explain(&report, &built, &args.output, is_for_file, &args.questions, explainer, out)?;
    let full_accounts =
        &args.bug_report.with_commands_and_code(accounts, &built, &|seed| Some(reproduce_command(args, &built, seed)));

    let privacy_note = output_files.privacy_note(nodes, &disk);
    let files_result = output_files.write(&header, full_accounts, &report.record, nodes, &disk);
    let run_file_size = files_result.as_ref().ok().copied().flatten();
    let new_link =
        if args.sharing.share { Some(make_link(args, &report, nodes, repeated_link, script)?) } else { None };

    let footer = Footer { args, built: &built, report: &report, opened_link, difference, new_link, privacy_note };
    if is_text {
        footer.print_text(run_file_size, environment, out)?;
    } else {
        footer.print_json(accounts, conclusion, out)?;
    }

    let failure_accounts = full_accounts.iter().map(|seed_account| &seed_account.account);
    let bug_report_result = args.bug_report.write(failure_accounts, &mut output_if(is_text, out));
    conclude(args, &built, &report, conclusion, environment, out)?;
    if link.is_none() {
        project::warn_of_untested_guest(nodes.guests(), err)?;
    }

    // A file that cannot be written prevents no other result, so its error comes last.
    let mut results = vec![files_result.map(drop), bug_report_result, out.finish()];
    interrupts::forgive_ended_runs(&mut results, conclusion, err);
    files::all_written(results)?;
    Ok(scope::exit_code(conclusion))
}

/// The data that `run` adds to the report: how to repeat the run, and how it compares with its link.
struct Footer<'a> {
    args: &'a Run,
    built: &'a Built,
    report: &'a Report<'a>,
    /// The result of `--link`.
    opened_link: Option<OpenedLink>,
    /// The result of `--current`, if the runs differ.
    difference: Option<FirstDifference>,
    /// The result of `--share`.
    new_link: Option<String>,
    /// Names the user's data in the run file.
    privacy_note: Option<String>,
}

impl Footer<'_> {
    /// Judges the run of a link that belongs to a challenge.
    fn challenge_verdict(&self) -> Option<challenge::Verdict> {
        self.opened_link.as_ref()?;
        Some(Attempt::of(&self.report.header.plan)?.verdict(&self.report.rulings))
    }

    /// Prints the lines below the report.
    fn print_text(
        self,
        run_file_size: Option<u64>,
        environment: &Environment,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        let Self { args, built, report, .. } = self;
        let challenge_verdict = self.challenge_verdict();
        write!(out, "{}", plan::warnings(&report.header.plan.scenario, &built.changes, environment))?;
        writeln!(out, "{FAINT}digest      {FAINT:#}{}", report.digest())?;

        if let Some(file) = &args.paths.out
            && let Some(size) = run_file_size
        {
            writeln!(out, "{FAINT}saved       {FAINT:#}{} bytes in {}", format_thousands(size), file.display())?;
            if let Some(note) = self.privacy_note {
                writeln!(out, "{note}")?;
            }
        }

        if let Some(opened_link) = self.opened_link {
            opened_link.print(out)?;
        }
        if let Some(challenge::Verdict { challenge, result, message, .. }) = challenge_verdict {
            let (mark, style) = if result == challenge::Outcome::Solved { ('✓', GOOD) } else { ('✗', BAD) };
            writeln!(out, "{FAINT}challenge   {FAINT:#}{style}{mark} {challenge}: {}{style:#}", printable(&message))?;
        }
        match self.difference {
            Some(difference) => difference.print(["shared", "now"], environment, out)?,
            None if args.current => writeln!(out, "{NO_DIFFERENCE}")?,
            None => {}
        }

        if !args.output.is_brief() {
            writeln!(out, "{FAINT}reproduce   {FAINT:#}{}", reproduce_command(args, built, report.header.plan.seed))?;
        }
        if let Some(link) = self.new_link {
            writeln!(out, "{FAINT}link        {FAINT:#}{link}")?;
        }
        Ok(())
    }

    /// Prints the report and this data as one object.
    fn print_json(self, accounts: &[SeedAccount], conclusion: Conclusion, out: &mut dyn Write) -> io::Result<()> {
        let Self { args, built, report, .. } = self;
        let seed = report.header.plan.seed;

        let mut run = report.json(accounts, conclusion);
        if self.opened_link.is_some() {
            run.first_difference = Some(self.difference.as_ref().map(FirstDifference::json));
        }
        run.started = Some(json::Started {
            reproduce: reproduce_command(args, built, seed),
            challenge: self.challenge_verdict(),
            saved_contains: self.privacy_note,
            link: self.new_link,
            opened: self.opened_link,
        });
        if built.nodes.guests().is_some() || args.output.lists_events() {
            return report.write_json(&run, out);
        }

        // A run of programs also has the keys of a search with one seed.
        let summary = Summary::from_failures(built.about(Tool::Hunt), 1, [(seed, report.failures())]);
        let mut run = serde_json::json!(run);
        compat::v0_1_2::add_search_keys(
            &mut run,
            &json::search(&summary, &[]),
            summary.about.reproduction_command(seed),
        );
        writeln!(out, "{run}")
    }
}

/// Ends the short text with the verdict and the next commands.
///
/// In any format, it remembers a failure for a bare `show`, `shrink` or `replay`.
fn conclude(
    args: &Run,
    built: &Built,
    report: &Report<'_>,
    conclusion: Conclusion,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let is_brief = args.output.is_brief();
    if is_brief {
        brief::run::print_verdict(report, conclusion, out)?;
    }

    // Only a violation can be drawn and shrunk, so it goes before other failures. A library's bug is the last choice.
    let failures = report.failures();
    let violations = failures.iter().filter(|failure| failure.breach.is_some());
    let first_violation = violations.min_by_key(|failure| failure.library_bug.is_some());
    let command = reproduce_command(args, built, report.header.plan.seed);
    if let Some(failure) = first_violation.or(failures.first())
        && let Some(last_failure) = LastFailure::of_cluster(failure, command)
    {
        let last_failure = LastFailure { kept_file: built.kept_file(), ..last_failure };
        last_failure.remember(environment, &mut output_if(is_brief, out))?;

        // A link brings its own code, so no edit changes its run.
        if args.link.is_none() {
            out.flush()?;
            last_events::keep(&built.nodes, report.header, failure, environment);
        }
    }
    out.flush()
}

/// Returns the events that the run file or the comparison of a run needs.
fn events_to_keep(args: &Run) -> Keep {
    let has_run_file = args.paths.out.is_some();
    if has_run_file && args.causes_only {
        Keep::Causes
    } else if (has_run_file && !args.plan_only) || args.current {
        Keep::All
    } else {
        Keep::Nothing
    }
}

/// The only seed of a search, after the user has seen its run.
pub(super) struct PrintedRun {
    pub(super) outcome: Outcome,
    /// The simulated time at its end.
    pub(super) ended_at: Micros,
    pub(super) accounts: Vec<SeedAccount>,
}

/// Runs the only seed of a search, and prints it up to its digest. The search adds the rest.
pub(super) fn run_and_print_seed(
    built: &Built,
    seed: u64,
    output: &OutputOptions,
    is_quiet: bool,
    questions: &Questions,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<PrintedRun, Error> {
    let header = &built.header(seed);

    // A quiet run prints its timeline only if it fails, so that text waits in a buffer.
    let mut buffered_timeline = Vec::new();
    let timeline_out: &mut dyn Write = if is_quiet { &mut buffered_timeline } else { &mut *out };
    let watch = Watch::new(&built.nodes, header, output, explainer.environment, timeline_out).named(&built.name);
    let mut report = watch.run(explainer.nodes.engine()?, &header.bytes(), Keep::Nothing)?;
    report.require_scope_of(built);
    if !report.is_pass() {
        out.write_all(&buffered_timeline)?;
    } else if is_quiet {
        // The short text would print the outline in place of the timeline.
        report.summary.outline.clear();
    }

    // The search adds the accounts that its files need.
    let is_for_file = false;
    let accounts = explain(&report, built, output, is_for_file, questions, explainer, out)?;

    if output.format.is_json() {
        report.write_json(&report.json(&accounts, report.conclusion()), out)?;
    } else {
        if output.is_brief() && report.is_pass() {
            writeln!(out, "{FAINT}·{FAINT:#} {}", brief::run::describe_pass(&report))?;
        }
        writeln!(out, "{FAINT}digest      {FAINT:#}{}", report.digest())?;
    }
    Ok(PrintedRun { outcome: report.outcome(), ended_at: report.record.trace.at(), accounts })
}

/// Returns the accounts of a run's failures, if the output or a file shows them.
///
/// If the output is text, this also prints the report up to its digest.
fn explain(
    report: &Report<'_>,
    built: &Built,
    output: &OutputOptions,
    is_for_file: bool,
    questions: &Questions,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<Vec<SeedAccount>, Error> {
    // The failures are not printed yet, so a signal must no longer end the process.
    if !report.failures().is_empty() {
        interrupts::start_handling();
    }

    let wants_accounts = output.has_account() || is_for_file || questions.likelihood;
    if output.is_brief() {
        let questions = if wants_accounts { Some(questions) } else { None };
        return brief::run::explain(report, built, questions, explainer, out);
    }

    let failures = if wants_accounts { report.failures() } else { Vec::new() };
    if output.format.is_json() {
        return explainer.explain_run(report.header, &failures, questions, &mut io::sink());
    }

    // The accounts need further runs, and the verdicts must not wait for them.
    report.print_verdicts(output, explainer.environment, out)?;
    let accounts = explainer.explain_run(report.header, &failures, questions, out)?;
    report.print_statistics(&accounts, out)?;
    Ok(accounts)
}

/// Returns the link of `--share`. With `--site`, that is the URL which opens the run there.
fn make_link(
    args: &Run,
    report: &Report<'_>,
    nodes: &Nodes,
    repeated_link: Option<&Written>,
    script: Option<&ScriptLink>,
) -> Result<String, Error> {
    let header = report.header;
    let link = match nodes.guests() {
        Some(guests) => {
            plan::link_of_guests(guests, header, report.digest(), repeated_link, script).map_err(link_too_long)?
        }
        None => link_of_programs(nodes, header)?,
    };

    let own_guest_hash = if args.run_options.guest.is_some() { header.guests.first() } else { None };
    Ok(SiteAddress::of_link(args.sharing.site.as_ref(), link, own_guest_hash))
}

/// Runs a plan again, and returns its link.
pub(super) fn link_of_run(nodes: &Nodes, header: &Header) -> Result<String, Error> {
    let Some(guests) = nodes.guests() else { return link_of_programs(nodes, header) };
    let digest = nodes.run(header, &header.bytes(), &nodes.disk(), Keep::Nothing)?.trace.digest();
    plan::link_of_guests(guests, header, digest, None, None).map_err(link_too_long)
}

/// Runs programs again, and returns a link with all their events, because the page cannot run programs.
fn link_of_programs(nodes: &Nodes, header: &Header) -> Result<String, Error> {
    let record = nodes.run(header, &header.bytes(), &nodes.disk(), Keep::All)?;
    share_link::recorded(&RunFile::of(header.store(), &record.trace)).map_err(link_too_long)
}

fn link_too_long(reason: impl Display) -> Error {
    wrong(format!("--share: {reason}; use a shorter run, or share a page or a run file (--html or --out)"))
}
