//! Reads the *records* with which a student's Raft reports its RPCs, commands and faults to raftbox.
//!
//! `host/toolchain/go/course/record.go` writes them, and `watcher.rs` knows the fields of each kind. A field is a
//! number of 8 bytes in little endian, or a text with its length before it. The first number is the kind:
//!
//! ```text
//! 3          1       2 "e7"
//! Enable     true    the name of a connection
//! ```
//!
//! The *tester* is the course's test code. The *service* reads a Raft's `applyCh`, and a *clerk* is its client.

use raftbox_event::NodeId;
use std::borrow::Cow;
use std::sync::Arc;

/// A process, and a number that this process has given to something, such as a call or a server.
pub(crate) type RecordKey = (u32, u64);

/// A line in the student's sources, such as `raft.go:120 in AppendEntries`.
pub(crate) type SourcePlace = Arc<str>;

/// Returns the short name of a Go function such as `6.5840/raft.(*Raft).ticker`, and the description of a line in it.
pub(crate) fn source_place(function: &str, path: &str, line: u64) -> (String, SourcePlace) {
    let mut after_package = function.rsplit('/').next().unwrap_or_default().split('.').skip(1);
    let name = after_package.find(|name| !name.starts_with('(')).unwrap_or_default();
    let file = path.rsplit('/').next().unwrap_or(path);
    (name.to_owned(), format!("{file}:{line} in {name}").into())
}

/// Defines the kinds, and the list that finds a kind by its number.
macro_rules! kinds {
    ($($(#[$doc:meta])* $name:ident,)+) => {
        /// The kind of a record, in the order of the constants in `record.go`.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum RecordKind { $($(#[$doc])* $name,)+ }

        const KINDS: &[RecordKind] = &[$(RecordKind::$name,)+];
    };
}

kinds! {
    /// Defines the number of a type of message.
    Shape,
    /// Defines the number of a place in the sources.
    Place,
    /// The tester calls `Connect`, `Enable`, `DeleteServer` or `Cleanup` of its network.
    Connect,
    Enable,
    Delete,
    Cleanup,
    /// The tester starts a server.
    Make,
    /// The Go code asks whether a server is alive. This reports no step.
    Alive,
    /// A Raft gets `Kill`, or accepts a command in `Start`.
    Kill,
    Start,
    /// An RPC begins or returns at its sender.
    Call,
    Return,
    /// Its handler begins or returns.
    Handle,
    Reply,
    /// A send on `applyCh` begins or ends.
    Send,
    /// The service receives a message from `applyCh`.
    Apply,
    /// A server has the same `applyCh` as another one.
    Shared,
    /// A Raft that was not created by `Make` asks for a vote.
    Stray,
    /// `Make` has returned a Raft with an address.
    Made,
    /// The service calls `Snapshot`.
    Snapshot,
    /// raftbox's own service cannot use a message on `applyCh`.
    Refusal,
    /// Under raftbox's own faults, this server has applied the fewest commands when time is over.
    Stuck,
    /// The RPC of a clerk begins or returns.
    ClerkCall,
    ClerkReturn,
    /// A handler of a service begins.
    Serve,
}

/// The unread bytes of a record. Each method reads one field, and returns `None` if the record has no such field.
pub(crate) struct RecordReader<'a>(pub(crate) &'a [u8]);

impl<'a> RecordReader<'a> {
    pub(crate) fn kind(&mut self) -> Option<RecordKind> {
        KINDS.get(self.size()?).copied()
    }

    pub(crate) fn signed(&mut self) -> Option<i64> {
        let (bytes, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(i64::from_le_bytes(*bytes))
    }

    pub(crate) fn number(&mut self) -> Option<u64> {
        self.signed().map(i64::cast_unsigned)
    }

    fn size(&mut self) -> Option<usize> {
        self.signed()?.try_into().ok()
    }

    /// Reads the index of a server, which the lab counts from 0, and returns its ID.
    pub(crate) fn server(&mut self) -> Option<NodeId> {
        NodeId::try_from(self.signed()?).ok()?.checked_add(1)
    }

    pub(crate) fn text(&mut self) -> Option<Cow<'a, str>> {
        let size = self.size()?;
        let (text, rest) = self.0.split_at_checked(size)?;
        self.0 = rest;
        Some(String::from_utf8_lossy(text))
    }
}
