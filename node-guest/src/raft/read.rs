//! Linearizable reads that add no entry to the log (thesis 6.4).
//!
//! The *shell*, which drives the core, names each read by a *token*. This file decides when the state machine is recent
//! enough for that read, and then outputs [`Output::Read`]. It never sees keys or values.
//!
//! # Read index
//!
//! A leader may have been replaced without knowing it, so its state machine may be stale. It answers a read only when:
//!
//! 1. It has committed an entry of its own term. Its commit index then covers all commits of earlier leaders.
//! 2. A quorum has confirmed that it was still the leader after the read arrived.
//!
//! The commit index at the read's arrival, or else at that first commit, is the *read index*. Any state machine that
//! has applied the log up to there may answer.
//!
//! The confirmation uses *rounds*. Each broadcast of heartbeats starts one, and each append carries its number. Each
//! reply echoes the latest round that the follower has received in this term. A read waits until a quorum has echoed a
//! round that began after its arrival. With three nodes, and S1 as the leader:
//!
//! ```text
//! event at S1       last round   confirmed
//!                   7            7
//! read A arrives    8            7           A waits for round 8, which starts at once
//! read B arrives    8            7           round 8 began too early for B, so B waits for round 9
//! read C arrives    8            7           C shares round 9
//! S2 echoes 8       9            8           S1 and S2 are a quorum: A is answered, and round 9 starts
//! S3 echoes 9       9            9           B and C are answered
//! ```
//!
//! So reads add at most one round at a time to the regular heartbeats.
//!
//! # Leases
//!
//! A leader with a *lease* answers at once (thesis 6.4.1). A follower that receives a round refuses votes for the
//! minimum election timeout ([`Config::sticky_leader`](super::Config::sticky_leader)). So no other leader is elected
//! for that long after the start of a confirmed round. The lease is a little shorter, to allow for clock drift. The
//! operator must guarantee that bound ([`Config::lease_drift_ppm`](super::Config::lease_drift_ppm)).
//!
//! Two cases need care. A node that boots refuses votes as if it had just heard from a leader. And a leadership
//! transfer overrides the refusal (thesis 4.2.3), so it ends the lease (thesis 6.4.1) for the rest of the term.
//!
//! # Reads at a follower
//!
//! A follower asks its leader for a read index, applies the log up to there, and then answers by itself. Each request
//! has an ID, its *context*. Each boot draws its first context, so that a late reply is not mistaken for a new one.

use std::collections::VecDeque;

use super::message::Body;
use super::node::{Raft, State};
use super::note::Note;
use super::output::Output;
use super::quorum::committed;
use super::refusal::{ProposalRefusal, Refusal};
use super::{Index, Micros, NodeId};

/// The maximum number of reads that wait for a confirmation at one node. A further read evicts the oldest.
const WAITING_MAX: usize = 1024;

/// The maximum number of unconfirmed rounds whose start time a leader remembers.
const UNCONFIRMED_ROUNDS_MAX: usize = 64;

/// The origin of a read that waits at the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reader {
    /// A client of this node, with the token of its read.
    Local(u64),
    /// A follower that sent `ReadIndex`.
    Follower { id: NodeId, context: u64 },
}

/// A read that waits at the leader.
#[derive(Clone, Copy, Debug)]
struct WaitingRead {
    reader: Reader,
    /// The read index. It is `None` until the leader has committed an entry of its own term.
    index: Option<Index>,
    /// The round that a quorum must echo.
    round: u64,
}

/// A leader's heartbeat rounds, and the reads and the lease that depend on them.
#[derive(Clone, Debug, Default)]
pub(super) struct Rounds {
    /// The latest round that has begun. The first round of a term is 1.
    last: u64,
    /// The latest round that a quorum has echoed.
    confirmed: u64,
    /// The rounds after `confirmed`, oldest first.
    unconfirmed: VecDeque<RoundStart>,
    /// The start time of the confirmed round, from which a lease counts.
    confirmed_began_at: Option<Micros>,
    /// The reads, in the order of their arrival.
    waiting: VecDeque<WaitingRead>,
    /// The end of the lease, by this node's clock.
    lease_until: Option<Micros>,
    /// Whether the leader has sent `TimeoutNow`, which rules out a lease for the rest of the term.
    handed_over: bool,
}

#[derive(Clone, Copy, Debug)]
struct RoundStart {
    round: u64,
    began_at: Micros,
}

impl Rounds {
    /// Returns the latest round that has begun.
    pub(super) fn last(&self) -> u64 {
        self.last
    }

    /// Removes and returns the reads that have both a read index and a confirmed round.
    fn take_ready_reads(&mut self) -> Vec<WaitingRead> {
        let is_ready = |read: &mut WaitingRead| read.round <= self.confirmed && read.index.is_some();
        let mut ready = Vec::new();
        while let Some(read) = self.waiting.pop_front_if(is_ready) {
            ready.push(read);
        }
        ready
    }

