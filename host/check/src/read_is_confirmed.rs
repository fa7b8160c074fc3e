//! A leader answers a read by index only after a quorum of voters has confirmed it since the request (thesis, 6.4).
//! raftbox cannot decode a guest's messages, so any message counts as a confirmation. Reads by lease are exempt.
//!
//! Some node must have received a message from each voter of a quorum, which that voter sent after the request. That
//! need not be the node that answers, because a follower can get the read index from its leader.
//!
//! The messages of each link are numbered. So the rule stores, with each request, how many each link had carried:
//!
//! ```text
//!                                 from S2   from S3
//! sent to S1 at the request          12         9
//! arrived at S1 at the answer        12         8      <- violation, unless another node has a quorum
//!                                    13         8      correct: S1 and S2 are a quorum of three voters
//! ```
//!
//! A *guest* is a Raft node written for raftbox.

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

/// A number of messages for each link between nodes, by receiver and then by sender.
#[derive(Clone, Copy, Debug, Default)]
struct LinkCounts([[u64; SERVERS_MAX as usize]; SERVERS_MAX as usize]);

impl LinkCounts {
    /// Counts a message between nodes, and all earlier ones on its link.
    #[inline]
    fn count_up_to(&mut self, MessageName { from, to, n: number }: MessageName) {
        if let (Endpoint::Node(from), Endpoint::Node(to)) = (from, to)
            && let Some(count) = self.0.get_mut(node_index(to)).and_then(|senders| senders.get_mut(node_index(from)))
        {
            *count = number.saturating_add(1).max(*count);
        }
    }

    fn get(&self, from: NodeId, to: NodeId) -> Option<u64> {
        self.0.get(node_index(to))?.get(node_index(from)).copied()
    }
}

/// The request of a client for a read.
#[derive(Clone, Debug)]
struct ReadRequest {
    attempt: Attempt,
    event: EventNumber,
    sent_before: LinkCounts,
}

/// A node's report of the configuration that it uses from `event` on.
#[derive(Clone, Debug)]
struct MembersReport {
    event: EventNumber,
    node: NodeId,
    members: Configuration,
}

/// Compares reads with the messages since their requests.
#[derive(Clone, Debug, Default)]
pub(super) struct ReadIsConfirmed {
    pub(super) finding: Finding,
    sent: LinkCounts,
    /// For each link, the number of messages up to the newest one that has arrived. Lost ones before it count too.
    arrived: LinkCounts,
    last_requests: Map<ClientId, ReadRequest>,
    /// The reports of all nodes, oldest first.
    members_reports: Vec<MembersReport>,
}

impl ReadIsConfirmed {
    #[inline]
    pub(super) fn on_send(&mut self, message: MessageName) {
        self.sent.count_up_to(message);
    }

    #[inline]
    pub(super) fn on_delivery(&mut self, message: MessageName) {
        self.arrived.count_up_to(message);
    }

    pub(super) fn on_read_request(&mut self, event: EventNumber, client: ClientId, attempt: Attempt) {
        if self.last_requests.get(&client).is_none_or(|request| request.attempt != attempt) {
            self.last_requests.insert(client, ReadRequest { attempt, event, sent_before: self.sent });
        }
    }

    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            Transition::Configured => {
                let members = model.node(step.node).configuration.clone();
                self.members_reports.push(MembersReport { event: step.event, node: step.node, members });
            }
            Transition::Read { client, attempt, mode: ReadMode::Index, .. } => self.check_read(step, client, attempt),
            _ => {}
        }
    }

    /// Checks the answer to the last request of a client. A late answer to an earlier one is not judged.
    fn check_read(&mut self, step: &NodeStep, client: ClientId, attempt: Attempt) {
        let Some(request) = self.last_requests.get(&client).filter(|request| request.attempt == attempt) else {
            return;
        };
        self.finding.examined += 1;
        if self.is_confirmed(request) {
            return;
        }

        self.finding.record_violation(|| {
            let id = step.node;
            let sentence = format!(
                "S{id} answered C{client}'s read, but no node had heard from a quorum of voters since the request"
            );
            step.breach(NAME, sentence)
                .involving_machine(Endpoint::Client(client))
                .clues(&[Clue::Request(id, client)])
                .section("thesis, 6.4")
        });
    }

    /// Whether any node has heard from a quorum since a request. Each configuration that the node has used since then
    /// counts.
    fn is_confirmed(&self, request: &ReadRequest) -> bool {
        let mut finished_nodes = Vec::new();
        for &MembersReport { event, node, ref members } in self.members_reports.iter().rev() {
            if finished_nodes.contains(&node) {
                continue;
            }

            let has_confirmed =
                |voter| voter == node || self.arrived.get(voter, node) > request.sent_before.get(voter, node);
            if members.is_quorum(has_confirmed) {
                return true;
            }

            // The node had these members at the request, so its older reports do not count.
            if event < request.event {
                finished_nodes.push(node);
            }
        }
        false
    }

    pub(super) fn status(&self, _model: &Model) -> Status {
        self.finding.status(None)
    }
}
