//! The expectations of a scenario for its run: the violated properties, and conditions at the end of the fault window.
//!
//! A scenario that teaches something states the result in `[expect]`, and in steps that `expect` a
//! [condition](crate::condition). A different result is reported like a failed test, so scenarios stay correct.
//!
//! ```toml
//! [expect]
//! violates = ["state-machine-safety"]
//! facts = ["winner of term 5 = S5", "commit of S1 = 4"]
//! ```
//!
//! Conditions are checked at the end of the fault window, before raftbox heals the cluster. Only live runs check them:
//! a replay performs no steps.

use crate::condition::{Condition, Quantities, Quantity};
use crate::mistake::describe_unknown;
use raftbox_check::{Checkers, Ruling, is_only_shown, is_step_rule, step_rules};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{ClientId, NodeId};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The expectations for a whole run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Expect {
    /// The properties that the run must violate. All others must hold. You cannot list `own-properties`, or a property
    /// that only servers have.
    pub violates: Vec<String>,
    /// Conditions that must be true at the end of `for`, before raftbox repairs the faults, such as
    /// `["commit of S1 = 4"]`.
    #[serde(rename = "facts")]
    pub conditions: Vec<Condition>,
    /// Whether `facts` assumes that a new leader appends an empty entry. If a guest does the opposite, the unmet
    /// conditions are not applicable. Only guests have this key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub no_op: Option<bool>,
}

/// An expectation, and the result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expectation {
    /// The expected condition, as text. For conditions that do not apply to these nodes, it begins with "not
    /// applicable".
    pub what: String,
    /// The actual value; `None` if it is as expected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is: Option<String>,
}

impl Expectation {
    /// Whether the result is as expected.
    #[must_use]
    pub fn is_met(&self) -> bool {
        self.is.is_none()
    }
}

/// The expectations of a scenario and its steps in one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expectations {
    /// The expectations that apply to the nodes of the run, each with its result.
    pub results: Vec<Expectation>,
    /// The unmet conditions that do not apply, because the nodes lack something that the scenario needs.
    pub not_applicable: Option<NotApplicable>,
}

impl Expectations {
    /// Returns the results, and then the remark about conditions that do not apply. The JSON of a run has this list.
    #[must_use]
    pub fn listed(&self) -> Vec<Expectation> {
        let remark = self.not_applicable.as_ref().map(|conditions| Expectation { what: conditions.remark(), is: None });
        self.results.iter().cloned().chain(remark).collect()
    }
}

/// Expected conditions that are unmet because the nodes lack something, for example a report of their commit index.
/// They are neither a failure nor a success.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotApplicable {
    /// The feature that the nodes lack, followed by the conditions.
    pub reason: String,
}

/// The start of the remark about such conditions.
const NOT_APPLICABLE: &str = "not applicable: ";

impl NotApplicable {
    /// Returns the sentence for a report.
    #[must_use]
    pub fn remark(&self) -> String {
        format!("{NOT_APPLICABLE}{}", self.reason)
    }
}

impl fmt::Display for Expectation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.is {
            Some(is) => write!(f, "{} (actual: {is})", self.what),
            None => f.write_str(&self.what),
        }
    }
}

/// Returns a list of names, or "none".
fn list_or_none(names: &[&str]) -> String {
    if names.is_empty() { "none".into() } else { names.join(", ") }
}

impl Expect {
    /// Checks that the expectations name only nodes, clients and properties that exist.
    pub(crate) fn check(&self, nodes: NodeId, clients: ClientId) -> Result<(), String> {
        for condition in &self.conditions {
            condition.check(nodes, clients).map_err(|what| format!("{condition}: {what}"))?;
        }

        // The error message lists the properties of states first, and then the rules for single steps.
        let rulings = Checkers::new(nodes, clients).rulings();
        let mut properties = Vec::from_iter(rulings.into_iter().map(|ruling| ruling.property));
        properties.retain(|property| !is_step_rule(property));
        properties.extend(step_rules());
        properties.push(raftbox_check::STABLE_LEADER);

        match self.violates.iter().find(|violated| !properties.contains(&violated.as_str())) {
            Some(unknown) => Err(describe_unknown("property", unknown, &properties)),
            None => Ok(()),
        }
    }

