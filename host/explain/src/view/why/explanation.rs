//! The page's answer to the question "Why?" about an event or a log entry, and the methods that build it.

use super::rule::Rule;

/// An explanation: what has happened, the rule behind it, and the values that the rule compares.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Why {
    /// The explained event, as a sentence.
    pub headline: String,
    /// The compared values, each with its name.
    pub rows: Vec<(String, String)>,
    /// The rule of Raft, or of the simulator.
    pub rule: Rule,
}

impl Why {
    pub(super) fn new(headline: String, rule: Rule) -> Self {
        Self { headline, rows: Vec::new(), rule }
    }

    /// An explanation that gets its headline later.
    pub(super) fn by(rule: Rule) -> Self {
        Self::new(String::new(), rule)
    }

    /// Adds a value.
    #[allow(clippy::needless_pass_by_value, reason = "values are numbers and new strings")]
    pub(super) fn row(mut self, name: impl Into<String>, value: impl ToString) -> Self {
        self.rows.push((name.into(), value.to_string()));
        self
    }
}
