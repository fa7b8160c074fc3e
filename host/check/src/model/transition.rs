//! The changes of the model, which the rules judge.
//!
//! A node reports each change of its state in a *note*. The model applies the note, and describes it as a [`NodeStep`].
//! A rule sees only the model after the step, so the [`Transition`] carries the old state that the rule needs.
//!
//! The ID of an entry also stands for the whole log up to that entry (`tree.rs`). A *turn* is one call into a node.

use super::{FirstCommit, HardState};
use crate::tree::EntryId;
use crate::{Ballot, Breach};
use raftbox_abi::client::Attempt;
use raftbox_abi::note::ReadMode;
use raftbox_event::{ClientId, EventNumber, Micros, NodeId};
use raftbox_observe::EventRef;
use std::fmt;

/// One step of a node: how it changed the model, and in which event.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NodeStep {
    pub(crate) event: EventNumber,
    pub(crate) at: Micros,
    pub(crate) node: NodeId,
    pub(crate) transition: Transition,
    /// How the note of this step contradicts earlier notes, if it does.
    pub(crate) error: Option<NoteError>,
}

impl NodeStep {
    /// Creates a step that contradicts no earlier note.
    pub(crate) fn new(moment: EventRef, node: NodeId, transition: Transition) -> Self {
        Self { event: moment.number(), at: moment.at, node, transition, error: None }
    }

    pub(crate) fn moment(&self) -> EventRef {
        EventRef::new(self.event, self.at)
    }

    /// Returns a violation at this step, with its node as the culprit.
    pub(crate) fn breach(&self, property: &'static str, sentence: String) -> Breach {
        Breach::new(property, self.moment(), sentence).by(self.node)
    }
}

/// A change of one node in the model.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Transition {
    /// The node started.
    Booted,
    /// The node crashed or halted.
    Down,
    /// The node's WebAssembly trapped, for example in a panic.
    Trapped,
    /// A note without any change that the rules need.
    Other,
    /// The node noted the state that it found on its disk.
    Recovered {
        change: HardStateChange,
        /// The last entry that was durable, if the recovered log lacks it.
        lost: Option<EntryId>,
        /// A different log that ends with the same index and term.
        conflict: Option<EntryId>,
    },
    /// Term and vote became durable.
    HardState { change: HardStateChange },
    /// The node became a candidate.
    Campaigns,
    /// A candidate sends a request for a vote, with the index and the term of its last entry.
    AsksForVotes { term: u64, last: (u64, u64) },
    /// The node grants a vote, and the source of the notes names the two logs.
    Ballot(Ballot),
    /// The node decides on a vote, which can leave later.
    DecidesToVote { candidate: NodeId, term: u64 },
    /// The node decides on an acknowledgement, which can leave later.
    DecidesToAcknowledge { term: u64, index: u64 },
    /// A granted vote leaves the node. If `candidate` is the node itself, it has become leader by counting its own
    /// vote.
    GrantsVote { candidate: NodeId, term: u64 },
    /// An acknowledgement of entries leaves the node.
    Acknowledges { term: u64, index: u64 },
    /// The node noted its members.
    Configured,
    /// A turn has ended that has changed the node's members or its candidacy, or has removed entries. The event of the
    /// step is the first such note.
    TurnEnded,
    /// The node became leader.
    Elected {
        term: u64,
        /// Whether it has led this term before.
        is_repeated: bool,
        /// Whether it has led this term before, and goes on without a new campaign.
        resumes: bool,
    },
    /// The entry `id` was appended to the log.
    Appended {
        id: EntryId,
        /// Another entry with the same index and term, but with different content or different entries before it.
        conflict: Option<EntryId>,
        replaced: Option<RemovedEntries>,
    },
    /// Entries were removed from the log.
    Truncated(RemovedEntries),
    /// The leader's snapshot replaced the log.
    Installed {
        removed: Option<RemovedEntries>,
        /// A different log that ends with the index and the term of the snapshot.
        conflict: Option<EntryId>,
        /// The snapshot, if it is of a known log.
        image: Option<SnapshotImage>,
    },
    /// A snapshot that ends with this index and term is durable.
    Snapshot {
        index: u64,
        term: u64,
        /// The snapshot, if it is of a known log.
        image: Option<SnapshotImage>,
        /// The node's entry at `index`.
        entry_in_log: Option<EntryId>,
        /// The last index that the node has applied.
        applied: u64,
    },
    /// The node answered a client's read from its state at `index`.
    Read { client: ClientId, attempt: Attempt, mode: ReadMode, index: u64 },
    /// The node has a lease until this time on its own clock. With 0, it gives its lease up.
    Lease { until: u64 },
    /// A prefix of the log became durable.
    Durable,
    /// The node set its commit index to `index`, where its log has the entry `id`.
    Committed {
        index: u64,
        id: EntryId,
        /// Its previous commit index.
        before: u64,
        /// Whether this extends the committed log: no node had committed the index, and there is no conflict.
        is_first: bool,
        conflict: Option<CommitConflict>,
        /// The term in which the node commits. The entry can be older.
        term: u64,
    },
    /// The node applied an entry. `command` and `result` are hashes. If the order is right, `before` is `index - 1`.
    /// Otherwise it is the last index that the node had applied.
    Applied { index: u64, term: u64, command: u64, result: u64, before: u64 },
}

