//! The outputs of the Raft core: all its effects on the network, the disk, the timer and the state machine.
//!
//! The core's caller, the *shell*, takes them from [`super::Raft::poll`], and must perform them in order. For example,
//! a sync covers the writes before it, and a read sees the entries that were applied before it.

use std::fmt;
use std::rc::Rc;

use super::entry::Entry;
use super::message::Message;
use super::note::Note;
use super::refusal::ProposalRefusal;
use super::snapshot::{Image, Snapshot};
use super::{Index, Micros, NodeId, Term, Ticket};

/// An action for the shell.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Send a message. The state that it depends on is already durable.
    Send {
        /// The receiver.
        to: NodeId,
        /// The message.
        message: Message,
    },
    /// Set the node's only timer to this time. It is output only if the time has changed, or the timer has fired.
    Alarm(Micros),
    /// Write this record after the earlier ones, without waiting for the disk.
    Persist(Record),
    /// Make all that was written so far durable, and answer with [`super::Input::Synced`]. Never two at a time.
    Sync(Ticket),
    /// Write the current state machine and the log after it, replacing all earlier records. The next sync covers it.
    /// Only one snapshot is written at a time.
    Snapshot(Snapshot),
    /// Read a chunk of the newest snapshot, and send it as a [`super::Body::InstallSnapshot`]. The term is already
    /// durable.
    SendChunk {
        /// The receiver.
        to: NodeId,
        /// The leader's term.
        term: Term,
        /// The leader's round, as in an append.
        round: u64,
        /// The byte offset of the chunk. At or beyond the end of the snapshot, the chunk is empty.
        offset: u64,
        /// The maximum size of the chunk. An empty chunk only asks the follower for its progress.
        bytes: u64,
    },
    /// Store a chunk of the leader's snapshot. A chunk at offset 0 discards the earlier ones.
    Store {
        /// The byte offset of the chunk.
        offset: u64,
        /// Its bytes.
        data: Rc<[u8]>,
    },
    /// Verify the stored chunks, which are complete. Answer with [`super::Input::Arrived`] before any other input.
    Check {
        /// The metadata of the snapshot.
        snapshot: Snapshot,
        /// Its expected size and hashes.
        image: Image,
    },
    /// Load the verified snapshot into the state machine, and write it with an empty log, replacing all earlier
    /// records. The next sync covers it.
    Install {
        /// The metadata of the snapshot.
        snapshot: Snapshot,
        /// Its size and hashes.
        image: Image,
    },
    /// Apply this committed entry to the state machine. Entries come in order, each once in a boot.
    Apply {
        /// Its index.
        index: Index,
        /// The entry.
        entry: Entry,
    },
    /// The immediate answer to a client's request, other than a read.
    Proposal {
        /// The token it came with.
        token: u64,
        /// The answer.
        outcome: Outcome,
    },
    /// Answer a read from the current state machine, or refuse it.
    Read {
        /// The token it came with.
        token: u64,
        /// The last applied index, or the reason for the refusal.
        result: Result<Index, ProposalRefusal>,
        /// Whether a lease was enough.
        lease: bool,
    },
    /// Report a change of state to the checkers.
    Note(Note),
    /// Stop for good. Nothing comes after it.
    Halt(HaltReason),
}

/// A record of the write-ahead log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// Term and vote; replaces the one before.
    HardState(HardState),
    /// An entry at the end of the log.
    Append {
        /// Its index.
        index: Index,
        /// The entry.
        entry: Entry,
    },
    /// The log loses this index and all after it.
    Truncate {
        /// The first removed index.
        from: Index,
    },
}

/// The state that must survive a crash, besides the log: `currentTerm` and `votedFor` of figure 2.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HardState {
    /// The current term.
    pub term: Term,
    /// The vote in it.
    pub vote: Option<NodeId>,
}

impl fmt::Display for HardState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.vote {
            Some(vote) => write!(f, "term {} vote {vote}", self.term),
            None => write!(f, "term {} no vote", self.term),
        }
    }
}

/// The immediate result of a client's request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It is in the leader's log. It is committed if an [`Output::Apply`] brings this index with this term, and lost
    /// if one brings the index with another term.
    Accepted {
        /// The index of the new entry.
        index: Index,
        /// The term it was accepted in.
        term: Term,
    },
    /// A request for a leadership transfer or a snapshot was accepted. It may have no effect, and no further answer
    /// follows.
    Begun,
    /// It is in no log, and never will be.
    Refused(ProposalRefusal),
}

/// Why a node stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HaltReason {
    /// A sync has failed, so the content of the disk is unknown. A later sync could succeed without the lost writes.
    SyncFailed {
        /// The failed sync.
        ticket: Ticket,
    },
}

impl fmt::Display for HaltReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            HaltReason::SyncFailed { ticket } => write!(f, "sync {ticket} failed"),
        }
    }
}
