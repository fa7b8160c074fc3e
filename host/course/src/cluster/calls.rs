//! Pairs each request with its handlers and their replies, and describes them.
//!
//! A handler can run in another process than its call. So the pairs are found by the receiver and the content.

use super::{Cluster, Saved};
use crate::fields::{Meaning, Message, Shape};
use crate::journal::{Known, Told, Weight};
use crate::logs::Tip;
use crate::rules::{Level, STALE_TERM};
use crate::watcher::Key;
use raftbox_abi::note::Role;
use raftbox_abi::note::rpc::Rpc;
use raftbox_event::{Cause, Effect, Endpoint, MessageName, Micros, NodeId};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// The time for which a request can still reach a handler.
const LIFE: Micros = 15_000_000;

/// A function and a line in the student's sources.
pub(crate) type Place = Arc<str>;

/// The kind of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RpcKind {
    Vote,
    Append,
    Snapshot,
    /// A pre-vote, or a request that figure 2 does not have.
    Other,
    /// A new step of a leader that has crashed. The tester of 2025 connects its old ends again.
    Ghost,
}

/// A call, as the lab reports it.
pub(crate) struct ReportedCall<'a> {
    pub(crate) key: Key,
    pub(crate) to: NodeId,
    /// The boot of its sender.
    pub(crate) boot: u32,
    pub(crate) method: &'a str,
    pub(crate) place: Place,
    /// The place where the caller took the lock, if it holds it.
    pub(crate) lock: Option<Place>,
}

/// A request.
#[derive(Clone, Debug)]
pub(super) struct Request {
    pub(super) kind: RpcKind,
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    pub(super) term: u64,
    /// The entry before the new ones, as the leader's log has it.
    pub(super) prev: Tip,
    /// The last entry of the request, or of the candidate.
    pub(super) tip: Tip,
    pub(super) commit: u64,
    pub(super) place: Place,
    /// The last entry of its snapshot, if the fields of that are known.
    pub(super) snapshot: Option<Tip>,
    /// The step from which its snapshot comes.
    pub(super) origin: Option<Told>,
    has_bytes: bool,
    /// The field that its reply must have, and the level that remains without it.
    answer: Option<(Meaning, Level)>,
    pub(super) method: String,
    name: MessageName,
}

impl Request {
    /// Describes it, to follow the names of both servers.
    pub(super) fn text(&self, has_logs: bool) -> String {
        let Self { method, term, prev, tip, commit, .. } = self;
        let after = if prev.index == 0 { "from the start".into() } else { format!("after {prev}") };
        match (self.kind, tip.index - prev.index) {
            (RpcKind::Vote, _) if has_logs => format!("{method} in term {term}, {}", tip.as_last()),
            (RpcKind::Append, 0) if has_logs => format!("{method} in term {term}, nothing {after}, commit {commit}"),
            (RpcKind::Append, _) if has_logs => {
                format!("{method} in term {term}, up to {tip} {after}, commit {commit}")
            }
            (RpcKind::Snapshot, _) if let Some(last) = self.snapshot => {
                format!("{method} in term {term}, up to {last}")
            }
            (RpcKind::Other | RpcKind::Ghost, _) => method.clone(),
            _ => format!("{method} in term {term}"),
        }
    }

    /// Describes it in the words that the page knows.
    fn words(&self) -> String {
        let Self { term, prev, tip, commit, .. } = self;
        match self.kind {
            RpcKind::Vote => format!("vote term={term} last={}@{}", tip.index, tip.term),
            RpcKind::Append => {
                format!(
                    "append term={term} prev={}@{} entries={} commit={commit}",
                    prev.index,
                    prev.term,
                    tip.index - prev.index
                )
            }
            RpcKind::Snapshot if let Some(last) = self.snapshot => {
                format!("snapshot term={term} last={}@{}", last.index, last.term)
            }
            RpcKind::Snapshot => format!("snapshot term={term}"),
            RpcKind::Other | RpcKind::Ghost => self.method.clone(),
        }
    }