    /// Returns whether no round is in progress, and a read waits for one that has not begun.
    fn needs_next_round(&self) -> bool {
        self.confirmed == self.last && self.waiting.iter().any(|read| read.round > self.last)
    }
}

/// The reads that wait at a follower: first for their read index, and then for the log to be applied up to it.
#[derive(Clone, Debug, Default)]
pub(super) struct PendingReads {
    awaiting_index: VecDeque<ForwardedRead>,
    awaiting_apply: Vec<IndexedRead>,
}

/// A read for which the follower has sent `ReadIndex`.
#[derive(Clone, Copy, Debug)]
struct ForwardedRead {
    context: u64,
    token: u64,
}

/// A read for which the leader has returned a read index.
#[derive(Clone, Copy, Debug)]
struct IndexedRead {
    index: Index,
    token: u64,
}

impl Raft {
    /// Starts a client's read. With `lease`, a leader that holds a valid lease answers at once.
    pub(super) fn on_read(&mut self, token: u64, lease: bool) {
        match &mut self.state {
            State::Leader(leader) => {
                if lease && leader.rounds.lease_until.is_some_and(|until| self.now < until) {
                    return self.output(Output::Read { token, result: Ok(self.commit), lease });
                }
                self.await_round(Reader::Local(token));
            }
            // Only a leader has a lease, so a follower redirects a read that asks for one.
            State::Follower(follower) if !lease && follower.leader().is_some() => {
                let context = self.next_read_context;
                self.next_read_context = self.next_read_context.wrapping_add(1);
                let leader = follower.leader().expect("it was just looked at");

                let queue = &mut follower.pending_reads.awaiting_index;
                queue.push_back(ForwardedRead { context, token });
                let evicted = if queue.len() > WAITING_MAX { queue.pop_front() } else { None };

                self.send(leader, Body::ReadIndex { context });
                if let Some(read) = evicted {
                    self.refuse_read(read.token);
                }
            }
            _ => self.refuse_read(token),
        }
    }

    /// Handles a follower's request for a read index.
    pub(super) fn on_read_index(&mut self, from: NodeId, context: u64) {
        if let State::Leader(_) = self.state {
            self.await_round(Reader::Follower { id: from, context });
        }
    }

    /// Handles the leader's reply with the read index for the request `context`.
    pub(super) fn on_read_index_reply(&mut self, context: u64, index: Index) {
        let State::Follower(follower) = &mut self.state else {
            return;
        };

        // A duplicate, or the reply for an evicted read, matches no request.
        let PendingReads { awaiting_index, awaiting_apply } = &mut follower.pending_reads;
        if let Some(position) = awaiting_index.iter().position(|read| read.context == context) {
            let read = awaiting_index.remove(position).expect("it was found");
            awaiting_apply.push(IndexedRead { index, token: read.token });
        }
        self.answer_applied_reads();
    }

    /// Answers a follower's reads whose read index has been applied.
    pub(super) fn answer_applied_reads(&mut self) {
        let commit = self.commit;
        let State::Follower(follower) = &mut self.state else {
            return;
        };
        if follower.pending_reads.awaiting_apply.is_empty() {
            return;
        }

        let ready: Vec<_> = follower.pending_reads.awaiting_apply.extract_if(.., |read| read.index <= commit).collect();
        for IndexedRead { token, .. } in ready {
            self.output(Output::Read { token, result: Ok(commit), lease: false });
        }
    }

    /// Queues a read at the leader until the next round is confirmed.
    fn await_round(&mut self, reader: Reader) {
        let index = self.read_index();
        let State::Leader(leader) = &mut self.state else {
            panic!("only a leader confirms reads");
        };

        // A round in progress proves nothing for this read: its replies may have been sent before the read arrived.
        let rounds = &mut leader.rounds;
        let is_idle = rounds.confirmed == rounds.last;
        rounds.waiting.push_back(WaitingRead { reader, index, round: rounds.last + 1 });

        let evicted = if rounds.waiting.len() > WAITING_MAX { rounds.waiting.pop_front() } else { None };
        if let Some(WaitingRead { reader: Reader::Local(token), .. }) = evicted {
            self.refuse_read(token);
        }

        // If a round is in progress, `confirm_rounds` or the heartbeat timer starts the next one.
        if is_idle {
            self.heartbeat_all();
        }
    }

    /// Returns the commit index, once an entry of this term is committed. Until then, it may be too low (paper 8).
    fn read_index(&self) -> Option<Index> {
        if self.log.term_at(self.commit) == Some(self.term()) { Some(self.commit) } else { None }
    }

    /// Starts a round. All appends and snapshot chunks carry its number until the next one starts.
    pub(super) fn begin_round(&mut self) {
        let State::Leader(leader) = &mut self.state else {
            return;
        };
        let rounds = &mut leader.rounds;
        rounds.last += 1;
        rounds.unconfirmed.push_back(RoundStart { round: rounds.last, began_at: self.now });

        // The list grows while no quorum replies. The oldest round would give the shortest lease, so it goes first.
        if rounds.unconfirmed.len() > UNCONFIRMED_ROUNDS_MAX {
            rounds.unconfirmed.pop_front();
        }
    }

