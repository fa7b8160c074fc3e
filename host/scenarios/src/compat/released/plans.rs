//! Functions that earlier releases exported. They take the [stored](crate::compat::stored) types, which never change.
//! Each converts its arguments with `load`, and calls the function that has replaced it.

use crate::Mistake;
use crate::compat::kept_releases::{self, Release};
use crate::compat::lesson::LessonFile;
use crate::compat::stored::{Header, Scenario};
use crate::{full_name, swarm, teaching};

/// Returns the scenario that a seed runs: with its own mix of faults if `swarm` is on, and with the settings that it
/// draws.
#[must_use]
pub fn mix(scenario: &Scenario, seed: u64) -> Scenario {
    swarm::mix(&scenario.load(), seed).store()
}

/// Describes the faults and settings that a seed has drawn. The text is empty if the scenario draws none.
#[must_use]
pub fn told(scenario: &Scenario, seed: u64) -> String {
    swarm::describe_mix(&scenario.load(), seed)
}

/// The earlier release whose guests made a run, if there is one.
#[must_use]
pub fn release_of(header: &Header) -> Option<&'static Release> {
    kept_releases::release_of_run(&header.load())
}

impl LessonFile {
    /// Checks whether the times, nodes and clients in the lesson fit the scenario of a variant.
    ///
    /// # Errors
    /// The first mistake, with its place.
    pub fn check_scenario(&self, variant: Option<&str>, scenario: &Scenario) -> Result<(), Mistake> {
        let run = variant.map_or_else(|| self.scenario.clone(), |variant| full_name(&self.scenario, variant));
        teaching::Lesson::from(self.clone()).check_against(&run, &scenario.load())
    }
}
