//! The follower's side of log replication: the receiver of `AppendEntries` (paper 5.3, figure 2).
//!
//! A follower checks each *append* against its log, stores the new entries, and acknowledges them when they are
//! durable. A heartbeat is an append without entries, and gets the same check.
//!
//! An accepted append proves only that the two logs match up to the end of that append. The follower must not commit or
//! acknowledge later entries because of it, and removes them only after a conflict:
//!
//! ```text
//! index       1  2  3  4
//! leader      1  1  3  3     sends only entry 2, with the commit index 4
//! follower    1  1  2        (each number is the term of an entry)
//! ```
//!
//! This follower commits and acknowledges index 2. Its entry 3 is not the leader's, and a later append will replace it.

use super::entry::{Entry, Position};
use super::message::Verdict;
use super::node::{Raft, State};
use super::read::PendingReads;
use super::refusal::{AppendRefusal, Refusal};
use super::{Index, Micros, NodeId, Term};

/// A follower's volatile state. It starts anew in each term.
#[derive(Clone, Debug, Default)]
pub(super) struct Follower {
    pub(super) contact: Option<Contact>,
    /// The last index up to which the log is known to match the leader's. These entries may not be durable yet.
    pub(super) verified: Index,
    /// The leader's latest heartbeat round that has reached this node. Each reply echoes it (`read.rs`).
    pub(super) latest_round: u64,
    pub(super) pending_reads: PendingReads,
}

/// The arguments of `AppendEntries`.
pub(super) struct AppendRequest {
    /// `prevLogIndex` and `prevLogTerm`: the leader's entry just before `entries`.
    pub(super) prev: Position,
    pub(super) entries: Vec<Entry>,
    /// The leader's commit index.
    pub(super) commit: Index,
    /// The leader's heartbeat round.
    pub(super) round: u64,
}

/// The leader of the term, and the time of its last append or snapshot chunk.
#[derive(Clone, Copy, Debug)]
pub(super) struct Contact {
    pub(super) leader: NodeId,
    pub(super) at: Micros,
}

impl Follower {
    pub(super) fn new(leader: Option<NodeId>, now: Micros) -> Self {
        Self { contact: leader.map(|leader| Contact { leader, at: now }), ..Self::default() }
    }

    pub(super) fn leader(&self) -> Option<NodeId> {
        self.contact.map(|contact| contact.leader)
    }

    pub(super) fn contact(&self) -> Option<Contact> {
        self.contact
    }
}

impl Raft {
    /// Handles an append from the leader of the current term. The steps are those of the receiver in figure 2.
    pub(super) fn on_append_entries(&mut self, from: NodeId, request: AppendRequest) {
        let AppendRequest { prev, entries, commit, round } = request;
        self.on_leader_contact(from, round);

        // Step 2: the log must contain the entry that precedes the new ones.
        if let Some((why, verdict)) = self.append_refusal(prev) {
            self.note_refusal(Refusal::Append { leader: from, why });
            self.reply_append(from, verdict);
            return;
        }

        // Steps 3 and 4: make the log match the leader's up to `end`.
        let is_heartbeat = entries.is_empty();
        let end = prev.index + entries.len() as u64;
        self.merge_entries(prev.index, entries);
        let follower = self.follower();
        follower.verified = follower.verified.max(end);

        // Step 5: commit no further than `end`. Beyond it, this log may hold entries that the leader does not have.
        self.advance_commit(commit.min(end));

        // Entries that are not durable yet are acknowledged after their sync, by `acknowledge_beyond`. A heartbeat is
        // answered at once, because the leader needs to know that this node is alive.
        let durable = self.durable();
        if is_heartbeat || end <= durable {
            self.reply_append(from, Verdict::Matched { index: end.min(durable) });
        }
    }

    /// Rejects an append of an earlier term. The term in the reply makes its sender step down (paper 5.1).
    pub(super) fn refuse_stale_append(&mut self, from: NodeId, theirs: Term) {
        let why = AppendRefusal::StaleTerm { theirs, mine: self.term() };
        self.note_refusal(Refusal::Append { leader: from, why });
        self.reply_append(from, Verdict::StaleTerm);
    }

