//! The four steps of an RPC: the call begins, a handler begins, the handler replies, and the call returns.
//!
//! The *watcher* reads these steps from the test of a *lab*, a student's Raft, and calls one method for each:
//!
//! | method | runs for | event in the journal |
//! |---|---|---|
//! | `on_call` | the caller | the request is sent |
//! | `on_handler_start` | the receiver | the request is delivered |
//! | `on_reply` | the receiver | the reply is sent |
//! | `on_return` | the caller | the reply is delivered, or a message was lost |
//!
//! The network can drop, delay or duplicate a request. So a call can have no handler or several, even after it has
//! returned. This file matches them up. `elections`, `replication` and `snapshots` judge the content.
//!
//! Students define their own message types. A [`LabShape`] says which fields of figure 2 a type has, and a
//! [`LabMessage`] has their values. If the watcher cannot follow a lab, it lowers its [`Level`], which switches rules
//! off. The journal also gets *notes* for raftbox's *judge* of Raft, and *lines* of text for the student. `saved` is
//! always the state in a server's persister, and a `place` is in the student's code.

use super::rpcs::{PendingCall, PersistedState, ReportedCall, ReportedHandler, RpcKind, RpcRequest, RunningHandler};
use super::{LabCluster, NO_SERVER};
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
    fn is_accepted(&self) -> bool {
        self.flag == Some(true)
    }

    /// Reads the reply to a request of this kind.
    fn read(kind: RpcKind, shape: &LabShape, message: &LabMessage) -> Self {
        let flag = |meaning| if shape.has(meaning) { Some(message.get(meaning) == Some(1)) } else { None };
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
    let index = message.get(Meaning::SnapshotIndex).or(message.get(Meaning::LastLogIndex))?;
    let term = message.get(Meaning::SnapshotTerm).or(message.get(Meaning::LastLogTerm))?;
    Some(Tip { index: index.try_into().ok()?, term: term.try_into().ok()? })
}

