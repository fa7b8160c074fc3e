//! Turns the facts of a group into notes for its judge.
//!
//! A real server prints *facts*, lines that report its Raft steps. The judge understands *notes*, the reports of
//! raftbox's own nodes. Its *model* builds each node's state from them, and passes each change to the rules as a
//! *transition*. `rulings` calls [`replay`], which translates one fact after the other. Where no note fits, it sends a
//! transition itself, or corrects the model. Some rules decide only at the transition `TurnEnded`.
//!
//! The model keeps all logs in one tree, where an [`EntryId`] stands for an entry and the log up to it. Its root is the
//! *base*: the entries from before the run, which no rule judges. A *life* is the time of a node from one start on.
//!
//! A sync of any file can have saved the data of a node, so raftbox knows only what is not durable. The judge therefore
//! learns of durable data only when a node promises it: with a reply, or by counting its own copy. A restart must keep
//! exactly that.
//!
//! ```text
//! event
//!  10   fact: append index 7
//!  11   a sync begins
//!  12   fact: append index 8
//!  13   the sync ends            it can have saved 7, but not 8
//!  14   the ack of 7 leaves      the judge learns that 7 is durable; a restart without 7 is a violation
//!  15   the ack of 8 leaves      the judge learns nothing more, and reports `saved-before-reply`
//! ```

use super::RaftFacts;
use super::groups::FactGroup;
use super::past::OldLogs;
use super::saved::{FROM_DISK, SavedTimes};
use super::step::{FactStep, Life};
use crate::model::{HardState, NodeStep, Transition};
use crate::quorum::Configuration;
use crate::tree::{EntryId, ROOT};
use crate::{RaftJudge, Sight, Sighting, Wording, commit_rule};
use raftbox_abi::note::{Body, EntryKind, Note, Role};
use raftbox_event::{Cause, Effect, Event, EventNumber, NodeId};
use raftbox_observe::facts::{Change, Library, Start};
use raftbox_observe::{EventRef, Observed};

/// Stands for no node in a vote or in the name of a leader.
const NOBODY: NodeId = 0;
/// Stands for a hash that the facts do not give.
const UNKNOWN_HASH: u64 = 0;
/// The start of an imagined sync after all events, which saves everything.
const ALL_SYNCED: EventNumber = EventNumber::MAX;

/// Members that a node has replaced by others.
#[derive(Clone, Debug)]
struct EarlierMembers {
    members: Configuration,
    /// The last index of the node's log when it replaced them.
    last_index: u64,
}

/// The state of a node that the model lacks.
#[derive(Clone, Debug, Default)]
struct FactNodeState {
    /// The event of its last start, or `EventNumber::FIRST` before the first one.
    last_start: EventNumber,
    /// The events in which it got its terms and entries. They decide what a sync can have saved.
    saved: SavedTimes,
    /// The commit index in its last fact `commit`. That of the model also counts a snapshot.
    reported_commit: u64,
    /// The members that it has replaced since its last election or start, the oldest first.
    earlier_members: Vec<EarlierMembers>,
    /// Whether its facts are ignored until its next start, because they have no lasting effect.
    is_ignored: bool,
    /// Whether it has reported only members and roles since its start.
    is_starting: bool,
    /// Whether its store still has entries that conflict with an installed snapshot. Its log in the model lacks them.
    keeps_stale_entries: bool,
}

/// Feeds the steps of one group to its judge.
struct FactSource<'a> {
    facts: &'a RaftFacts,
    group: &'a FactGroup<'a>,
    judge: RaftJudge,
    /// By the number of the node.
    states: Vec<FactNodeState>,
    /// The event of the current step.
    now: EventRef,
    /// The node of the current step. All methods concern this node.
    node: NodeId,
    /// The event in which the node's newest finished sync began. Only earlier data can be durable.
    last_sync_start: EventNumber,
}

