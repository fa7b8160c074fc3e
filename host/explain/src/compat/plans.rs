//! The released functions that take [stored](raftbox_scenario::compat::stored) scenarios and plans.

use crate::timeline::Timeline;
use crate::view::Recording;
use raftbox_scenario::compat::stored::Scenario;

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
