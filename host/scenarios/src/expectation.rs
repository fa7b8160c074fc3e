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
use crate::mistake::unknown;
use raftbox_check::{Checkers, Verdict};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{ClientId, NodeId};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The expectations for a whole run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Expect {
    /// The violated properties, in any order. All others must hold.
    pub violates: Vec<String>,
    /// Facts at the end of the fault window, before the healing.
    pub facts: Vec<Fact>,
    /// Whether these facts need leaders that append an empty entry after their election, or leaders that do not. They do not apply
    /// to other nodes.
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

    /// Whether the fact says anything about these nodes. If not, it is neither a failure nor a success.
    #[must_use]
    pub fn is_applicable(&self) -> bool {
        !self.what.starts_with(NOT_APPLICABLE)
    }
}

/// The start of an expectation that does not apply.
const NOT_APPLICABLE: &str = "not applicable: ";

/// The start of the expectation about properties. It always applies.
const VIOLATED: &str = "violated properties = ";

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
        let properties: Vec<_> =
            Checkers::new(nodes, clients).verdicts().into_iter().map(|(property, _)| property).collect();
        match self.violates.iter().find(|violated| !properties.contains(&violated.as_str())) {
            Some(other) => Err(unknown("property", other, &properties)),
            None => Ok(()),
        }
    }

    /// Replaces the unmet facts among these expectations by one that says why they do not apply, if they do not. `waited` are the
    /// quantities for which steps waited.
    #[doc(hidden)]
    pub fn set_aside(&self, mut all: Vec<Expectation>, facts: &Facts, waited: &[Quantity]) -> Vec<Expectation> {
        let mut asked = waited.iter().copied().chain(self.facts.iter().flat_map(Fact::quantities));
        let note = asked.find_map(|quantity| facts.lacks(quantity));
        let why = match (note, self.no_op) {
            (_, Some(false)) if facts.has_own_entries() => {
                "this scenario needs leaders that append no entry of their own (setting `no_op = false`)".to_owned()
            }
            (Some(note), _) => format!("this needs the note `{note}`, which these nodes do not write"),
            (None, Some(true)) if !facts.has_own_entries() => {
                "this scenario needs leaders that append an empty entry (setting `no_op = true`)".to_owned()
            }
            _ => return all,
        };
        let is_moot = |one: &mut Expectation| !one.is_met() && !one.what.starts_with(VIOLATED);
        let moot: Vec<String> = all.extract_if(.., is_moot).map(|unmet| unmet.to_string()).collect();
        if !moot.is_empty() {
            all.push(Expectation { what: format!("{NOT_APPLICABLE}{why}: {}", moot.join("; ")), is: None });
        }
        all
    }

    /// Compares a completed run with the expectations.
    #[must_use]
    pub fn ask(&self, facts: &Facts, verdicts: &[(&'static str, Verdict)]) -> Vec<Expectation> {
        let is_violated = |(_, verdict): &&(&str, Verdict)| verdict.is_violated();
        let mut is: Vec<&str> = verdicts.iter().filter(is_violated).map(|(property, _)| *property).collect();
        let mut expected: Vec<&str> = self.violates.iter().map(String::as_str).collect();
        is.shared_sort();
        expected.shared_sort();
        let violated =
            Expectation { what: format!("{VIOLATED}{}", listed(&expected)), is: (is != expected).then(|| listed(&is)) };
        let ask = |fact: &Fact| {
            let (_, is_so) = fact.ask(facts);
            Expectation { what: fact.to_string(), is: (!is_so).then(|| fact.actual(facts)) }
        };
        [violated].into_iter().chain(self.facts.iter().map(ask)).collect()
    }
}
