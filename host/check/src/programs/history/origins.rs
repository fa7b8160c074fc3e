//! Records which server has sent each answer of the history, and the changes of the servers between the answers.
//!
//! Only the diagnosis of a wrong answer reads these *witnesses*. No verdict depends on them. An answer comes from the
//! server whose packet has begun the turn in which the client prints it.

use super::{PrintedHistory, Run};
use crate::history::diagnosis::witnesses::{Change, Witness, Witnesses};
use crate::history::edn;
use raftbox_abi::note::Role;
use raftbox_event::datagram::wire::HEADER;
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, Micros, NodeId, SERVERS_MAX, is_server, node_index};
use raftbox_observe::facts;
use raftbox_observe::logs::Reported;
use std::collections::BTreeMap;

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
pub(crate) struct Origins {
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

    pub(crate) fn record_role(&mut self, report: &Reported) {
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

impl PrintedHistory {
    /// Returns the servers behind the answers, with the snapshots that their facts report.
    pub(super) fn witnesses(&self, run: &Run<'_>) -> Witnesses {
        let entries_before = |at: Micros| self.entries.partition_point(|entry| entry.moment.at < at) as u64;
        let requests = edn::printed_requests(&self.text());
        let mut witnesses = Witnesses {
            mismatches: requests.iter().filter(|request| request.is_mismatch).map(|request| request.line).collect(),
            results: requests.iter().filter_map(|request| Some((request.line, request.result_line?))).collect(),
            faults_end: entries_before(run.clients.faults_end),
            final_reads_after: self.final_reads_after.map(entries_before),
            ..self.origins.witnesses.clone()
        };

        // A tap need not see a server take a snapshot. But a start names its index, and a commit gives that a time.
        let mut commit_times = BTreeMap::new();
        for (moment, server, fact) in run.facts.all() {
            let now = entries_before(moment.at);
            match fact.change {
                facts::Change::Commit { index } => drop(commit_times.entry((fact.group, index)).or_insert(now)),
                facts::Change::Install { .. } => witnesses.changes.push((now, server, Change::InstallsSnapshot)),
                facts::Change::Start(start) if start.snapshot > 0 => {
                    let mut commits = commit_times.range((fact.group, start.snapshot)..=(fact.group, u64::MAX));
                    witnesses.changes.extend(commits.next().map(|(_, time)| (*time, server, Change::TakesSnapshot)));
                }
                _ => {}
            }
        }
        witnesses
    }
}
