//! Prints the result of a *search*, many seeds of the same code: its groups, limits and verdict.
//!
//! A *group* has failures that differ only in details. Its *account* lists the few events that led to one of
//! them. The *scope* counts the requested faults and checks, and the *limits* name those that never happened.
//!
//! A *walk* is a run of random large steps, such as "S2 times out until it leads". A *kept file* is a regression test
//! from `raftbox keep`.

use super::groups::{self, TRIAL_LINES};
use super::{statistics, walk};
use crate::Summary;
use crate::cli::output::hints::{hint_if_no_notes, only_seed_note};
use crate::cli::output::measure::{describe_growth, describe_outages};
use crate::cli::output::paint::{DOUBT, FAINT, GOOD, format_thousands};
use crate::cli::output::scope::{add_acceptance, add_limits};
use crate::cli::output::screen::{Detail, FAILURE_LINES, Screen, Verbosity};
use crate::cli::output::search_printer::{SearchPrinter, TextStyle};
use crate::cli::results::account::SeedAccount;
use crate::cli::results::conclusion::is_relevant_gap;
use crate::cli::results::shrunk_run::{FailingWalk, ShrunkRun};
use crate::cluster::Built;
use raftbox_scenario::judgement::Failure;
use raftbox_tools::hunt::groups::FailureGroup;
use raftbox_tools::scope::{Scope, Topic};
use std::collections::BTreeSet;
use std::io::{self, Write};

/// The lines that a search without a failure should have at most.
const PASS_LINES: usize = 8;

/// The lines of the title, with the command that `raftbox test` prints before it.
const TITLE_LINES: usize = 2;

/// The lines of the next commands.
const NEXT_LINES: usize = 4;

/// The most properties that a pass names.
const NAMED_MAX: usize = 3;

/// Prints the failures of a seed, and the command that repeats it.
///
/// `--verbose` does so while the search runs, in the order of the seeds. So the threads do not change the text.
pub(crate) fn print_failed_seed(
    printer: &SearchPrinter<'_>,
    seed: u64,
    failures: &[Failure],
    out: &mut dyn Write,
) -> io::Result<()> {
    let mut screen = printer.screen();
    let mut printed_groups = BTreeSet::new();
    for failure in failures {
        // Programs can exit several times in one run in the same way.
        let is_repetition = failure.exit.is_some() && !printed_groups.insert(&failure.group);
        if !is_repetition {
            let message = groups::message_in_search(failure, printer);
            groups::add_failure(&mut screen, failure, &format!("seed {seed}: {message}"));
        }
    }
    groups::add_command(&mut screen, seed, printer);
    screen.print(out)
}

/// Prints some groups without accounts.
pub(crate) fn print_groups(
    printer: &SearchPrinter<'_>,
    groups: &[&FailureGroup],
    out: &mut dyn Write,
) -> io::Result<()> {
    for group in groups {
        let message = groups::message_in_search(&group.first, printer);
        groups::heading_in_search(group, &message, printer).print(out)?;
    }
    Ok(())
}

/// Returns the lines that the rest of the output leaves for a group.
fn lines_for_group(printer: &SearchPrinter<'_>, summary: &Summary) -> usize {
    let above = groups::pace_lines(printer.about.tested) + TITLE_LINES;
    FAILURE_LINES.saturating_sub(above + ending(printer, summary, "").height() + NEXT_LINES)
}

/// Prints a group that gets no account, among others that do.
pub(crate) fn print_group_without_account(
    printer: &SearchPrinter<'_>,
    group: &FailureGroup,
    out: &mut dyn Write,
) -> io::Result<()> {
    groups::heading_in_search(group, &groups::message(&group.first), printer).print(out)
}

/// Prints the heading of a group whose account follows. Returns its height.
pub(crate) fn print_heading_of_account(
    printer: &SearchPrinter<'_>,
    group: &FailureGroup,
    out: &mut dyn Write,
) -> io::Result<usize> {
    let heading = groups::heading_in_search(group, &groups::message_above_account(&group.first), printer);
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
    let height = lines_for_group(printer, summary).saturating_sub(heading_height + TRIAL_LINES);
    let is_only_group = summary.groups_by_frequency().len() == 1;
    groups::account(&groups::with_code(seed_account, built), height, is_only_group, printer.environment).print(out)
}

/// Prints all groups of a search of walks. The group of the shrunk walk comes first, with its steps.
///
/// One bug often breaks several properties, so each further group gets only two lines.
pub(crate) fn print_walks(
    printer: &SearchPrinter<'_>,
    built: &Built,
    summary: &Summary,
    failing_walk: FailingWalk<'_>,
    shrunk_run: Option<&ShrunkRun>,
    out: &mut dyn Write,
) -> io::Result<()> {
    let FailingWalk { seed, property } = failing_walk;
    let all_groups = summary.groups_by_frequency();
    let Some(shrunk_run) = shrunk_run else {
        if let Some((first, others)) = all_groups.split_first() {
            print_groups(printer, &[first], out)?;
            groups::short_list(others, printer).print(out)?;
        }
        return Ok(());
    };

    let is_group_of_walk = |group: &&FailureGroup| group.first.group == summary.failed[&seed][0].group;
    let (own, others): (Vec<&FailureGroup>, Vec<&FailureGroup>) = all_groups.into_iter().partition(is_group_of_walk);
    for group in own {
        // The steps end with the message of the shrunk run, so the heading needs none.
        let heading = groups::heading_in_search(&FailureGroup { seed, ..group.clone() }, property, printer);
        heading.print(out)?;
        let height = lines_for_group(printer, summary).saturating_sub(heading.height());
        walk::print(shrunk_run, built, height, printer, out)?;
    }
    groups::short_list(&others, printer).print(out)
}

