//! Explains the failures of one run, for `run` and for a single seed of `cluster`.
//!
//! Each failure gets an *account*: the few events that led to it. Its *trials* are further runs that find the faults
//! which it needs. Both take time, so the parts of the text that are ready are printed before them.

use super::explainer::{Explainer, cases_of_run};
use super::findings;
use super::watch::Watch;
use crate::Error;
use crate::cli::arguments::output_options::OutputOptions;
use crate::cli::arguments::run_files::Questions;
use crate::cli::interrupts;
use crate::cli::output::paint::FAINT;
use crate::cli::output::{json, text};
use crate::cli::results::account::SeedAccount;
use crate::cli::results::report::Report;
use crate::cluster::Built;
use raftbox_event::Micros;
use raftbox_event::trace::Keep;
use raftbox_tools::hunt::Outcome;
use raftbox_tools::hunt::groups::Tested;
use std::io::{self, Write};
use std::time::Duration;

/// The only seed of a search, after the user has seen its run.
pub(crate) struct PrintedRun {
    pub(crate) outcome: Outcome,
    /// The simulated time at its end.
    pub(crate) ended_at: Micros,
    pub(crate) accounts: Vec<SeedAccount>,
}

/// Runs the only seed of a search, and prints it up to its digest. The search adds the rest.
pub(crate) fn run_and_print_seed(
    built: &Built,
    seed: u64,
    output: &OutputOptions,
    is_quiet: bool,
    questions: &Questions,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<PrintedRun, Error> {
    let header = &built.header(seed);

    // A quiet run prints its story only if it fails, so that text waits in a buffer.
    let mut buffered_story = Vec::new();
    let story_out: &mut dyn Write = if is_quiet { &mut buffered_story } else { &mut *out };
    let watch = Watch::new(built.nodes.guests(), header, output, explainer.environment, story_out)
        .named(&built.name)
        .recording_for(&built.nodes);
    let mut report = watch.run(explainer.nodes.engine()?, &header.bytes(), Keep::Nothing)?;
    report.require_scope_of(built);
    if !report.is_pass() {
        out.write_all(&buffered_story)?;
    } else if is_quiet {
        // A quiet pass prints no events. Without this, the short text would still print its outline of the run.
        report.summary.outline.clear();
    }

    // The search adds the accounts that its files need.
    let is_for_file = false;
    let accounts = explain(&report, built, output, is_for_file, questions, explainer, out)?;

    if output.format.is_json() {
        json::print_run(&report, &json::run(&report, &accounts, report.conclusion()), out)?;
    } else {
        if output.is_brief() && report.is_pass() {
            text::run::print_evidence(&report, out)?;
        }
        writeln!(out, "{FAINT}digest      {FAINT:#}{}", report.digest())?;
    }
    Ok(PrintedRun { outcome: report.outcome(), ended_at: report.record.trace.at(), accounts })
}

/// Returns the accounts of a run's failures, if the output or a file shows them.
///
/// If the output is text, this also prints the report up to its digest.
pub(crate) fn explain(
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
    // Only the verbose text has the failures before their accounts are built.
    let plan = &report.header.plan;
    let elapsed = Duration::from_micros(report.wall_us);
    if wants_accounts
        && (output.is_brief() || output.format.is_json())
        && let Some(line) = findings::line_of_run(plan.seed, &report.failures(), Tested::of(&plan.scenario), elapsed)
    {
        drop(writeln!(explainer.err, "{line}"));
    }

    if output.is_brief() {
        let questions = if wants_accounts { Some(questions) } else { None };
        return explain_briefly(report, built, questions, explainer, out);
    }

    let failures = if wants_accounts { report.failures() } else { Vec::new() };
    if output.format.is_json() {
        return explainer.explain_run(report.header, &failures, questions, &mut io::sink());
    }

    // The accounts need further runs, and the verdicts must not wait for them.
    text::run::print_full_result(report, output, explainer.environment, out)?;
    let accounts = explainer.explain_run(report.header, &failures, questions, out)?;
    text::statistics::print_run(report, &accounts, out)?;
    Ok(accounts)
}

/// Prints the short text of a run: its main events, its failures, and what it has not tested. Returns the accounts, or
/// none if `questions` is `None`.
fn explain_briefly(
    report: &Report<'_>,
    built: &Built,
    questions: Option<&Questions>,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<Vec<SeedAccount>, Error> {
    let environment = explainer.environment;
    let failures = report.failures();
    let cases = questions.map(|questions| cases_of_run(report.header, &failures, questions)).unwrap_or_default();

    let mut accounts = Vec::new();
    for case in &cases {
        let Some(seed_account) = explainer.build_account(case)? else { break };
        accounts.push(seed_account);
    }
    let with_code = Vec::from_iter(accounts.iter().map(|seed_account| text::groups::with_code(seed_account, built)));
    let is_only_group = text::run::groups_of(report).len() == 1;
    text::run::print_story_and_groups(report, &with_code, is_only_group, environment, out)?;

    for (seed_account, case) in accounts.iter_mut().zip(&cases) {
        explainer.run_trials(seed_account, case)?;
        text::groups::print_trials(seed_account, is_only_group, environment, out)?;
    }
    text::run::print_limits(report, environment, out)?;
    Ok(accounts)
}
