//! Decides whether a run succeeded. Every command and search uses this rule, for guests and for programs.
//!
//! If the scenario has expectations, the run must meet them. Otherwise, no property may be violated. An unobserved
//! property is no failure: a run with only reads loses no write.

use crate::Scenario;
use crate::expectation::Expectation;
use raftbox_check::Verdict;
use raftbox_check::programs::PROGRAMS;
use raftbox_event::Micros;
use raftbox_event::sorted::SharedSort as _;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A failure of a run: a property that is violated or undecided.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Broken {
    /// The name of the property, such as `linearizability` or `programs-end-well`. In a Go or Rust test, the name of the test.
    pub property: String,
    /// The event that violated it, from 0; `None` if it is undecided.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<u64>,
    /// The violation, or the reason why it is undecided.
    pub what: String,
}

impl fmt::Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.property)?;
        if let Some(event) = self.event {
            write!(f, " by event {event}")?;
        }
        write!(f, ": {}", self.what)
    }
}

/// The name in place of a property if a run does not meet the scenario's expectations.
pub const EXPECTATION: &str = "expectation";

/// The failures of a run, the earliest first. `expectations` is `None` for a replay, which checks no facts. `end` is
/// the number of the last event.
#[must_use]
pub fn broken(
    scenario: &Scenario,
    expectations: Option<&[Expectation]>,
    verdicts: &[(&'static str, Verdict)],
    end: u64,
) -> Vec<Broken> {
    let expect = scenario.expect.as_ref().filter(|_| expectations.is_none_or(|all| !all.is_empty()));
    let expected = |property: &str| expect.is_some_and(|expect| expect.violates.iter().any(|one| one == property));
    // Programs that print a history without any result have shown nothing, whatever the scenario expects.
    let needs_all = expect.is_none() || scenario.has_programs() && !expected(PROGRAMS);
    let verdict = |(property, verdict): &(&'static str, Verdict)| {
        let (event, what) = match verdict {
            Verdict::Violated { event, what, .. } if !expected(property) => (Some(*event), what.clone()),
            Verdict::Pass if expected(property) && expectations.is_none() => {
                (Some(end), "expected a violation, but the property held".to_owned())
            }
            Verdict::Unknown { why } if needs_all && !expected(property) => (None, why.clone()),
            _ => return None,
        };
        Some(Broken { property: (*property).to_owned(), event, what })
    };
    let mut all: Vec<Broken> = verdicts.iter().filter_map(verdict).collect();
    all.shared_sort_by_key(|broken| broken.event.unwrap_or(Micros::MAX));
    let unmet = expectations.unwrap_or_default().iter().filter(|expectation| !expectation.is_met());
    all.extend(unmet.map(|unmet| Broken {
        property: EXPECTATION.to_owned(),
        event: Some(end),
        what: unmet.to_string(),
    }));
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::expectation::Expect;

    fn names(
        scenario: &Scenario,
        expectations: Option<&[Expectation]>,
        verdicts: &[(&'static str, Verdict)],
    ) -> Vec<String> {
        broken(scenario, expectations, verdicts, 9).into_iter().map(|broken| broken.property).collect()
    }

    #[test]
    fn a_scenario_that_expects_a_violation_is_well_with_it_and_not_without() {
        let violated = || Verdict::Violated { event: 5, at: 1, what: "it was".into() };
        let expecting = Scenario {
            expect: Some(Expect { violates: vec!["log-matching".into()], ..Expect::default() }),
            ..Scenario::default()
        };
        let met = [Expectation { what: "violated properties = log-matching".into(), is: None }];
        let unmet = [Expectation { is: Some("none".into()), ..met[0].clone() }];
        assert!(names(&expecting, Some(&met), &[("log-matching", violated())]).is_empty());
        assert_eq!(names(&expecting, Some(&unmet), &[("log-matching", Verdict::Pass)]), [EXPECTATION]);
        assert_eq!(names(&expecting, None, &[("log-matching", Verdict::Pass)]), ["log-matching"]);
        assert_eq!(names(&Scenario::default(), Some(&[]), &[("log-matching", violated())]), ["log-matching"]);
    }

    #[test]
    fn what_was_not_seen_is_not_broken_and_what_cannot_be_judged_is_told() {
        let verdicts = [
            ("notes", Verdict::Unobserved { missing: "a commit".into() }),
            ("linearizability", Verdict::Unknown { why: "too many orders".into() }),
        ];
        assert_eq!(names(&Scenario::default(), Some(&[]), &verdicts), ["linearizability"]);
    }
}
