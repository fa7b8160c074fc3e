//! One Raft node: its state, its entry point, and the rules that all roles share.
//!
//! The *shell* (`crate::guest`) owns the clock, the disk and the network. It passes each event to [`Raft::step`], and
//! then performs the outputs that [`Raft::poll`] returns. `step` dispatches to the handlers of the roles, which are
//! further `impl` blocks in `follower.rs`, `candidate.rs` and `leader.rs`.
//!
//! This file has the parts that do not depend on the role:
//!
//! - The term. A message with a higher term turns any node into a follower (paper 5.1). The term and the vote in it are
//!   the *hard state*. No message leaves the node until the hard state is durable.
//! - Appends, truncations and commits. Each also outputs a *note*, which reports the change to the checkers.
//! - The *alarm*, which is the node's only timer. It is a leader's heartbeat timer, and any other node's election
//!   timer.

use std::collections::VecDeque;
use std::rc::Rc;

use super::candidate::Votes;
use super::config::{Config, is_valid_node_id};
use super::entry::{Entry, Payload, Position};
use super::follower::{AppendRequest, Follower};
use super::input::{Entropy, Input, Restored};
use super::leader::{Leader, Peer};
use super::log::Log;
use super::membership::{Configuration, Memberships};
use super::message::{Body, Message, Verdict};
use super::note::{Note, Role};
use super::output::{HaltReason, HardState, Outcome, Output, Record};
use super::persistence::Persistence;
use super::refusal::{ProposalRefusal, Refusal};
use super::snapshot::Snapshots;
use super::{Index, Micros, NodeId, Term};

/// The maximum number of entries that one step applies.
///
/// A restarted node may learn at once that its whole log is committed. The outputs of that step must still fit into the
/// node's memory, and into the host's limits for one call.
const APPLY_MAX: u64 = 4096;

/// One Raft node.
#[derive(Clone, Debug)]
pub struct Raft {
    pub(super) id: NodeId,
    /// The settings, such as timeouts and size limits.
    pub(super) config: Config,
    /// The members of the cluster: the committed configuration, and each later one in the log.
    pub(super) memberships: Memberships,
    /// `currentTerm` and `votedFor` of figure 2. They can be ahead of the disk.
    pub(super) hard_state: HardState,
    pub(super) log: Log,
    /// Both `commitIndex` and `lastApplied` of figure 2, because a step applies each entry that it commits.
    pub(super) commit: Index,
    pub(super) state: State,
    /// Tracks which writes are durable, and holds the messages that wait for a sync.
    pub(super) persistence: Persistence,
    pub(super) snapshots: Snapshots,
    /// The size of the entries after `commit`.
    pub(super) uncommitted_bytes: u64,
    /// The time of this step.
    pub(super) now: Micros,
    /// The election timeout drawn for this campaign, or for the next.
    pub(super) election_timeout_us: Micros,
    /// The time of the next heartbeat or election timeout.
    pub(super) deadline: Micros,
    /// The deadline that the shell was last given, or `None` if that alarm has fired.
    alarm: Option<Micros>,
    /// The highest timestamp of a command since the boot, committed or not. A new command never gets a lower one.
    pub(super) log_time: Micros,
    /// The ID for the next `ReadIndex` request to a leader (`read.rs`).
    pub(super) next_read_context: u64,
    /// The node refuses votes until this time, because a leader that it heard from may hold a lease (`read.rs`).
    pub(super) no_vote_until: Micros,
    pub(super) outputs: VecDeque<Output>,
    /// Whether the node waits for the shell's answer to an [`Output::Check`].
    pub(super) is_checking_snapshot: bool,
    /// Whether a sync has failed. A halted node ignores all inputs.
    halted: bool,
}

/// The current role, with the volatile state that only this role needs.
#[derive(Clone, Debug)]
pub(super) enum State {
    Follower(Follower),
    PreCandidate(Votes),
    Candidate(Votes),
    Leader(Leader),
}

