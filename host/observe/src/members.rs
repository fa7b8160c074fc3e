//! Sets of nodes, and the Raft configuration that a node uses: its voters and its learners.
//!
//! A node reports each new configuration in a *note*, an event that describes its state. [`Members::noted`] reads that.

use crate::Observed;
use raftbox_abi::note::Body;
use raftbox_event::{NodeId, SERVERS_MAX};
use std::ops::{BitAnd, BitOr, Sub};

/// A set of nodes, as a bit mask. Bit `n` stands for node `n`, and bit 0 is unused: S1 and S3 are `0b1010`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeSet(u32);

impl NodeSet {
    /// No node.
    pub const EMPTY: Self = Self(0);

    /// Returns the set with one node. It is empty for a number that no node can have.
    #[must_use]
    pub fn only(node: NodeId) -> Self {
        if (1..=SERVERS_MAX).contains(&node) { Self(1 << node) } else { Self::EMPTY }
    }

    /// Returns the set of the nodes from 1 to `count`.
    #[must_use]
    pub fn first(count: u32) -> Self {
        Self((2 << count) - 2)
    }

    /// Whether it has a node.
    #[must_use]
    pub fn has(self, node: NodeId) -> bool {
        !(self & Self::only(node)).is_empty()
    }

    /// Whether it has no node.
    #[must_use]
    pub fn is_empty(self) -> bool {
        self == Self::EMPTY
    }

    /// Returns the number of nodes.
    #[must_use]
    pub fn len(self) -> u32 {
        self.0.count_ones()
    }

    /// Returns the nodes in order.
    pub fn iter(self) -> impl Iterator<Item = NodeId> + Clone {
        (1..NodeId::BITS - self.0.leading_zeros()).filter(move |node| self.0 >> node & 1 == 1)
    }

    /// Returns the nodes that meet a condition.
    #[must_use]
    pub fn filter(self, mut keeps: impl FnMut(NodeId) -> bool) -> Self {
        self.iter().filter(|node| keeps(*node)).collect()
    }

    /// Returns the next of these nodes after a node. The first one follows the last.
    #[must_use]
    pub fn after(self, node: NodeId) -> Option<NodeId> {
        self.iter().find(|later| *later > node).or_else(|| self.iter().next())
    }
}

impl FromIterator<NodeId> for NodeSet {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> Self {
        nodes.into_iter().fold(Self::EMPTY, |set, node| set | Self::only(node))
    }
}

impl BitOr for NodeSet {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

impl BitAnd for NodeSet {
    type Output = Self;

    fn bitand(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }
}

impl Sub for NodeSet {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }
}

/// The configuration of one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Members {
    /// The index of its entry; 0 for the first configuration.
    pub index: u64,
    /// The voters.
    pub voters: NodeSet,
    /// In a joint configuration, the voters of the old side.
    pub outgoing: NodeSet,
    /// The learners.
    pub learners: NodeSet,
}

impl Members {
    /// Returns the configuration that an event notes, with its node.
    #[must_use]
    #[inline]
    pub fn noted(observed: &Observed<'_>) -> Option<(NodeId, Self)> {
        // A node can be in several Raft groups, and only the first one counts here.
        let note = observed.note.filter(|note| note.group == 0)?;
        let members = Self::of(&note.body)?;
        Some((observed.event.node()?, members))
    }

    /// Returns the configuration in a `Config` note.
    #[must_use]
    #[inline]
    pub fn of(note: &Body) -> Option<Self> {
        let Body::Config { index, voters, outgoing, learners } = note else { return None };
        let [voters, outgoing, learners] = [voters, outgoing, learners].map(|nodes| nodes.iter().copied().collect());
        Some(Self { index: *index, voters, outgoing, learners })
    }

    /// Returns the voters of both sides.
    #[must_use]
    pub fn voting(self) -> NodeSet {
        self.voters | self.outgoing
    }

    /// Returns the voters and the learners.
    #[must_use]
    pub fn all(self) -> NodeSet {
        self.voting() | self.learners
    }

    /// Whether some nodes are a majority of each side.
    #[must_use]
    pub fn is_quorum(self, nodes: NodeSet) -> bool {
        let is_majority = |side: NodeSet| 2 * (side & nodes).len() > side.len();
        is_majority(self.voters) && (self.outgoing.is_empty() || is_majority(self.outgoing))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_joint_quorum_needs_both_sides_and_an_unknown_node_is_in_no_set() {
        let set = |nodes: &[NodeId]| NodeSet::from_iter(nodes.iter().copied());
        let joint = Members { voters: set(&[3, 4, 5]), outgoing: NodeSet::first(3), ..Members::default() };
        assert_eq!([&[2, 3, 4][..], &[3, 4, 5], &[1, 2, 3]].map(|up| joint.is_quorum(set(up))), [true, false, false]);
        // Only the numbers from 1 to 9 are nodes.
        assert_eq!(Vec::from_iter(set(&[0, 9, 2, 10, NodeId::MAX]).iter()), [2, 9]);
    }
}
