//! Reads the records that `host/toolchain/go/course/record.go` writes: numbers of 8 bytes, and texts with their length before them.

/// The kind of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RecordKind {
    Shape,
    Place,
    Connect,
    Enable,
    Delete,
    Cleanup,
    Make,
    Alive,
    Kill,
    Start,
    Call,
    Return,
    Handle,
    Reply,
    Send,
    Apply,
    /// A server has the same `applyCh` as another one.
    Shared,
    /// A Raft that did not pass `Make` asks for a vote.
    Stray,
    /// `Make` has returned a Raft with an address.
    Made,
    /// The service calls `Snapshot`.
    Snapshot,
    /// raftbox's own service cannot use a message on `applyCh`.
    Refusal,
    /// Under raftbox's own faults, this server has applied the fewest commands when time is over.
    Stuck,
    ClerkCall,
    ClerkReturn,
    /// A handler of a service begins.
    Serve,
}

/// The rest of a record.
pub(crate) struct Record<'a>(pub(crate) &'a [u8]);

impl<'a> Record<'a> {
    pub(crate) fn kind(&mut self) -> Option<RecordKind> {
        use RecordKind::{
            Alive, Apply, Call, Cleanup, Connect, Delete, Enable, Handle, Kill, Make, Place, Reply, Return,
        };
        use RecordKind::{
            ClerkCall, ClerkReturn, Made, Refusal, Send, Serve, Shape, Shared, Snapshot, Start, Stray, Stuck,
        };
        let all = [
            Shape,
            Place,
            Connect,
            Enable,
            Delete,
            Cleanup,
            Make,
            Alive,
            Kill,
            Start,
            Call,
            Return,
            Handle,
            Reply,
            Send,
            Apply,
            Shared,
            Stray,
            Made,
            Snapshot,
            Refusal,
            Stuck,
            ClerkCall,
            ClerkReturn,
            Serve,
        ];
        all.get(self.size()?).copied()
    }

    pub(crate) fn signed(&mut self) -> Option<i64> {
        let (bytes, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(i64::from_le_bytes(*bytes))
    }

    pub(crate) fn number(&mut self) -> Option<u64> {
        self.signed().map(i64::cast_unsigned)
    }

    pub(crate) fn size(&mut self) -> Option<usize> {
        self.signed()?.try_into().ok()
    }

    pub(crate) fn text(&mut self) -> Option<std::borrow::Cow<'a, str>> {
        let size = self.size()?;
        let (text, rest) = self.0.split_at_checked(size)?;
        self.0 = rest;
        Some(String::from_utf8_lossy(text))
    }
}
