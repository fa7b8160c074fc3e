//! Prints the scope of a result, and turns its conclusion into an exit code and a mark.
//!
//! The *scope* of a run or a search counts each requested fault and check. A *gap* is one that did not happen as
//! requested. Some gaps prevent a pass, and the others are warnings. The *conclusion* sums up the failures and the
//! gaps in one word, such as "pass" or "no result".

use super::paint::{BAD, DOUBT, GOOD, print_marked};
use super::{Environment, Signal, code, interrupts};
use anstyle::Style;
use raftbox_event::Micros;
use raftbox_event::units::seconds;
use raftbox_tools::scope::{Gap, Scope};
use raftbox_tools::search::Conclusion;
use std::io::{self, Write};

/// Returns the exit code of a run or a search.
pub(super) fn exit_code(conclusion: Conclusion) -> u8 {
    match conclusion {
        Conclusion::Failure => code::FAILURE,
        Conclusion::FailedBuild => code::INVALID_INPUT,
        Conclusion::NoResult => code::NO_RESULT,
        Conclusion::Interrupted => interrupts::received().map_or(code::NO_RESULT, Signal::code),
        Conclusion::Pass => code::SUCCESS,
    }
}

/// The look of a conclusion in the text.
pub(super) struct Sign {
    pub(super) mark: char,
    pub(super) style: Style,
    /// The first word of the result line of `go test`, such as `ok` or `FAIL`.
    pub(super) word: &'static str,
}

impl Sign {
    pub(super) fn of(conclusion: Conclusion) -> Self {
        match conclusion {
            Conclusion::Pass => Self { mark: '✓', style: GOOD, word: "ok  " },
            Conclusion::NoResult | Conclusion::Interrupted => Self { mark: '?', style: DOUBT, word: "?   " },
            Conclusion::Failure | Conclusion::FailedBuild => Self { mark: '✗', style: BAD, word: "FAIL" },
        }
    }
}

/// Returns the last line of a single run, in the form of `go test`.
pub(crate) fn status_line(name: &str, conclusion: Conclusion, simulated_time: Micros) -> String {
    let word = Sign::of(conclusion).word;
    format!("{word}\t{name}\t{}", seconds(simulated_time).replace(' ', ""))
}

/// Prints the excused failures and the parts that were left out, and then the gaps that `is_relevant` selects.
pub(super) fn print_limits(
    scope: &Scope,
    is_relevant: &dyn Fn(&Gap) -> bool,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    for exception in scope.exceptions() {
        print_marked('·', DOUBT, &exception, environment.width, out)?;
    }
    for gap in scope.gaps().into_iter().filter(is_relevant) {
        let mark = if gap.prevents_pass { '?' } else { '·' };
        print_marked(mark, DOUBT, &gap.to_string(), environment.width, out)?;
    }
    Ok(())
}
