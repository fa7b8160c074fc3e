//! Follows the start of a cluster: when it forms, and which of its servers have joined it.
//!
//! A server may exit and try again until it has *joined*, for example because the founder does not listen yet. The
//! cluster has *formed* when a server leads, or an operation of a client succeeds. A server has joined when
//!
//! - it leads, or knows the leader,
//! - it has answered an operation that succeeds, or
//! - one process of it has been *active* in the formed cluster for longer than an election. A process is active from
//!   its first answer on a connection, or its first committed or applied entry. That alone proves little, because many
//!   servers refuse requests or replay their logs while they start.
//!
//! A server that leads or answers nobody shows none of this. Of such a server, raftbox only knows whether it has *run*:
//! whether one of its processes has lived for longer than an election.

use raftbox_abi::note::Role;
use raftbox_event::datagram::{Packet, Purpose};
use raftbox_event::{Cause, Effect, Event, Micros, NodeId, Operation, is_server};
use raftbox_observe::Observed;
use raftbox_observe::logs::Reported;
use std::collections::{BTreeMap, BTreeSet};

/// No election counts as shorter. `chaos` assumes the same time if it cannot measure one.
const ELECTION_MIN: Micros = 600_000;

#[derive(Clone, Debug)]
struct Process {
    started_at: Micros,
    /// The ports at which it has accepted a connection.
    ports: BTreeSet<u16>,
    active_since: Option<Micros>,
}

#[derive(Clone, Debug, Default)]
struct Server {
    /// `None` while it is down.
    process: Option<Process>,
    has_run: bool,
    has_joined: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Startup {
    /// The election to which the faults were fitted, or the first one of this run if that took longer.
    measured_election: Micros,
    /// The start of the newest server, as long as the cluster has not formed.
    last_arrival_at: Micros,
    /// Whether a log names roles or a client tries operations, so that raftbox would see the cluster form.
    shows_forming: bool,
    formed_at: Option<Micros>,
    pub(super) has_had_leader: bool,
    servers: BTreeMap<NodeId, Server>,
    /// The machine whose packet has begun the current turn.
    sender: Option<NodeId>,
}

impl Startup {
    pub(super) fn new(measured_election: Option<Micros>) -> Self {
        Self { measured_election: measured_election.unwrap_or_default(), ..Self::default() }
    }

    /// The time that one election may take.
    pub(super) fn election(&self) -> Micros {
        self.measured_election.max(ELECTION_MIN)
    }

    /// Processes the next event.
    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        match observed.event.cause() {
            Some(&Cause::Deliver { message, .. }) => self.sender = Some(message.from.program()),
            Some(_) => self.sender = None,
            None => {}
        }
        let Some(node) = observed.event.node().filter(|node| is_server(*node)) else { return };

        if self.formed_at.is_none() && !self.servers.contains_key(&node) {
            self.last_arrival_at = observed.at;
        }
        self.update(node, observed.at);
        let server = self.servers.entry(node).or_default();
        match *observed.event {
            _ if observed.is_crash() => server.process = None,
            Event::Effect(Effect::Exited { .. } | Effect::Trapped { .. }) => server.process = None,
            Event::Effect(Effect::Sent { bytes, .. }) => {
                if let Some(process) = server.process.as_mut().filter(|process| process.active_since.is_none()) {
                    process.observe_packet(observed.at, bytes);
                }
            }
            _ => match observed.event.cause() {
                Some(&Cause::Boot { .. }) => {
                    let process = Process { started_at: observed.at, ports: BTreeSet::new(), active_since: None };
                    server.process = Some(process);
                }
                // The machine gets a new server, which has to join again.
                Some(&Cause::Operate { operation: Operation::Installs { .. }, .. }) => *server = Server::default(),
                _ => {}
            },
        }
    }

    /// Credits a server with the time for which its process has lived.
    fn update(&mut self, node: NodeId, now: Micros) {
        let election = self.election();
        let formed_at = if self.shows_forming { self.formed_at } else { Some(0) };
        let Some(Server { process: Some(process), has_run, has_joined }) = self.servers.get_mut(&node) else { return };

        *has_run |= now - process.started_at > election;
        if let (Some(active_since), Some(formed_at)) = (process.active_since, formed_at) {
            *has_joined |= now - active_since.max(formed_at) > election;
        }
    }

    /// Processes a line or a fact about the state of a server.
    pub(super) fn record_report(&mut self, now: Micros, Reported { node, server, .. }: &Reported) {
        self.shows_forming |= server.role.is_some();
        if server.role == Some(Role::Leader) {
            if self.formed_at.is_none() {
                self.measured_election = self.measured_election.max(now - self.last_arrival_at);
            }
            self.has_had_leader = true;
            self.join(now, *node);
        } else if server.leader.is_some() {
            self.join(now, *node);
        }
    }

    /// Records that a server has committed or applied an entry.
    pub(super) fn record_activity(&mut self, now: Micros, node: NodeId) {
        if let Some(Server { process: Some(process), .. }) = self.servers.get_mut(&node) {
            process.active_since.get_or_insert(now);
        }
    }

    /// Records that a client tries an operation.
    pub(super) fn record_request(&mut self) {
        self.shows_forming = true;
    }

    /// Records that an operation of the machine `invoker` has succeeded. Returns the server that has answered it, if
    /// that is known.
    pub(super) fn record_success(&mut self, now: Micros, invoker: NodeId) -> Option<NodeId> {
        self.formed_at.get_or_insert(now);

        // A server can print the history of its own operations.
        let server = if is_server(invoker) { invoker } else { self.sender? };
        self.join(now, server);
        Some(server)
    }

    fn join(&mut self, now: Micros, node: NodeId) {
        self.formed_at.get_or_insert(now);
        if let Some(server) = self.servers.get_mut(&node) {
            server.has_joined = true;
        }
    }

    /// Ends the run at the time `end`.
    pub(super) fn finish(&mut self, end: Micros) {
        for node in Vec::from_iter(self.servers.keys().copied()) {
            self.update(node, end);
        }
    }

    pub(super) fn has_joined(&self, node: NodeId) -> bool {
        self.servers.get(&node).is_some_and(|server| server.has_joined)
    }

    pub(super) fn has_run(&self, node: NodeId) -> bool {
        self.servers.get(&node).is_some_and(|server| server.has_run || server.has_joined)
    }
}

impl Process {
    /// Processes a packet that it sends.
    fn observe_packet(&mut self, now: Micros, bytes: &[u8]) {
        let Some(packet) = Packet::read(bytes) else { return };
        let (own_port, _) = packet.ports;
        let is_udp = packet.sequence.is_none();
        match packet.purpose() {
            Purpose::Accept => {
                self.ports.insert(own_port);
            }
            Purpose::Data if is_udp || self.ports.contains(&own_port) => self.active_since = Some(now),
            _ => {}
        }
    }
}
