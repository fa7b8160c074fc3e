//! Entries and commits.

use super::calls::{Handler, Place, Request, RpcKind};
use super::{Cluster, Saved};
use crate::fields::{Meaning, Message};
use crate::journal::{Known, Told, Weight};
use crate::logs::Tip;
use crate::rules::{LOG_MATCHING, Level, MAJORITY, PREVIOUS, Rule};
use raftbox_abi::note::rpc::Rpc;
use raftbox_abi::note::{Body, Role};
use raftbox_check::Sighting;
use raftbox_event::{Effect, NodeId};
use raftbox_explain::recorded;
use std::sync::Arc;

/// The way in which a Raft counts its entries. The first index can be 0 or 1, and the first messages show which.
#[derive(Default)]
pub(super) struct Numbering {
    /// The numbers to add to `prevLogIndex`, to `leaderCommit`, and to `lastLogIndex`.
    prev: Option<i64>,
    commit: i64,
    last: Option<i64>,
    /// The `lastLogIndex` of an empty log, and the `leaderCommit` of the first request.
    empty: Option<i64>,
    first_commit: Option<i64>,
    /// Whether a command was sent at the index that `Start` has returned, or at which a server has applied it.
    pub(super) is_confirmed: bool,
}

fn tip(index: i64, term: i64) -> Tip {
    match (u64::try_from(index), u64::try_from(term)) {
        (Ok(index @ 1..), term) => Tip { index, term: term.unwrap_or(0) },
        _ => Tip::default(),
    }
}

impl Numbering {
    /// Returns the previous index of a request, and its entries. Some leaders also send the dummy entry before the first one.
    fn entries<'a>(&self, message: &'a Message) -> (i64, &'a [(i64, Option<u64>)]) {
        let prev = message.get(Meaning::PrevLogIndex).map_or(0, |index| index.saturating_add(self.prev.unwrap_or(0)));
        let dummies = usize::try_from(prev.saturating_neg()).unwrap_or(0);
        (prev, message.entries.get(dummies..).unwrap_or_default())
    }

    /// Returns the log that a vote request names. The candidate probably has `log`.
    pub(super) fn last(&mut self, [index, term]: [i64; 2], log: Tip) -> Tip {
        let (empty, prev) = (*self.empty.get_or_insert(index), self.prev.unwrap_or(0));
        if index == empty && (term <= 0 || log.index == 0) {
            return Tip::default();
        }
        let shifts = [empty.saturating_neg(), prev];
        let fits =
            || shifts.into_iter().find(|shift| tip(index.saturating_add(*shift), term) == log).unwrap_or(shifts[0]);
        tip(index.saturating_add(*self.last.get_or_insert_with(fits)), term)
    }
}

impl Cluster {
    /// Reports a wrong step that rests on the numbers of entries. Before these are confirmed, the watcher may have misread them.
    pub(super) fn doubt(&mut self, rule: Rule, id: NodeId, place: &Place, broken: String, evidence: &[Option<Told>]) {
        match self.numbering.is_confirmed {
            true => self.fail(rule, id, place, broken, evidence),
            false => self.lower(Level::Votes, &format!("the first entries do not fit figure 2: {broken}")),
        }
    }

    /// Whether a server can ever have had a log.
    pub(super) fn can_have(&self, id: NodeId, log: Tip) -> bool {
        let (server, logs) = (self.get(id), &self.logs);
        let is_own =
            logs.reigns.get(&log.term).is_some_and(|reign| reign.leader == id && logs.holds(logs.of(log.term), log));
        let was_sent = |(term, index): (&u64, &u64)| log.index <= *index && logs.holds(logs.of(*term), log);
        is_own || logs.holds(server.snapshot, log) || server.ever.range(log.term..).any(was_sent)
    }

    /// `Start` has accepted a command. Only an RPC proves that, because `Start` can return a stale index or term.
    pub(crate) fn start(&mut self, id: NodeId, [index, term, hash]: [u64; 3], label: &str) {
        self.server(id).starts += 1;
        if self.level < Level::Logs
            || term != self.get(id).term
            || self.get(id).role == Role::Follower
            || !self.has_won(id, term)
        {
            return;
        }
        if self.journal.steps.is_some() {
            let body = [&hash.to_le_bytes(), label.chars().take(24).collect::<String>().as_bytes()].concat();
            self.journal.effect(id, &Effect::Note { node: id, kind: recorded::COMMAND, body: &body });
        }
        self.lead(id, term, &"Start".into());
        if index == self.logs.of(term).index + 1 {
            self.logs.extend(term, index, Some(hash));
            self.logs.command(Tip { term, index }).into_iter().for_each(|command| command.is_started = true);
            self.merge_log(id, self.logs.of(term));
            self.calm.started.get_or_insert((self.journal.now, Tip { term, index }));
        }
    }

