//! Writes the sentences about late packets for the *story*, the list of a run's important events. It covers only
//! packets between servers that are ordinary programs.
//!
//! A scenario can hold or delay packets. No event shows that fault, but the age of a packet does when it arrives.
//! A slow link delays many packets. So only the first one gets a sentence, and then one that is twice as late.

use super::sentence::Story;
use crate::marks::Tone;
use crate::transit::{Transit, Transits};
use raftbox_event::units::seconds;
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, Micros, NodeId};
use raftbox_observe::Observed;
use raftbox_observe::nodes::Nodes;
use raftbox_scenario::Scenario;
use std::collections::BTreeMap;

/// The time that a packet may take beyond the scenario's highest latency, before it counts as late.
const PATIENCE: Micros = 100_000;

#[derive(Clone, Debug)]
pub(super) struct LatePackets {
    /// A packet that takes this long is late. `None` if the nodes are no programs: they report their messages.
    late_after: Option<Micros>,
    transits: Transits,
    /// The last time at which each server has resumed after a pause.
    resumed_at: BTreeMap<NodeId, Micros>,
    /// The delay in the last sentence about each link, until a packet is on time again.
    reported_delays: BTreeMap<(Endpoint, Endpoint), Micros>,
}

impl LatePackets {
    pub(super) fn new(scenario: &Scenario) -> Self {
        let network = &scenario.network;
        let slowest = network.link.iter().map(|link| link.latency.high.0).fold(network.latency.high.0, Micros::max);
        Self {
            late_after: if scenario.has_programs() { Some(slowest.saturating_add(PATIENCE)) } else { None },
            transits: Transits::default(),
            resumed_at: BTreeMap::new(),
            reported_delays: BTreeMap::new(),
        }
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>, nodes: &Nodes, story: &mut Story) {
        let Some(late_after) = self.late_after else { return };
        match *observed.event {
            Event::Cause(Cause::Resume { node }) => _ = self.resumed_at.insert(node, observed.at),

            // Ignore the packets of clients. Also ignore a loss with `keep`, because that packet can still arrive.
            Event::Effect(Effect::Sent { message, .. }) if !message.is_between_nodes() => {}
            Event::Cause(Cause::Lose { keep: true, .. }) => {}

            Event::Cause(Cause::Deliver { .. }) => {
                if let Some(transit) = self.transits.observe(observed)
                    && self.was_receiver_ready(transit, nodes)
                {
                    self.on_arrival(transit.message, transit.age(observed.at), late_after, story);
                }
            }
            _ => _ = self.transits.observe(observed),
        }
    }

    /// Whether the receiver is up, and no pause has held the packet. The story has the crash or the pause already.
    fn was_receiver_ready(&self, transit: Transit, nodes: &Nodes) -> bool {
        let receiver = transit.message.to.program();
        let has_waited_for_resume = self.resumed_at.get(&receiver).is_some_and(|resumed| *resumed > transit.sent.at);
        !has_waited_for_resume && nodes.get(receiver).is_some_and(|node| node.state.is_up())
    }

    fn on_arrival(&mut self, message: MessageName, delay: Micros, late_after: Micros, story: &mut Story) {
        let link = (message.from, message.to);
        if delay < late_after {
            self.reported_delays.remove(&link);
        } else if self.reported_delays.get(&link).is_none_or(|reported| delay / 2 >= *reported) {
            self.reported_delays.insert(link, delay);
            let text = format!("a packet from {} reaches {} late, after {}", message.from, message.to, seconds(delay));
            story.add('✗', Tone::Bad, text);
        }
    }
}
