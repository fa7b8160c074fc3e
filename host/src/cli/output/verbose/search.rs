//! Prints a search with `--verbose`. The text of `hunt` has these parts:
//!
//! ```text
//! chaos: 5 nodes, seeds 0 to 99, on 8 threads     print_long_title
//! ✗ seed 7: commit-rule …                         print_failed_seed
//! ✗ 12 of 100 seeds failed                        print_verdict
//! reached     …                                   print_statistics
//! speed       …                                   print_speed_and_ledger
//! ```
//!
//! The other commands print as `go test` does, with only the second and the third part. Failures are printed while
//! the search runs, in the order of the seeds. So the number of threads does not change the text.
//!
//! Failures have the same *cause* if they differ only in details such as times and nodes. The *scope* counts the
//! requested faults and checks, and a *gap* is one that did not happen. A *ledger* is a file with the result of each
//! seed, from which a later search continues.

use crate::Summary;
use crate::cli::output::hints::hint_if_no_notes;
use crate::cli::output::paint::{
    BAD, BOLD, DOUBT, FAINT, GOOD, format_seed_count, format_thousands, per_second, print_marked, wrap,
};
use crate::cli::output::scope;
use crate::cli::output::search_printer::{SearchPrinter, TextStyle};
use crate::cli::results::conclusion::is_relevant_gap;
use raftbox_event::printable;
use raftbox_event::units::seconds;
use raftbox_scenario::judgement::Failure;
use raftbox_tools::hunt::causes::{Cause, Tested};
use raftbox_tools::hunt::ledger::Before;
use raftbox_tools::hunt::tally::Counts;
use raftbox_tools::scope::{Scope, Topic};
use raftbox_tools::search::About;
use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::Path;

/// The columns of a label such as `speed`.
const LABEL_WIDTH: usize = 12;

pub(crate) fn print_long_title(
    printer: &SearchPrinter<'_>,
    earlier_results: &Before,
    out: &mut dyn Write,
) -> io::Result<()> {
    let About { scenario: (name, node_count), seeds, tested, .. } = printer.about;
    let name = printable(name);
    let seeds = format!("seeds {} to {}", seeds.start, seeds.end.saturating_sub(1));
    let subject = match (&printer.subject, tested) {
        (Some(subject), Tested::Guests) => format!("; testing {}", printable(subject)),
        _ => String::new(),
    };
    writeln!(out, "{BOLD}{name}{BOLD:#}: {node_count} nodes, {seeds}{}{subject}", printer.title_end)?;

    if *earlier_results != Before::default() {
        let passed = earlier_results.held.len();
        let failed = earlier_results.broke.len();
        let text = format!("{passed} seeds passed before and are skipped; {failed} failed and run first");
        writeln!(out, "{FAINT}ledger      {FAINT:#}{text}")?;
    }

    write!(out, "\n{}", printer.warnings)?;
    out.flush()
}

/// Prints the failures of a seed, and the command that repeats it.
pub(crate) fn print_failed_seed(
    printer: &SearchPrinter<'_>,
    seed: u64,
    failures: &[Failure],
    out: &mut dyn Write,
) -> io::Result<()> {
    let mut printed_causes = BTreeSet::new();
    for failure in failures {
        // Programs can exit several times in one run for the same cause.
        let is_repetition = failure.exit.is_some() && !printed_causes.insert(&failure.cause);
        if !is_repetition {
            print_failure(printer, &format!("seed {seed}"), failure, out)?;
        }
    }
    print_repeat_command(printer, seed, out)
}

fn print_failure(printer: &SearchPrinter<'_>, prefix: &str, failure: &Failure, out: &mut dyn Write) -> io::Result<()> {
    // A failure without an event is a property that could not be judged.
    let (mark, style) = if failure.event.is_some() { ('✗', BAD) } else { ('?', DOUBT) };
    let sentence = format!("{prefix}: {}", printer.about.tested.describe(failure));
    print_marked(mark, style, &sentence, printer.environment.width, out)
}

pub(crate) fn print_repeat_command(printer: &SearchPrinter<'_>, seed: u64, out: &mut dyn Write) -> io::Result<()> {
    if let Some(command) = printer.about.reproduction_command(seed) {
        writeln!(out, "  {FAINT}{command}{FAINT:#}")?;
    }
    Ok(())
}

