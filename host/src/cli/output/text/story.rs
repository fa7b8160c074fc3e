//! Prints the *story* of a run: a row for each notable change, such as an election.
//!
//! With `--verbose`, `work/watch.rs` prints each entry while the run goes on. The short text has only the last ones.

use crate::cli::output::paint::{self, DOUBT, FAINT};
use crate::cli::output::screen;
use crate::environment::Environment;
use raftbox_event::printable;
use raftbox_event::units::seconds;
use raftbox_explain::story::{Entry, FAULT};
use std::io::{self, Write};

pub(crate) fn print_entry(entry: &Entry, environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
    write!(out, "{}", format_entry(entry, environment))
}

fn format_entry(entry: &Entry, environment: &Environment) -> String {
    let style = if entry.mark == FAULT { DOUBT } else { paint::tone(entry.tone) };
    screen::row(&seconds(entry.at), entry.mark, style, &printable(&entry.text), environment.width)
}

/// Prints as many of the last entries of a story as fit a height.
pub(crate) fn print_end(
    entries: &[&Entry],
    height: usize,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let mut rows = Vec::new();
    // An empty line and the count of the earlier entries come before the rows.
    let mut used_lines = 2;
    for entry in entries.iter().rev() {
        let row = format_entry(entry, environment);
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
        write!(out, "{}", screen::row("", '…', FAINT, "--verbose prints the earlier events", environment.width))?;
    }
    for row in rows.iter().rev() {
        write!(out, "{row}")?;
    }
    Ok(())
}

/// Says how many of the nodes' log lines the story has left out.
pub(crate) fn print_hidden_line_count(hidden_lines: u64, out: &mut dyn Write) -> io::Result<()> {
    let count = paint::format_thousands(hidden_lines);
    let noun = if hidden_lines == 1 { "log line" } else { "log lines" };
    writeln!(out, "{FAINT}{:>12}{count} more {noun}: --events prints them{FAINT:#}", "")
}
