//! The candidate's side of an election. `vote.rs` has the voter's side.
//!
//! A *campaign* starts when the election timer fires, and has up to two phases:
//!
//! 1. A *pre-candidate* asks the voters whether they would elect it, and stays in its old term (thesis 9.6). It loses
//!    if its log is behind, or if the others still hear from a leader. Such a node then raises nobody's term. The
//!    setting `pre_vote` enables this phase.
//! 2. A *candidate* increments its term, votes for itself, and requests the real votes (paper 5.2).
//!
//! ```text
//! follower ──timeout──▶ pre-candidate ──quorum──▶ candidate ──quorum──▶ leader
//!     ▲                       │ lost                  │ lost
//!     └───────────────────────┴───────────────────────┘
//! ```
//!
//! Each phase has its own state and its own messages. A granted pre-vote promises nothing, and must never count as a
//! vote.

use std::collections::BTreeMap;

use super::input::Entropy;
use super::message::{Body, Message};
use super::node::{Raft, State};
use super::output::HardState;
use super::quorum::{Tally, tally};
use super::{NodeId, Term};

/// The reason for which a node becomes a candidate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CampaignCause {
    ElectionTimeout,
    /// The leader sent `TimeoutNow`. Voters then consider the request although that leader is alive (thesis 4.2.3).
    LeadershipTransfer,
}

/// The replies in one phase of a campaign. They are kept by voter, so that a duplicated reply counts once.
#[derive(Clone, Debug, Default)]
pub(super) struct Votes(BTreeMap<NodeId, bool>);

impl Votes {
    /// The first answer of a voter stands.
    fn record(&mut self, voter: NodeId, granted: bool) {
        self.0.entry(voter).or_insert(granted);
    }

    fn answer(&self, voter: NodeId) -> Option<bool> {
        self.0.get(&voter).copied()
    }
}

impl Raft {
    /// Starts a campaign after an election timeout.
    ///
    /// Each phase of each campaign draws a new timeout, so that a split vote is unlikely to repeat (paper 5.2).
    pub(super) fn campaign(&mut self, entropy: &mut dyn Entropy) {
        if self.config.pre_vote {
            self.become_pre_candidate(entropy);
        } else {
            self.become_candidate(entropy, CampaignCause::ElectionTimeout);
        }
    }

    /// Counts a reply to a pre-vote for the term `answers`, unless this node no longer asks about that term.
    pub(super) fn on_pre_vote_reply(&mut self, from: NodeId, answers: Term, granted: bool, entropy: &mut dyn Entropy) {
        let campaign_term = self.term() + 1;
        let State::PreCandidate(votes) = &mut self.state else {
            return;
        };
        if answers == campaign_term {
            votes.record(from, granted);
            self.count_pre_votes(entropy);
        }
    }

    /// Counts a reply of the current term, unless the election is already decided.
    pub(super) fn on_request_vote_reply(&mut self, from: NodeId, granted: bool) {
        if let State::Candidate(votes) = &mut self.state {
            votes.record(from, granted);
            self.count_votes();
        }
    }

    /// Counts a candidate's vote for itself, once a sync has made it durable. In a cluster of one, this wins the
    /// election.
    pub(super) fn count_own_vote(&mut self) {
        let durable = self.persistence.is_durable(self.hard_state);
        let State::Candidate(votes) = &mut self.state else {
            return;
        };
        if durable && votes.answer(self.id).is_none() {
            votes.record(self.id, true);
            self.count_votes();
        }
    }

    fn become_pre_candidate(&mut self, entropy: &mut dyn Entropy) {
        assert!(!matches!(self.state, State::Leader(_)), "a leader does not campaign");
        self.draw_election_timeout(entropy);
        self.reset_election_timer();

        // A pre-vote writes nothing, so the node's own one counts at once.
        let mut votes = Votes::default();
        votes.record(self.id, true);
        self.enter_state(State::PreCandidate(votes));

        let last = self.log.last();
        self.send_to_voters(&Message { term: self.term() + 1, body: Body::PreVote { last } });

        // A sole voter gets no replies, and has won already.
        self.count_pre_votes(entropy);
    }

    /// Starts an election in the next term (paper 5.2).
    pub(super) fn become_candidate(&mut self, entropy: &mut dyn Entropy, cause: CampaignCause) {
        assert!(!matches!(self.state, State::Leader(_)), "a leader does not campaign");
        self.draw_election_timeout(entropy);
        self.reset_election_timer();

        // The tally starts empty. `count_own_vote` adds this vote when it is durable.
        let term = self.term() + 1;
        self.hard_state = HardState { term, vote: Some(self.id) };
        self.enter_state(State::Candidate(Votes::default()));

        // The requests wait for the same sync.
        let last = self.log.last();
        let transfer = cause == CampaignCause::LeadershipTransfer;
        self.send_to_voters(&Message { term, body: Body::RequestVote { last, transfer } });
    }

    fn send_to_voters(&mut self, message: &Message) {
        let others: Vec<NodeId> = self.membership().all_voters().filter(|&id| id != self.id).collect();
        for to in others {
            self.send_message(to, message.clone());
        }
    }

    fn count_pre_votes(&mut self, entropy: &mut dyn Entropy) {
        match self.tally() {
            Tally::Won => self.become_candidate(entropy, CampaignCause::ElectionTimeout),
            Tally::Lost => self.become_follower(None),
            Tally::Pending => {}
        }
    }

    fn count_votes(&mut self) {
        match self.tally() {
            Tally::Won => self.become_leader(),
            // The election timer keeps running, and starts the next campaign if no other node wins.
            Tally::Lost => self.become_follower(None),
            Tally::Pending => {}
        }
    }

    fn tally(&self) -> Tally {
        let (State::PreCandidate(votes) | State::Candidate(votes)) = &self.state else {
            panic!("only a campaign has votes to count");
        };
        tally(self.membership(), |voter| votes.answer(voter))
    }
}
