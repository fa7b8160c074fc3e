//! Reports an error of the script with its line, and stops the node.

use crate::exports;
use crate::location::Location;
use crate::quickjs::{Exception, FILE_NAME, TOP_LEVEL};
use raftbox_abi::source;

/// A script can throw a text of any length.
const REASON_BYTES_MAX: usize = 400;

/// An error of the script.
pub(crate) struct Failure {
    pub(crate) location: Location,
    pub(crate) reason: String,
}

impl Failure {
    /// Returns an error in the line that is running.
    pub(crate) fn here(reason: String) -> Self {
        Self { location: Location::current(), reason }
    }

    pub(crate) fn with_reason(self, reason: String) -> Self {
        Self { reason, ..self }
    }

    /// Traps. A halt would not do, because the checkers excuse it.
    pub(crate) fn report(self) -> ! {
        let reason = &self.reason[..self.reason.floor_char_boundary(REASON_BYTES_MAX)];
        let line = self.location.line().map(|line| format!(":{line}")).unwrap_or_default();

        self.location.note();
        exports::note(source::ERROR, format!("{FILE_NAME}{line}: {reason}").as_bytes());
        core::arch::wasm32::unreachable()
    }
}

impl From<Exception> for Failure {
    fn from(exception: Exception) -> Self {
        let calls = exception.backtrace.lines().filter_map(parse_call);
        let reason = match &*exception.message {
            "RangeError: Maximum call stack size exceeded" => {
                "too many calls are nested; does a function call itself without end?"
            }
            message => message,
        };
        Self { location: Location::from_calls(calls), reason: reason.into() }
    }
}

/// Returns the function and the line of a call in the script. QuickJS writes `at vote (raft.js:7:12)`, or
/// `at raft.js:7:12` for a syntax error.
fn parse_call(text: &str) -> Option<(String, u32)> {
    let call = text.trim_start().strip_prefix("at ")?;
    let (function, position) = call.rsplit_once(" (").unwrap_or((TOP_LEVEL, call));
    let line = position.strip_prefix(FILE_NAME)?.split(':').nth(1)?;
    Some((function.to_owned(), line.parse().ok()?))
}
