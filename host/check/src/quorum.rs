//! The members of a Raft group, and their quorums. The rules count votes and copies with this.
//!
//! A quorum is a majority of the voters. A joint configuration also has the outgoing voters, and needs a majority of
//! each set (paper, 6). Learners are members, but never count.

use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{Endpoint, NodeId};
use std::fmt;

/// The most voters for which the search for disjoint quorums runs. It tries all their subsets.
const VOTERS_MAX: usize = 16;

/// A configuration as a node reported it. Each list is sorted. Without voters, the configuration is unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Configuration {
    voters: Vec<NodeId>,
    /// The old voters of a joint configuration; otherwise empty.
    outgoing: Vec<NodeId>,
    learners: Vec<NodeId>,
}

impl Configuration {
    /// Replaces the configuration, and reuses its memory.
    pub(super) fn set(&mut self, voters: &[NodeId], outgoing: &[NodeId], learners: &[NodeId]) {
        for (list, nodes) in
            [(&mut self.voters, voters), (&mut self.outgoing, outgoing), (&mut self.learners, learners)]
        {
            list.clear();
            list.extend_from_slice(nodes);
            list.shared_sort();
        }
    }

    /// Makes the configuration unknown.
    pub(super) fn clear(&mut self) {
        self.set(&[], &[], &[]);
    }

    /// Returns a hash of the voters.
    pub(super) fn hash(&self) -> u64 {
        let bytes: Vec<u8> = self.voters.iter().flat_map(|voter| voter.to_le_bytes()).collect();
        raftbox_abi::hash(&bytes)
    }

    /// Whether a node is a voter or a learner.
    pub(super) fn contains(&self, node: NodeId) -> bool {
        [&self.voters, &self.outgoing, &self.learners].into_iter().any(|set| set.contains(&node))
    }

    /// Whether a node has reported this configuration.
    pub(super) fn is_known(&self) -> bool {
        !self.voters.is_empty()
    }

    /// Whether majorities of two sets of voters must agree.
    pub(super) fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Whether the nodes for which `agrees` is true are a quorum.
    pub(super) fn is_quorum(&self, agrees: impl Fn(NodeId) -> bool) -> bool {
        let has_majority = |voters: &[NodeId]| {
            let agreeing = voters.iter().filter(|voter| agrees(**voter)).count();
            2 * agreeing > voters.len()
        };
        has_majority(&self.voters) && (self.outgoing.is_empty() || has_majority(&self.outgoing))
    }

    /// A quorum of this configuration and one of `other` that share no node, as text. `None` if all quorums overlap, or
    /// if there are too many voters to try.
    ///
    /// The search tries each way to split all voters in two. For the voters S1 to S3, against S1 to S5:
    ///
    /// ```text
    /// subset   inside              outside
    /// 00001    S1: no quorum
    /// 00010    S2: no quorum
    /// 00011    S1, S2: 2 of 3      S3, S4, S5: 3 of 5      both are quorums
    /// ```
    pub(super) fn disjoint_quorums(&self, other: &Self) -> Option<(String, String)> {
        let mut all_voters: Vec<NodeId> = self.voters().chain(other.voters()).collect();
        all_voters.shared_sort();
        all_voters.dedup();
        if all_voters.len() > VOTERS_MAX {
            return None;
        }

        for subset in 0..(1_u32 << all_voters.len()) {
            let is_inside = |voter: NodeId| all_voters.binary_search(&voter).is_ok_and(|bit| (subset >> bit) & 1 == 1);
            let is_outside = |voter: NodeId| !is_inside(voter);
            if self.is_quorum(is_inside) && other.is_quorum(is_outside) {
                return Some((self.voter_names(is_inside), other.voter_names(is_outside)));
            }
        }
        None
    }

    /// The voters of both sets, each once.
    pub(super) fn voters(&self) -> impl Iterator<Item = NodeId> {
        let outgoing = self.outgoing.iter().filter(|voter| !self.voters.contains(voter));
        self.voters.iter().chain(outgoing).copied()
    }

    /// The voters, and then the learners.
    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.voters().chain(self.learners.iter().copied())
    }

    /// Describes the voters and the learners.
    pub(super) fn describe_with_learners(&self) -> String {
        if self.learners.is_empty() {
            self.to_string()
        } else {
            format!("{self} (learners: {})", names(&self.learners))
        }
    }

    /// The names of the voters that `agree`.
    pub(super) fn voter_names(&self, agree: impl Fn(NodeId) -> bool) -> String {
        let agreeing: Vec<_> = self.voters().filter(|id| agree(*id)).collect();
        if agreeing.is_empty() { "no node".to_owned() } else { names(&agreeing) }
    }
}

/// "S1, S2 and S3", or "S1 and S2, joint with S1 and S3".
impl fmt::Display for Configuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&names(&self.voters))?;
        if self.outgoing.is_empty() { Ok(()) } else { write!(f, ", joint with {}", names(&self.outgoing)) }
    }
}

fn names(nodes: &[NodeId]) -> String {
    raftbox_event::names(nodes.iter().map(|node| Endpoint::Node(*node)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn configuration(voters: &[NodeId], outgoing: &[NodeId]) -> Configuration {
        let mut configuration = Configuration::default();
        configuration.set(voters, outgoing, &[]);
        configuration
    }

    #[test]
    fn more_than_half_is_a_quorum() {
        for (voters, least) in [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3)] {
            let all: Vec<_> = (1..=voters).collect();
            let configuration = configuration(&all, &[]);
            assert!(configuration.is_quorum(|node| node <= least));
            assert!(!configuration.is_quorum(|node| node < least));
        }
        assert!(!configuration(&[], &[]).is_quorum(|_| true), "no node is no quorum");
    }

    #[test]
    fn quorums_of_neighbours_meet() {
        let apart = |one: &Configuration, other: &Configuration| one.disjoint_quorums(other).is_some();
        let (three, four) = (configuration(&[1, 2, 3], &[]), configuration(&[1, 2, 3, 4], &[]));
        let (five, new) = (configuration(&[1, 2, 3, 4, 5], &[]), configuration(&[3, 4, 5], &[]));
        let joint = configuration(&[3, 4, 5], &[1, 2, 3]);
        assert!(!apart(&three, &four) && !apart(&three, &three));
        assert_eq!(three.disjoint_quorums(&five), Some(("S1 and S2".into(), "S3, S4 and S5".into())));
        assert!(apart(&three, &new) && !apart(&three, &joint) && !apart(&joint, &new));
    }

    #[test]
    fn a_joint_configuration_needs_both_majorities() {
        let joint = configuration(&[1, 2, 3], &[3, 4, 5]);
        assert!(!joint.is_quorum(|node| node <= 3), "a majority of the first alone");
        assert!(!joint.is_quorum(|node| node >= 3), "a majority of the second alone");
        assert!(joint.is_quorum(|node| [2, 3, 4].contains(&node)));
        assert_eq!(joint.to_string(), "S1, S2 and S3, joint with S3, S4 and S5");
        assert_eq!(joint.voter_names(|node| node >= 3), "S3, S4 and S5");
        assert_eq!(joint.voter_names(|_| false), "no node");
    }
}
