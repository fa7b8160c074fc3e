//! Prints one seed: its story, its groups of failures, the limits of its result, and its verdict.
//!
//! The *story* has the main events of the run in sentences. A *group* has failures that differ only in
//! details. Its *account* lists the few events that led to it, and its *trials* are further runs with fewer faults. The
//! *limits* name all that the run has not tested.
//!
//! The short text should fit [`FAILURE_LINES`]. The limits and the groups take their lines first, and the story gets
//! the rest.

use super::groups::{self, TRIAL_LINES};
use super::{node_table, properties, story};
use crate::cli::arguments::output_options::OutputOptions;
use crate::cli::output::paint::{FAINT, wrap};
use crate::cli::output::scope::{Sign, add_acceptance, add_limits};
use crate::cli::output::screen::{FAILURE_LINES, Screen, Verbosity};
use crate::cli::output::{remarks, state};
use crate::cli::results::account::SeedAccount;
use crate::cli::results::report::Report;
use crate::environment::Environment;
use crate::{Error, Summary};
use raftbox_check::{TRAP, is_seen_by_clients};
use raftbox_event::printable;
use raftbox_scenario::judgement::{EXPECTATION, Failure, first_breach};
use raftbox_tools::hunt::groups::{FailureGroup, Tested};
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
        print_story_and_groups(report, accounts, trials_follow, environment, out)?;
    }
    print_limits(report, environment, out)
}

/// Prints the story and the groups. After a violation, the story ends at that violation, and gets only the lines that
/// the groups leave.
pub(crate) fn print_story_and_groups(
    report: &Report<'_>,
    accounts: &[SeedAccount],
    trials_follow: bool,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let frame_lines = groups::pace_lines(Tested::of(&report.header.plan.scenario)) + FRAME_LINES;
    let free_lines =
        FAILURE_LINES.saturating_sub(frame_lines + TRIAL_LINES + short_limits(report, environment)?.height());

    let mut screens = Vec::new();
    for group in groups_of(report) {
        let seed_account =
            accounts.iter().find(|seed_account| group.first.breach.as_ref() == Some(&seed_account.account.breach));
        let message = match seed_account {
            Some(_) => groups::message_above_account(&group.first),
            None => groups::message(&group.first),
        };
        let mut heading = Screen::new(environment.width, Verbosity::Short);
        heading.add("\n".into());
        groups::add_heading(&mut heading, &group, &message);
        let height = free_lines.saturating_sub(heading.height());
        screens.push(heading);
        if let Some(seed_account) = seed_account {
            screens.push(groups::account(seed_account, height, trials_follow, environment));
        }
    }

    let outline = &report.summary.outline;
    if let Some(breach) = first_breach(&report.failures()) {
        // Only the end of a run shows that an answer was wrong. The account knows the time of that answer.
        let shown_at = accounts.first().map_or(breach.at, |seed_account| seed_account.account.shown_at());
        let entries =
            Vec::from_iter(outline.iter().filter(|entry| entry.event_number() <= breach.event && entry.at <= shown_at));
        let height = free_lines.saturating_sub(screens.iter().map(Screen::height).sum());
        story::print_end(&entries, height, environment, out)?;
    } else if !outline.is_empty() {
        let about = &report.header.plan.scenario.about;
        if !about.is_empty() {
            writeln!(out, "{}", wrap(&printable(about), 0, environment.width))?;
        }
        story::print_end(&Vec::from_iter(outline), free_lines, environment, out)?;
    }

    for screen in &screens {
        screen.print(out)?;
    }
    Ok(())
}

/// Returns the groups of a run, the earliest first, and a library's bugs last. An unmet expectation has its own line
/// among the limits.
pub(crate) fn groups_of(report: &Report<'_>) -> Vec<FailureGroup> {
    let plan = &report.header.plan;
    let mut failures = report.failures();
    failures.retain(|failure| failure.property != EXPECTATION);

    let about = About { tested: Tested::of(&plan.scenario), ..About::default() };
    Summary::from_failures(about, 1, [(plan.seed, failures)]).groups_by_frequency().into_iter().cloned().collect()
}

