//! Records which server has sent each answer of the history, and the changes of the servers between the answers.
//!
//! Only the diagnosis of a wrong answer reads these *witnesses*. No verdict depends on them. An answer comes from the
//! server whose packet has begun the turn in which the client prints it.

use crate::history::diagnosis::witnesses::{Change, Witness, Witnesses};
use raftbox_abi::note::Role;
use raftbox_event::datagram::wire::HEADER;
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, NodeId, SERVERS_MAX, is_server, node_index};
use raftbox_observe::logs::Reported;

#[derive(Clone, Copy, Debug, Default)]
struct Server {
    /// The sender of its last packet, if that is a server.
    last_sender: Option<NodeId>,
    heard_peer_at: Option<u64>,
    last_reply: Option<Witness>,
    /// The term in which it takes itself for the leader.
    led_term: Option<u64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Origins {
    servers: [Server; SERVERS_MAX as usize],
    /// The origin of an answer in the current turn.
    current: Option<Witness>,
    pub(super) witnesses: Witnesses,
}

impl Origins {
    /// Returns the time of the history: the number of its entries so far.
    fn now(&self) -> u64 {
        self.witnesses.by_entry.len() as u64
    }

    pub(super) fn observe(&mut self, event: &Event<'_>) {
        match *event {
            Event::Cause(Cause::Decide { .. }) => {}
            Event::Cause(Cause::Deliver { message, .. }) => self.record_arrival(message),
            Event::Cause(Cause::Boot { node, .. }) if is_server(node) => {
                self.current = None;
                self.record_lead(node, None);
                self.witnesses.changes.push((self.now(), node, Change::Starts));
            }
            Event::Cause(_) => self.current = None,
            Event::Effect(Effect::Sent { message, bytes, .. }) if bytes.len() > HEADER => self.record_reply(message),
            Event::Effect(_) => {}
        }
    }

    fn record_arrival(&mut self, message: MessageName) {
        let now = self.now();
        let sender = Some(message.from.program()).filter(|node| is_server(*node));
        self.current = None;
        if let Some(receiver) = self.servers.get_mut(node_index(message.to.program())) {
            receiver.last_sender = sender;
            receiver.heard_peer_at = sender.map(|_| now).or(receiver.heard_peer_at);
        } else if let Some(sender) = sender {
            self.current = self.servers[node_index(sender)].last_reply;
        }
    }

    fn record_reply(&mut self, message: MessageName) {
        let (Endpoint::Node(node), Endpoint::Client(_)) = (message.from, message.to) else { return };
        let Some(server) = self.servers.get_mut(node_index(node)) else { return };
        server.last_reply =
            Some(Witness { server: node, prompted_by: server.last_sender, heard_peer_at: server.heard_peer_at });
    }

    pub(super) fn record_role(&mut self, report: &Reported) {
        let is_leader = report.server.role == Some(Role::Leader);
        self.record_lead(report.node, is_leader.then_some(report.server.term));
    }

    fn record_lead(&mut self, node: NodeId, term: Option<u64>) {
        let Some(server) = self.servers.get_mut(node_index(node)) else { return };
        if std::mem::replace(&mut server.led_term, term) != term {
            let change = term.map_or(Change::StopsLeading, |term| Change::Leads { term });
            self.witnesses.changes.push((self.now(), node, change));
        }
    }

    /// Records the origin of the next entry of the history.
    pub(super) fn add_entry(&mut self) {
        self.witnesses.by_entry.push(self.current);
    }
}
