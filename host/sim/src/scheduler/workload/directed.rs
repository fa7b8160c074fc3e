//! The requests of large steps. The step names the node, and any free client sends the request.
//!
//! The last client sends all requests that need no session. If one gets no answer, no writing client loses its session.

use super::operations::Of;
use super::{Asked, Client, Workload};
use raftbox_abi::client::{self, Operation};
use raftbox_abi::note::ReadMode;
use raftbox_event::{Cause, ClientId, NodeId};
use raftbox_observe::members::NodeSet;
use raftbox_scenario::step::Request;

/// The key of reads and writes. The auditor checks it.
const KEY: &[u8] = b"a0";

/// The client that has sent a request, and whether that request only opens its session.
pub(in crate::scheduler) type Sent = Option<(ClientId, bool)>;

impl Workload {
    fn writers(&self) -> &[Client] {
        &self.clients[..(self.spec.count as usize - 1).max(1)]
    }

    /// Whether a client has a session, and waits for no answer.
    pub(in crate::scheduler) fn can_write(&self, id: ClientId) -> bool {
        self.client(id).session.is_some() && self.client(id).asked.is_none()
    }

    /// Whether a write still waits for its answer.
    pub(in crate::scheduler) fn can_retry(&self) -> bool {
        self.writers().iter().any(|client| client.asked.is_some())
    }

    /// Lets the clients try this node next, and then only the first `around` nodes.
    pub(in crate::scheduler) fn aim(&mut self, node: NodeId, around: u32) {
        self.around = around;
        self.clients.iter_mut().for_each(|client| client.to = node);
    }

    /// Returns the next cause of a request. If no client is free, one gives up first, and the caller must ask again.
    pub(in crate::scheduler) fn direct(&mut self, request: Request, to: NodeId) -> Result<(Cause, Sent), &'static str> {
        let writers = self.writers().iter();
        let client = match request {
            Request::Retry => {
                let waiting = writers.filter_map(|client| Some((client.asked.as_ref()?.deadline, client)));
                waiting.max_by_key(|(deadline, _)| *deadline).ok_or("each write has its answer")?.1
            }
            Request::Write => {
                let rank =
                    |client: &&Client| (client.asked.as_ref().map(|asked| asked.deadline), client.session.is_none());
                writers.min_by_key(rank).expect("there is a client")
            }
            _ => self.client(self.spec.count),
        };
        let id = client.id;
        let client = self.client_mut(id);
        let opens_session = request == Request::Write && client.session.is_none();
        match &mut client.asked {
            Some(asked) if request == Request::Retry => {
                (asked.attempt, asked.to) = (asked.attempt + u64::from(asked.waiting), to);
            }
            Some(Asked { attempt, .. }) => {
                let (operation, attempt) = (client.operation, *attempt);
                return Ok((Cause::ClientTimeout { client: id, operation, attempt, last: true }, None));
            }
            None => client.compose(request, to),
        }
        Ok((self.send(id).expect("the client has an operation"), Some((id, opens_session))))
    }
}

impl Client {
    /// Begins the operation of a request.
    fn compose(&mut self, request: Request, to: NodeId) {
        let bytes = |nodes: NodeSet| Vec::from_iter(nodes.iter().filter_map(|node| u8::try_from(node).ok()));
        let (token, changed);
        let operation = match request {
            Request::Write | Request::Retry if self.session.is_none() => Operation::Register,
            Request::Write | Request::Retry => {
                token = format!("{}.{};", self.id, self.operation);
                Operation::Append(KEY, token.as_bytes())
            }
            Request::Read => Operation::Read(ReadMode::Index, KEY),
            Request::LeaseRead => Operation::Read(ReadMode::Lease, KEY),
            Request::Snapshot => Operation::Compact,
            Request::Transfer(node) => Operation::Transfer(node),
            Request::Members(nodes) => {
                changed = nodes.map(bytes);
                Operation::Members { voters: &changed[0], learners: &changed[1], gone: &changed[2] }
            }
        };
        self.sequence += u64::from(self.session.is_some());
        let (mut body, of) = (Vec::new(), Of::operation(&operation));
        client::Request { session: self.session.unwrap_or(0), sequence: self.sequence, operation }.encode(&mut body);
        self.asked = Some(Asked::new(body, to, of, None));
    }
}
