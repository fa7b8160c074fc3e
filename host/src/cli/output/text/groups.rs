//! Prints each group of failures: its message, the command that repeats it, and its account.
//!
//! A *group* has failures that differ only in details. Its *account* lists the few events that led to one
//! of them. Its *trials* are further runs with fewer faults, whose results come later.
//!
//! ```text
//! ✗ 12 seeds: commit-rule by event 411: S1 committed …       heading_in_search
//!   raftbox run chaos --seed 7
//!
//! Account of seed 7 (! marks the wrong step)                 account
//! ```
//!
//! Most functions return a [`Screen`], so that the caller can fit the whole text into the terminal.

use crate::cli::arguments::bug_report::BugReport;
use crate::cli::output::paint::{BAD, BOLD, DOUBT, FAINT, format_seed_count};
use crate::cli::output::screen::{Detail, ROW_INDENT, Screen, Verbosity};
use crate::cli::output::search_printer::SearchPrinter;
use crate::cli::output::{account, bug_report};
use crate::cli::results::account::SeedAccount;
use crate::cluster::Built;
use crate::environment::Environment;
use anstyle::Style;
use raftbox_check::{Caveat, Clue};
use raftbox_explain::failure::{BriefRow, Line, RowKind};
use raftbox_explain::story::FAULT;
use raftbox_scenario::judgement::Failure;
use raftbox_tools::hunt::groups::{FailureGroup, Tested};
use std::io::{self, Write};

/// The lines that an account leaves for the results of its trials.
pub(crate) const TRIAL_LINES: usize = 3;

/// Returns the number of lines before the title. A cluster of ordinary servers has one, which says how fast they
/// replace a leader (their *pace*).
pub(crate) fn pace_lines(tested: Tested) -> usize {
    usize::from(tested == Tested::Programs)
}

/// Returns the message of a failure whose account follows.
///
/// The whole message of a wrong answer lists up to 17 operations. The account has the main ones, with their servers.
pub(crate) fn message_above_account(failure: &Failure) -> String {
    let (Some(breach), Some(mut what)) = (&failure.breach, failure.cause.clone()) else { return message(failure) };

    // The account has its own row for the caveat that a crash may have lost file names.
    let caveats = breach.caveats.iter().filter(|caveat| **caveat != Caveat::PosixNames);
    what.extend(caveats.map(Caveat::to_string));
    Failure { what, ..failure.clone() }.to_string()
}

/// Returns the message of a failure for a heading.
pub(crate) fn message(failure: &Failure) -> String {
    without_wrong_remedy(failure).to_string()
}

/// Returns a failure without the offer of `syncs = false`, if its server does sync, only too late. The key would hide
/// that bug.
///
/// The checker still adds the offer, because users' known failures can contain the whole message.
fn without_wrong_remedy(failure: &Failure) -> Failure {
    let mut failure = failure.clone();
    if let Some(breach) = &mut failure.breach
        && breach.clues.iter().any(|clue| matches!(clue, Clue::LateSync(..)))
    {
        breach.caveats.retain(|caveat| *caveat != Caveat::NoSync);
        failure.what = breach.to_string();
    }
    failure
}

/// Returns the message of a failure in a search. That of a test names no event.
pub(super) fn message_in_search(failure: &Failure, printer: &SearchPrinter<'_>) -> String {
    printer.about.tested.describe(&without_wrong_remedy(failure))
}

/// Returns the heading of a group in a search, with the command that repeats its example.
pub(crate) fn heading_in_search(group: &FailureGroup, message: &str, printer: &SearchPrinter<'_>) -> Screen {
    let mut screen = printer.screen();
    screen.add("\n".into());
    add_heading_in_search(&mut screen, group, message, printer);
    screen
}

/// Adds the text of [`heading_in_search`], without the empty line above it.
pub(super) fn add_heading_in_search(
    screen: &mut Screen,
    group: &FailureGroup,
    message: &str,
    printer: &SearchPrinter<'_>,
) {
    add_heading(screen, group, &format!("{}: {message}", failing_seeds(group)));
    add_command(screen, group.seed, printer);
}

/// Returns one paragraph with two lines for each group: its seeds and title, and the command that repeats it.
pub(crate) fn short_list(groups: &[&FailureGroup], printer: &SearchPrinter<'_>) -> Screen {
    let mut screen = printer.screen();
    if !groups.is_empty() {
        screen.add("\n".into());
    }
    for group in groups {
        add_failure(&mut screen, &group.first, &format!("{}: {}", failing_seeds(group), group.first.title()));
        add_command(&mut screen, group.seed, printer);
    }
    screen
}

/// Names the only seed of a group, or counts its seeds.
fn failing_seeds(group: &FailureGroup) -> String {
    if group.seeds == 1 { format!("seed {}", group.seed) } else { format_seed_count(group.seeds) }
}

/// Adds the command that repeats a seed.
pub(crate) fn add_command(screen: &mut Screen, seed: u64, printer: &SearchPrinter<'_>) {
    if let Some(command) = printer.about.reproduction_command(seed) {
        screen.add(format!("  {FAINT}{command}{FAINT:#}\n"));
    }
}

/// Adds a sentence about a failure, behind its mark.
pub(super) fn add_failure(screen: &mut Screen, failure: &Failure, sentence: &str) {
    // A failure without an event is a property that could not be judged.
    let (mark, style) = if failure.event.is_some() { ('✗', BAD) } else { ('?', DOUBT) };
    screen.add(screen.marked(mark, style, sentence));
}

