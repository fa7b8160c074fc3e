//! Failures and expectations in the form that earlier releases exported, so that users' code still compiles.
//!
//! That *released* form describes a failure only by a text, while today's types also have structured data on its
//! reason. `store` converts today's types to the released form, and `load` converts back. An *expectation* is a claim
//! of a scenario about its run, such as a *fact*: a condition on the state of the nodes.

use crate::Scenario;
use crate::expectation::{Expect, Expectation, Expectations, NOT_APPLICABLE};
use crate::fact::Facts;
use crate::judgement::{Failure, failures};
use raftbox_check::{Breach, Ruling, Verdict};
use raftbox_observe::EventRef;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A failure of a run: a property that is violated or undecided.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Broken {
    /// The name of the property, such as `linearizability` or `programs-end-well`. In a Go or Rust test, the name of
    /// the test.
    pub property: String,
    /// The event that violated it, from 0; `None` if it is undecided.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<u64>,
    /// The violation, or the reason why it is undecided.
    pub what: String,
}

impl fmt::Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Failure::new(&self.property, self.event, self.what.clone()).fmt(f)
    }
}

impl Failure {
    /// Returns the released form.
    #[must_use]
    pub fn store(&self) -> Broken {
        Broken { property: self.property.clone(), event: self.event, what: self.what.clone() }
    }

    /// Recovers a failure and its cause from its text. The time of its violation is unknown.
    #[must_use]
    pub fn load(Broken { property, event, what }: &Broken) -> Self {
        match *event {
            Some(event) => Breach::from_released(property, EventRef { event, at: 0 }, what).into(),
            None => Self::new(property, None, what.clone()),
        }
    }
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
    failures(scenario, expectations, &Ruling::from_released(verdicts), end).iter().map(Failure::store).collect()
}

impl Expect {
    /// Compares a completed run with the expectations.
    #[must_use]
    pub fn ask(&self, facts: &Facts, verdicts: &[(&'static str, Verdict)]) -> Vec<Expectation> {
        [vec![self.judge_properties(&Ruling::from_released(verdicts))], self.judge_facts(facts)].concat()
    }
}

impl Expectation {
    /// Whether the fact says anything about these nodes. If not, it is neither a failure nor a success.
    #[must_use]
    pub fn is_applicable(&self) -> bool {
        !self.what.starts_with(NOT_APPLICABLE)
    }
}

impl Expectations {
    /// Returns the released form, which the JSON output of the command `raftbox` has too.
    #[must_use]
    pub fn store(&self) -> Vec<Expectation> {
        let remark = self.not_applicable.as_ref().map(|facts| Expectation { what: facts.remark(), is: None });
        self.results.iter().cloned().chain(remark).collect()
    }
}
