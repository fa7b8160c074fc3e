//! Remembers what the steps of a run have decided about messages and links.
//!
//! The network decides the fate of a message when it is sent, and puts *items* into the scheduler's queue: deliveries
//! or a loss. The queue never removes an item from its middle. So a later decision of a step is kept here, by the
//! message's name, and is looked up when an item is due. An item that a step has cancelled is stale. A delivery that a
//! step has added is a *release*.
//!
//! ```text
//! time   event                          in the queue                  pending   valid
//! 10     the message is sent            Deliver at 15                 (no override)
//! 12     a step delays it by 20         Deliver at 15, Release at 35  2         release 0
//! 15     the stale item is discarded    Release at 35                 1         release 0
//! 35     the message arrives                                          (the override is removed)
//! ```
//!
//! In the table, "pending" counts the message's items in the queue, and "valid" names the item that is not stale. A
//! *step* is one instruction of a scenario or of a random fault. A *link* is one direction between two nodes or
//! clients.

use crate::scheduler::links::Link;
use crate::scheduler::queue::{Due, Item};
use crate::scheduler::step_list::StepId;
use raftbox_event::sorted::{Map, Set, SharedSort as _, set_of};
use raftbox_event::{Alteration, MessageName, Micros};
use std::collections::BTreeSet;

/// A message whose fate a step has decided.
#[derive(Clone, Debug, Default)]
pub(super) struct Overridden {
    /// The number of its items that are in the queue or wait for a paused node, including stale ones.
    pending_items: u32,
    /// The number of pending items from the network, or 0 if these are stale.
    valid_network_items: u32,
    /// The numbers of the pending releases that are not stale.
    valid_releases: Set<u32>,
    next_release: u32,
    held_by: Option<StepId>,
    /// Whether the message was finally delivered or lost, so that only stale items remain.
    is_finished: bool,
    delivered_copies: u32,
    alterations: Vec<Alteration>,
}

impl Overridden {
    /// Takes over a message from the network, with its pending items.
    fn new(items: &[Due]) -> Self {
        let item_count = u32::try_from(items.len()).expect("a message has few copies");
        let pending_copies = items.iter().filter_map(|due| match due.item {
            Item::Deliver(_, copy, _) => Some(copy),
            _ => None,
        });
        Self {
            pending_items: item_count,
            valid_network_items: item_count,
            delivered_copies: pending_copies.min().unwrap_or(0),
            ..Self::default()
        }
    }

    /// Makes all pending items stale, and ends any hold. Alterations stay.
    pub(super) fn cancel_fate(&mut self) {
        self.valid_network_items = 0;
        self.valid_releases.clear();
        self.held_by = None;
    }

    /// Holds the message until it is released.
    pub(super) fn hold(&mut self, step: StepId) {
        self.cancel_fate();
        self.held_by = Some(step);
    }

    /// Adds one more delivery, and returns its item for the queue.
    pub(super) fn add_release(&mut self, name: MessageName) -> Item {
        let number = self.next_release;
        self.next_release += 1;
        self.pending_items += 1;
        self.valid_releases.insert(number);
        Item::Release(name, number)
    }

    pub(super) fn alter(&mut self, alteration: Alteration) {
        self.alterations.push(alteration);
    }

    /// Whether a pending item of this message is not stale.
    pub(super) fn is_valid(&self, item: Item) -> bool {
        match item {
            Item::Release(_, number) => self.valid_releases.contains(&number),
            _ => self.valid_network_items > 0,
        }
    }

    fn is_in_flight(&self) -> bool {
        self.valid_network_items > 0 || !self.valid_releases.is_empty() || self.held_by.is_some()
    }
}

/// The form in which a message reaches the end of its link.
pub(super) struct Arrival {
    /// The number of its earlier deliveries.
    pub(super) copy: u32,
    /// Whether the world must keep the message, because another copy may follow.
    pub(super) keep: bool,
    pub(super) alterations: Vec<Alteration>,
}

#[derive(Clone, Debug)]
struct HeldLink {
    held_by: StepId,
    /// The messages that have reached the end of the link, in order.
    messages: Vec<MessageName>,
}

#[derive(Clone, Copy, Debug)]
struct SlowLink {
    until: Micros,
    delay: Micros,
}

/// All messages and links that steps have changed.
#[derive(Clone, Debug, Default)]
pub(super) struct Overrides {
    messages: Map<MessageName, Overridden>,
    /// The steps about messages that are not sent yet.
    postponed: Map<MessageName, Vec<StepId>>,
    held_links: Map<Link, HeldLink>,
    slow_links: Map<Link, SlowLink>,
    has_held: bool,
    has_slowed: bool,
}

