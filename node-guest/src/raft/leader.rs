//! The leader: it accepts proposals, replicates its log, and decides which entries are committed (paper 5.3, 5.4.2).
//!
//! `node.rs` calls this file for proposals, replies and the heartbeat timer. The leader keeps a [`Peer`] for each other
//! member. A `peer_index` is a position in that list, and is valid until the members change.
//!
//! # Replication
//!
//! The leader sends an entry in the same step in which it writes it, so all disks work in parallel (thesis 10.2.1). Its
//! own copy counts towards a quorum only when it is durable. Followers learn of a commit from the next append.
//!
//! A heartbeat is an append without entries, at the follower's next index. Its reply acknowledges entries, and so makes
//! room for more, or shows that an earlier append was lost. Each broadcast of heartbeats starts a numbered *round*.
//! Appends carry that number, and replies echo it. So the leader can tell how recent a reply is (`read.rs`).
//!
//! # Log backtracking
//!
//! A new leader assumes that each follower has its whole log. After a rejection, it *probes* at an earlier index. The
//! follower's hint lets it skip a whole term at once (end of paper 5.3). With two followers from figure 7:
//!
//! ```text
//! index     1  2  3  4  5  6  7  8  9 10 11
//! leader    1  1  1  4  4  5  5  6  6  6        (each number is the term of an entry)
//! (e)       1  1  1  4  4  4  4
//! (f)       1  1  1  2  2  2  3  3  3  3  3
//!
//! to   prev   reply                             next index
//! (e)  10     Short: the log ends at 7          8
//!       7     Conflict: term 4, from index 4    6, after the leader's last entry of term 4
//!       5     Matched
//! (f)  10     Conflict: term 3, from index 7    7, as the leader has no entry of term 3
//!       6     Conflict: term 2, from index 4    4, likewise
//!       3     Matched
//! ```

use std::rc::Rc;

use super::change::Step;
use super::entry::{Entry, Payload, Position};
use super::membership::Configuration;
use super::message::{Body, Verdict};
use super::node::{Raft, State};
use super::progress::{InFlight, Mode, Progress};
use super::quorum::{Tally, committed, tally};
use super::read::Rounds;
use super::refusal::{LeadershipRefusal, ProposalRefusal};
use super::transfer::Transfer;
use super::window::Window;
use super::{Index, Micros, NodeId};

/// A leader's volatile state. It starts anew after each election.
#[derive(Clone, Debug)]
pub(super) struct Leader {
    /// All other members, voters and learners, sorted by ID.
    peers: Vec<Peer>,
    /// The leadership transfer in progress, if any.
    pub(super) transfer: Option<Transfer>,
    /// The heartbeat rounds, and the reads that wait for them.
    pub(super) rounds: Rounds,
}

/// The leader's view of another member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// The member.
    pub id: NodeId,
    /// The member's `nextIndex` and `matchIndex`, and the messages in flight to it.
    pub progress: Progress,
    /// The time of its last reply in this term. Before the first reply, the time when it became a peer.
    pub heard_at: Micros,
    /// Limits the bytes in flight to the member.
    pub(super) window: Window,
    /// The latest round that the member has echoed.
    pub(super) acknowledged_round: u64,
    /// The round in which it became a peer. A reply with an earlier round is from an earlier membership, when the node
    /// may have had another disk.
    joined_round: u64,
}

/// The peer that has sent a valid reply.
pub(super) struct ReplySender {
    pub(super) peer_index: usize,
    /// The latest round that the peer had echoed before this reply.
    pub(super) previous_round: u64,
}

impl Leader {
    pub(super) fn peers(&self) -> &[Peer] {
        &self.peers
    }

    pub(super) fn peers_mut(&mut self) -> impl Iterator<Item = &mut Peer> {
        self.peers.iter_mut()
    }

    pub(super) fn peer_mut(&mut self, peer_index: usize) -> &mut Peer {
        &mut self.peers[peer_index]
    }

    pub(super) fn peer_index(&self, id: NodeId) -> Option<usize> {
        self.peers.iter().position(|peer| peer.id == id)
    }

