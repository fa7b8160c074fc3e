//! The line that a machine of a cluster prints when raftbox first pauses one of its loops.

const START: &str = "raftbox pauses a loop that never waits: ";

/// Returns the line for the place of a loop.
#[must_use]
pub fn line(place: &str) -> String {
    format!("{START}{place}")
}

/// Returns the place in such a line.
#[must_use]
pub fn place(line: &str) -> Option<&str> {
    line.strip_prefix(START)
}
