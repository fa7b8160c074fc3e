//! Follows and checks log replication (section 5.3): a leader gets a command and sends it, a follower accepts or rejects the request,
//! and a server treats the entry as committed.

use super::LabCluster;
use super::rpcs::{PersistedState, RpcKind, RpcRequest, RunningHandler};
use crate::fields::{LabMessage, SentEntry};
use crate::journal::{JournalLine, LineKind, Proven};
use crate::logs::Tip;
use crate::record::SourcePlace;
use crate::rules::{LOG_MATCHING, Level, MAJORITY, PREVIOUS};
use raftbox_abi::note::rpc::Rpc;
use raftbox_abi::note::{Body, Role};
use raftbox_check::Sighting;
use raftbox_event::{Effect, NodeId, node_index};
use raftbox_explain::watched_run;
use std::sync::Arc;

/// The most characters of a command that the page shows.
const LABEL_MAX: usize = 24;

impl LabCluster {
    /// Whether a server can ever have had a log: as its leader, from a snapshot, or from a leader's requests.
    pub(super) fn can_have(&self, id: NodeId, log: Tip) -> bool {
        let (server, logs) = (self.server(id), &self.logs);
        let is_own = logs.leader(log.term) == Some(id) && logs.starts_with(logs.of(log.term), log);
        let was_sent = |(term, index): (&u64, &u64)| log.index <= *index && logs.starts_with(logs.of(*term), log);
        is_own || logs.starts_with(server.snapshot_log, log) || server.received.range(log.term..).any(was_sent)
    }

    /// `Start` has accepted a command with a hash, and has returned an entry for it.
    pub(crate) fn start(&mut self, id: NodeId, entry: Tip, hash: u64, label: &str) {
        self.server_mut(id).commands_started += 1;
        let Tip { term, index } = entry;
        // `Start` can return a stale index or term. So its result counts only if it fits the RPCs, and never breaks a rule itself.
        let is_leader =
            term == self.server(id).term && self.server(id).role != Role::Follower && self.has_won(id, term);
        if self.level < Level::Logs || !is_leader {
            return;
        }
        if self.journal.steps.is_some() {
            let label = String::from_iter(label.chars().take(LABEL_MAX));
            let body = [&hash.to_le_bytes(), label.as_bytes()].concat();
            self.journal.effect(id, &Effect::Note { node: id, kind: watched_run::COMMAND, body: &body });
        }
        self.lead(id, term, &"Start".into());
        if index == self.logs.of(term).index + 1 {
            self.logs.extend(term, index, Some(hash));
            if let Some(command) = self.logs.command_mut(entry) {
                command.is_started = true;
            }
            self.merge_log(id, self.logs.of(term));
            self.progress.first_unsent.get_or_insert((self.journal.now, entry));
        }
    }

    /// A server sends `AppendEntries`. Sets the `prev`, `tip` and `commit` of that request.
    pub(super) fn replicate(&mut self, request: &mut RpcRequest, message: &LabMessage) {
        let (id, term) = (request.from, request.term);
        self.lead(id, term, &request.place);
        if self.level < Level::Logs || self.finding.is_some() {
            return;
        }
        self.numbering.learn(message);
        let (claimed_prev, entries) = self.numbering.entries(message);
        // A leader can have entries of its own term that the watcher has not seen yet.
        if claimed_prev.term == term {
            self.logs.extend(term, claimed_prev.index, None);
        }
        request.prev = self.logs.up_to(self.logs.of(term), claimed_prev.index);
        // A wrong previous entry is harmless if the follower rejects it.
        if request.prev != claimed_prev {
            let text = format!("S{id} sends {claimed_prev} as the previous entry, but its log has {}", request.prev);
            self.journal.add_suspicious(id, &text, &request.place);
        }
        if let Err(mistake) = self.add_sent_entries(term, claimed_prev.index, entries) {
            let broken = format!("S{id}, the leader of term {term}, {mistake}");
            self.fail_on_indexes(LOG_MATCHING, id, &request.place, broken, &[]);
        }
        let log = self.logs.of(term);
        request.tip = self.logs.up_to(log, request.prev.index + entries.len() as u64);
        if self.server(id).role == Role::Leader && self.server(id).term == term {
            self.merge_log(id, log);
        }
        request.commit = self.numbering.commit(message);
        self.commit(id, log, request.commit, &request.place, "sends the commit index");
    }

