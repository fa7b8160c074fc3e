//! Performs steps about messages: hold, release, deliver, drop, delay, duplicate, alter.
//!
//! A step names a message, which need not be sent yet. The first step about a message in flight finds it in the queue. From then on
//! [`message_overrides`](super::message_overrides) has it.

use super::message_overrides::{Link, Overridden};
use super::node_steps::Done;
use super::queue::{Due, Item};
use super::{Action, Scheduler};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{Alteration, Cause, Endpoint, MessageName, Micros};
use raftbox_scenario::step::{Later, Mail, Name};

/// Every link from an endpoint in `from` to a different one in `to`.
fn pairs(from: &[Name], to: &[Name]) -> Vec<Link> {
    let pair = |from: &Name| to.iter().map(|to| (from.0, to.0)).collect::<Vec<_>>();
    from.iter().flat_map(pair).filter(|(from, to)| from != to).collect()
}

impl Scheduler {
    /// All scheduled items.
    pub(super) fn pending(&self) -> impl Iterator<Item = &Due> {
        self.queue.iter().chain(self.nodes.iter().flat_map(|node| &node.waiting))
    }

    /// The pending items of a message, in order.
    pub(super) fn items(&self, name: MessageName) -> Vec<Due> {
        let mut items: Vec<Due> = self.pending().filter(|due| due.item.message() == Some(name)).copied().collect();
        items.shared_sort();
        items
    }

    /// Finds a message that was sent, so that a step can decide its fate.
    fn overridden(&mut self, name: MessageName) -> Result<&mut Overridden, String> {
        let items = self.items(name);
        self.message_overrides.message(name, &items)
    }

    /// Whether a message was sent. If not, the current step is saved and performed when the message is sent.
    fn is_sent(&mut self, name: MessageName) -> bool {
        let sent = name.n < self.network.sent(name.from, name.to);
        if !sent {
            self.message_overrides.put_ahead(name, self.performing);
        }
        sent
    }

    pub(super) fn hold(&mut self, messages: &Mail) -> Done {
        let step = self.performing;
        match messages {
            Mail::One(name) => {
                if self.is_sent(*name) {
                    self.overridden(*name)?.hold(step);
                }
                Ok(())
            }
            Mail::Links(from, to) => {
                let new =
                    pairs(from, to).into_iter().filter(|link| self.message_overrides.hold_link(*link, step)).count();
                if new > 0 { Ok(()) } else { Err("these links are already held".into()) }
            }
        }
    }

    pub(super) fn release(&mut self, from: &[Name], to: &[Name]) -> Done {
        let all = from.is_empty() && to.is_empty();
        let links = if all { self.message_overrides.links() } else { pairs(from, to) };
        let mut found = false;
        for link in links {
            let waiting = self.message_overrides.free_link(link);
            found |= waiting.is_some();
            waiting.into_iter().flatten().for_each(|name| self.arrive_now(name));
        }
        if all {
            for (name, _) in self.message_overrides.held() {
                found = true;
                self.arrive_now(name);
            }
        }
        if found { Ok(()) } else { Err("no message or link is held there".into()) }
    }

    /// Releases all held messages and syncs when the fault window ends. The messages arrive after crashed nodes have booted. Each
    /// gets its own time, because ties have no fixed order.
    pub(super) fn release_all(&mut self) {
        for step in self.message_overrides.holders().into_iter().chain(self.sync_overrides.holders()) {
            self.script.remark(step, "in effect until the fault window ended");
        }
        let links = self.message_overrides.links().into_iter();
        let names: Vec<MessageName> =
            links.filter_map(|link| self.message_overrides.free_link(link)).flatten().collect();
        let alone =
            self.message_overrides.held().into_iter().map(|(name, _)| name).filter(|name| !names.contains(name));
        let alone: Vec<_> = alone.collect();
        for (place, name) in (1..).zip(names.into_iter().chain(alone)) {
            self.arrive_at(name, self.now + place);
        }
        for node in self.sync_overrides.nodes() {
            self.sync_overrides.unstall_node(node);
            self.drain(node);
        }
    }

