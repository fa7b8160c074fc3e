//! The voter's side of an election: the handlers of `RequestVote` and `PreVote`. `candidate.rs` has the other side.
//!
//! Two rules make elections safe:
//!
//! 1. A node votes for at most one candidate in a term. So a term has at most one leader (paper 5.2).
//! 2. It votes only for a candidate whose log is at least as up to date as its own. A committed entry is on a majority,
//!    and any two majorities overlap. So the winner has every committed entry (paper 5.4.1).
//!
//! A third rule keeps a working leader in office: a node that has recently heard from one supports no other candidate
//! (thesis 4.2.3).
//!
//! A voter does not check that it or the candidate is a member. It may not have received the configuration that added
//! them (thesis 4.1). The candidate counts the replies by its own configuration.
//!
//! Each function `*_refusal` returns the reason to deny a request, or `None` if it has no objection.

use super::entry::Position;
use super::follower::Follower;
use super::message::Body;
use super::node::{Raft, State};
use super::refusal::{Refusal, VoteRefusal};
use super::{NodeId, Term};

impl Raft {
    /// Answers whether this node would vote for `from`, whose log ends at `last`, in `campaign_term`.
    ///
    /// The answer changes neither the term, nor the vote, nor the election timer (thesis 9.6).
    pub(super) fn on_pre_vote(&mut self, from: NodeId, campaign_term: Term, last: Position) {
        let refusal = self.pre_vote_refusal(campaign_term, last);
        if let Some(why) = refusal {
            self.note_refusal(Refusal::PreVote { candidate: from, why });
        }

        // A stale pre-vote gets a reply too, from which its sender learns the current term. Otherwise a node with the
        // better log and a node with the higher term could block each other forever.
        let granted = refusal.is_none();
        self.send(from, Body::PreVoteReply { answers: campaign_term, granted });
    }

    /// Returns whether to ignore a vote request because a leader is alive, and notes the refusal if so.
    ///
    /// Without this rule, a removed node, which receives no more heartbeats, could depose one leader after
    /// another (thesis 4.2.3).
    pub(super) fn ignores_vote(&mut self, candidate: NodeId) -> bool {
        if !self.config.sticky_leader {
            return false;
        }
        let Some(why) = self.live_leader_refusal() else {
            return false;
        };

        self.note_refusal(Refusal::Vote { candidate, why });
        true
    }

    /// Grants or denies a vote to `from`, whose log ends at `last`. The caller has already adopted a higher `term`.
    pub(super) fn on_request_vote(&mut self, from: NodeId, term: Term, last: Position) {
        let refusal = self.vote_refusal(from, term, last);
        match refusal {
            Some(why) => self.note_refusal(Refusal::Vote { candidate: from, why }),
            None => self.cast_vote(from),
        }

        // `send` holds the reply until the vote is durable. So a restart cannot lead to a second vote in this term.
        self.send(from, Body::RequestVoteReply { granted: refusal.is_none() });
    }

    fn cast_vote(&mut self, candidate: NodeId) {
        // A pre-candidate that votes for another gives up its own campaign.
        if let State::PreCandidate(_) = self.state {
            self.become_follower(None);
        }
        assert!(matches!(self.state, State::Follower(_)), "only a follower votes for another");
        self.hard_state.vote = Some(candidate);

        // Only a granted vote resets the timer (figure 2). Otherwise a candidate that cannot win could keep the cluster
        // without a leader.
        self.reset_election_timer();
    }

    fn vote_refusal(&self, candidate: NodeId, term: Term, last: Position) -> Option<VoteRefusal> {
        let mine = self.term();
        if term < mine {
            return Some(VoteRefusal::StaleTerm { theirs: term, mine });
        }

        // The same candidate may ask again, because the first reply may have been lost.
        if let Some(vote) = self.vote()
            && vote != candidate
        {
            return Some(VoteRefusal::AlreadyVoted { term, vote });
        }
        self.log_refusal(last)
    }

    fn pre_vote_refusal(&self, campaign_term: Term, last: Position) -> Option<VoteRefusal> {
        let mine = self.term();
        if campaign_term <= mine {
            return Some(VoteRefusal::StaleTerm { theirs: campaign_term, mine });
        }
        self.live_leader_refusal().or_else(|| self.log_refusal(last))
    }

    /// Objects if a leader was alive within the minimum election timeout (thesis 4.2.3, 9.6).
    fn live_leader_refusal(&self) -> Option<VoteRefusal> {
        // A restart or a new term makes the node forget its leader, but that leader's lease may still be running.
        let knows_leader = matches!(self.state, State::Leader(_) | State::Follower(Follower { contact: Some(_), .. }));
        let left_us = self.no_vote_until.saturating_sub(self.now);
        if left_us > 0 && !knows_leader {
            return Some(VoteRefusal::Promised { left_us });
        }

        let contact = match &self.state {
            State::Leader(_) => return Some(VoteRefusal::LeaderAlive { leader: self.id, ago_us: 0 }),
            State::Follower(follower) => follower.contact()?,
            // A node that campaigns has given up on its leader.
            State::PreCandidate(_) | State::Candidate(_) => return None,
        };
        let ago_us = self.now.saturating_sub(contact.at);
        if ago_us < self.config.election_min_us {
            return Some(VoteRefusal::LeaderAlive { leader: contact.leader, ago_us });
        }
        None
    }

    /// The election restriction (paper 5.4.1): objects if the candidate's log is less up to date than this node's.
    ///
    /// Positions compare by term first, and then by index. For a voter whose log ends at index 5 with term 2:
    ///
    /// ```text
    /// candidate's last entry
    /// index 9, term 1    denied: the log is longer, but its last term is earlier
    /// index 4, term 2    denied: the same term, and a shorter log
    /// index 5, term 2    granted
    /// index 3, term 3    granted: the log is shorter, but its last term is later
    /// ```
    fn log_refusal(&self, theirs: Position) -> Option<VoteRefusal> {
        let mine = self.log.last();
        if theirs < mine {
            return Some(VoteRefusal::LogBehind { theirs, mine });
        }
        None
    }
}
