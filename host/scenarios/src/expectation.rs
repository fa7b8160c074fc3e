//! The expectations of a scenario for its run: the violated properties, and facts at the end of the fault window.
//!
//! A scenario that teaches something states the result in `[expect]`, and in steps that `expect` a
//! [fact](crate::fact). A different result is reported like a failed test, so scenarios stay correct.
//!
//! ```toml
//! [expect]
//! violates = ["state-machine-safety"]
//! facts = ["winner of term 5 = S5", "commit of S1 = 4"]
//! ```
//!
//! Facts are checked at the end of the fault time, before raftbox heals the cluster. Only live runs check them: a
//! replay performs no steps.

use crate::fact::{Fact, Facts, Quantity};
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
    /// The properties that the run must violate, except `own-properties` and those of programs. All others must hold.
    pub violates: Vec<String>,
    /// Facts that must be true at the end of `for`, before the faults are healed: `["commit of S1 = 4"]`.
    pub facts: Vec<Fact>,
    /// Whether the facts need guests whose new leaders append an empty entry. For other guests, they are not applicable.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub no_op: Option<bool>,
}

/// An expectation, and the result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Expectation {
    /// The expected fact, as text. For facts that do not apply to these nodes, it begins with "not applicable".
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
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Expectations {
    /// Those that apply to its nodes, each with its result.
    pub results: Vec<Expectation>,
    /// A remark on the unmet facts that say nothing about these nodes. They are neither a failure nor a success.
    pub not_applicable: Option<String>,
}

/// The start of that remark.
pub const NOT_APPLICABLE: &str = "not applicable: ";

impl fmt::Display for Expectation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.is {
            Some(is) => write!(f, "{} (actual: {is})", self.what),
            None => f.write_str(&self.what),
        }
    }
}

/// A list of names, or "none".
fn listed(names: &[&str]) -> String {
    if names.is_empty() { "none".into() } else { names.join(", ") }
}

impl Expect {
    /// # Errors
    /// If a node, client or property does not exist.
    pub(crate) fn check(&self, nodes: NodeId, clients: ClientId) -> Result<(), String> {
        self.facts.iter().try_for_each(|fact| fact.check(nodes, clients).map_err(|what| format!("{fact}: {what}")))?;
        let of_states = Checkers::new(nodes, clients).rulings().into_iter().map(|ruling| ruling.property);
        let properties = Vec::from_iter(
            of_states
                .filter(|property| !is_step_rule(property))
                .chain(step_rules())
                .chain([raftbox_check::STABLE_LEADER]),
        );
        match self.violates.iter().find(|violated| !properties.contains(&violated.as_str())) {
            Some(other) => Err(describe_unknown("property", other, &properties)),
            None => Ok(()),
        }
    }

    /// Compares a completed run with the expectations. `of_steps` has those of its steps, which `waited` for these quantities.
    #[doc(hidden)]
    #[must_use]
    pub fn judge(
        &self,
        of_steps: &[Expectation],
        waited: &[Quantity],
        facts: &Facts,
        rulings: &[Ruling],
    ) -> Expectations {
        let (mut of_steps, mut of_facts) = (of_steps.to_vec(), self.of_facts(facts));
        let not_applicable = self.why_not_applicable(facts, waited).and_then(|why| {
            let unmet =
                [&mut of_steps, &mut of_facts].into_iter().flat_map(|all| all.extract_if(.., |one| !one.is_met()));
            let unmet = Vec::from_iter(unmet.map(|unmet| unmet.to_string()));
            (!unmet.is_empty()).then(|| format!("{NOT_APPLICABLE}{why}: {}", unmet.join("; ")))
        });
        Expectations { results: [of_steps, vec![self.of_properties(rulings)], of_facts].concat(), not_applicable }
    }

    /// Says why the facts do not apply to these nodes, if they do not.
    fn why_not_applicable(&self, facts: &Facts, waited: &[Quantity]) -> Option<String> {
        let asked = || waited.iter().copied().chain(self.facts.iter().flat_map(Fact::quantities));
        if let Some(source) = asked().find_map(|quantity| facts.lacks_source(quantity)) {
            return Some(format!("this needs {source}"));
        }
        let note = asked().find_map(|quantity| facts.lacks(quantity));
        Some(match (note, self.no_op) {
            (_, Some(false)) if facts.has_own_entries() => {
                "this scenario needs leaders that append no entry of their own (setting `no_op = false`)".to_owned()
            }
            (Some(note), _) => format!("this needs the note `{note}`, which these nodes do not write"),
            (None, Some(true)) if !facts.has_own_entries() => {
                "this scenario needs leaders that append an empty entry (setting `no_op = true`)".to_owned()
            }
            _ => return None,
        })
    }

    /// Returns the expectation about the violated properties. It always applies.
    pub(crate) fn of_properties(&self, rulings: &[Ruling]) -> Expectation {
        let mut is = Vec::from_iter(rulings.iter().filter(|ruling| ruling.is_violated()).map(|ruling| ruling.property));
        is.retain(|property| !is_only_shown(property, &self.violates));
        let mut expected: Vec<&str> = self.violates.iter().map(String::as_str).collect();
        is.shared_sort();
        is.dedup();
        expected.shared_sort();
        let what = format!("violated properties = {}", listed(&expected));
        Expectation { what, is: (is != expected).then(|| listed(&is)) }
    }

    pub(crate) fn of_facts(&self, facts: &Facts) -> Vec<Expectation> {
        let ask = |fact: &Fact| {
            let (_, is_so) = fact.ask(facts);
            Expectation { what: fact.to_string(), is: (!is_so).then(|| fact.actual(facts)) }
        };
        self.facts.iter().map(ask).collect()
    }
}