    /// Reads a request that a server sends after its crash. It counts as a late one, unless it has something new.
    pub(super) fn read_request_after_crash(&mut self, request: &mut RpcRequest, message: &LabMessage) {
        if request.kind == RpcKind::Vote {
            request.tip = self.numbering.candidate_log(message, self.server(request.from).log);
            return;
        }
        let log = self.logs.of(request.term);
        let (prev, entries) = self.numbering.entries(message);
        let last = prev.index + entries.len() as u64;
        let is_new_leader = self.logs.leader(request.term) != Some(request.from);
        let has_new_entries = self.level == Level::Logs && last > log.index;
        if matches!(request.kind, RpcKind::Append | RpcKind::Snapshot) && (is_new_leader || has_new_entries) {
            request.kind = RpcKind::AfterCrash;
        } else {
            request.prev = self.logs.up_to(log, prev.index);
            request.tip = self.logs.up_to(log, last);
        }
    }

    /// Compares the entries that a leader sends after the index `prev` with its log, and adds the new ones to it. An error describes
    /// the first difference.
    fn add_sent_entries(&mut self, term: u64, prev: u64, entries: &[SentEntry]) -> Result<(), String> {
        // A leader has the entries of its vote request, and after them only entries of its own term.
        let base = self.logs.base(term);
        let mut inherited = self.logs.after(self.logs.up_to(base, prev + entries.len() as u64), prev).into_iter();
        for (index, entry) in (prev + 1..).zip(entries) {
            let expected = inherited.next().unwrap_or(Tip { term, index });
            let sent = Tip { index, term: entry.term.try_into().unwrap_or(0) };
            if sent != expected && index > base.index {
                return Err(format!("sends {sent}, but its vote request named {base} as its last one"));
            }
            if sent != expected {
                return Err(format!("sends {sent}, but the log in its vote request has {expected}"));
            }
            if sent.term == term {
                self.logs.extend(term, index, entry.hash);
            }
            let (Some(command), Some(hash)) = (self.logs.command_mut(sent), entry.hash) else { continue };
            let first_hash = *command.in_rpcs.get_or_insert(hash);
            if command.is_started && command.in_notes == first_hash {
                self.numbering.is_confirmed = true;
            }
            if hash != first_hash {
                return Err(format!("sends {sent} with another command than was sent before"));
            }
        }
        Ok(())
    }

    /// Whether an index is committed if the handlers that still run accept their requests. Their entries can be saved already.
    fn may_be_committed(&self, index: u64) -> bool {
        let handlers = self.servers.iter().flat_map(|server| server.handlers.values());
        let running = Vec::from_iter(handlers.map(|handler| &handler.request).filter(|request| {
            request.kind == RpcKind::Append && request.from != request.to && self.can_have(request.to, request.prev)
        }));
        running.iter().map(|request| request.term).any(|term| {
            let mut acks = self.logs.leaders.get(&term).map(|log| log.acks.clone()).unwrap_or_default();
            for request in running.iter().filter(|request| request.term == term) {
                let ack = acks.entry(request.to).or_default();
                *ack = request.tip.index.max(*ack);
            }
            self.logs.committed_by(term, &acks, self.servers.len()).index >= index
        })
    }