    fn reply_words(&self, term: u64, is_accepted: bool) -> String {
        match (self.kind, is_accepted) {
            (RpcKind::Vote, _) => format!("vote-reply term={term} {}", if is_accepted { "granted" } else { "refused" }),
            (RpcKind::Append, true) => format!("append-reply term={term} ok match={}", self.tip.index),
            (RpcKind::Append, false) => {
                format!("append-reply term={term} {}", if term > self.term { "stale" } else { "refused" })
            }
            (RpcKind::Snapshot, _) => format!("snapshot-reply term={term}"),
            (RpcKind::Other | RpcKind::Ghost, _) => format!("{}-reply", self.method),
        }
    }
}

/// A call that has not returned, or that a handler can still get.
pub(super) struct Pending {
    pub(super) request: Arc<Request>,
    pub(super) at: Micros,
    pub(super) boot: u32,
    pub(super) lock: Option<Place>,
    pub(super) has_returned: bool,
    print: u64,
    /// The number of its handlers so far.
    copies: u32,
    /// The first reply, and its term.
    reply: Option<(MessageName, u64)>,
}

/// A handler that runs.
#[derive(Debug)]
pub(super) struct Handler {
    pub(super) request: Arc<Request>,
    pub(super) at: Micros,
    pub(super) place: Place,
    /// The server's least term, the log that it must have, and its saved state, when the handler began.
    pub(super) least_term: Known<u64>,
    pub(super) kept: Known<Tip>,
    pub(super) saved: Saved,
    key: Key,
}

#[derive(Default)]
pub(super) struct Calls {
    pub(super) count: u64,
    pub(super) pending: BTreeMap<Key, Pending>,
    /// Their keys in order, and by receiver and content.
    order: VecDeque<Key>,
    by_content: BTreeMap<(NodeId, u64), VecDeque<Key>>,
    /// The number of messages on each link.
    sent: BTreeMap<(NodeId, NodeId), u64>,
    /// The type that handles vote requests, such as `Raft`.
    raft: Option<String>,
}

impl Calls {
    fn name(&mut self, from: NodeId, to: NodeId) -> MessageName {
        let n = *self.sent.entry((from, to)).and_modify(|count| *count += 1).or_default();
        MessageName { from: Endpoint::Node(from), to: Endpoint::Node(to), n }
    }

    /// Whether no handler has begun for a call, or for any with the same content.
    fn is_unhandled(&self, key: Key) -> bool {
        let same = self.pending.get(&key).and_then(|call| self.by_content.get(&(call.request.to, call.print)));
        same.is_some_and(|all| all.contains(&key) && all.iter().all(|key| self.pending[key].copies == 0))
    }

    fn add(&mut self, key: Key, call: Pending) {
        while let Some(old) = self.order.pop_front_if(|old| self.pending[old].at + LIFE < call.at) {
            let content = (self.pending[&old].request.to, self.pending[&old].print);
            if self.by_content.get_mut(&content).is_some_and(|all| all.pop_front().is_none() || all.is_empty()) {
                self.by_content.remove(&content);
            }
            // A call that never returns is a part of the diagnosis.
            if self.pending[&old].has_returned {
                self.pending.remove(&old);
            }
        }
        self.count += 1;
        self.order.push_back(key);
        self.by_content.entry((call.request.to, call.print)).or_default().push_back(key);
        self.pending.insert(key, call);
    }
}

fn kind_of(method: &str, shape: &Shape, message: &Message) -> RpcKind {
    let method = method.to_lowercase();
    let is = |words: &[&str]| words.iter().any(|word| method.contains(word));
    match () {
        () if is(&["prevote", "reply", "resp", "result"]) || message.get(Meaning::PreVote) == Some(1) => RpcKind::Other,
        () if is(&["vote"]) => RpcKind::Vote,
        () if shape.has(Meaning::PrevLogIndex) || is(&["append", "heartbeat"]) => RpcKind::Append,
        () if is(&["snapshot"]) => RpcKind::Snapshot,
        () if shape.has(Meaning::LastLogIndex) && !is(&["pre"]) => RpcKind::Vote,
        () => RpcKind::Other,
    }
}

