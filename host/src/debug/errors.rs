//! Converts the errors of the debugger and of `--cover` into those of the command, which decide its exit code.
//!
//! Both add *probes* to a program: calls of the host before its statements. A probe must not change the run.

use crate::Error;
use raftbox_tools::error::wrong;

/// Returns the error of the command for one of the debugger. Only a wrong question is an invalid input.
pub(crate) fn convert(error: raftbox_debug::Error) -> Error {
    match error {
        raftbox_debug::Error::Question(text) => wrong(text),
        raftbox_debug::Error::Unable(text) => Error::File(text),
        raftbox_debug::Error::OtherRun(reason) => Error::File(format!(
            "the replay gives another run: {reason}. If a file that the programs read has changed, \
             run `raftbox cache --clear`"
        )),
    }
}

/// Returns the error for probes that the program has noticed.
pub(crate) fn changed_run(seed: u64, difference: &str) -> Error {
    Error::File(format!("raftbox cannot count lines here without changing the run of seed {seed}: {difference}"))
}
