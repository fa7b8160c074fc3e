//! Follows and checks log replication (section 5.3) in a *lab*, a student's Raft.
//!
//! A leader gets a command in `Start` and sends it, a follower accepts or rejects the request, and a server treats the
//! entry as committed. The *watcher* sees only these calls, never a log. `calls` passes each step of an RPC here.
//!
//! By Log Matching, a last entry identifies a whole log. So a [`Tip`] stands both for an entry and for the log that
//! ends with it. A leader's requests reveal its log. For a follower there are only bounds, because a handler can act at
//! any time between its start and its reply:
//!
//! ```text
//!                                          S2 must have    S2 can have
//! S2 has acknowledged the entries 1 to 4   1 to 4          1 to 4
//! a handler starts, with 5 and 6           1 to 4          1 to 6
//! it replies with success                  1 to 6          1 to 6
//! ```
//!
//! The lower bound is the server's `acknowledged`, and the upper one is [`LabCluster::can_have`]. Its `log` is the
//! probable log, which the journal's *notes* report to raftbox's *judge* of Raft.
//!
//! A step that is surely wrong fails a rule, at a `place` in the student's code. One that can be harmless is only
//! suspicious, and may explain a later failure. Below [`Level::Logs`], the watcher has given up on logs. `numbering`
//! converts the lab's indexes to the paper's. Until it is confirmed, `fail_on_indexes` gives up instead of failing.
//! `saved` is always the size and the hash of the state in a server's persister.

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

/// The most characters of a command that raftbox's web page shows.
const LABEL_MAX: usize = 24;

impl LabCluster {
    /// Whether a server can ever have had a log: as its leader, from a snapshot, or from a leader's requests.
    pub(super) fn can_have(&self, id: NodeId, log: Tip) -> bool {
        let server = self.server(id);
        let logs = &self.logs;

        let has_created_it = logs.leader(log.term) == Some(id) && logs.starts_with(logs.leader_log(log.term), log);
        if has_created_it || logs.starts_with(server.snapshot_log, log) {
            return true;
        }

        // Only the leader of the last entry's term, or a later one, can have sent it.
        let mut received = server.received.range(log.term..);
        received.any(|(term, last_index)| log.index <= *last_index && logs.starts_with(logs.leader_log(*term), log))
    }

    /// `Start` has accepted a command with a hash, and has returned an entry for it. `label` is the command as text.
    pub(crate) fn on_start_command(&mut self, id: NodeId, entry: Tip, hash: u64, label: &str) {
        self.server_mut(id).commands_started += 1;
        let Tip { term, index } = entry;

        // `Start` can return a stale index or term.
        // So its result counts only if it fits the RPCs, and never breaks a rule itself.
        let is_leader =
            term == self.server(id).term && self.server(id).role != Role::Follower && self.has_won(id, term);
        if self.level < Level::Logs || !is_leader {
            return;
        }

        // Other notes have only the hash. This one lets raftbox's page show the command.
        if self.journal.is_recording() {
            let label = String::from_iter(label.chars().take(LABEL_MAX));
            let body = [&hash.to_le_bytes(), label.as_bytes()].concat();
            self.journal.add_effect(id, &Effect::Note { node: id, kind: watched_run::COMMAND, body: &body });
        }

        self.check_leadership(id, term, &"Start".into());
        if index == self.logs.leader_log(term).index + 1 {
            self.logs.extend(term, index, Some(hash));
            if let Some(command) = self.logs.command_mut(entry) {
                command.is_started = true;
            }
            self.merge_log(id, self.logs.leader_log(term));
            self.progress.first_unsent.get_or_insert((self.journal.now, entry));
        }
    }

    /// A server sends `AppendEntries`. Sets the `prev`, `tip` and `commit` of that request.
    pub(super) fn on_append_sent(&mut self, request: &mut RpcRequest, message: &LabMessage) {
        let RpcRequest { from: id, term, .. } = *request;
        self.check_leadership(id, term, &request.place);
        if self.level < Level::Logs || self.finding.is_some() {
            return;
        }

        self.numbering.learn(message);
        let (claimed_prev, entries) = self.numbering.entries(message);

        // A leader can have entries of its own term that the watcher has not seen yet.
        if claimed_prev.term == term {
            self.logs.extend(term, claimed_prev.index, None);
        }
        request.prev = self.logs.up_to(self.logs.leader_log(term), claimed_prev.index);

        // A wrong previous entry is harmless if the follower rejects it.
        if request.prev != claimed_prev {
            let text = format!("S{id} sends {claimed_prev} as the previous entry, but its log has {}", request.prev);
            self.journal.add_suspicious(id, &text, &request.place);
        }

        // A leader must have each entry that it sends.
        if let Err(mistake) = self.add_sent_entries(term, claimed_prev.index, entries) {
            let violation = format!("S{id}, the leader of term {term}, {mistake}");
            self.fail_on_indexes(LOG_MATCHING, id, &request.place, violation, &[]);
        }
        let log = self.logs.leader_log(term);
        request.tip = self.logs.up_to(log, request.prev.index + entries.len() as u64);

        // The watcher can see a request late. If its sender has stepped down since, that one may have another log.
        if self.server(id).role == Role::Leader && self.server(id).term == term {
            self.merge_log(id, log);
        }

        request.commit = self.numbering.commit(message);
        self.check_commit(id, log, request.commit, &request.place, "sends the commit index");
    }