/// Adds the message of a group, with the properties that failed after it.
pub(super) fn add_heading(screen: &mut Screen, group: &FailureGroup, message: &str) {
    add_failure(screen, &group.first, message);
    if group.later.is_empty() {
        return;
    }

    let has_counts = screen.verbosity == Verbosity::Full && group.seeds > 1;
    let mut later = Vec::new();
    for (property, seeds) in &group.later {
        later.push(if has_counts { format!("{property} in {}", format_seed_count(*seeds)) } else { property.clone() });
    }

    // List the names only if they take no more lines than their count does. `add_either` offers both texts, and
    // `drop_all_details` picks the second one if that saves a line.
    let names = screen.marked(' ', Style::new(), &format!("failed later: {}", later.join(", ")));
    screen.add_either(names, Detail::Statistics, format!("  failed later: {} other properties\n", later.len()));
    screen.drop_all_details();
}

/// Returns a copy of an account, with excerpts of the user's code added. The original must stay without them, because a
/// report with `--no-source` uses it.
pub(crate) fn with_code(seed_account: &SeedAccount, built: &Built) -> SeedAccount {
    bug_report::with_commands_and_code(&BugReport::default(), std::slice::from_ref(seed_account), built, &|_| None)
        .remove(0)
}

/// Returns the short text of an account. It drops details until the text fits `height` lines.
///
/// It ends with the command for the debugger, unless its trials will follow right below it.
pub(crate) fn account(
    seed_account: &SeedAccount,
    height: usize,
    trials_follow: bool,
    environment: &Environment,
) -> Screen {
    // The wrong step is the action of a node that broke a rule. A duty is a step that a node failed to take.
    let legend = if seed_account.account.chain.iter().any(Line::is_wrong) {
        "! marks the wrong step"
    } else if seed_account.account.duty.is_some() {
        "a step is missing"
    } else {
        "raftbox cannot identify the wrong step"
    };

    let mut screen = Screen::new(environment.width, Verbosity::Short);
    screen.add(format!("\n{BOLD}{}{BOLD:#} ({legend})\n", account::title(seed_account.seed)));
    add_rows(&mut screen, seed_account.account.brief_rows());

    // The rows of the trials come later, but need their lines too.
    let mut later_rows = Screen::new(environment.width, Verbosity::Short);
    add_rows(&mut later_rows, seed_account.account.brief_rows_of_trials());
    let debugger_row = Vec::from_iter(seed_account.account.brief_row_of_debugger());
    add_rows(if trials_follow { &mut later_rows } else { &mut screen }, debugger_row);

    screen.fit(height.saturating_sub(later_rows.height()));
    screen
}

/// Prints the results of the trials of an account. With only one group, they follow its account directly. Otherwise
/// they get a heading that names their failure.
pub(crate) fn print_trials(
    seed_account: &SeedAccount,
    is_only_group: bool,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let mut rows = seed_account.account.brief_rows_of_trials();
    if is_only_group {
        rows.extend(seed_account.account.brief_row_of_debugger());
    }

    let mut screen = Screen::new(environment.width, Verbosity::Short);
    if !is_only_group && !rows.is_empty() {
        let SeedAccount { seed, account, .. } = seed_account;
        let name = account.breach.cause().unwrap_or(&account.property);
        screen.add(format!("\n{BOLD}Trials of seed {seed}{BOLD:#} ({name})\n"));
    }
    add_rows(&mut screen, rows);
    screen.print(out)
}

fn add_rows(screen: &mut Screen, rows: Vec<BriefRow>) {
    let mut previous_label = String::new();
    for BriefRow { label, mark, text, kind } in rows {
        // `BAD` is red. It is only for the marked steps: the one that broke the rule, and the one that shows the
        // resulting harm. Faults and other steps with a `✗` get `DOUBT`, which is yellow.
        let style = match kind {
            RowKind::MarkedStep => BAD,
            RowKind::MarkedSource(_) | RowKind::Duty => BOLD,
            RowKind::Source => FAINT,
            RowKind::Step(_) if mark == '✗' || mark == FAULT => DOUBT,
            RowKind::Step(_) | RowKind::Finding | RowKind::Code => Style::new(),
        };
        let row = screen.row(&label, mark, style, &text);
        match kind {
            RowKind::Step(clause) => screen.add_either(row, Detail::Clauses, screen.row(&label, mark, style, &clause)),
            RowKind::Code => screen.add_code(&text, ROW_INDENT),
            RowKind::Source => screen.add_optional(row, Detail::Source),
            RowKind::Finding if label == previous_label => screen.add_optional(row, Detail::Repetition),
            RowKind::MarkedStep | RowKind::MarkedSource(_) | RowKind::Duty | RowKind::Finding => screen.add(row),
        }
        previous_label = label;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_check::Breach;
    use raftbox_event::EventNumber;
    use raftbox_observe::EventRef;

    #[test]
    fn a_server_that_syncs_too_late_is_not_told_to_accept_that() {
        let event = EventNumber::new(7);
        let mut breach = Breach::new("saved-before-reply", EventRef::new(event, 0), "S1 replied".into());
        breach.caveats.push(Caveat::NoSync);
        assert!(message_above_account(&breach.clone().into()).contains("`syncs = false`"));

        breach.clues.push(Clue::LateSync(1, event.next()));
        assert_eq!(message_above_account(&breach.into()), "saved-before-reply by event 7: S1 replied");
    }
}
