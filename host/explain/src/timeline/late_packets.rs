//! Late packets between programs in the story. No event shows a `hold` or a `delay`, but the age of a packet does.
//!
//! A slow link delays many packets. So only the first one gets a sentence, and then one that is twice as late.

use super::sentence::Story;
use crate::marks::Tone;
use raftbox_event::units::seconds;
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, Micros, NodeId};
use raftbox_observe::Observed;
use raftbox_observe::nodes::Nodes;
use raftbox_scenario::Scenario;
use std::collections::BTreeMap;

/// The extra time that a packet may take before it counts as late.
const PATIENCE: Micros = 100_000;

#[derive(Clone, Debug)]
pub(super) struct LatePackets {
    /// A packet that takes as long as this is late. `None` for guests, whose notes say when they get a message.
    slow: Option<Micros>,
    /// The departure of each packet between servers that is on its way.
    sent_at: BTreeMap<MessageName, Micros>,
    /// The last resume of each server. Packets wait for that, and the story has the pause.
    resumed_at: BTreeMap<NodeId, Micros>,
    /// The delay in the last sentence about each link, until a packet is on time again.
    reported: BTreeMap<(Endpoint, Endpoint), Micros>,
}

impl LatePackets {
    pub(super) fn new(scenario: &Scenario) -> Self {
        let network = &scenario.network;
        let slowest = network.link.iter().map(|link| link.latency.high.0).fold(network.latency.high.0, Micros::max);
        Self {
            slow: scenario.has_programs().then_some(slowest.saturating_add(PATIENCE)),
            sent_at: BTreeMap::new(),
            resumed_at: BTreeMap::new(),
            reported: BTreeMap::new(),
        }
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>, nodes: &Nodes, story: &mut Story) {
        let Some(slow) = self.slow else { return };
        match *observed.event {
            Event::Effect(Effect::Sent { message, .. }) if message.is_between_nodes() => {
                self.sent_at.insert(message, observed.at);
            }
            Event::Cause(Cause::Lose { message, keep: false }) => _ = self.sent_at.remove(&message),
            Event::Cause(Cause::Resume { node }) => _ = self.resumed_at.insert(node, observed.at),
            Event::Cause(Cause::Deliver { message, .. }) => {
                let Some(sent_at) = self.sent_at.remove(&message) else { return };
                let receiver = message.to.program();
                let has_waited_for_resume = self.resumed_at.get(&receiver).is_some_and(|resumed| *resumed > sent_at);
                if !has_waited_for_resume && nodes.get(receiver).is_some_and(|node| node.state.is_up()) {
                    self.on_arrival(message, observed.at - sent_at, slow, story);
                }
            }
            _ => {}
        }
    }

    fn on_arrival(&mut self, message: MessageName, delay: Micros, slow: Micros, story: &mut Story) {
        let link = (message.from, message.to);
        if delay < slow {
            self.reported.remove(&link);
        } else if self.reported.get(&link).is_none_or(|reported| delay / 2 >= *reported) {
            self.reported.insert(link, delay);
            let text = format!("a packet from {} reaches {} late, after {}", message.from, message.to, seconds(delay));
            story.add('✗', Tone::Bad, text);
        }
    }
}
