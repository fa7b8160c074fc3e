//! How notes about votes and acknowledgements change the model.

use super::{Model, Transition};
use raftbox_abi::note::rpc::{Rpc, RpcNote};
use raftbox_event::NodeId;

impl Model {
    #[inline]
    pub(super) fn exchanged(&mut self, id: NodeId, RpcNote { is_sent, peer, rpc, .. }: RpcNote) -> Transition {
        match (rpc, is_sent) {
            (Rpc::Acknowledge { term, index }, true) => return Transition::Acknowledges { term, index },
            (Rpc::Acknowledge { term, index }, false) => self.acknowledged(id, peer, term, index),
            (Rpc::RequestVote { term, last, is_pre_vote: false }, true) => {
                return Transition::AsksForVotes { term, last };
            }
            (Rpc::Vote { term, is_granted: true, is_pre_vote: false }, true) => {
                return Transition::GrantsVote { candidate: peer, term };
            }
            (Rpc::Vote { term, is_granted, is_pre_vote }, false) => {
                let node = self.node_mut(id);
                let votes = node.received_votes.get_or_insert_default();
                votes.retain(|(of, _)| *of >= node.term);
                if is_granted && !is_pre_vote {
                    votes.push((term, peer));
                }
            }
            _ => {}
        }
        Transition::Other
    }

    /// A node receives an acknowledgement. It counts for the term in which it was sent, whatever the node believes.
    #[inline]
    pub(super) fn acknowledged(&mut self, id: NodeId, follower: NodeId, term: u64, index: u64) {
        self.node_mut(id).notes_acknowledgements = true;
        let mut leaders = self.leaderships.iter_mut().rev().take_while(|led| led.term >= term);
        if let Some(led) = leaders.find(|led| (led.term, led.node) == (term, id)) {
            let highest = led.acknowledged.get_or_insert_default().or_default(follower);
            *highest = index.max(*highest);
        }
    }
}