    /// A server treats a log as committed up to an index. `action` describes its step, such as "applies index".
    pub(super) fn commit(&mut self, id: NodeId, log: Tip, index: u64, place: &SourcePlace, action: &str) {
        if index > self.committed.index && self.may_be_committed(index) {
            return;
        }
        let entry = self.logs.up_to(log, index);
        let is_committed = entry.index == index && self.logs.starts_with(self.committed, entry);
        if !is_committed {
            // At the very first entry, it is more likely that the watcher misreads this Raft.
            if !self.progress.has_acknowledgement || !self.numbering.is_confirmed {
                let why = "the first entry is committed without an AppendEntries that a server has accepted";
                return self.lower_level(Level::Votes, why);
            }
            self.journal.add_line(LineKind::Step, id, &format!("S{id} {action} {index}"));
        }
        // The judge counts the logs in the notes, which can lag behind a late reply. So a right commit waits for them.
        let copies = self.servers.iter().filter(|server| self.logs.starts_with(server.log, entry)).count();
        let notes_lag = is_committed && copies <= self.servers.len() / 2;
        if !notes_lag && self.logs.starts_with(self.server(id).log, entry) && entry.index > self.server(id).commit {
            self.server_mut(id).commit = entry.index;
            self.journal.note(id, Body::Commit { index: entry.index });
            self.ask_judge(id, place, &[]);
        }
        if entry.index < index {
            let broken = format!("S{id} treats index {index} as committed, but its log ends with {entry}");
            self.fail_on_indexes(MAJORITY, id, place, broken, &[]);
        }
    }

    /// A request that can change the log reaches its handler. From now on the server may have more entries, or fewer.
    pub(super) fn request_arrives(&mut self, request: &RpcRequest, saved: PersistedState) {
        let RpcRequest { from, to: id, term, .. } = *request;
        let has_snapshot = request.has_bytes || request.kind == RpcKind::Snapshot;
        let has_leader = self.logs.leader(term).is_some();
        let server = &mut self.servers[node_index(id)];
        server.possible_saved_votes.insert(from);
        // A request that the watcher cannot read may also bring any committed entry.
        if has_snapshot || !has_leader {
            server.snapshot_log = self.committed;
        }
        if has_snapshot {
            server.service.was_offered_snapshot = true;
            // A snapshot removes the entries that conflict with it, whoever has sent it (figure 13, step 7).
            if !self.logs.starts_with(server.acknowledged.value, self.committed) {
                server.acknowledged.value = self.logs.common(server.acknowledged.value, self.committed);
            }
        }
        if !has_leader || term < server.least_term.value {
            return;
        }
        // The leader may replace each entry that it does not have itself.
        server.acknowledged.value = self.logs.common(server.acknowledged.value, self.logs.of(term));
        server.newest_leader_term = server.newest_leader_term.max(term);
        // A handler that began earlier can run later, so its entries can follow these.
        let waiting = Vec::from_iter(server.handlers.values().map(|handler| Arc::clone(&handler.request)));
        let mut has_grown = self.receive_entries(request, saved) || has_snapshot;
        while has_grown {
            has_grown =
                waiting.iter().any(|request| request.kind == RpcKind::Append && self.receive_entries(request, saved));
        }
    }

    /// Adds the entries of a request to those that its receiver can have. Returns whether any is new.
    fn receive_entries(&mut self, request: &RpcRequest, saved: PersistedState) -> bool {
        let RpcRequest { to: id, term, prev, tip, .. } = *request;
        let is_new = tip.index > self.server(id).received.get(&term).copied().unwrap_or(0) && self.can_have(id, prev);
        if is_new {
            self.server_mut(id).received.insert(term, tip.index);
            self.server_mut(id).saved_before_entry.insert((term, tip.index), saved);
        }
        is_new
    }

    /// A handler accepts `AppendEntries`.
    pub(super) fn acknowledge(
        &mut self,
        handler: &RunningHandler,
        reply: &LabMessage,
        saved: PersistedState,
        line: JournalLine,
    ) {
        let RpcRequest { from: leader, to: id, term, prev, tip, commit, .. } = *handler.request;
        if id == leader {
            return;
        }
        self.note_role(id, Role::Follower, term, leader);
        if self.level < Level::Logs {
            return;
        }
        if !self.can_have(id, prev) {
            return self.accepts_without_previous(handler);
        }
        self.receive_entries(&handler.request, handler.saved);
        self.count_acknowledgement(&handler.request);
        let log = self.server(id).log;
        let acknowledged = self.logs.up_to(tip, self.numbering.acknowledged(reply, tip.index));
        self.check_entries_are_saved(handler, acknowledged, saved);
        // A late request must not shorten the log (figure 2, `AppendEntries`, step 3). But a snapshot also shrinks the saved state.
        if saved.size < handler.saved.size && tip != log && self.logs.starts_with(log, tip) && log.term == term {
            let sizes = format!("from {} to {} bytes", handler.saved.size, saved.size);
            let text = format!("S{id} had {log}, which does not conflict, but its saved state shrinks {sizes}");
            self.journal.add_suspicious(id, &text, &handler.place);
        }
        // If a newer leader has reached the server meanwhile, that one may have replaced these entries already.
        let is_newest_leader = self.server(id).newest_leader_term == term;
        if is_newest_leader && acknowledged.index > self.server(id).acknowledged.value.index {
            self.server_mut(id).acknowledged = Proven { value: acknowledged, proof: Some(line) };
        }
        if self.server(id).role != Role::Leader && (is_newest_leader || self.logs.starts_with(acknowledged, log)) {
            self.merge_log(id, acknowledged);
            self.commit(id, acknowledged, commit.min(acknowledged.index), &handler.place, "gets the commit index");
        }
    }

