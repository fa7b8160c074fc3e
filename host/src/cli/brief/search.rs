//! Prints the result of many seeds: the causes, the limits, and the verdict.

use super::causes::{self, TRIAL_LINES};
use super::screen::{Detail, Screen};
use super::{FAILURE_LINES, add_acceptance, add_limits, walk};
use crate::Summary;
use crate::cli::account::{Explainer, Questions, SeedAccount, cases_of_search};
use crate::cli::findings::{SearchPrinter, hint_if_no_notes, is_relevant_gap};
use crate::cli::measure::{describe_growth, describe_outages};
use crate::cli::paint::{DOUBT, FAINT, GOOD, format_thousands};
use crate::cli::shrink::{FailingWalk, ShrunkRun};
use crate::cli::{Error, interrupts};
use crate::cluster::Built;
use raftbox_tools::hunt::causes::Cause;
use raftbox_tools::scope::{Scope, Topic};
use std::io::{self, Write};
use std::ops::Range;

/// The lines that a search without a failure should have at most.
const PASS_LINES: usize = 8;
/// The lines of the title, with the command that `raftbox test` prints before it.
const TITLE_LINES: usize = 2;
/// The lines of the next commands.
const NEXT_LINES: usize = 4;
/// The most properties that a pass names.
const NAMED_MAX: usize = 3;

/// Describes some seeds, for a title.
pub(in crate::cli) fn describe_seeds(seeds: &Range<u64>) -> String {
    match seeds.end.saturating_sub(1) {
        last if last <= seeds.start => format!("seed {}", seeds.start),
        last => format!("seeds {} to {last}", seeds.start),
    }
}

/// Prints some causes without accounts.
pub(in crate::cli) fn print_causes(
    printer: &SearchPrinter<'_>,
    causes: &[&Cause],
    out: &mut dyn Write,
) -> io::Result<()> {
    causes.iter().try_for_each(|cause| {
        causes::heading_in_search(cause, &printer.about.tested.describe(&cause.first), printer).print(out)
    })
}