impl Raft {
    /// Boots a node as a follower, from the state that recovery read from its disk. Drain [`Raft::poll`] afterwards.
    ///
    /// `membership` is the cluster's initial configuration. A configuration in the snapshot or in the log overrides it.
    ///
    /// The commit index is volatile (figure 2), so it restarts at the end of the snapshot. The node applies the later
    /// entries again when it learns that they are committed.
    pub fn new(
        id: NodeId,
        config: Config,
        membership: Configuration,
        restored: Restored,
        now: Micros,
        entropy: &mut dyn Entropy,
    ) -> Self {
        assert!(is_valid_node_id(id), "0 is nobody, and no node");
        assert_eq!(config.check(), Ok(()), "the configuration must be sound");
        let Restored { term, vote, snapshot, log } = restored;
        let last = snapshot.as_ref().map_or(Position::default(), |snapshot| snapshot.last);
        assert_eq!(last, log.base(), "the log begins where the snapshot ends");
        assert!(term >= log.last().term, "the log is ahead of term {term}: {}", log.last());
        let hard_state = HardState { term, vote };

        // Replay the changes of membership. Each takes effect as soon as it is in the log (paper 6).
        let mut memberships = match snapshot {
            Some(snapshot) => Memberships::new(snapshot.configured, snapshot.configuration),
            None => Memberships::new(0, Rc::new(membership)),
        };
        for (index, entry) in log.iter() {
            if let Payload::Config(configuration) = &entry.payload {
                memberships.push(index, Rc::clone(configuration));
            }
        }

        let mut raft = Self {
            id,
            memberships,
            hard_state,
            commit: log.base().index,
            state: State::Follower(Follower::default()),
            persistence: Persistence::new(hard_state, log.last().index),
            snapshots: Snapshots::new(last),
            uncommitted_bytes: log.bytes(),
            now,
            election_timeout_us: 0,
            deadline: 0,
            alarm: None,
            log_time: log.iter().map(|(_, entry)| entry.payload.at()).max().unwrap_or(0),
            next_read_context: 0,
            // The node may have confirmed a leader's lease just before it crashed.
            no_vote_until: if config.lease { now.saturating_add(config.election_min_us) } else { 0 },
            outputs: VecDeque::new(),
            is_checking_snapshot: false,
            halted: false,
            config,
            log,
        };
        raft.note_config();
        raft.note_role();

        raft.draw_election_timeout(entropy);
        // Each boot starts at another ID, so that a late reply to an earlier boot matches no request.
        raft.next_read_context = entropy.draw();
        raft.reset_election_timer();
        raft.finish_step();
        raft
    }

    /// Handles one input, at time `now` of this node's clock. Drain [`Raft::poll`] afterwards.
    pub fn step(&mut self, now: Micros, entropy: &mut dyn Entropy, input: Input) {
        if self.halted {
            return;
        }
        self.now = now;

        match input {
            Input::Message { from, message } => self.on_message(from, message, entropy),
            Input::Alarm => self.on_alarm(entropy),
            Input::Propose { token, command } => self.on_proposal(token, |leader| leader.append_command(command)),
            Input::Reconfigure { token, step } => {
                self.on_proposal(token, |leader| leader.append_membership_step(&step));
            }
            Input::Transfer { token, to } => self.on_transfer(token, to),
            Input::Arrived { snapshot, image, whole } => self.on_snapshot_checked(snapshot, image, whole),
            Input::Damaged => self.renew_snapshot(),
            Input::Read { token, lease } => self.on_read(token, lease),
            Input::Compact { token } => {
                self.take_snapshot();
                self.output(Output::Proposal { token, outcome: Outcome::Begun });
            }
            Input::Synced { ticket, result: Ok(()) } => self.on_synced(ticket),
            Input::Synced { ticket, result: Err(()) } => {
                self.halt(HaltReason::SyncFailed { ticket });
            }
        }

        // While the shell checks a received snapshot, the step is not over. It continues with `Input::Arrived`.
        if !self.halted && !self.is_checking_snapshot {
            self.finish_step();
        }
    }

    /// Returns the next action for the shell, which must perform the actions in this order.
    pub fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Returns the ID of this node.
    #[must_use]
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// The current term.
    #[must_use]
    pub fn term(&self) -> Term {
        self.hard_state.term
    }

    /// The vote given in the current term.
    #[must_use]
    pub fn vote(&self) -> Option<NodeId> {
        self.hard_state.vote
    }

    /// The role.
    #[must_use]
    pub fn role(&self) -> Role {
        match self.state {
            State::Follower(_) => Role::Follower,
            State::PreCandidate(_) => Role::PreCandidate,
            State::Candidate(_) => Role::Candidate,
            State::Leader(_) => Role::Leader,
        }
    }

