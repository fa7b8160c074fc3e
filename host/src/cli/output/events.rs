//! `--events`: prints the events of a run as lines or as JSON.
//!
//! Each event is printed when it happens, so a long run needs no more memory than a short one.

use super::paint::{self, FAINT};
use crate::environment::Environment;
use raftbox_event::EventNumber;
use raftbox_explain::event_lines::Line;
use serde_json::json;
use std::io::{self, Write};

/// Writes an event as a line that starts with its number.
pub(crate) fn print(
    number: EventNumber,
    line: &Line,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let style = paint::tone(line.tone);
    let line_width = environment.width.map(|width| width.saturating_sub(10));
    writeln!(out, "{FAINT}{number:>8}{FAINT:#}  {style}{}{style:#}", paint::cut(&line.to_string(), line_width))
}

/// Writes an event into `event_list`, the first value of a run's JSON object. `earlier_count` events are there already.
pub(crate) fn print_json(earlier_count: u64, number: EventNumber, line: &Line, out: &mut dyn Write) -> io::Result<()> {
    let Line { at, who, what, detail, .. } = line;
    let event = json!({ "event": number, "at_us": at, "who": who, "what": what, "detail": detail });
    out.write_all(if earlier_count == 0 { b"{\n  \"event_list\": [\n    " } else { b",\n    " })?;
    write!(out, "{event}")
}

/// Closes that list when the run has ended, and writes the other values of the object.
pub(crate) fn end_json(event_count: u64, other_values: &serde_json::Value, out: &mut dyn Write) -> io::Result<()> {
    out.write_all(if event_count == 0 { b"{\n  \"event_list\": [" } else { b"\n  " })?;
    let object = format!("{other_values:#}");
    writeln!(out, "],{}", object.strip_prefix('{').unwrap_or(&object))
}
