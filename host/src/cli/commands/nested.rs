//! Lets a command run another command line. For example, `raftbox test` stands for `raftbox cluster cluster.toml`.
//!
//! `dispatch.rs` uses all commands, so they cannot use it in turn. It passes itself to them as a [`Dispatch`].

use crate::Error;
use crate::cli::batch::Batch;
use crate::cli::output::deferred::DeferredErrors;
use crate::cli::output::frame;
use crate::cli::words::Words;
use crate::environment::Environment;
use std::io::Write;

/// Runs a command line on behalf of another command. `dispatch.rs` implements it.
pub(crate) trait Dispatch {
    /// Runs a command line, and returns its exit code.
    fn execute(
        &self,
        words: &Words,
        environment: &Environment,
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<u8, Error>;

    /// Runs a command line as a part of `raftbox test`. Here `test` stands only for the test of a program.
    fn execute_in_batch(
        &self,
        words: &Words,
        batch: &Batch,
        environment: &Environment,
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<u8, Error>;

    /// Prints a command line, and runs it.
    fn execute_in_place(
        &self,
        words: &Words,
        environment: &Environment,
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<u8, Error> {
        frame::print_command(words, out, err)?;
        self.execute(words, environment, out, err)
    }
}