    /// Returns the last index that this node may acknowledge: it matches the leader's log, and is durable.
    pub(super) fn verified_and_durable(&self) -> Index {
        match &self.state {
            State::Follower(follower) => follower.verified.min(self.durable()),
            _ => 0,
        }
    }

    /// Sends an acknowledgement if a sync has raised [`Self::verified_and_durable`] above `before`.
    pub(super) fn acknowledge_beyond(&mut self, before: Index) {
        let index = self.verified_and_durable();
        if index > before
            && let Some(leader) = self.leader()
        {
            self.reply_append(leader, Verdict::Matched { index });
        }
    }

    /// Records a message that the leader of the current term sent in the heartbeat round `round`.
    pub(super) fn on_leader_contact(&mut self, leader: NodeId, round: u64) {
        self.follow(leader);
        let follower = self.follower();
        follower.latest_round = follower.latest_round.max(round);
    }

    /// Accepts `leader` as the leader of this term, and resets the election timer.
    ///
    /// Panics if the term has another leader, which violates Election Safety (figure 3).
    fn follow(&mut self, leader: NodeId) {
        match &self.state {
            State::Leader(_) => panic!("{leader} and {} both lead term {}", self.id, self.term()),
            State::Follower(follower) if follower.leader() == Some(leader) => {}
            State::Follower(follower) => {
                let known = follower.leader();
                assert_eq!(known, None, "term {} has a second leader, {leader}", self.term());
                self.become_follower(Some(leader));
            }
            // Another node has won the election (paper 5.2).
            State::PreCandidate(_) | State::Candidate(_) => self.become_follower(Some(leader)),
        }

        self.follower().contact = Some(Contact { leader, at: self.now });
        if self.config.lease {
            // The leader may base a lease on the reply to this message.
            self.no_vote_until = self.now.saturating_add(self.config.election_min_us);
        }
        self.reset_election_timer();
    }

    /// The consistency check (paper 5.3). Returns `None` if the log contains `prev`.
    ///
    /// Otherwise returns the reason for observers, and the reply for the leader. The reply has a hint that lets the
    /// leader skip many entries at once. `leader.rs` has an example.
    fn append_refusal(&self, prev: Position) -> Option<(AppendRefusal, Verdict)> {
        // Entries below the base are compacted, and so committed. This leader has them too (paper 5.4.3).
        if prev.index < self.log.base().index {
            return None;
        }

        let Position { index: prev, term: theirs } = prev;
        match self.log.term_at(prev) {
            None => {
                let last = self.log.last().index;
                Some((AppendRefusal::NoEntry { prev, last }, Verdict::Short { prev, last }))
            }
            Some(mine) if mine != theirs => {
                let first = self.log.first_of_term(mine);
                let why = AppendRefusal::TermMismatch { prev, theirs, mine };
                Some((why, Verdict::Conflict { prev, term: mine, first }))
            }
            Some(_) => None,
        }
    }

    /// Stores the entries that follow index `prev`, except those that the log or its snapshot already has.
    ///
    /// Only a conflict truncates the log: the same index with another term (paper 5.3). A delayed or short append must
    /// not remove entries that a later one has delivered.
    fn merge_entries(&mut self, prev: Index, entries: Vec<Entry>) {
        for (index, entry) in (prev + 1..).zip(entries) {
            if index <= self.log.base().index {
                continue;
            }
            match self.log.term_at(index) {
                Some(term) if term == entry.term => continue,
                Some(_) => self.truncate(index),
                None => {}
            }
            self.append(entry);
        }
    }

    /// Returns the follower's state. Panics in any other role.
    pub(super) fn follower(&mut self) -> &mut Follower {
        match &mut self.state {
            State::Follower(follower) => follower,
            _ => panic!("not a follower"),
        }
    }
}
