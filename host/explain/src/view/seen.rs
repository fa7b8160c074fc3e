//! One event as the views of a run get it, and helpers for events.
//!
//! An event is a *cause*, an input such as a message that arrives, or an *effect* of a node. A *note* is an effect in
//! which a node reports a step of Raft. The simulator ignores a cause that cannot apply, such as a message to a crashed
//! node. The run says that only in the next event, so [`Seen`] carries it along with the cause.

use raftbox_abi::Note;
use raftbox_abi::note::Body;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{Cause, Effect, Endpoint, Event, Moot};
use raftbox_observe::{EventRef, Observed};

/// An event, and whether the simulator ignored it.
#[derive(Clone, Copy, Debug)]
pub struct Seen<'a> {
    /// The event.
    pub observed: Observed<'a>,
    /// The reason why the simulator ignored it, if it is an ignored cause.
    pub moot: Option<Moot>,
}

impl<'a> Seen<'a> {
    /// The number and the time of the event.
    #[must_use]
    pub fn moment(&self) -> EventRef {
        self.observed.moment()
    }

    /// The content of the event, if it is a readable note.
    pub(super) fn body(&self) -> Option<&'a Body> {
        Some(&self.observed.note?.body)
    }
}

/// Decodes the note in an event, if it has a readable one.
#[must_use]
pub fn note(event: &Event<'_>) -> Option<Note> {
    let Event::Effect(Effect::Note { kind, body, .. }) = event else { return None };
    Note::decode(*kind, body)
}

/// Sorts things by their events, and keeps the order within one event.
#[must_use]
pub fn in_order<T>(mut things: Vec<T>, event: impl Fn(&T) -> u64) -> Vec<T> {
    things.shared_sort_by_key(event);
    things
}

/// The lane of an event in a space-time diagram; `None` if it has none, such as a link that is cut.
#[must_use]
pub fn lane(event: &Event<'_>) -> Option<Endpoint> {
    if let Some(client) = event.client() {
        return Some(Endpoint::Client(client));
    }
    match event {
        Event::Cause(Cause::Deliver { message, .. }) => Some(message.to),
        Event::Effect(Effect::Sent { message, .. }) => Some(message.from),
        _ => event.node().map(Endpoint::of_node),
    }
}
