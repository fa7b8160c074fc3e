//! Decides whether a run succeeded. Every command and search uses this rule, for guests and for programs.
//!
//! If the scenario has expectations, the run must meet them. Otherwise, each violation must be [`Known`]. An unobserved
//! property is no failure: a run with only reads loses no write.

mod cause;
mod known;
mod pasted;

pub use cause::CauseKey;
pub use known::Known;

use crate::Scenario;
use crate::expectation::Expectation;
use raftbox_check::programs::PROGRAMS;
use raftbox_check::{Breach, BreachKind, Ruling, Status, is_only_shown};
use raftbox_event::Endpoint;
use raftbox_event::sorted::SharedSort as _;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A failure of a run, for reports and ledgers: a violation, an undecided property, an unmet expectation or a failed test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The name of the property. In a Go or Rust test, the name of the test.
    pub property: String,
    /// The event that violated it, from 0; `None` if it is undecided.
    pub event: Option<u64>,
    /// The violation, or the reason why it is undecided. This text is only for people.
    pub what: String,
    /// The key that failures with the same cause share.
    pub cause: CauseKey,
    /// The program that did not end well, if that is the failure.
    pub exit: Option<Exit>,
    /// The violation, if a checker has found it. A ledger does not keep it.
    pub breach: Option<Breach>,
}

/// A program that did not end well. Ledgers store this form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exit {
    /// The name of its machine.
    pub machine: String,
    /// Whether that is a server.
    pub is_server: bool,
    /// The test that failed in it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub test: Option<String>,
    /// The description of the failure, without the machine and the test.
    pub message: String,
}

impl Failure {
    /// Creates a failure that is no violation of a checker.
    #[must_use]
    pub fn new(property: &str, event: Option<u64>, what: String) -> Self {
        let cause = CauseKey::of_message(property, &what);
        Self { property: property.to_owned(), event, what, cause, exit: None, breach: None }
    }

    /// Returns its name: its property, or for a program its failed test or its machine.
    #[must_use]
    pub fn name(&self) -> &str {
        match &self.exit {
            Some(Exit { machine, test, .. }) => test.as_ref().unwrap_or(machine),
            // Only a late setup leaves this property undecided.
            None if self.property == PROGRAMS && self.event.is_none() => "[setup]",
            None => &self.property,
        }
    }
}

impl From<Breach> for Failure {
    fn from(breach: Breach) -> Self {
        let exit = match (&breach.kind, breach.culprit) {
            (BreachKind::Exit { test, message, .. }, Some(machine)) => Some(Exit {
                machine: machine.to_string(),
                is_server: matches!(machine, Endpoint::Node(_)),
                test: test.clone(),
                message: breach.with_caveats(message),
            }),
            _ => None,
        };
        Self {
            property: breach.property.to_string(),
            event: Some(breach.event.get()),
            what: breach.to_string(),
            cause: CauseKey::of(&breach),
            exit,
            breach: Some(breach),
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.property)?;
        if let Some(event) = self.event {
            write!(f, " by event {event}")?;
        }
        write!(f, ": {}", self.what)
    }
}

/// Returns the failure of a run that has an account: its first violation.
#[must_use]
pub fn first_breach(failures: &[Failure]) -> Option<&Breach> {
    failures.iter().find_map(|failure| failure.breach.as_ref())
}

/// The name in place of a property if a run does not meet the scenario's expectations.
pub const EXPECTATION: &str = "expectation";