    /// Adds and removes peers, so that they are exactly the other `members`. A new peer is first probed at index
    /// `next`.
    fn update_peers(&mut self, members: &Configuration, leader_id: NodeId, next: Index, now: Micros) {
        self.peers.retain(|peer| members.members().any(|id| id == peer.id));

        for id in members.members() {
            if id != leader_id && self.peer_index(id).is_none() {
                self.peers.push(Peer {
                    id,
                    progress: Progress::new(next),
                    heard_at: now,
                    window: Window::default(),
                    acknowledged_round: 0,
                    joined_round: self.rounds.last(),
                });
            }
        }
        self.peers.sort_unstable_by_key(|peer| peer.id);
    }
}

impl Raft {
    /// Takes office after a won election, and announces that to all members.
    pub(super) fn become_leader(&mut self) {
        assert!(matches!(self.state, State::Candidate(_)), "only a candidate becomes leader");
        assert_eq!(self.vote(), Some(self.id), "a leader voted for itself");
        assert!(self.persistence.is_durable(self.hard_state), "a leader's term is durable");

        let next = self.log.last().index + 1;
        let mut leader = Leader { peers: Vec::new(), transfer: None, rounds: Rounds::default() };
        leader.update_peers(self.membership(), self.id, next, self.now);
        self.enter_state(State::Leader(leader));

        // Entries of earlier terms commit only together with an entry of this term (paper 5.4.2). An empty entry
        // achieves that without waiting for the next command (paper 8).
        if self.config.no_op {
            self.begin_round();
            self.append(Entry { term: self.term(), payload: Payload::Noop });
            self.replicate_all();
        } else {
            self.heartbeat_all();
        }
        self.reset_heartbeat_timer();
    }

    /// Appends a client's command, starts to replicate it, and returns its index. Refuses it if a size limit is
    /// reached.
    pub(super) fn append_command(&mut self, command: Rc<[u8]>) -> Result<Index, ProposalRefusal> {
        self.check_no_transfer()?;

        // Clocks differ between leaders, and can jump back. The timestamps in the log must never decrease.
        self.log_time = self.log_time.max(self.now);
        let payload = Payload::Command { at: self.log_time, bytes: command };
        let entry = Entry { term: self.term(), payload };

        // A full log first gives up the entries that it keeps only for slow followers.
        let bound = self.config.log_bytes_max;
        if self.log.bytes().saturating_add(entry.bytes()) > bound {
            self.compact_to_snapshot();
        }
        let bytes = self.log.bytes().saturating_add(entry.bytes());
        if bytes > bound {
            return Err(ProposalRefusal::LogFull { bytes, bound });
        }

        // Limit the backlog, but always admit one entry of this term. A backlog from earlier terms cannot commit
        // without one (paper 5.4.2).
        let bytes = self.uncommitted_bytes.saturating_add(entry.bytes());
        let bound = self.config.uncommitted_bytes_max;
        let last = self.log.last();
        let has_uncommitted_in_term = last.index > self.commit && last.term == self.term();
        if bytes > bound && has_uncommitted_in_term {
            return Err(ProposalRefusal::Uncommitted { bytes, bound });
        }

        self.append(entry);
        self.replicate_all();
        Ok(self.log.last().index)
    }

    /// Appends the configuration that `step` leads to, if that is safe, and returns its index.
    pub(super) fn append_membership_step(&mut self, step: &Step) -> Result<Index, ProposalRefusal> {
        self.check_no_transfer()?;
        let commit = self.commit;
        let term = self.term();
        let (index, configuration) = self.memberships.last();

        // One change at a time: only the quorums of consecutive configurations are sure to overlap (thesis 4.1).
        if index > commit {
            return Err(ProposalRefusal::ChangeUnderWay { index, commit });
        }

        // Another node may hold an earlier leader's uncommitted change. A commit in this term ensures that this
        // competing change can never commit.
        if self.log.term_at(commit) != Some(term) {
            return Err(ProposalRefusal::NothingCommitted { term, commit });
        }

        let next = configuration.after_step(step).map_err(ProposalRefusal::Change)?;
        self.check_promotions(&next)?;
        Ok(self.append_configuration(next))
    }

