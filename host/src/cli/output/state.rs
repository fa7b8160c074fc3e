//! Prints the state of a node after an event, as its own code describes it. `work/inspection.rs` finds that state.

use super::paint::{BOLD, FAINT, cut};
use crate::Error;
use crate::cli::results::report::NodeState;
use crate::environment::Environment;
use raftbox_explain::event_lines::printable;
use raftbox_explain::story::seconds;
use serde_json::{Value, json};
use std::io::Write;

/// The most lines of a state that are printed.
const LINES_MAX: usize = 40;

pub(crate) fn json(state: &NodeState) -> Value {
    json!({ "node": format!("S{}", state.node), "event": state.event, "at_us": state.at, "state": state.text })
}

pub(crate) fn print(state: &NodeState, environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
    let NodeState { node, event, at, text } = state;
    writeln!(out, "\n{BOLD}state of S{node}{BOLD:#} {FAINT}after event {event}, at {}{FAINT:#}", seconds(*at))?;

    let lines: Vec<&str> = text.lines().collect();
    let line_width = environment.width.map(|width| width.saturating_sub(2));
    for line in lines.iter().take(LINES_MAX) {
        writeln!(out, "  {}", cut(&printable(&line.replace('\t', "    ")), line_width))?;
    }
    if lines.len() > LINES_MAX {
        let more = lines.len() - LINES_MAX;
        writeln!(out, "  {FAINT}and {more} more lines; --format json has all of them{FAINT:#}")?;
    }
    Ok(())
}