    /// A follower accepts a request although it lacks the previous entry (figure 2, `AppendEntries`, step 2).
    fn accepts_without_previous(&mut self, handler: &RunningHandler) {
        let RpcRequest { to: id, prev, tip, .. } = *handler.request;
        let own = self.logs.up_to(self.server(id).log, prev.index);
        let instead =
            if own.index < prev.index { format!("its log {}", own.as_log()) } else { format!("it has {own}") };
        let broken = format!("S{id} accepts a request that follows {prev}, but {instead}");
        // For a heartbeat that is harmless if the leader ignores the reply.
        if tip == prev {
            self.journal.add_suspicious(id, &broken, &handler.place);
        } else {
            self.fail_on_indexes(PREVIOUS, id, &handler.place, broken, &[]);
        }
    }

    /// Counts an accepted request for its leader, and commits the entries that now have a majority.
    fn count_acknowledgement(&mut self, request: &RpcRequest) {
        let RpcRequest { from: leader, to: follower, term, tip, .. } = *request;
        if let Some(log) = self.logs.leaders.get_mut(&term) {
            let ack = log.acks.entry(follower).or_default();
            if tip.index > *ack {
                *ack = tip.index;
                // The leader can count it from now on. The watcher sees too late whether it does.
                let sighting = Sighting::Acknowledged { follower, term, index: tip.index };
                self.journal.judge.sighted(self.journal.last_event(), leader, sighting);
            }
        }
        self.progress.has_acknowledgement = true;
        let committed = self.logs.committed(term, self.servers.len());
        if committed.index > self.committed.index {
            self.committed = committed;
            self.progress.committed_at = self.journal.now;
        }
    }

    /// Checks that a follower's saved state has changed, if it acknowledges an entry that is new to it.
    fn check_entries_are_saved(&mut self, handler: &RunningHandler, entry: Tip, saved: PersistedState) {
        let RpcRequest { from: leader, to: id, term, .. } = *handler.request;
        let server = self.server(id);
        let is_new =
            entry.term == term && entry.index > server.snapshot_log.index && !self.logs.starts_with(server.log, entry);
        let before =
            server.saved_before_entry.range((term, entry.index)..(term + 1, 0)).next().map(|(_, saved)| *saved);
        if self.numbering.is_confirmed && is_new && self.is_unsaved(before, saved) {
            // Its log in the notes lacks that entry, so the judge finds the reply unsaved.
            self.set_log(id, self.logs.common(server.log, entry));
            self.journal.note_sent(id, leader, Rpc::Acknowledge { term, index: entry.index });
            self.ask_judge(id, &handler.place, &[]);
        }
    }

    /// A handler rejects `AppendEntries` of its own term. A duplicate or a snapshot can be the reason, so this proves nothing.
    pub(super) fn reject(&mut self, handler: &RunningHandler) {
        let RpcRequest { from: leader, to: id, term, prev, .. } = *handler.request;
        if self.server(id).role != Role::Leader {
            self.note_role(id, Role::Follower, term, leader);
        }
        let may_be_compacted = prev.index <= self.committed.index.min(self.server(id).service.highest_index);
        if self.level == Level::Logs && prev == handler.acknowledged.value && !may_be_compacted {
            let text = format!("S{id} rejects a request that follows {prev}, which it has acknowledged");
            self.journal.add_suspicious(id, &text, &handler.place);
        }
    }
}