    /// Refuses to promote a learner that is more than one append behind the commit index.
    ///
    /// A quorum that needs such a voter could commit nothing until it has caught up (thesis 4.2.1).
    fn check_promotions(&self, next: &Configuration) -> Result<(), ProposalRefusal> {
        let needed = self.commit.saturating_sub(u64::from(self.config.batch_entries_max));
        for peer in self.peers() {
            let is_promoted = self.membership().learners().contains(&peer.id) && next.is_voter(peer.id);
            let matched = peer.progress.matched();
            if is_promoted && matched < needed {
                return Err(ProposalRefusal::LearnerBehind { learner: peer.id, matched, needed });
            }
        }
        Ok(())
    }

    /// Appends a configuration, which takes effect at once, and replicates it to its members. Returns its index.
    fn append_configuration(&mut self, next: Configuration) -> Index {
        let payload = Payload::Config(Rc::new(next));
        self.append(Entry { term: self.term(), payload });
        let last = self.log.last().index;

        // A joining node may have been a member before. A new round tells its new replies from delayed old ones.
        self.begin_round();
        let State::Leader(leader) = &mut self.state else {
            panic!("only a leader changes the members");
        };
        leader.update_peers(self.memberships.current(), self.id, last, self.now);
        self.replicate_all();
        last
    }

    /// Continues a change of membership when the latest configuration is committed.
    ///
    /// An automatic joint configuration is followed by the final one (paper 6). A leader that is no voter in the final
    /// configuration steps down (thesis 4.2.2).
    fn on_configuration_committed(&mut self) {
        let configuration = Rc::clone(self.memberships.current());
        if configuration.is_joint() {
            if configuration.leaves_itself() {
                let next = configuration.leave_joint().expect("it is joint");
                self.append_configuration(next);
            }
        } else if !configuration.is_voter(self.id) {
            // Announce the commit first, so that the others need not wait for the next leader's first entry.
            self.heartbeat_all();
            self.become_follower(None);
        }
    }

    /// Returns the reason to step down, if there is one. It is checked each time the heartbeat timer fires.
    pub(super) fn step_down_reason(&self) -> Option<LeadershipRefusal> {
        // A leader that hears from no quorum may have been replaced, and would only delay its clients (thesis 6.2).
        let within_us = self.config.election_min_us;
        let is_recent = |peer: &Peer| self.now.saturating_sub(peer.heard_at) < within_us;
        let is_active = |id| id == self.id || self.peers().iter().any(|peer| peer.id == id && is_recent(peer));
        if self.config.check_quorum && tally(self.membership(), |id| Some(is_active(id))) != Tally::Won {
            let active_count = self.membership().all_voters().filter(|id| is_active(*id)).count();
            let voter_count = self.membership().all_voters().count();
            return Some(LeadershipRefusal::QuorumSilent {
                heard: u32::try_from(active_count).unwrap_or(u32::MAX),
                voters: u32::try_from(voter_count).unwrap_or(u32::MAX),
                within_us,
            });
        }

        // A leader whose sync hangs cannot store the commands that it accepts. A bound of 0 disables this check.
        let sync_started_at = self.persistence.syncing_since()?;
        let for_us = self.now.saturating_sub(sync_started_at);
        let bound_us = self.config.disk_stall_us;
        if bound_us > 0 && for_us >= bound_us {
            return Some(LeadershipRefusal::DiskStalled { for_us, bound_us });
        }
        None
    }

    /// Starts a round, and sends a heartbeat to every peer. Does nothing if this node has stepped down.
    ///
    /// It does not reset the heartbeat timer. Reads start rounds too, and a stream of reads must not postpone the
    /// checks that the timer triggers.
    pub(super) fn heartbeat_all(&mut self) {
        if !matches!(self.state, State::Leader(_)) {
            return;
        }

        self.begin_round();
        let round = self.current_round();
        for peer_index in 0..self.peers().len() {
            self.send_append(peer_index, Vec::new());
        }
        if let State::Leader(leader) = &mut self.state {
            for peer in &mut leader.peers {
                peer.window.on_heartbeat_sent(round, self.now);
            }
        }

        // A sole voter confirms its round without any reply.
        self.confirm_rounds();
    }

