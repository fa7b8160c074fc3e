//! The released functions that take [stored](crate::stored) scenarios and plans.

use crate::Mistake;
use crate::expectation::Expectation;
use crate::judgement::{self, Broken};
use crate::lesson::LessonFile;
use crate::release::{self, Release};
use crate::stored::{Header, Scenario};
use crate::swarm;
use raftbox_check::Verdict;

/// The scenario of a seed: as it is, unless each seed is to have its own mix, or its own settings.
#[must_use]
pub fn mix(scenario: &Scenario, seed: u64) -> Scenario {
    swarm::mix(&scenario.load(), seed).store()
}

/// The mix of a seed, in words; empty where all seeds have the same.
#[must_use]
pub fn told(scenario: &Scenario, seed: u64) -> String {
    swarm::told(&scenario.load(), seed)
}

/// The earlier release whose guests made a run, if there is one.
#[must_use]
pub fn release_of(header: &Header) -> Option<&'static Release> {
    release::of(&header.load())
}

/// The failures of a run, the earliest first. `expectations` is `None` for a replay, which checks no facts. `end` is
/// the number of the last event.
#[must_use]
pub fn broken(
    scenario: &Scenario,
    expectations: Option<&[Expectation]>,
    verdicts: &[(&'static str, Verdict)],
    end: u64,
) -> Vec<Broken> {
    judgement::broken(&scenario.load(), expectations, verdicts, end)
}

impl LessonFile {
    /// Checks whether the times, nodes and clients in the lesson fit the scenario of a variant.
    ///
    /// # Errors
    /// The first mistake, with its place.
    pub fn check_scenario(&self, variant: Option<&str>, scenario: &Scenario) -> Result<(), Mistake> {
        self.check_against(variant, &scenario.load())
    }
}
