//! Makes the simulated clients send the requests of *large steps*, the instructions of a scenario such as "S1 gets a
//! write". Such a step names only the request and the node, and this file chooses the client.
//!
//! A client has one request outstanding at most. To send another, it must give that one up, and loses its session.
//! The last ordinary client sends all requests that need no session, and the others are *writers*. So if such a request
//! gets no answer, no writer loses its session. A single client does both.

use super::Workload;
use super::client::{Client, Outstanding};
use super::operations::{Recipient, node_bytes, unique_value};
use crate::scheduler::timeline::Timeline;
use raftbox_abi::client::{self, Operation};
use raftbox_abi::note::ReadMode;
use raftbox_event::{Cause, ClientId, NodeId};
use raftbox_scenario::step::Request;

/// The key of reads and writes. The auditor, the client that reads every key at the end of the run, checks it.
const KEY: &[u8] = b"a0";

/// The client that has sent a request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sender {
    pub(crate) client: ClientId,
    /// Whether it has asked for a session instead, which it needs before it can write.
    pub(crate) only_opens_session: bool,
}

impl Workload {
    fn writers(&self) -> &[Client] {
        &self.clients[..(self.spec.count as usize - 1).max(1)]
    }

    /// Whether a client has a session, and waits for no answer.
    pub(crate) fn can_write(&self, id: ClientId) -> bool {
        self.client(id).session.is_some() && self.client(id).outstanding.is_none()
    }

    /// Whether a write still waits for its answer.
    pub(crate) fn can_retry(&self) -> bool {
        self.writers().iter().any(|client| client.outstanding.is_some())
    }

    /// Lets the clients try this node next, and then only the first `rotation_size` nodes.
    pub(crate) fn point_clients_at(&mut self, node: NodeId, rotation_size: u32) {
        self.rotation_size = rotation_size;
        for client in &mut self.clients {
            client.next_node = node;
        }
    }

    /// Makes a client send a request. Returns `None` if that client must first give up its earlier request. The caller
    /// must then call again.
    pub(in crate::scheduler) fn send_directed(
        &mut self,
        request: Request,
        to: NodeId,
        timeline: &mut Timeline,
    ) -> Result<Option<Sender>, &'static str> {
        let id = self.choose_client(request).ok_or("each write has its answer")?;
        let client = self.client_mut(id);
        match &mut client.outstanding {
            None => begin_operation(client, request, to),
            Some(outstanding) if request == Request::Retry => {
                // An attempt that is only scheduled has its number already.
                if outstanding.awaits_reply {
                    outstanding.attempt += 1;
                }
                outstanding.to = to;
            }
            Some(outstanding) => {
                let attempt = outstanding.attempt;
                timeline.apply(Cause::ClientTimeout { client: id, operation: client.operation, attempt, last: true });
                return Ok(None);
            }
        }

        timeline.apply(client.send_attempt().expect("the client has an operation"));
        Ok(Some(Sender { client: id, only_opens_session: request == Request::Write && client.session.is_none() }))
    }

    /// Returns the client for a request, or `None` if there is nothing to retry.
    fn choose_client(&self, request: Request) -> Option<ClientId> {
        let deadline = |client: &&Client| client.outstanding.as_ref().map(|outstanding| outstanding.deadline);
        let writers = self.writers().iter();
        let client = match request {
            // The writer that has sent an unanswered request last.
            Request::Retry => writers.filter(|client| client.outstanding.is_some()).max_by_key(deadline)?,
            // A free writer, if possible with a session. Otherwise the one that has waited longest.
            Request::Write => writers.min_by_key(|client| (deadline(client), client.session.is_none()))?,
            _ => self.client(self.spec.count),
        };
        Some(client.id)
    }
}

fn begin_operation(client: &mut Client, request: Request, to: NodeId) {
    // The operation borrows from these.
    let value;
    let node_lists;
    let operation = match request {
        Request::Write | Request::Retry if client.session.is_none() => Operation::Register,
        Request::Write | Request::Retry => {
            value = unique_value(client.id, client.operation);
            Operation::Append(KEY, &value)
        }
        Request::Read => Operation::Read(ReadMode::Index, KEY),
        Request::LeaseRead => Operation::Read(ReadMode::Lease, KEY),
        Request::Snapshot => Operation::Compact,
        Request::Transfer(successor) => Operation::Transfer(successor),
        Request::Members(node_sets) => {
            node_lists = node_sets.map(|nodes| node_bytes(nodes.iter()));
            let [voters, learners, gone] = &node_lists;
            Operation::Members { voters, learners, gone }
        }
    };

    if client.session.is_some() {
        client.sequence += 1;
    }
    let recipient = Recipient::of(&operation);
    let mut body = Vec::new();
    client::Request { session: client.session.unwrap_or(0), sequence: client.sequence, operation }.encode(&mut body);
    client.outstanding = Some(Outstanding::new(body, to, recipient, None));
}
