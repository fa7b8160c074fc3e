//! The messages in flight, from the moment at which they are sent until they arrive or are lost.
//!
//! The [`Network`] draws the fate of each message when it is sent, and schedules *items* for it: a delivery, two of
//! them, or a loss. A *step* of the scenario or of a random fault can override that fate. It can hold, release,
//! deliver, drop, delay, duplicate or alter a message. [`Overrides`] remembers these decisions until the items are due.
//!
//! A step names a message by its link and its number there, so the message need not be sent yet. Such a step is
//! postponed: the scheduler performs it again when the message is sent.

mod overrides;

use super::links::{self, Link};
use super::network::Network;
use super::nodes::Nodes;
use super::queue::{Due, Item};
use super::step_list::{StepId, StepResult, require};
use super::timeline::Timeline;
use overrides::{Arrival, Overridden, Overrides};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{Alteration, Cause, Endpoint, MessageName, Micros};
use raftbox_scenario::Scenario;
use raftbox_scenario::step::{Later, Mail, Name};
use std::collections::BTreeSet;

/// The network, and the decisions of steps that override it.
#[derive(Clone, Debug)]
pub(super) struct Messages {
    network: Network,
    overrides: Overrides,
}

impl Messages {
    pub(super) fn new(scenario: &Scenario, seed: u64) -> Self {
        // The auditor is one more client, which reads every key at the end of the run.
        let clients_with_auditor = scenario.client_count() + 1;
        let network = Network::new(seed, &scenario.network, scenario.nodes, clients_with_auditor);
        Self { network, overrides: Overrides::default() }
    }

    pub(super) fn network(&self) -> &Network {
        &self.network
    }

    pub(super) fn network_mut(&mut self) -> &mut Network {
        &mut self.network
    }

    // Sending, delivering and losing messages.

    /// Gives a message to the network, which schedules its delivery or its loss.
    #[inline]
    pub(super) fn send(&mut self, at: Micros, name: MessageName, size: usize, nodes: &Nodes, timeline: &mut Timeline) {
        let size = u32::try_from(size).expect("a message is at most 1 MiB");
        // An item has no room for a corrupted byte, so that becomes an override.
        if let Some(corruption) = self.network.send(at, name, size, timeline.queue_mut())
            && let Ok(message) = self.find_in_flight(name, nodes, timeline)
        {
            message.alter(corruption);
        }
    }

    /// Whether any step affects a message or a link. Mostly none does, and all lookups can be skipped.
    #[inline]
    pub(super) fn has_overrides(&self) -> bool {
        !self.overrides.is_empty()
    }

    /// Delays a message that was just sent, if a step has slowed its link.
    pub(super) fn apply_link_delay(&mut self, name: MessageName, nodes: &Nodes, timeline: &mut Timeline) {
        let Some(delay) = self.overrides.link_delay((name.from, name.to), timeline.now()) else { return };

        // A message that the network drops at random stays lost.
        let items = pending_items(name, nodes, timeline);
        if let Some(delivery) = items.iter().find(|due| matches!(due.item, Item::Deliver(..))) {
            self.reschedule(name, delivery.at + delay, nodes, timeline);
        }
    }

    /// Turns a due delivery into a *cause*, the input that the simulated world applies. Returns `None` if the delivery
    /// is cancelled or must wait.
    ///
    /// `copy` counts the earlier deliveries of the message. `keep` says that the world must keep it for a later one.
    #[cfg_attr(not(target_family = "wasm"), inline(always))]
    pub(super) fn resolve_delivery(
        &mut self,
        due: Due,
        message: MessageName,
        copy: u32,
        keep: bool,
        nodes: &mut Nodes,
        timeline: &Timeline,
    ) -> Option<Cause> {
        let has_overrides = self.has_overrides();
        if has_overrides && self.overrides.discard_if_stale(message, due.item) {
            return None;
        }
        if let Some(receiver) = nodes.receiver(message.to)
            && nodes.defer_if_paused(receiver, due)
        {
            return None;
        }

        let is_link_up = self.network.connects(message.from, message.to);
        let mut arrival = Arrival { copy, keep, alterations: Vec::new() };
        if has_overrides {
            // A delivery that a step has scheduled passes a held link.
            let is_from_network = matches!(due.item, Item::Deliver(..));
            if is_link_up && is_from_network && self.overrides.is_link_held((message.from, message.to)) {
                self.overrides.hold_on_link(message, &pending_items(message, nodes, timeline));
                return None;
            }
            arrival = self.overrides.consume(message, due.item).unwrap_or(arrival);
        }

        let Arrival { copy, keep, alterations } = arrival;
        Some(if is_link_up {
            Cause::Deliver { message, copy, keep, alterations }
        } else {
            Cause::Lose { message, keep }
        })
    }

