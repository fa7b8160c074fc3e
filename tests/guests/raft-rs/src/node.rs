//! A node: it passes messages, requests and time to raft-rs, and does what raft-rs has ready.

use crate::clients::{Clients, Request};
use crate::clock::{Clock, HEARTBEAT, is_installing};
use crate::disk::{Disk, Position};
use crate::links::Links;
use crate::machine::{Machine, encode};
use crate::notes::{Noted, config, kind, note};
use crate::store::{Store, size};
use crate::{logger, members};
use protobuf::Message as _;
use raft::eraftpb::{ConfChangeV2, Entry, Message, MessageType, Snapshot};
use raft::{Config, RawNode, SnapshotStatus, StateRole};
use raftbox_abi::boundary::TRANSFER_BYTES_MAX;
use raftbox_abi::client::{self, Operation, Outcome, Reason, Reply};
use raftbox_abi::note::{Body, EntryKind, ReadMode, Refusal};
use raftbox_abi::{Boot, Imports};
use std::collections::VecDeque;

/// The most entries that a node keeps for the receiver of a snapshot.
const UNSENT_MAX: u64 = 2_000;

/// A sync that the disk has not answered, and what depends on it.
struct Sync {
    ticket: u64,
    /// The end of the log on disk.
    end: Position,
    /// The number that raft-rs gave to the changes.
    ready: u64,
    /// The term and the vote.
    state: (u64, u32),
    /// The last entry.
    last: u64,
    /// The messages that promise something about these changes.
    messages: Vec<Message>,
    /// The note about a snapshot.
    snapshot: Option<Body>,
}

/// A node.
pub struct Node {
    raft: RawNode<Store>,
    clock: Clock,
    links: Links,
    disk: Disk,
    syncs: VecDeque<Sync>,
    tickets: u64,
    machine: Machine,
    clients: Clients,
    noted: Noted,
    /// The bytes of entries that were applied since the last snapshot.
    applied_bytes: u64,
    settings: Settings,
}

/// The settings that are not for raft-rs.
struct Settings {
    snapshot_bytes: u64,
    snapshot_keep: u64,
    sessions_max: usize,
}

fn reply<I: Imports>(imports: &mut I, (client, operation): Request, reply: &Reply<'_>) {
    imports.reply(client, operation, &encode(reply));
}

impl Node {
    pub fn boot<I: Imports>(imports: &mut I, boot: &Boot<'_>) -> Self {
        if boot.setting("lease") == Some("true") {
            imports.halt(3, "lease: this node answers reads by read index only");
        }
        let number =
            |name: &str, default: u64| boot.setting(name).map_or(default, |text| text.parse().unwrap_or(default));
        let is_on = |name: &str| boot.setting(name) != Some("false");
        let (mut disk, found) = Disk::open(imports);
        let mut store = found.unwrap_or_default();
        if store.last().0 == 0 {
            store.snapshot.mut_metadata().set_conf_state(members::first(boot));
        }
        let machine = match store.snapshot.data.as_ref() {
            [] => Machine::default(),
            bytes => Machine::from_bytes(bytes).expect("the snapshot on disk has a checksum"),
        };
        // The commit index is not on disk. A node learns it from the leader.
        store.state.commit = machine.index;
        // After a crash, the end of the last file may be torn.
        disk.start(imports, &store);
        let state = (store.state.term, store.state.vote as u32);
        let (last, members) = (store.last(), config(machine.index, store.snapshot.get_metadata().get_conf_state()));
        let behind = store.entries.iter().filter(|entry| entry.index > machine.index);
        let prefix = behind.fold(machine.prefix, |prefix, entry| {
            raftbox_abi::chain(prefix, entry.term, kind(entry), raftbox_abi::hash(&entry.data))
        });
        let clock = Clock::new(imports, number("heartbeat", 50_000));
        let (election_min, election_max) = (number("election_min", 150_000), number("election_max", 300_000));
        let shortest = clock.ticks(election_min).max(HEARTBEAT + 1);
        let config = Config {
            id: boot.node.into(),
            applied: machine.index,
            heartbeat_tick: HEARTBEAT,
            election_tick: shortest,
            min_election_tick: shortest,
            max_election_tick: clock.ticks(election_max).max(shortest + 1),
            max_size_per_msg: number("batch_bytes", 64 << 10),
            max_inflight_msgs: number("inflight_max", 16) as usize,
            max_uncommitted_size: number("uncommitted_bytes", 512 << 10),
            pre_vote: is_on("pre_vote"),
            // In raft-rs, this also has nodes ignore vote requests while they hear from a leader.
            check_quorum: is_on("check_quorum") || is_on("sticky_leader"),
            ..Config::default()
        };
        let mut node = Self {
            raft: RawNode::new(&config, store, &logger::logger()).expect("the configuration is valid"),
            clock,
            links: Links::new(imports.now()),
            disk,
            syncs: VecDeque::new(),
            tickets: 0,
            noted: Noted::recovered(machine.index, state, last.0),
            clients: Clients::new(imports.random()),
            applied_bytes: 0,
            settings: Settings {
                snapshot_bytes: number("snapshot_bytes", 256 << 10),
                snapshot_keep: number("snapshot_keep", 256),
                sessions_max: number("sessions_max", 1024).max(1) as usize,
            },
            machine,
        };
        let snapshot = (node.machine.index, node.machine.term);
        note(imports, Body::Recovered { term: state.0, vote: state.1, snapshot, last, prefix });
        note(imports, members);
        node.sync(imports, 0, Vec::new(), None);
        node.turn(imports, |_, _| ());
        node
    }