/// Prints the short text between the groups and the digest.
pub(crate) fn print_limits(report: &Report<'_>, environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
    Ok(short_limits(report, environment)?.print(out)?)
}

fn short_limits(report: &Report<'_>, environment: &Environment) -> Result<Screen, Error> {
    let mut screen = Screen::new(environment.width, Verbosity::Short);
    screen.add("\n".into());
    add_remarks_and_limits(&mut screen, report, environment)?;
    Ok(screen)
}

/// Prints the whole result for `--verbose`, but not its accounts.
pub(crate) fn print_full_result(
    report: &Report<'_>,
    output: &OutputOptions,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    // raftbox does not know the terms and logs of programs, so they get no table.
    if !output.quiet && !report.header.plan.scenario.has_programs() {
        node_table::print(report, environment, out)?;
    }

    let mut screen = Screen::new(environment.width, Verbosity::Full);
    screen.add("\n".into());
    let groups = groups_of(report);
    for group in &groups {
        groups::add_heading(&mut screen, group, &groups::message(&group.first));
    }
    for failure in report.failures() {
        if groups.iter().all(|group| group.first != failure) && matters_on_its_own(report, &failure) {
            groups::add_failure(&mut screen, &failure, &groups::message(&failure));
        }
    }
    properties::add_held(&mut screen, report);
    add_remarks_and_limits(&mut screen, report, environment)?;
    screen.print(out)?;

    for state in &report.states {
        state::print(state, environment, out)?;
    }
    Ok(())
}

/// Whether a failure has a message worth reading, although it may follow from an earlier one. One bug breaks many
/// rules, so the other ones are only named.
fn matters_on_its_own(report: &Report<'_>, failure: &Failure) -> bool {
    let Some(breach) = &failure.breach else { return failure.property != EXPECTATION };
    let is_from_program_output = report.header.plan.scenario.has_programs() && !breach.is_from_facts();
    is_from_program_output || is_seen_by_clients(&failure.property) || failure.property == TRAP
}

/// Adds the expectations, the remarks, and all that was not judged.
fn add_remarks_and_limits(screen: &mut Screen, report: &Report<'_>, environment: &Environment) -> Result<(), Error> {
    let has_failed = report.has_failed();
    add_acceptance(screen, &report.failures());

    let mut expectations = Vec::new();
    remarks::print_expectations(report, environment, &mut expectations)?;
    screen.add(String::from_utf8_lossy(&expectations).into_owned());

    if !has_failed || screen.verbosity == Verbosity::Full {
        properties::add_accepted_violations(screen, report);
        properties::add_inconclusive(screen, report);
    }
    add_limits(screen, &report.scope, !has_failed, &|gap| report.is_relevant(gap));

    let mut errors = Vec::new();
    remarks::print_errors(report, environment, &mut errors)?;
    screen.add(String::from_utf8_lossy(&errors).into_owned());

    if has_failed {
        screen.drop_all_details();
    }
    Ok(())
}

/// Prints the verdict. `conclusion` also covers the comparison with a recording.
pub(crate) fn print_verdict(report: &Report<'_>, conclusion: Conclusion, out: &mut dyn Write) -> io::Result<()> {
    let seed = report.header.plan.seed;
    let sentence = match conclusion {
        Conclusion::Pass => properties::describe_pass(report),
        Conclusion::Failure if !report.has_failed() => "the run differs from its recording".into(),
        Conclusion::Failure | Conclusion::FailedBuild => format!("seed {seed} failed"),
        Conclusion::NoResult | Conclusion::Interrupted => format!("seed {seed} has no result"),
    };
    let Sign { mark, style, .. } = Sign::of(conclusion);
    writeln!(out, "{style}{mark} {sentence}{style:#}")
}

/// Says how much a passing run has shown, if the verdict is that of its search.
pub(crate) fn print_evidence(report: &Report<'_>, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "{FAINT}·{FAINT:#} {}", properties::describe_pass(report))
}