    /// Schedules a message for the time `at`, and cancels its other deliveries.
    fn arrive_at(&mut self, name: MessageName, at: Micros) {
        if let Ok(message) = self.overridden(name) {
            message.void();
            let item = message.release(name);
            self.queue.push(at, item);
        }
    }

    fn arrive_now(&mut self, name: MessageName) {
        if let Ok(message) = self.overridden(name) {
            message.void();
            let item = message.release(name);
            self.take_now(item);
        }
    }

    /// Handles an item immediately.
    fn take_now(&mut self, item: Item) {
        let due = self.queue.due(self.now, item);
        let cause = self.cause_of(due);
        self.ready.extend(cause.map(Action::Apply));
    }

    pub(super) fn deliver(&mut self, name: MessageName) -> Done {
        if !self.is_sent(name) {
            return Ok(());
        }
        self.overridden(name)?;
        if !self.network.is_up(name.from, name.to) {
            return Err("the link is cut, so the message stays in flight".into());
        }
        if let Endpoint::Node(node) = name.to
            && !self.node(node).up
        {
            return Err(format!("S{node} is down, so the message stays in flight"));
        }
        self.arrive_now(name);
        Ok(())
    }

    pub(super) fn lose(&mut self, name: MessageName) -> Done {
        if self.is_sent(name) {
            self.overridden(name)?;
            self.message_overrides.lose(name);
            self.apply(Cause::Lose { message: name, keep: false });
        }
        Ok(())
    }

    pub(super) fn delay(&mut self, messages: &Mail, later: Later) -> Done {
        match (messages, later) {
            (Mail::One(name), later) => {
                if !self.is_sent(*name) {
                    return Ok(());
                }
                let items = self.items(*name);
                let message = self.message_overrides.message(*name, &items)?;
                let comes = items.iter().filter(|due| message.counts(due.item)).map(|due| due.at).min();
                let at = match later {
                    Later::By(by) => comes.unwrap_or(self.now).max(self.now) + by.0,
                    Later::Until(until) => until.0.max(self.now),
                };
                self.arrive_at(*name, at);
            }
            (Mail::Links(from, to), Later::By(by)) => {
                pairs(from, to).into_iter().for_each(|link| self.message_overrides.slow_link(link, Micros::MAX, by.0));
            }
            (Mail::Links(..), Later::Until(_)) => return Err("a delay of links needs a duration".into()),
        }
        Ok(())
    }

    pub(super) fn duplicate(&mut self, name: MessageName, later: Later) -> Done {
        if !self.is_sent(name) {
            return Ok(());
        }
        let at = match later {
            Later::By(by) => self.now + by.0,
            Later::Until(until) => until.0.max(self.now),
        };
        let item = self.overridden(name)?.release(name);
        if at > self.now {
            self.queue.push(at, item);
        } else {
            self.take_now(item);
        }
        Ok(())
    }

    pub(super) fn alter(&mut self, name: MessageName, alteration: Alteration) -> Done {
        if self.is_sent(name) {
            self.overridden(name)?.alter(alteration);
        }
        Ok(())
    }

    /// Alters a message that was just sent.
    pub(super) fn corrupt(&mut self, name: MessageName, alteration: Alteration) {
        if let Ok(message) = self.overridden(name) {
            message.alter(alteration);
        }
    }

    /// Applies earlier steps to a message that is sent now.
    pub(super) fn apply_overrides(&mut self, name: MessageName) {
        if let Some(by) = self.message_overrides.slows((name.from, name.to), self.now) {
            let items = self.items(name);
            // A message that the network drops at random stays lost.
            let arrives = items.iter().filter(|due| matches!(due.item, Item::Deliver(..))).map(|due| due.at).min();
            if let Some(at) = arrives {
                self.arrive_at(name, at + by);
            }
        }
        for step in self.message_overrides.sent(name) {
            self.perform(step);
        }
    }
}
