//! Prints a shrunk walk: its large steps, the nodes after each one, and the wrong step.

use super::causes;
use super::screen::{Detail, Screen};
use crate::cli::Environment;
use crate::cli::paint::{BAD, BOLD, FAINT, wrap};
use crate::cli::shrink::Reduced;
use raftbox_event::printable;
use raftbox_tools::steps::LEGEND;
use std::io::{self, Write};

/// Prints it in this height, if leaving out the states after its first steps suffices.
pub(super) fn print(
    reduced: &Reduced,
    height: usize,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let Reduced { shrunk, seed, rows, explained, .. } = reduced;
    if let (true, Some(explained)) = (rows.is_empty(), explained) {
        let message = Screen::new(environment.width).marked(' ', BAD, &format!("in the shrunk run: {}", shrunk.what));
        write!(out, "{message}")?;
        return causes::account(explained, height.saturating_sub(message.lines().count()), environment).print(out);
    }

    let width = environment.width;
    let mut screen = Screen::new(width);
    screen.add(format!("\n{BOLD}Seed {seed}, shrunk from {} steps to {}{BOLD:#}\n", shrunk.before, shrunk.len()));
    screen.add(format!("{FAINT}{}{FAINT:#}\n", wrap(LEGEND, 0, width)));

    // A run without harm ends with its violation. Otherwise its steps have the wrong step, and then the harm.
    let wrong_step = explained.iter().flat_map(|explained| &explained.account.chain).find(|step| step.is_wrong());
    let first_violated = rows.iter().position(|row| !row.violations.is_empty());
    for (index, row) in rows.iter().enumerate() {
        screen.add(format!("{:>2}. {}\n", index + 1, wrap(&printable(&row.sentence()), 4, width)));

        let has_cause = index == first_violated.unwrap_or(rows.len() - 1);
        let states = String::from_iter(row.lines().iter().map(|line| format!("      {line}\n")));
        if has_cause || !row.violations.is_empty() {
            screen.add(states);
        } else {
            screen.add_optional(states, Detail::States);
        }

        if has_cause {
            let mark = wrong_step.map_or('✗', |step| step.mark);
            screen.add(screen.marked(mark, BAD, &format!("{}: {}", shrunk.property, shrunk.what)));
            for source in wrong_step.iter().flat_map(|step| &step.source) {
                screen.add(format!("  {BOLD}{}{BOLD:#}\n", wrap(&source.brief(), 2, width)));
            }
        }
        for other in row.violations.iter().filter(|breach| breach.property != shrunk.property) {
            screen.add(screen.marked('✗', BAD, &format!("{}: {other}", other.property)));
        }
    }

    screen.fit(height);
    screen.print(out)
}
