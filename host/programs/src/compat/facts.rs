//! Finds the fact in a printed line as release 0.1.5 did, so that its saved runs repeat.
//!
//! A *fact* is a report of a server about its Raft state. New runs use `raftbox_observe::facts::in_line`, which also
//! finds a fact inside a structured log line.

/// Returns the text after `@raft `, if that mark begins the line or follows white space.
pub(crate) fn in_line_of_0_1_5(line: &[u8]) -> Option<String> {
    let (before, fact) = str::from_utf8(line).ok()?.split_once("@raft ")?;
    (before.is_empty() || before.ends_with(char::is_whitespace)).then(|| fact.trim().to_owned())
}