/// Returns the last entry that a request with a snapshot names.
fn last_of_snapshot(message: &Message) -> Option<Tip> {
    let number = |own, other| u64::try_from(message.get(own).or(message.get(other))?).ok();
    let index = number(Meaning::SnapshotIndex, Meaning::LastLogIndex)?;
    Some(Tip { index, term: number(Meaning::SnapshotTerm, Meaning::LastLogTerm)? })
}

/// Returns the [answer](Request::answer) that a request needs. A heartbeat of its own needs none.
fn answer_to(kind: RpcKind, message: &Message) -> Option<(Meaning, Level)> {
    match kind {
        RpcKind::Vote => Some((Meaning::VoteGranted, Level::Terms)),
        RpcKind::Append if !message.entries.is_empty() || message.index(Meaning::PrevLogIndex) > 0 => {
            Some((Meaning::Success, Level::Votes))
        }
        _ => None,
    }
}

impl Cluster {
    fn send(&mut self, from: NodeId, message: MessageName, words: &dyn Fn() -> String) {
        let words = if self.journal.steps.is_some() { words() } else { String::new() };
        self.journal.effect(from, &Effect::Sent { message, operation: 0, bytes: words.as_bytes() });
    }

    /// A server calls another one.
    pub(crate) fn call(&mut self, from: NodeId, call: ReportedCall<'_>, shape: &Shape, message: &Message) {
        let (receiver, method) = call.method.rsplit_once('.').unwrap_or(("", call.method));
        let (kind, term) = (kind_of(method, shape, message), message.get(Meaning::Term).unwrap_or(0));
        if kind == RpcKind::Vote {
            self.calls.raft.get_or_insert_with(|| receiver.to_owned());
        }
        // A service has the same ends as its Raft, and can call the other services.
        if self.calls.raft.as_ref().is_some_and(|raft| raft != receiver) {
            if kind == RpcKind::Snapshot || message.has_bytes || shape.has(Meaning::Term) {
                self.misses_handler(call.method);
            }
            return;
        }
        self.demand_request(kind, shape);
        if kind == RpcKind::Vote && term <= 0 && self.logs.reigns.is_empty() {
            self.lower(Level::Nothing, "the first election is not for a term above 0");
        }
        if kind != RpcKind::Append && !message.entries.is_empty() {
            self.lower(Level::Votes, &format!("{method} has entries, but no known field for prev_log_index"));
        }
        if message.has_bytes && !message.entries.is_empty() {
            self.lower(Level::Votes, &format!("{method} has a snapshot, so the indexes of its entries are unknown"));
        }
        let mut request = Request {
            kind: if self.level == Level::Nothing { RpcKind::Other } else { kind },
            from,
            to: call.to,
            term: term.try_into().unwrap_or(0),
            prev: Tip::default(),
            tip: Tip::default(),
            commit: 0,
            place: call.place,
            origin: None,
            snapshot: last_of_snapshot(message).filter(|_| kind == RpcKind::Snapshot),
            has_bytes: message.has_bytes,
            answer: answer_to(kind, message),
            method: method.to_owned(),
            name: self.calls.name(from, call.to),
        };
        // A snapshot has only committed state, so any server can send one.
        let is_of_follower = request.kind == RpcKind::Snapshot && !self.has_won(from, request.term);
        match request.kind {
            _ if is_of_follower => {}
            _ if !self.is_alive(from, call.boot) => self.complete_late(&mut request, message),
            RpcKind::Vote => self.campaign(&mut request, message),
            RpcKind::Append => self.replicate(&mut request, message),
            RpcKind::Snapshot => self.lead(from, request.term, &request.place),
            RpcKind::Other | RpcKind::Ghost => {}
        }
        request.origin = self.send_snapshot(&request);
        self.server(from).called_at = Some(request.place.clone());
        if request.kind == RpcKind::Vote && self.is_alive(from, call.boot) {
            let last = (request.tip.index, request.tip.term);
            self.note_rpc(from, true, call.to, Rpc::RequestVote { term: request.term, last, is_pre_vote: false });
        }
        self.send(from, request.name, &|| request.words());
        if self.cut.contains(&(from, call.to)) {
            self.journal.cause(Cause::Lose { message: request.name, keep: false });
        }
        if !is_of_follower {
            self.calm.sent(self.journal.now, &request);
        }
        let (request, at, boot, print) = (request.into(), self.journal.now, call.boot, message.print);
        self.calls.add(
            call.key,
            Pending { request, at, boot, lock: call.lock, has_returned: false, print, copies: 0, reply: None },
        );
    }