    /// Reads a request that a server sends after its crash, which does not stop its goroutines.
    ///
    /// It counts as a delayed request from before the crash, unless it shows a new leader or new entries.
    pub(super) fn read_request_after_crash(&mut self, request: &mut RpcRequest, message: &LabMessage) {
        if request.kind == RpcKind::Vote {
            request.tip = self.numbering.candidate_log(message, self.server(request.from).log);
            return;
        }

        let log = self.logs.leader_log(request.term);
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

    /// Compares the entries that a leader sends after the index `prev` with its log, and adds the new ones to it.
    ///
    /// An error describes the first difference. For the leader of term 5, elected with a log of the terms `1 1 3`:
    ///
    /// ```text
    /// prev   terms sent
    /// 2      3 5          right: entry 4 is new
    /// 2      5            wrong: it has replaced its entry 3
    /// 3      3            wrong: its entries after 3 must have term 5
    /// ```
    fn add_sent_entries(&mut self, term: u64, prev: u64, entries: &[SentEntry]) -> Result<(), String> {
        // A leader has the entries of its vote request, and after them only entries of its own term.
        let base = self.logs.log_at_election(term);
        let last_inherited = self.logs.up_to(base, prev + entries.len() as u64);
        let mut inherited = self.logs.entries_after(last_inherited, prev).into_iter();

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
            if let Some(hash) = entry.hash {
                self.check_sent_command(sent, hash)?;
            }
        }
        Ok(())
    }

    /// Checks that an entry has the same command in each request.
    fn check_sent_command(&mut self, entry: Tip, hash: u64) -> Result<(), String> {
        let Some(command) = self.logs.command_mut(entry) else { return Ok(()) };
        let first_hash = *command.in_rpcs.get_or_insert(hash);

        // `Start` and a request agree on the index of a command, so the watcher reads the lab's indexes rightly.
        if command.is_started && command.in_notes == first_hash {
            self.numbering.is_confirmed = true;
        }

        if hash != first_hash {
            return Err(format!("sends {entry} with another command than was sent before"));
        }
        Ok(())
    }

    /// Whether an index is committed if the handlers that still run accept their requests.
    ///
    /// Such a handler can have saved its entries already.
    fn may_be_committed(&self, index: u64) -> bool {
        let mut acceptable: Vec<&RpcRequest> = Vec::new();
        for handler in self.servers.iter().flat_map(|server| server.handlers.values()) {
            let request = &handler.request;
            if request.kind == RpcKind::Append && request.from != request.to && self.can_have(request.to, request.prev)
            {
                acceptable.push(request);
            }
        }
        acceptable.iter().any(|request| self.committed_if_accepted(request.term, &acceptable).index >= index)
    }

    /// Returns the log that the leader of a term has committed, if its requests among these are accepted too.
    fn committed_if_accepted(&self, term: u64, requests: &[&RpcRequest]) -> Tip {
        let mut match_indexes = self.logs.leaders.get(&term).map(|log| log.acks.clone()).unwrap_or_default();
        for request in requests.iter().filter(|request| request.term == term) {
            let match_index = match_indexes.entry(request.to).or_default();
            *match_index = request.tip.index.max(*match_index);
        }
        self.logs.committed_by(term, &match_indexes, self.servers.len())
    }

