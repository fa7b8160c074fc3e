//! Prints the counts and the speed that `--verbose` adds to a run or a search.
//!
//! The *scope* counts the requested faults and checks. A *ledger* is a file with the result of each seed, from which a
//! later search continues.

use crate::Summary;
use crate::cli::output::paint::{FAINT, format_thousands, per_second, print_row};
use crate::cli::output::search_printer::SearchPrinter;
use crate::cli::results::account::SeedAccount;
use crate::cli::results::report::Report;
use raftbox_event::printable;
use raftbox_event::units::seconds;
use raftbox_explain::story::Tally;
use raftbox_tools::hunt::tally::Counts;
use raftbox_tools::scope::Topic;
use std::io::{self, Write};
use std::path::Path;

/// Prints the operations, the size and the speed of a run, below its accounts. Only guests have statistics.
pub(crate) fn print_run(report: &Report<'_>, accounts: &[SeedAccount], out: &mut dyn Write) -> io::Result<()> {
    if report.header.plan.scenario.has_programs() {
        if !accounts.is_empty() {
            writeln!(out)?;
        }
        return Ok(());
    }

    let Tally { acknowledged, failed, unknown } = report.summary.story.tally();
    let acknowledged = format_thousands(acknowledged);
    let mut operations = format!("{acknowledged} acknowledged, {failed} failed, {unknown} unknown");
    if unknown > 0 {
        operations += " (no reply in time; they may have taken effect or not)";
    }

    let simulated_us = report.record.trace.at();
    let turns = format_thousands(report.turns);
    let events = format_thousands(report.record.trace.events());
    let size = format!("{turns} turns, {events} events, {} simulated", seconds(simulated_us));
    let speed = format!(
        "{} CPU time, {} turns/s, {} simulated seconds per second",
        seconds(report.cpu_us),
        format_thousands(per_second(report.turns, report.cpu_us)),
        format_thousands(per_second(simulated_us, report.cpu_us) / 1_000_000)
    );

    writeln!(out)?;
    for (label, text) in [("operations", operations), ("run", size), ("speed", speed)] {
        writeln!(out, "{FAINT}{label:<12}{FAINT:#}{text}")?;
    }
    Ok(())
}

/// Prints the main counts of a search in the style of `go test`, below its verdict.
pub(super) fn print_overview(printer: &SearchPrinter<'_>, summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let mut lines = Vec::from_iter(summary.scope().overview().iter().map(|(label, text)| format!("{label}: {text}")));
    if let Some(reached) = format_nonzero_counts(&summary.tally.reached) {
        lines.push(format!("reached: {reached}"));
    }
    for line in lines {
        writeln!(out, "  {FAINT}{}{FAINT:#}", printer.wrap_behind_mark(&line))?;
    }
    Ok(())
}

/// Prints how often each fault and state occurred in a verbose hunt.
pub(crate) fn print_hunt(printer: &SearchPrinter<'_>, summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    if !printer.is_verbose_hunt() {
        return Ok(());
    }
    let tally = &summary.tally;
    let scope = summary.scope();

    writeln!(out)?;
    for (label, text) in scope.overview() {
        print_row(label, &text, printer.environment.width, out)?;
    }

    // `befell` counts the faults that hit something, and `drawn` those that the seeds chose. The overview above
    // normally lists the faults. A ledger before format 4 has only the drawn ones, so they get a row here.
    let mut rows = vec![("occurred", &tally.befell), ("reached", &tally.reached)];
    if scope.total(Topic::Fault).is_none() {
        rows.insert(0, ("faults", &tally.drawn));
    }

    // All counts of zero share one last row.
    let mut never = Vec::new();
    for (label, counts) in rows {
        never.extend(counts.iter().filter(|(_, count)| **count == 0).map(|(name, _)| name.as_str()));
        if let Some(text) = format_nonzero_counts(counts) {
            print_row(label, &text, printer.environment.width, out)?;
        }
    }
    if !never.is_empty() {
        print_row("never", &never.join(", "), printer.environment.width, out)?;
    }

    for ((kind, name), [reported, held]) in &tally.properties {
        let reported = format_thousands(*reported);
        let held = format_thousands(*held);
        writeln!(out, "{FAINT}{kind:<12}{FAINT:#}{}: true {held} of {reported} times", printable(name))?;
    }
    Ok(())
}

/// Prints the speed of a verbose hunt, and the path of its ledger.
pub(crate) fn print_speed_and_ledger(
    printer: &SearchPrinter<'_>,
    summary: &Summary,
    ledger: Option<&Path>,
    out: &mut dyn Write,
) -> io::Result<()> {
    if !printer.is_verbose_hunt() {
        return Ok(());
    }

    let cpu_us = u64::try_from(summary.spent.cpu.as_micros()).unwrap_or(u64::MAX).max(1);
    let speed = format!(
        "{} CPU time, {} seeds per CPU minute, {} events per CPU second",
        seconds(cpu_us),
        format_thousands(per_second(summary.seeds * 60, cpu_us)),
        format_thousands(per_second(summary.events, cpu_us))
    );
    print_row("speed", &speed, printer.environment.width, out)?;

    if let Some(file) = ledger {
        writeln!(out, "{FAINT}ledger      {FAINT:#}{}", file.display())?;
    }
    Ok(())
}

/// Returns a list such as `crash 1,200, pause 7`, or `None` if all counts are zero.
fn format_nonzero_counts(counts: &Counts) -> Option<String> {
    let nonzero = counts.iter().filter(|(_, count)| **count > 0);
    let items = Vec::from_iter(nonzero.map(|(name, count)| format!("{name} {}", format_thousands(*count))));
    if items.is_empty() { None } else { Some(items.join(", ")) }
}
