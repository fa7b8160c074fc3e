//! Prints one seed in the short text: its story, its causes of failure, the limits of its result, and its verdict.
//!
//! The *story* has the main events of the run in sentences. A *cause* is a group of failures that differ only in
//! details. Its *account* lists the few events that led to it, and its *trials* are further runs with fewer faults. The
//! *limits* name all that the run has not tested.
//!
//! The whole text should fit [`FAILURE_LINES`]. The limits and the causes take their lines first, and the story gets
//! the rest.

use super::causes::{self, TRIAL_LINES};
use crate::cli::output::paint::{self, DOUBT, FAINT, format_thousands, wrap};
use crate::cli::output::remarks;
use crate::cli::output::scope::{Sign, add_acceptance, add_brief_limits};
use crate::cli::output::screen::{FAILURE_LINES, Screen};
use crate::cli::results::account::SeedAccount;
use crate::cli::results::report::Report;
use crate::environment::Environment;
use crate::{Error, Summary};
use raftbox_check::{Ruling, Status};
use raftbox_event::printable;
use raftbox_explain::timeline::{Entry, FAULT, seconds};
use raftbox_scenario::judgement::{EXPECTATION, first_breach};
use raftbox_tools::hunt::causes::{Cause, Tested};
use raftbox_tools::search::{About, Conclusion};
use std::io::{self, Write};

/// The lines of the title, the digest (the hash of the run), the verdict and the next commands.
const FRAME_LINES: usize = 8;

/// Prints the replay of a saved run. A replay runs no trials, and gets a story only if it has failed.
pub(crate) fn print_replay(
    report: &Report<'_>,
    accounts: &[SeedAccount],
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    if !report.failures().is_empty() {
        let trials_follow = false;
        print_story_and_causes(report, accounts, trials_follow, environment, out)?;
    }
    print_limits(report, environment, out)
}

/// Prints the story and the causes. After a violation, the story ends at that violation, and gets only the lines that
/// the causes leave.
pub(crate) fn print_story_and_causes(
    report: &Report<'_>,
    accounts: &[SeedAccount],
    trials_follow: bool,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let frame_lines = causes::pace_lines(Tested::of(&report.header.plan.scenario)) + FRAME_LINES;
    let free_lines = FAILURE_LINES.saturating_sub(frame_lines + TRIAL_LINES + limits(report, environment)?.height());

    let mut screens = Vec::new();
    for cause in causes_of(report) {
        let seed_account =
            accounts.iter().find(|seed_account| cause.first.breach.as_ref() == Some(&seed_account.account.breach));
        let message = match seed_account {
            Some(_) => causes::message_above_account(&cause.first),
            None => causes::message(&cause.first),
        };
        let heading = causes::heading(&cause, &message, environment);
        let height = free_lines.saturating_sub(heading.height());
        screens.push(heading);
        if let Some(seed_account) = seed_account {
            screens.push(causes::account(seed_account, height, trials_follow, environment));
        }
    }

    let outline = &report.summary.outline;
    if let Some(breach) = first_breach(&report.failures()) {
        // Only the end of a run shows that an answer was wrong. The account knows the time of that answer.
        let shown_at = accounts.first().map_or(breach.at, |seed_account| seed_account.account.shown_at());
        let entries =
            Vec::from_iter(outline.iter().filter(|entry| entry.event_number() <= breach.event && entry.at <= shown_at));
        let height = free_lines.saturating_sub(screens.iter().map(Screen::height).sum());
        print_end_of_story(&entries, height, environment, out)?;
    } else if !outline.is_empty() {
        let about = &report.header.plan.scenario.about;
        if !about.is_empty() {
            writeln!(out, "{}", wrap(&printable(about), 0, environment.width))?;
        }
        print_end_of_story(&Vec::from_iter(outline), free_lines, environment, out)?;
    }

    for screen in &screens {
        screen.print(out)?;
    }
    Ok(())
}

/// Returns the causes of a run, the earliest first, and a library's bugs last. An unmet expectation has its own line
/// among the limits.
pub(crate) fn causes_of(report: &Report<'_>) -> Vec<Cause> {
    let plan = &report.header.plan;
    let mut failures = report.failures();
    failures.retain(|failure| failure.property != EXPECTATION);

    let about = About { tested: Tested::of(&plan.scenario), ..About::default() };
    Summary::from_failures(about, 1, [(plan.seed, failures)]).causes_by_frequency().into_iter().cloned().collect()
}