/// Prints the end of the short text: the limits and the verdict. `remark` is part of the verdict.
pub(crate) fn print_ending(
    printer: &SearchPrinter<'_>,
    summary: &Summary,
    remark: &str,
    out: &mut dyn Write,
) -> io::Result<()> {
    ending(printer, summary, remark).print(out)
}

/// Returns the text of [`print_ending`]. Its height also decides how many lines the groups get.
fn ending(printer: &SearchPrinter<'_>, summary: &Summary, remark: &str) -> Screen {
    let scope = summary.scope();
    // Only the search of a kept file has a situation: the faults and settings under which its bug once appeared.
    let is_kept = scope.total(Topic::Situation).is_some();
    let mut screen = printer.screen();

    if summary.failed.is_empty() && is_kept {
        if let Some(line) = scope.situation_line() {
            screen.add(screen.marked('·', FAINT, &format!("{line}, and none failed")));
        }
    } else if summary.failed.is_empty() {
        add_statistics_of_pass(&mut screen, printer, summary, &scope);
    } else {
        screen.add("\n".into());
        add_acceptance(&mut screen, summary.failed.values().flatten());
    }

    add_mended_seeds(&mut screen, summary);
    add_limits_of_search(&mut screen, summary);
    if let Some(note) = single_seed_note(summary) {
        screen.add(screen.marked('·', DOUBT, &note));
    }

    screen.add(printer.verdict_line(summary, remark) + "\n");

    let is_complete_pass = summary.is_well() && summary.stopped.is_none() && summary.seeds > 1;
    let is_plain_search_of_cluster = printer.subject.is_some() && !is_kept && !printer.has_table;
    if is_complete_pass && is_plain_search_of_cluster {
        screen.add_optional(suggest_more_seeds(summary), Detail::Statistics);
    }

    screen.fit(PASS_LINES - TITLE_LINES - groups::pace_lines(printer.about.tested));
    screen
}

/// Prints the whole result for `--verbose`: the verdict, its limits and its groups. The accounts can follow.
pub(crate) fn print_full_result(
    printer: &SearchPrinter<'_>,
    summary: &Summary,
    remark: &str,
    out: &mut dyn Write,
) -> io::Result<()> {
    if let Some(compiler_messages) = &printer.about.build {
        return writeln!(out, "{compiler_messages}\nFAIL\t{} [build failed]", printer.about.name);
    }

    let mut screen = printer.screen();
    add_mended_seeds(&mut screen, summary);
    screen.add(printer.verdict_line(summary, remark) + "\n");
    add_limits_of_search(&mut screen, summary);
    add_shortest_runs(&mut screen, printer, summary);
    add_acceptance(&mut screen, summary.failed.values().flatten());
    if let Some(coverage) = summary.tally.coverage.summary() {
        screen.add(format!("  {FAINT}{coverage}{FAINT:#}\n"));
    }
    screen.print(out)?;

    // A hunt has these counts in its statistics.
    if printer.text_style() == TextStyle::GoTest {
        statistics::print_overview(printer, summary, out)?;
    }
    out.flush()
}

/// Adds the groups below a list of all failed seeds, each with its shortest run.
fn add_shortest_runs(screen: &mut Screen, printer: &SearchPrinter<'_>, summary: &Summary) {
    // If each group has one seed, the groups would repeat that list.
    let all_groups = summary.groups_by_frequency();
    if all_groups.iter().all(|group| group.seeds == 1) {
        return;
    }

    match all_groups.as_slice() {
        [group] if Some(group.seed) == summary.first() => {
            screen.add(format!("  They fail in the same way, and seed {} has the shortest run.\n", group.seed));
            return;
        }
        [_] => screen.add("\nThey fail in the same way. This is the shortest run:\n".into()),
        several => screen.add(format!("\nThey fail in {} ways. These are their shortest runs:\n", several.len())),
    }
    for group in all_groups {
        groups::add_heading_in_search(screen, group, &groups::message_in_search(&group.first, printer), printer);
    }
}

/// Adds the seeds that have failed in the ledger of an earlier search.
fn add_mended_seeds(screen: &mut Screen, summary: &Summary) {
    if !summary.mended.is_empty() {
        let seeds = Vec::from_iter(summary.mended.iter().map(u64::to_string)).join(", ");
        let list = screen.marked('✓', GOOD, &format!("seeds that failed before, and pass now: {seeds}"));
        let count = screen.marked('✓', GOOD, &format!("{} seeds failed before, and pass now", summary.mended.len()));
        screen.add_either(list, Detail::Statistics, count);
    }
}

/// Prints all limits of a search, whatever the flags say.
pub(crate) fn print_limits(printer: &SearchPrinter<'_>, summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let mut screen = Screen::new(printer.environment.width, Verbosity::Full);
    add_limits_of_search(&mut screen, summary);
    screen.print(out)
}

/// Adds the parts that the search has excused or has not tested.
fn add_limits_of_search(screen: &mut Screen, summary: &Summary) {
    add_limits(screen, &summary.scope(), summary.failed.is_empty(), &|gap| is_relevant_gap(gap, summary));
    if let Some(hint) = hint_if_no_notes(summary) {
        screen.add(screen.marked('·', DOUBT, &hint));
    }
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
    if summary.failed.is_empty() && seeds.end - seeds.start == 1 { only_seed_note(seeds.start) } else { None }
}
