//! Measures how long messages are on their way. No event says that a link is slow: only its messages arrive late.

use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Effect, Event, MessageName, Micros};
use raftbox_observe::{EventRef, Observed};

/// A message with the event that sent it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Transit {
    pub(crate) message: MessageName,
    pub(crate) sent: EventRef,
}

impl Transit {
    /// Returns the time since the message was sent.
    pub(crate) fn age(self, now: Micros) -> Micros {
        now.saturating_sub(self.sent.at)
    }
}

/// The messages that are on their way.
#[derive(Clone, Debug, Default)]
pub(crate) struct Transits {
    sent: Map<MessageName, EventRef>,
}

impl Transits {
    /// Processes the next event. Returns the transit that it ends: by the first delivery or loss of the message.
    pub(crate) fn observe(&mut self, observed: &Observed<'_>) -> Option<Transit> {
        match *observed.event {
            Event::Effect(Effect::Sent { message, .. }) => {
                self.sent.insert(message, observed.moment());
                None
            }
            Event::Cause(Cause::Deliver { message, .. } | Cause::Lose { message, .. }) => {
                Some(Transit { message, sent: self.sent.remove(&message)? })
            }
            _ => None,
        }
    }

    /// Returns the transits that have not ended.
    pub(crate) fn current(&self) -> impl Iterator<Item = Transit> {
        self.sent.iter().map(|(message, sent)| Transit { message: *message, sent: *sent })
    }
}