    /// A server sends `AppendEntries`.
    pub(super) fn replicate(&mut self, request: &mut Request, message: &Message) {
        let (id, term) = (request.from, request.term);
        self.lead(id, term, &request.place);
        if self.level < Level::Logs || self.finding.is_some() {
            return;
        }
        let [index, prev_term, commit] =
            [Meaning::PrevLogIndex, Meaning::PrevLogTerm, Meaning::LeaderCommit].map(|one| message.get(one));
        let first_commit = *self.numbering.first_commit.get_or_insert(commit.unwrap_or(0));
        // A heartbeat can have any index as a mark, so only entries show the numbers.
        if let (None, Some((first_term, _))) = (self.numbering.prev, message.entries.first()) {
            let is_from_zero = index == Some(-1) && *first_term > 0;
            (self.numbering.prev, self.numbering.commit) =
                (Some(is_from_zero.into()), (is_from_zero && first_commit == -1).into());
        }
        let (index, entries) = self.numbering.entries(message);
        let claimed = tip(index, prev_term.unwrap_or(0));
        if claimed.term == term {
            self.logs.extend(term, claimed.index, None);
        }
        request.prev = self.logs.up_to(self.logs.of(term), claimed.index);
        if request.prev != claimed {
            let text = format!("S{id} sends {claimed} as the previous entry, but its log has {}", request.prev);
            self.journal.suspect(id, &text, &request.place);
        }
        self.check_entries(request, claimed.index, entries);
        request.tip = self.logs.up_to(self.logs.of(term), request.prev.index + entries.len() as u64);
        if (self.get(id).role, self.get(id).term) == (Role::Leader, term) {
            self.merge_log(id, self.logs.of(term));
        }
        request.commit = tip(commit.map_or(0, |commit| commit.saturating_add(self.numbering.commit)), 0).index;
        self.commit(id, self.logs.of(term), request.commit, &request.place, "sends the commit index");
    }

    /// Completes a request that a server sends after its crash. It counts as a late one, unless it has something new.
    pub(super) fn complete_late(&mut self, request: &mut Request, message: &Message) {
        let number = |meaning| message.get(meaning).unwrap_or(0);
        let (log, is_own) = (
            self.logs.of(request.term),
            self.logs.reigns.get(&request.term).is_some_and(|reign| reign.leader == request.from),
        );
        let (prev, entries) = self.numbering.entries(message);
        let prev = tip(prev, 0).index;
        let last = prev + entries.len() as u64;
        match request.kind {
            RpcKind::Vote => {
                request.tip = self
                    .numbering
                    .last([Meaning::LastLogIndex, Meaning::LastLogTerm].map(number), self.get(request.from).log);
            }
            RpcKind::Append | RpcKind::Snapshot if !is_own || last > log.index && self.level == Level::Logs => {
                request.kind = RpcKind::Ghost;
            }
            _ => (request.prev, request.tip) = (self.logs.up_to(log, prev), self.logs.up_to(log, last)),
        }
    }

    /// Compares the entries of a request with the leader's log, and adds the new ones to it.
    fn check_entries(
        &mut self,
        Request { from: id, term, place, .. }: &Request,
        prev: u64,
        entries: &[(i64, Option<u64>)],
    ) {
        let base = self.logs.reigns.get(term).map_or(Tip::default(), |reign| reign.base);
        let mut old = self.logs.after(self.logs.up_to(base, prev + entries.len() as u64), prev).into_iter();
        for (index, (claimed, hash)) in (prev + 1..).zip(entries) {
            let (entry, claimed) =
                (old.next().unwrap_or(Tip { term: *term, index }), Tip { index, ..tip(1, *claimed) });
            if entry.term == *term && entry == claimed {
                self.logs.extend(*term, index, *hash);
            }
            let first = self
                .logs
                .command(entry)
                .filter(|_| entry == claimed)
                .zip(*hash)
                .map(|(command, hash)| *command.sent.get_or_insert(hash));
            self.numbering.is_confirmed |=
                self.logs.command(entry).is_some_and(|one| one.is_started && Some(one.noted) == first);
            let broken = match first {
                _ if entry != claimed && index > base.index => {
                    format!("sends {claimed}, but its vote request named {base} as its last one")
                }
                _ if entry != claimed => format!("sends {claimed}, but the log in its vote request has {entry}"),
                Some(_) if first != *hash => {
                    format!("sends {entry} with another command than was sent before")
                }
                _ => continue,
            };
            return self.doubt(LOG_MATCHING, *id, place, format!("S{id}, the leader of term {term}, {broken}"), &[]);
        }
    }

