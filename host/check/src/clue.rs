//! The pieces of state that a checker has compared for a violation.
//!
//! A checker knows which state is wrong, but not how it came about. So it puts clues into its `Breach`, and
//! `host/explain` follows each clue back to the events that made that state. The result is the *account* of a failure.
//!
//! For example, S2 acknowledges index 5, where its entry differs from that of its leader S1. The clues are
//! `Entry(2, 5)` and `Entry(1, 5)`, and the account shows how each node got its entry.

use raftbox_event::{ClientId, EventNumber, NodeId};
use serde::{Deserialize, Serialize};

/// A piece of the state of a cluster. The comment of a variant names its fields in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Clue {
    /// The entry that a node has at an index.
    Entry(NodeId, u64),
    /// The copies of the entry with this index and this term, and the nodes without one.
    Copies(u64, u64),
    /// The first append of the entry with this index and this term.
    Origin(u64, u64),
    /// A node's commit of an index.
    Commit(NodeId, u64),
    /// The step in which a node has applied an index, or has got a snapshot up to there.
    Applied(NodeId, u64),
    /// The source of a node's state machine at an index: a snapshot, or its own log.
    State(NodeId, u64),
    /// The saved term and vote of a node.
    Vote(NodeId),
    /// The election of a node in a term, with its votes.
    Election(NodeId, u64),
    /// The step in which a node has begun to campaign in a term.
    Campaign(NodeId, u64),
    /// The votes that a node lacks for its election in a term.
    MissingVotes(NodeId, u64),
    /// The configuration that a node uses.
    Members(NodeId),
    /// The lease of a node.
    Lease(NodeId),
    /// The last request that a node has got from a client.
    Request(NodeId, ClientId),
    /// The last sync that has ended on a node.
    Sync(NodeId),
    /// The last state of a node that makes no progress, and its last message to another node, or to any if that is 0.
    Progress(NodeId, NodeId),

    // The other clues are those of programs: real servers and their clients. They need no JSON, because only the web
    // page serialises clues, and it runs no programs.
    /// The line that a program has printed in an event.
    #[serde(skip)]
    Printed(NodeId, EventNumber),
    /// The last line of a server with a state hash that another server has printed too.
    #[serde(skip)]
    Confirmed(NodeId, EventNumber),
    /// The Raft step that a program has reported in an event (a *fact*), or the event in which its reply has left.
    #[serde(skip)]
    Fact(NodeId, EventNumber),
    /// The start of a sync that has come too late for a reply.
    #[serde(skip)]
    LateSync(NodeId, EventNumber),
    /// The removed entries that the start of a server has brought back.
    #[serde(skip)]
    ReturnedEntries,
}
