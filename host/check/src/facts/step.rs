//! The steps of the Raft nodes inside programs, as the judge of their facts gets them.
//!
//! A *fact* is a line in which such a node reports one step, such as a vote or an appended entry. A server prints it,
//! or a *tap*: code that raftbox adds to a Raft library. A vote or an acknowledgement can wait in a queue before it is
//! sent, so its *departure* is a second step.

use raftbox_event::{EventNumber, NodeId};
use raftbox_observe::EventRef;
use raftbox_observe::facts::{Change, Start, TapLimit};

/// One life of a Raft node: from a fact `start` until the node stops or starts again.
#[derive(Clone, Copy, Debug)]
pub(super) struct Life<'a> {
    /// The ID of the node in its Raft group.
    pub(super) id: &'a str,
    pub(super) machine: NodeId,
    /// Identifies its process: the number of boots of that machine so far.
    pub(super) boot: usize,
    /// The moment of the fact `start`, which also identifies the life.
    pub(super) began: EventRef,
    /// The state that the node has recovered.
    pub(super) start: Start<'a>,
    /// The event of its last fact.
    pub(super) last_event: EventNumber,
    /// The term in its last fact about its role, or else the term at its start.
    pub(super) last_term: u64,
    /// Set if its tap has given up. The node then runs on without facts.
    pub(super) tap_limit: Option<TapLimit>,
}

/// A fact of a node, or the departure of its reply.
#[derive(Clone, Copy, Debug)]
pub(super) struct FactStep<'a> {
    pub(super) moment: EventRef,
    pub(super) life: Life<'a>,
    pub(super) change: Change<'a>,
    /// For a departure, the event of the fact in which the node decided on that reply.
    pub(super) decided: Option<EventNumber>,
}

impl FactStep<'_> {
    /// Whether this step is the departure of a reply, and no printed fact.
    pub(super) fn is_departure(&self) -> bool {
        self.decided.is_some()
    }

    pub(super) fn is_start(&self) -> bool {
        matches!(self.change, Change::Start(_))
    }
}

/// Returns the lives that begin in some steps.
pub(super) fn lives<'a>(steps: &[FactStep<'a>]) -> impl Iterator<Item = Life<'a>> {
    steps.iter().filter(|step| step.is_start()).map(|step| step.life)
}
