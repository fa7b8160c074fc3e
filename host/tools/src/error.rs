//! The reasons why raftbox has no result.

use raftbox_sim::engine::Abort;
use std::{fmt, io};

/// The reason why raftbox has no result. A run that fails is a result, and no error.
#[non_exhaustive]
#[derive(thiserror::Error)]
pub enum Error {
    /// A file, a name or a value is not valid. The text says where, and how to fix it.
    #[error("{0}")]
    Input(String),
    /// A program does not build. The text has the messages of the compiler.
    #[error("{0}")]
    Build(String),
    /// The host environment failed, for example for lack of memory. This says nothing about the program.
    #[error(transparent)]
    Aborted(#[from] Abort),
    /// Files cannot be written. The text has a line for each.
    #[error("{0}")]
    File(String),
    /// The output cannot be written.
    #[error("cannot write the output: {0}")]
    Output(#[from] io::Error),
}

/// Prints the message, because `main` and tests print their errors in this form.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Returns the error for an invalid input.
pub fn wrong(what: impl Into<String>) -> Error {
    Error::Input(what.into())
}
