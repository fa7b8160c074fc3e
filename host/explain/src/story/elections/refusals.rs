//! Writes the story's sentences about refusals: a node denies a vote, or rejects an append or a client's request.
//!
//! A run can have thousands of them. Between two elections, the story has each reason once for each rejected node. At
//! the end of the run, it has the totals. The *story* is the list of a run's important events.

use crate::marks::Tone;
use crate::refusals::{Family, family, refusal};
use crate::story::sentence::{OutlineRole, Story, Topic};
use raftbox_abi::note::{Refusal, Role};
use raftbox_event::NodeId;
use raftbox_event::sorted::Set;
use raftbox_observe::nodes::Nodes;

#[derive(Clone, Debug, Default)]
pub(super) struct Refusals {
    /// The refusals in the story since the last election: the rejected node, and the number of the reason.
    mentioned: Set<(NodeId, u8)>,
    denied_votes: u64,
    rejected_appends: u64,
    rejected_requests: u64,
}

impl Refusals {
    /// `node` refuses a message of `peer`, or refuses to lead any longer.
    pub(super) fn add(&mut self, node: NodeId, peer: NodeId, why: &Refusal, nodes: &Nodes, story: &mut Story) {
        let (family, reason) = family(why);
        let peer_role = nodes.get(peer).and_then(|peer| peer.role);

        // A peer that has changed its role since has sent a late duplicate, which is not worth a sentence.
        let is_current = match family {
            Family::Vote => {
                self.denied_votes += 1;
                matches!(peer_role, Some(Role::PreCandidate | Role::Candidate))
            }
            Family::Append => {
                self.rejected_appends += 1;
                peer_role == Some(Role::Leader)
            }
            Family::Request => {
                self.rejected_requests += 1;
                true
            }
            // The reason why a leader steps down always has a sentence.
            Family::Leadership => {
                let sentence = story.add('✗', Tone::Plain, refusal(node, peer, why));
                sentence.about(node, Topic::State).outlined(OutlineRole::Reaction, format!("S{node} steps down"));
                return;
            }
        };

        if is_current
            && let Some(reason) = reason
            && self.mentioned.insert((peer, reason))
        {
            story.add('✗', Tone::Plain, refusal(node, peer, why)).about(node, Topic::State);
        }
    }

    pub(super) fn on_new_leader(&mut self) {
        self.mentioned.clear();
    }

    /// Returns a sentence with the totals, if there were any refusals.
    pub(super) fn describe_totals(&self) -> Option<String> {
        let Self { denied_votes: votes, rejected_appends: appends, rejected_requests: requests, .. } = *self;
        if votes + appends + requests == 0 {
            return None;
        }
        Some(format!(
            "in all, nodes denied {votes} votes or pre-votes, and rejected {appends} appends and {requests} requests"
        ))
    }
}
