//! Cuts the output of a program into lines. `SimulatedMachine` records each line as an event.
//!
//! The checkers look for *reports* in those lines: assertions, and entries of a client's history, both in JSON. They
//! also look for Go's panics. So a complete report ends its line even without a newline, and a panic begins a new one:
//!
//! ```text
//! write                 completed lines
//! "stops... "           none
//! "panic: "             "stops... "
//! "full\n"              "panic: full"
//! a report, up to "}"   that report
//! "\n"                  none: it belongs to the report
//! ```

use raftbox_check::{assertions, programs::is_entry};
use raftbox_event::LINE_BYTES_MAX;
use serde::de::IgnoredAny;

/// Go's runtime begins a crash with a write of only one of these texts, also in the middle of a line.
const CRASH_PREFIXES: [&[u8]; 2] = [b"panic: ", b"fatal error: "];

/// Buffers the output of a program until a line is complete.
pub(super) struct Lines {
    incomplete: Vec<u8>,
    /// Whether reports and panics get lines of their own. Only saved runs of old releases lack this.
    separates_reports: bool,
    /// Whether a report has ended the last line, so that a newline right after it ends no further one.
    skips_newline: bool,
}

impl Lines {
    pub(super) fn new(separates_reports: bool) -> Self {
        Self { incomplete: Vec::new(), separates_reports, skips_newline: false }
    }

    /// Adds the bytes of one write. Returns the lines, and the pieces of long lines, that they complete.
    pub(super) fn add(&mut self, bytes: &[u8]) -> Vec<Vec<u8>> {
        let mut lines = Vec::new();
        if self.separates_reports && CRASH_PREFIXES.contains(&bytes) {
            lines.extend(self.take_incomplete());
        }

        for &byte in bytes {
            let skips_newline = std::mem::take(&mut self.skips_newline);
            if byte != b'\n' {
                self.incomplete.push(byte);
            }
            let ends_line = byte == b'\n' && !skips_newline;
            if ends_line || self.incomplete.len() >= LINE_BYTES_MAX {
                lines.push(std::mem::take(&mut self.incomplete));
            }
        }

        if self.separates_reports && bytes.ends_with(b"}") && str::from_utf8(&self.incomplete).is_ok_and(is_report) {
            self.skips_newline = true;
            lines.extend(self.take_incomplete());
        }
        lines
    }

    /// Takes the incomplete line, if there is one.
    pub(super) fn take_incomplete(&mut self) -> Option<Vec<u8>> {
        let line = std::mem::take(&mut self.incomplete);
        if line.is_empty() { None } else { Some(line) }
    }
}

/// Whether a line is an assertion or an entry of a history, with all of its JSON.
fn is_report(line: &str) -> bool {
    let json_start = match assertions::start(line) {
        Some(start) => start,
        None if is_entry(line) => 0,
        None => return false,
    };
    serde_json::from_str::<IgnoredAny>(&line[json_start..]).is_ok()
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
        // Each number counts the lines that one write completes. The second write completes the entry's JSON.
        assert_eq!(counts(Lines::new(true)), [0, 1, 0, 0, 2]);
        assert_eq!(counts(Lines::new(false)), [0, 0, 1, 0, 2]);
    }
}
