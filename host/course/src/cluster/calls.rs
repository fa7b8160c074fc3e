//! The four steps of an RPC: the call begins, a handler begins, the handler replies, and the call returns.
//!
//! Each step adds its events to the journal. `elections`, `replication` and `snapshots` judge the content.

use super::LabCluster;
use super::rpcs::{PendingCall, PersistedState, ReportedCall, ReportedHandler, RpcKind, RpcRequest, RunningHandler};
use crate::fields::{LabMessage, LabShape, Meaning};
use crate::journal::{JournalLine, LineKind, Proven};
use crate::logs::Tip;
use crate::record::RecordKey;
use crate::rules::{Level, STALE_TERM};
use raftbox_abi::note::Role;
use raftbox_abi::note::rpc::Rpc;
use raftbox_event::{Cause, Effect, MessageName, NodeId};
use std::sync::Arc;

/// The fields of a reply.
struct RpcReply {
    /// `voteGranted` or `success`, if it has that field.
    flag: Option<bool>,
    term: Option<u64>,
}

impl RpcReply {
    fn read(kind: RpcKind, shape: &LabShape, message: &LabMessage) -> Self {
        let flag = |meaning| shape.has(meaning).then(|| message.get(meaning) == Some(1));
        let term = message.get(Meaning::Term).and_then(|term| u64::try_from(term).ok());
        match kind {
            RpcKind::Vote => Self { flag: flag(Meaning::VoteGranted), term },
            RpcKind::Append => Self { flag: flag(Meaning::Success), term },
            RpcKind::Snapshot | RpcKind::AfterCrash => Self { flag: None, term },
            // The term of an unknown RPC need not be the server's.
            RpcKind::Other => Self { flag: None, term: None },
        }
    }
}

/// Returns the last entry of the snapshot in a request. Some Rafts give its fields the names of a vote request.
fn last_of_snapshot(message: &LabMessage) -> Option<Tip> {
    let number = |usual, other| u64::try_from(message.get(usual).or(message.get(other))?).ok();
    let index = number(Meaning::SnapshotIndex, Meaning::LastLogIndex)?;
    Some(Tip { index, term: number(Meaning::SnapshotTerm, Meaning::LastLogTerm)? })
}

fn needed_flag(kind: RpcKind, message: &LabMessage) -> Option<Meaning> {
    match kind {
        RpcKind::Vote => Some(Meaning::VoteGranted),
        RpcKind::Append if !message.entries.is_empty() || message.unsigned(Meaning::PrevLogIndex) > 0 => {
            Some(Meaning::Success)
        }
        _ => None,
    }
}

impl LabCluster {
    /// Adds the event of a sent message. Only a recording needs its text.
    fn send(&mut self, from: NodeId, message: MessageName, text: impl FnOnce() -> String) {
        let text = if self.journal.steps.is_some() { text() } else { String::new() };
        self.journal.effect(from, &Effect::Sent { message, operation: 0, bytes: text.as_bytes() });
    }

    fn deliver(&mut self, message: MessageName, copy: u32) {
        self.journal.cause(Cause::Deliver { message, copy, keep: false, alterations: Vec::new() });
    }

    fn lose(&mut self, message: MessageName) {
        self.journal.cause(Cause::Lose { message, keep: false });
    }