/// Prints the verdict with its limits and causes, as text. The caller can explain the failures below it.
pub(crate) fn print_verdict(
    printer: &SearchPrinter<'_>,
    summary: &Summary,
    remark: &str,
    out: &mut dyn Write,
) -> io::Result<()> {
    if let Some(compiler_messages) = &printer.about.build {
        return writeln!(out, "{compiler_messages}\nFAIL\t{} [build failed]", printer.about.name);
    }

    for seed in &summary.mended {
        writeln!(out, "{GOOD}✓{GOOD:#} seed {seed} failed before, and passes now")?;
    }
    writeln!(out, "{}", printer.verdict_line(summary, remark))?;

    let scope = summary.scope();
    print_limits(printer, summary, &scope, out)?;
    print_causes(printer, summary, out)?;
    scope::print_acceptance(summary.failures.values().flatten(), printer.environment, out)?;
    if let Some(coverage) = summary.tally.coverage.summary() {
        writeln!(out, "  {FAINT}{coverage}{FAINT:#}")?;
    }

    // A hunt has these counts in its statistics.
    if printer.text_style() == TextStyle::GoTest {
        let mut lines = Vec::from_iter(scope.overview().iter().map(|(label, text)| format!("{label}: {text}")));
        if let Some(reached) = format_nonzero_counts(&summary.tally.reached) {
            lines.push(format!("reached: {reached}"));
        }
        for line in lines {
            writeln!(out, "  {FAINT}{}{FAINT:#}", printer.wrap_behind_mark(&line))?;
        }
    }
    out.flush()
}

/// Prints the parts that the search has excused or has not tested.
pub(crate) fn print_limits(
    printer: &SearchPrinter<'_>,
    summary: &Summary,
    scope: &Scope,
    out: &mut dyn Write,
) -> io::Result<()> {
    scope::print_limits(scope, &|gap| is_relevant_gap(gap, summary), printer.environment, out)?;
    if let Some(hint) = hint_if_no_notes(summary) {
        print_marked('·', DOUBT, &hint, printer.environment.width, out)?;
    }
    Ok(())
}

/// Prints the number of seeds with each cause, and its shortest run.
fn print_causes(printer: &SearchPrinter<'_>, summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    // If each cause has one seed, the list would repeat the failed seeds above it.
    let causes = summary.causes_by_frequency();
    if causes.iter().all(|cause| cause.seeds == 1) {
        return Ok(());
    }

    match causes.as_slice() {
        [cause] if Some(cause.seed) == summary.first() => {
            return writeln!(out, "  They fail in the same way, and seed {} has the shortest run.", cause.seed);
        }
        [_] => writeln!(out, "\nThey fail in the same way. This is the shortest run:")?,
        causes => writeln!(out, "\nThey fail in {} ways. These are their shortest runs:", causes.len())?,
    }

    for Cause { seed: shortest_seed, first: first_failure, seeds: seed_count, later } in causes {
        print_failure(printer, &format_seed_count(*seed_count), first_failure, out)?;
        print_repeat_command(printer, *shortest_seed, out)?;
        if !later.is_empty() {
            let items = later.iter().map(|(property, count)| format!("{property} in {}", format_seed_count(*count)));
            let text = format!("failed later: {}", Vec::from_iter(items).join(", "));
            writeln!(out, "  {}", printer.wrap_behind_mark(&text))?;
        }
    }
    Ok(())
}

/// Prints how often each fault and state occurred in a verbose hunt.
pub(crate) fn print_statistics(printer: &SearchPrinter<'_>, summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    if !printer.is_verbose_hunt() {
        return Ok(());
    }
    let tally = &summary.tally;
    let scope = summary.scope();

    writeln!(out)?;
    for (label, text) in scope.overview() {
        print_labelled(printer, label, &printable(&text), out)?;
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
            print_labelled(printer, label, &text, out)?;
        }
    }
    if !never.is_empty() {
        print_labelled(printer, "never", &never.join(", "), out)?;
    }

    for ((kind, name), [reported, held]) in &tally.properties {
        let reported = format_thousands(*reported);
        let held = format_thousands(*held);
        writeln!(out, "{FAINT}{kind:<LABEL_WIDTH$}{FAINT:#}{}: true {held} of {reported} times", printable(name))?;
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

    let wall_us = u64::try_from(summary.wall.as_micros()).unwrap_or(u64::MAX).max(1);
    let speed = format!(
        "{} wall time, {} seeds per minute, {} events per second",
        seconds(wall_us),
        format_thousands(per_second(summary.seeds * 60, wall_us)),
        format_thousands(per_second(summary.events, wall_us))
    );
    print_labelled(printer, "speed", &speed, out)?;

    if let Some(file) = ledger {
        writeln!(out, "{FAINT}ledger      {FAINT:#}{}", file.display())?;
    }
    Ok(())
}

fn print_labelled(printer: &SearchPrinter<'_>, label: &str, text: &str, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "{FAINT}{label:<LABEL_WIDTH$}{FAINT:#}{}", wrap(text, LABEL_WIDTH, printer.environment.width))
}

/// Returns a list such as `crash 1,200, pause 7`, or `None` if all counts are zero.
fn format_nonzero_counts(counts: &Counts) -> Option<String> {
    let nonzero = counts.iter().filter(|(_, count)| **count > 0);
    let items = Vec::from_iter(nonzero.map(|(name, count)| format!("{name} {}", format_thousands(*count))));
    if items.is_empty() { None } else { Some(items.join(", ")) }
}
