//! The RPCs of a student's Raft (a *lab*): what a request says, how to describe it, and which calls are on their way.
//!
//! `calls.rs` fills these types as the test runs. A handler can run in another process than its call, and a request can
//! arrive twice. So a handler finds its call by the receiver and by a hash of the content.
//!
//! A [`Tip`] is the index and the term of an entry. A `place` is a line in the student's code. A [`LabShape`] says
//! which fields of figure 2 a message type has, and a [`LabMessage`] has their values.

use crate::fields::{LabMessage, LabShape, Meaning};
use crate::journal::{JournalLine, Proven};
use crate::logs::Tip;
use crate::record::{RecordKey, SourcePlace};
use raftbox_event::{Endpoint, MessageName, Micros, NodeId};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// The time for which a request can still reach a handler.
const REQUEST_LIFETIME: Micros = 15_000_000;

/// The size and the hash of the bytes in a server's persister.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct PersistedState {
    pub(super) size: usize,
    hash: u64,
}

impl PersistedState {
    pub(crate) fn of(bytes: &[u8]) -> Self {
        Self { size: bytes.len(), hash: xxh3_64(bytes) }
    }
}

/// A call, as the lab reports it.
pub(crate) struct ReportedCall<'a> {
    pub(crate) key: RecordKey,
    pub(crate) to: NodeId,
    /// The boot of its sender.
    pub(crate) boot: u32,
    /// Its type and method, such as `Raft.RequestVote`.
    pub(crate) method: &'a str,
    pub(crate) place: SourcePlace,
    /// The place where the caller took the lock, if it holds it.
    pub(crate) lock: Option<SourcePlace>,
}

/// The start of a handler, as the lab reports it.
pub(crate) struct ReportedHandler<'a> {
    pub(crate) number: u64,
    /// Its name, such as `RequestVote`.
    pub(crate) method: &'a str,
    pub(crate) place: SourcePlace,
    /// The place where the server's lock was taken, if it is held.
    pub(crate) lock: Option<SourcePlace>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RpcKind {
    Vote,
    Append,
    Snapshot,
    /// A pre-vote, or a request that figure 2 does not have.
    Other,
    /// A request that shows a new step of a leader that has crashed. Its goroutines go on running, and the course's
    /// tester of 2025 enables its old connections again.
    AfterCrash,
}

impl RpcKind {
    /// Recognises a request by the name of its method, or else by its fields.
    pub(super) fn of(method: &str, shape: &LabShape, message: &LabMessage) -> Self {
        let method = method.to_lowercase();
        let name_has = |words: &[&str]| words.iter().any(|word| method.contains(word));
        // Some Rafts send their replies as calls of their own.
        if name_has(&["prevote", "reply", "resp", "result"]) || message.get(Meaning::PreVote) == Some(1) {
            Self::Other
        } else if name_has(&["vote"]) {
            Self::Vote
        } else if shape.has(Meaning::PrevLogIndex) || name_has(&["append", "heartbeat"]) {
            Self::Append
        } else if name_has(&["snapshot"]) {
            Self::Snapshot
        } else if shape.has(Meaning::LastLogIndex) && !name_has(&["pre"]) {
            Self::Vote
        } else {
            Self::Other
        }
    }
}

/// A request, with the paper's numbers for its entries.
#[derive(Clone, Debug)]
pub(super) struct RpcRequest {
    pub(super) kind: RpcKind,
    pub(super) method: String,
    pub(super) place: SourcePlace,
    /// Its name in the events.
    pub(super) name: MessageName,
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    pub(super) term: u64,
    /// The entry before the new ones, as the leader's log has it.
    pub(super) prev: Tip,
    /// The last entry of the request, or of the candidate.
    pub(super) tip: Tip,
    pub(super) commit: u64,
    /// Whether it has bytes, which can be a snapshot.
    pub(super) has_bytes: bool,
    /// The last entry of its snapshot, if the fields of that are known.
    pub(super) snapshot: Option<Tip>,
    /// The step from which its snapshot comes.
    pub(super) snapshot_origin: Option<JournalLine>,
    /// The flag that its reply must have. A heartbeat without indexes needs none.
    pub(super) needed_flag: Option<Meaning>,
}

impl RpcRequest {
    /// Describes it for the student, as in "S1 → S2 `AppendEntries` in term 3, ...". Without `has_logs`, its indexes
    /// are unknown.
    pub(super) fn text(&self, has_logs: bool) -> String {
        let Self { method, term, prev, tip, commit, .. } = self;
        let after = if prev.index == 0 { "from the start".into() } else { format!("after {prev}") };
        let details = match self.kind {
            RpcKind::Other | RpcKind::AfterCrash => return method.clone(),
            RpcKind::Vote if has_logs => format!(", {}", tip.as_last()),
            RpcKind::Append if has_logs && tip.index == prev.index => format!(", nothing {after}, commit {commit}"),
            RpcKind::Append if has_logs => format!(", up to {tip} {after}, commit {commit}"),
            RpcKind::Snapshot if let Some(last) = self.snapshot => format!(", up to {last}"),
            _ => String::new(),
        };
        format!("{method} in term {term}{details}")
    }