    /// Returns the call that the handler with a name gets.
    fn call_for(&mut self, to: NodeId, name: &str, print: u64) -> Option<Key> {
        let Calls { pending, by_content, .. } = &self.calls;
        let same = || by_content.get(&(to, print)).into_iter().flatten().rev().map(|key| (*key, &pending[key]));
        // A pre-vote can have the same content as the vote request after it.
        let has_name = same().any(|(_, call)| call.request.method == name);
        let all = || same().filter(|(_, call)| !has_name || call.request.method == name);
        let (key, call) = all().find(|(_, call)| call.copies == 0 && !call.has_returned).or_else(|| all().next())?;
        if call.request.kind == RpcKind::Vote && all().any(|(_, other)| other.request.from != call.request.from) {
            self.lower(Level::Terms, "the vote requests of two candidates have the same exported fields");
        }
        Some(key)
    }

    /// A handler begins, which has a name and a place. `lock` is the place where the server's lock was taken, if it is held.
    pub(crate) fn handle(
        &mut self,
        id: NodeId,
        number: u64,
        (name, place): (&str, Place),
        lock: Option<Place>,
        message: &Message,
        saved: Saved,
    ) {
        let Some((key, call)) =
            self.call_for(id, name, message.print).and_then(|key| Some((key, self.calls.pending.get_mut(&key)?)))
        else {
            return self.lower(Level::Nothing, "a handler got a request that no server has sent");
        };
        call.copies += 1;
        let (request, copy, at) = (Arc::clone(&call.request), call.copies - 1, self.journal.now);
        self.journal.cause(Cause::Deliver { message: request.name, copy, keep: false, alterations: Vec::new() });
        if request.kind == RpcKind::Ghost {
            return self.lower(
                Level::Nothing,
                "a server went on as a leader after its crash; its loops must end when killed() is true",
            );
        } else if request.kind == RpcKind::Vote {
            self.server(id).before_vote.entry((request.term, request.from)).or_insert(saved);
        } else {
            self.offer(&request, request.has_bytes || request.kind == RpcKind::Snapshot, saved);
        }
        let server = self.server(id);
        let (least_term, kept) = (server.least_term.clone(), server.kept.clone());
        (server.locked_at, server.has_saved) = (lock, server.has_saved || saved.size > 0);
        if server.is_up {
            server.handlers.insert(number, Handler { request, at, place, least_term, kept, saved, key });
        }
    }

