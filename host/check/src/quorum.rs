//! Quorums: a majority of the voters, and in a joint configuration a majority of each set (paper, 6).

use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{Endpoint, NodeId};
use std::fmt;

/// The most voters whose sets are all tried.
const VOTERS_MAX: usize = 16;

/// A configuration as a node noted it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Configuration {
    voters: Vec<NodeId>,
    outgoing: Vec<NodeId>,
    learners: Vec<NodeId>,
}

impl Configuration {
    /// Replaces the configuration, and reuses its memory.
    pub(super) fn set(&mut self, voters: &[NodeId], outgoing: &[NodeId], learners: &[NodeId]) {
        for (kept, noted) in
            [(&mut self.voters, voters), (&mut self.outgoing, outgoing), (&mut self.learners, learners)]
        {
            kept.clear();
            kept.extend_from_slice(noted);
            kept.shared_sort();
        }
    }

    /// Makes the configuration unknown.
    pub(super) fn clear(&mut self) {
        self.set(&[], &[], &[]);
    }

    /// Returns a hash of the voters.
    pub(super) fn hash(&self) -> u64 {
        raftbox_abi::hash(&Vec::from_iter(self.voters.iter().flat_map(|voter| voter.to_le_bytes())))
    }

    /// Whether a node is a voter or a learner.
    pub(super) fn has(&self, node: NodeId) -> bool {
        [&self.voters, &self.outgoing, &self.learners].into_iter().any(|set| set.contains(&node))
    }

    /// Whether a node has noted it.
    pub(super) fn is_known(&self) -> bool {
        !self.voters.is_empty()
    }

    /// Whether majorities of two sets of voters must agree.
    pub(super) fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Whether the nodes that `agree` are a quorum.
    pub(super) fn is_quorum(&self, agree: impl Fn(NodeId) -> bool) -> bool {
        let majority = |voters: &[NodeId]| 2 * voters.iter().filter(|voter| agree(**voter)).count() > voters.len();
        majority(&self.voters) && (self.outgoing.is_empty() || majority(&self.outgoing))
    }

    /// A quorum of this configuration and one of `other` that share no node, as text. `None` if all quorums overlap, or
    /// if there are too many voters to try.
    pub(super) fn apart_from(&self, other: &Self) -> Option<(String, String)> {
        let mut all: Vec<NodeId> =
            [&self.voters, &self.outgoing, &other.voters, &other.outgoing].into_iter().flatten().copied().collect();
        all.shared_sort();
        all.dedup();
        if all.len() > VOTERS_MAX {
            return None;
        }
        let is_in = |set: u32, id: NodeId| all.binary_search(&id).is_ok_and(|place| set >> place & 1 == 1);
        // The nodes outside a quorum of one configuration may be a quorum of the other.
        (0..1u32 << all.len()).find_map(|set| {
            let disjoint = self.is_quorum(|id| is_in(set, id)) && other.is_quorum(|id| !is_in(set, id));
            disjoint.then(|| (self.those(|id| is_in(set, id)), other.those(|id| !is_in(set, id))))
        })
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
    pub(super) fn with_learners(&self) -> String {
        if self.learners.is_empty() {
            self.to_string()
        } else {
            format!("{self} (learners: {})", names(&self.learners))
        }
    }

    /// The names of the voters that `agree`.
    pub(super) fn those(&self, agree: impl Fn(NodeId) -> bool) -> String {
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
        let apart = |one: &Configuration, other: &Configuration| one.apart_from(other).is_some();
        let (three, four) = (configuration(&[1, 2, 3], &[]), configuration(&[1, 2, 3, 4], &[]));
        let (five, new) = (configuration(&[1, 2, 3, 4, 5], &[]), configuration(&[3, 4, 5], &[]));
        let joint = configuration(&[3, 4, 5], &[1, 2, 3]);
        assert!(!apart(&three, &four) && !apart(&three, &three));
        assert_eq!(three.apart_from(&five), Some(("S1 and S2".into(), "S3, S4 and S5".into())));
        assert!(apart(&three, &new) && !apart(&three, &joint) && !apart(&joint, &new));
    }

    #[test]
    fn a_joint_configuration_needs_both_majorities() {
        let joint = configuration(&[1, 2, 3], &[3, 4, 5]);
        assert!(!joint.is_quorum(|node| node <= 3), "a majority of the first alone");
        assert!(!joint.is_quorum(|node| node >= 3), "a majority of the second alone");
        assert!(joint.is_quorum(|node| [2, 3, 4].contains(&node)));
        assert_eq!(joint.to_string(), "S1, S2 and S3, joint with S3, S4 and S5");
        assert_eq!(joint.those(|node| node >= 3), "S3, S4 and S5");
        assert_eq!(joint.those(|_| false), "no node");
    }
}
