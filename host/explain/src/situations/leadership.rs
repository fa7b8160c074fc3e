//! Infers why a node starts an election, and why a leader steps down. A node reports its new role without a reason.

use raftbox_abi::note::Role;
use raftbox_event::NodeId;
use raftbox_observe::nodes::Node;

/// The reason why a node asks for votes or pre-votes.
#[derive(Clone, Copy)]
pub(crate) enum CampaignReason {
    NoLeader,
    /// This leader has told the node to take over (thesis, 3.10).
    Transfer(NodeId),
    /// The node's election timer has run out while it followed this leader.
    Timeout(NodeId),
}

impl CampaignReason {
    /// `before` is the node's state before it asks.
    ///
    /// Each Raft implementation has its own messages, so no event says that a leader has asked for the election. The
    /// caller infers `seems_requested` from the input that the node is handling.
    pub(crate) fn find(before: &Node, seems_requested: bool) -> Self {
        match before.leader {
            0 => Self::NoLeader,
            leader if seems_requested => Self::Transfer(leader),
            leader => Self::Timeout(leader),
        }
    }
}

/// The way in which a leader steps down, as far as its new role shows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StepDown {
    NewerTerm,
    /// It stays in its term, as a learner.
    LosesVote,
    /// It stays in its term, as a follower without a leader.
    Resigns,
    /// It stays in its term and still names a leader, or it returns to an earlier term.
    Irregular,
}

impl StepDown {
    /// `led_term` is the term that the node has led. The other arguments are its new state; `leader` is 0 for none.
    pub(crate) fn classify(led_term: u64, role: Role, term: u64, leader: NodeId) -> Self {
        if term > led_term {
            Self::NewerTerm
        } else if term == led_term && role == Role::Learner {
            Self::LosesVote
        } else if term == led_term && leader == 0 {
            Self::Resigns
        } else {
            Self::Irregular
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_term_counts_before_the_new_role() {
        assert_eq!(StepDown::classify(3, Role::Learner, 4, 0), StepDown::NewerTerm);
        assert_eq!(StepDown::classify(3, Role::Learner, 3, 0), StepDown::LosesVote);
        assert_eq!(StepDown::classify(3, Role::Follower, 3, 0), StepDown::Resigns);
        assert_eq!(StepDown::classify(3, Role::Follower, 3, 2), StepDown::Irregular);
        assert_eq!(StepDown::classify(3, Role::Learner, 2, 0), StepDown::Irregular);
    }
}
