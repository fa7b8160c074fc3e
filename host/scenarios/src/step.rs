//! Steps: the scripted actions of a scenario, and the manual interventions in a run, which have the same form.
//!
//! A [`Step`] is an action ([`Act`]) at a time ([`When`]):
//!
//! ```toml
//! [[step]]
//! at = "2s"
//! do = "crash"
//! node = "S1"
//! ```
//!
//! The times `then` and `once` are only for steps of a scenario. Steps with the same time run in the order of the file,
//! and each sees the effects of the one before. A manual step after the end of the faults is not healed. It extends the
//! run by two seconds, in which the *auditor*, the client that checks all keys at the end, reads again.
//!
//! The [guide](super::GUIDE) has an example of every step. A step without effect is not a mistake, but is reported as a
//! remark of the scheduler.

mod act;
mod describe;
pub mod encode;
mod large;
mod roles;
pub(crate) mod verbs;

use super::Scenario;
use crate::condition::Condition;
use raftbox_event::units::Span;
use serde::{Deserialize, Serialize};
use std::fmt;

pub use crate::names::{CrashPoint, Jump, Message, Name, Survive, Sync, Target};
pub use act::{Act, Ask, Damage, Later, Mail, Place, Question, Syncs, Task};
pub use act::{READ_MODES, isolated, separated};
pub use large::{Kept, Large, OldMessage, Request, Talk};
pub use raftbox_abi::note::ReadMode;
pub(crate) use verbs::Table;

/// An action at a given time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Table", into = "Table")]
pub struct Step {
    /// The time.
    pub when: When,
    /// The action.
    pub act: Act,
}

/// The time of a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum When {
    /// `at = "1.5s"`: At this time since the start of the run.
    At(Span),
    /// `after = 1234`: As soon as the run has had this number of events. The web app records your clicks this way, so
    /// that a replay repeats them exactly.
    After(u64),
    /// `then = "50ms"`: This long after the previous step in the file. In the first step, it counts from the start of
    /// the run.
    Then(Span),
    /// `once = "commit of S1 >= 3"`: As soon as this condition is true, but not before the previous step in the file.
    Once(Condition),
}

impl When {
    /// Whether the step waits for the one before it.
    #[must_use]
    pub const fn follows(&self) -> bool {
        matches!(self, Self::Then(_) | Self::Once(_))
    }
}

impl fmt::Display for When {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::At(at) => write!(f, "at {at}"),
            Self::After(events) => write!(f, "after {events} events"),
            Self::Then(span) => write!(f, "{span} later"),
            Self::Once(condition) => write!(f, "once {condition}"),
        }
    }
}

impl fmt::Display for Step {
    /// The verb, its object and the time: `crash S1 at 2s`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.act {
            Act::Large(_) if self.follows_at_once() => f.write_str(&self.sentence()),
            _ => write!(f, "{} {}", self.sentence(), self.when),
        }
    }
}

impl Step {
    /// Creates a step that follows the previous one at once.
    #[must_use]
    pub fn next(act: Act) -> Self {
        Self { when: When::Then(Span(0)), act }
    }

    /// Whether it follows the previous step at once.
    #[must_use]
    pub fn follows_at_once(&self) -> bool {
        matches!(self.when, When::Then(Span(0)))
    }

    /// The verb and its object: `crash S1`.
    #[must_use]
    pub fn sentence(&self) -> String {
        Table::from(self.clone()).sentence()
    }

    /// The conditions that the step waits for, and expects.
    pub fn conditions(&self) -> impl Iterator<Item = &Condition> {
        let awaited = if let When::Once(condition) = &self.when { Some(condition) } else { None };
        let expected = if let Act::Expect(condition) = &self.act { Some(condition) } else { None };
        awaited.into_iter().chain(expected)
    }

    /// Checks the step against its scenario.
    ///
    /// # Errors
    /// If a node, client or key does not exist.
    pub fn check(&self, scenario: &Scenario) -> Result<(), String> {
        for condition in self.conditions() {
            condition.check_kind(scenario.has_programs())?;
        }
        if let When::Once(condition) = &self.when {
            condition.check(scenario.nodes, scenario.client_count())?;
        }
        self.act.check(scenario)?;
        // The web page starts no run of programs, so it needs no code for this check.
        #[cfg(not(target_family = "wasm"))]
        self.act.check_operator(scenario)?;
        Ok(())
    }
}
