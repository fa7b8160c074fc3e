//! Messages that a step holds, delays, drops, duplicates or alters.
//!
//! The network decides the fate of a message when it is sent, and puts items into the queue, which never removes one from its
//! middle. So a later decision of a step is kept here, by the message's name. The scheduler looks it up when one of the
//! message's items is due: the item may no longer count, or mean something else. Most runs have no such steps, and skip this.

use super::queue::{Due, Item};
use super::script::Number;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::sorted::set_of;
use raftbox_event::sorted::{Map, Set};
use raftbox_event::{Alteration, Endpoint, MessageName, Micros};
use std::collections::BTreeSet;

/// A link, in one direction.
pub(super) type Link = (Endpoint, Endpoint);

/// A message whose fate a step has decided.
#[derive(Clone, Debug, Default)]
pub(super) struct Overridden {
    /// How many of its items are in the queue, or wait for a paused node.
    queued: u32,
    /// The number of items from the network that are still valid.
    originals: u32,
    /// The queued releases that are still valid.
    releases: Set<u32>,
    /// The total number of releases so far.
    released: u32,
    /// The step that holds it.
    held: Option<Number>,
    /// Whether the message was finally delivered or lost, so that only stale items remain.
    gone: bool,
    /// How many copies have arrived.
    copies: u32,
    alterations: Vec<Alteration>,
}

impl Overridden {
    /// The message with these items in the queue.
    fn of(items: &[Due]) -> Option<Self> {
        let queued = u32::try_from(items.len()).expect("a message has few copies");
        let copy = |due: &Due| if let Item::Deliver(_, copy, _) = due.item { Some(copy) } else { None };
        let copies = items.iter().filter_map(copy).min().unwrap_or(0);
        (queued > 0).then(|| Self { queued, originals: queued, copies, ..Self::default() })
    }

    /// Cancels all earlier decisions.
    pub(super) fn void(&mut self) {
        (self.originals, self.held) = (0, None);
        self.releases.clear();
    }

    /// Holds the message until it is released.
    pub(super) fn hold(&mut self, step: Number) {
        self.void();
        self.held = Some(step);
    }

    /// Adds one more delivery, and returns its item for the queue.
    pub(super) fn release(&mut self, name: MessageName) -> Item {
        let number = self.released;
        self.released += 1;
        self.queued += 1;
        self.releases.insert(number);
        Item::Release(name, number)
    }

    pub(super) fn alter(&mut self, alteration: Alteration) {
        self.alterations.push(alteration);
    }

    /// Whether a queued item of this message is still valid. A later decision of a step makes it stale.
    pub(super) fn counts(&self, item: Item) -> bool {
        match item {
            Item::Release(_, number) => self.releases.contains(&number),
            _ => self.originals > 0,
        }
    }

    fn is_awaited(&self) -> bool {
        self.originals > 0 || !self.releases.is_empty() || self.held.is_some()
    }
}

/// An arrival, with the changes of steps.
pub(super) struct Arrival {
    pub(super) copy: u32,
    pub(super) keep: bool,
    pub(super) alterations: Vec<Alteration>,
}

/// All messages and links that steps have changed.
#[derive(Clone, Debug, Default)]
pub(super) struct MessageOverrides {
    messages: Map<MessageName, Overridden>,
    /// Steps about messages that are not sent yet.
    ahead: Map<MessageName, Vec<Number>>,
    /// Held links, each with the step that holds it and the waiting messages, in order.
    held: Map<Link, (Number, Vec<MessageName>)>,
    /// Links that are slower: until when, and by how much.
    slow: Map<Link, (Micros, Micros)>,
    /// Whether a held link has ever kept a message, and whether a slow one has delayed one.
    pub(super) has_held: bool,
    pub(super) has_slowed: bool,
}

impl MessageOverrides {
    /// Whether there is nothing to look up.
    #[inline]
    pub(super) fn is_idle(&self) -> bool {
        self.messages.is_empty() && self.held.is_empty() && self.ahead.is_empty() && self.slow.is_empty()
    }

    /// Finds a message, or adds it with its items in the queue.
    pub(super) fn message(&mut self, name: MessageName, items: &[Due]) -> Result<&mut Overridden, String> {
        if !self.messages.contains_key(&name)
            && let Some(message) = Overridden::of(items)
        {
            self.messages.insert(name, message);
        }
        let message = self.messages.get_mut(&name).filter(|message| !message.gone);
        message.ok_or_else(|| "the message has already arrived, or was lost".into())
    }

    /// Discards a due item of a message if the item is stale. Returns whether it was.
    pub(super) fn skip_if_stale(&mut self, name: MessageName, item: Item) -> bool {
        let Some(message) = self.messages.get_mut(&name) else { return false };
        let counts = message.counts(item);
        if !counts {
            message.queued -= 1;
            self.forget(name);
        }
        !counts
    }

