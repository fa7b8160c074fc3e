//! Performs the steps of a scenario in which a client sends a write, a read or an administrative request to a node.
//!
//! They are *large steps*: after the request, the nodes exchange messages in rounds until none is left. The scheduler
//! calls [`ClientRequest::advance`] before each round. The step's [`Conversation`] says which nodes take part, and its
//! `target` gets the request.
//!
//! Two things can come before the request. If no client is free, one gives up its earlier request. And a client without
//! a session opens one before it writes, in rounds of their own.

use super::context::Directive;
use super::raft_view::RaftView;
use super::rounds::{Conversation, Rounds};
use crate::scheduler::step_list::StepResult;
use crate::scheduler::timeline::Timeline;
use crate::scheduler::workload::{Sender, Workload};
use raftbox_abi::client::Reply;
use raftbox_event::{ClientId, NodeId};
use raftbox_scenario::step::Request;

/// The progress of a step's request.
#[derive(Clone, Debug)]
pub(super) struct ClientRequest {
    request: Request,
    /// Whether the step belongs to a *walk*, a sequence of random large steps.
    is_walked: bool,
    /// It is `None` until a client has sent the request.
    sender: Option<Sender>,
    /// Whether the reply was a success; `None` without a reply.
    is_accepted: Option<bool>,
}

impl ClientRequest {
    pub(super) fn new(request: Request, is_walked: bool) -> Self {
        Self { request, is_walked, sender: None, is_accepted: None }
    }

    pub(super) fn observe_reply(&mut self, client: ClientId, body: &[u8]) {
        if self.sender.is_some_and(|sender| sender.client == client) {
            self.is_accepted = Some(matches!(Reply::decode(body), Some(Reply::Ok(_))));
        }
    }

    pub(super) fn advance(
        &mut self,
        conversation: &mut Conversation,
        raft: &RaftView,
        rounds: &mut Rounds,
        workload: &mut Workload,
        timeline: &mut Timeline,
    ) -> Directive {
        let Some(sender) = self.sender else { return self.send(conversation, workload, timeline) };
        if rounds.next_round(conversation, raft, timeline.now()) {
            return Directive::SendRound;
        }

        // The nodes are quiet. If they have only opened a session, the write itself is next.
        if sender.only_opens_session && workload.can_write(sender.client) {
            self.sender = None;
            return Directive::Proceed;
        }
        Directive::Finish(conversation.step, self.result(conversation.target, raft))
    }

    fn send(&mut self, conversation: &mut Conversation, workload: &mut Workload, timeline: &mut Timeline) -> Directive {
        match workload.send_directed(self.request, conversation.target, timeline) {
            Ok(Some(sender)) => {
                self.sender = Some(sender);
                self.is_accepted = None;
                conversation.restart_limit();
                Directive::Proceed
            }
            // A client gives up its earlier request, and is free at the next call.
            Ok(None) => Directive::Proceed,
            Err(reason) => Directive::Finish(conversation.step, Err(reason.into())),
        }
    }

    fn result(&self, node: NodeId, raft: &RaftView) -> StepResult {
        match self.is_accepted {
            Some(false) => Err(format!("S{node} refused the request")),
            // A node without a feature can stay silent, and a walk must not count that as a test of the feature.
            // The steps of a walk get no remarks, so the reason is empty.
            None if self.is_walked && !self.counts_without_reply(node, raft) => Err(String::new()),
            Some(true) | None => Ok(()),
        }
    }

    /// Whether a request without a reply still counts as performed.
    fn counts_without_reply(&self, node: NodeId, raft: &RaftView) -> bool {
        match self.request {
            // The node has acted if it has an uncommitted configuration.
            Request::Members(_) => raft.members(node).index > raft.node(node).commit,
            Request::Snapshot | Request::Transfer(_) => false,
            Request::Write | Request::Retry | Request::Read | Request::LeaseRead => true,
        }
    }
}
