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

    for (row, number) in rows.iter().zip(1..) {
        screen.add(format!("{number:>2}. {}\n", wrap(&printable(&row.sentence()), 4, width)));
        let states = String::from_iter(row.lines().iter().map(|line| format!("      {line}\n")));
        if number == rows.len() { screen.add(states) } else { screen.add_optional(states, Detail::States) }
    }

    for step in explained.iter().flat_map(|explained| &explained.account.chain).filter(|step| step.is_wrong()) {
        screen.add(screen.marked(step.mark, BAD, &step.text));
        for source in &step.source {
            screen.add(format!("  {BOLD}{}{BOLD:#}\n", wrap(&source.text, 2, width)));
        }
    }
    screen.add(screen.marked('✗', BAD, &format!("{}: {}", shrunk.property, shrunk.what)));
    screen.fit(height);
    screen.print(out)
}