impl Overrides {
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.messages.is_empty()
            && self.held_links.is_empty()
            && self.postponed.is_empty()
            && self.slow_links.is_empty()
    }

    // Single messages.

    /// Finds a message in flight, or adds it with its pending items.
    pub(super) fn get_or_insert(&mut self, name: MessageName, items: &[Due]) -> Result<&mut Overridden, String> {
        if !self.messages.contains_key(&name) && !items.is_empty() {
            self.messages.insert(name, Overridden::new(items));
        }
        match self.messages.get_mut(&name) {
            Some(message) if !message.is_finished => Ok(message),
            _ => Err("the message has already arrived, or was lost".into()),
        }
    }

    /// Discards a due item if it is stale, and returns whether it was.
    pub(super) fn discard_if_stale(&mut self, name: MessageName, item: Item) -> bool {
        let Some(message) = self.messages.get_mut(&name) else { return false };
        if message.is_valid(item) {
            return false;
        }
        message.pending_items -= 1;
        self.remove_if_finished(name);
        true
    }

    /// Consumes a valid item that is due. Returns `None` if its message has no override.
    pub(super) fn consume(&mut self, name: MessageName, item: Item) -> Option<Arrival> {
        let message = self.messages.get_mut(&name)?;
        message.pending_items -= 1;
        if let Item::Release(_, number) = item {
            message.valid_releases.remove(&number);
        } else {
            message.valid_network_items -= 1;
        }

        let keep = message.is_in_flight();
        let arrival = Arrival { copy: message.delivered_copies, keep, alterations: message.alterations.clone() };
        if !matches!(item, Item::Lose(..)) {
            message.delivered_copies += 1;
        }

        message.is_finished = !keep;
        self.remove_if_finished(name);
        Some(arrival)
    }

    /// Records that a message is dropped, regardless of earlier decisions.
    pub(super) fn lose(&mut self, name: MessageName) {
        if let Some(message) = self.messages.get_mut(&name) {
            message.cancel_fate();
            message.is_finished = true;
            self.remove_if_finished(name);
        }
    }

    /// Removes a finished message, but only after its last stale item. Without the override, that item would count.
    fn remove_if_finished(&mut self, name: MessageName) {
        if self.messages.get(&name).is_some_and(|message| message.is_finished && message.pending_items == 0) {
            self.messages.remove(&name);
        }
    }

    /// Saves a step about a message that is not sent yet.
    pub(super) fn postpone(&mut self, name: MessageName, step: StepId) {
        self.postponed.or_default(name).push(step);
    }

    pub(super) fn take_postponed_steps(&mut self, name: MessageName) -> Vec<StepId> {
        self.postponed.remove(&name).unwrap_or_default()
    }

    // Links.

    /// Holds all messages that arrive on a link from now on. Returns `false` if the link is already held.
    pub(super) fn hold_link(&mut self, link: Link, step: StepId) -> bool {
        if self.is_link_held(link) {
            return false;
        }
        self.held_links.insert(link, HeldLink { held_by: step, messages: Vec::new() });
        true
    }

    pub(super) fn waits_on_link(&self, name: MessageName) -> bool {
        self.held_links.get(&(name.from, name.to)).is_some_and(|link| link.messages.contains(&name))
    }

    pub(super) fn is_link_held(&self, link: Link) -> bool {
        self.held_links.contains_key(&link)
    }

    /// Holds a message that arrives on a held link. That consumes its due item, which is not among `other_items`.
    pub(super) fn hold_on_link(&mut self, name: MessageName, other_items: &[Due]) {
        let Some(link) = self.held_links.get_mut(&(name.from, name.to)) else { return };
        link.messages.push(name);
        self.has_held = true;

        if let Some(message) = self.messages.get_mut(&name) {
            message.pending_items -= 1;
            message.hold(link.held_by);
        } else {
            let mut message = Overridden::new(other_items);
            message.hold(link.held_by);
            self.messages.insert(name, message);
        }
    }

    /// Delays all messages that are sent on a link before `until`.
    pub(super) fn slow_link(&mut self, link: Link, until: Micros, delay: Micros) {
        self.slow_links.insert(link, SlowLink { until, delay });
    }

    /// Returns the delay of a message that is sent on a link now.
    pub(super) fn link_delay(&mut self, link: Link, now: Micros) -> Option<Micros> {
        let SlowLink { until, delay } = *self.slow_links.get(&link)?;
        if until <= now {
            self.slow_links.remove(&link);
            return None;
        }
        self.has_slowed = true;
        Some(delay)
    }

    /// Ends the hold and the delay of a link. Returns the messages that it held, in order, or `None` if it had neither.
    pub(super) fn free_link(&mut self, link: Link) -> Option<Vec<MessageName>> {
        let was_slow = self.slow_links.remove(&link).is_some();
        match self.held_links.remove(&link) {
            Some(HeldLink { held_by, mut messages }) => {
                // Other steps may have decided about some of them meanwhile.
                messages.retain(|name| self.messages.get(name).is_some_and(|message| message.held_by == Some(held_by)));
                Some(messages)
            }
            None if was_slow => Some(Vec::new()),
            None => None,
        }
    }

    // Summaries.

    /// Returns all held or slow links, sorted.
    pub(super) fn links(&self) -> Vec<Link> {
        let mut links: Vec<Link> = self.held_links.keys().chain(self.slow_links.keys()).copied().collect();
        links.shared_sort();
        links.dedup();
        links
    }

    pub(super) fn held_messages(&self) -> Vec<MessageName> {
        self.messages.iter().filter(|(_, message)| message.held_by.is_some()).map(|(name, _)| *name).collect()
    }

    /// Returns the steps that hold a message or a link.
    pub(super) fn holding_steps(&self) -> BTreeSet<StepId> {
        let message_holders = self.messages.values().filter_map(|message| message.held_by);
        let link_holders = self.held_links.values().map(|link| link.held_by);
        set_of(message_holders.chain(link_holders))
    }

    pub(super) fn postponed_steps(&self) -> BTreeSet<StepId> {
        set_of(self.postponed.values().flatten().copied())
    }

    /// Whether a held link has ever kept a message.
    pub(super) fn has_held(&self) -> bool {
        self.has_held
    }

    /// Whether a slow link has ever delayed a message.
    pub(super) fn has_slowed(&self) -> bool {
        self.has_slowed
    }
}
