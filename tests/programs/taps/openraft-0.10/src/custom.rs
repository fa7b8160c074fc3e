//! A node ID and a membership that are not those of the library. The members never change.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::fmt;

use openraft::EmptyNode;
use openraft::membership::errors::MembershipError;
use openraft::membership::{NodeRef, RaftMembership, RaftMembershipEdit};
use serde::{Deserialize, Serialize};

use crate::switches::is_on;

/// Prints as "node 2", and has the order of that text. So "node 10" comes before "node 9".
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct NodeId(u64);

impl From<u64> for NodeId {
    fn from(number: u64) -> Self {
        Self(number)
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node {}", self.0)
    }
}

impl Ord for NodeId {
    fn cmp(&self, other: &Self) -> Ordering {
        self.to_string().cmp(&other.to_string())
    }
}

impl PartialOrd for NodeId {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Has majorities as its quorums. With the switch `flexible`, an election needs all voters, and a commit only the first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Membership(pub openraft::Membership<NodeId, EmptyNode>);

impl Membership {
    fn single_voters(&self) -> impl Iterator<Item = BTreeSet<NodeId>> {
        self.0.voter_ids().map(|voter| BTreeSet::from([voter]))
    }
}

impl fmt::Display for Membership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl RaftMembership for Membership {
    type NodeId = NodeId;
    type Node = EmptyNode;
    type QuorumSet = Vec<BTreeSet<NodeId>>;
    type Iter = std::vec::IntoIter<NodeId>;

    fn read_quorum_set(&self) -> Self::QuorumSet {
        if is_on("flexible") { self.single_voters().collect() } else { self.0.read_quorum_set() }
    }

    fn write_quorum_set(&self) -> Self::QuorumSet {
        if is_on("flexible") { self.single_voters().take(1).collect() } else { self.0.write_quorum_set() }
    }

    fn supports_direct_transition_to(&self, other: &Self) -> bool {
        self == other
    }

    fn get_node(&self, id: &NodeId) -> Option<NodeRef<'_, EmptyNode>> {
        let is_write_voter = self.write_quorum_set().iter().any(|voters| voters.contains(id));
        Some(NodeRef { is_write_voter, ..RaftMembership::get_node(&self.0, id)? })
    }

    fn node_ids(&self) -> Self::Iter {
        self.0.node_ids()
    }

    fn joint_with(&self, goal: &Self) -> Self {
        Self(self.0.joint_with(&goal.0))
    }
}

#[derive(Debug)]
pub enum NoEdit {}

impl fmt::Display for NoEdit {
    fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {}
    }
}

impl RaftMembershipEdit<Membership> for NoEdit {
    type Error = Infallible;

    fn apply(self, _: &Membership, _: bool) -> Result<Membership, MembershipError<NodeId, Infallible>> {
        match self {}
    }
}
