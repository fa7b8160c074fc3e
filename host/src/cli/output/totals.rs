//! The last line of a `raftbox test` with several files, which sums up their results.
//!
//! ```text
//! FAIL    3 files: 1 failed (bad.toml), 2 passed
//! ```

use super::scope::Sign;
use crate::cli::exit_code::{FAILURE, INVALID_INPUT, NO_RESULT, SUCCESS};
use raftbox_event::printable;
use raftbox_tools::search::Conclusion;
use std::io::{self, Write};

/// The most files that the line names for each kind of result.
const NAMED_MAX: usize = 3;

/// Prints the line. `results` has the name and the exit code of each of the `file_count` files that has run.
pub(crate) fn print(results: &[(String, u8)], file_count: usize, exit_code: u8, out: &mut dyn Write) -> io::Result<()> {
    let mut parts = Vec::new();
    let mut counted = 0;
    for (code, result) in
        [(FAILURE, "failed"), (INVALID_INPUT, "could not run"), (NO_RESULT, "had no result"), (SUCCESS, "passed")]
    {
        let names = Vec::from_iter(results.iter().filter(|(_, other)| *other == code).map(|(name, _)| name.as_str()));
        counted += names.len();
        match names.len() {
            0 => {}
            count if code == SUCCESS => parts.push(format!("{count} {result}")),
            count if count > NAMED_MAX => {
                parts.push(format!("{count} {result} ({}, …)", names[..NAMED_MAX].join(", ")));
            }
            count => parts.push(format!("{count} {result} ({})", names.join(", "))),
        }
    }
    if counted < file_count {
        parts.push(format!("{} skipped or interrupted", file_count - counted));
    }

    let conclusion = match exit_code {
        SUCCESS => Conclusion::Pass,
        FAILURE => Conclusion::Failure,
        INVALID_INPUT => Conclusion::FailedBuild,
        _ => Conclusion::NoResult,
    };
    writeln!(out, "{}\t{file_count} files: {}", Sign::of(conclusion).word, printable(&parts.join(", ")))
}