    /// Checks a step in which a server treats `log` as committed up to `index`, and notes its new commit index.
    ///
    /// `action` describes that step, such as "applies index". The judge finds a commit without a majority in the note.
    pub(super) fn check_commit(&mut self, id: NodeId, log: Tip, index: u64, place: &SourcePlace, action: &str) {
        // The server can be right, and only ahead of the watcher.
        if index > self.committed.index && self.may_be_committed(index) {
            return;
        }

        let entry = self.logs.up_to(log, index);
        let is_committed = entry.index == index && self.logs.starts_with(self.committed, entry);
        if !is_committed {
            // At the very first entry, it is more likely that the watcher misreads this Raft.
            if !self.progress.has_acknowledgement || !self.numbering.is_confirmed {
                let why = "the first entry is committed without an AppendEntries that a server has accepted";
                self.lower_level(Level::Votes, why);
                return;
            }
            self.journal.add_line(LineKind::Step, id, &format!("S{id} {action} {index}"));
        }

        // The judge counts the logs in the notes, which can lag behind a late reply. So a right commit waits for them.
        let copies = self.servers.iter().filter(|server| self.logs.starts_with(server.log, entry)).count();
        let notes_lag = is_committed && copies <= self.servers.len() / 2;
        if !notes_lag && self.logs.starts_with(self.server(id).log, entry) && entry.index > self.server(id).commit {
            self.server_mut(id).commit = entry.index;
            self.journal.note(id, Body::Commit { index: entry.index });
            self.fail_if_judge_objects(id, place, &[]);
        }

        // The note's commit index is cut to the end of the log, so the judge cannot see an index beyond it.
        if entry.index < index {
            let violation = format!("S{id} treats index {index} as committed, but its log ends with {entry}");
            self.fail_on_indexes(MAJORITY, id, place, violation, &[]);
        }
    }

    /// A request that can change the log reaches its handler. From now on the server may have more entries, or fewer.
    pub(super) fn on_request_arrival(&mut self, request: &RpcRequest, saved: PersistedState) {
        let RpcRequest { from, to: id, term, .. } = *request;
        let has_snapshot = request.has_bytes || request.kind == RpcKind::Snapshot;
        let has_leader = self.logs.leader(term).is_some();
        let server = &mut self.servers[node_index(id)];

        // Some Rafts save their leader as their vote.
        server.possible_saved_votes.insert(from);

        // A request that the watcher cannot read may also bring any committed entry.
        if has_snapshot || !has_leader {
            server.snapshot_log = self.committed;
        }
        if has_snapshot {
            server.service.was_offered_snapshot = true;
            // A snapshot removes the entries that conflict with it, whoever has sent it (figure 13, step 7).
            if !self.logs.starts_with(server.acknowledged.value, self.committed) {
                server.acknowledged.value = self.logs.common_prefix(server.acknowledged.value, self.committed);
            }
        }

        // The rest concerns only the request of a leader whose term is not surely stale for the server.
        if !has_leader || term < server.least_term.value {
            return;
        }

        // The leader may replace each entry that it does not have itself.
        server.acknowledged.value = self.logs.common_prefix(server.acknowledged.value, self.logs.leader_log(term));
        server.newest_leader_term = server.newest_leader_term.max(term);

        // A handler that began earlier can run later, so its entries can follow these.
        // Repeat until no request adds any.
        let waiting = Vec::from_iter(server.handlers.values().map(|handler| Arc::clone(&handler.request)));
        let mut has_grown = self.add_possible_entries(request, saved) || has_snapshot;
        while has_grown {
            has_grown = waiting
                .iter()
                .any(|request| request.kind == RpcKind::Append && self.add_possible_entries(request, saved));
        }
    }

    /// Adds the entries of a request to those that its receiver can have. Returns whether any is new.
    fn add_possible_entries(&mut self, request: &RpcRequest, saved: PersistedState) -> bool {
        let RpcRequest { to: id, term, prev, tip, .. } = *request;
        let last_received = self.server(id).received.get(&term).copied().unwrap_or(0);
        let is_new = tip.index > last_received && self.can_have(id, prev);
        if is_new {
            self.server_mut(id).received.insert(term, tip.index);
            self.server_mut(id).saved_before_entry.insert((term, tip.index), saved);
        }
        is_new
    }

