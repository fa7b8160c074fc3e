//! Recognizes the events that start, stop, pause or resume a node.
//!
//! This file looks at the event alone. The simulator ignores an event that cannot apply, such as the crash of a node
//! that is down. Each caller rules those out in its own way.

use raftbox_event::{Cause, Decision, Effect, Event};

/// A change of whether a node runs.
#[derive(Clone, Copy)]
pub enum Lifecycle {
    /// It starts.
    Boot,
    /// It goes down.
    Stop(Stop),
    /// It does nothing, and keeps its memory.
    Pause,
    /// It continues after a pause.
    Resume,
}

/// The way in which a node goes down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    /// It crashes between two turns.
    Crash,
    /// It crashes in the middle of its reaction to an input.
    CrashInTurn,
    /// It stops on purpose.
    Halt,
    /// Its WebAssembly traps, for example in a panic.
    Trap,
}

impl Lifecycle {
    /// Returns the change that an event makes to [its node](Event::node).
    #[must_use]
    pub fn find(event: &Event<'_>) -> Option<Self> {
        Some(match event {
            Event::Cause(Cause::Boot { .. }) => Self::Boot,
            Event::Cause(Cause::Crash { .. }) => Self::Stop(Stop::Crash),
            Event::Cause(Cause::Decide { decision: Decision::Crash, .. }) => Self::Stop(Stop::CrashInTurn),
            Event::Effect(Effect::Halted { .. }) => Self::Stop(Stop::Halt),
            Event::Effect(Effect::Trapped { .. }) => Self::Stop(Stop::Trap),
            Event::Cause(Cause::Pause { .. }) => Self::Pause,
            Event::Cause(Cause::Resume { .. }) => Self::Resume,
            _ => return None,
        })
    }
}
