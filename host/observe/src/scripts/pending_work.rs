//! Follows the steps that a *script*, a user's Raft in JavaScript, has put off until one of its timers (an *alarm*).
//!
//! A script can keep its messages in an inbox until its next tick, or save and send only after a short delay. Its
//! interpreter records each message and each change of state as a *note*. These usually show the steps that are still
//! to come: a request has no reply yet, or a new entry is not saved.
//!
//! No note shows when the script has processed a reply that it received. So a reply counts as unread for as many alarms
//! as the script has needed to answer a request. That number is 0 for a script that answers at once.

use super::{Message, NotedMessage};
use crate::Observed;
use raftbox_abi::note::{Body, Role};
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, NodeId, node_index};

/// The pending work of all nodes. They all run the same script.
#[derive(Clone, Debug)]
pub struct PendingWork {
    /// From S1 on.
    nodes: Vec<NodeWork>,
    /// The most alarms that have rung between a request and its reply.
    alarms_before_reply: u32,
}

#[derive(Clone, Debug, Default)]
struct NodeWork {
    /// From S1 on. The link to the node itself stays idle.
    links: Vec<Link>,
    has_unappended_command: bool,
    has_unsaved_entry: bool,
    /// The number of further alarms until the last received reply counts as read.
    alarms_until_read: u32,
}

/// The messages between a node and one peer.
#[derive(Clone, Copy, Debug, Default)]
struct Link {
    /// The number of alarms since a request of the peer that has no reply.
    alarms_since_request: Option<u32>,
    /// Whether the node is a new candidate or leader, and has not told the peer.
    owes_request: bool,
    last_request: Option<Message>,
    last_reply: Option<Message>,
}

impl PendingWork {
    /// Starts without any work.
    #[must_use]
    pub fn new(node_count: u32) -> Self {
        let idle = NodeWork { links: vec![Link::default(); node_count as usize], ..NodeWork::default() };
        Self { nodes: vec![idle; node_count as usize], alarms_before_reply: 0 }
    }

    /// Whether a node has put off any step.
    #[must_use]
    pub fn is_pending(&self, node: NodeId) -> bool {
        let work = &self.nodes[node_index(node)];
        work.has_unappended_command
            || work.has_unsaved_entry
            || work.alarms_until_read > 0
            || work.links.iter().any(|link| link.owes_request || link.alarms_since_request.is_some())
    }

    /// Stops expecting the steps of a node. Raft allows it to ignore a message.
    pub fn forget(&mut self, node: NodeId) {
        let work = &mut self.nodes[node_index(node)];
        work.has_unappended_command = false;
        work.has_unsaved_entry = false;
        work.alarms_until_read = 0;
        for link in &mut work.links {
            link.owes_request = false;
            link.alarms_since_request = None;
        }
    }

    /// Processes the next event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        match *observed.event {
            Event::Cause(Cause::Boot { node, .. }) => self.forget(node),
            Event::Cause(Cause::Wake { node, .. }) => self.nodes[node_index(node)].count_alarm(),
            Event::Cause(Cause::Deliver {
                message: MessageName { from: Endpoint::Client(_), to: Endpoint::Node(node), .. },
                ..
            }) => self.nodes[node_index(node)].has_unappended_command = true,
            // The interpreter itself refuses a command unless the node leads.
            Event::Effect(Effect::Sent {
                message: MessageName { from: Endpoint::Node(node), to: Endpoint::Client(_), .. },
                ..
            }) => self.nodes[node_index(node)].has_unappended_command = false,
            Event::Effect(Effect::Sync { node, .. }) => self.nodes[node_index(node)].has_unsaved_entry = false,
            Event::Effect(Effect::Note { node, .. }) => match observed.note {
                Some(note) => self.nodes[node_index(node)].observe_note(node, &note.body),
                None => self.observe_message(NotedMessage::of(observed)),
            },
            _ => {}
        }
    }

    fn observe_message(&mut self, noted: Option<NotedMessage>) {
        let Some(NotedMessage { node, peer, is_sent, message }) = noted else { return };
        let work = &mut self.nodes[node_index(node)];
        let Some(link) = work.links.get_mut(node_index(peer)) else { return };

        match (is_sent, message.is_request()) {
            (false, true) => link.alarms_since_request = Some(0),
            (true, false) => {
                let alarms = link.alarms_since_request.take().unwrap_or(0);
                self.alarms_before_reply = self.alarms_before_reply.max(alarms);
            }
            (true, true) => {
                link.owes_request = false;
                if link.last_request.replace(message) != Some(message) {
                    link.last_reply = None;
                }
            }
            // A repeated reply to a repeated request is no new work. Otherwise heartbeats would keep work pending for
            // ever.
            (false, false) => {
                if link.last_reply.replace(message) != Some(message) {
                    work.alarms_until_read = self.alarms_before_reply;
                }
            }
        }
    }
}

impl NodeWork {
    fn count_alarm(&mut self) {
        self.alarms_until_read = self.alarms_until_read.saturating_sub(1);
        for link in &mut self.links {
            link.alarms_since_request = link.alarms_since_request.map(|alarms| alarms + 1);
        }
    }

    fn observe_note(&mut self, node: NodeId, note: &Body) {
        match note {
            Body::Role { role, .. } => {
                for (peer, link) in (1..).zip(&mut self.links) {
                    link.owes_request = peer != node && *role != Role::Follower;
                }
            }
            Body::Append { .. } => {
                self.has_unappended_command = false;
                self.has_unsaved_entry = true;
            }
            _ => {}
        }
    }
}
