//! Turns the facts of a group into notes for its judge.
//!
//! A sync of any file can have saved the data of a node, so raftbox knows only what is *not* durable. The judge therefore learns of durable data
//! only when a node promises it: with a reply, or by counting its own copy. A restart must keep exactly that.

use super::RaftFacts;
use super::groups::FactGroup;
use super::past::OldLogs;
use super::saved::{FROM_DISK, SavedTimes};
use super::step::{FactStep, Life};
use crate::model::{HardState, NodeStep, Transition};
use crate::quorum::Configuration;
use crate::tree::{Id, ROOT};
use crate::{RaftJudge, Sight, Sighting, Wording, commit_rule};
use raftbox_abi::note::{Body, EntryKind, Note, Role};
use raftbox_event::{Cause, Effect, Event, EventNumber, NodeId};
use raftbox_observe::facts::{Change, Start};
use raftbox_observe::{EventRef, Observed};

/// The state of a node that the model lacks.
#[derive(Clone, Debug, Default)]
struct FactNodeState {
    /// The event of its last start.
    began: EventNumber,
    saved: SavedTimes,
    /// The commit index that it has reported. The model also counts a snapshot.
    commit: u64,
    /// Its earlier members as a leader, each with the last index of its log at their end.
    earlier_members: Vec<(u64, Configuration)>,
    /// Whether its facts are ignored until its next start, because they have no lasting effect.
    is_ignored: bool,
    /// Whether it has reported only members and roles since its start.
    is_starting: bool,
}

pub(super) struct FactSource<'a> {
    all: &'a RaftFacts,
    group: &'a FactGroup<'a>,
    judge: RaftJudge,
    states: Vec<FactNodeState>,
    /// The event and the node of the current step.
    now: EventRef,
    node: NodeId,
    /// The event in which the newest finished sync of that node began.
    synced: EventNumber,
}

/// Returns the judge of a group after its steps.
pub(super) fn judge(all: &RaftFacts, group: &FactGroup<'_>, sight: Sight) -> RaftJudge {
    let count = group.nodes.values().copied().max().unwrap_or(0);
    let mut judge = RaftJudge::new(count, sight, Wording::Facts);
    judge.model.has_turns = false;
    judge.rules.members_follow_log.counts_appended = true;

    let steps = group.regular_steps();
    let old_logs = OldLogs::of(steps);
    judge.model.begin_at(old_logs.end, 0);
    judge.rules.members_follow_log.has_old_changes = old_logs.end.0 > 0;
    judge.rules.election_restriction.uncertain_end = old_logs.diverge.then_some(old_logs.end.0);

    let states = vec![FactNodeState::default(); count as usize + 1];
    let mut source =
        FactSource { all, group, judge, states, now: EventRef::default(), node: 0, synced: EventNumber::FIRST };
    for (position, step) in steps.iter().enumerate() {
        source.step(step, &steps[position..]);
    }
    source.judge
}