    /// Whether an index is committed if the handlers that still run accept their requests. Their entries can be saved already.
    fn may_be_decided(&self, index: u64) -> bool {
        let handlers = self.servers.iter().flat_map(|server| server.handlers.values());
        let running = Vec::from_iter(handlers.map(|handler| &handler.request).filter(|request| {
            request.kind == RpcKind::Append && request.from != request.to && self.can_have(request.to, request.prev)
        }));
        running.iter().any(|first| {
            let mut acks = self.logs.reigns.get(&first.term).map(|reign| reign.acks.clone()).unwrap_or_default();
            for request in running.iter().filter(|request| request.term == first.term) {
                let ack = acks.entry(request.to).or_default();
                *ack = request.tip.index.max(*ack);
            }
            self.logs.committed_by(first.term, &acks, self.servers.len()).index >= index
        })
    }

    /// A server treats its log as committed up to an index. `how` has the words before that index.
    pub(super) fn commit(&mut self, id: NodeId, log: Tip, index: u64, place: &Place, how: &str) {
        let entry = self.logs.up_to(log, index);
        let is_decided = entry.index == index && self.logs.holds(self.decided, entry);
        if index > self.decided.index && self.may_be_decided(index) {
            return;
        }
        let copies = self.servers.iter().filter(|server| self.logs.holds(server.log, entry)).count();
        if !is_decided && (self.calm.acknowledged == 0 || !self.numbering.is_confirmed) {
            return self.lower(
                Level::Votes,
                "the first entry is committed without an AppendEntries that a server has accepted",
            );
        }
        // The checker counts the logs in the notes, which can lag behind a late reply.
        let can_note = self.logs.holds(self.get(id).log, entry) && (!is_decided || copies > self.servers.len() / 2);
        if !is_decided {
            self.journal.tell(Weight::Rpc, [id, 0], &format!("S{id} {how} {index}"));
        }
        if can_note && entry.index > self.get(id).commit {
            self.server(id).commit = entry.index;
            self.journal.note(id, Body::Commit { index: entry.index });
            self.consult(id, place, &[]);
        }
        if entry.index < index {
            self.doubt(
                MAJORITY,
                id,
                place,
                format!("S{id} treats index {index} as committed, but its log ends with {entry}"),
                &[],
            );
        }
    }

    /// A request that can change the log reaches its handler.
    pub(super) fn offer(&mut self, request: &Request, has_snapshot: bool, saved: Saved) {
        let Request { from, to: id, term, .. } = request;
        self.server(*id).named.insert(*from);
        self.server(*id).service.was_offered_snapshot |= has_snapshot;
        if has_snapshot || !self.logs.reigns.contains_key(term) {
            self.server(*id).snapshot = self.decided;
        }
        // A snapshot removes the entries that conflict with it, whoever has sent it.
        let (kept, decided) = (self.get(*id).kept.value, self.decided);
        if has_snapshot && !self.logs.holds(kept, decided) {
            self.server(*id).kept.value = self.logs.common(kept, decided);
        }
        if !self.logs.reigns.contains_key(term) || *term < self.get(*id).least_term.value {
            return;
        }
        let kept = self.logs.common(self.get(*id).kept.value, self.logs.of(*term));
        let server = self.server(*id);
        (server.offered, server.kept.value) = (server.offered.max(*term), kept);
        // A handler that began earlier can run later, so its entries can follow these.
        let waiting = Vec::from_iter(server.handlers.values().map(|handler| Arc::clone(&handler.request)));
        let mut is_longer = self.reach(request, saved) || has_snapshot;
        while is_longer {
            is_longer = waiting.iter().any(|request| request.kind == RpcKind::Append && self.reach(request, saved));
        }
    }