    /// A handler accepts `AppendEntries`.
    /// `line` describes that reply, and becomes the proof that the server has the entries.
    pub(super) fn on_append_accepted(
        &mut self,
        handler: &RunningHandler,
        reply: &LabMessage,
        saved: PersistedState,
        line: JournalLine,
    ) {
        let RpcRequest { from: leader, to: id, term, prev, tip, commit, .. } = *handler.request;

        // A leader that calls itself does not become its own follower.
        if id == leader {
            return;
        }
        self.note_role(id, Role::Follower, term, leader);
        if self.level < Level::Logs {
            return;
        }

        if !self.can_have(id, prev) {
            self.report_missing_previous(handler);
            return;
        }
        self.add_possible_entries(&handler.request, handler.saved);
        self.count_acknowledgement(&handler.request);

        // A reply with an index of its own can promise fewer entries than the request has.
        let log = self.server(id).log;
        let acknowledged = self.logs.up_to(tip, self.numbering.acknowledged(reply, tip.index));
        self.check_entries_are_saved(handler, acknowledged, saved);

        // A late request must not shorten the log (figure 2, `AppendEntries`, step 3).
        // But a snapshot also shrinks the saved state.
        let has_shrunk = saved.size < handler.saved.size;
        if has_shrunk && tip != log && self.logs.starts_with(log, tip) && log.term == term {
            let sizes = format!("from {} to {} bytes", handler.saved.size, saved.size);
            let text = format!("S{id} had {log}, which does not conflict, but its saved state shrinks {sizes}");
            self.journal.add_suspicious(id, &text, &handler.place);
        }

        // If a newer leader has reached the server meanwhile, that one may have replaced these entries already.
        let is_newest_leader = self.server(id).newest_leader_term == term;
        if is_newest_leader && acknowledged.index > self.server(id).acknowledged.value.index {
            self.server_mut(id).acknowledged = Proven { value: acknowledged, proof: Some(line) };
        }

        // The request of an older leader may only extend the log in the notes.
        if self.server(id).role != Role::Leader && (is_newest_leader || self.logs.starts_with(acknowledged, log)) {
            self.merge_log(id, acknowledged);
            let commit_index = commit.min(acknowledged.index);
            self.check_commit(id, acknowledged, commit_index, &handler.place, "gets the commit index");
        }
    }

    /// A follower accepts a request although it lacks the previous entry (figure 2, `AppendEntries`, step 2).
    fn report_missing_previous(&mut self, handler: &RunningHandler) {
        let RpcRequest { to: id, prev, tip, .. } = *handler.request;
        let local = self.logs.up_to(self.server(id).log, prev.index);
        let instead =
            if local.index < prev.index { format!("its log {}", local.as_log()) } else { format!("it has {local}") };
        let violation = format!("S{id} accepts a request that follows {prev}, but {instead}");

        // If the request is a heartbeat, this mistake is harmless as long as the leader ignores the reply.
        if tip == prev {
            self.journal.add_suspicious(id, &violation, &handler.place);
        } else {
            self.fail_on_indexes(PREVIOUS, id, &handler.place, violation, &[]);
        }
    }

    /// Counts an accepted request for its leader, and commits the entries that now have a majority.
    fn count_acknowledgement(&mut self, request: &RpcRequest) {
        let RpcRequest { from: leader, to: follower, term, tip, .. } = *request;
        if let Some(log) = self.logs.leaders.get_mut(&term) {
            let match_index = log.acks.entry(follower).or_default();
            if tip.index > *match_index {
                *match_index = tip.index;
                // The leader can count it from now on. The watcher sees too late whether it does.
                let sighting = Sighting::Acknowledged { follower, term, index: tip.index };
                self.journal.judge.observe_sighting(self.journal.last_event(), leader, sighting);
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

        // Compare with the saved state from before the first request of this term that reached the entry's index.
        let mut requests_with_entry = server.saved_before_entry.range((term, entry.index)..(term + 1, 0));
        let saved_before = requests_with_entry.next().map(|(_, saved)| *saved);
        if self.numbering.is_confirmed && is_new && self.is_unsaved(saved_before, saved) {
            // Its log in the notes lacks that entry, so the judge finds the reply unsaved.
            self.set_log(id, self.logs.common_prefix(server.log, entry));
            self.journal.note_sent(id, leader, Rpc::Acknowledge { term, index: entry.index });
            self.fail_if_judge_objects(id, &handler.place, &[]);
        }
    }

    /// A handler rejects `AppendEntries` of its own term.
    /// A duplicate or a snapshot can be the reason, so this proves nothing.
    pub(super) fn on_append_rejected(&mut self, handler: &RunningHandler) {
        let RpcRequest { from: leader, to: id, term, prev, .. } = *handler.request;
        if self.server(id).role != Role::Leader {
            self.note_role(id, Role::Follower, term, leader);
        }

        // A server cannot compare an entry that is in its snapshot, and any applied entry can be there.
        let may_be_compacted = prev.index <= self.committed.index.min(self.server(id).service.highest_index);
        if self.level == Level::Logs && prev == handler.acknowledged.value && !may_be_compacted {
            let text = format!("S{id} rejects a request that follows {prev}, which it has acknowledged");
            self.journal.add_suspicious(id, &text, &handler.place);
        }
    }
}