    /// Returns the cause of a loss that is due, or `None` if a step has cancelled it.
    #[inline]
    pub(super) fn resolve_loss(&mut self, message: MessageName, mut keep: bool) -> Option<Cause> {
        if self.has_overrides() {
            let item = Item::Lose(message, keep);
            if self.overrides.discard_if_stale(message, item) {
                return None;
            }
            if let Some(arrival) = self.overrides.consume(message, item) {
                keep = arrival.keep;
            }
        }
        Some(Cause::Lose { message, keep })
    }

    // The steps. A step about a single message requires that the message was sent.

    /// Postpones a step if its message is not sent yet, and returns whether it has done so.
    pub(super) fn postpone_if_unsent(&mut self, name: MessageName, step: StepId) -> bool {
        let is_unsent = name.n >= self.network.sent(name.from, name.to);
        if is_unsent {
            self.overrides.postpone(name, step);
        }
        is_unsent
    }

    /// Removes the steps that have waited for this message to be sent.
    pub(super) fn take_postponed_steps(&mut self, name: MessageName) -> Vec<StepId> {
        self.overrides.take_postponed_steps(name)
    }

    /// Holds one message, or all messages that arrive on some links, until they are released.
    pub(super) fn hold(&mut self, selection: &Mail, step: StepId, nodes: &Nodes, timeline: &Timeline) -> StepResult {
        match selection {
            Mail::One(name) => {
                self.find_in_flight(*name, nodes, timeline)?.hold(step);
                Ok(())
            }
            Mail::Links(senders, receivers) => {
                let mut has_changed = false;
                for link in links::between(senders, receivers) {
                    has_changed |= self.overrides.hold_link(link, step);
                }
                require(has_changed, "these links are already held")
            }
        }
    }

    /// Ends the holds and delays of some links, and delivers their held messages. Two empty lists release everything.
    pub(super) fn release(
        &mut self,
        senders: &[Name],
        receivers: &[Name],
        nodes: &mut Nodes,
        timeline: &mut Timeline,
    ) -> StepResult {
        let releases_all = senders.is_empty() && receivers.is_empty();
        let links = if releases_all { self.overrides.links() } else { links::between(senders, receivers).collect() };

        let mut has_changed = false;
        for link in links {
            let Some(held_messages) = self.overrides.free_link(link) else { continue };
            has_changed = true;
            for name in held_messages {
                self.deliver_now(name, nodes, timeline);
            }
        }

        // The remaining messages are held by name, not by their links.
        if releases_all {
            for name in self.overrides.held_messages() {
                has_changed = true;
                self.deliver_now(name, nodes, timeline);
            }
        }
        require(has_changed, "no message or link is held there")
    }

    /// Ends all holds and delays at the end of the fault window. The messages arrive after crashed nodes have booted.
    pub(super) fn release_after_faults(&mut self, nodes: &Nodes, timeline: &mut Timeline) {
        let mut names = Vec::new();
        for link in self.overrides.links() {
            names.extend(self.overrides.free_link(link).unwrap_or_default());
        }
        let mut held_by_name = self.overrides.held_messages();
        held_by_name.retain(|name| !names.contains(name));
        names.extend(held_by_name);

        // Each message gets its own time, because the queue shuffles items of the same time.
        for (delay, name) in (1..).zip(names) {
            self.reschedule(name, timeline.now() + delay, nodes, timeline);
        }
    }

    /// Delivers a message at once, unless that would lose it.
    pub(super) fn deliver(&mut self, name: MessageName, nodes: &mut Nodes, timeline: &mut Timeline) -> StepResult {
        self.find_in_flight(name, nodes, timeline)?;
        require(self.network.connects(name.from, name.to), "the link is cut, so the message stays in flight")?;
        if let Endpoint::Node(node) = name.to
            && !nodes[node].is_up
        {
            return Err(format!("S{node} is down, so the message stays in flight"));
        }

        self.deliver_now(name, nodes, timeline);
        Ok(())
    }

    /// Drops a message at once, with all of its copies.
    pub(super) fn lose(&mut self, name: MessageName, nodes: &Nodes, timeline: &mut Timeline) -> StepResult {
        self.find_in_flight(name, nodes, timeline)?;
        self.overrides.lose(name);
        timeline.apply(Cause::Lose { message: name, keep: false });
        Ok(())
    }