/// Prints as many of the last entries of a story as fit a height.
pub(crate) fn print_end_of_story(
    entries: &[&Entry],
    height: usize,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let screen = Screen::new(environment.width);
    let mut rows = Vec::new();
    // An empty line and the count of the earlier entries come before the rows.
    let mut used_lines = 2;
    for entry in entries.iter().rev() {
        let style = if entry.mark == FAULT { DOUBT } else { paint::tone(entry.tone) };
        let row = screen.row(&seconds(entry.at), entry.mark, style, &entry.text);
        used_lines += row.lines().count();
        if used_lines > height {
            break;
        }
        rows.push(row);
    }
    if rows.is_empty() {
        return Ok(());
    }

    writeln!(out)?;
    if rows.len() < entries.len() {
        write!(out, "{}", screen.row("", '…', FAINT, "--verbose prints the earlier events"))?;
    }
    for row in rows.iter().rev() {
        write!(out, "{row}")?;
    }
    Ok(())
}

/// Prints everything between the causes and the digest.
pub(crate) fn print_limits(report: &Report<'_>, environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
    Ok(limits(report, environment)?.print(out)?)
}

/// Returns everything between the causes and the digest: expectations, remarks, and what was not judged.
fn limits(report: &Report<'_>, environment: &Environment) -> Result<Screen, Error> {
    let has_failed = report.has_failed();
    let mut screen = Screen::new(environment.width);
    screen.add("\n".into());
    add_acceptance(&mut screen, &report.failures());

    let mut expectations = Vec::new();
    remarks::print_expectations(report, environment, &mut expectations)?;
    screen.add(String::from_utf8_lossy(&expectations).into_owned());

    if !has_failed {
        // The run has not failed, so any violation here is one that the scenario expects, or lists as known.
        if let Some(breach) = report.rulings.iter().filter_map(Ruling::breach).min_by_key(|breach| breach.event) {
            let sentence = format!("{} is violated at {}: {breach}", breach.property, seconds(breach.at));
            screen.add(screen.marked('·', DOUBT, &sentence));
        }
        let unobserved = report.rulings.iter().filter(|ruling| matches!(ruling.status, Status::Unobserved(_)));
        let mut names = Vec::from_iter(unobserved.map(|ruling| ruling.property));
        names.retain(|name| report.scope.disabled_properties().all(|(property, _)| property != *name));
        if !names.is_empty() {
            screen.add(screen.marked('·', DOUBT, &format!("inconclusive: {}", names.join(", "))));
        }
    }
    add_brief_limits(&mut screen, &report.scope, !has_failed, &|gap| report.is_relevant(gap));

    let mut errors = Vec::new();
    remarks::print_errors(report, environment, &mut errors)?;
    screen.add(String::from_utf8_lossy(&errors).into_owned());

    if has_failed {
        screen.drop_all_details();
    }
    Ok(screen)
}

/// Prints the verdict. `conclusion` also covers the comparison with a recording.
pub(crate) fn print_verdict(report: &Report<'_>, conclusion: Conclusion, out: &mut dyn Write) -> io::Result<()> {
    let seed = report.header.plan.seed;
    let sentence = match conclusion {
        Conclusion::Pass => describe_pass(report),
        Conclusion::Failure if !report.has_failed() => "the run differs from its recording".into(),
        Conclusion::Failure | Conclusion::FailedBuild => format!("seed {seed} failed"),
        Conclusion::NoResult | Conclusion::Interrupted => format!("seed {seed} has no result"),
    };
    let Sign { mark, style, .. } = Sign::of(conclusion);
    writeln!(out, "{style}{mark} {sentence}{style:#}")
}

/// Says how much a passing run has shown.
pub(crate) fn describe_pass(report: &Report<'_>) -> String {
    if report.rulings.iter().any(Ruling::is_violated) {
        return "the run has only expected or known violations".into();
    }

    let held = Vec::from_iter(report.rulings.iter().filter(|ruling| ruling.status == Status::Held));
    let judged = held.iter().filter(|ruling| ruling.is_judged()).count();
    let mut sentence = if judged == 1 { "1 property held".to_owned() } else { format!("{judged} properties held") };
    if let operations @ 2.. = report.summary.timeline.tally().acknowledged {
        sentence += &format!(" over {} operations", format_thousands(operations));
    }
    if judged < held.len() {
        sentence += &format!("; {} more did not apply to this run", held.len() - judged);
    }
    sentence
}
