//! A Raft node for raftbox.
//!
//! `raft` decides, and `journal` saves. This file connects them with raftbox: it passes each event to Raft, and then does
//! what Raft wants. To test another Raft, replace `raft` and `message`, and keep the order of the steps in `turn`.
//!
//! The whole log stays in memory, because there are no snapshots. Runs of more than five minutes need `--arena 64MiB`.

mod journal;
mod message;
mod raft;

use journal::Journal;
use message::{Entry, Message};
use raft::Raft;
use raftbox_abi::client::{Operation, Reason, Reply, Request};
use raftbox_abi::note::{Body, EntryKind, ReadMode, Role, note, rpc};
use raftbox_abi::{Boot, Guest, Imports, chain, hash, store::Store};
use std::collections::{BTreeMap, VecDeque};

pub struct Node {
    raft: Raft,
    journal: Journal,
    store: Store,
    applied: u64,
    /// The clients that wait for an entry, by its index.
    waiting: BTreeMap<u64, Waiting>,
    /// The syncs that are not done yet.
    syncs: VecDeque<Sync>,
    /// The role, the term and the leader in the last note.
    noted: (Role, u64, u32),
}

struct Waiting {
    client: u32,
    operation: u64,
    /// The key, for a read that is not in the log.
    key: Option<Vec<u8>>,
}

/// What is durable when a sync is done, and the messages that wait for it.
struct Sync {
    began: u64,
    vote: (u64, u32),
    has_new_vote: bool,
    last: u64,
    len: u64,
    messages: Vec<(u32, Message)>,
}

fn kind(entry: &Entry) -> EntryKind {
    if entry.command.is_empty() { EntryKind::Noop } else { EntryKind::Command }
}

fn send<I: Imports>(imports: &mut I, to: u32, message: &Message) {
    if let Some(rpc) = message.rpc() {
        rpc::sends(imports, to, rpc);
    }
    imports.send(to, &message.encode());
}

impl Guest for Node {
    /// Some bugs need a message that has only a part of the missing entries.
    const DECLARATION: &'static str = "draw.batch_bytes = [1, 256, 8192]";

    fn boot<I: Imports>(imports: &mut I, boot: &Boot<'_>) -> Self {
        let number = |name, default| boot.setting(name).and_then(|value| value.parse().ok()).unwrap_or(default);
        let (journal, log) = Journal::open(imports);
        let prefix = log.iter().fold(0, |prefix, entry| chain(prefix, entry.term, kind(entry), hash(&entry.command)));
        let ((term, vote), last) = (journal.vote, journal.last);
        let raft = Raft {
            id: boot.node,
            voters: boot.voters.clone(),
            heartbeat: number("heartbeat", 50_000),
            election_min: number("election_min", 150_000),
            election_max: number("election_max", 300_000),
            no_op: boot.setting("no_op") != Some("false"),
            sticky_leader: boot.setting("sticky_leader") != Some("false"),
            check_quorum: boot.setting("check_quorum") != Some("false"),
            batch_bytes: number("batch_bytes", 8 << 10),
            term,
            vote,
            log,
            unsaved: last + 1,
            durable: last,
            ..Raft::default()
        };
        note(imports, Body::Recovered { term, vote, snapshot: (0, 0), last: (last, raft.term_at(last)), prefix });
        let (voters, learners) = (boot.voters.clone(), boot.learners.clone());
        note(imports, Body::Config { index: 0, voters, outgoing: Vec::new(), learners });
        let (store, waiting, syncs) = (Store::default(), BTreeMap::new(), VecDeque::new());
        let mut node = Self { raft, journal, store, applied: 0, waiting, syncs, noted: (Role::Follower, term, 0) };
        node.turn(imports, Raft::restart_timer);
        node
    }

    fn wake<I: Imports>(&mut self, imports: &mut I) {
        self.turn(imports, Raft::timeout);
    }

    fn deliver<I: Imports>(&mut self, imports: &mut I, from: u32, datagram: &[u8]) {
        let Some(message) = Message::decode(datagram) else { return };
        if let Some(rpc) = message.rpc() {
            rpc::receives(imports, from, rpc);
        }
        self.turn(imports, |raft| raft.receive(from, message));
    }

    fn synced<I: Imports>(&mut self, imports: &mut I, _ticket: u64, status: i32) {
        let Some(sync) = self.syncs.pop_front().filter(|_| status == 0) else {
            imports.halt(5, "cannot sync the journal");
        };
        self.journal.synced = sync.len;
        self.raft.sync_time = imports.now().saturating_sub(sync.began);
        if sync.has_new_vote {
            note(imports, Body::HardState { term: sync.vote.0, vote: sync.vote.1 });
        }
        if sync.last != self.raft.durable {
            note(imports, Body::Durable { last: sync.last });
        }
        sync.messages.iter().for_each(|(to, message)| send(imports, *to, message));
        self.turn(imports, |raft| raft.saved(sync.vote, sync.last));
    }