/// Returns the judge of a group after its steps. `sight` has the kinds of notes that its facts stand for.
pub(super) fn replay(facts: &RaftFacts, group: &FactGroup<'_>, sight: Sight) -> RaftJudge {
    let highest_node = group.nodes.values().copied().max().unwrap_or(0);
    let mut judge = RaftJudge::new(highest_node, sight, Wording::Facts);
    judge.model.has_turns = false;
    judge.rules.members_follow_log.changes_count_when_appended = true;

    // The longest log from before the run becomes the base.
    let steps = group.steps_before_override();
    let old_logs = OldLogs::find(steps);
    let (base_index, _) = old_logs.end;
    judge.model.set_base(old_logs.end, UNKNOWN_HASH);
    judge.rules.members_follow_log.has_old_changes = base_index > 0;
    judge.rules.election_restriction.uncertain_end = old_logs.diverge.then_some(base_index);

    let states = vec![FactNodeState::default(); highest_node as usize + 1];
    let mut source = FactSource {
        facts,
        group,
        judge,
        states,
        now: EventRef::default(),
        node: NOBODY,
        last_sync_start: EventNumber::FIRST,
    };
    for (index, step) in steps.iter().enumerate() {
        source.process_step(step, &steps[index + 1..]);
    }
    source.judge
}

