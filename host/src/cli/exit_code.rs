//! The exit codes of the command. `EXIT_CODES` in `arguments/help_texts.rs` explains them to the user.

use super::interrupts::{self, Signal};
use crate::Error;
use raftbox_tools::search::Conclusion;

pub(crate) const SUCCESS: u8 = 0;
/// A property was violated, or a test has failed.
pub(crate) const FAILURE: u8 = 1;
pub(crate) const INVALID_INPUT: u8 = 2;
/// Nothing has failed, but something that the user asked for was not tested.
pub(crate) const NO_RESULT: u8 = 3;

/// Returns the exit code of a run or a search.
pub(crate) fn of_conclusion(conclusion: Conclusion) -> u8 {
    match conclusion {
        Conclusion::Failure => FAILURE,
        Conclusion::FailedBuild => INVALID_INPUT,
        Conclusion::NoResult => NO_RESULT,
        Conclusion::Interrupted => interrupts::received().map_or(NO_RESULT, Signal::code),
        Conclusion::Pass => SUCCESS,
    }
}

/// Returns the exit code of a command that an error has ended.
pub(crate) fn of_error(error: &Error) -> u8 {
    match error {
        Error::Input(_) | Error::Build(_) => INVALID_INPUT,
        _ => NO_RESULT,
    }
}
