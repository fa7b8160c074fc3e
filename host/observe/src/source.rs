//! Call stacks with source locations, which show where a node's code caused an event or is blocked.
//!
//! The events of a run have no stacks, so [`Sources`] holds them separately, by the numbers of their events. An event
//! is a *cause*, an input such as a delivered packet, or an *effect*, the node's response. A *turn* is one cause with
//! its effects.

use raftbox_event::{EventNumber, NodeId, printable};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;

/// A call on a stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Frame {
    /// The function that makes the call.
    pub function: String,
    /// Its file, without the folders of the machine that built it.
    pub file: String,
    /// Its line, from 1.
    pub line: u32,
    /// Whether it is outside the user's own code.
    #[serde(skip)]
    pub in_dependency: bool,
}

impl fmt::Display for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({}:{})", self.function, self.file, self.line)
    }
}

/// The calls that have caused an event, the innermost first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stack {
    /// The calls.
    pub frames: Vec<Frame>,
    /// Whether a library has caused the event later in the turn, after these calls had returned.
    pub is_earlier: bool,
}

impl Stack {
    /// Decodes the stack that a Raft node written for raftbox has reported itself. Returns `None` if the bytes are
    /// empty or invalid.
    #[doc(hidden)]
    #[must_use]
    pub fn from_note(location: &[u8]) -> Option<Self> {
        let calls = raftbox_abi::source::decode(location).filter(|calls| !calls.is_empty())?;
        let frames = calls.iter().map(|call| Frame {
            function: printable(call.function).into_owned(),
            file: printable(call.file).into_owned(),
            line: call.line,
            in_dependency: false,
        });
        Some(Self { frames: frames.collect(), is_earlier: false })
    }
}

/// A goroutine or a thread that waits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Waiter {
    /// Identifies this wait among those of its program.
    pub wait: [u64; 2],
    /// The function of the standard library in which it waits, if that is known.
    pub call: Option<String>,
    /// The calls around that one, the innermost first.
    pub frames: Vec<Frame>,
}

/// An attempt of a program to read a file. Events do not record these.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileRead {
    /// It reads or maps the file with this number.
    Content(u32),
    /// It asks for the status of this path, or opens it for reading. The path can be relative, and need not exist.
    Lookup(String),
    /// It lists the folder with this path.
    Listing(String),
}

/// The stacks in some events of a run.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    /// The stack of each effect that has one.
    pub stacks: BTreeMap<EventNumber, Stack>,
    /// Maps the event of each sent packet that has a stack to the first event after the call that sent it. The two
    /// differ, because a packet gets its own event only at the end of the turn.
    pub sent_before: BTreeMap<EventNumber, EventNumber>,
    /// The goroutines or threads that are blocked after the turn of a cause, by the number of that cause.
    pub waiters: BTreeMap<EventNumber, Vec<Waiter>>,
    /// The reads up to the last of those events, in order. Each has the cause of its turn, and its machine.
    pub reads: Vec<(EventNumber, NodeId, FileRead)>,
}
