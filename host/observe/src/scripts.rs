//! Decodes the messages of *scripts*: Raft nodes that users write in JavaScript.
//!
//! The interpreter of a script records each message that the script sends or receives as a *note*, an event with a kind
//! and some bytes.
//!
//! | file | content |
//! |---|---|
//! | `pending_work` | the steps that a script has put off until one of its timers |

mod pending_work;

pub use pending_work::PendingWork;

use crate::Observed;
use raftbox_abi::figure2::{Replication, ReplicationNote};
use raftbox_abi::note::rpc::{Rpc, RpcNote};
use raftbox_event::{Effect, Event, NodeId};

/// The body of the note `figure2::COMPLETE`, which the interpreter writes at each boot. This body says that the script
/// may put off its work until a timer.
///
/// The interpreter of release 0.1.6 leaves that note empty. So a run that was shared as a link from that release still
/// replays in the same way.
pub const MAY_DEFER: &[u8] = b"may defer";

/// A message of figure 2 in the Raft paper.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Message {
    /// The term in the message.
    pub term: u64,
    /// Its type, with the other fields.
    pub kind: MessageKind,
}

/// The type of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the fields are those of figure 2")]
pub enum MessageKind {
    /// `RequestVote`.
    RequestVote { last_index: u64, last_term: u64 },
    /// The reply to it.
    Vote { is_granted: bool },
    /// `AppendEntries`.
    Append { prev_index: u64, prev_term: u64, entry_count: u64, leader_commit: u64 },
    /// A reply to it with success.
    Acknowledge { index: u64 },
    /// A reply to it without success.
    Reject,
}

impl Message {
    /// Whether it calls for a reply.
    #[must_use]
    pub fn is_request(self) -> bool {
        matches!(self.kind, MessageKind::RequestVote { .. } | MessageKind::Append { .. })
    }
}

/// A message that a node is about to send, or is about to pass to its script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NotedMessage {
    /// The node that notes it.
    pub node: NodeId,
    /// The other end.
    pub peer: NodeId,
    /// Whether `node` is the sender.
    pub is_sent: bool,
    /// The message.
    pub message: Message,
}

impl NotedMessage {
    /// Returns the message that an event notes, if it notes one.
    #[must_use]
    pub fn of(observed: &Observed<'_>) -> Option<Self> {
        let Event::Effect(Effect::Note { node, kind, body }) = *observed.event else { return None };

        if let Some(RpcNote { is_sent, peer, rpc, .. }) = RpcNote::decode(kind, body) {
            let (term, kind) = match rpc {
                Rpc::RequestVote { term, last: (last_index, last_term), .. } => {
                    (term, MessageKind::RequestVote { last_index, last_term })
                }
                Rpc::Vote { term, is_granted, .. } => (term, MessageKind::Vote { is_granted }),
                Rpc::Acknowledge { term, index } => (term, MessageKind::Acknowledge { index }),
                _ => return None,
            };
            return Some(Self { node, peer, is_sent, message: Message { term, kind } });
        }

        let ReplicationNote { is_sent, peer, message } = ReplicationNote::decode(kind, body)?;
        let (term, kind) = match message {
            Replication::Append { term, prev_index, prev_term, entry_count, leader_commit } => {
                (term, MessageKind::Append { prev_index, prev_term, entry_count, leader_commit })
            }
            Replication::Reject { term } => (term, MessageKind::Reject),
        };
        Some(Self { node, peer, is_sent, message: Message { term, kind } })
    }
}
