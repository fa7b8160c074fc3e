//! Infers from the messages between nodes when a node last heard its leader, for the sentence about its campaign.
//!
//! raftbox cannot decode these messages, because each Raft implementation has its own format. But each message has a
//! number, which counts up on its link. So a node hears its leader when a message arrives that the other node has
//! sent as leader.

use raftbox_abi::note::Role;
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, Micros, NodeId};
use raftbox_observe::Observed;
use raftbox_observe::nodes::Nodes;
use std::collections::VecDeque;

/// The number of changes of leadership that are kept for a link. An older message does not count as one of a leader.
const PERIODS_MAX: usize = 8;

/// The sender and the receiver of a message.
type Link = (NodeId, NodeId);

/// The messages on a link from some number on, during which their sender has led one term, or has not led.
#[derive(Clone, Copy, Debug)]
struct Period {
    first_message: u64,
    /// 0 if the sender has not led.
    led_term: u64,
}

/// The messages of leaders so far.
#[derive(Clone, Debug, Default)]
pub(super) struct Heartbeats {
    /// The last periods of each link, the oldest first.
    periods: Map<Link, VecDeque<Period>>,
    /// The last arrival of a leader's message on each link.
    leader_heard_at: Map<Link, Micros>,
}

impl Heartbeats {
    /// Processes the next event. `nodes` has the state before it.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, nodes: &Nodes) {
        match *observed.event {
            Event::Effect(Effect::Sent { message, .. }) if let Some(link @ (from, _)) = between_nodes(message) => {
                let leader = nodes.get(from).filter(|node| node.role == Some(Role::Leader));
                self.on_sent(link, message.n, leader.map_or(0, |node| node.term));
            }
            Event::Cause(Cause::Deliver { message, ref alterations, .. }) if alterations.is_empty() => {
                if let Some(link @ (_, to)) = between_nodes(message)
                    && let Some(receiver) = nodes.get(to)
                    && receiver.state.is_up()
                {
                    self.on_arrival(link, message.n, receiver.term, observed.at);
                }
            }
            _ => {}
        }
    }

    /// `led_term` is the term that the sender leads, or 0.
    fn on_sent(&mut self, link: Link, number: u64, led_term: u64) {
        let periods = self.periods.or_default(link);
        if periods.back().is_none_or(|last| last.led_term != led_term) {
            periods.push_back(Period { first_message: number, led_term });
            if periods.len() > PERIODS_MAX {
                periods.pop_front();
            }
        }
    }

    /// A message arrives intact. One from the leader of an earlier term does not count as hearing a leader.
    fn on_arrival(&mut self, link: Link, number: u64, receiver_term: u64, now: Micros) {
        if let Some(periods) = self.periods.get(&link)
            && let Some(period) = periods.iter().rfind(|period| period.first_message <= number)
            && period.led_term > 0
            && period.led_term >= receiver_term
        {
            self.leader_heard_at.insert(link, now);
        }
    }

    /// Returns the last time at which a node has heard from this leader.
    pub(super) fn last_heard(&self, node: NodeId, leader: NodeId) -> Option<Micros> {
        self.leader_heard_at.get(&(leader, node)).copied()
    }
}

/// Returns `None` for a message from or to a client.
fn between_nodes(name: MessageName) -> Option<Link> {
    let (Endpoint::Node(from), Endpoint::Node(to)) = (name.from, name.to) else { return None };
    Some((from, to))
}
