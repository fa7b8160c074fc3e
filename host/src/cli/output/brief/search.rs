//! Prints the result of a *search*, many seeds of the same code, in the short text: its causes, limits and verdict.
//!
//! A *cause* is a group of failures that differ only in details. Its *account* lists the few events that led to one of
//! them. The *scope* counts the requested faults and checks, and the *limits* name those that never happened.
//!
//! A *walk* is a run of random large steps, such as "S2 times out until it leads". A *kept file* is a regression test
//! from `raftbox keep`.

use super::causes::{self, TRIAL_LINES};
use super::walk;
use crate::Summary;
use crate::cli::output::hints::{hint_if_no_notes, only_seed_note};
use crate::cli::output::measure::{describe_growth, describe_outages};
use crate::cli::output::paint::{DOUBT, FAINT, GOOD, format_thousands};
use crate::cli::output::scope::{add_acceptance, add_brief_limits};
use crate::cli::output::screen::{Detail, FAILURE_LINES, Screen};
use crate::cli::output::search_printer::SearchPrinter;
use crate::cli::results::account::SeedAccount;
use crate::cli::results::conclusion::is_relevant_gap;
use crate::cli::results::shrunk_run::{FailingWalk, ShrunkRun};
use crate::cluster::Built;
use raftbox_tools::hunt::causes::Cause;
use raftbox_tools::scope::{Scope, Topic};
use std::io::{self, Write};

/// The lines that a search without a failure should have at most.
const PASS_LINES: usize = 8;

/// The lines of the title, with the command that `raftbox test` prints before it.
const TITLE_LINES: usize = 2;

/// The lines of the next commands.
const NEXT_LINES: usize = 4;

/// The most properties that a pass names.
const NAMED_MAX: usize = 3;

/// Prints some causes without accounts.
pub(crate) fn print_causes(printer: &SearchPrinter<'_>, causes: &[&Cause], out: &mut dyn Write) -> io::Result<()> {
    for cause in causes {
        let message = printer.about.tested.describe(&causes::without_wrong_remedy(&cause.first));
        causes::heading_in_search(cause, &message, printer).print(out)?;
    }
    Ok(())
}

/// Returns the lines that the rest of the output leaves for a cause.
fn lines_for_cause(printer: &SearchPrinter<'_>, summary: &Summary) -> usize {
    let above = causes::pace_lines(printer.about.tested) + TITLE_LINES;
    FAILURE_LINES.saturating_sub(above + ending(printer, summary, "").height() + NEXT_LINES)
}

/// Prints a cause that gets no account, among others that do.
pub(crate) fn print_cause_without_account(
    printer: &SearchPrinter<'_>,
    cause: &Cause,
    out: &mut dyn Write,
) -> io::Result<()> {
    causes::heading_in_search(cause, &causes::message(&cause.first), printer).print(out)
}

/// Prints the heading of a cause whose account follows. Returns its height.
pub(crate) fn print_heading_of_account(
    printer: &SearchPrinter<'_>,
    cause: &Cause,
    out: &mut dyn Write,
) -> io::Result<usize> {
    let heading = causes::heading_in_search(cause, &causes::message_above_account(&cause.first), printer);
    heading.print(out)?;
    Ok(heading.height())
}

/// Prints an account in the lines that its heading leaves.
pub(crate) fn print_account(
    printer: &SearchPrinter<'_>,
    built: &Built,
    summary: &Summary,
    seed_account: &SeedAccount,
    heading_height: usize,
    out: &mut dyn Write,
) -> io::Result<()> {
    let height = lines_for_cause(printer, summary).saturating_sub(heading_height + TRIAL_LINES);
    let is_only_cause = summary.causes_by_frequency().len() == 1;
    causes::account(&causes::with_code(seed_account, built), height, is_only_cause, printer.environment).print(out)
}

/// Prints all causes of a search of walks. The cause of the shrunk walk comes first, with its steps.
///
/// One bug often breaks several properties, so each further cause gets only two lines.
pub(crate) fn print_walks(
    printer: &SearchPrinter<'_>,
    built: &Built,
    summary: &Summary,
    failing_walk: FailingWalk<'_>,
    shrunk_run: Option<&ShrunkRun>,
    out: &mut dyn Write,
) -> io::Result<()> {
    let FailingWalk { seed, property } = failing_walk;
    let all_causes = summary.causes_by_frequency();
    let Some(shrunk_run) = shrunk_run else {
        if let Some((first, others)) = all_causes.split_first() {
            print_causes(printer, &[first], out)?;
            causes::short_list(others, printer).print(out)?;
        }
        return Ok(());
    };

    let is_cause_of_walk = |cause: &&Cause| cause.first.cause == summary.failures[&seed][0].cause;
    let (own, others): (Vec<&Cause>, Vec<&Cause>) = all_causes.into_iter().partition(is_cause_of_walk);
    for cause in own {
        // The steps end with the message of the shrunk run, so the heading needs none.
        let heading = causes::heading_in_search(&Cause { seed, ..cause.clone() }, property, printer);
        heading.print(out)?;
        let height = lines_for_cause(printer, summary).saturating_sub(heading.height());
        walk::print(shrunk_run, built, height, printer.environment, out)?;
    }
    causes::short_list(&others, printer).print(out)
}