    /// The leader of the current term, as far as known.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        match &self.state {
            State::Leader(_) => Some(self.id),
            State::Follower(follower) => follower.leader(),
            State::PreCandidate(_) | State::Candidate(_) => None,
        }
    }

    /// The log.
    #[must_use]
    pub fn log(&self) -> &Log {
        &self.log
    }

    /// The last index known to be committed, and handed out to be applied.
    #[must_use]
    pub fn commit(&self) -> Index {
        self.commit
    }

    /// The last index that is durable on this node's disk.
    #[must_use]
    pub fn durable(&self) -> Index {
        self.persistence.durable_last()
    }

    /// The members of the cluster: the last configuration in the log, committed or not (paper 6).
    #[must_use]
    pub fn membership(&self) -> &Configuration {
        self.memberships.current()
    }

    /// When the alarm goes off.
    #[must_use]
    pub fn deadline(&self) -> Micros {
        self.deadline
    }

    /// Returns a leader's view of the other members. It is empty in other roles.
    #[must_use]
    pub fn peers(&self) -> &[Peer] {
        match &self.state {
            State::Leader(leader) => leader.peers(),
            _ => &[],
        }
    }

    /// Applies the rules for terms (paper 5.1), and passes the message to its handler.
    fn on_message(&mut self, from: NodeId, message: Message, entropy: &mut dyn Entropy) {
        let Message { term, body } = message;

        // A pre-vote carries a term that its sender has not entered, so it must not raise this node's term (thesis
        // 9.6).
        if let Body::PreVote { last } = body {
            return self.on_pre_vote(from, term, last);
        }

        // A node with a live leader ignores a vote request, including its term (thesis 4.2.3). With leases, it does so
        // even if it has already learned that term from another message.
        if let Body::RequestVote { transfer: false, .. } = body
            && (term > self.term() || self.config.lease)
            && self.ignores_vote(from)
        {
            return;
        }

        if term > self.term() {
            // Only a leader sends appends and snapshots, so they also identify the leader of the new term.
            let leader = match body {
                Body::AppendEntries { .. } | Body::InstallSnapshot(_) => Some(from),
                _ => None,
            };
            self.adopt_term(term, leader);
        }

        // The message's term is either current or stale. A stale candidate or leader gets a refusal, from which it
        // learns the current term.
        let is_current_term = term == self.term();
        match body {
            Body::PreVote { .. } => unreachable!("handled above"),
            Body::RequestVote { last, .. } => self.on_request_vote(from, term, last),
            Body::TimeoutNow if is_current_term => self.on_timeout_now(from, entropy),
            Body::AppendEntries { prev, entries, commit, round } if is_current_term => {
                self.on_append_entries(from, AppendRequest { prev, entries, commit, round });
            }
            Body::InstallSnapshot(chunk) if is_current_term => self.on_chunk(from, *chunk),
            Body::AppendEntries { .. } | Body::InstallSnapshot(_) => self.refuse_stale_append(from, term),

            // The voter may be in an earlier term, so `answers` identifies the campaign.
            Body::PreVoteReply { answers, granted } => {
                self.on_pre_vote_reply(from, answers, granted, entropy);
            }
            Body::RequestVoteReply { granted } if is_current_term => {
                self.on_request_vote_reply(from, granted);
            }
            Body::AppendReply { verdict, round } if is_current_term => self.on_append_reply(from, verdict, round),
            Body::ReadIndex { context } if is_current_term => self.on_read_index(from, context),
            Body::ReadIndexReply { context, index } if is_current_term => self.on_read_index_reply(context, index),
            Body::SnapshotReply { last, received, of, round } if is_current_term => {
                self.on_snapshot_reply(from, last, received, of, round);
            }

            // These messages mean nothing after their term has ended.
            Body::RequestVoteReply { .. }
            | Body::AppendReply { .. }
            | Body::SnapshotReply { .. }
            | Body::ReadIndex { .. }
            | Body::ReadIndexReply { .. }
            | Body::TimeoutNow => {}
        }
    }

    /// Handles a leader's heartbeat timer, or another node's election timeout.
    fn on_alarm(&mut self, entropy: &mut dyn Entropy) {
        self.alarm = None;
        if let State::Leader(_) = self.state {
            if let Some(why) = self.step_down_reason() {
                self.note_refusal(Refusal::Leadership(why));
                return self.become_follower(None);
            }

            self.expire_transfer();
            self.advance_leader_commit();
            self.heartbeat_all();

            // A leader that has just committed its own removal is a follower here, and keeps its election timer.
            if let State::Leader(_) = self.state {
                self.reset_heartbeat_timer();
            }
        } else if self.memberships.may_campaign(self.id) {
            self.campaign(entropy);
        } else {
            // A learner or a removed node only waits for a leader.
            self.reset_election_timer();
        }
    }

    /// Handles a request for a new entry. `append` runs only on a leader, and returns the entry's index.
    fn on_proposal(&mut self, token: u64, append: impl FnOnce(&mut Self) -> Result<Index, ProposalRefusal>) {
        self.on_leader_request(token, |leader| {
            let index = append(leader)?;
            Ok(Outcome::Accepted { index, term: leader.term() })
        });
    }

    /// Handles a request to make `to` the leader.
    fn on_transfer(&mut self, token: u64, to: NodeId) {
        self.on_leader_request(token, |leader| leader.begin_transfer(to).map(|()| Outcome::Begun));
    }

    /// Runs `handle` on a leader, and outputs its result. Any other node refuses, and names the leader if it knows one.
    fn on_leader_request(&mut self, token: u64, handle: impl FnOnce(&mut Self) -> Result<Outcome, ProposalRefusal>) {
        let result = match self.state {
            State::Leader(_) => handle(self),
            _ => Err(ProposalRefusal::NotLeader { hint: self.leader() }),
        };

        let outcome = match result {
            Ok(outcome) => outcome,
            Err(why) => {
                self.note_refusal(Refusal::Proposal { token, why });
                Outcome::Refused(why)
            }
        };
        self.output(Output::Proposal { token, outcome });
    }

    /// Stops the node for good. It drops the held messages, because the writes that they wait for will never be
    /// durable.
    fn halt(&mut self, reason: HaltReason) {
        self.halted = true;
        self.persistence.drop_held();
        self.output(Output::Halt(reason));
    }

    /// Does the work that any input can make due.
    fn finish_step(&mut self) {
        self.write_hard_state();
        self.answer_applied_reads();
        self.snapshot_if_due();

        // The sync comes after all writes of the step, so that it covers them.
        if let Some(ticket) = self.persistence.begin_sync(self.log.last().index, self.now) {
            self.output(Output::Sync(ticket));
        }

        if self.alarm != Some(self.deadline) {
            self.alarm = Some(self.deadline);
            self.output(Output::Alarm(self.deadline));
        }
    }

    /// Moves to a higher term, as a follower that has not voted (paper 5.1).
    ///
    /// A running election timer is not reset. Otherwise a candidate that cannot win could keep delaying the nodes that
    /// can.
    fn adopt_term(&mut self, term: Term, leader: Option<NodeId>) {
        assert!(term > self.term(), "term {term} is not above {}", self.term());
        self.hard_state = HardState { term, vote: None };
        self.become_follower(leader);
    }

    /// Becomes a follower in the current term, and keeps the vote given in it.
    pub(super) fn become_follower(&mut self, leader: Option<NodeId>) {
        assert_ne!(leader, Some(self.id), "a node does not follow itself");
        // A leader had no election timer, only heartbeats.
        if let State::Leader(_) = self.state {
            self.reset_election_timer();
        }
        self.enter_state(State::Follower(Follower::new(leader, self.now)));
    }

    /// Completes each change of role or term. Held messages and waiting reads belong to the old state, and end with it.
    pub(super) fn enter_state(&mut self, state: State) {
        self.persistence.drop_held();
        self.refuse_reads();
        self.state = state;
        self.note_role();
    }

    /// Draws a new election timeout. Different timeouts make split votes rare (paper 5.2).
    pub(super) fn draw_election_timeout(&mut self, entropy: &mut dyn Entropy) {
        self.election_timeout_us = self.config.election_timeout(entropy.draw());
    }

    pub(super) fn reset_election_timer(&mut self) {
        self.deadline = self.now.saturating_add(self.election_timeout_us);
    }

    /// Appends an entry to the log, and asks the shell to write it. The entry is durable only after a sync.
    pub(super) fn append(&mut self, entry: Entry) {
        // The term is written first, so that recovery never finds an entry with a higher term than the node's.
        self.write_hard_state();

        let index = self.log.append(entry.clone());
        self.note(Note::Append { index, entry: entry.clone() });
        self.persistence.write_entry();
        self.uncommitted_bytes += entry.bytes();
        self.log_time = self.log_time.max(entry.payload.at());

        // A configuration takes effect when it is appended, not when it is committed (paper 6).
        let configuration = match &entry.payload {
            Payload::Config(configuration) => Some(Rc::clone(configuration)),
            Payload::Noop | Payload::Command { .. } => None,
        };
        self.output(Output::Persist(Record::Append { index, entry }));
        if let Some(configuration) = configuration {
            self.memberships.push(index, configuration);
            self.note_config();
        }
    }

    /// Removes the entries from `from` on, which conflict with the leader's.
    pub(super) fn truncate(&mut self, from: Index) {
        assert!(from > self.commit, "{from} is committed (to {}), and stays", self.commit);
        self.write_hard_state();

        let bytes_before = self.log.bytes();
        self.log.truncate(from);
        self.uncommitted_bytes -= bytes_before - self.log.bytes();
        self.note(Note::Truncate { from });
        self.persistence.write_truncate(from);
        self.output(Output::Persist(Record::Truncate { from }));

        // If a configuration was among the removed entries, the node falls back to the one before it (thesis 4.1).
        if self.memberships.truncate(from) {
            self.note_config();
        }
    }

    /// Raises the commit index to `index`, and outputs the newly committed entries for the state machine.
    ///
    /// One call applies at most [`APPLY_MAX`] entries. The rest follows with the next heartbeat, sent or received.
    pub(super) fn advance_commit(&mut self, index: Index) {
        if index <= self.commit {
            return;
        }
        assert!(index <= self.log.last().index, "what is committed is in the log");

        let index = index.min(self.commit + APPLY_MAX);
        self.note(Note::Commit { index });
        for (index, entry) in self.log.range(self.commit + 1, index) {
            self.snapshots.applied_bytes += entry.bytes();
            self.uncommitted_bytes -= entry.bytes();
            self.outputs.push_back(Output::Apply { index, entry: entry.clone() });
        }
        self.commit = index;
        self.memberships.commit(index);
    }

    /// Sends a message of the current term, once that term and the vote in it are durable.
    pub(super) fn send(&mut self, to: NodeId, body: Body) {
        let term = self.term();
        self.send_message(to, Message { term, body });
    }

    /// Sends a message at once if the hard state is durable. Otherwise holds it until the sync that covers the hard
    /// state.
    pub(super) fn send_message(&mut self, to: NodeId, message: Message) {
        match self.persistence.ticket_to_await(self.hard_state) {
            None => self.output(Output::Send { to, message }),
            Some(ticket) => self.persistence.hold(ticket, to, message),
        }
    }

    /// Answers an append. The reply echoes the leader's latest heartbeat round, which confirms reads (`read.rs`).
    pub(super) fn reply_append(&mut self, to: NodeId, verdict: Verdict) {
        let round = match &self.state {
            State::Follower(follower) => follower.latest_round,
            _ => 0,
        };
        self.send(to, Body::AppendReply { verdict, round });
    }

    pub(super) fn note_refusal(&mut self, refusal: Refusal) {
        self.note(Note::Refused(refusal));
    }

    /// Asks the shell to write the term and the vote, if they have changed since the last write.
    pub(super) fn write_hard_state(&mut self) {
        if self.persistence.write_hard_state(self.hard_state) {
            self.output(Output::Persist(Record::HardState(self.hard_state)));
        }
    }

    pub(super) fn note_config(&mut self) {
        let (index, configuration) = self.memberships.last();
        let configuration = Rc::clone(configuration);
        self.note(Note::Config { index, configuration });
    }

    fn note_role(&mut self) {
        self.note(Note::Role { role: self.role(), term: self.term(), leader: self.leader() });
    }

    pub(super) fn note(&mut self, note: Note) {
        self.output(Output::Note(note));
    }

    pub(super) fn output(&mut self, output: Output) {
        self.outputs.push_back(output);
    }
}
