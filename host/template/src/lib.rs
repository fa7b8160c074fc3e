//! A small Raft node for raftbox, with a replicated key/value store. Start reading at `raft.rs`, the algorithm.
//!
//! This file connects the algorithm and its `journal` to the simulator. raftbox calls a method of `Guest` for each
//! event. The node reaches its clock, disk and network through `Imports`. It also reports each change of its state in a
//! *note*, from which raftbox checks the rules of Raft.
//!
//! To test another Raft, replace `raft` and `message`, and keep the order of the steps in `turn`.
//!
//! The whole log stays in memory, because there are no snapshots. Runs of more than five minutes need `--arena 64MiB`.

mod journal;
mod message;
mod raft;

use journal::Journal;
use message::{Entry, Message};
use raft::{HardState, NOBODY, Raft};
use raftbox_abi::client::{Operation, Reason, Reply, Request};
use raftbox_abi::note::{Body, EntryKind, ReadMode, Role, note, rpc};
use raftbox_abi::{Boot, Guest, Imports, chain, hash, store::Store};
use std::collections::{BTreeMap, VecDeque};

pub struct Node {
    raft: Raft,
    journal: Journal,
    /// The state machine.
    store: Store,
    /// The last index that was applied to `store`.
    applied: u64,
    /// The clients that wait for an entry, by its index.
    waiting: BTreeMap<u64, WaitingClient>,
    /// The syncs in progress, oldest first.
    syncs: VecDeque<PendingSync>,
    /// The role, the term and the leader in the last note.
    noted_role: (Role, u64, u32),
}

struct WaitingClient {
    client: u32,
    operation: u64,
    /// The key of a read. Its entry in the log is empty.
    read_key: Option<Vec<u8>>,
}

/// A sync in progress: the state that it makes durable, and the messages that wait for it.
struct PendingSync {
    started_at: u64,
    hard_state: HardState,
    has_new_hard_state: bool,
    last_index: u64,
    journal_len: u64,
    messages: Vec<(u32, Message)>,
}

fn entry_kind(entry: &Entry) -> EntryKind {
    if entry.command.is_empty() { EntryKind::Noop } else { EntryKind::Command }
}

/// Returns the hash by which raftbox compares a recovered log with the log before the crash.
fn log_hash(log: &[Entry]) -> u64 {
    log.iter().fold(0, |prefix, entry| chain(prefix, entry.term, entry_kind(entry), hash(&entry.command)))
}

/// Sends messages. raftbox does not decode their bytes, so votes and acknowledgements are also reported to it.
fn send_all<I: Imports>(imports: &mut I, messages: &[(u32, Message)]) {
    for (to, message) in messages {
        if let Some(rpc) = message.rpc() {
            rpc::sends(imports, *to, rpc);
        }
        imports.send(*to, &message.encode());
    }
}

impl Guest for Node {
    /// Lets raftbox vary this setting. Some bugs need a message that has only a part of the missing entries.
    const DECLARATION: &'static str = "draw.batch_bytes = [1, 256, 8192]";

    /// Starts the node from its disk: at the beginning of a run, and after each crash.
    fn boot<I: Imports>(imports: &mut I, boot: &Boot<'_>) -> Self {
        let number = |name, default| boot.setting(name).and_then(|value| value.parse().ok()).unwrap_or(default);
        let (journal, log) = Journal::open(imports);
        let HardState { term, vote } = journal.hard_state;
        let last_index = journal.last_index;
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
            first_unsaved: last_index + 1,
            durable: last_index,
            ..Raft::default()
        };

        // Report the recovered state and the members. There is no snapshot, so its index and its term are 0.
        let last = (last_index, raft.term_at(last_index));
        note(imports, Body::Recovered { term, vote, snapshot: (0, 0), last, prefix: log_hash(&raft.log) });
        let voters = boot.voters.clone();
        let learners = boot.learners.clone();
        note(imports, Body::Config { index: 0, voters, outgoing: Vec::new(), learners });