    /// A server calls another one.
    pub(crate) fn call(&mut self, from: NodeId, call: ReportedCall<'_>, shape: &LabShape, message: &LabMessage) {
        let (receiver_type, method) = call.method.rsplit_once('.').unwrap_or(("", call.method));
        let kind = RpcKind::of(method, shape, message);
        if kind == RpcKind::Vote {
            self.calls.raft_type.get_or_insert_with(|| receiver_type.to_owned());
        }
        // A service has the same ends as its Raft, and can call the other services.
        if self.calls.raft_type.as_ref().is_some_and(|raft| raft != receiver_type) {
            if kind == RpcKind::Snapshot || message.has_bytes || shape.has(Meaning::Term) {
                self.misses_handler(call.method);
            }
            return;
        }
        self.require_request(kind, method, shape, message);
        let mut request = RpcRequest {
            kind: if self.level == Level::Nothing { RpcKind::Other } else { kind },
            method: method.to_owned(),
            place: call.place,
            name: self.calls.next_name(from, call.to),
            from,
            to: call.to,
            term: message.unsigned(Meaning::Term),
            prev: Tip::default(),
            tip: Tip::default(),
            commit: 0,
            has_bytes: message.has_bytes,
            snapshot: if kind == RpcKind::Snapshot { last_of_snapshot(message) } else { None },
            snapshot_origin: None,
            needed_flag: needed_flag(kind, message),
        };
        let is_alive = self.is_alive(from, call.boot);
        // A snapshot has only committed state, so any server can send one.
        let is_snapshot_of_follower = request.kind == RpcKind::Snapshot && !self.has_won(from, request.term);
        match request.kind {
            RpcKind::Snapshot if is_snapshot_of_follower => {}
            _ if !is_alive => self.read_request_after_crash(&mut request, message),
            RpcKind::Vote => self.campaign(&mut request, message),
            RpcKind::Append => self.replicate(&mut request, message),
            RpcKind::Snapshot => self.lead(from, request.term, &request.place),
            RpcKind::Other | RpcKind::AfterCrash => {}
        }
        request.snapshot_origin = self.send_snapshot(&request);
        self.server_mut(from).last_call_place = Some(request.place.clone());
        if request.kind == RpcKind::Vote && is_alive {
            let last = (request.tip.index, request.tip.term);
            self.journal.note_sent(from, call.to, Rpc::RequestVote { term: request.term, last, is_pre_vote: false });
        }
        self.send(from, request.name, || request.page_text());
        if self.cut.contains(&(from, call.to)) {
            self.lose(request.name);
        }
        if !is_snapshot_of_follower {
            self.progress.request_sent(self.journal.now, &request);
        }
        let pending = PendingCall {
            request: request.into(),
            at: self.journal.now,
            boot: call.boot,
            lock: call.lock,
            has_returned: false,
            content_hash: message.content_hash,
            deliveries: 0,
            reply: None,
        };
        self.calls.add(call.key, pending);
    }

    /// Returns the call that a handler has got: the newest one that still waits, or else the newest one, of which this is a duplicate.
    fn find_call(&mut self, to: NodeId, method: &str, content_hash: u64) -> Option<RecordKey> {
        let calls = self.calls.matching(to, method, content_hash);
        let newest = calls.first()?;
        let &(key, call) = calls.iter().find(|(_, call)| call.deliveries == 0 && !call.has_returned).unwrap_or(newest);
        if call.request.kind == RpcKind::Vote && calls.iter().any(|(_, other)| other.request.from != call.request.from)
        {
            self.lower_level(Level::Terms, "the vote requests of two candidates have the same exported fields");
        }
        Some(key)
    }

    /// A handler begins.
    pub(crate) fn handle(
        &mut self,
        id: NodeId,
        handler: ReportedHandler<'_>,
        message: &LabMessage,
        saved: PersistedState,
    ) {
        let Some(key) = self.find_call(id, handler.method, message.content_hash) else {
            return self.lower_level(Level::Nothing, "a handler got a request that no server has sent");
        };
        let call = self.calls.pending.get_mut(&key).expect("`find_call` returns a pending call");
        let (request, copy) = (Arc::clone(&call.request), call.deliveries);
        call.deliveries += 1;
        self.deliver(request.name, copy);
        match request.kind {
            RpcKind::AfterCrash => {
                let why = "a server went on as a leader after its crash; its loops must end when killed() is true";
                return self.lower_level(Level::Nothing, why);
            }
            RpcKind::Vote => {
                self.server_mut(id).saved_before_vote.entry((request.term, request.from)).or_insert(saved);
            }
            _ => self.request_arrives(&request, saved),
        }
        let at = self.journal.now;
        let server = self.server_mut(id);
        server.locked_at = handler.lock;
        server.has_saved |= saved.size > 0;
        if server.is_up {
            let (least_term, acknowledged) = (server.least_term.clone(), server.acknowledged.clone());
            let running =
                RunningHandler { call: key, request, at, place: handler.place, least_term, acknowledged, saved };
            server.handlers.insert(handler.number, running);
        }
    }

