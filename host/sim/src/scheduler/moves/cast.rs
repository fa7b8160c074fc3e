//! The *cast* of a move: the servers behind names such as "the leader" and "its successor".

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
    pub(super) chosen: NodeSet,
    pub(super) followers: NodeSet,
    /// It is the leader until the move has found another one.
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
