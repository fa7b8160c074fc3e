//! The functions of earlier releases that take a scenario in its [stored](raftbox_scenario::compat::stored) form.
//!
//! That form never changes. Each function converts it with `load` to the type that raftbox works on.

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