    /// Returns whether the peer has replied within the last two heartbeat intervals.
    pub(super) fn replied_recently(&self, peer: &Peer) -> bool {
        self.now.saturating_sub(peer.heard_at) <= 2 * self.config.heartbeat_us
    }

    /// Records that `from` is alive, and has echoed `round` in the current term.
    ///
    /// Returns `None` if the reply must be ignored: this node does not lead, or the reply is not from a current
    /// membership of `from`.
    pub(super) fn record_reply(&mut self, from: NodeId, round: u64) -> Option<ReplySender> {
        let State::Leader(leader) = &mut self.state else {
            return None;
        };
        let peer_index = leader.peer_index(from)?;
        let peer = &mut leader.peers[peer_index];
        if round < peer.joined_round {
            return None;
        }

        peer.heard_at = self.now;
        peer.window.on_reply(round, self.now, self.config.heartbeat_us);

        // Replies can arrive out of order, and none can acknowledge a round that has not begun.
        let previous_round = peer.acknowledged_round;
        peer.acknowledged_round = previous_round.max(round.min(leader.rounds.last()));
        Some(ReplySender { peer_index, previous_round })
    }

    /// Handles a follower's reply of the current term: commits and sends more after a match, or backtracks.
    pub(super) fn on_append_reply(&mut self, from: NodeId, verdict: Verdict, round: u64) {
        let Some(ReplySender { peer_index, previous_round }) = self.record_reply(from, round) else {
            return;
        };
        let last = self.log.last().index;
        let State::Leader(leader) = &mut self.state else {
            unreachable!("only a leader is answered");
        };

        let progress = &mut leader.peers[peer_index].progress;
        match verdict {
            Verdict::Matched { index } => {
                assert!(index <= last, "{from} has {index} of a log that ends at {last}");
                let has_advanced = progress.accept(index);
                if has_advanced && index > self.commit {
                    self.advance_leader_commit();
                }

                // The commit may have changed the members, or made this node step down. So look the peer up again.
                if let State::Leader(leader) = &mut self.state
                    && let Some(peer_index) = leader.peer_index(from)
                {
                    leader.peers[peer_index].progress.update_catching_up(self.commit);
                    self.replicate(peer_index);
                }
                self.send_timeout_now_if_ready();
            }
            Verdict::Short { prev, last } => {
                if progress.reject(prev, last + 1) {
                    self.probe(peer_index);
                }
            }
            Verdict::Conflict { prev, term, first } => {
                // If this log has the conflicting term too, the logs may match up to its last entry here. Otherwise
                // skip all of the follower's entries of that term.
                let retry = match self.log.last_of_term(term, prev) {
                    Some(last_of_term) => last_of_term + 1,
                    None => first,
                };
                if progress.reject(prev, retry) {
                    self.probe(peer_index);
                }
            }
            // This rejects an append from an earlier term of this node, and says nothing about the follower's log.
            Verdict::StaleTerm => {}
        }

        // Even a rejection shows that the follower accepts this leader, so it counts for waiting reads.
        if round > previous_round && !self.has_confirmed(round) {
            self.confirm_rounds();
        }
    }

