//! The released functions that take [stored](raftbox_scenario::stored) scenarios and plans.

use crate::account::Account;
use crate::evidence::Evidence;
use crate::timeline::Timeline;
use crate::view::Recording;
use raftbox_event::{Event, Micros};
use raftbox_scenario::judgement::Broken;
use raftbox_scenario::stored::{Plan, Scenario};

impl Timeline {
    /// The story of a run of this scenario, before its first event.
    #[must_use]
    pub fn new(scenario: &Scenario) -> Self {
        Self::of(&scenario.load())
    }
}

impl Recording {
    /// A recording of a run of this scenario, before its first event.
    #[must_use]
    pub fn new(scenario: &Scenario) -> Self {
        Self::of(&scenario.load())
    }
}

impl Account {
    /// Reads the events of a run.
    #[must_use]
    pub fn of<'a>(plan: &Plan, events: impl Iterator<Item = (Micros, Event<'a>)>) -> Self {
        Self::narrated(&plan.load(), events).0
    }
}

impl Evidence {
    /// Reads the events of a run. For Raft guests it keeps only what this failure needs.
    #[must_use]
    pub fn of<'a>(plan: &Plan, events: impl Iterator<Item = (Micros, Event<'a>)>, failure: Option<&Broken>) -> Self {
        Self::of_run(&plan.load(), events, failure)
    }
}
