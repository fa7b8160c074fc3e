//! Decides whether a run succeeded. Every command and search uses this rule, for Raft guests and for ordinary programs.
//!
//! After a run, the checkers give each property, such as `log-matching`, a [`Ruling`]. A violation ([`Breach`]) is not
//! always a failure: a scenario can demonstrate a bug on purpose, and then lists the property in `[expect]`.
//! [`failures`] compares the rulings with the scenario, and the run succeeds if it returns nothing.
//!
//! | the property is | no violation of it is expected | a violation of it is expected |
//! |---|---|---|
//! | violated | failure, unless the scenario lists it as [`Known`] | fine |
//! | held | fine | failure |
//! | undecided: the checker gave up | failure, unless another expected violation can explain it | ignored |
//! | unobserved: there was nothing to check | fine: a run with only reads loses no write | ignored |
//!
//! Each unmet [`Expectation`] is a failure too. One of them compares the violated properties with the expected ones,
//! and the others are conditions such as `commit of S1 = 3`.
//!
//! A search over many seeds groups its failures by their [`GroupKey`], and saves them in a file, its *ledger*.

mod group;
mod known;
mod pasted;

pub use group::{GroupKey, shape};
pub use known::{Acceptance, Known};

use crate::Scenario;
use crate::expectation::Expectation;
use raftbox_check::programs::{MACHINE_LIMITS, PROGRAMS};
use raftbox_check::{Breach, BreachKind, LibraryBug, Ruling, Status, is_only_shown};
use raftbox_event::Endpoint;
use raftbox_event::sorted::SharedSort as _;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A failure of a run, for reports and ledgers: a violation, an undecided property, an unmet expectation or a failed
/// test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The name of the property. In a Go or Rust test, the name of the test.
    pub property: String,
    /// The event that violated it, from 0; `None` if it is undecided.
    pub event: Option<u64>,
    /// The violation, or the reason why it is undecided. This text is only for people.
    pub what: String,
    /// The key that the failures of one group share.
    pub group: GroupKey,
    /// The details, if the failure is that a program ended with an error.
    pub exit: Option<Exit>,
    /// The bug of a library that has certainly caused it.
    pub library_bug: Option<LibraryBug>,
    /// The cause of a wrong answer, or the name of an anomaly.
    pub cause: Option<String>,
    /// The violation, if a checker has found it. A ledger does not keep it.
    pub breach: Option<Breach>,
}

/// A program that ended with an error. Ledgers store this form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exit {
    /// The name of its machine, such as `S1` or `C1`.
    pub machine: String,
    /// Whether the machine is a server, and not a client.
    pub is_server: bool,
    /// The test that failed in it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub test: Option<String>,
    /// The description of the failure, without the machine and the test.
    pub message: String,
}

impl Exit {
    /// Returns the details of a violation that is the end of a program, and `None` for any other.
    fn from_breach(breach: &Breach) -> Option<Self> {
        let BreachKind::Exit { test, message, .. } = &breach.kind else { return None };
        let machine = breach.culprit?;
        Some(Self {
            machine: machine.to_string(),
            is_server: matches!(machine, Endpoint::Node(_)),
            test: test.clone(),
            message: breach.with_caveats(message),
        })
    }
}

impl Failure {
    /// Creates a failure that has no [`Breach`], such as an unmet expectation. Its text determines its group.
    #[must_use]
    pub fn new(property: &str, event: Option<u64>, what: String) -> Self {
        let group = GroupKey::of_message(property, &what);
        let property = property.to_owned();
        Self { property, event, what, group, exit: None, library_bug: None, cause: None, breach: None }
    }

    /// Whether it is a violation. Any other failure is a property that could not be decided.
    #[must_use]
    pub fn is_violation(&self) -> bool {
        self.event.is_some()
    }

    /// Returns its property, with the cause of a wrong answer. Unlike its message, that is equal in each seed.
    #[must_use]
    pub fn title(&self) -> String {
        match &self.cause {
            Some(cause) => format!("{}: {cause}", self.property),
            None => self.property.clone(),
        }
    }

    /// Returns its name: its property, or for a program its failed test or its machine.
    #[must_use]
    pub fn name(&self) -> &str {
        match &self.exit {
            Some(Exit { machine, test, .. }) => test.as_ref().unwrap_or(machine),
            None => &self.property,
        }
    }
}

impl From<Breach> for Failure {
    fn from(breach: Breach) -> Self {
        Self {
            property: breach.property.to_string(),
            event: Some(breach.event.get()),
            what: breach.to_string(),
            group: GroupKey::of(&breach),
            exit: Exit::from_breach(&breach),
            library_bug: breach.library_bug(),
            cause: breach.cause().map(str::to_owned),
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

/// Returns the first violation among the failures of a run. A report explains this one in detail.
#[must_use]
pub fn first_breach(failures: &[Failure]) -> Option<&Breach> {
    failures.iter().find_map(|failure| failure.breach.as_ref())
}

/// The name in place of a property if a run does not meet the scenario's expectations.
pub const EXPECTATION: &str = "expectation";

/// Returns the failures of a run: those of properties by their events, then undecided properties, then unmet
/// expectations.
///
/// `expectations` has the results of the scenario's expectations. It is `None` for a replay, which checks no
/// conditions. If it is empty, the expectations do not apply to this run, so no violation counts as expected.
#[must_use]
pub fn failures(
    scenario: &Scenario,
    expectations: Option<&[Expectation]>,
    rulings: &[Ruling],
    last_event: u64,
) -> Vec<Failure> {
    let is_replay = expectations.is_none();
    let expected_violations = match expectations {
        Some([]) => &[],
        _ => scenario.expected_violations(),
    };
    let is_expected = |property: &str| expected_violations.iter().any(|expected| expected == property);

    // After a limit of the simulated machine, a run shows nothing about the expectations.
    let is_limited = rulings.iter().any(|ruling| ruling.property == MACHINE_LIMITS);

    // An expected violation can leave other properties undecided. In a run of programs, each property must still be
    // decided, unless a program is expected to fail.
    let must_decide_all =
        is_limited || expected_violations.is_empty() || (scenario.has_programs() && !is_expected(PROGRAMS));

    let mut failures = Vec::new();
    for ruling in rulings {
        if Known::accept(&scenario.known, ruling) {
            continue;
        }
        let Ruling { property, status, .. } = ruling;
        match status {
            // On its way to an expected violation, a node can break a rule for single steps, such as `commit-rule`. The
            // report mentions that violation, but it is no failure.
            Status::Violated(breach) if !is_expected(property) && !is_only_shown(property, expected_violations) => {
                failures.push(Failure::from(Breach::clone(breach)));
            }
            // In a live run, an unmet expectation reports this case.
            Status::Held if is_expected(property) && is_replay && !is_limited => {
                let what = "expected a violation, but the property held";
                failures.push(Failure::new(property, Some(last_event), what.into()));
            }
            Status::Unknown(reason) if must_decide_all && !is_expected(property) => {
                failures.push(Failure::new(property, None, reason.clone()));
            }
            _ => {}
        }
    }
    failures.shared_sort_by_key(|failure| failure.event.unwrap_or(u64::MAX));

    for expectation in expectations.unwrap_or_default() {
        if !expectation.is_met() && !is_limited {
            failures.push(Failure::new(EXPECTATION, Some(last_event), expectation.to_string()));
        }
    }
    failures
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::expectation::Expect;

    /// Returns the property of each failure, for a run whose last event has the number 9.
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
