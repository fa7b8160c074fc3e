//! Finds the incidents that start, stop, pause or resume a node.

use raftbox_event::{Cause, Decision, Effect, Event, Signal};
use raftbox_observe::nodes::{Node, State};
use std::fmt::Display;

/// A change of whether a node runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lifecycle {
    /// The node boots.
    Boots {
        /// Whether it has booted before.
        again: bool,
    },
    /// It goes down.
    Stops(Stop),
    /// It does nothing, and keeps its memory.
    Pauses,
    /// Its pause ends.
    Resumes,
    /// Its program gets a signal.
    Signal(Signal),
}

/// The way in which a node goes down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    /// It crashes between two inputs.
    Crash,
    /// It crashes in the middle of its reaction to an input.
    CrashInTurn,
    /// It stops on purpose.
    Halt,
    /// Its WebAssembly traps, for example in a panic.
    Trap,
}

impl Lifecycle {
    /// A node boots again.
    pub const RESTARTS: Self = Self::Boots { again: true };

    /// Returns the change that an event makes to [its node](Event::node), unless the state `before` rules it out.
    ///
    /// Only servers have such a state, and the machines of clients have none.
    pub(super) fn find(event: &Event<'_>, before: Option<&Node>) -> Option<Self> {
        let may_be = |state| before.is_none_or(|node| node.state == state);
        let may_be_up = before.is_none_or(|node| node.state.is_up());
        Some(match event {
            Event::Cause(cause) => match *cause {
                // A program that has exited boots on a machine that is up.
                Cause::Boot { .. } => Self::Boots { again: before.is_some_and(|node| node.boots > 0) },
                Cause::Crash { .. } if may_be_up => Self::Stops(Stop::Crash),
                Cause::Decide { decision: Decision::Crash, .. } if may_be_up => Self::Stops(Stop::CrashInTurn),
                Cause::Pause { .. } if may_be(State::Up) => Self::Pauses,
                Cause::Resume { .. } if may_be(State::Paused) => Self::Resumes,
                Cause::Signal { signal, .. } => Self::Signal(signal),
                _ => return None,
            },
            Event::Effect(Effect::Halted { .. }) => Self::Stops(Stop::Halt),
            Event::Effect(Effect::Trapped { .. }) => Self::Stops(Stop::Trap),
            Event::Effect(_) => return None,
        })
    }

    /// Returns its main clause. The story, the film and the accounts add only their details.
    pub fn clause(self, who: impl Display) -> String {
        let words = match self {
            Self::Boots { again: false } => "starts",
            Self::Boots { again: true } => "restarts",
            Self::Stops(Stop::Crash) => "crashes",
            Self::Stops(Stop::CrashInTurn) => "crashes during a turn",
            Self::Stops(Stop::Halt) => "halts",
            Self::Stops(Stop::Trap) => "traps",
            Self::Pauses => "pauses",
            Self::Resumes => "resumes",
            Self::Signal(signal) => &format!("gets {}", signal.name()),
        };
        format!("{who} {words}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::Cause;

    #[test]
    fn a_node_that_is_down_does_not_crash() {
        let event = Event::Cause(Cause::Crash { node: 1 });
        let crash = |state| Lifecycle::find(&event, Some(&Node { state, ..Node::default() }));
        assert_eq!((crash(State::Paused), crash(State::Halted)), (Some(Lifecycle::Stops(Stop::Crash)), None));
    }
}