    /// Compares a completed run with the expectations.
    ///
    /// `step_results` has the expectations of the run's steps, and `awaited` the quantities that steps have waited for.
    /// `quantities` has their values, and `rulings` the result of each property.
    #[must_use]
    pub fn judge(
        &self,
        step_results: &[Expectation],
        awaited: &[Quantity],
        quantities: &Quantities,
        rulings: &[Ruling],
    ) -> Expectations {
        let mut step_results = step_results.to_vec();
        let mut condition_results = self.judge_conditions(quantities);

        // An unmet condition is no failure if the nodes lack what the scenario needs.
        let mut not_applicable = None;
        if let Some(why) = self.why_not_applicable(quantities, awaited) {
            let mut unmet = Vec::new();
            for results in [&mut step_results, &mut condition_results] {
                unmet.extend(results.extract_if(.., |result| !result.is_met()).map(|result| result.to_string()));
            }
            if !unmet.is_empty() {
                not_applicable = Some(NotApplicable { reason: format!("{why}: {}", unmet.join("; ")) });
            }
        }

        let results = [step_results, vec![self.judge_properties(rulings)], condition_results].concat();
        Expectations { results, not_applicable }
    }

    /// Returns the reason why the conditions do not apply to these nodes, if there is one. For example, the nodes may
    /// never write the *note*, a report of their state, from which a quantity is read.
    fn why_not_applicable(&self, quantities: &Quantities, awaited: &[Quantity]) -> Option<String> {
        let asked = || awaited.iter().copied().chain(self.conditions.iter().flat_map(Condition::quantities));
        if let Some(source) = asked().find_map(|quantity| quantities.missing_source(quantity)) {
            return Some(format!("this needs {source}"));
        }

        let missing_note = asked().find_map(|quantity| quantities.missing_note(quantity));
        if self.no_op == Some(false) && quantities.has_no_op_entries() {
            Some("this scenario needs leaders that append no entry of their own (setting `no_op = false`)".into())
        } else if let Some(note) = missing_note {
            Some(format!("this needs the note `{note}`, which these nodes do not write"))
        } else if self.no_op == Some(true) && !quantities.has_no_op_entries() {
            Some("this scenario needs leaders that append an empty entry (setting `no_op = true`)".into())
        } else {
            None
        }
    }

    /// Returns the expectation about the violated properties. It always applies.
    pub(crate) fn judge_properties(&self, rulings: &[Ruling]) -> Expectation {
        let violations = rulings.iter().filter(|ruling| ruling.is_violated());
        let mut violated = Vec::from_iter(violations.map(|ruling| ruling.property));
        // On its way to an expected violation, a node can break a rule for single steps. That does not count.
        violated.retain(|property| !is_only_shown(property, &self.violates));
        violated.shared_sort();
        violated.dedup();

        let mut expected: Vec<&str> = self.violates.iter().map(String::as_str).collect();
        expected.shared_sort();

        let actual = if violated == expected { None } else { Some(list_or_none(&violated)) };
        Expectation { what: format!("violated properties = {}", list_or_none(&expected)), is: actual }
    }

    /// Returns one expectation for each expected condition.
    pub(crate) fn judge_conditions(&self, quantities: &Quantities) -> Vec<Expectation> {
        let mut results = Vec::new();
        for condition in &self.conditions {
            let (_, is_true) = condition.ask(quantities);
            let actual = if is_true { None } else { Some(condition.actual(quantities)) };
            results.push(Expectation { what: condition.to_string(), is: actual });
        }
        results
    }
}