/// Prints the limits and the verdict. `remark` is part of the verdict.
pub(crate) fn print_ending(
    printer: &SearchPrinter<'_>,
    summary: &Summary,
    remark: &str,
    out: &mut dyn Write,
) -> io::Result<()> {
    ending(printer, summary, remark).print(out)
}

/// Returns the text of [`print_ending`]. Its height also decides how many lines the causes get.
fn ending(printer: &SearchPrinter<'_>, summary: &Summary, remark: &str) -> Screen {
    let scope = summary.scope();
    // Only the search of a kept file has a situation: the faults and settings under which its bug once appeared.
    let is_kept = scope.total(Topic::Situation).is_some();
    let mut screen = Screen::new(printer.environment.width);

    if summary.failures.is_empty() && is_kept {
        if let Some(line) = scope.situation_line() {
            screen.add(screen.marked('·', FAINT, &format!("{line}, and none failed")));
        }
    } else if summary.failures.is_empty() {
        add_statistics_of_pass(&mut screen, printer, summary, &scope);
    } else {
        screen.add("\n".into());
        add_acceptance(&mut screen, summary.failures.values().flatten());
    }

    if !summary.mended.is_empty() {
        let seeds = Vec::from_iter(summary.mended.iter().map(u64::to_string)).join(", ");
        let list = screen.marked('✓', GOOD, &format!("seeds that failed before, and pass now: {seeds}"));
        let count = screen.marked('✓', GOOD, &format!("{} seeds failed before, and pass now", summary.mended.len()));
        screen.add_either(list, Detail::Statistics, count);
    }
    add_brief_limits(&mut screen, &scope, summary.failures.is_empty(), &|gap| is_relevant_gap(gap, summary));
    for note in hint_if_no_notes(summary).into_iter().chain(single_seed_note(summary)) {
        screen.add(screen.marked('·', DOUBT, &note));
    }

    screen.add(printer.verdict_line(summary, remark) + "\n");

    let is_complete_pass = summary.is_well() && summary.stopped.is_none() && summary.seeds > 1;
    let is_plain_search_of_cluster = printer.subject.is_some() && !is_kept && !printer.has_table;
    if is_complete_pass && is_plain_search_of_cluster {
        screen.add_optional(suggest_more_seeds(summary), Detail::Statistics);
    }

    screen.fit(PASS_LINES - TITLE_LINES - causes::pace_lines(printer.about.tested));
    screen
}

/// Adds how much a search without failures has tested, and what it has measured.
fn add_statistics_of_pass(screen: &mut Screen, printer: &SearchPrinter<'_>, summary: &Summary, scope: &Scope) {
    if summary.about.compared.is_none()
        && let Some(evidence) = describe_evidence(scope)
    {
        screen.add(screen.marked('·', FAINT, &evidence));
    }

    let coverage = summary.tally.coverage.summary().map(|coverage| coverage.to_string());
    let outages = if printer.has_table { None } else { describe_outages(summary) };
    for sentence in [coverage, outages, describe_growth(summary)].into_iter().flatten() {
        screen.add_optional(screen.marked('·', FAINT, &sentence), Detail::Statistics);
    }
}

/// Returns the line with the further seeds that make a search ten times as large.
fn suggest_more_seeds(summary: &Summary) -> String {
    let start = summary.about.seeds.end;
    let end = start.saturating_add(summary.seeds.saturating_mul(9));
    format!("{FAINT}next        {FAINT:#}the same with --seeds {start}..{end}, for rarer bugs\n")
}

/// Says how many faults happened, and how much was judged.
fn describe_evidence(scope: &Scope) -> Option<String> {
    scope.total(Topic::Property)?;
    let judged = scope.judged_properties();
    let mut sentence = match judged.len() {
        1..=NAMED_MAX => format!("judged {}", judged.join(", ")),
        count => format!("judged {count} properties"),
    };

    match scope.total(Topic::Fault) {
        None | Some(0) => {}
        Some(1) => sentence += " under 1 random fault",
        Some(faults) => sentence += &format!(" under {} random faults", format_thousands(faults)),
    }
    let unexamined = scope.items(Topic::Property).count() - judged.len();
    if unexamined > 0 {
        sentence += &format!("; {unexamined} more did not apply");
    }
    Some(sentence)
}

fn single_seed_note(summary: &Summary) -> Option<String> {
    let seeds = &summary.about.seeds;
    if summary.failures.is_empty() && seeds.end - seeds.start == 1 { only_seed_note(seeds.start) } else { None }
}