    /// Describes it as raftbox's own Raft node describes its messages, so that the web page can draw it.
    pub(super) fn page_text(&self) -> String {
        let Self { term, prev, tip, commit, .. } = self;
        match self.kind {
            RpcKind::Vote => format!("vote term={term} last={}@{}", tip.index, tip.term),
            RpcKind::Append => {
                let entries = tip.index - prev.index;
                format!("append term={term} prev={}@{} entries={entries} commit={commit}", prev.index, prev.term)
            }
            RpcKind::Snapshot if let Some(last) = self.snapshot => {
                format!("snapshot term={term} last={}@{}", last.index, last.term)
            }
            RpcKind::Snapshot => format!("snapshot term={term}"),
            RpcKind::Other | RpcKind::AfterCrash => self.method.clone(),
        }
    }

    /// Describes its reply for the web page. `term` is the term in that reply.
    pub(super) fn page_text_of_reply(&self, term: u64, is_accepted: bool) -> String {
        match self.kind {
            RpcKind::Vote => format!("vote-reply term={term} {}", if is_accepted { "granted" } else { "refused" }),
            RpcKind::Append if is_accepted => format!("append-reply term={term} ok match={}", self.tip.index),
            RpcKind::Append if term > self.term => format!("append-reply term={term} stale"),
            RpcKind::Append => format!("append-reply term={term} refused"),
            RpcKind::Snapshot => format!("snapshot-reply term={term}"),
            RpcKind::Other | RpcKind::AfterCrash => format!("{}-reply", self.method),
        }
    }
}

/// A call that has not returned, or that a handler can still get.
pub(super) struct PendingCall {
    pub(super) request: Arc<RpcRequest>,
    pub(super) at: Micros,
    pub(super) boot: u32,
    pub(super) lock: Option<SourcePlace>,
    pub(super) has_returned: bool,
    pub(super) content_hash: u64,
    /// The number of handlers that have got it.
    pub(super) deliveries: u32,
    /// The first reply, and its term.
    pub(super) reply: Option<(MessageName, u64)>,
}

/// A handler that has not returned.
#[derive(Debug)]
pub(super) struct RunningHandler {
    pub(super) call: RecordKey,
    pub(super) request: Arc<RpcRequest>,
    pub(super) at: Micros,
    pub(super) place: SourcePlace,
    // The handler can take the lock at any later time. So the next three fields keep the state from its start.
    /// The lowest term that the server can have had.
    pub(super) least_term: Proven<u64>,
    pub(super) acknowledged: Proven<Tip>,
    pub(super) saved: PersistedState,
}

/// The calls of one cluster.
#[derive(Default)]
pub(super) struct RpcCalls {
    /// The number of all calls so far.
    pub(super) count: u64,
    pub(super) pending: BTreeMap<RecordKey, PendingCall>,
    /// The calls that a handler can still get, the oldest first.
    by_age: VecDeque<RecordKey>,
    /// The same calls, by receiver and content hash.
    by_content: BTreeMap<(NodeId, u64), VecDeque<RecordKey>>,
    /// The number of the last message on each link.
    sent: BTreeMap<(NodeId, NodeId), u64>,
    /// The Go type that handles vote requests, such as `Raft`.
    pub(super) raft_type: Option<String>,
}

impl RpcCalls {
    /// Returns the name of the next message on a link.
    pub(super) fn next_name(&mut self, from: NodeId, to: NodeId) -> MessageName {
        let n = *self.sent.entry((from, to)).and_modify(|count| *count += 1).or_default();
        MessageName { from: Endpoint::Node(from), to: Endpoint::Node(to), n }
    }

    pub(super) fn add(&mut self, key: RecordKey, call: PendingCall) {
        self.expire(call.at);
        self.count += 1;
        self.by_age.push_back(key);
        self.by_content.entry((call.request.to, call.content_hash)).or_default().push_back(key);
        self.pending.insert(key, call);
    }

    /// Forgets the calls that are too old to reach a handler.
    fn expire(&mut self, now: Micros) {
        while let Some(key) = self.by_age.pop_front_if(|key| self.pending[key].at + REQUEST_LIFETIME < now) {
            let call = &self.pending[&key];
            let content = (call.request.to, call.content_hash);
            if let Some(same) = self.by_content.get_mut(&content) {
                same.pop_front();
                if same.is_empty() {
                    self.by_content.remove(&content);
                }
            }
            // A call that never returns is a part of the diagnosis.
            if call.has_returned {
                self.pending.remove(&key);
            }
        }
    }

    /// Returns the calls that a handler with this name and content can have got, the newest first.
    pub(super) fn matching(&self, to: NodeId, method: &str, content_hash: u64) -> Vec<(RecordKey, &PendingCall)> {
        let Some(keys) = self.by_content.get(&(to, content_hash)) else { return Vec::new() };
        let mut calls = Vec::from_iter(keys.iter().rev().map(|key| (*key, &self.pending[key])));
        // A pre-vote can have the same content as the vote request after it.
        if calls.iter().any(|(_, call)| call.request.method == method) {
            calls.retain(|(_, call)| call.request.method == method);
        }
        calls
    }

    /// Whether no handler has begun for a call, or for any with the same content.
    pub(super) fn is_unhandled(&self, key: RecordKey) -> bool {
        let Some(call) = self.pending.get(&key) else { return false };
        let Some(same) = self.by_content.get(&(call.request.to, call.content_hash)) else { return false };
        same.contains(&key) && same.iter().all(|key| self.pending[key].deliveries == 0)
    }
}
