//! The *decisions* of a run: the routine steps of Raft in which a node applies a rule, such as a vote or a commit.
//!
//! A node reports each of them in a *note*. A recording keeps them in [`Decisions`], as data without words. Each
//! description of a run selects some, and adds its own words:
//!
//! ```text
//! decision   S2: Refuses { peer: S3, refusal: VoteTaken { term: 4, by: S1 }, .. }
//! story      S2 denies S3's vote request: it already voted for S1 in term 4 (paper, 5.2)
//! film       S2 denies S3 its vote. It already voted for S1 in term 4.
//! "Why?"     term: 4; own vote in it: S1
//! figure     already voted for S1 ✗ no
//! ```
//!
//! A node can have bugs, or report no reason. So a *check* applies the rule of Raft to the state of the cluster, and
//! has the values that the rule compares. Faults, elections and other major changes are [incidents](crate::incident).
//!
//! | file | check |
//! |---|---|
//! | `vote` | whether a node may grant its vote |
//! | `append` | whether a follower may accept entries |
//! | `commit` | which servers have an entry, and whether its leader may commit it |

mod append;
mod commit;
mod vote;

pub use append::AppendCheck;
pub use commit::{CommitCheck, CommitRule, Counted, EntryCopy};
pub use vote::{LastEntry, LogOrder, VoteCheck, VoteReason};

use crate::incident::{Campaign, Detector};
use raftbox_abi::note::{Body, EntryKind, ReadMode, Refusal};
use raftbox_event::NodeId;
use raftbox_observe::{EventRef, Observed};
use std::ops::Range;

/// A step of one node that a rule of Raft has decided.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    /// The event of its note.
    pub moment: EventRef,
    /// The node.
    pub node: NodeId,
    /// What the node has decided.
    pub kind: DecisionKind,
}

/// The kind of a decision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DecisionKind {
    /// The node saves its vote, for itself or for another candidate.
    Votes {
        /// The term of the election.
        term: u64,
        /// The node that gets the vote.
        candidate: NodeId,
    },
    /// A leader appends a new entry, or a follower accepts one.
    Appends {
        /// The index of the entry.
        index: u64,
        /// Its term.
        term: u64,
        /// What it carries.
        kind: EntryKind,
    },
    /// A leader commits entries, or a follower learns of that.
    Commits {
        /// Its new commit index.
        index: u64,
    },
    /// The node answers a read.
    Reads {
        /// How it has made sure that the answer is not stale.
        mode: ReadMode,
        /// The last entry that it has applied.
        index: u64,
    },
    /// The node denies a vote, rejects an append or a request, or refuses to lead any longer.
    ///
    /// A run has many more decisions of the other kinds, which the box keeps small.
    Refuses(Box<Refused>),
}

/// The details of a refusal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused {
    /// The sender of the message that the node rejects.
    pub peer: NodeId,
    /// The reason, with the values that the node has compared.
    pub refusal: Refusal,
    /// The last campaign of the peer, if it has known no leader since.
    pub campaign: Option<Campaign>,
}

impl Decision {
    /// Returns the decision that an event reports.
    pub(crate) fn find(observed: &Observed<'_>, detector: &Detector) -> Option<Self> {
        let note = observed.note?;
        let node = observed.event.node()?;
        let kind = match note.body {
            Body::HardState { term, vote } if vote != 0 => DecisionKind::Votes { term, candidate: vote },
            Body::Append { index, term, kind, .. } => DecisionKind::Appends { index, term, kind },
            Body::Commit { index } => DecisionKind::Commits { index },
            Body::Read { mode, index, .. } => DecisionKind::Reads { mode, index },
            Body::Refused { peer, refusal } => {
                DecisionKind::Refuses(Box::new(Refused { peer, refusal, campaign: detector.campaign(peer) }))
            }
            _ => return None,
        };
        Some(Self { moment: observed.moment(), node, kind })
    }

    /// Returns its details if it is a refusal.
    #[must_use]
    pub fn refused(&self) -> Option<&Refused> {
        if let DecisionKind::Refuses(refused) = &self.kind { Some(refused) } else { None }
    }
}

/// The decisions of a run so far, in the order of their events.
#[derive(Clone, Debug, Default)]
pub struct Decisions(Vec<Decision>);

impl Decisions {
    /// Returns all decisions.
    #[must_use]
    pub fn all(&self) -> &[Decision] {
        &self.0
    }

    /// Returns the decisions in some events.
    #[must_use]
    pub fn during(&self, events: Range<u64>) -> &[Decision] {
        let start = self.count_before(events.start);
        &self.0[start..self.count_before(events.end).max(start)]
    }

    /// Returns the decision that an event reports.
    #[must_use]
    pub fn at(&self, event: u64) -> Option<&Decision> {
        self.during(event..event.saturating_add(1)).first()
    }

    /// Returns the last decision in some events in which `node` rejects a message of `peer`.
    #[must_use]
    pub fn last_refusal(&self, node: NodeId, peer: NodeId, events: Range<u64>) -> Option<&Decision> {
        let rejects_peer = |decision: &Decision| decision.refused().is_some_and(|refused| refused.peer == peer);
        self.during(events).iter().rfind(|decision| decision.node == node && rejects_peer(decision))
    }

    fn count_before(&self, event: u64) -> usize {
        self.0.partition_point(|decision| decision.moment.event < event)
    }

    pub(crate) fn add(&mut self, decision: Decision) {
        self.0.push(decision);
    }
}