impl FactSource<'_> {
    fn state(&mut self) -> &mut FactNodeState {
        &mut self.states[self.node as usize]
    }

    fn observe(&mut self, event: &Event<'_>, note: Option<&Note>) {
        self.judge.observe(&Observed { index: self.now.event, at: self.now.at, event, note });
    }

    fn note(&mut self, body: Body) {
        self.observe(
            &Event::Effect(Effect::Note { node: self.node, kind: 0, body: &[] }),
            Some(&Note { group: 0, body }),
        );
    }

    fn judge(&mut self, transition: Transition) {
        self.judge.judge_step(self.now, self.node, transition);
    }

    fn end_of_step(&self) -> NodeStep {
        NodeStep {
            event: self.now.number(),
            at: self.now.at,
            node: self.node,
            transition: Transition::TurnEnded,
            error: None,
        }
    }

    /// Processes a step. `rest` has it, and all later ones.
    fn step(&mut self, &FactStep { moment, life, change, decided }: &FactStep<'_>, rest: &[FactStep<'_>]) {
        (self.now, self.node) = (moment, self.group.number(life.id));
        let is_judged = self.all.without_durability(life.machine).is_none();
        self.synced =
            if is_judged { self.all.machines.of(life.machine).synced_from(moment.number()) } else { EventNumber::MAX };
        self.state().is_starting &= matches!(change, Change::Members { .. } | Change::Role { .. });
        match change {
            Change::Start(start) => self.start(life, start),
            _ if self.state().is_ignored => {}
            Change::Term { term, vote } => self.save_term(life, term, vote),
            Change::Role { role: Role::Leader, term, .. } => self.lead(life, term, rest),
            Change::Role { role, term, .. } => {
                self.note(Body::Role { role, term, leader: 0 });
                if role == Role::Candidate {
                    self.judge(Transition::TurnEnded);
                }
            }
            Change::Append { index, term, kind, hash, voters } => self.append(index, term, kind, hash, voters),
            Change::Truncate { from } => {
                self.state().saved.cut(from.saturating_sub(1));
                let base = self.judge.model.tree.base();
                let from = if base > 0 { from.max(base + 1) } else { from };
                if from <= self.judge.model.node(self.node).last() {
                    self.note(Body::Truncate { from });
                }
            }
            Change::Snapshot { index, term } => self.snapshot(index, term),
            Change::Install { index, term, is_saved } => self.install(index, term, is_saved),
            Change::Members { voters, outgoing } => {
                let (members, node) =
                    (self.group.configuration(voters, outgoing), self.judge.model.node_mut(self.node));
                let earlier = (node.last(), std::mem::replace(&mut node.configuration, members));
                self.state().earlier_members.push(earlier);
                self.check_first_members(life, &rest[1..]);
            }
            Change::Vote { term, candidate } => self.vote(term, self.group.number(candidate), decided.is_some()),
            Change::Ack { term, index } => self.acknowledge(term, index, decided.is_some()),
            Change::Heard { from, term, index: Some(index) } => {
                let follower = self.group.number(from);
                self.judge.sighted(moment, self.node, Sighting::Acknowledged { follower, term, index });
            }
            Change::Commit { index } => {
                let before = std::mem::replace(&mut self.state().commit, index);
                if index < before || index > self.judge.model.commit_of(self.node) {
                    self.commit(index);
                }
            }
            Change::Apply { index, hash } => {
                let model = &self.judge.model;
                let entry = model.node(self.node).at(index).filter(|id| *id != ROOT).map(|id| model.tree.entry(id));
                let (term, command) = entry.map_or((0, 0), |entry| (entry.term, hash.unwrap_or(entry.hash)));
                self.note(Body::Apply { index, term, command, result: raftbox_abi::hash(b"") });
            }
            Change::Heard { .. } | Change::Override { .. } => {}
        }
    }

    fn start(&mut self, life: Life<'_>, Start { term, vote, last, snapshot, voters, .. }: Start<'_>) {
        let (node, began, vote) = (self.node, self.state().began, vote.map(|id| self.group.number(id)));
        *self.state() = FactNodeState {
            began: self.now.number(),
            saved: SavedTimes::new(term, vote, last.0),
            is_starting: true,
            ..FactNodeState::default()
        };
        self.observe(&Event::Cause(Cause::Crash { node }), None);
        self.observe(&Event::Cause(Cause::Boot { node, survivors: Vec::new() }), None);
        // A log with one entry has the first members of its group there.
        let first = if last.0 == 1 { voters.map(|voters| self.group.configuration(voters, "")) } else { None };
        let may_forget = self.all.may_forget(life.machine, began..self.now.number());
        let model = &mut self.judge.model;
        let last = if last.0 <= model.tree.base() { model.tree.end(ROOT) } else { last };
        let log = model.find_recovered(last, first);
        if !may_forget && log.is_some_and(|log| self.brings_back_entries(log, snapshot)) {
            // No log of the model has this mixture of entries. Further messages about it would be false.
            return self.judge.model.lose_recovered(node);
        }

        let model = &mut self.judge.model;
        let (promised, durable) = model.limit_promises(node, log, may_forget);
        let snapshot = log.map_or((0, 0), |log| model.tree.end(model.tree.up_to(log, snapshot)));
        let prefix = log.filter(|log| *log != ROOT).map_or(0, |log| model.tree.entry(log).prefix);
        let vote = vote.unwrap_or(if promised.term == term { promised.vote } else { 0 });
        let has_promised = model.node(node).voted(term).is_some();
        // At the node's first start, an unknown log is a copy of one that the judge has lost. That is no violation.
        if log.is_none() && began == EventNumber::FIRST {
            model.lose_recovered(node);
        } else {
            self.note(Body::Recovered { term, vote, snapshot, last, prefix });
        }
        self.judge.model.keep_promises(node, promised, durable, (!has_promised).then_some(term));
    }

    /// Reports a start whose log has other entries than the snapshot, although the node had replaced those.
    fn brings_back_entries(&mut self, log: Id, snapshot: u64) -> bool {
        let step = self.end_of_step();
        let RaftJudge { model, rules, .. } = &mut self.judge;
        let Some(committed) = model.committed_at(snapshot) else { return false };
        let had_replaced = model.node(self.node).at(snapshot) == Some(committed);

        let is_wrong = had_replaced && model.tree.index(log) > snapshot && !model.tree.holds(log, committed);
        if is_wrong {
            rules.durable_state_monotonic.report_returned(&step, model, log, committed);
        }
        is_wrong
    }

    /// Judges the members that a node has after its start. It can report several in a row, while it reads its log.
    fn check_first_members(&mut self, life: Life<'_>, later: &[FactStep<'_>]) {
        if !self.state().is_starting {
            return;
        }
        let next = later
            .iter()
            .take_while(|step| step.moment.number() <= life.last)
            .find(|step| step.life.began == life.began);
        if next.is_some_and(|step| !matches!(step.change, Change::Members { .. })) {
            self.state().is_starting = false;
            let step = self.end_of_step();
            self.judge.rules.members_follow_log.check_start(&step, &self.judge.model);
        }
    }

    fn save_term(&mut self, life: Life<'_>, term: u64, vote: Option<&str>) {
        // hashicorp/raft saves a term without touching its vote. Its tap, which does not know the vote at a start, reports an empty one then.
        let saves_apart = life.start.is_tap && life.start.vote.is_none();
        if vote == Some("")
            && !saves_apart
            && let Some(candidate) = self.state().saved.vote_in(term)
        {
            let step = self.end_of_step();
            self.judge.rules.one_durable_vote.report_cleared(&step, term, candidate);
        }

        let vote = self.group.number(vote.unwrap_or_default());
        self.states[self.node as usize].saved.add_term(self.now.number(), term, vote);
    }

    /// Tells the judge that a term is durable with a vote, if a sync can have saved them.
    fn promise_term(&mut self, term: u64, vote: Option<NodeId>) {
        if self.states[self.node as usize].saved.has_term(self.synced, term, vote) {
            let known = self.judge.model.node(self.node).voted(term);
            let transition = self.judge.model.promise(self.node, HardState { term, vote: vote.or(known).unwrap_or(0) });
            self.judge(transition);
        }
    }

    /// Does the same for the entries up to an index.
    fn promise_entries(&mut self, index: u64) {
        let node = self.judge.model.node(self.node);
        let last = index.min(self.states[self.node as usize].saved.entries(self.synced)).min(node.last());
        if last > node.durable {
            self.note(Body::Durable { last });
        }
    }

    fn lead(&mut self, life: Life<'_>, term: u64, rest: &[FactStep<'_>]) {
        let (id, node) = (self.node, self.judge.model.node(self.node));
        if node.leads() == Some(term) {
            return;
        }
        // A single voter can lead at once. That has no effect until it saves its term or commits an entry. Without the fact `term`, that is unknown.
        let saved = &self.states[id as usize].saved;
        let is_saving = saved.has_term(EventNumber::MAX, term, None) && !saved.has_term(self.synced, term, None);
        if node.configuration.is_quorum(|voter| voter == id) && is_saving {
            let sync = self.all.machines.of(life.machine).sync_after(self.now.number());
            let commits =
                |step: &FactStep<'_>| step.life.began == life.began && matches!(step.change, Change::Commit { .. });
            match sync.filter(|sync| sync.boot == life.boot) {
                Some(sync) => self.synced = sync.began.number(),
                None if !rest.iter().any(commits) => return self.state().is_ignored = true,
                None => {}
            }
        }
        self.state().earlier_members.clear();
        self.promise_term(term, None);
        self.promise_term(term, Some(id));
        self.note(Body::Role { role: Role::Leader, term, leader: id });
        self.judge(Transition::GrantsVote { candidate: id, term });
        self.judge(Transition::TurnEnded);
    }

    fn append(&mut self, index: u64, term: u64, kind: EntryKind, hash: Option<u64>, voters: Option<&str>) {
        let (members, model) = (voters.map(|voters| self.group.configuration(voters, "")), &self.judge.model);
        // A witness, which is a voter that stores no commands, reports no hash. Use the hash that another node has reported.
        let known = model.tree.twin(index, term, ROOT).map(|id| model.tree.entry(id).hash);
        let hash = match &members {
            Some(members) => members.hash(),
            None => hash.or(known).unwrap_or(0),
        };
        let (before, own_term) = (model.node(self.node).at(index), model.node(self.node).term);
        self.note(Body::Append { index, term, kind: if members.is_some() { EntryKind::Config } else { kind }, hash });
        // The reported term counts, not that of the entry: a deposed leader of hashicorp/raft can pass on the entries of its successor.
        if self.judge.model.node(self.node).role.is_some() {
            self.judge.model.node_mut(self.node).term = own_term;
        }
        let (entry, since) = (self.judge.model.node(self.node).at(index), self.now.number());
        if entry != before {
            self.state().saved.cut(index.saturating_sub(1));
        }
        self.state().saved.add_entries(since, index);
        if let Some((entry, members)) = entry.zip(members) {
            self.judge.model.name_members(entry, members);
            // The node can report its members later, so only this rule sees the end of the step.
            let end = self.end_of_step();
            self.judge.rules.one_change_at_a_time.observe(&end, &self.judge.model);
        }
    }

    /// Whether the log of the node has an entry.
    fn has(&self, index: u64, term: u64) -> bool {
        let model = &self.judge.model;
        index <= model.tree.base() || model.node(self.node).at(index).is_some_and(|id| model.tree.end(id).1 == term)
    }

    /// A snapshot has only committed entries.
    fn snapshot(&mut self, index: u64, term: u64) {
        if !self.has(index, term) {
            self.note(Body::Snapshot { index, term, prefix: 0, state: 0 });
        } else if index > self.judge.model.commit_of(self.node) {
            self.commit(index);
        }
    }

    /// A log that has the last entry of the snapshot stays (figure 13).
    fn install(&mut self, index: u64, term: u64, is_saved: bool) {
        let since = if is_saved { FROM_DISK } else { self.now.number() };
        if !self.has(index, term) {
            let commit = self.judge.model.commit_of(self.node);
            self.note(Body::Install { index, term, prefix: 0, state: 0 });
            let node = self.judge.model.node_mut(self.node);
            node.commit = commit.min(node.last());
            self.state().saved.cut(commit);
            self.state().saved.add_entries(since, index);
        } else if self.states[self.node as usize].saved.entries(self.synced) < index {
            let last = self.judge.model.node(self.node).last();
            self.state().saved.add_entries(since, index);
            self.state().saved.add_entries(since.max(FROM_DISK.next()), last);
        }
        self.judge.model.node_mut(self.node).applied = index;
        if index > self.judge.model.commit_of(self.node) {
            self.commit(index);
        }
    }

    fn vote(&mut self, term: u64, candidate: NodeId, leaves: bool) {
        if leaves {
            self.promise_term(term, Some(candidate));
            self.judge(Transition::GrantsVote { candidate, term });
        } else {
            self.judge(Transition::Chooses { candidate, term });
            self.judge(Transition::TurnEnded);
        }
    }

    fn acknowledge(&mut self, term: u64, index: u64, leaves: bool) {
        if !leaves {
            self.judge(Transition::Accepts { term, index });
            return self.judge(Transition::TurnEnded);
        }
        let (model, node) = (&self.judge.model, self.judge.model.node(self.node));
        // While the reply waited, a later leader can have replaced its entry.
        let is_replaced = node.term > term && node.at(index).is_some_and(|entry| model.tree.end(entry).1 > term);
        if term > node.hard.term {
            self.promise_term(term, None);
        }
        if !is_replaced {
            self.promise_entries(index);
        }
        self.judge(Transition::Acknowledges { term, index });
    }

    fn commit(&mut self, index: u64) {
        let (id, model) = (self.node, &self.judge.model);
        let entry = match model.node(id).at(index) {
            Some(entry) if index > model.committed_to() => entry,
            // Only the first commit of an entry needs a quorum.
            _ => return self.note(Body::Commit { index }),
        };
        // Each of the first members writes the first configuration into its own log, and commits it without a quorum.
        if model.tree.end(entry).1 <= 1 && model.leadership(model.tree.end(entry).1).is_none() {
            self.judge.model.commit(id, index);
            return;
        }
        // A leader can report a commit some time after it has decided it, and have other members by then.
        let (led, state) = (model.leaderships.iter().rfind(|led| led.node == id), &self.states[id as usize]);
        let has_copy = |node| model.find(node).is_some_and(|node| node.has_durable(index, entry));
        let counts = |node| {
            node == id && state.saved.entries(self.synced) >= index
                || has_copy(node) && led.is_none_or(|led| commit_rule::counts(model, led, node, index))
        };
        let (present, earlier) = (model.node(id).configuration.clone(), state.earlier_members.iter().rev());
        let earlier = earlier.take_while(|(last, _)| *last >= index).map(|(_, members)| members);
        let mut all = std::iter::once(&present).chain(earlier);
        let members = all.find(|members| members.is_quorum(counts)).unwrap_or(&present).clone();
        // If the quorum needs the node's own copy, this commit promises that copy.
        if !members.is_quorum(has_copy) {
            self.promise_entries(index);
        }
        self.judge.model.node_mut(id).configuration = members;
        self.note(Body::Commit { index });
        // Once the earlier members have committed the change, they can elect no leader without it. So the present ones succeed them.
        if self.judge.model.members() == Some(&present) {
            let end = self.end_of_step();
            self.judge.rules.configuration_safety.decide(&end, index, &present);
        }
        self.judge.model.node_mut(id).configuration = present;
    }
}