    fn request<I: Imports>(&mut self, imports: &mut I, client: u32, operation: u64, body: &[u8]) {
        let (command, key) = match Request::decode(body).map(|request| request.operation) {
            Some(Operation::Read(ReadMode::Local, key)) => {
                note(imports, Body::Read { client, operation, mode: ReadMode::Local, index: self.applied });
                return imports.reply(client, operation, &self.store.read(key));
            }
            // This node cannot change members, hand over to another leader, or take snapshots.
            None | Some(Operation::Members { .. } | Operation::Transfer(_) | Operation::Compact) => {
                return imports.reply(client, operation, &Reply::Refused(Reason::Malformed).to_bytes());
            }
            // If an empty entry is committed after the request, this node led until then, and can answer.
            Some(Operation::Read(_, key)) => (Vec::new(), Some(key.to_vec())),
            Some(_) => (body.to_vec(), None),
        };
        if self.raft.role != Role::Leader {
            return imports.reply(client, operation, &Reply::Redirect(self.raft.leader).to_bytes());
        }
        self.turn(imports, |raft| raft.propose(command));
        self.waiting.insert(self.raft.last(), Waiting { client, operation, key });
    }

    fn inspect(&self) -> String {
        let Raft { role, term, vote, leader, durable, commit, .. } = &self.raft;
        let last = self.raft.last();
        format!("{role:?} in term {term}, vote {vote}, leader {leader}, log {last}, durable {durable}, commit {commit}")
    }

    fn describe(datagram: &[u8]) -> String {
        Message::decode(datagram).map_or("damaged".into(), |message| message.describe())
    }
}

impl Node {
    /// Passes an event to Raft, and does what Raft wants. Messages wait until all earlier writes are durable.
    fn turn<I: Imports>(&mut self, imports: &mut I, event: impl FnOnce(&mut Raft)) {
        (self.raft.now, self.raft.random) = (imports.now(), imports.random());
        event(&mut self.raft);
        let (role, term, leader) = (self.raft.role, self.raft.term, self.raft.leader);
        if self.noted != (role, term, leader) {
            self.noted = (role, term, leader);
            note(imports, Body::Role { role, term, leader });
        }
        self.save(imports);
        let messages = std::mem::take(&mut self.raft.outbox);
        match self.syncs.back_mut() {
            Some(sync) => sync.messages.extend(messages),
            None => messages.iter().for_each(|(to, message)| send(imports, *to, message)),
        }
        self.apply(imports);
        imports.wake_at(self.raft.alarm);
    }

    /// Writes a new vote and new entries, and asks for a sync.
    fn save<I: Imports>(&mut self, imports: &mut I) {
        let (vote, first, before) = ((self.raft.term, self.raft.vote), self.raft.unsaved, self.journal.len);
        let has_new_vote = self.journal.vote != vote;
        if has_new_vote {
            self.journal.write_vote(imports, vote);
        }
        if first <= self.journal.last {
            note(imports, Body::Truncate { from: first });
            self.syncs.iter_mut().for_each(|sync| sync.last = sync.last.min(first - 1));
            self.waiting.split_off(&first);
        }
        for (index, entry) in (first..).zip(&self.raft.log[first as usize - 1..]) {
            let (term, kind, hash) = (entry.term, kind(entry), hash(&entry.command));
            note(imports, Body::Append { index, term, kind, hash });
            self.journal.write_entry(imports, index, entry);
        }
        self.raft.unsaved = self.journal.last + 1;
        let (last, len) = (self.journal.last, self.journal.len);
        if len > before {
            imports.disk_sync(0);
            self.syncs.push_back(Sync { began: self.raft.now, vote, has_new_vote, last, len, messages: Vec::new() });
        }
    }

    /// Applies the committed entries, and answers the clients that wait for them.
    fn apply<I: Imports>(&mut self, imports: &mut I) {
        if self.applied < self.raft.commit {
            note(imports, Body::Commit { index: self.raft.commit }); // A follower has learned of a commit.
        }
        self.raft.advance_commit(imports);
        while self.applied < self.raft.commit {
            self.applied += 1;
            let (index, Entry { term, command }) = (self.applied, &self.raft.log[self.applied as usize - 1]);
            let mut answer = if command.is_empty() { Vec::new() } else { self.store.apply(index, command) };
            note(imports, Body::Apply { index, term: *term, command: hash(command), result: hash(&answer) });
            let Some(Waiting { client, operation, key }) = self.waiting.remove(&index) else { continue };
            if let Some(key) = key {
                note(imports, Body::Read { client, operation, mode: ReadMode::Index, index });
                answer = self.store.read(&key);
            }
            imports.reply(client, operation, &answer);
        }
    }
}

raftbox_abi::export_node!(Node);