    /// Adds the entries of a request to those that its receiver can have. Returns whether any is new.
    fn reach(&mut self, Request { to: id, term, prev, tip, .. }: &Request, saved: Saved) -> bool {
        let is_new = tip.index > self.get(*id).ever.get(term).copied().unwrap_or(0) && self.can_have(*id, *prev);
        if is_new {
            self.server(*id).ever.insert(*term, tip.index);
            self.server(*id).before_entry.insert((*term, tip.index), saved);
        }
        is_new
    }

    /// A handler accepts `AppendEntries`. Its reply can have a `hint` that it has less than the request.
    pub(super) fn acknowledge(&mut self, handler: &Handler, hint: Option<i64>, saved: Saved, told: Told) {
        let Request { from: leader, to: id, term, prev, tip, commit, .. } = *handler.request;
        if id != leader {
            self.show(id, Role::Follower, term, leader);
        }
        if self.level < Level::Logs || id == leader {
            return;
        }
        let (place, log) = (&handler.place, self.get(id).log);
        if !self.can_have(id, prev) {
            let own = self.logs.up_to(log, prev.index);
            let own =
                if own.index < prev.index { format!("its log {}", own.as_log()) } else { format!("it has {own}") };
            let broken = format!("S{id} accepts a request that follows {prev}, but {own}");
            return match tip == prev {
                true => drop(self.journal.suspect(id, &broken, &handler.place)),
                false => self.doubt(PREVIOUS, id, place, broken, &[]),
            };
        }
        self.reach(&handler.request, handler.saved);
        if let Some(ack) = self.logs.reigns.get_mut(&term).map(|reign| reign.acks.entry(id).or_default())
            && tip.index > *ack
        {
            *ack = tip.index;
            // The leader can count it from now on. The watcher sees too late whether it does.
            self.journal.judge.sighted(
                self.journal.moment(),
                leader,
                Sighting::Acknowledged { follower: id, term, index: tip.index },
            );
        }
        self.calm.acknowledged += 1;
        let committed = self.logs.committed(term, self.servers.len());
        if committed.index > self.decided.index {
            (self.decided, self.calm.decided_at) = (committed, self.journal.now);
        }
        let hint = hint
            .map(i64::cast_unsigned)
            .filter(|hint| *hint <= tip.index && hint + self.numbering.commit.cast_unsigned() != tip.index);
        let (own, server) = (self.logs.up_to(tip, hint.map_or(tip.index, |hint| hint - 1)), self.get(id));
        let before = server.before_entry.range((term, own.index)..(term + 1, 0)).next().map(|(_, saved)| *saved);
        if self.numbering.is_confirmed
            && own.term == term
            && own.index > server.snapshot.index
            && !self.logs.holds(log, own)
            && self.is_unsaved(before, saved)
        {
            // Its log in the notes lacks that entry, so the judge finds the reply unsaved.
            self.set_log(id, self.logs.common(log, own));
            self.note_rpc(id, true, leader, Rpc::Acknowledge { term, index: own.index });
            self.consult(id, place, &[]);
        }
        if saved.size < handler.saved.size && tip != log && self.logs.holds(log, tip) && log.term == term {
            let sizes = format!("from {} to {} bytes", handler.saved.size, saved.size);
            let text = format!("S{id} had {log}, which does not conflict, but its saved state shrinks {sizes}");
            self.journal.suspect(id, &text, &handler.place);
        }
        let is_current = self.get(id).offered == term;
        if is_current && own.index > self.get(id).kept.value.index {
            self.server(id).kept = Known { value: own, evidence: Some(told) };
        }
        if self.get(id).role != Role::Leader && (is_current || self.logs.holds(own, log)) {
            self.merge_log(id, own);
            self.commit(id, own, commit.min(own.index), &handler.place, "gets the commit index");
        }
    }

    /// A handler rejects `AppendEntries` of its own term. A duplicate or a snapshot can be the reason, so this proves nothing.
    pub(super) fn reject(&mut self, handler: &Handler) {
        let Request { from: leader, to: id, term, prev, .. } = *handler.request;
        if self.get(id).role != Role::Leader {
            self.show(id, Role::Follower, term, leader);
        }
        if self.level == Level::Logs
            && prev.index > self.decided.index.min(self.get(id).service.highest)
            && prev == handler.kept.value
        {
            let text = format!("S{id} rejects a request that follows {prev}, which it has acknowledged");
            self.journal.suspect(id, &text, &handler.place);
        }
    }
}
