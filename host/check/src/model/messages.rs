//! How notes about votes and acknowledgements change the model.
//!
//! raftbox cannot decode the messages of a node, but the node may describe them in optional notes. A *sent* message
//! becomes a transition, which the rules judge at once. A *received* one is only stored, so that the rules can later
//! count the quorum of an election or a commit. Pre-votes bind no node, so they never count.

use super::{Model, Transition};
use raftbox_abi::note::rpc::{Rpc, RpcNote};
use raftbox_event::NodeId;

impl Model {
    #[inline]
    pub(super) fn on_rpc_note(&mut self, id: NodeId, RpcNote { is_sent, peer, rpc, .. }: RpcNote) -> Transition {
        if is_sent {
            return match rpc {
                Rpc::Acknowledge { term, index } => Transition::Acknowledges { term, index },
                Rpc::RequestVote { term, last, is_pre_vote: false } => Transition::AsksForVotes { term, last },
                Rpc::Vote { term, is_granted: true, is_pre_vote: false } => {
                    self.node_mut(id).cover_vote_by_later_term(term, peer);
                    Transition::GrantsVote { candidate: peer, term }
                }
                _ => Transition::Other,
            };
        }

        match rpc {
            Rpc::Acknowledge { term, index } => self.record_acknowledgement(id, peer, term, index),
            Rpc::Vote { term, is_granted, is_pre_vote } => {
                // Even a denial creates the list: it shows that this node notes the votes that it receives.
                let node = self.node_mut(id);
                let votes = node.received_votes.get_or_insert_default();
                votes.retain(|(vote_term, _)| *vote_term >= node.term);
                if is_granted && !is_pre_vote {
                    votes.push((term, peer));
                }
            }
            _ => {}
        }
        Transition::Other
    }

    /// Records a received acknowledgement. It counts for the term in which it was sent, whatever the receiver believes.
    #[inline]
    pub(super) fn record_acknowledgement(&mut self, receiver: NodeId, follower: NodeId, term: u64, index: u64) {
        self.node_mut(receiver).notes_acknowledgements = true;

        let mut recent = self.leaderships.iter_mut().rev().take_while(|leadership| leadership.term >= term);
        if let Some(leadership) = recent.find(|leadership| leadership.term == term && leadership.node == receiver) {
            let match_index = leadership.acknowledged.get_or_insert_default().or_default(follower);
            *match_index = index.max(*match_index);
        }
    }
}
