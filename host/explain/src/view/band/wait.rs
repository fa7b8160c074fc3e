//! Finds slow disks and links: syncs and messages that take unusually long.
//!
//! No event says that a disk or a link is slow. Only the answer comes late. So a long wait becomes a band from its start.

use super::fault::{Band, Fault};
use crate::stalls::{DiskStalls, Stall};
use crate::view::{EventRef, Seen};
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Effect, Event, MessageName, Micros};

/// A link is slow if a message takes this long.
const MESSAGE_US: Micros = 100_000;

/// The pending syncs and messages.
#[derive(Clone, Debug, Default)]
pub(super) struct Waits {
    disks: DiskStalls,
    messages: Map<MessageName, EventRef>,
}

impl Waits {
    pub(super) fn new(disk: &raftbox_scenario::Disk) -> Self {
        Self { disks: DiskStalls::new(disk), messages: Map::default() }
    }

    /// Takes the next event into account. Returns the long wait that it ends.
    pub(super) fn observe(&mut self, seen: &Seen<'_>) -> Option<Band> {
        let moment = seen.moment();
        self.disks.advance(moment.at);

        let band = match seen.observed.event {
            Event::Effect(Effect::Sent { message, .. }) => {
                self.messages.insert(*message, moment);
                None
            }
            // A loss ends the wait too: a message that is lost and comes back later was not slow.
            Event::Cause(Cause::Deliver { message, .. } | Cause::Lose { message, .. }) => {
                late_message(*message, self.messages.remove(message)?, moment.at)
            }
            _ => self.disks.observe(&seen.observed).map(stalled_disk),
        };
        Some(Band { until: Some(moment), ..band? })
    }

    /// The long waits at a time that have not ended.
    pub(super) fn at(&self, now: Micros) -> impl Iterator<Item = Band> {
        let messages = self.messages.iter().filter_map(move |(name, from)| late_message(*name, *from, now));
        self.disks.current().map(stalled_disk).chain(messages)
    }
}

fn stalled_disk(Stall { node, since }: Stall) -> Band {
    Band { fault: Fault::Stalled(node), from: since, until: None }
}

/// The band of a message, without an end; `None` if it is not late at the time `now`.
fn late_message(name: MessageName, from: EventRef, now: Micros) -> Option<Band> {
    let is_late = now.saturating_sub(from.at) >= MESSAGE_US;
    is_late.then_some(Band { fault: Fault::Late((name.from, name.to)), from, until: None })
}