    /// Delays one message, or all messages that are sent on some links until these are released.
    pub(super) fn delay(
        &mut self,
        selection: &Mail,
        later: Later,
        nodes: &Nodes,
        timeline: &mut Timeline,
    ) -> StepResult {
        match selection {
            Mail::One(name) => {
                let now = timeline.now();
                let items = pending_items(*name, nodes, timeline);
                let message = self.overrides.get_or_insert(*name, &items)?;

                // A held message has no valid item, and the item for a paused node is overdue. Both count from now.
                let next_item = items.iter().find(|due| message.is_valid(due.item));
                let planned_at = next_item.map_or(now, |due| due.at.max(now));
                let at = match later {
                    Later::By(delay) => planned_at + delay.0,
                    Later::Until(until) => until.0.max(now),
                };
                self.reschedule(*name, at, nodes, timeline);
            }
            Mail::Links(senders, receivers) => {
                let Later::By(delay) = later else { return Err("a delay of links needs a duration".into()) };
                for link in links::between(senders, receivers) {
                    self.slow_link(link, Micros::MAX, delay.0);
                }
            }
        }
        Ok(())
    }

    /// Delays all messages that are sent on a link before `until`.
    pub(super) fn slow_link(&mut self, link: Link, until: Micros, delay: Micros) {
        self.overrides.slow_link(link, until, delay);
    }

    /// Delivers one more copy of a message.
    pub(super) fn duplicate(
        &mut self,
        name: MessageName,
        later: Later,
        nodes: &mut Nodes,
        timeline: &mut Timeline,
    ) -> StepResult {
        let at = match later {
            Later::By(delay) => timeline.now() + delay.0,
            Later::Until(until) => until.0,
        };
        let release = self.find_in_flight(name, nodes, timeline)?.add_release(name);
        if at > timeline.now() {
            timeline.schedule(at, release);
        } else {
            self.resolve_release_now(name, release, nodes, timeline);
        }
        Ok(())
    }

    /// Changes a byte in all remaining deliveries of a message.
    pub(super) fn alter(
        &mut self,
        name: MessageName,
        alteration: Alteration,
        nodes: &Nodes,
        timeline: &Timeline,
    ) -> StepResult {
        self.find_in_flight(name, nodes, timeline)?.alter(alteration);
        Ok(())
    }

    /// Finds a message, so that a step can decide its fate. Fails if it has arrived, or was lost.
    fn find_in_flight(
        &mut self,
        name: MessageName,
        nodes: &Nodes,
        timeline: &Timeline,
    ) -> Result<&mut Overridden, String> {
        self.overrides.get_or_insert(name, &pending_items(name, nodes, timeline))
    }

    /// Replaces all deliveries of a message by one at the time `at`.
    fn reschedule(&mut self, name: MessageName, at: Micros, nodes: &Nodes, timeline: &mut Timeline) {
        if let Ok(message) = self.find_in_flight(name, nodes, timeline) {
            message.cancel_fate();
            timeline.schedule(at, message.add_release(name));
        }
    }

    /// Replaces all deliveries of a message by one that comes before any scheduled item.
    fn deliver_now(&mut self, name: MessageName, nodes: &mut Nodes, timeline: &mut Timeline) {
        if let Ok(message) = self.find_in_flight(name, nodes, timeline) {
            message.cancel_fate();
            let release = message.add_release(name);
            self.resolve_release_now(name, release, nodes, timeline);
        }
    }

    fn resolve_release_now(&mut self, name: MessageName, release: Item, nodes: &mut Nodes, timeline: &mut Timeline) {
        if let Some(cause) = self.resolve_release(timeline.due_now(release), name, nodes, timeline) {
            timeline.apply(cause);
        }
    }

    /// Like `resolve_delivery`, for a delivery that a step has added. The override replaces `copy` and `keep`.
    pub(super) fn resolve_release(
        &mut self,
        due: Due,
        name: MessageName,
        nodes: &mut Nodes,
        timeline: &Timeline,
    ) -> Option<Cause> {
        self.resolve_delivery(due, name, 0, false, nodes, timeline)
    }

    // Reports.

    /// Returns the steps that hold a message or a link.
    pub(super) fn holding_steps(&self) -> BTreeSet<StepId> {
        self.overrides.holding_steps()
    }

    /// Returns the steps whose messages are still unsent.
    pub(super) fn postponed_steps(&self) -> BTreeSet<StepId> {
        self.overrides.postponed_steps()
    }

    /// Whether a message waits at the end of a held link.
    pub(super) fn is_held(&self, name: MessageName) -> bool {
        self.overrides.waits_on_link(name)
    }

    /// Whether a held link has ever kept a message.
    pub(super) fn has_held(&self) -> bool {
        self.overrides.has_held()
    }

    /// Whether a slow link has ever delayed a message.
    pub(super) fn has_slowed(&self) -> bool {
        self.overrides.has_slowed()
    }
}

/// Returns the items of a message that are scheduled or wait for a paused node, the earliest first.
fn pending_items(name: MessageName, nodes: &Nodes, timeline: &Timeline) -> Vec<Due> {
    let all_items = timeline.queue().iter().chain(nodes.deferred_items());
    let mut items: Vec<Due> = all_items.filter(|due| due.item.message() == Some(name)).copied().collect();
    items.shared_sort();
    items
}