/// The failures of a run, the earliest first. `expectations` is `None` for a replay, which checks no facts. `end` is
/// the number of the last event.
#[must_use]
pub fn failures(
    scenario: &Scenario,
    expectations: Option<&[Expectation]>,
    rulings: &[Ruling],
    end: u64,
) -> Vec<Failure> {
    let violates = if matches!(expectations, Some([])) { &[] } else { scenario.expected_violations() };
    let expected = |property: &str| violates.iter().any(|one| one == property);
    let is_shown = |property: &str| is_only_shown(property, violates);
    // An expected violation can leave other properties undecided. Programs must still decide each one, unless they are expected to fail.
    let needs_all = violates.is_empty() || scenario.has_programs() && !expected(PROGRAMS);
    let failure = |Ruling { property, status, .. }: &Ruling| match status {
        Status::Violated(breach) if !expected(property) && !is_shown(property) => Some(Breach::clone(breach).into()),
        Status::Held if expected(property) && expectations.is_none() => {
            Some(Failure::new(property, Some(end), "expected a violation, but the property held".into()))
        }
        Status::Unknown(why) if needs_all && !expected(property) => Some(Failure::new(property, None, why.clone())),
        _ => None,
    };
    let new = rulings.iter().filter(|ruling| !Known::accept(&scenario.known, ruling));
    let mut all: Vec<Failure> = new.filter_map(failure).collect();
    all.shared_sort_by_key(|failure| failure.event.unwrap_or(u64::MAX));
    let unmet = expectations.unwrap_or_default().iter().filter(|expectation| !expectation.is_met());
    all.extend(unmet.map(|unmet| Failure::new(EXPECTATION, Some(end), unmet.to_string())));
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::expectation::Expect;

    fn names(
        scenario: &Scenario,
        expectations: Option<&[Expectation]>,
        statuses: &[(&'static str, Status)],
    ) -> Vec<String> {
        let rulings = Vec::from_iter(statuses.iter().map(|(property, status)| Ruling::new(property, status.clone())));
        failures(scenario, expectations, &rulings, 9).into_iter().map(|failure| failure.property).collect()
    }

    #[test]
    fn a_scenario_that_expects_a_violation_is_well_with_it_and_not_without() {
        let violated = || Status::from(Breach::new("log-matching", Default::default(), "it was".into()));
        let expecting = Scenario {
            expect: Some(Expect { violates: vec!["log-matching".into()], ..Expect::default() }),
            ..Scenario::default()
        };
        let met = [Expectation { what: "violated properties = log-matching".into(), is: None }];
        let unmet = [Expectation { is: Some("none".into()), ..met[0].clone() }];
        assert!(names(&expecting, Some(&met), &[("log-matching", violated())]).is_empty());
        assert_eq!(names(&expecting, Some(&unmet), &[("log-matching", Status::Held)]), [EXPECTATION]);
        assert_eq!(names(&expecting, None, &[("log-matching", Status::Held)]), ["log-matching"]);
        assert_eq!(names(&Scenario::default(), Some(&[]), &[("log-matching", violated())]), ["log-matching"]);
    }

    #[test]
    fn a_step_rule_fails_a_scenario_unless_that_expects_only_other_violations() {
        let met = [Expectation { what: "commit of S1 = 1".into(), is: None }];
        let step = [("commit-rule", Status::from(Breach::new("commit-rule", Default::default(), "it was".into())))];
        for (violates, fails) in [(None, true), (Some("log-matching"), false), (Some("election-restriction"), true)] {
            let expect = Expect { violates: Vec::from_iter(violates.map(String::from)), ..Expect::default() };
            let scenario = Scenario { expect: Some(expect), ..Scenario::default() };
            assert_eq!(names(&scenario, Some(&met), &step).len(), usize::from(fails), "{violates:?}");
        }
    }

    #[test]
    fn what_was_not_seen_is_not_broken_and_what_cannot_be_judged_is_told() {
        let verdicts = [
            ("notes", Status::Unobserved(raftbox_check::Missing::Any("commit".into()))),
            ("linearizability", Status::Unknown("too many orders".into())),
        ];
        assert_eq!(names(&Scenario::default(), Some(&[]), &verdicts), ["linearizability"]);
        let met = [Expectation { what: "commit of S1 = 1".into(), is: None }];
        for (violates, undecided) in [(vec![], 1), (vec!["log-matching".into()], 0)] {
            let expecting = Scenario { expect: Some(Expect { violates, ..Expect::default() }), ..Scenario::default() };
            assert_eq!(names(&expecting, Some(&met), &verdicts).len(), undecided);
        }
    }
}
