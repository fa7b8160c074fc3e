//! Challenges: puzzles in which a student makes a buggy Raft violate a property, with few manual *actions*.
//!
//! raftbox's checkers decide whether the student has succeeded, and a link to the run proves it.

use crate::Mistake;
use crate::condition::Condition;
use crate::full_name;
use crate::step::Step;
use serde::Deserialize;

/// The scenario whose variants the challenges use.
pub const PRACTICE: &str = "practice";

/// The challenges, from easy to hard: a name, and the text.
pub const CHALLENGES: &[(&str, &str)] = &[
    ("two-truths", include_str!("../../challenges/two-truths.toml")),
    ("old-value", include_str!("../../challenges/old-value.toml")),
    ("lose-a-write", include_str!("../../challenges/lose-a-write.toml")),
];

/// A challenge.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Challenge {
    /// The title: the task.
    pub title: String,
    /// The bug in the nodes.
    pub bug: String,
    /// The most actions that a solution may take.
    #[serde(rename = "moves")]
    pub actions: usize,
    /// Hints, the vaguest first.
    pub hint: Vec<String>,
    /// The rule that the nodes break.
    pub rule: String,
    /// The reference to the section that states that rule.
    pub section: String,
    /// The goal.
    pub goal: Goal,
}

/// A task for the student.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Goal {
    /// The task.
    #[serde(rename = "do")]
    pub what: String,
    /// The variant in which to do it; by default the scenario itself.
    pub variant: Option<String>,
    /// The property that must be violated.
    pub violates: Option<String>,
    /// The condition that must be true.
    #[serde(rename = "fact")]
    pub condition: Option<Condition>,
    /// A solution.
    pub by: Vec<Step>,
}

impl Goal {
    /// The name of the scenario or variant of the task, for the lesson with this name.
    #[must_use]
    pub fn scenario(&self, lesson: &str) -> String {
        self.variant.as_ref().map_or_else(|| lesson.to_owned(), |variant| full_name(lesson, variant))
    }
}

impl Challenge {
    /// A built-in challenge.
    ///
    /// # Errors
    /// If there is no challenge with this name.
    pub fn built_in(name: &str) -> Result<Self, Mistake> {
        let mistake = |what: String| Mistake { file: name.into(), place: String::new(), what };
        let found = CHALLENGES.iter().find(|(known, _)| *known == name);
        let (_, text) = found.ok_or_else(|| mistake("there is no challenge with this name".into()))?;
        toml::from_str(text).map_err(|error| mistake(error.to_string()))
    }

    /// The scenario of the challenge.
    #[must_use]
    pub fn scenario(&self) -> String {
        self.goal.scenario(PRACTICE)
    }
}