/// Prints all causes, and returns the accounts of the commonest ones. The trials take longest, so they come last.
pub(in crate::cli) fn explain_causes(
    printer: &SearchPrinter<'_>,
    built: &Built,
    summary: &Summary,
    questions: &Questions,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<Vec<SeedAccount>, Error> {
    let environment = printer.environment;
    let cases = cases_of_search(built, summary, questions);
    let all_causes = summary.causes_by_frequency();

    let mut accounts = Vec::new();
    for cause in &all_causes {
        let Some(case) = cases.iter().find(|case| case.has_cause(cause)) else {
            causes::heading_in_search(cause, &cause.first.to_string(), printer).print(out)?;
            continue;
        };
        let heading = causes::heading_in_search(cause, &causes::message_above_account(&cause.first), printer);
        heading.print(out)?;

        if interrupts::received().is_none()
            && let Some(seed_account) = explainer.build_account(case)?
        {
            let height = room_for_cause(printer, summary).saturating_sub(heading.height() + TRIAL_LINES);
            causes::account(&causes::with_code(&seed_account, built), height, all_causes.len() == 1, environment)
                .print(out)?;
            accounts.push((seed_account, case));
        }
    }

    for (seed_account, case) in &mut accounts {
        explainer.run_trials(seed_account, case)?;
        causes::print_trials(seed_account, all_causes.len() == 1, environment, out)?;
    }
    Ok(accounts.into_iter().map(|(seed_account, _)| seed_account).collect())
}

/// Returns the lines that the rest of the output leaves for a cause.
fn room_for_cause(printer: &SearchPrinter<'_>, summary: &Summary) -> usize {
    let above = causes::pace_lines(printer.about.tested) + TITLE_LINES;
    FAILURE_LINES.saturating_sub(above + ending(printer, summary, "").height() + NEXT_LINES)
}

/// Prints all causes of a search of walks. The one of this seed comes first, with its shrunk steps. Returns these.
///
/// One bug often breaks several properties, so each further cause gets only two lines.
pub(in crate::cli) fn explain_walk(
    printer: &SearchPrinter<'_>,
    built: &Built,
    summary: &Summary,
    failing_walk: FailingWalk<'_>,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<Option<ShrunkRun>, Error> {
    let FailingWalk { seed, property } = failing_walk;
    let Some(shrunk_run) = ShrunkRun::of_walk(built, failing_walk, explainer)? else {
        if let Some((first, others)) = summary.causes_by_frequency().split_first() {
            print_causes(printer, &[first], out)?;
            causes::short_list(others, printer).print(out)?;
        }
        return Ok(None);
    };

    let (own, others): (Vec<&Cause>, Vec<&Cause>) = summary
        .causes_by_frequency()
        .into_iter()
        .partition(|cause| cause.first.cause == summary.failures[&seed][0].cause);
    for cause in own {
        // The steps end with the message of the shrunk run, so the heading needs none.
        let heading = causes::heading_in_search(&Cause { seed, ..cause.clone() }, property, printer);
        heading.print(out)?;
        let height = room_for_cause(printer, summary).saturating_sub(heading.height());
        walk::print(&shrunk_run, built, height, printer.environment, out)?;
    }
    causes::short_list(&others, printer).print(out)?;
    Ok(Some(shrunk_run))
}

/// Prints the limits and the verdict. `remark` is part of the verdict.
pub(in crate::cli) fn print_ending(
    printer: &SearchPrinter<'_>,
    summary: &Summary,
    remark: &str,
    out: &mut dyn Write,
) -> io::Result<()> {
    ending(printer, summary, remark).print(out)
}

fn ending(printer: &SearchPrinter<'_>, summary: &Summary, remark: &str) -> Screen {
    let scope = summary.scope();
    let is_kept = scope.total(Topic::Situation).is_some();
    let mut screen = Screen::new(printer.environment.width);

    if summary.failures.is_empty() && is_kept {
        if let Some(line) = scope.situation_line() {
            screen.add(screen.marked('·', FAINT, &format!("{line}, and none failed")));
        }
    } else if summary.failures.is_empty() {
        if let Some(evidence) = evidence(&scope).filter(|_| summary.about.compared.is_none()) {
            screen.add(screen.marked('·', FAINT, &evidence));
        }
        if let Some(coverage) = summary.tally.coverage.summary() {
            screen.add_optional(screen.marked('·', FAINT, &coverage.to_string()), Detail::Statistics);
        }
        if let Some(outages) = describe_outages(summary).filter(|_| !printer.has_table) {
            screen.add_optional(screen.marked('·', FAINT, &outages), Detail::Statistics);
        }
        if let Some(growth) = describe_growth(summary) {
            screen.add_optional(screen.marked('·', FAINT, &growth), Detail::Statistics);
        }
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
    add_limits(&mut screen, &scope, summary.failures.is_empty(), &|gap| is_relevant_gap(gap, summary));
    for note in hint_if_no_notes(summary).into_iter().chain(single_seed_note(summary)) {
        screen.add(screen.marked('·', DOUBT, &note));
    }

    screen.add(printer.verdict_line(summary, remark) + "\n");
    let seeds = &summary.about.seeds;
    if summary.is_well()
        && printer.subject.is_some()
        && !is_kept
        && !printer.has_table
        && summary.stopped.is_none()
        && summary.seeds > 1
    {
        let more = format!("--seeds {}..{}", seeds.end, seeds.end.saturating_add(summary.seeds.saturating_mul(9)));
        screen.add_optional(
            format!("{FAINT}next        {FAINT:#}the same with {more}, for rarer bugs\n"),
            Detail::Statistics,
        );
    }
    screen.fit(PASS_LINES - TITLE_LINES - causes::pace_lines(printer.about.tested));
    screen
}

/// Says how many faults happened, and how much was judged.
fn evidence(scope: &Scope) -> Option<String> {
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
    if let idle @ 1.. = scope.items(Topic::Property).count() - judged.len() {
        sentence += &format!("; {idle} had nothing to examine");
    }
    Some(sentence)
}

fn single_seed_note(summary: &Summary) -> Option<String> {
    let seeds = &summary.about.seeds;
    if summary.failures.is_empty() && seeds.end - seeds.start == 1 { only_seed_note(seeds.start) } else { None }
}

/// Returns the note for a user who wrote `--seeds 1000`, and may have wanted a thousand seeds.
pub(in crate::cli) fn only_seed_note(seed: u64) -> Option<String> {
    (seed > 1).then(|| format!("only seed {seed} ran; --seeds 0..{seed} runs {seed} seeds"))
}
