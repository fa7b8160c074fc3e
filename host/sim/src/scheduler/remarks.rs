//! The reports about steps that a run gives to their authors: which steps did nothing, and why.
//!
//! A *step* is one instruction, such as "drop this message". It names nodes, messages or syncs. An earlier step, or
//! other code in the nodes, can change the run so that these do not exist. Then the step does nothing. A [`Remark`]
//! says that to a person, and a [`Miss`] to the tools that count faults.

use raftbox_scenario::step::Step;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The start of a remark about an ignored step.
pub const IGNORED: &str = "ignored: ";

/// The author of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Origin {
    /// A step of the scenario.
    Scenario,
    /// A random fault.
    Chance,
    /// An intervention by a person.
    Intervention,
}

impl Origin {
    /// The word for a step of this author.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Scenario => "step",
            Self::Chance => "fault",
            Self::Intervention => "intervention",
        }
    }
}

/// A remark about a step, for its author.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Remark {
    /// The author.
    pub origin: Origin,
    /// The number among the author's steps, from 1.
    pub number: u32,
    /// The step itself.
    pub step: Step,
    /// The result, or the reason why the step did nothing.
    pub why: String,
}

impl fmt::Display for Remark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { origin, number, step, why } = self;
        write!(f, "{} {number} ({step}): {why}", origin.word())
    }
}

/// A step without an effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Miss {
    /// The author.
    pub origin: Origin,
    /// The index among the author's steps, from 0.
    pub place: usize,
    /// Whether it was attempted during the fault window.
    pub was_tried: bool,
    /// The reason.
    pub why: String,
}