    /// Returns the latest round that has begun, or 0 if this node does not lead.
    pub(super) fn current_round(&self) -> u64 {
        match &self.state {
            State::Leader(leader) => leader.rounds.last,
            _ => 0,
        }
    }

    /// Returns whether this node leads, and a quorum has echoed `round`.
    pub(super) fn has_confirmed(&self, round: u64) -> bool {
        matches!(&self.state, State::Leader(leader) if round <= leader.rounds.confirmed)
    }

    /// Finds the latest round that a quorum has echoed, and answers the reads that waited for it.
    ///
    /// It also extends the lease, and starts another round if the remaining reads need one.
    pub(super) fn confirm_rounds(&mut self) {
        let read_index = self.read_index();
        let State::Leader(leader) = &self.state else {
            return;
        };

        // Rounds are counted like log indexes: the result is the highest number that a quorum has reached.
        let acknowledged_round = |id| match leader.peer_index(id) {
            Some(peer_index) => leader.peers()[peer_index].acknowledged_round,
            None if id == self.id => leader.rounds.last,
            None => 0,
        };
        let confirmed = committed(self.membership(), acknowledged_round);
        let State::Leader(leader) = &mut self.state else {
            unreachable!("it leads");
        };
        let rounds = &mut leader.rounds;
        rounds.confirmed = rounds.confirmed.max(confirmed);

        // Reads that arrived before the first commit of this term get their read index here.
        if let Some(index) = read_index {
            for read in &mut rounds.waiting {
                read.index.get_or_insert(index);
            }
        }

        // A leader applies entries as it commits them, so its own state machine has reached every read index.
        let ready = rounds.take_ready_reads();
        let needs_next_round = rounds.needs_next_round();
        for WaitingRead { reader, index, .. } in ready {
            let index = index.expect("it is ready");
            match reader {
                Reader::Local(token) => self.output(Output::Read { token, result: Ok(self.commit), lease: false }),
                Reader::Follower { id, context } => self.send(id, Body::ReadIndexReply { context, index }),
            }
        }

        self.extend_lease();
        if needs_next_round {
            self.heartbeat_all();
        }
    }

    /// Extends the lease, counting from the start of the latest confirmed round.
    ///
    /// Counting from the replies would be unsafe. A follower's promise starts when it receives the heartbeat, and its
    /// reply can be delayed.
    fn extend_lease(&mut self) {
        let has_committed_in_term = self.read_index().is_some();
        let lease_us = self.config.lease_us();
        let State::Leader(leader) = &mut self.state else {
            return;
        };

        let rounds = &mut leader.rounds;
        while let Some(start) = rounds.unconfirmed.pop_front_if(|start| start.round <= rounds.confirmed) {
            rounds.confirmed_began_at = Some(start.began_at);
        }

        if !self.config.lease || rounds.handed_over || !has_committed_in_term {
            return;
        }
        let Some(began_at) = rounds.confirmed_began_at else { return };
        let until = began_at.saturating_add(lease_us);
        if rounds.lease_until.is_none_or(|lease| lease < until) {
            rounds.lease_until = Some(until);
            self.note(Note::Lease { until });
        }
    }

    /// Ends the lease for the rest of this term, because the leader transfers its leadership or steps down.
    pub(super) fn give_up_lease(&mut self) {
        let State::Leader(leader) = &mut self.state else {
            return;
        };
        leader.rounds.handed_over = true;
        if leader.rounds.lease_until.take().is_some() {
            self.note(Note::Lease { until: 0 });
        }
    }

    /// Refuses the waiting reads of this node's clients, when its role or term ends. Requests of followers get no
    /// reply.
    pub(super) fn refuse_reads(&mut self) {
        self.give_up_lease();

        let tokens: Vec<u64> = match &mut self.state {
            State::Leader(leader) => {
                let local_token = |read: WaitingRead| match read.reader {
                    Reader::Local(token) => Some(token),
                    Reader::Follower { .. } => None,
                };
                leader.rounds.waiting.drain(..).filter_map(local_token).collect()
            }
            State::Follower(follower) => {
                let forwarded = follower.pending_reads.awaiting_index.drain(..).map(|read| read.token);
                let indexed = follower.pending_reads.awaiting_apply.drain(..).map(|read| read.token);
                forwarded.chain(indexed).collect()
            }
            State::PreCandidate(_) | State::Candidate(_) => Vec::new(),
        };
        for token in tokens {
            self.refuse_read(token);
        }
    }

    /// Refuses a read, and names the leader if that is another node.
    fn refuse_read(&mut self, token: u64) {
        let why = ProposalRefusal::NotLeader { hint: self.leader().filter(|leader| *leader != self.id) };
        self.note_refusal(Refusal::Proposal { token, why });
        self.output(Output::Read { token, result: Err(why), lease: false });
    }
}
