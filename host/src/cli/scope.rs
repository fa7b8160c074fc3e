//! Prints the scope of a result, and turns its conclusion into an exit code.

use super::paint::{BAD, DOUBT, GOOD, wrap};
use super::{Environment, Signal, code, interrupts};
use anstyle::Style;
use raftbox_event::printable;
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

/// Prints the excuses and the parts that were left out, and then the gaps that `lacks` selects.
pub(super) fn print_limits(
    scope: &Scope,
    lacks: &dyn Fn(&Gap) -> bool,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let gaps =
        scope.gaps().into_iter().filter(lacks).map(|gap| (if gap.prevents_pass { '?' } else { '·' }, gap.to_string()));
    for (mark, text) in scope.exceptions().into_iter().map(|text| ('·', text)).chain(gaps) {
        writeln!(out, "{DOUBT}{mark}{DOUBT:#} {}", wrap(&printable(&text), 2, environment.width))?;
    }
    Ok(())
}
