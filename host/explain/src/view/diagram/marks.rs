//! Chooses the events that get a mark in a space-time diagram, such as a crash or a new role.
//!
//! The diagram has a *lane* for each node and client. An event is a *cause*, an input such as a fault, or an *effect*
//! of a node. [`Seen`] has an event with its `body`, if it is a node's report of a step of Raft.

use crate::marks::{RAFTBOX, Tone, is_action_of_raftbox, marking};
use crate::view::{EventRef, Seen, View, lane};
use raftbox_abi::note::Body;
use raftbox_event::{Cause, Connection, Decision, Effect, Endpoint, Event, Micros};

/// A mark in a lane.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mark {
    /// The node or the client of the lane.
    pub lane: Endpoint,
    /// The event.
    pub moment: EventRef,
    /// The mark, as in [`event_lines`](crate::event_lines).
    pub mark: char,
    /// The action, in one or two words.
    pub what: &'static str,
    /// The tone of the mark, which decides its colour.
    pub tone: Tone,
    /// Whether the mark has priority if there are too many.
    pub weighty: bool,
}

/// The marks of a run, in order.
#[derive(Clone, Debug, Default)]
pub struct Marks(Vec<Mark>);

impl Marks {
    /// The marks between two times, both included.
    #[must_use]
    pub fn between(&self, from: Micros, to: Micros) -> &[Mark] {
        let start = self.0.partition_point(|mark| mark.moment.at < from);
        let end = self.0.partition_point(|mark| mark.moment.at <= to);
        &self.0[start..end.max(start)]
    }

    /// Takes the next event into account; `before` is the state before it.
    pub(crate) fn observe(&mut self, seen: &Seen<'_>, before: &View) {
        let Some(priority) = priority(seen, before) else { return };
        let Some(lane) = lane(seen.observed.event) else { return };
        let (mark, word, tone) = marking(&seen.observed);
        let what = match seen.body() {
            Some(Body::Role { role, .. }) => role.word(),
            _ if is_action_of_raftbox(seen.observed.event) => RAFTBOX,
            _ => word,
        };
        self.0.push(Mark { lane, moment: seen.moment(), mark, what, tone, weighty: priority == Priority::High });
    }
}

/// Decides which marks stay if a diagram has too many.
#[derive(Clone, Copy, PartialEq)]
enum Priority {
    High,
    Low,
}

/// The priority of an event's mark; `None` if it gets no mark.
fn priority(seen: &Seen<'_>, before: &View) -> Option<Priority> {
    // The simulator has ignored this cause, such as the crash of a node that is down.
    if seen.moot.is_some() {
        return None;
    }
    Some(match seen.observed.event {
        Event::Cause(cause) => match *cause {
            Cause::Decide { decision: Decision::Chance { .. }, .. } => Priority::Low,
            Cause::Operate { ref operation, .. } if !operation.is_change() => Priority::Low,
            Cause::Request { .. } | Cause::ClientTimeout { .. } => Priority::Low,
            Cause::Synced { status: 0, .. }
            | Cause::Deliver { .. }
            | Cause::Lose { .. }
            | Cause::Wake { .. }
            | Cause::Link { .. } => return None,
            Cause::Boot { .. }
            | Cause::Crash { .. }
            | Cause::Pause { .. }
            | Cause::Resume { .. }
            | Cause::Signal { .. }
            | Cause::Clock { .. }
            | Cause::Disk { .. }
            | Cause::Decide { .. }
            | Cause::Synced { .. }
            | Cause::Operate { .. } => Priority::High,
        },
        Event::Effect(Effect::Halted { .. } | Effect::Trapped { .. } | Effect::Exited { .. }) => Priority::High,
        Event::Effect(Effect::Connection { change, .. }) if *change != Connection::Made => Priority::High,
        Event::Effect(Effect::Received { .. }) => Priority::Low,
        Event::Effect(_) => match seen.body()? {
            Body::Role { .. } | Body::Truncate { .. } | Body::Install { .. } | Body::Snapshot { .. } => Priority::High,
            Body::Recovered { .. } | Body::HardState { .. } | Body::Refused { .. } | Body::Config { .. } => {
                Priority::Low
            }
            // Only the first node that commits an index gets a mark.
            Body::Commit { index } if *index > before.commit => Priority::Low,
            _ => return None,
        },
    })
}