        let mut node = Self {
            raft,
            journal,
            store: Store::default(),
            applied: 0,
            waiting: BTreeMap::new(),
            syncs: VecDeque::new(),
            noted_role: (Role::Follower, term, NOBODY),
        };
        node.turn(imports, Raft::restart_timer);
        node
    }

    /// Handles the alarm that `turn` has set.
    fn wake<I: Imports>(&mut self, imports: &mut I) {
        self.turn(imports, Raft::timeout);
    }

    /// Handles a datagram from another node. A damaged one is dropped, as if the network had lost it.
    fn deliver<I: Imports>(&mut self, imports: &mut I, from: u32, datagram: &[u8]) {
        let Some(message) = Message::decode(datagram) else { return };
        if let Some(rpc) = message.rpc() {
            rpc::receives(imports, from, rpc);
        }
        self.turn(imports, |raft| raft.receive(from, message));
    }

    /// Handles the end of the oldest sync. Syncs end in order, so this node needs no tickets to tell them apart.
    fn synced<I: Imports>(&mut self, imports: &mut I, _ticket: u64, status: i32) {
        // After a failed sync, the content of the disk is unknown. The node must not continue.
        let sync = match self.syncs.pop_front() {
            Some(sync) if status == 0 => sync,
            _ => imports.halt(5, "cannot sync the journal"),
        };
        self.journal.synced_len = sync.journal_len;
        self.raft.sync_time = imports.now().saturating_sub(sync.started_at);

        // Report the durable state before sending the messages that depend on it.
        if sync.has_new_hard_state {
            note(imports, Body::HardState { term: sync.hard_state.term, vote: sync.hard_state.vote });
        }
        if sync.last_index != self.raft.durable {
            note(imports, Body::Durable { last: sync.last_index });
        }
        send_all(imports, &sync.messages);

        self.turn(imports, |raft| raft.saved(sync.hard_state, sync.last_index));
    }

    /// Handles a client's request. If it needs an entry in the log, `apply` sends the reply.
    fn request<I: Imports>(&mut self, imports: &mut I, client: u32, operation: u64, body: &[u8]) {
        let (command, read_key) = match Request::decode(body).map(|request| request.operation) {
            // A local read may return a stale value, so any node answers it at once.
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
        self.waiting.insert(self.raft.last_index(), WaitingClient { client, operation, read_key });
    }

    /// Describes the node's state for people.
    fn inspect(&self) -> String {
        let Raft { role, term, vote, leader, durable, commit, .. } = &self.raft;
        let last = self.raft.last_index();
        format!("{role:?} in term {term}, vote {vote}, leader {leader}, log {last}, durable {durable}, commit {commit}")
    }

    /// Describes a datagram for people.
    fn describe(datagram: &[u8]) -> String {
        Message::decode(datagram).map_or("damaged".into(), |message| message.describe())
    }
}

impl Node {
    /// Passes one event to Raft, and then performs its effects: writes, messages, commits and the next alarm.
    fn turn<I: Imports>(&mut self, imports: &mut I, event: impl FnOnce(&mut Raft)) {
        self.raft.now = imports.now();
        self.raft.random = imports.random();
        event(&mut self.raft);

        let Raft { role, term, leader, .. } = self.raft;
        if self.noted_role != (role, term, leader) {
            self.noted_role = (role, term, leader);
            note(imports, Body::Role { role, term, leader });
        }

        // Messages wait until all earlier writes are durable. Otherwise a crash could undo a vote or an entry that
        // another node has already counted.
        self.save(imports);
        let messages = std::mem::take(&mut self.raft.outbox);
        match self.syncs.back_mut() {
            Some(sync) => sync.messages.extend(messages),
            None => send_all(imports, &messages),
        }

        self.apply(imports);
        imports.wake_at(self.raft.alarm);
    }

    /// Writes the changes of the term, the vote and the log, and starts a sync if there were any.
    fn save<I: Imports>(&mut self, imports: &mut I) {
        let len_before = self.journal.len;

        let hard_state = HardState { term: self.raft.term, vote: self.raft.vote };
        let has_new_hard_state = self.journal.hard_state != hard_state;
        if has_new_hard_state {
            self.journal.write_hard_state(imports, hard_state);
        }

        // A leader may have replaced entries that were already written. The running syncs do not cover the new entries,
        // and the clients of the old ones must not get their results.
        let first_unsaved = self.raft.first_unsaved;
        if first_unsaved <= self.journal.last_index {
            note(imports, Body::Truncate { from: first_unsaved });
            for sync in &mut self.syncs {
                sync.last_index = sync.last_index.min(first_unsaved - 1);
            }
            self.waiting.split_off(&first_unsaved);
        }

        for (index, entry) in (first_unsaved..).zip(&self.raft.log[first_unsaved as usize - 1..]) {
            let kind = entry_kind(entry);
            note(imports, Body::Append { index, term: entry.term, kind, hash: hash(&entry.command) });
            self.journal.write_entry(imports, index, entry);
        }
        self.raft.first_unsaved = self.journal.last_index + 1;

        if self.journal.len > len_before {
            imports.disk_sync(0);
            self.syncs.push_back(PendingSync {
                started_at: self.raft.now,
                hard_state,
                has_new_hard_state,
                last_index: self.journal.last_index,
                journal_len: self.journal.len,
                messages: Vec::new(),
            });
        }
    }

    /// Applies the committed entries, and answers the clients that wait for them.
    fn apply<I: Imports>(&mut self, imports: &mut I) {
        // A follower learns of commits from its leader, and reports them here. A leader does so in `advance_commit`.
        if self.applied < self.raft.commit {
            note(imports, Body::Commit { index: self.raft.commit });
        }
        self.raft.advance_commit(imports);

        while self.applied < self.raft.commit {
            self.applied += 1;
            let index = self.applied;
            let Entry { term, command } = &self.raft.log[index as usize - 1];
            let mut answer = if command.is_empty() { Vec::new() } else { self.store.apply(index, command) };
            note(imports, Body::Apply { index, term: *term, command: hash(command), result: hash(&answer) });

            let Some(WaitingClient { client, operation, read_key }) = self.waiting.remove(&index) else { continue };
            if let Some(key) = read_key {
                note(imports, Body::Read { client, operation, mode: ReadMode::Index, index });
                answer = self.store.read(&key);
            }
            imports.reply(client, operation, &answer);
        }
    }
}

raftbox_abi::export_node!(Node);
