//! A leader answers a read by index only after a quorum of voters has confirmed it since the request (thesis, 6.4). raftbox cannot
//! decode a guest's messages, so any message counts as a confirmation. Reads by lease are exempt.
//!
//! Some node must have received a message from each voter of a quorum, which that voter sent after the request.

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::quorum::Configuration;
use super::{Clue, Status};
use raftbox_abi::client::Attempt;
use raftbox_abi::note::ReadMode;
use raftbox_event::sorted::Map;
use raftbox_event::{ClientId, Endpoint, EventNumber, MessageName, NodeId, SERVERS_MAX, node_index};

pub(super) const NAME: &str = "read-is-confirmed";
pub(super) const CLAIM: &str = "A majority confirms the leader before a read by index";

/// A number of messages for each receiver and sender.
type Counts = [[u64; SERVERS_MAX as usize]; SERVERS_MAX as usize];

/// The last request of a client for a read.
#[derive(Clone, Debug)]
struct UnconfirmedRead {
    attempt: Attempt,
    event: EventNumber,
    sent: Counts,
}

/// Compares reads with the messages since their requests.
#[derive(Clone, Debug, Default)]
pub(super) struct ReadIsConfirmed {
    pub(super) finding: Finding,
    /// The messages that were sent, and those up to the newest one that has arrived.
    sent: Counts,
    arrived: Counts,
    asked: Map<ClientId, UnconfirmedRead>,
    /// Each note of members, with its event and its node.
    configurations: Vec<(EventNumber, NodeId, Configuration)>,
}

/// Counts a message between nodes, and all earlier ones on its link.
#[inline]
fn count(counts: &mut Counts, MessageName { from, to, n }: MessageName) {
    if let (Endpoint::Node(from), Endpoint::Node(to)) = (from, to)
        && let Some(count) = counts.get_mut(node_index(to)).and_then(|senders| senders.get_mut(node_index(from)))
    {
        *count = n.saturating_add(1).max(*count);
    }
}

impl ReadIsConfirmed {
    #[inline]
    pub(super) fn sent(&mut self, message: MessageName) {
        count(&mut self.sent, message);
    }

    #[inline]
    pub(super) fn arrives(&mut self, message: MessageName) {
        count(&mut self.arrived, message);
    }

    /// A client asks for a read.
    pub(super) fn request(&mut self, event: EventNumber, client: ClientId, attempt: Attempt) {
        if self.asked.get(&client).is_none_or(|asked| asked.attempt != attempt) {
            self.asked.insert(client, UnconfirmedRead { attempt, event, sent: self.sent });
        }
    }

    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            Transition::Configured => {
                self.configurations.push((step.event, step.node, model.node(step.node).configuration.clone()));
            }
            Transition::Read { client, attempt, mode: ReadMode::Index, .. } => self.read(step, client, attempt),
            _ => {}
        }
    }

    fn read(&mut self, step: &NodeStep, client: ClientId, attempt: Attempt) {
        let Some(asked) = self.asked.get(&client).filter(|asked| asked.attempt == attempt) else { return };
        self.finding.examined += 1;
        let confirms = |leader: NodeId, voter: NodeId| {
            let of = |counts: &Counts| counts.get(node_index(leader))?.get(node_index(voter)).copied();
            voter == leader || of(&self.arrived) > of(&asked.sent)
        };
        // Each configuration counts that a node has used since the request.
        let mut older = Vec::new();
        for (event, node, voters) in self.configurations.iter().rev() {
            if older.contains(node) {
                continue;
            }
            if voters.is_quorum(|voter| confirms(*node, voter)) {
                return;
            }
            if *event < asked.event {
                older.push(*node);
            }
        }
        self.finding.violated(|| {
            let id = step.node;
            let what = format!(
                "S{id} answered C{client}'s read, but no node had heard from a quorum of voters since the request"
            );
            let breach = step.breach(NAME, what).with_machine(Endpoint::Client(client));
            breach.clues(&[Clue::Request(id, client)]).section("thesis, 6.4")
        });
    }

    pub(super) fn status(&self, _: &Model) -> Status {
        self.finding.status(None)
    }
}
