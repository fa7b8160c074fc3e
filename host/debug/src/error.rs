//! The error of this crate.

use std::fmt;

/// The reason why the debugger has no answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Error {
    /// The question is wrong, or the run has nothing that it asks for. The text says what to do.
    Question(String),
    /// The build for the debugger gives another run than the failing one. The text says where they part.
    OtherRun(String),
    /// The run is beyond a limit of the debugger, or a program cannot be read or run.
    Unable(String),
}

pub(crate) type Result<T> = std::result::Result<T, Error>;

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Question(text) | Self::OtherRun(text) | Self::Unable(text)) = self;
        f.write_str(text)
    }
}

impl From<gimli::Error> for Error {
    fn from(error: gimli::Error) -> Self {
        Self::Unable(format!("the debugger cannot read the DWARF of this program: {error}"))
    }
}

impl From<wasmparser::BinaryReaderError> for Error {
    fn from(error: wasmparser::BinaryReaderError) -> Self {
        Self::Unable(format!("the debugger cannot read this program: {error}"))
    }
}

impl From<raftbox_programs::ProgramError> for Error {
    fn from(failure: raftbox_programs::ProgramError) -> Self {
        Self::Unable(failure.0)
    }
}

impl From<raftbox_sim::engine::Abort> for Error {
    fn from(abort: raftbox_sim::engine::Abort) -> Self {
        Self::Unable(abort.0)
    }
}
