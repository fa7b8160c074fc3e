//! The changes of the model, which the rules judge.

use super::HardState;
use crate::tree::Id;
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
    pub(crate) fn moment(&self) -> EventRef {
        EventRef::new(self.event, self.at)
    }

    /// Returns a violation by the node of this change.
    pub(crate) fn breach(&self, property: &'static str, what: String) -> Breach {
        Breach::new(property, self.moment(), what).by(self.node)
    }
}

/// A change of one node in the model.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Transition {
    /// A node started.
    Booted,
    /// A node stopped.
    Down,
    /// A node trapped.
    Trapped,
    /// A note without any change that checkers need.
    Other,
    /// A node noted the state that it found on its disk. `lost` was durable and is gone. `clash` has the index and term
    /// of the last entry, but a different past.
    Recovered { change: HardChange, lost: Option<Id>, clash: Option<Id> },
    /// Term and vote became durable.
    HardState { change: HardChange },
    /// A node became a candidate.
    Campaigns,
    /// A candidate sends a request for a vote, with the index and the term of its last entry.
    AsksForVotes { term: u64, last: (u64, u64) },
    /// A node grants a vote, and its source names the two logs.
    Ballot(Ballot),
    /// A node decides on a vote, which can leave later.
    Chooses { candidate: NodeId, term: u64 },
    /// It decides on an acknowledgement.
    Accepts { term: u64, index: u64 },
    /// A granted vote leaves a node. A leader that names itself acts on its own vote.
    GrantsVote { candidate: NodeId, term: u64 },
    /// An acknowledgement of entries leaves a node.
    Acknowledges { term: u64, index: u64 },
    /// A node noted its members.
    Configured,
    /// A turn has ended that has changed the members of a node or its candidacy, or has removed entries. The event is the first such note.
    TurnEnded,
    /// A node became leader, perhaps `again` in the same term. It `resumes` that term if it has not campaigned anew.
    Elected { term: u64, again: bool, resumes: bool },
    /// An entry was appended to the log, and may have `replaced` others. `clash` has the same index and term, but a
    /// different past or content.
    Appended { id: Id, clash: Option<Id>, replaced: Option<Removed> },
    /// Entries were removed from the log.
    Truncated(Removed),
    /// The leader's snapshot `image` replaced the log. `clash` has its index and term, but a different past.
    Installed { removed: Option<Removed>, clash: Option<Id>, image: Option<Image> },
    /// A snapshot is durable. `own` is the entry of the node's log at the last index of the snapshot, if there is one.
    Snapshot { index: u64, term: u64, image: Option<Image>, own: Option<Id>, applied: u64 },
    /// A node answered a client's read.
    Read { client: ClientId, attempt: Attempt, mode: ReadMode, index: u64 },
    /// A node has a lease until then, by its own clock; 0: it has none any more.
    Lease { until: u64 },
    /// A prefix of the log became durable.
    Durable,
    /// A node set its commit index to `index`, where its log has the entry `id`. With `new`, no node had committed that entry before.
    Committed { index: u64, id: Id, before: u64, new: bool, clash: Option<Clash>, term: u64 },
    /// A node applied an entry.
    Applied { index: u64, term: u64, command: u64, result: u64, before: u64 },
}

/// A snapshot: the log that it stands for, and the hash of the state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Image {
    pub(crate) log: Id,
    pub(crate) state: u64,
}

/// How the durable term and vote changed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HardChange {
    pub(crate) before: HardState,
    pub(crate) now: HardState,
    /// Another durable vote that was given in that term before.
    pub(crate) other: Option<NodeId>,
    /// Whether the vote names a node that was elected in that term already. Some nodes store their leader so.
    pub(crate) follows: bool,
}

/// The entries that were removed from a log: from one index to the last.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Removed {
    pub(crate) from: u64,
    pub(crate) last: u64,
    /// The commit index then.
    pub(crate) commit: u64,
    /// The durable log then, if it has lost entries.
    pub(crate) durable: Option<Id>,
}

impl fmt::Display for Removed {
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
pub(crate) struct Clash {
    pub(crate) mine: Id,
    pub(crate) theirs: Id,
    /// The node that committed the other.
    pub(crate) by: NodeId,
}

/// How a note contradicts earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NoteError {
    Undecoded { kind: u32 },
    WhileDown,
    NoRecovered,
    RecoveredAgain,
    RecoveredUnknown { last: (u64, u64) },
    SnapshotUnknown { index: u64, term: u64 },
    AppendBeyond { index: u64, last: u64 },
    TruncateBeyond { from: u64, last: u64 },
    DurableBeyond { durable: u64, last: u64 },
    CommitBeyond { commit: u64, last: u64 },
    TermFell { from: u64, to: u64, since: EventNumber },
}