    /// Handles an event, and then everything that raft-rs has ready.
    pub fn turn<I: Imports>(&mut self, imports: &mut I, event: impl FnOnce(&mut Self, &mut I)) {
        self.clock.advance(imports, &mut self.raft);
        event(self, imports);
        while self.raft.has_ready() {
            self.handle(imports);
        }
        let (term, leader) = (self.raft.raft.term, self.leader());
        self.clients.answer(imports, &self.machine, term, leader);
        self.clock.set_alarm(imports, &self.raft);
    }

    /// A message arrives. raft-rs refuses messages of nodes that are no members.
    pub fn receive(&mut self, datagram: &[u8]) {
        let Some((message, is_snapshot_done)) = self.links.decode(datagram) else { return };
        if is_snapshot_done {
            self.raft.report_snapshot(message.from, SnapshotStatus::Finish);
        }
        let starts_election = message.get_msg_type() == MessageType::MsgTimeoutNow;
        if !(starts_election && is_installing(&self.raft)) {
            drop(self.raft.step(message));
        }
    }

    fn leader(&self) -> u32 {
        self.raft.raft.leader_id as u32
    }

    /// Does what raft-rs has ready. Notes come first, because they must precede their effects.
    fn handle<I: Imports>(&mut self, imports: &mut I) {
        let mut ready = self.raft.ready();
        self.noted.role(imports, &self.raft.raft);
        let is_installed = !ready.snapshot().is_empty();
        if is_installed {
            self.install(imports, ready.snapshot().clone());
        }
        for entry in ready.entries() {
            let last = self.raft.store().last().0;
            self.noted.append(imports, entry, last);
            self.syncs.iter_mut().for_each(|sync| sync.last = sync.last.min(entry.index - 1));
            self.raft.mut_store().append(entry.clone());
        }
        if let Some(state) = ready.hs() {
            self.raft.mut_store().state = state.clone();
        }
        self.noted.commit(imports, self.raft.raft.raft_log.committed);
        if is_installed {
            self.disk.start(imports, self.raft.raft.raft_log.store());
        } else if ready.must_sync() {
            self.disk.append(imports, self.raft.raft.raft_log.store(), ready.entries());
        }
        let (number, must_sync) = (ready.number(), ready.must_sync());
        let (at_once, later) = (ready.take_messages(), ready.take_persisted_messages());
        let (committed, reads) = (ready.take_committed_entries(), ready.take_read_states());
        self.raft.advance_append_async(ready);
        self.send(imports, at_once);
        if must_sync {
            self.sync(imports, number, later, None);
        } else if let Some(sync) = self.syncs.back_mut() {
            sync.ready = number;
            sync.messages.extend(later);
        } else {
            self.raft.on_persist_ready(number);
            self.send(imports, later);
        }
        let has_changed = committed.iter().any(|entry| kind(entry) == EntryKind::Config);
        committed.into_iter().for_each(|entry| self.apply(imports, &entry));
        self.report_applied();
        self.clients.found(&reads);
        // raft-rs starts with the members in the snapshot. With those of long ago, a node might win an election among them.
        if has_changed || self.applied_bytes > self.settings.snapshot_bytes.max(1) {
            self.snapshot(imports);
        }
    }