impl FactSource<'_> {
    fn state(&self) -> &FactNodeState {
        &self.states[self.node as usize]
    }

    fn state_mut(&mut self) -> &mut FactNodeState {
        &mut self.states[self.node as usize]
    }

    /// The last index that a finished sync can have saved.
    fn last_saved_index(&self) -> u64 {
        self.state().saved.last_saved_index(self.last_sync_start)
    }

    fn term_of_entry(&self, entry: EntryId) -> u64 {
        let (_, term) = self.judge.model.tree.index_and_term(entry);
        term
    }

    fn emit_event(&mut self, event: &Event<'_>, note: Option<&Note>) {
        self.judge.observe(&Observed { index: self.now.event, at: self.now.at, event, note });
    }

    fn emit_note(&mut self, body: Body) {
        // The judge reads the decoded note, so the event needs only the node.
        let event = Event::Effect(Effect::Note { node: self.node, kind: 0, body: &[] });
        self.emit_event(&event, Some(&Note { group: 0, body }));
    }

    fn emit_transition(&mut self, transition: Transition) {
        self.judge.judge_step(self.now, self.node, transition);
    }

    /// Returns the end of a turn at the current step, for a direct call of a single rule.
    fn end_of_turn(&self) -> NodeStep {
        NodeStep {
            event: self.now.number(),
            at: self.now.at,
            node: self.node,
            transition: Transition::TurnEnded,
            error: None,
        }
    }

    /// Translates one step. Some translations look ahead into the `later_steps` of the group.
    fn process_step(&mut self, step: &FactStep<'_>, later_steps: &[FactStep<'_>]) {
        let FactStep { moment, life, change, .. } = *step;
        self.now = moment;
        self.node = self.group.node_number(life.id);
        let are_syncs_judged = self.facts.needed_to_judge_syncs(life.machine).is_none();
        self.last_sync_start = if are_syncs_judged {
            self.facts.machines.history(life.machine).last_sync_start(moment.number())
        } else {
            ALL_SYNCED
        };
        if !matches!(change, Change::Members { .. } | Change::Role { .. }) {
            self.state_mut().is_starting = false;
        }

        match change {
            Change::Start(start) => self.on_start(life, start),
            _ if self.state().is_ignored => {}

            Change::Term { term, vote } => self.on_term(life, term, vote),
            Change::Role { role: Role::Leader, term, .. } => self.on_leader(life, term, later_steps),
            Change::Role { role, term, .. } => {
                self.emit_note(Body::Role { role, term, leader: NOBODY });
                if role == Role::Candidate {
                    self.emit_transition(Transition::TurnEnded);
                }
            }
            Change::Members { voters, outgoing } => {
                self.on_members(voters, outgoing);
                self.check_members_at_start(life, later_steps);
            }

            Change::Append { index, term, kind, hash, voters } => self.on_append(index, term, kind, hash, voters),
            Change::Truncate { from } => self.on_truncate(from),
            Change::Snapshot { index, term } => self.on_snapshot(index, term),
            Change::Install { index, term, is_saved } => self.on_install(life, index, term, is_saved),
            Change::Commit { index } => self.on_commit(index),
            Change::Apply { index, hash } => self.on_apply(index, hash),

            // A reply has two steps. The node decides on it, and later it departs. Only the departure is a promise.
            Change::Vote { term, candidate } if step.is_departure() => self.on_vote_sent(term, candidate),
            Change::Vote { term, candidate } => {
                let candidate = self.group.node_number(candidate);
                self.emit_transition(Transition::DecidesToVote { candidate, term });
                self.emit_transition(Transition::TurnEnded);
            }
            Change::Ack { term, index } if step.is_departure() => self.on_ack_sent(term, index),
            Change::Ack { term, index } => {
                self.emit_transition(Transition::DecidesToAcknowledge { term, index });
                self.emit_transition(Transition::TurnEnded);
            }
            Change::Heard { from, term, index: Some(index) } => {
                let follower = self.group.node_number(from);
                self.judge.observe_sighting(moment, self.node, Sighting::Acknowledged { follower, term, index });
            }
            Change::Heard { .. } | Change::Override { .. } | Change::Race { .. } | Change::RaceEnds { .. } => {}
        }
    }

    /// Restarts the node in the model, and lets the judge compare its recovered state with its promises.
    fn on_start(&mut self, life: Life<'_>, start: Start<'_>) {
        let node = self.node;
        let term = start.term;
        let (last_index, _) = start.last;
        let reported_vote = start.vote.map(|id| self.group.node_number(id));
        let previous_start = self.state().last_start;
        let keeps_stale_entries = self.state().keeps_stale_entries;

        // No fact reports a crash, so each start implies one.
        *self.state_mut() = FactNodeState {
            last_start: self.now.number(),
            saved: SavedTimes::new(term, reported_vote, last_index),
            is_starting: true,
            keeps_stale_entries,
            ..FactNodeState::default()
        };
        self.emit_event(&Event::Cause(Cause::Crash { node }), None);
        self.emit_event(&Event::Cause(Cause::Boot { node, survivors: Vec::new() }), None);

        // Find the recovered log by its last entry. A log with one entry has the first members of its group there.
        let first_members =
            if last_index == 1 { start.voters.map(|voters| self.group.configuration(voters, "")) } else { None };
        let may_forget = self.facts.may_forget(life.machine, previous_start..self.now.number());
        let model = &mut self.judge.model;
        let mut last = if last_index <= model.tree.base() { model.tree.index_and_term(ROOT) } else { start.last };
        let mut log = model.find_recovered(last, first_members);

        if let Some(recovered) = log
            && let Some(snapshot) = self.contradicted_snapshot(recovered, start.snapshot)
        {
            if keeps_stale_entries {
                // The node never removed these entries, so the restart has changed nothing.
                last = self.judge.model.tree.index_and_term(snapshot);
                log = Some(snapshot);
            } else if !may_forget {
                self.report_returned_entries(recovered, snapshot);
                return;
            }
        }

        // Drop the promises that need not hold any more. A node that reports no vote is trusted to have kept it.
        let model = &mut self.judge.model;
        let (promised, promised_index) = model.limit_promises(node, log, may_forget);
        let vote = reported_vote.unwrap_or(if promised.term == term { promised.vote } else { NOBODY });
        let term_of_unsent_vote = if model.node(node).voted_for(term).is_some() { None } else { Some(term) };

        if log.is_none() && previous_start == EventNumber::FIRST {
            // At the node's first start, an unknown log is a copy of one that the judge has lost. That is no violation.
            model.mark_recovered_log_unknown(node);
        } else {
            // The note also needs the term of the snapshot and the hash of the log, which only the tree has.
            let snapshot = log
                .map(|log| model.tree.index_and_term(model.tree.prefix_up_to(log, start.snapshot)))
                .unwrap_or_default();
            let prefix = match log {
                Some(log) if log != ROOT => model.tree.entry(log).prefix,
                _ => UNKNOWN_HASH,
            };
            self.emit_note(Body::Recovered { term, vote, snapshot, last, prefix });
        }

        // The note makes all recovered data durable in the model, but only the promises may count as that.
        self.judge.model.keep_promises(node, promised, promised_index, term_of_unsent_vote);
    }

    /// Returns the last entry of the node's snapshot, if the recovered log has replaced entries from there on.
    fn contradicted_snapshot(&self, log: EntryId, snapshot_index: u64) -> Option<EntryId> {
        let model = &self.judge.model;
        let committed = model.committed_at(snapshot_index)?;
        let had_replaced = model.node(self.node).entry_at(snapshot_index) == Some(committed);
        let conflicts = model.tree.index(log) >= snapshot_index && !model.tree.starts_with(log, committed);
        (had_replaced && conflicts).then_some(committed)
    }

    fn report_returned_entries(&mut self, log: EntryId, snapshot: EntryId) {
        let step = self.end_of_turn();
        let RaftJudge { model, rules, .. } = &mut self.judge;
        rules.durable_state_monotonic.report_returned_entries(&step, model, log, snapshot);

        // No log of the model has this mixture of entries. Further messages about it would be false.
        model.mark_recovered_log_unknown(self.node);
    }

    fn on_members(&mut self, voters: &str, outgoing: &str) {
        let new_members = self.group.configuration(voters, outgoing);
        let node = self.judge.model.node_mut(self.node);
        let last_index = node.last_index();
        let members = std::mem::replace(&mut node.configuration, new_members);
        self.state_mut().earlier_members.push(EarlierMembers { members, last_index });
    }

    /// Judges the members that a node has after its start. It can report several in a row while it reads its log, so
    /// only the last report counts.
    fn check_members_at_start(&mut self, life: Life<'_>, later_steps: &[FactStep<'_>]) {
        if !self.state().is_starting {
            return;
        }

        let mut during_life = later_steps.iter().take_while(|step| step.moment.number() <= life.last_event);
        let Some(next_step) = during_life.find(|step| step.life.began == life.began) else { return };
        if !matches!(next_step.change, Change::Members { .. }) {
            self.state_mut().is_starting = false;
            let step = self.end_of_turn();
            self.judge.rules.members_follow_log.check_start(&step, &self.judge.model);
        }
    }

    /// The node writes its term and its vote. The model learns of them only when the node promises them.
    fn on_term(&mut self, life: Life<'_>, term: u64, vote: Option<&str>) {
        // An empty vote must not replace a vote of the same term. But hashicorp/raft saves a term without touching its
        // vote. Its *tap*, raftbox's reporting code in the library, then reports an empty vote. That tap does not know
        // the vote at a start.
        let saves_vote_separately = life.start.is_tap && life.start.vote.is_none();
        if vote == Some("")
            && !saves_vote_separately
            && let Some(candidate) = self.state().saved.vote_in(term)
        {
            let step = self.end_of_turn();
            self.judge.rules.one_durable_vote.report_cleared_vote(&step, term, candidate);
        }

        let vote = self.group.node_number(vote.unwrap_or_default());
        let event = self.now.number();
        self.state_mut().saved.add_term(event, term, vote);
    }

    /// Tells the judge that a term is durable, with a vote if one is given. It does nothing unless a sync can have
    /// saved them.
    fn promise_term(&mut self, term: u64, vote: Option<NodeId>) {
        if !self.state().saved.can_have_saved_term(self.last_sync_start, term, vote) {
            return;
        }
        let earlier_vote = self.judge.model.node(self.node).voted_for(term);
        let vote = vote.or(earlier_vote).unwrap_or(NOBODY);
        let transition = self.judge.model.promise(self.node, HardState { term, vote });
        self.emit_transition(transition);
    }

    /// Tells the judge that the entries up to `index` are durable, as far as a sync can have saved them.
    fn promise_entries(&mut self, index: u64) {
        let node = self.judge.model.node(self.node);
        let last = index.min(self.last_saved_index()).min(node.last_index());
        if last > node.durable {
            self.emit_note(Body::Durable { last });
        }
    }

    fn on_leader(&mut self, life: Life<'_>, term: u64, later_steps: &[FactStep<'_>]) {
        let leader = self.node;
        let node = self.judge.model.node(leader);
        if node.leader_term() == Some(term) {
            return;
        }

        // A single voter can lead before its term is saved. That has no effect until it syncs or commits an entry.
        // Without the fact `term`, it is unknown whether the term awaits a sync.
        let saved = &self.state().saved;
        let has_written_term = saved.can_have_saved_term(ALL_SYNCED, term, None);
        let awaits_sync = has_written_term && !saved.can_have_saved_term(self.last_sync_start, term, None);
        let is_only_voter = node.configuration.is_quorum(|voter| voter == leader);
        if is_only_voter && awaits_sync {
            let next_sync = self.facts.machines.history(life.machine).sync_after(self.now.number());
            let mut rest_of_life = later_steps.iter().filter(|step| step.life.began == life.began);
            if let Some(sync) = next_sync
                && sync.boot == life.boot
            {
                // Judge the election as if it followed that sync.
                self.last_sync_start = sync.began.number();
            } else if !rest_of_life.any(|step| matches!(step.change, Change::Commit { .. })) {
                self.state_mut().is_ignored = true;
                return;
            }
        }

        // A leader has counted its own vote, which is a promise. The term alone can be saved although the vote is not.
        self.state_mut().earlier_members.clear();
        self.promise_term(term, None);
        self.promise_term(term, Some(leader));
        self.emit_note(Body::Role { role: Role::Leader, term, leader });
        self.emit_transition(Transition::GrantsVote { candidate: leader, term });
        self.emit_transition(Transition::TurnEnded);
    }

    fn on_append(&mut self, index: u64, term: u64, kind: EntryKind, hash: Option<u64>, voters: Option<&str>) {
        let model = &self.judge.model;
        let members = voters.map(|voters| self.group.configuration(voters, ""));
        let kind = if members.is_some() { EntryKind::Config } else { kind };

        // A witness, which is a voter that stores no commands, reports no hash. Use that of any known entry with this
        // index and term.
        let known_hash = model.tree.find_other_entry(index, term, ROOT).map(|id| model.tree.entry(id).hash);
        let hash = match &members {
            Some(members) => members.hash(),
            None => hash.or(known_hash).unwrap_or(UNKNOWN_HASH),
        };

        // The note raises the node's term to that of the entry. But the reported term counts: a deposed leader of
        // hashicorp/raft can pass on the entries of its successor.
        let old_entry = model.node(self.node).entry_at(index);
        let reported_term = model.node(self.node).term;
        self.emit_note(Body::Append { index, term, kind, hash });
        if self.judge.model.node(self.node).role.is_some() {
            self.judge.model.node_mut(self.node).term = reported_term;
        }

        // A new entry needs a new sync. One that is only written again does not.
        let entry = self.judge.model.node(self.node).entry_at(index);
        let event = self.now.number();
        if entry != old_entry {
            self.state_mut().saved.truncate_after(index.saturating_sub(1));
        }
        self.state_mut().saved.add_entries(event, index);

        if let Some(entry) = entry
            && let Some(members) = members
        {
            self.judge.model.record_members(entry, members);
            // The node can report its members later, so only this rule sees the end of the turn.
            let step = self.end_of_turn();
            self.judge.rules.one_change_at_a_time.observe(&step, &self.judge.model);
        }
    }

    fn on_truncate(&mut self, from: u64) {
        self.state_mut().keeps_stale_entries = false;
        self.state_mut().saved.truncate_after(from.saturating_sub(1));

        // Each log of the model keeps the whole base.
        let base = self.judge.model.tree.base();
        let from = if base > 0 { from.max(base + 1) } else { from };
        if from <= self.judge.model.node(self.node).last_index() {
            self.emit_note(Body::Truncate { from });
        }
    }

    /// Whether the log of the node has an entry. Within the base, each term matches.
    fn has_entry(&self, index: u64, term: u64) -> bool {
        let model = &self.judge.model;
        index <= model.tree.base()
            || model.node(self.node).entry_at(index).is_some_and(|id| self.term_of_entry(id) == term)
    }

    /// The node takes a snapshot. That has only committed entries, so it implies a commit.
    fn on_snapshot(&mut self, index: u64, term: u64) {
        if !self.has_entry(index, term) {
            // Leave a snapshot that does not match the log to the rules.
            self.emit_note(Body::Snapshot { index, term, prefix: UNKNOWN_HASH, state: UNKNOWN_HASH });
        } else if index > self.judge.model.commit_of(self.node) {
            self.emit_commit(index);
        }
    }

    /// The node installs a snapshot. With `is_saved`, that snapshot needs no further sync.
    fn on_install(&mut self, life: Life<'_>, index: u64, term: u64, is_saved: bool) {
        let written_in = if is_saved { FROM_DISK } else { self.now.number() };
        if !self.has_entry(index, term) {
            // hashicorp/raft leaves conflicting entries in most stores. If it removes them, its tap reports `truncate`.
            let has_conflict = self.judge.model.node(self.node).last_index() >= index;
            if has_conflict && life.start.library == Some(Library::HashicorpRaft) {
                self.state_mut().keeps_stale_entries = true;
            }

            // The snapshot replaces the log. Keep the old commit index, so that the new one is judged below.
            let old_commit = self.judge.model.commit_of(self.node);
            self.emit_note(Body::Install { index, term, prefix: UNKNOWN_HASH, state: UNKNOWN_HASH });
            let node = self.judge.model.node_mut(self.node);
            node.commit = old_commit.min(node.last_index());
            self.state_mut().saved.truncate_after(old_commit);
            self.state_mut().saved.add_entries(written_in, index);
        } else if self.last_saved_index() < index {
            // A log that has the last entry of the snapshot stays (figure 13). The entries after that one do not
            // count as read from the disk, even if the snapshot does.
            let last_index = self.judge.model.node(self.node).last_index();
            self.state_mut().saved.add_entries(written_in, index);
            self.state_mut().saved.add_entries(written_in.max(FROM_DISK.next()), last_index);
        }

        self.judge.model.node_mut(self.node).applied = index;
        if index > self.judge.model.commit_of(self.node) {
            self.emit_commit(index);
        }
    }

    /// The note needs more than the fact has. The entry in the model supplies that, and each result counts as empty.
    fn on_apply(&mut self, index: u64, hash: Option<u64>) {
        let model = &self.judge.model;
        let entry = model.node(self.node).entry_at(index).filter(|id| *id != ROOT).map(|id| model.tree.entry(id));
        let term = entry.map_or(0, |entry| entry.term);
        let command = entry.map_or(UNKNOWN_HASH, |entry| hash.unwrap_or(entry.hash));
        self.emit_note(Body::Apply { index, term, command, result: raftbox_abi::hash(b"") });
    }

    fn on_vote_sent(&mut self, term: u64, candidate: &str) {
        let candidate = self.group.node_number(candidate);
        self.promise_term(term, Some(candidate));
        self.emit_transition(Transition::GrantsVote { candidate, term });
    }

    fn on_ack_sent(&mut self, term: u64, index: u64) {
        // While the reply waited, a later leader can have replaced its entry. The reply does not promise the new one.
        let node = self.judge.model.node(self.node);
        let is_replaced =
            node.term > term && node.entry_at(index).is_some_and(|entry| self.term_of_entry(entry) > term);

        if term > node.hard_state.term {
            self.promise_term(term, None);
        }
        if !is_replaced {
            self.promise_entries(index);
        }
        self.emit_transition(Transition::Acknowledges { term, index });
    }

    fn on_commit(&mut self, index: u64) {
        // A snapshot can have moved the model's commit index ahead. A report that only catches up is no step back.
        let previous = std::mem::replace(&mut self.state_mut().reported_commit, index);
        if index < previous || index > self.judge.model.commit_of(self.node) {
            self.emit_commit(index);
        }
    }

    /// Sets the commit index of the node, and lets the judge check its quorum.
    fn emit_commit(&mut self, index: u64) {
        let model = &self.judge.model;
        let entry = match model.node(self.node).entry_at(index) {
            Some(entry) if index > model.highest_commit() => entry,
            // Only the first commit of an entry needs a quorum.
            _ => {
                self.emit_note(Body::Commit { index });
                return;
            }
        };

        // Each of the first members writes the first configuration into its own log, and commits it without a quorum.
        let entry_term = self.term_of_entry(entry);
        if entry_term <= 1 && model.leadership(entry_term).is_none() {
            self.judge.model.on_commit(self.node, index);
            return;
        }

        // If the quorum needs the node's own copy, this commit promises that copy.
        let current_members = model.node(self.node).configuration.clone();
        let deciding_members = self.find_deciding_members(index, entry).clone();
        if !deciding_members.is_quorum(|voter| self.has_promised_copy(voter, index, entry)) {
            self.promise_entries(index);
        }

        // The rules check the quorum by the node's members, so it has the deciding ones for this note.
        self.judge.model.node_mut(self.node).configuration = deciding_members;
        self.emit_note(Body::Commit { index });
        // Once the earlier members have committed the change, they can elect no leader without it. So the current ones
        // succeed them.
        if self.judge.model.committed_members() == Some(&current_members) {
            let step = self.end_of_turn();
            self.judge.rules.configuration_safety.check_configuration(&step, index, &current_members);
        }
        self.judge.model.node_mut(self.node).configuration = current_members;
    }

    /// Returns the node's newest members among which an entry has a quorum, or else its current ones.
    ///
    /// A leader can report a commit some time after it has decided it, and have other members by then.
    fn find_deciding_members(&self, index: u64, entry: EntryId) -> &Configuration {
        let model = &self.judge.model;
        let leadership = model.leaderships.iter().rfind(|leadership| leadership.node == self.node);
        let counts_for_quorum = |voter| {
            if voter == self.node && self.last_saved_index() >= index {
                return true;
            }
            self.has_promised_copy(voter, index, entry)
                && leadership.is_none_or(|leadership| commit_rule::has_acknowledged(model, leadership, voter, index))
        };

        // Members that were replaced before the entry existed cannot have committed it.
        let current = &model.node(self.node).configuration;
        let earlier = self.state().earlier_members.iter().rev().take_while(|earlier| earlier.last_index >= index);
        let mut newest_first = std::iter::once(current).chain(earlier.map(|earlier| &earlier.members));
        newest_first.find(|members| members.is_quorum(counts_for_quorum)).unwrap_or(current)
    }

    fn has_promised_copy(&self, voter: NodeId, index: u64, entry: EntryId) -> bool {
        self.judge.model.find_node(voter).is_some_and(|node| node.has_durable(index, entry))
    }
}
