//! Writes and parses the line that a machine prints when raftbox first pauses a busy loop of its program.

const START: &str = "raftbox pauses a loop that never waits: ";

/// Returns the line for a loop at this place in the code.
#[must_use]
pub fn line(place: &str) -> String {
    format!("{START}{place}")
}

/// Returns the place in such a line.
#[must_use]
pub fn place(line: &str) -> Option<&str> {
    line.strip_prefix(START)
}
