//! *Large steps*: scripted steps that stand for a whole exchange of the protocol, such as "S1 is elected by S2 and S3".
//!
//! With them, a scenario such as figure 8 of the paper needs a few lines and no times. In each step only some nodes
//! *talk*: their messages arrive in rounds, and all other messages are lost. For example, this write reaches S2, and
//! the reply is lost:
//!
//! ```toml
//! [[step]]
//! do = "ask"
//! node = "S1"
//! among = ["S2"]
//! rounds = 1
//! ```
//!
//! This file has the types and their descriptions. The scheduler of `raftbox-sim` performs them.

use crate::names::{Survive, Target};
use raftbox_event::{Endpoint, NodeId, names};
use raftbox_observe::members::NodeSet;

/// A large step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Large {
    /// A node times out until it leads. The rounds count from its election on.
    Lead(Target, Talk),
    /// Nodes talk: after one timeout of this node, or else about the messages that are under way.
    Talk(Option<Target>, Talk),
    /// A node gets a request.
    Ask(Target, Request, Talk),
    /// A node crashes if it is up, and restarts.
    Reboot(Target, Kept),
    /// A node that is no member any more restarts with an empty disk.
    Replace(Target),
    /// A message of an earlier large step arrives, whether it was lost or not.
    Redeliver(OldMessage, Talk),
    /// These nodes run without faults until they agree, and the others crash. An empty set stands for all.
    Calm(NodeSet),
}

/// The exchange of messages in a large step. All other messages between nodes are lost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Talk {
    /// The nodes that talk, beside the node of the step. An empty set stands for all.
    pub among: NodeSet,
    /// The most rounds. In a round, all messages that are under way arrive.
    pub rounds: Option<u32>,
    /// Whether the messages after the last round stay under way for the next step. Otherwise they are lost.
    pub holds: bool,
}

/// The request of a large step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request {
    /// A write. A client without a session first opens one.
    Write,
    /// A read by the read index.
    Read,
    /// A read by the lease.
    LeaseRead,
    /// The last write that has no answer, again.
    Retry,
    /// A snapshot of this node.
    Snapshot,
    /// A transfer of leadership to a node.
    Transfer(NodeId),
    /// A change of members. The sets are the new voters, the new learners, and the nodes to remove.
    Members([NodeSet; 3]),
}

/// The unsynced writes that survive a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kept {
    /// The writes that a word such as `"all"` or `"torn"` selects.
    Named(Survive),
    /// Those with a bit in this number. The lowest bit is the oldest write.
    Listed(u32),
}

/// A message of an earlier step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OldMessage {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The number of the step, from 1.
    pub step: u32,
    /// The number of the message among those of this link in that step, from 1.
    pub nth: u32,
}

impl Kept {
    /// Returns the numbers of the listed writes, from 1.
    pub fn numbers(bits: u32) -> impl Iterator<Item = u32> {
        (1..=u32::BITS).filter(move |number| (bits >> (number - 1)) & 1 == 1)
    }
}