    /// Sends messages. A snapshot can be too large for that.
    fn send<I: Imports>(&mut self, imports: &mut I, messages: Vec<Message>) {
        for message in messages {
            let datagram = self.links.encode(&message);
            if datagram.len() <= TRANSFER_BYTES_MAX as usize {
                imports.send(message.to as u32, &datagram);
            } else if message.get_msg_type() == MessageType::MsgSnapshot {
                self.raft.report_snapshot(message.to, SnapshotStatus::Failure);
            }
        }
    }

    /// Requests a sync for all that was written.
    fn sync<I: Imports>(&mut self, imports: &mut I, ready: u64, messages: Vec<Message>, snapshot: Option<Body>) {
        self.tickets += 1;
        let (ticket, store) = (self.tickets, self.raft.store());
        let (state, last) = ((store.state.term, store.state.vote as u32), store.last().0);
        self.syncs.push_back(Sync { ticket, end: self.disk.end, ready, state, last, messages, snapshot });
        imports.disk_sync(ticket);
    }

    /// The disk answers a sync.
    pub fn synced<I: Imports>(&mut self, imports: &mut I, ticket: u64, status: i32) {
        if status != 0 {
            imports.halt(2, &format!("a sync failed with status {status}"));
        }
        let Some(sync) = self.syncs.pop_front_if(|sync| sync.ticket == ticket) else { return };
        self.disk.synced(imports, sync.end);
        self.noted.durable(imports, sync.state, sync.last);
        if let Some(snapshot) = sync.snapshot {
            note(imports, snapshot);
        }
        self.raft.on_persist_ready(sync.ready);
        self.send(imports, sync.messages);
        self.report_applied();
    }

    /// Reports the last applied entry to raft-rs, as soon as it is on disk.
    fn report_applied(&mut self) {
        let log = &self.raft.raft.raft_log;
        let applied = self.machine.index.min(log.persisted).min(log.committed);
        if applied > log.applied {
            self.raft.advance_apply_to(applied);
        }
    }

    /// Replaces the log and the key/value store by a snapshot from the leader.
    fn install<I: Imports>(&mut self, imports: &mut I, snapshot: Snapshot) {
        self.machine = Machine::from_bytes(&snapshot.data).expect("messages have checksums");
        let Machine { index, term, prefix, .. } = self.machine;
        note(imports, Body::Install { index, term, prefix, state: raftbox_abi::hash(&snapshot.data) });
        note(imports, config(index, snapshot.get_metadata().get_conf_state()));
        self.noted.installed(index);
        self.raft.mut_store().install(snapshot);
        self.clients.forget();
        self.syncs.iter_mut().for_each(|sync| sync.last = 0);
        self.applied_bytes = 0;
    }

    /// Applies a committed entry, and answers its client.
    fn apply<I: Imports>(&mut self, imports: &mut I, entry: &Entry) {
        let (index, term, command) = (entry.index, entry.term, raftbox_abi::hash(&entry.data));
        let mut reply = match kind(entry) {
            EntryKind::Command => self.machine.apply(index, &entry.data, self.settings.sessions_max),
            // raft-rs replaces a change of members by an empty entry, if it does not allow it now.
            EntryKind::Noop => encode(&Reply::Refused(Reason::Members)),
            EntryKind::Config => Vec::new(),
        };
        self.machine.advance(index, term, kind(entry), command);
        self.applied_bytes += size(entry);
        note(imports, Body::Apply { index, term, command, result: raftbox_abi::hash(&reply) });
        if kind(entry) == EntryKind::Config {
            self.change_members(imports, entry);
            reply = encode(&Reply::Ok(Outcome::Done));
        }
        let leader = self.leader();
        self.clients.applied(imports, (index, term), &reply, leader);
    }

    fn change_members<I: Imports>(&mut self, imports: &mut I, entry: &Entry) {
        let change = ConfChangeV2::parse_from_bytes(&entry.data).expect("a leader has encoded it");
        match self.raft.apply_conf_change(&change) {
            Ok(members) => {
                note(imports, config(entry.index, &members));
                let raft = &mut self.raft.raft;
                // raft-rs leaves it to its user that a removed leader steps down.
                if raft.state == StateRole::Leader && !members::contains(&members, raft.id) {
                    raft.become_follower(raft.term, 0);
                }
            }
            Err(error) => eprintln!("raft-rs refuses the members of entry {}: {error}", entry.index),
        }
    }

