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
    /// Whether these are the calls of an earlier moment, because the event's own stack has no source lines.
    /// For example, a handler passes a reply to a library, which sends it after the handler has returned.
    pub is_earlier: bool,
}

impl Stack {
    /// Decodes the stack in a *note*, in which a Raft node written for raftbox reports one of its steps. `location` is
    /// the part of the note with the encoded calls. Returns `None` if it is empty or invalid.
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
    /// Identifies this wait within its program: the ID of the goroutine or thread, and a number that changes when it
    /// waits anew. If two samples have the same pair, it was blocked for the whole time between them.
    pub wait: [u64; 2],
    /// The function of the standard library in which it waits, if that is known.
    pub call: Option<String>,
    /// The calls around that one, the innermost first.
    pub frames: Vec<Frame>,
}

/// An attempt of a program to read a file. Events do not record these.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileRead {
    /// It reads or maps a file. The number identifies that file on the simulated disk.
    Content(u32),
    /// It asks for the status of this path, or opens it for reading. The path can be relative, and need not exist.
    Lookup(String),
    /// It lists the folder with this path.
    Listing(String),
}

/// The last actions of the goroutine or thread that ends a program, as far as they were recorded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LastActions {
    /// The event of the first line of its last output.
    pub line: Option<EventNumber>,
    /// The event of the first packet of the last message that it has sent.
    pub request: Option<EventNumber>,
    /// Whether it is a goroutine.
    pub is_goroutine: bool,
}

impl LastActions {
    /// Returns `goroutine` or `thread`.
    #[must_use]
    pub fn task_word(&self) -> &'static str {
        if self.is_goroutine { "goroutine" } else { "thread" }
    }
}

/// The stacks in some events of a run.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    /// The stack of each effect that has one.
    pub stacks: BTreeMap<EventNumber, Stack>,
    /// For each sent packet that has a stack: its event, and the first event after the call that sent it. A packet gets
    /// its event only at the end of the turn. So if a program calls `send` and then `fsync`, the sync can be event 10
    /// and the packet event 12. The entry from 12 to 10 then says that the send came before the sync.
    pub sent_before: BTreeMap<EventNumber, EventNumber>,
    /// The goroutines or threads that are blocked after the turn of a cause, by the number of that cause.
    pub waiters: BTreeMap<EventNumber, Vec<Waiter>>,
    /// The last actions before each exit, by its event.
    pub last_actions: BTreeMap<EventNumber, LastActions>,
    /// The attempts to read files, in order, from the start of the run to the last turn whose stacks were requested.
    /// Each has the number of the cause that began its turn, and the machine that read.
    pub reads: Vec<(EventNumber, NodeId, FileRead)>,
}
