//! The types that the server gives to the library. A feature chooses them:
//!
//! | feature | types |
//! |---|---|
//! | none | those of the library, with several leaders in a term |
//! | `standard` | one leader in a term, terms of 32 bits, and a library for a single thread |
//! | `custom` | texts as IDs, and the membership of `custom.rs` |

use std::collections::BTreeSet;

use openraft::EmptyNode;

#[cfg(feature = "custom")]
pub use crate::custom::{Membership, NodeId};
#[cfg(not(feature = "custom"))]
pub type NodeId = u64;
#[cfg(not(feature = "custom"))]
pub type Membership = openraft::Membership<NodeId, EmptyNode>;

#[cfg(not(any(feature = "standard", feature = "custom")))]
openraft::declare_raft_types!(pub Types: D = u64, R = (), Node = EmptyNode);

#[cfg(feature = "standard")]
openraft::declare_raft_types!(
    pub Types: D = u64, R = (), Node = EmptyNode, Term = u32,
    LeaderId = openraft::impls::leader_id_std::LeaderId<u32, NodeId>
);

#[cfg(feature = "custom")]
openraft::declare_raft_types!(
    pub Types: D = u64, R = (), Node = EmptyNode, NodeId = NodeId, Membership = Membership,
    MembershipEdit = crate::custom::NoEdit
);

/// Returns a membership in which a quorum needs a majority of each set.
pub fn membership(voter_sets: Vec<BTreeSet<NodeId>>) -> Membership {
    let membership = openraft::Membership::new_with_defaults(voter_sets, []);
    #[cfg(feature = "custom")]
    let membership = Membership(membership);
    membership
}
