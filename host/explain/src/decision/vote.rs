//! Checks a request for a vote against the state of the voter (paper, 5.2 and 5.4.1).

use raftbox_abi::note::Refusal;
use raftbox_event::NodeId;
use raftbox_observe::nodes::Node;
use std::cmp::Ordering;

/// The last entry of a log. Both numbers are 0 in an empty log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LastEntry {
    /// Its index.
    pub index: u64,
    /// Its term.
    pub term: u64,
}

impl LastEntry {
    /// Converts the pair that notes and messages have.
    #[must_use]
    pub fn from_pair((index, term): (u64, u64)) -> Self {
        Self { index, term }
    }
}

/// A candidate's log, compared with that of a voter (paper, 5.4.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogOrder {
    /// It ends in a later term.
    Newer,
    /// It ends in an earlier term.
    Older,
    /// Both logs end in the same term, so their last indexes decide.
    SameTerm(Ordering),
}

impl LogOrder {
    /// Compares the ends of two logs.
    #[must_use]
    pub fn compare(candidate: LastEntry, voter: LastEntry) -> Self {
        match candidate.term.cmp(&voter.term) {
            Ordering::Greater => Self::Newer,
            Ordering::Less => Self::Older,
            Ordering::Equal => Self::SameTerm(candidate.index.cmp(&voter.index)),
        }
    }

    /// Whether the candidate's log is less up to date, so that the voter must deny its vote.
    fn is_behind(self) -> bool {
        matches!(self, Self::Older | Self::SameTerm(Ordering::Less))
    }
}

/// The rule that decides a voter's answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VoteReason {
    /// The voter hears this leader, which can be the voter itself.
    LeaderAlive(NodeId),
    /// An earlier leader may still have a lease.
    Lease,
    /// The voter is in a later term.
    StaleTerm,
    /// It has voted for this node in the term.
    AlreadyVoted(NodeId),
    /// No other rule applies, so the two logs decide.
    Logs,
}

/// The check of one request for a vote or a pre-vote.
#[derive(Clone, Copy, Debug)]
pub struct VoteCheck {
    /// The rule that decides.
    pub reason: VoteReason,
    /// The end of the voter's log.
    pub voter_last: LastEntry,
    /// Whether a yes breaks Raft: it would be a second vote in the term, or one for an older log.
    pub must_deny: bool,
}

impl VoteCheck {
    /// Checks the request of a candidate for a term.
    ///
    /// `voter` is the state before the request arrives. `reported` is the voter's own reason, if it has given one.
    #[must_use]
    pub fn new(
        candidate: NodeId,
        candidate_last: LastEntry,
        term: u64,
        is_pre_vote: bool,
        voter: &Node,
        reported: Option<Refusal>,
    ) -> Self {
        let voter_last = LastEntry { index: voter.log.last(), term: voter.log.term(voter.log.last()) };
        let has_voted_for_other = voter.term == term && voter.vote() != 0 && voter.vote() != candidate;

        // Only the voter knows its timers, and a vote that is not on its disk yet. So its own reason comes first.
        let reason = match reported {
            Some(Refusal::VoteLeaderAlive { leader, .. }) => VoteReason::LeaderAlive(leader),
            Some(Refusal::VotePromised { .. }) => VoteReason::Lease,
            Some(Refusal::VoteTaken { by, .. }) => VoteReason::AlreadyVoted(by),
            _ if voter.term > term => VoteReason::StaleTerm,
            _ if has_voted_for_other => VoteReason::AlreadyVoted(voter.vote()),
            _ => VoteReason::Logs,
        };

        let is_second_vote = has_voted_for_other && !is_pre_vote;
        let must_deny = is_second_vote || LogOrder::compare(candidate_last, voter_last).is_behind();
        Self { reason, voter_last, must_deny }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_term_counts_before_the_length() {
        let voter = LastEntry { index: 5, term: 2 };
        // Each candidate is the index and the term of its last entry.
        let is_behind = |candidate| LogOrder::compare(LastEntry::from_pair(candidate), voter).is_behind();
        assert_eq!([(9, 1), (4, 2), (5, 2), (1, 3)].map(is_behind), [true, true, false, false]);
    }

    #[test]
    fn a_node_votes_once_in_a_term_but_may_grant_any_pre_vote() {
        let voted_for_s1 = Node { term: 4, hard: (4, 1), ..Node::default() };
        let check = |candidate, term, is_pre_vote| {
            let check = VoteCheck::new(candidate, LastEntry::from_pair((0, 0)), term, is_pre_vote, &voted_for_s1, None);
            (check.reason, check.must_deny)
        };
        assert_eq!(check(1, 4, false), (VoteReason::Logs, false));
        assert_eq!(check(3, 4, false), (VoteReason::AlreadyVoted(1), true));
        assert_eq!(check(3, 4, true), (VoteReason::AlreadyVoted(1), false));
        assert_eq!(check(3, 5, false), (VoteReason::Logs, false));
        assert_eq!(check(3, 3, false).0, VoteReason::StaleTerm);
    }
}
