//! Views of a run: nodes, messages, links, clients, faults and reasons after any event.
//!
//! The page, a report and a test show the same view. It is a function of the events of a run, and uses no world, engine
//! or scheduler. So it shows a recorded run as well as a running one.
//!
//! [`Recording`] is the run: its events, and tables about its whole length, such as the fate of each message. It grows
//! with the run. [`View`] is the state after one event, a fold over the events before. A recording keeps some views, so
//! any other is a few steps away, in both directions.
//!
//! | file | concept |
//! |---|---|
//! | [`recording`] | the run: bytes, kept views, seeking |
//! | [`tables`] | tables about the whole run |
//! | [`frame`] | the state after one event |
//! | [`node`] | one node: its notes, clock, alarm, disk and configuration |
//! | [`machine`] | the proven values of a node's state machine |
//! | [`message`] | messages: content, start and fate |
//! | [`client`] | operations of clients: attempts, answers and outcomes |
//! | [`entry`] | log entries: content, client and commit |
//! | [`band`] | spans of time with a fault |
//! | [`marker`] | the markers of the timeline |
//! | [`sentence`] | one sentence for each event |
//! | [`why`] | the rule behind an event, with the compared values |
//! | [`causality`] | the causal past and future of an event |
//! | [`diagram`] | the content of a space-time diagram |
//! | [`picture`] | a picture of the cluster after an event |
//! | [`outlook`] | whether new writes can commit |
//! | [`board`] | the subject of a lesson as a table |
//! | [`program`] | what programs print, and how they end |
//! | [`film`] | the speed of a run on the screen, and its captions |
//! | [`label`] | short labels for operations |
//! | [`replication`] | match and next index of every leader, as far as messages prove them |
//! | [`diff`] | the differences between two states |
//!
//! ```
//! # mod raftbox { pub use {raftbox_event as event, raftbox_explain as explain, raftbox_scenario as scenario}; }
//! use raftbox::event::{Cause, Encoder};
//! use raftbox::scenario::Scenario;
//! use raftbox::event::trace::{Keep, Trace};
//! use raftbox::explain::view::Recording;
//!
//! let mut trace = Trace::new(b"header", Keep::All);
//! for (at, cause) in [
//!     (0, Cause::Boot { node: 1, survivors: vec![] }),
//!     (500, Cause::Pause { node: 1 }),
//! ] {
//!     let mut step = Encoder::default();
//!     step.cause(at - trace.at(), &cause);
//!     trace.append(at, &step);
//! }
//!
//! let mut recording = Recording::of(&Scenario { nodes: 3, ..Scenario::default() });
//! recording.follow(&trace, |_| None);
//! assert_eq!(recording.events(), 2);
//! assert_eq!(recording.view(0).node(1).unwrap().noted.state.word(), "up");
//! assert_eq!(recording.view(1).node(1).unwrap().noted.state.word(), "paused");
//! assert_eq!(recording.sentence(1).unwrap().text, "S1 pauses: it does nothing, and keeps its memory");
//! ```
//!
//! No event shows a vote that is not on disk yet, or the content of a snapshot, so a view does not have them. Only the
//! guest knows the format of messages between nodes, so a recording needs a function that describes them.

pub mod band;
pub mod board;
pub mod causality;
pub mod client;
pub mod diagram;
pub mod diff;
pub mod entry;
pub mod film;
pub mod frame;
pub mod label;
pub mod machine;
pub mod marker;
pub mod message;
pub mod milestone;
pub mod node;
pub mod outlook;
pub mod picture;
pub mod program;
pub mod recording;
pub mod replication;
pub mod sentence;
pub mod tables;
pub(crate) mod tally;
pub mod why;

pub use frame::View;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{Cause, Effect, Endpoint, Event, Moot};
pub use raftbox_observe::EventRef;
use raftbox_observe::Observed;
pub use recording::Recording;
pub(crate) use recording::note;
pub use tables::Tables;

/// The names of release 0.1.0.
pub use self::{EventRef as Moment, marker as tick};

/// An event for the folds of the view.
#[derive(Clone, Copy, Debug)]
pub struct Seen<'a> {
    /// The event.
    pub observed: Observed<'a>,
    /// The reason why the world ignored it, if it is an ignored cause.
    pub moot: Option<Moot>,
}

impl Seen<'_> {
    /// The number and the time of the event.
    #[must_use]
    pub fn moment(&self) -> EventRef {
        EventRef { event: self.observed.index, at: self.observed.at }
    }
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
    match event {
        _ if let Some(client) = event.client() => Some(Endpoint::Client(client)),
        Event::Cause(Cause::Deliver { message, .. }) => Some(message.to),
        Event::Effect(Effect::Sent { message, .. }) => Some(message.from),
        _ => event.node().map(Endpoint::of_node),
    }
}
