//! Writes and parses the messages that raftbox itself, the *host*, adds to the output of a simulated program:
//!
//! ```text
//! raftbox: the program calls sync in TestSave, which raftbox does not support; the call fails
//! ```
//!
//! Saved runs have these lines as events, so their words must stay.

use std::fmt;

/// The start of each line, except for the line about a busy loop.
pub const PREFIX: &str = "raftbox: ";
const UNSUPPORTED: &str = "raftbox: the program calls ";
const CALL_FAILS: &str = ", which raftbox does not support; the call fails";
const IN_TEST: &str = " in ";
const LIMIT: &str = "raftbox: the program needs ";
const LOOP: &str = "raftbox pauses a loop that never waits: ";

/// A line of the host.
#[derive(Clone, Copy, Debug)]
pub enum HostLine<'a> {
    /// The host pauses a busy loop at this place in the code for the first time.
    Loop(&'a str),
    /// A call fails, and the program goes on.
    Unsupported(UnsupportedCall<'a>),
    /// A request fails because the machine is too small, and the program goes on.
    Limit(MachineLimit),
    /// Any other message, such as the reason why the host ends the program.
    Other(&'a str),
}

impl<'a> HostLine<'a> {
    /// Returns `None` for a line of the program.
    #[must_use]
    pub fn parse(line: &'a str) -> Option<Self> {
        match line {
            _ if let Some(place) = line.strip_prefix(LOOP) => Some(Self::Loop(place)),
            _ if let Some(call) = line.strip_prefix(UNSUPPORTED) => {
                Some(Self::Unsupported(UnsupportedCall::parse(call)))
            }
            _ if let Some(limit) = line.strip_prefix(LIMIT).and_then(MachineLimit::parse) => Some(Self::Limit(limit)),
            _ => line.strip_prefix(PREFIX).map(Self::Other),
        }
    }
}

impl fmt::Display for HostLine<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Loop(place) => write!(f, "{LOOP}{place}"),
            Self::Unsupported(call) => write!(f, "{UNSUPPORTED}{call}{CALL_FAILS}"),
            Self::Limit(limit) => write!(f, "{LIMIT}{limit}"),
            Self::Other(message) => write!(f, "{PREFIX}{message}"),
        }
    }
}

/// A call that the host does not support.
#[derive(Clone, Copy, Debug)]
pub struct UnsupportedCall<'a> {
    /// Its name, for example `sync`.
    pub name: &'a str,
    /// The test that has made it.
    pub test: Option<&'a str>,
}

impl<'a> UnsupportedCall<'a> {
    fn parse(text: &'a str) -> Self {
        let call = text.split_once(',').map_or(text, |(call, _reason)| call);
        match call.split_once(IN_TEST) {
            Some((name, test)) => Self { name, test: Some(test) },
            None => Self { name: call, test: None },
        }
    }
}

impl fmt::Display for UnsupportedCall<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)?;
        match self.test {
            Some(test) => write!(f, "{IN_TEST}{test}"),
            None => Ok(()),
        }
    }
}

/// A limit that the simulated machine has, and Linux has not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MachineLimit {
    /// The 4 GiB of addresses, which the heap and all mappings share.
    Memory,
    /// The size of a file.
    FileSize,
    /// The number of child processes.
    Children,
}

impl MachineLimit {
    fn parse(text: &str) -> Option<Self> {
        [Self::Memory, Self::FileSize, Self::Children].into_iter().find(|limit| limit.to_string() == text)
    }
}

/// The text follows the word "needs".
impl fmt::Display for MachineLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let need = match self {
            Self::Memory => "more than 4 GiB of addresses for its memory and its mappings",
            Self::FileSize => "a file of more than 2 GiB",
            Self::Children => "more than 64 child processes at once",
        };
        write!(f, "{need}, which is a limit of raftbox")
    }
}
