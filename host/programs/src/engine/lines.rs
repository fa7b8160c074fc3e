//! Cuts the output of a program into the lines that a run records.

use raftbox_check::{assertions, programs::is_entry};
use raftbox_event::LINE_BYTES_MAX;
use serde::de::IgnoredAny;

/// The incomplete last line of the output.
pub(super) struct Lines {
    line: Vec<u8>,
    /// Whether a whole assertion or entry ends its line, and a crash begins one. The checkers would miss them otherwise.
    ends_reports: bool,
    /// Whether such a report has ended the last line, whose newline can still follow.
    owes_newline: bool,
}

impl Lines {
    pub(super) fn new(ends_reports: bool) -> Self {
        Self { line: Vec::new(), ends_reports, owes_newline: false }
    }

    /// Adds the bytes of one write. Returns the lines, and the pieces of long lines, that they complete.
    pub(super) fn add(&mut self, bytes: &[u8]) -> Vec<Vec<u8>> {
        // Go's runtime writes the first words of a crash on their own, also into an unfinished line.
        let begins_crash = self.ends_reports && [&b"panic: "[..], b"fatal error: "].contains(&bytes);
        let mut lines = Vec::from_iter(begins_crash.then(|| self.take_incomplete()).flatten());
        for byte in bytes {
            let is_owed = std::mem::take(&mut self.owes_newline);
            if *byte != b'\n' {
                self.line.push(*byte);
            }
            if *byte == b'\n' && !is_owed || self.line.len() >= LINE_BYTES_MAX {
                lines.push(std::mem::take(&mut self.line));
            }
        }
        if self.ends_reports && bytes.ends_with(b"}") && str::from_utf8(&self.line).is_ok_and(is_report) {
            self.owes_newline = true;
            lines.extend(self.take_incomplete());
        }
        lines
    }

    /// Takes the incomplete line, if there is one.
    pub(super) fn take_incomplete(&mut self) -> Option<Vec<u8>> {
        Some(std::mem::take(&mut self.line)).filter(|line| !line.is_empty())
    }
}

fn is_report(line: &str) -> bool {
    let start = assertions::start(line).or_else(|| is_entry(line).then_some(0));
    start.is_some_and(|start| serde_json::from_str::<IgnoredAny>(&line[start..]).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_begins_a_line_and_a_mention_of_one_does_not() {
        let mut lines = Lines::new(true);
        let writes = ["stops... ", "panic: ", "full\n", "no ", "panic: ok\n"];
        assert_eq!(
            writes.map(|text| lines.add(text.as_bytes())).concat(),
            [&b"stops... "[..], b"panic: full", b"no panic: ok"]
        );
    }

    #[test]
    fn a_whole_entry_needs_no_newline_except_on_an_older_machine() {
        let counts = |mut lines: Lines| {
            let writes = [r#"{"process": 0, "type": "ok", "f": "read", "value": {}"#, "}", "\n", "{}", "\n\n"];
            writes.map(|text| lines.add(text.as_bytes()).len())
        };
        assert_eq!(counts(Lines::new(true)), [0, 1, 0, 0, 2]);
        assert_eq!(counts(Lines::new(false)), [0, 0, 1, 0, 2]);
    }
}
