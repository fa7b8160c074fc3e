//! The ways in which a program can end, and the error for a run that has no result.

use raftbox_observe::host_line::ENDLESS_LOOP;
use raftbox_sim::engine::Abort;
use std::fmt;

/// How a program ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// It ended by itself, with this exit code.
    Exit(u32),
    /// It waits for something that can never happen.
    Deadlock,
    /// It ran for longer than the settings allow.
    Timeout,
    /// It is in an endless loop that never waits. The text is the stack.
    Endless(String),
    /// It prints too much.
    Output,
    /// The machine of the program crashed. Only a cluster does that.
    Crash,
    /// The user ended the run.
    Interrupted,
    /// It did something that WebAssembly forbids. The text says what, with the stack.
    Trap(String),
    /// Its [monitor](crate::Monitor), code of the host that checks a running test, has found a violation and stopped
    /// it.
    WrongStep,
}

impl Default for Ending {
    fn default() -> Self {
        Self::Exit(0)
    }
}

impl Ending {
    /// Returns the message for an ending that the host has caused. An exit has none, and a monitor gives its own.
    #[must_use]
    pub fn describe(&self) -> Option<String> {
        Some(match self {
            Self::Exit(_) | Self::WrongStep => return None,
            Self::Deadlock => "deadlock: the program waits for ever".into(),
            Self::Timeout => "timeout: the program still runs after its virtual time is over".into(),
            Self::Endless(stack) => format!("{ENDLESS_LOOP}{stack}"),
            Self::Output => "the program prints more than 64 MiB".into(),
            Self::Crash => "the machine crashed".into(),
            Self::Interrupted => "the run was interrupted".into(),
            Self::Trap(what) => format!("the program crashed: {what}"),
        })
    }
}

/// The reason why a program has no result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProgramError(pub String);

impl fmt::Display for ProgramError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for ProgramError {}

impl From<ProgramError> for Abort {
    fn from(failure: ProgramError) -> Self {
        Self(failure.0)
    }
}
