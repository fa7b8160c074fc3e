//! Prints a search, which runs many seeds of the same code, in the format that the flags choose.
//!
//! Each function leaves the text to `text`, and JSON to `json`.
//! A *ledger* is a file with the result of each seed, from which a later search continues.

use super::paint::DOUBT;
use super::search_printer::SearchPrinter;
use super::{hints, json, text};
use crate::Summary;
use crate::cli::exit_code;
use crate::cli::results::conclusion::{self, command_lacks_tests};
use crate::tool::Tool;
use raftbox_event::printable;
use raftbox_scenario::judgement::Failure;
use raftbox_tools::hunt::DETERMINISM;
use raftbox_tools::hunt::groups::Tested;
use raftbox_tools::hunt::ledger::Before;
use raftbox_tools::hunt::tally::Counts;
use raftbox_tools::scope::{Scope, Topic};
use std::io::{self, Write};

/// Prints the title of a search. A single run has its own.
pub(crate) fn print_title(
    printer: &SearchPrinter<'_>,
    earlier_results: &Before,
    out: &mut dyn Write,
) -> io::Result<()> {
    // `--compare` runs a search for each of several values, and those searches share one title.
    let has_own_title = !printer.shows_run && printer.about.compared.is_none();
    let has_short_title = printer.reports.is_brief() && has_own_title && !printer.has_failed_build();
    if has_short_title || printer.is_verbose_hunt() {
        text::title::print_search(printer, earlier_results, out)?;
    }
    Ok(())
}

/// Prints the failures of a seed while the search runs. The short text waits for the end of the search instead.
pub(crate) fn print_failed_seed(
    printer: &SearchPrinter<'_>,
    seed: u64,
    failures: &[Failure],
    out: &mut dyn Write,
) -> io::Result<()> {
    if !printer.reports.is_text() {
        let failures = json::FailureJson::all(failures, printer.about.tested);
        let names = json::Names::of(printer.about);
        json::Line::Failed { seed, failures, command: printer.about.reproduction_command(seed), names }.print(out)?;
    } else if !printer.shows_run && printer.reports.verbose {
        text::search::print_failed_seed(printer, seed, failures, out)?;
    }
    out.flush()
}

/// Prints the result of a search in any format, without explaining its failures.
pub(crate) fn print_summary(printer: &SearchPrinter<'_>, summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    print_summary_with_remark(printer, summary, "", out)
}

/// Does the same, with a remark such as `[no test files]` in the verdict, unless the search stopped early.
pub(crate) fn print_summary_with_remark(
    printer: &SearchPrinter<'_>,
    summary: &Summary,
    remark: &str,
    out: &mut dyn Write,
) -> io::Result<()> {
    if !printer.reports.is_text() {
        writeln!(out, "{}", json::search(summary, &[]))
    } else if printer.reports.is_brief() && !printer.has_failed_build() {
        text::search::print_groups(printer, &summary.groups_by_frequency(), out)?;
        text::search::print_ending(printer, summary, remark, out)
    } else {
        text::search::print_full_result(printer, summary, remark, out)?;
        text::statistics::print_hunt(printer, summary, out)
    }
}

/// Prints the result of a search. If it is one of several from `--compare`, the verdict names its value.
pub(crate) fn print_compared_summary(
    printer: &SearchPrinter<'_>,
    summary: &Summary,
    out: &mut dyn Write,
) -> io::Result<()> {
    let Some((_, label)) = &summary.about.compared else { return print_summary(printer, summary, out) };
    print_summary_with_remark(printer, summary, &format!(" with {}", printable(label)), out)
}

/// Prints the end of a single run whose failures the user has seen: its status, and what only the search knows.
pub(crate) fn print_end_of_single_run(
    printer: &SearchPrinter<'_>,
    summary: &Summary,
    seed: u64,
    status_line: &str,
    out: &mut dyn Write,
) -> io::Result<()> {
    let is_test = printer.about.tested == Tested::Test;

    // A user who writes `--seeds 1000` may want a thousand seeds. The verbose text says so only for round numbers.
    if summary.is_well()
        && (printer.reports.is_brief() || seed.is_multiple_of(10))
        && let Some(note) = hints::only_seed_note(seed)
    {
        writeln!(out, "note: {note}")?;
    }

    // The verbose text has the status before the details, and the short text after them.
    if printer.reports.verbose {
        writeln!(out, "{status_line}")?;
    }

    // The report of a cluster's run has its limits already.
    if is_test {
        text::search::print_limits(printer, summary, out)?;
    }

    // The printed run cannot have shown these: only the search runs a seed twice, and a test's own output does not say
    // why its failure gives no result.
    for failure in summary.failed.values().flatten() {
        if failure.property == DETERMINISM {
            writeln!(out, "{}: {}", failure.property, failure.what)?;
        } else if is_test && !failure.is_violation() {
            writeln!(out, "{} has no result: {}", printable(&failure.property), printable(&failure.what))?;
        }
    }

    if (printer.reports.verbose || is_test)
        && let Some(failed_seed) = summary.first()
    {
        let mut screen = printer.screen();
        text::groups::add_command(&mut screen, failed_seed, printer);
        screen.print(out)?;
    }
    if printer.reports.is_brief() {
        writeln!(out, "{status_line}")?;
    }
    Ok(())
}

/// Prints the last lines of a command with test programs: the sum of all that they left out, and whether any test ran.
pub(crate) fn print_test_totals(summaries: &[Summary], out: &mut dyn Write) -> io::Result<()> {
    let test_searches = Vec::from_iter(summaries.iter().filter(|summary| summary.about.tested == Tested::Test));

    let mut left_out = Counts::new();
    let mut scope_without_tests = Scope::default();
    for summary in &test_searches {
        let scope = summary.scope();
        for (name, item) in scope.items(Topic::LeftOut) {
            *left_out.entry(name.to_owned()).or_default() += item.count;
        }
        if command_lacks_tests(summary, summaries) {
            scope_without_tests.merge(&scope);
        }
    }

    if test_searches.len() > 1 && !left_out.is_empty() {
        let items = Vec::from_iter(left_out.iter().map(|(name, count)| format!("{name} ({count})")));
        writeln!(out, "{DOUBT}·{DOUBT:#} left out in total: {}", items.join(", "))?;
    }
    if let Some(gap) = scope_without_tests.gaps().iter().find(|gap| gap.topic == Topic::Test) {
        writeln!(out, "{DOUBT}?{DOUBT:#} {gap}")?;
    }

    // The real `go test` ends with this line too.
    let tool = test_searches.first().and_then(|first| Tool::of(&first.about));
    if tool == Some(Tool::GoTest) && conclusion::exit_code(summaries) == exit_code::FAILURE {
        writeln!(out, "FAIL")?;
    }
    Ok(())
}
