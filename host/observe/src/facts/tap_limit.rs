//! The reasons for which a tap gives up on a node.
//!
//! A *tap* is raftbox's patch of a Raft library. It reports the state of each node to the checkers, in lines called
//! *facts*. Some configurations of a library do not fit into facts, and the tap then stops reporting that node.

use super::lists::words;

/// A choice of a program that the facts of its tap cannot express. The tap names it in its last fact, as in
/// `override cause=quorums`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TapLimit {
    /// The ID of the node does not fit into the terms that the tap of openraft 0.9 reports.
    NodeIds,
    /// The tap of openraft 0.10 finds no terms that have the order of the program's leader IDs.
    LeaderIds,
    /// The quorums are not the majorities of one or two sets of voters.
    Quorums,
}

/// The values of the field `cause`. The first is the default, and is not a limit of the tap: it means that a user
/// replaces the state of the node.
pub(super) const CAUSES: [&str; 4] = ["user", "ids", "leader-ids", "quorums"];

impl TapLimit {
    /// Returns the limit that the text of a fact `override` names, if any.
    #[must_use]
    pub fn in_fact(text: &str) -> Option<Self> {
        // The first three words are the group, the node and the kind.
        let cause = words(text).skip(3).find_map(|word| word.strip_prefix("cause="))?;
        match cause.trim_matches(['"', '[', ']']) {
            "ids" => Some(Self::NodeIds),
            "leader-ids" => Some(Self::LeaderIds),
            "quorums" => Some(Self::Quorums),
            _ => None,
        }
    }

    /// Describes the thing that the tap needs instead.
    #[must_use]
    pub fn remedy(self) -> &'static str {
        match self {
            Self::NodeIds => "IDs below 1000 for openraft, or its feature `single-term-leader`",
            Self::LeaderIds => "numbers below 1000 as IDs for openraft, or its type `leader_id_std::LeaderId`",
            Self::Quorums => "quorums that are majorities of one or two sets of voters",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::facts::{Change, RaftFact};

    #[test]
    fn each_cause_except_the_user_is_a_limit() {
        for cause in CAUSES {
            let text = format!("?1 2 override cause={cause}");
            let is_limit = cause != "user";
            assert_eq!(TapLimit::in_fact(&text).is_some(), is_limit, "{text}");
            assert_eq!(
                RaftFact::read(&text).unwrap().change,
                Change::Override { is_for_id: is_limit, call: None, caller: None }
            );
        }
    }
}
