//! Prints a shrunk walk: its numbered steps, the nodes after each one, and the violation.
//!
//! A *walk* is a run of random *large steps*, such as "S2 times out until it leads". Its *account* lists the few events
//! that led to the violation. The steps replace most of the account, so only its *wrong step* is printed: the action of
//! a node that breaks a rule.

use super::groups;
use crate::cli::output::paint::{BAD, BOLD, FAINT, wrap};
use crate::cli::output::screen::{Detail, Screen};
use crate::cli::output::search_printer::SearchPrinter;
use crate::cli::results::shrunk_run::ShrunkRun;
use crate::cluster::Built;
use anstyle::Style;
use raftbox_event::printable;
use raftbox_explain::failure::{BriefRow, RowKind, WRONG};
use raftbox_scenario::Setting;
use raftbox_tools::steps::LEGEND;
use std::io::{self, Write};

/// Prints a walk. To fit `height` lines, the short text leaves out the states of the nodes, the earliest first.
pub(crate) fn print(
    shrunk_run: &ShrunkRun,
    built: &Built,
    height: usize,
    printer: &SearchPrinter<'_>,
    out: &mut dyn Write,
) -> io::Result<()> {
    let environment = printer.environment;
    let ShrunkRun { shrunk, seed, rows, seed_account, .. } = shrunk_run;
    let seed_account = &seed_account.as_ref().map(|seed_account| groups::with_code(seed_account, built));

    // `rows` is empty if the shrunk run has other steps besides large ones. Such a run gets the usual account.
    if rows.is_empty()
        && let Some(seed_account) = seed_account
    {
        let message = printer.screen().marked(' ', BAD, &format!("in the shrunk run: {}", shrunk.what));
        write!(out, "{message}")?;
        return groups::account(seed_account, height.saturating_sub(message.lines().count()), false, environment)
            .print(out);
    }

    let width = environment.width;
    let mut screen = printer.screen();
    screen.add(format!("\n{BOLD}Seed {seed}, shrunk from {} steps to {}{BOLD:#}\n", shrunk.before, shrunk.len()));
    screen.add(format!("{FAINT}{}{FAINT:#}\n", wrap(LEGEND, 0, width)));

    let settings = Vec::from_iter(shrunk.plan.scenario.node.iter().map(|(key, value)| describe_setting(key, value)));
    if !settings.is_empty() {
        let sentence = format!("The nodes have {}.", settings.join(", "));
        screen.add(format!("{FAINT}{}{FAINT:#}\n", wrap(&printable(&sentence), 0, width)));
    }

    // The violation is printed below the first step that violates a property, or else below the last step. Later steps
    // can show the harm that it does.
    let account = seed_account.as_ref().map(|seed_account| seed_account.account.brief_rows()).unwrap_or_default();
    let first_violated = rows.iter().position(|row| !row.violations.is_empty());
    for (index, row) in rows.iter().enumerate() {
        screen.add(format!("{:>2}. {}\n", index + 1, wrap(&printable(&row.sentence()), 4, width)));

        let is_first_violation = index == first_violated.unwrap_or(rows.len() - 1);
        let states = String::from_iter(row.lines().iter().map(|line| format!("      {line}\n")));
        if is_first_violation || !row.violations.is_empty() {
            screen.add(states);
        } else {
            screen.add_optional(states, Detail::States);
        }

        if is_first_violation {
            let mark = if account.iter().any(|row| row.mark == WRONG) { WRONG } else { '✗' };
            screen.add(screen.marked(mark, BAD, &format!("{}: {}", shrunk.property, shrunk.what)));
            add_marked_step(&mut screen, &account, width);
        }
        for other in row.violations.iter().filter(|breach| breach.property != shrunk.property) {
            screen.add(screen.marked('✗', BAD, &format!("{}: {other}", other.property)));
        }
    }

    screen.fit(height);
    screen.print(out)
}

/// Describes a setting of the nodes. The name `no_op` does not explain itself, so it gets its meaning.
fn describe_setting(key: &str, value: &Setting) -> String {
    let meaning = match (key, value) {
        ("no_op", Setting::Switch(false)) => " (a new leader appends no empty entry)",
        ("no_op", Setting::Switch(true)) => " (a new leader appends an empty entry)",
        _ => "",
    };
    format!("{key} = {value}{meaning}")
}

/// Adds the node's action that caused the violation, with its source line, and any step that a node failed to take.
fn add_marked_step(screen: &mut Screen, account: &[BriefRow], width: Option<usize>) {
    let source_line = |text: &str| format!("  {BOLD}{}{BOLD:#}\n", wrap(text, 2, width));
    for BriefRow { label, text, kind, .. } in account {
        match kind {
            // The violation right above has the mark of the wrong step already.
            RowKind::MarkedStep => screen.add(screen.marked(' ', Style::new(), text)),
            RowKind::MarkedSource(with_callers) => {
                screen.add_by_verbosity(source_line(with_callers), source_line(text));
            }
            RowKind::Duty => screen.add(screen.marked(' ', BOLD, &format!("{label}: {text}"))),
            RowKind::Code => screen.add_code(text, 2),
            RowKind::Step(_) | RowKind::Source | RowKind::Finding => {}
        }
    }
}