    /// Takes a snapshot, unless the last one has everything already.
    fn snapshot<I: Imports>(&mut self, imports: &mut I) {
        let Machine { index, term, prefix, .. } = self.machine;
        if index == self.raft.store().snapshot.get_metadata().index {
            return;
        }
        let mut snapshot = Snapshot { data: self.machine.to_bytes().into(), ..Snapshot::default() };
        let state = raftbox_abi::hash(&snapshot.data);
        let metadata = snapshot.mut_metadata();
        (metadata.index, metadata.term) = (index, term);
        metadata.set_conf_state(self.raft.raft.prs().conf().to_conf_state());
        // A dead node must not keep the log from getting shorter.
        let needed = self.links.oldest_snapshot().filter(|needed| needed + UNSENT_MAX > index);
        let end = index.saturating_sub(self.settings.snapshot_keep).min(needed.unwrap_or(index));
        self.raft.mut_store().compact(snapshot, end);
        self.applied_bytes = 0;
        self.disk.start(imports, self.raft.raft.raft_log.store());
        self.sync(imports, 0, Vec::new(), Some(Body::Snapshot { index, term, prefix, state }));
    }

    /// A client asks for something.
    pub fn request<I: Imports>(&mut self, imports: &mut I, request: Request, body: &[u8]) {
        let Some(client::Request { operation, .. }) = client::Request::decode(body) else {
            return reply(imports, request, &Reply::Refused(Reason::Malformed));
        };
        match operation {
            Operation::Read(ReadMode::Local, key) => {
                let (client, operation) = request;
                note(imports, Body::Read { client, operation, mode: ReadMode::Local, index: self.machine.index });
                imports.reply(client, operation, &self.machine.value(key));
            }
            Operation::Compact => {
                self.snapshot(imports);
                reply(imports, request, &Reply::Ok(Outcome::Done));
            }
            Operation::Read(_, key) => self.read(imports, request, key),
            _ if self.raft.raft.state != StateRole::Leader => self.redirect(imports, request),
            Operation::Transfer(to) => {
                let is_voter = self.raft.raft.prs().conf().voters().contains(to.into());
                if is_voter {
                    self.raft.transfer_leader(to.into());
                }
                let answer = if is_voter { Reply::Ok(Outcome::Done) } else { Reply::Refused(Reason::NoVoter) };
                reply(imports, request, &answer);
            }
            Operation::Members { voters, learners, gone } => {
                let change = members::change(voters, learners, gone);
                let result = self.raft.propose_conf_change(Vec::new(), change);
                self.proposed(imports, request, result, Reason::Members);
            }
            _ => {
                let result = self.raft.propose(Vec::new(), body.to_vec());
                self.proposed(imports, request, result, Reason::LogFull);
            }
        }
    }

    /// Remembers who waits for the newest entry, or refuses the request if raft-rs did not append it.
    fn proposed<I: Imports>(&mut self, imports: &mut I, request: Request, result: raft::Result<()>, reason: Reason) {
        let raft = &self.raft.raft;
        match result {
            Ok(()) => self.clients.proposed(raft.raft_log.last_index(), raft.term, request),
            // raft-rs accepts nothing while it hands over to another node.
            Err(_) if raft.lead_transferee.is_some() => reply(imports, request, &Reply::Redirect(0)),
            Err(_) => reply(imports, request, &Reply::Refused(reason)),
        }
    }

    /// Reads by read index, on any node. raft-rs drops the read if there is no leader, or if the leader has committed
    /// nothing in its term.
    fn read<I: Imports>(&mut self, imports: &mut I, request: Request, key: &[u8]) {
        let raft = &self.raft.raft;
        if raft.leader_id == 0 || raft.state == StateRole::Leader && !raft.commit_to_current_term() {
            return reply(imports, request, &Reply::Redirect(0));
        }
        let context = self.clients.reads(request, key, raft.term);
        self.raft.read_index(context);
    }

    fn redirect<I: Imports>(&mut self, imports: &mut I, request: Request) {
        let hint = self.leader();
        note(imports, Body::Refused { peer: 0, refusal: Refusal::NotLeader { hint } });
        reply(imports, request, &Reply::Redirect(hint));
    }

    /// Describes the node for people.
    pub fn inspect(&self) -> String {
        let raft = &self.raft.raft;
        let (state, log, members) = (raft.soft_state(), raft.raft_log.to_string(), raft.prs().conf());
        format!("{state:?}\n{:?}\n{log}\n{members:?}", raft.hard_state())
    }
}
