//! Prints one line of `lesson --check`: a student, the challenge of their link, and whether the link solves it.

use super::paint::{BAD, DOUBT, GOOD, padded, wrap};
use crate::cli::results::homework::{Row, RowResult};
use crate::environment::Environment;
use raftbox_event::printable;
use raftbox_scenario::teaching::challenge::CHALLENGES;
use std::io::{self, Write};
use unicode_width::UnicodeWidthStr as _;

/// Prints a row as one line of a table.
pub(crate) fn print_row(
    row: &Row,
    earlier_rows: &[Row],
    label_width: usize,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let (mark, style) = match row.result {
        _ if row.ok => ('✓', GOOD),
        RowResult::Judged(_) | RowResult::OtherChallenge => ('✗', BAD),
        _ => ('?', DOUBT),
    };
    let challenge_width = CHALLENGES.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    let challenge = row.challenge.as_deref().unwrap_or("-");
    let columns = format!("{}  {challenge:challenge_width$}  ", padded(&row.label(), label_width));

    let mut message = printable(&row.message).into_owned();
    if let Some(original) = earlier_rows.iter().find(|earlier| row.same_as.as_ref() == Some(&earlier.source)) {
        message += &format!("; same moves as {}", original.label());
    }
    let indent = "✓ ".width() + columns.width();
    writeln!(out, "{style}{mark}{style:#} {columns}{}", wrap(&message, indent, environment.width))
}