    /// Consumes a valid item, and returns the resulting arrival. `copy` and `keep` are the network's original values.
    pub(super) fn takes(&mut self, name: MessageName, item: Item, copy: u32, keep: bool) -> Arrival {
        let Some(message) = self.messages.get_mut(&name) else {
            return Arrival { copy, keep, alterations: Vec::new() };
        };
        message.queued -= 1;
        match item {
            Item::Release(_, number) => drop(message.releases.remove(&number)),
            _ => message.originals -= 1,
        }
        let copy = message.copies;
        message.copies += u32::from(!matches!(item, Item::Lose(..)));
        let arrival = Arrival { copy, keep: message.is_awaited(), alterations: message.alterations.clone() };
        message.gone = !arrival.keep;
        self.forget(name);
        arrival
    }

    /// Drops a message now, regardless of earlier decisions.
    pub(super) fn lose(&mut self, name: MessageName) {
        if let Some(message) = self.messages.get_mut(&name) {
            message.void();
            message.gone = true;
            self.forget(name);
        }
    }

    fn forget(&mut self, name: MessageName) {
        if self.messages.get(&name).is_some_and(|message| message.gone && message.queued == 0) {
            self.messages.remove(&name);
        }
    }

    /// Saves a step about a message that is not sent yet.
    pub(super) fn put_ahead(&mut self, name: MessageName, step: Number) {
        self.ahead.or_default(name).push(step);
    }

    /// The steps about a message that is sent now.
    pub(super) fn sent(&mut self, name: MessageName) -> Vec<Number> {
        self.ahead.remove(&name).unwrap_or_default()
    }

    /// Holds all messages that arrive on a link from now on. Returns `false` if the link was already held.
    pub(super) fn hold_link(&mut self, link: Link, step: Number) -> bool {
        let new = !self.held.contains_key(&link);
        if new {
            self.held.insert(link, (step, Vec::new()));
        }
        new
    }

    pub(super) fn is_held(&self, link: Link) -> bool {
        self.held.contains_key(&link)
    }

    /// Holds a message that arrives on a held link. Its due item is consumed; `others` are its remaining items.
    pub(super) fn park(&mut self, name: MessageName, others: &[Due]) {
        let Some((step, waiting)) = self.held.get_mut(&(name.from, name.to)) else { return };
        let step = *step;
        waiting.push(name);
        self.has_held = true;
        match self.messages.get_mut(&name) {
            Some(message) => message.queued -= 1,
            None => drop(self.messages.insert(name, Overridden::of(others).unwrap_or_default())),
        }
        if let Some(message) = self.messages.get_mut(&name) {
            message.hold(step);
        }
    }

    /// All held or slowed links.
    pub(super) fn links(&self) -> Vec<Link> {
        let mut links: Vec<Link> = self.held.keys().chain(self.slow.keys()).copied().collect();
        links.shared_sort();
        links.dedup();
        links
    }

    /// Ends the hold and the delay of a link, and returns the messages that waited there, in order.
    pub(super) fn free_link(&mut self, link: Link) -> Option<Vec<MessageName>> {
        let slow = self.slow.remove(&link).is_some();
        let held = self.held.remove(&link);
        let waiting = held.map(|(step, waiting)| {
            let waits = |name: &MessageName| self.messages.get(name).is_some_and(|message| message.held == Some(step));
            waiting.into_iter().filter(waits).collect()
        });
        waiting.or_else(|| slow.then(Vec::new))
    }

    /// The held messages, each with the step that holds it.
    pub(super) fn held(&self) -> Vec<(MessageName, Number)> {
        self.messages.iter().filter_map(|(name, message)| Some((*name, message.held?))).collect()
    }

    /// The steps that hold a message or a link.
    pub(super) fn holders(&self) -> BTreeSet<Number> {
        set_of(self.held().into_iter().map(|(_, step)| step).chain(self.held.values().map(|(step, _)| *step)))
    }

    /// Delays all messages that are sent on a link before `until`.
    pub(super) fn slow_link(&mut self, link: Link, until: Micros, by: Micros) {
        self.slow.insert(link, (until, by));
    }

    /// The delay of a message that is sent on a link now.
    pub(super) fn slows(&mut self, link: Link, now: Micros) -> Option<Micros> {
        let (until, by) = *self.slow.get(&link)?;
        if until <= now {
            self.slow.remove(&link);
            return None;
        }
        self.has_slowed = true;
        Some(by)
    }

    /// The steps about messages that were never sent.
    pub(super) fn ahead(&self) -> BTreeSet<Number> {
        set_of(self.ahead.values().flatten().copied())
    }
}