/// Returns the flag that the reply to a request must have. A heartbeat without indexes needs none.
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
    fn add_sent_event(&mut self, from: NodeId, message: MessageName, text: impl FnOnce() -> String) {
        let text = if self.journal.is_recording() { text() } else { String::new() };
        self.journal.add_effect(from, &Effect::Sent { message, operation: 0, bytes: text.as_bytes() });
    }

    fn add_delivery_event(&mut self, message: MessageName, copy: u32) {
        self.journal.add_cause(Cause::Deliver { message, copy, keep: false, alterations: Vec::new() });
    }

    fn add_loss_event(&mut self, message: MessageName) {
        self.journal.add_cause(Cause::Lose { message, keep: false });
    }

    /// A server calls another one.
    pub(crate) fn on_call(&mut self, from: NodeId, call: ReportedCall<'_>, shape: &LabShape, message: &LabMessage) {
        let (receiver_type, method) = call.method.rsplit_once('.').unwrap_or(("", call.method));
        let kind = RpcKind::of(method, shape, message);

        // A service shares the connections of its Raft, and can call the other services. Skip such calls: Raft is the
        // Go type that got the first vote request. But if one can change a Raft, the watcher misses a step.
        if kind == RpcKind::Vote {
            self.calls.raft_type.get_or_insert_with(|| receiver_type.to_owned());
        }
        if self.calls.raft_type.as_ref().is_some_and(|raft| raft != receiver_type) {
            if kind == RpcKind::Snapshot || message.has_bytes || shape.has(Meaning::Term) {
                self.give_up_on_unseen_handler(call.method);
            }
            return;
        }

        // Switch off the rules whose fields the request lacks.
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

        // Judge the content. That also fills in the request's `prev`, `tip` and `commit`.
        let is_alive = self.is_alive(from, call.boot);
        // A snapshot has only committed state, so any server can send one.
        let is_snapshot_of_follower = request.kind == RpcKind::Snapshot && !self.has_won(from, request.term);
        match request.kind {
            RpcKind::Snapshot if is_snapshot_of_follower => {}
            _ if !is_alive => self.read_request_after_crash(&mut request, message),
            RpcKind::Vote => self.on_vote_request_sent(&mut request, message),
            RpcKind::Append => self.on_append_sent(&mut request, message),
            RpcKind::Snapshot => self.check_leadership(from, request.term, &request.place),
            RpcKind::Other | RpcKind::AfterCrash => {}
        }
        request.snapshot_origin = self.send_snapshot(&request);
        self.server_mut(from).last_call_place = Some(request.place.clone());

        // Put the request on the network.
        if request.kind == RpcKind::Vote && is_alive {
            let last = (request.tip.index, request.tip.term);
            self.journal.note_sent(from, call.to, Rpc::RequestVote { term: request.term, last, is_pre_vote: false });
        }
        self.add_sent_event(from, request.name, || request.page_text());
        if self.cut_links.contains(&(from, call.to)) {
            self.add_loss_event(request.name);
        }
        if !is_snapshot_of_follower {
            self.progress.request_sent(self.journal.now, &request);
        }

        // Keep the call for its handlers and its return.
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

    /// Returns the call that a handler has got. A request has no ID, so only its content identifies it.
    ///
    /// Among equal calls, it is the newest one that still waits for a handler. If none waits, the handler has got a
    /// duplicate of the newest one.
    fn find_call(&mut self, to: NodeId, method: &str, content_hash: u64) -> Option<RecordKey> {
        let calls = self.calls.matching(to, method, content_hash);
        let newest = calls.first()?;
        let waiting = calls.iter().find(|(_, call)| call.deliveries == 0 && !call.has_returned);
        let &(key, call) = waiting.unwrap_or(newest);

        // The watcher cannot count a vote if it does not know which candidate gets it.
        let has_several_senders = calls.iter().any(|(_, other)| other.request.from != call.request.from);
        if call.request.kind == RpcKind::Vote && has_several_senders {
            self.lower_level(Level::Terms, "the vote requests of two candidates have the same exported fields");
        }
        Some(key)
    }

    /// A handler begins.
    pub(crate) fn on_handler_start(
        &mut self,
        id: NodeId,
        handler: ReportedHandler<'_>,
        message: &LabMessage,
        saved: PersistedState,
    ) {
        let Some(key) = self.find_call(id, handler.method, message.content_hash) else {
            self.lower_level(Level::Nothing, "a handler got a request that no server has sent");
            return;
        };
        let call = self.calls.pending.get_mut(&key).expect("`find_call` returns a pending call");
        let request = Arc::clone(&call.request);
        let copy = call.deliveries;
        call.deliveries += 1;
        self.add_delivery_event(request.name, copy);

        // From now on, the request can change the server at any time.
        match request.kind {
            RpcKind::AfterCrash => {
                let why = "a server went on as a leader after its crash; its loops must end when killed() is true";
                self.lower_level(Level::Nothing, why);
                return;
            }
            RpcKind::Vote => {
                // If the server grants this vote, its saved state must differ from this one.
                self.server_mut(id).saved_before_vote.entry((request.term, request.from)).or_insert(saved);
            }
            _ => self.on_request_arrival(&request, saved),
        }

        let at = self.journal.now;
        let server = self.server_mut(id);
        server.locked_at = handler.lock;
        server.has_saved |= saved.size > 0;

        // The handler can take the lock at any later time.
        // So its reply is judged by what is known about the server now.
        if server.is_up {
            let least_term = server.least_term.clone();
            let acknowledged = server.acknowledged.clone();
            let running =
                RunningHandler { call: key, request, at, place: handler.place, least_term, acknowledged, saved };
            server.handlers.insert(handler.number, running);
        }
    }

    /// The handler with this number returns, and `message` is its reply.
    pub(crate) fn on_reply(
        &mut self,
        id: NodeId,
        number: u64,
        shape: &LabShape,
        message: &LabMessage,
        saved: PersistedState,
    ) {
        // A crash discards the server's handlers.
        let Some(handler) = self.server_mut(id).handlers.remove(&number) else { return };
        let RpcRequest { kind, from, term, needed_flag, .. } = *handler.request;

        // The rules on votes need `voteGranted`, and those on logs need `success`.
        if let Some(flag) = needed_flag {
            let level_without_flag = if flag == Meaning::VoteGranted { Level::Terms } else { Level::Votes };
            self.require_fields(shape, level_without_flag, &[flag]);
        }
        let reply = RpcReply::read(kind, shape, message);
        let line = self.add_rpc_line(&handler.request, &reply);

        // A reply with a newer term shows that the server has become a follower in that term.
        if let Some(new_term) = reply.term
            && new_term > self.server(id).term
        {
            let is_from_leader = kind != RpcKind::Vote && new_term == term && self.has_won(from, term);
            let leader = if is_from_leader { from } else { NO_SERVER };
            self.note_role(id, Role::Follower, new_term, leader);
        }

        // Judge the handler's decision.
        if reply.is_accepted() {
            self.check_accepted_term(id, &handler, &line);
        }
        match kind {
            RpcKind::Vote if reply.is_accepted() => {
                self.on_vote_granted(&handler, saved, line.with_place(&handler.place));
            }
            RpcKind::Append if reply.is_accepted() => self.on_append_accepted(&handler, message, saved, line),
            RpcKind::Append if reply.term == Some(term) => self.on_append_rejected(&handler),
            RpcKind::Snapshot => self.on_snapshot_installed(&handler, saved, line),
            _ => {}
        }

        self.send_reply(id, &handler, &reply);
    }

    /// Checks that an accepted request has no stale term. Its `line` then proves that the server has reached that term.
    fn check_accepted_term(&mut self, id: NodeId, handler: &RunningHandler, line: &JournalLine) {
        let term = handler.request.term;
        let Proven { value: least_term, proof } = &handler.least_term;
        if term < *least_term {
            let violation = format!("S{id} accepts a request of term {term}, but has been in term {least_term}");
            self.fail(STALE_TERM, id, &handler.place, violation, proof.as_slice());
        }
        self.server_mut(id).accepted_in_term(term, line);
    }

    /// Puts a reply on the network, where it stays until its call returns.
    fn send_reply(&mut self, id: NodeId, handler: &RunningHandler, reply: &RpcReply) {
        let request = &handler.request;
        let caller = request.from;
        let is_accepted = reply.is_accepted();
        let reply_term = reply.term.unwrap_or(request.term);
        self.progress.request_answered(self.journal.now, request, is_accepted, reply_term);

        if request.kind == RpcKind::Vote && reply.flag.is_some() && id != caller {
            // The candidate knows for which term it has asked, whatever the reply says.
            let term = if is_accepted { request.term } else { reply_term };
            self.journal.note_sent(id, caller, Rpc::Vote { term, is_granted: is_accepted, is_pre_vote: false });
            self.fail_if_judge_objects(id, &handler.place, &[]);
        }

        let name = self.calls.next_name(id, caller);
        self.add_sent_event(id, name, || request.page_text_of_reply(reply_term, is_accepted));

        // A caller gets only the first reply, and only while it waits.
        match self.calls.pending.get_mut(&handler.call) {
            Some(call) if call.reply.is_none() && !call.has_returned => call.reply = Some((name, reply_term)),
            _ => self.add_loss_event(name),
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
        let knows_logs = self.level == Level::Logs;
        let text = format!("S{from} → S{to} {}: {answer}{newer_term}", request.text(knows_logs));

        let is_heartbeat = request.kind == RpcKind::Append && request.tip == request.prev;
        let kind = if is_heartbeat && reply.is_accepted() { LineKind::Routine } else { LineKind::Step };
        let line = self.journal.add_line_at(self.journal.present(), kind, Some(to), &text);
        line.sender = Some(from);
        line.clone()
    }

    /// A call returns, also one of a server that has crashed. `has_reply` is the result of the lab's `Call`.
    pub(crate) fn on_return(&mut self, key: RecordKey, has_reply: bool) {
        let Some(call) = self.calls.pending.get_mut(&key) else { return };
        call.has_returned = true;
        let PendingCall { at: called_at, boot, deliveries, reply, .. } = *call;
        let request = Arc::clone(&call.request);

        // A lock that is held during a call can explain why a cluster stands still.
        if let Some(lock) = &call.lock {
            self.progress.lock_held(self.journal.now - called_at, &request, lock);
        }

        // The caller has a reply, so a handler has run. The watcher must have seen it.
        if has_reply && self.calls.is_unhandled(key) {
            self.give_up_on_unseen_handler(&request.method);
        }

        // Only the call's result shows whether the network has delivered or lost a message.
        match reply {
            Some((message, term)) if has_reply && self.is_alive(request.from, boot) => {
                let first_copy = 0;
                self.add_delivery_event(message, first_copy);
                if term > self.server(request.from).term {
                    self.note_role(request.from, Role::Follower, term, NO_SERVER);
                }
            }
            Some((message, _)) => self.add_loss_event(message),
            // On a cut link, `on_call` has dropped the request already.
            None if deliveries == 0 && !self.cut_links.contains(&(request.from, request.to)) => {
                self.add_loss_event(request.name);
            }
            None => {}
        }
    }
}