impl Large {
    /// Returns the word for its kind, as reports count it.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Ask(_, request, _) => request.word(),
            other => other.verb(),
        }
    }

    pub(super) fn verb(&self) -> &'static str {
        match self {
            Self::Lead(..) => "lead",
            Self::Talk(..) => "talk",
            Self::Ask(..) => "ask",
            Self::Reboot(..) => "reboot",
            Self::Replace(_) => "replace",
            Self::Redeliver(..) => "redeliver",
            Self::Calm(_) => "calm",
        }
    }

    /// Returns the node that acts first.
    #[must_use]
    pub fn target(&self) -> Option<Target> {
        match *self {
            Self::Lead(node, _) | Self::Ask(node, ..) | Self::Reboot(node, _) | Self::Replace(node) => Some(node),
            Self::Talk(node, _) => node,
            Self::Redeliver(message, _) => Some(Target::Node(message.to)),
            Self::Calm(_) => None,
        }
    }

    /// Returns its exchange of messages, if it has one.
    pub fn talk(&mut self) -> Option<&mut Talk> {
        match self {
            Self::Lead(_, talk) | Self::Talk(_, talk) | Self::Ask(_, _, talk) | Self::Redeliver(_, talk) => Some(talk),
            Self::Reboot(..) | Self::Replace(_) | Self::Calm(_) => None,
        }
    }

    /// Returns the step with other numbers for its nodes. If `new_id` returns `None` for a node, that node is removed
    /// from each set. Returns `None` if the step cannot do without it.
    pub fn renamed(mut self, new_id: &mut dyn FnMut(NodeId) -> Option<NodeId>) -> Option<Self> {
        // Rename the single nodes, which the step needs.
        match &mut self {
            Self::Ask(_, Request::Transfer(successor), _) => *successor = new_id(*successor)?,
            Self::Redeliver(message, _) => {
                message.from = new_id(message.from)?;
                message.to = new_id(message.to)?;
            }
            _ => {}
        }
        if let Self::Lead(target, _)
        | Self::Talk(Some(target), _)
        | Self::Ask(target, ..)
        | Self::Reboot(target, _)
        | Self::Replace(target) = &mut self
            && let Target::Node(node) = target
        {
            *node = new_id(*node)?;
        }

        // Rename the sets, which can shrink.
        let mut rename_set = |set: &mut NodeSet| *set = set.iter().filter_map(&mut *new_id).collect();
        match &mut self {
            Self::Ask(_, Request::Members(sets), _) => {
                for set in sets {
                    rename_set(set);
                }
            }
            Self::Calm(among) => rename_set(among),
            _ => {}
        }
        if let Some(talk) = self.talk() {
            rename_set(&mut talk.among);
        }

        match self {
            Self::Ask(_, Request::Members(sets), _) if sets == [NodeSet::EMPTY; 3] => None,
            _ => Some(self),
        }
    }

    /// Describes it in plain sentences.
    #[must_use]
    pub fn describe(mut self) -> String {
        let action = match self {
            Self::Lead(node, _) => format!("{node} times out until it leads"),
            Self::Talk(Some(node), _) => format!("{node}'s timer fires once"),
            Self::Talk(None, _) => "The messages under way arrive".into(),
            Self::Ask(node, request, _) => format!("{node} gets {}", request.describe()),
            Self::Reboot(node, kept) => format!("{node} restarts, and {}", kept.describe()),
            Self::Replace(node) => format!("{node}, which is no member, restarts with an empty disk"),
            Self::Redeliver(OldMessage { from, to, step, nth }, _) => {
                format!("Message {nth} from S{from} to S{to} in step {step} arrives now")
            }
            Self::Calm(NodeSet::EMPTY) => "All nodes run without faults".into(),
            Self::Calm(among) => format!("Only {} run, without faults", node_names(among)),
        };

        // A second sentence describes the messages.
        let actor = if let Some(Target::Node(node)) = self.target() { NodeSet::only(node) } else { NodeSet::EMPTY };
        let is_election = matches!(self, Self::Lead(..));
        let Some(&mut Talk { among, rounds, holds }) = self.talk() else { return action + "." };
        let who =
            if among.is_empty() { "All nodes talk".into() } else { format!("Only {} talk", node_names(among | actor)) };
        let plural = if rounds == Some(1) { "" } else { "s" };
        let rest = if holds { " The next messages stay under way." } else { "" };
        match (rounds, is_election) {
            (Some(0), false) if holds => format!("{action}. Its messages stay under way."),
            (Some(0), false) => format!("{action}. Its messages are lost."),
            _ if among == actor && !actor.is_empty() => format!("{action}. Its messages are lost."),
            (None, _) => format!("{action}. {who}."),
            (Some(0), true) => format!("{action}. {who}, and only until the election.{rest}"),
            (Some(count), true) => format!("{action}. {who}, until {count} round{plural} after the election.{rest}"),
            (Some(count), false) => format!("{action}. {who}, for {count} round{plural}.{rest}"),
        }
    }
}

fn node_names(nodes: NodeSet) -> String {
    names(nodes.iter().map(Endpoint::Node))
}

impl Request {
    /// The requests that need no other key.
    pub(super) const PLAIN: [Self; 5] = [Self::Write, Self::Read, Self::LeaseRead, Self::Retry, Self::Snapshot];

    /// Returns its value of the key `what`.
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Write => "write",
            Self::Read => "read",
            Self::LeaseRead => "lease-read",
            Self::Retry => "retry",
            Self::Snapshot => "snapshot",
            Self::Transfer(_) => "transfer",
            Self::Members(_) => "members",
        }
    }

    fn describe(self) -> String {
        match self {
            Self::Write | Self::Read => format!("a {}", self.word()),
            Self::LeaseRead => "a read by lease".into(),
            Self::Retry => "the last unanswered write again".into(),
            Self::Snapshot => "a request for a snapshot".into(),
            Self::Transfer(to) => format!("a request to hand over to S{to}"),
            Self::Members(changed) => {
                let mut parts = Vec::new();
                for (label, nodes) in ["new voters", "new learners", "remove"].into_iter().zip(changed) {
                    if !nodes.is_empty() {
                        parts.push(format!("{label}: {}", node_names(nodes)));
                    }
                }
                format!("a change of members ({})", parts.join("; "))
            }
        }
    }
}

impl Kept {
    fn describe(self) -> String {
        match self {
            Self::Named(Survive::None) => "loses its unsynced writes".into(),
            Self::Named(Survive::All) => "keeps its unsynced writes".into(),
            Self::Named(Survive::Torn) => "its last unsynced write is torn".into(),
            Self::Named(Survive::Last) => "keeps only its last unsynced write".into(),
            Self::Listed(bits) => format!("of its unsynced writes keeps only number {}", names(Self::numbers(bits))),
        }
    }
}
