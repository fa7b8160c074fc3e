//! How notes about votes and acknowledgements change the model.
//!
//! raftbox cannot decode the messages of a node, but the node may describe them in optional notes. A sent message
//! becomes a transition, which the rules judge at once. A received one is only stored, so that the rules can later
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
                    // A vote must be durable before it is sent. But a node that has already saved a later term can
                    // never vote in this one again. So count this vote as saved, unless it saved another in this term.
                    self.node_mut(id).cover_vote_by_later_term(term, peer);
                    Transition::GrantsVote { candidate: peer, term }
                }
                _ => Transition::Other,
            };
        }

        match rpc {
            Rpc::Acknowledge { term, index } => self.record_acknowledgement(id, peer, term, index),
            Rpc::Vote { term, is_granted, is_pre_vote } => {
                // Notes are optional, so `None` means that the received votes are unknown, and the rules do not require
                // them. Even a denial creates the list: it shows that this node does note them.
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

    /// Records that `receiver` has learned that `follower` has its log up to `index`.
    ///
    /// `term` is the term in the message. The acknowledgement counts for the receiver's leadership of that term, even
    /// if the receiver is in another term by now. It counts for nothing if the receiver has not led that term.
    #[inline]
    pub(super) fn record_acknowledgement(&mut self, receiver: NodeId, follower: NodeId, term: u64, index: u64) {
        // This node evidently notes acknowledgements. So its later leaderships in this boot track them from the start.
        self.node_mut(receiver).notes_acknowledgements = true;

        // The leaderships are sorted by term, so search from the end.
        let mut recent = self.leaderships.iter_mut().rev().take_while(|leadership| leadership.term >= term);
        if let Some(leadership) = recent.find(|leadership| leadership.term == term && leadership.node == receiver) {
            // `acknowledged` is Raft's `matchIndex` for each follower, or `None` while the leader is not known to note
            // acknowledgements. A follower starts at 0, and a late message cannot lower its index.
            let match_index = leadership.acknowledged.get_or_insert_default().or_default(follower);
            *match_index = index.max(*match_index);
        }
    }
}