    /// A handler returns.
    pub(crate) fn reply(&mut self, id: NodeId, number: u64, shape: &Shape, message: &Message, saved: Saved) {
        let Some(handler) = self.server(id).handlers.remove(&number) else { return };
        let Request { kind, from, term, .. } = *handler.request;
        let (meaning, words) = match kind {
            RpcKind::Vote => (Meaning::VoteGranted, ["denied", "granted"]),
            _ => (Meaning::Success, ["rejected", "accepted"]),
        };
        let has_answer = matches!(kind, RpcKind::Vote | RpcKind::Append) && shape.has(meaning);
        if let Some((meaning, level)) = handler.request.answer {
            self.demand(shape, level, &[meaning]);
        }
        let is_accepted = has_answer && message.get(meaning) == Some(1);
        let own = message.get(Meaning::Term).and_then(|own| u64::try_from(own).ok()).filter(|_| kind != RpcKind::Other);
        let answer = if has_answer { words[usize::from(is_accepted)] } else { "answered" };
        let answer = own.filter(|own| *own > term).map_or(answer.to_owned(), |own| format!("{answer} with term {own}"));
        let is_routine = kind == RpcKind::Append && is_accepted && handler.request.tip == handler.request.prev;
        let text = format!("S{from} → S{id} {}: {answer}", handler.request.text(self.level == Level::Logs));
        let told = self.journal.tell(if is_routine { Weight::Routine } else { Weight::Rpc }, [from, id], &text);
        if let Some(own) = own.filter(|own| *own > self.get(id).term) {
            self.show(
                id,
                Role::Follower,
                own,
                if kind != RpcKind::Vote && own == term && self.has_won(from, term) { from } else { 0 },
            );
        }
        let Known { value: least, evidence } = &handler.least_term;
        if is_accepted && term < *least {
            let broken = format!("S{id} accepts a request of term {term}, but has been in term {least}");
            self.fail(STALE_TERM, id, &handler.place, broken, std::slice::from_ref(evidence));
        }
        if is_accepted {
            self.been_in(id, term, true, &told);
        }
        match (kind, is_accepted) {
            (RpcKind::Vote, true) => self.grant(&handler, saved, told.at(&handler.place)),
            (RpcKind::Append, true) => self.acknowledge(&handler, message.hint, saved, told),
            (RpcKind::Append, false) if own == Some(term) => self.reject(&handler),
            (RpcKind::Snapshot, _) => self.installed(&handler, saved, told),
            _ => {}
        }
        self.calm.answered(self.journal.now, &handler.request, is_accepted, own.is_none_or(|own| own <= term));
        let (name, own) = (self.calls.name(id, from), own.unwrap_or(term));
        if kind == RpcKind::Vote && has_answer && id != from {
            // The candidate knows for which term it has asked, whatever the reply says.
            let term = if is_accepted { term } else { own };
            self.note_rpc(id, true, from, Rpc::Vote { term, is_granted: is_accepted, is_pre_vote: false });
            self.consult(id, &handler.place, &[]);
        }
        self.send(id, name, &|| handler.request.reply_words(own, is_accepted));
        match self.calls.pending.get_mut(&handler.key).filter(|call| call.reply.is_none() && !call.has_returned) {
            Some(call) => call.reply = Some((name, own)),
            None => self.journal.cause(Cause::Lose { message: name, keep: false }),
        }
    }

    /// A call returns, also one of a server that has crashed.
    pub(crate) fn returned(&mut self, key: Key, has_reply: bool) {
        let Some(call) = self.calls.pending.get_mut(&key) else { return };
        call.has_returned = true;
        let (request, reply, is_lost, boot) = (Arc::clone(&call.request), call.reply, call.copies == 0, call.boot);
        if let Some(lock) = &call.lock {
            self.calm.held(self.journal.now - call.at, &request, lock);
        }
        if has_reply && is_lost && self.calls.is_unhandled(key) {
            self.misses_handler(&request.method);
        }
        match reply {
            Some((message, term)) if has_reply && self.is_alive(request.from, boot) => {
                self.journal.cause(Cause::Deliver { message, copy: 0, keep: false, alterations: Vec::new() });
                if term > self.get(request.from).term {
                    self.show(request.from, Role::Follower, term, 0);
                }
            }
            Some((message, _)) => self.journal.cause(Cause::Lose { message, keep: false }),
            None if is_lost && !self.cut.contains(&(request.from, request.to)) => {
                self.journal.cause(Cause::Lose { message: request.name, keep: false });
            }
            None => {}
        }
    }
}