    /// Commits up to the highest index that is durable on a quorum, if that entry has the current term (paper 5.4.2).
    ///
    /// An entry of an earlier term can be on a majority, and still be overwritten. Figure 8 shows how. Each number is
    /// the term of an entry:
    ///
    /// ```text
    ///       (c) S1 leads term 4     (d) S1 crashes, S5 wins     (e) or S1 first replicates index 3
    /// S1    1 2 4                   1 3                         1 2 4
    /// S2    1 2                     1 3                         1 2 4
    /// S3    1 2                     1 3                         1 2 4
    /// S4    1                       1 3                         1
    /// S5    1 3                     1 3                         1 3
    /// ```
    ///
    /// In (c), three of five nodes have the entry of term 2. But the log of S5 ends with term 3, so S2, S3 and S4 would
    /// vote for S5. It then overwrites that entry (d). In (e), a majority has an entry of term 4, so S5 cannot win. S1
    /// commits index 3, and with it index 2.
    pub(super) fn advance_leader_commit(&mut self) {
        let State::Leader(leader) = &self.state else {
            panic!("only a leader counts");
        };

        let durable = self.durable();
        let matched = |id| match leader.peer_index(id) {
            Some(peer_index) => leader.peers[peer_index].progress.matched(),
            // The only voter without a peer is the leader itself.
            None => durable,
        };
        let index = committed(self.membership(), matched);

        if index > self.commit && self.log.term_at(index) == Some(self.term()) {
            self.advance_commit(index);
            if self.memberships.current_index() <= self.commit {
                self.on_configuration_committed();
            }

            // Reads may be waiting for the first commit of this term.
            self.confirm_rounds();
        }
    }

    fn replicate_all(&mut self) {
        for peer_index in 0..self.peers().len() {
            self.replicate(peer_index);
        }
    }

    /// Sends the entries that a peer lacks, in batches, until its limit for messages or bytes in flight is reached.
    fn replicate(&mut self, peer_index: usize) {
        let last = self.log.last().index;
        loop {
            let Peer { progress, window, .. } = &self.peers()[peer_index];
            if progress.next() > last || !progress.has_room(self.config.inflight_max, window.bytes()) {
                return;
            }
            let entries = self.next_batch(peer_index);
            self.send_append(peer_index, entries);
        }
    }

    /// Retries at the peer's lowered next index after a rejection. At the end of the log, the probe has no entries.
    fn probe(&mut self, peer_index: usize) {
        // The cause may be an earlier append that an overloaded link has dropped.
        if let State::Leader(leader) = &mut self.state {
            leader.peers[peer_index].window.on_loss();
        }

        let entries = self.next_batch(peer_index);
        self.send_append(peer_index, entries);
    }

    /// Returns as many entries from the peer's next index on as one append may carry.
    fn next_batch(&self, peer_index: usize) -> Vec<Entry> {
        let Peer { progress, window, .. } = &self.peers()[peer_index];
        let bytes_max = self.config.batch_bytes_max.min(window.message_bytes());
        self.log.batch(progress.next(), self.config.batch_entries_max, bytes_max).to_vec()
    }

    /// Sends `entries`, which start at the peer's next index. A peer that needs compacted entries gets the snapshot
    /// instead.
    fn send_append(&mut self, peer_index: usize, entries: Vec<Entry>) {
        let round = self.current_round();
        let State::Leader(leader) = &mut self.state else {
            panic!("only a leader appends to others");
        };
        let Peer { id, progress, window, .. } = &mut leader.peers[peer_index];
        let to = *id;
        let prev_index = progress.next() - 1;

        let is_compacted = prev_index < self.log.base().index;
        if is_compacted || matches!(progress.mode(), Mode::Snapshot { .. }) {
            return self.send_snapshot(peer_index);
        }
        let Some(prev_term) = self.log.term_at(prev_index) else {
            panic!("{prev_index}, before the next entry of {to}, is not in the log");
        };

        // Heartbeats do not count as in flight.
        if !entries.is_empty() {
            let end = prev_index + entries.len() as u64;
            let bytes = entries.iter().map(Entry::bytes).sum();
            progress.record_sent(InFlight { end, bytes, round });
            window.record_inflight(progress.inflight_bytes());
        }

        let prev = Position { term: prev_term, index: prev_index };
        self.send(to, Body::AppendEntries { prev, entries, commit: self.commit, round });
    }

    pub(super) fn reset_heartbeat_timer(&mut self) {
        self.deadline = self.now.saturating_add(self.config.heartbeat_us);
    }
}
