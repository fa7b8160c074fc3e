//! Resolves the names of servers in a *move*: a sequence of faults that waits for states of the cluster.
//!
//! The instructions of a move name servers by their part, such as "the leader" or "its successor" ([`Who`]). The
//! [`Cast`] says which servers play these parts. It is fixed when the move begins, so "the leader" stays the same
//! server after it has lost its office. Only a few waits change the cast, for example the one for a new leader.

use super::Servers;
use raftbox_event::NodeId;
use raftbox_observe::members::NodeSet;
use raftbox_scenario::moves::Who;

/// The servers of one move.
#[derive(Clone, Debug)]
pub struct Cast {
    pub(super) leader: NodeId,
    /// The last index of the leader's log when the move began.
    pub(super) leader_log_end: u64,
    /// The followers at which the move aims. Mostly that is one.
    pub(super) chosen: NodeSet,
    /// All voters except the leader.
    pub(super) followers: NodeSet,
    /// The new leader that the move has waited for. Until then, it is `leader`.
    pub(super) successor: NodeId,
    /// The term of the last leader that the move has found.
    pub(super) term: u64,
}

impl Cast {
    /// Returns the cast with the present term and the present voters.
    #[must_use]
    pub fn new(servers: &Servers, leader: NodeId, chosen: NodeSet) -> Self {
        let followers = servers.voters() - NodeSet::only(leader);
        let node = servers.node(leader);
        Self { leader, leader_log_end: node.log.last(), chosen, followers, successor: leader, term: node.term }
    }

    pub(super) fn servers(&self, who: Who) -> NodeSet {
        match who {
            Who::Leader => NodeSet::only(self.leader),
            Who::Chosen => self.chosen,
            Who::LeaderAndChosen => NodeSet::only(self.leader) | self.chosen,
            Who::Followers => self.followers,
            Who::Rest => self.followers - self.chosen,
            Who::Successor => NodeSet::only(self.successor),
        }
    }
}
