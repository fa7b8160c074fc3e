//! The messages between nodes: the RPCs of figures 2 and 13, and the extensions of the thesis.
//!
//! A request and its reply are separate messages. The network may lose, delay, duplicate or reorder them, so a reply
//! carries all that its receiver needs to interpret it. `crate::wire` encodes them.
//!
//! A *round* is a counter that the leader increments with each broadcast of heartbeats. Followers echo it, which proves
//! that they still accepted the leader after that round began (`read.rs`).

use super::entry::{Entry, Position};
use super::snapshot::Chunk;
use super::{Index, Term};

/// A message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The sender's term. One exception: in a [`Body::PreVote`] it is the term that the sender *would* campaign in,
    /// one above its own, which nobody adopts (thesis 9.6).
    pub term: Term,
    /// The request or the reply.
    pub body: Body,
}

/// The kind of a message, with its arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Body {
    /// Asks whether the receiver would vote for the sender in the message's term (thesis 9.6).
    PreVote {
        /// The last entry of the sender's log.
        last: Position,
    },
    /// The answer to a pre-vote. It is never a vote.
    PreVoteReply {
        /// The term of the pre-vote that it answers.
        answers: Term,
        /// Whether the sender would grant its vote.
        granted: bool,
    },
    /// Asks for the receiver's vote in the message's term (paper 5.2).
    RequestVote {
        /// `lastLogIndex` and `lastLogTerm`: the last entry of the sender's log.
        last: Position,
        /// Whether the leader has requested this election. Voters then consider it although that leader is alive
        /// (thesis 4.2.3).
        transfer: bool,
    },
    /// The answer to a request for a vote; a grant is a vote in the message's term.
    RequestVoteReply {
        /// Whether the sender has voted for the receiver.
        granted: bool,
    },
    /// Replicates the leader's entries. Without entries it is a heartbeat, which gets the same check (paper 5.3).
    AppendEntries {
        /// `prevLogIndex` and `prevLogTerm`: the leader's entry just before `entries`.
        prev: Position,
        /// The entries after it, in order.
        entries: Vec<Entry>,
        /// `leaderCommit`: the leader's commit index.
        commit: Index,
        /// The leader's latest round.
        round: u64,
    },
    /// The answer to an append.
    AppendReply {
        /// The acknowledgement, or the reason for a rejection.
        verdict: Verdict,
        /// The latest round of this term that the follower has received.
        round: u64,
    },
    /// Asks the leader how far a follower must apply the log before it answers a read (thesis 6.4).
    ReadIndex {
        /// The ID of the request.
        context: u64,
    },
    /// The leader's answer, after a quorum has confirmed its leadership.
    ReadIndexReply {
        /// The ID of the request.
        context: u64,
        /// The read index.
        index: Index,
    },
    /// A chunk of the leader's snapshot, for a follower that needs compacted entries (figure 13).
    InstallSnapshot(Box<Chunk>),
    /// Reports the progress of an incomplete snapshot. An `AppendReply` acknowledges a complete one.
    SnapshotReply {
        /// The last index that the snapshot covers.
        last: Index,
        /// The number of bytes that the follower has, which is the offset of the next chunk.
        received: u64,
        /// The total size of the snapshot in bytes.
        of: u64,
        /// The latest round of this term that the follower has received.
        round: u64,
    },
    /// Tells the target of a leadership transfer to start an election at once (thesis 3.10).
    TimeoutNow,
}

/// The result of an append. It extends `success` of figure 2 with the hints for fast backtracking (paper 5.3).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The follower's log matches the leader's, and is durable, up to `index`.
    Matched {
        /// The last such index.
        index: Index,
    },
    /// The follower's log ends before `prev`.
    Short {
        /// The index of the refused append's `prev`.
        prev: Index,
        /// The follower's last index.
        last: Index,
    },
    /// The follower's entry at `prev` has another term than the leader's.
    Conflict {
        /// The index of the refused append's `prev`.
        prev: Index,
        /// The term of the follower's entry.
        term: Term,
        /// The follower's first index with that term.
        first: Index,
    },
    /// The append had an earlier term than the follower, whose term this message carries.
    StaleTerm,
}