    /// A handler returns.
    pub(crate) fn reply(
        &mut self,
        id: NodeId,
        number: u64,
        shape: &LabShape,
        message: &LabMessage,
        saved: PersistedState,
    ) {
        let Some(handler) = self.server_mut(id).handlers.remove(&number) else { return };
        let RpcRequest { kind, from, term, needed_flag, .. } = *handler.request;
        if let Some(flag) = needed_flag {
            let without_flag = if flag == Meaning::VoteGranted { Level::Terms } else { Level::Votes };
            self.require_fields(shape, without_flag, &[flag]);
        }
        let reply = RpcReply::read(kind, shape, message);
        let is_accepted = reply.flag == Some(true);
        let line = self.add_rpc_line(&handler.request, &reply);
        if let Some(new_term) = reply.term
            && new_term > self.server(id).term
        {
            let is_from_leader = kind != RpcKind::Vote && new_term == term && self.has_won(from, term);
            self.note_role(id, Role::Follower, new_term, if is_from_leader { from } else { 0 });
        }
        if is_accepted {
            let Proven { value: least, proof } = &handler.least_term;
            if term < *least {
                let broken = format!("S{id} accepts a request of term {term}, but has been in term {least}");
                self.fail(STALE_TERM, id, &handler.place, broken, proof.as_slice());
            }
            self.server_mut(id).accepted_in_term(term, &line);
        }
        match kind {
            RpcKind::Vote if is_accepted => self.grant(&handler, saved, line.at(&handler.place)),
            RpcKind::Append if is_accepted => self.acknowledge(&handler, message, saved, line),
            RpcKind::Append if reply.term == Some(term) => self.reject(&handler),
            RpcKind::Snapshot => self.installed(&handler, saved, line),
            _ => {}
        }
        let reply_term = reply.term.unwrap_or(term);
        self.progress.request_answered(self.journal.now, &handler.request, is_accepted, reply_term);
        if kind == RpcKind::Vote && reply.flag.is_some() && id != from {
            // The candidate knows for which term it has asked, whatever the reply says.
            let term = if is_accepted { term } else { reply_term };
            self.journal.note_sent(id, from, Rpc::Vote { term, is_granted: is_accepted, is_pre_vote: false });
            self.ask_judge(id, &handler.place, &[]);
        }
        let name = self.calls.next_name(id, from);
        self.send(id, name, || handler.request.page_text_of_reply(reply_term, is_accepted));
        // A caller gets only the first reply, and only while it waits.
        match self.calls.pending.get_mut(&handler.call) {
            Some(call) if call.reply.is_none() && !call.has_returned => call.reply = Some((name, reply_term)),
            _ => self.lose(name),
        }
    }

    /// Adds the line about a request and its reply.
    fn add_rpc_line(&mut self, request: &RpcRequest, reply: &RpcReply) -> JournalLine {
        let answer = match (request.kind, reply.flag) {
            (_, None) => "answered",
            (RpcKind::Vote, Some(true)) => "granted",
            (RpcKind::Vote, Some(false)) => "denied",
            (_, Some(true)) => "accepted",
            (_, Some(false)) => "rejected",
        };
        let newer_term = match reply.term {
            Some(term) if term > request.term => format!(" with term {term}"),
            _ => String::new(),
        };
        let RpcRequest { from, to, .. } = *request;
        let text = format!("S{from} → S{to} {}: {answer}{newer_term}", request.text(self.level == Level::Logs));
        let is_heartbeat = request.kind == RpcKind::Append && request.tip == request.prev;
        let kind = if is_heartbeat && reply.flag == Some(true) { LineKind::Routine } else { LineKind::Step };
        let line = self.journal.add_line_at(self.journal.present(), kind, Some(to), &text);
        line.sender = Some(from);
        line.clone()
    }

    /// A call returns, also one of a server that has crashed. `has_reply` is the result of the lab's `Call`.
    pub(crate) fn returned(&mut self, key: RecordKey, has_reply: bool) {
        let Some(call) = self.calls.pending.get_mut(&key) else { return };
        call.has_returned = true;
        let PendingCall { at, boot, deliveries, reply, .. } = *call;
        let request = Arc::clone(&call.request);
        if let Some(lock) = &call.lock {
            self.progress.lock_held(self.journal.now - at, &request, lock);
        }
        if has_reply && self.calls.is_unhandled(key) {
            self.misses_handler(&request.method);
        }
        match reply {
            Some((message, term)) if has_reply && self.is_alive(request.from, boot) => {
                self.deliver(message, 0);
                if term > self.server(request.from).term {
                    self.note_role(request.from, Role::Follower, term, 0);
                }
            }
            Some((message, _)) => self.lose(message),
            // On a cut link, `call` has dropped the request already.
            None if deliveries == 0 && !self.cut.contains(&(request.from, request.to)) => self.lose(request.name),
            None => {}
        }
    }
}