/// A snapshot: the log that it stands for, and the hash of the state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SnapshotImage {
    pub(crate) log: EntryId,
    pub(crate) state: u64,
}

/// How the durable term and vote changed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HardStateChange {
    pub(crate) before: HardState,
    pub(crate) after: HardState,
    /// Another durable vote that was given in that term before.
    pub(crate) conflicting_vote: Option<NodeId>,
    /// Whether the vote names a node that was elected in that term already. Some nodes store their leader so.
    pub(crate) names_leader: bool,
}

/// The entries that were removed from a log: from one index to the last.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RemovedEntries {
    pub(crate) from: u64,
    pub(crate) last: u64,
    /// The commit index before the removal.
    pub(crate) commit: u64,
    /// The durable log before the removal, if any removed entry was durable.
    pub(crate) durable_log: Option<EntryId>,
}

impl fmt::Display for RemovedEntries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.from == self.last {
            write!(f, "entry {}", self.last)
        } else {
            write!(f, "entries {} to {}", self.from, self.last)
        }
    }
}

/// Two different entries that were committed at the same index.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CommitConflict {
    /// The entry that the node of the step commits.
    pub(crate) entry: EntryId,
    pub(crate) earlier: FirstCommit,
}

/// How a note contradicts earlier ones. `notes.rs` decides which of these are violations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NoteError {
    /// The bytes are no valid note of this kind.
    Undecoded { kind: u32 },
    /// The node is not running.
    WhileDown,
    /// The node uses its log, but has not noted its recovered state since its start.
    NoRecovered,
    /// The node notes its recovered state again, and that differs from its state in the model.
    RecoveredAgain,
    /// No node has noted the recovered log, which ends with this index and term.
    RecoveredUnknown { last: (u64, u64) },
    /// The snapshot is not of the node's log. For an installed one: it is of no known log.
    SnapshotUnknown { index: u64, term: u64 },
    /// The entry has the index 0, or leaves a gap after the `last` index of the log.
    AppendBeyond { index: u64, last: u64 },
    /// The truncation begins outside the log.
    TruncateBeyond { from: u64, last: u64 },
    /// The durable index is outside the log.
    DurableBeyond { durable: u64, last: u64 },
    /// The commit index is outside the log.
    CommitBeyond { commit: u64, last: u64 },
    /// A running node names a lower term. For a server, `since` is the event in which it printed the higher one.
    TermFell { from: u64, to: u64, since: EventNumber },
}
