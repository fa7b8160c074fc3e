//! Prints the first event in which two runs differ, after the last events that are equal.

use super::paint::{BOLD, FAINT, GOOD, cut, format_thousands, padded};
use crate::Error;
use crate::cli::results::difference::{ChangedKey, FirstDifference};
use crate::environment::Environment;
use raftbox_explain::event_lines::{Line, seconds};
use serde_json::{Value, json};
use std::io::{self, Write};
use unicode_width::UnicodeWidthStr as _;

/// The text for two runs that do not differ.
pub(crate) const NO_DIFFERENCE: &str = "every event is the same";

/// Prints the context, and then the event of each run behind the name of that run.
pub(crate) fn print(
    difference: &FirstDifference,
    run_names: [&str; 2],
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    // A run file can omit the nodes' outputs (effects). The difference is then known only within a block of events.
    let Some(lines) = &difference.line_in_each_run else {
        let block =
            format!("events {} to {}", difference.event, difference.event.get() + difference.candidate_count - 1);
        writeln!(out, "the first difference is in {block}; the file has no effects to find the exact event")?;
        return Ok(());
    };

    let event = format_thousands(difference.event.get());
    let at = lines.iter().flatten().map(|line| line.at).min().unwrap_or(0);
    writeln!(out, "the first difference is event {event}, at {} s:", seconds(at).trim())?;

    let name_width = run_names.iter().map(|name| name.width()).max().unwrap_or(0);
    let line_width = environment.width.map(|columns| columns.saturating_sub(name_width + 2));
    for line in &difference.context {
        writeln!(out, "{FAINT}{:name_width$}  {}{FAINT:#}", "", cut(&line.to_string(), line_width))?;
    }
    for (name, line) in run_names.iter().zip(lines) {
        let text = match line {
            Some(line) => line.to_string(),
            None => "     (the run has ended)".into(),
        };
        writeln!(out, "{BOLD}{}{BOLD:#}  {}", padded(name, name_width), cut(&text, line_width))?;
    }
    Ok(())
}

/// Returns the value of `first_difference` in the JSON of a run.
pub(crate) fn json(difference: &FirstDifference) -> Value {
    let to_text = |line: &Option<Line>| line.as_ref().map(|line| line.to_string().trim_start().to_owned());
    let lines = difference.line_in_each_run.as_ref().map(|lines| lines.each_ref().map(to_text));
    json!({ "event": difference.event, "among": difference.candidate_count, "there": lines })
}

/// Prints the values in which the *plans* of two runs differ: their scenarios and seeds.
pub(crate) fn print_changed_keys(
    changed_keys: &[ChangedKey],
    [first_name, second_name]: [&str; 2],
    out: &mut dyn Write,
) -> io::Result<()> {
    if !changed_keys.is_empty() {
        writeln!(out, "{BOLD}the runs have different plans{BOLD:#}")?;
    }
    for ChangedKey { key, first, second } in changed_keys {
        writeln!(out, "  {key}: {first} in {first_name}, {second} in {second_name}")?;
    }
    Ok(())
}

/// Prints the result for two runs whose events are all equal.
pub(crate) fn print_equal_events(event_count: u64, has_same_plan: bool, out: &mut dyn Write) -> io::Result<()> {
    let event_count = format_thousands(event_count);
    if has_same_plan {
        writeln!(out, "{GOOD}✓{GOOD:#} the runs are the same: {event_count} events")
    } else {
        writeln!(out, "{NO_DIFFERENCE}: {event_count} events")
    }
}
