//! Groups the failures of a hunt, because one bug fails many seeds in nearly the same way.
//!
//! A *hunt* runs many seeds of a scenario. Two failures are in one group if they have the same [`GroupKey`]. Among
//! *guests*, the Rafts that are written for raftbox, only the first failure of a run counts, because later ones may
//! follow from it:
//!
//! ```text
//! seed 1   liveness at event 900, then log-matching
//! seed 2   liveness at event 700
//! seed 3   log-matching at event 300
//!
//! group          seeds   shortest run   later failures
//! log-matching   1       seed 3
//! liveness       2       seed 2         log-matching in 1 seed
//! ```
//!
//! In unit tests and ordinary servers (*programs*), a later failure can be independent of the first, so it can count
//! too. A known bug of a Raft library must not hide the user's own, so the failure after it counts as the first one.

use raftbox_check::programs::{ELECTION_SAFETY, PROGRAMS};
use raftbox_check::{is_about_answers, is_step_rule};
use raftbox_scenario::Scenario;
use raftbox_scenario::judgement::{Failure, GroupKey};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A group of similar failures.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailureGroup {
    /// The seed that fails after the fewest events. It is the easiest one to understand.
    pub seed: u64,
    /// The first failure of that seed.
    pub first: Failure,
    /// The number of seeds in this group.
    pub seeds: u64,
    /// The other properties that failed later in these runs, each with its number of seeds.
    pub later: BTreeMap<String, u64>,
}

/// The kind of thing that a search runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Tested {
    /// A cluster of Raft nodes that are written for raftbox.
    #[default]
    Guests,
    /// A cluster of ordinary servers.
    Programs,
    /// A test in Go or Rust, or a WASI command.
    Test,
}

impl Tested {
    /// Returns the kind of a cluster.
    #[must_use]
    pub fn of(scenario: &Scenario) -> Self {
        if scenario.has_programs() { Self::Programs } else { Self::Guests }
    }

    /// Describes a failure. A test has no events with numbers.
    #[must_use]
    pub fn describe(self, failure: &Failure) -> String {
        if self == Self::Test { format!("{}: {}", failure.property, failure.what) } else { failure.to_string() }
    }

    /// Returns the failures of one run that count as groups, each group once. It omits those that may follow from the
    /// first failure. Known bugs of a library come last.
    pub(crate) fn with_own_groups(self, failures: &[Failure]) -> impl Iterator<Item = &Failure> {
        let (library_bugs, rest) = split_off_library_bugs(failures);
        let others = rest.iter().enumerate().filter(move |(index, one)| *index == 0 || !self.may_follow(&rest[0], one));

        let mut seen = BTreeSet::new();
        others.map(|(_, one)| one).chain(library_bugs).filter(move |one| seen.insert(&one.group))
    }

    /// Returns those `failures` of a run that are listed as later failures under `failure`.
    fn consequences<'a>(self, failure: &Failure, failures: &'a [Failure]) -> Vec<&'a Failure> {
        let (library_bugs, rest) = split_off_library_bugs(failures);
        match rest.split_first() {
            Some((first, others)) if first == failure => {
                others.iter().filter(|one| self.may_follow(first, one)).collect()
            }
            _ => library_bugs.iter().filter(|one| one.group == failure.group).collect(),
        }
    }

    /// Whether a failure may follow from the first one of its run.
    fn may_follow(self, first: &Failure, failure: &Failure) -> bool {
        let is_of_server = |one: &Failure| one.exit.as_ref().is_some_and(|exit| exit.is_server);
        let is_wrong_answer =
            failure.event.is_some() && (is_about_answers(&failure.property) || failure.property == ELECTION_SAFETY);
        match self {
            Self::Guests => true,
            // A stale read, which a server may even document, cannot cause a broken rule of Raft. So that is a separate
            // group.
            Self::Programs if is_about_answers(&first.property) && is_step_rule(&failure.property) => false,
            // Clients get no answers from a server that has ended, but wrong answers have their own cause.
            Self::Programs if is_of_server(first) => !is_of_server(failure) && !is_wrong_answer,
            Self::Programs => failure.property != PROGRAMS && !is_wrong_answer,
            Self::Test => false,
        }
    }
}

/// Splits the failures of a run before the first one that no library's bug explains.
fn split_off_library_bugs(failures: &[Failure]) -> (&[Failure], &[Failure]) {
    failures.split_at(failures.iter().take_while(|failure| failure.library_bug.is_some()).count())
}

/// The groups of all failures so far.
#[derive(Clone, Debug, Default)]
pub struct FailureGroups {
    by_key: BTreeMap<GroupKey, FailureGroup>,
    tested: Tested,
}

impl FailureGroups {
    pub(crate) fn of(tested: Tested) -> Self {
        Self { tested, ..Self::default() }
    }

    /// Adds the failures of a seed, the first one first. Returns whether one of their groups is new.
    pub(crate) fn insert(&mut self, seed: u64, failures: &[Failure]) -> bool {
        let mut is_new = false;
        for failure in self.tested.with_own_groups(failures) {
            let new = || FailureGroup { seed, first: failure.clone(), seeds: 0, later: BTreeMap::new() };
            let group = self.by_key.entry(failure.group.clone()).or_insert_with(new);
            group.seeds += 1;
            is_new |= group.seeds == 1;

            if length_and_seed(seed, failure) < length_and_seed(group.seed, &group.first) {
                group.seed = seed;
                group.first = failure.clone();
            }

            let names = self.tested.consequences(failure, failures).into_iter().map(Failure::name);
            for name in names.filter(|name| *name != failure.property).collect::<BTreeSet<_>>() {
                *group.later.entry(name.to_owned()).or_default() += 1;
            }
        }
        is_new
    }

    /// Returns all groups. Those with the shortest runs come first.
    pub(crate) fn shortest_first(&self) -> Vec<&FailureGroup> {
        let mut groups: Vec<&FailureGroup> = self.by_key.values().collect();
        groups.sort_by_key(|group| length_and_seed(group.seed, &group.first));
        groups
    }
}

/// Returns the length of a run up to its failure, and the seed, which decides between equal lengths. An undecided
/// property counts as the longest run.
fn length_and_seed(seed: u64, first: &Failure) -> (u64, u64) {
    (first.event.unwrap_or(u64::MAX), seed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compat::ledgers::failure_from_text;
    use crate::hunt::ledger::StoredFailure;

    fn broken(property: &str, event: u64, what: &str) -> Failure {
        failure_from_text(StoredFailure { property: property.into(), event: Some(event), what: what.into() })
    }

    #[test]
    fn the_shortest_run_of_each_group_is_known() {
        let mut groups = FailureGroups::default();
        let late = broken("liveness", 900, "S1 does not answer");
        let may_follow = broken("log-matching", 950, "S1 differs from S2");
        assert!(groups.insert(1, &[late, may_follow]), "it is the first one");
        assert!(!groups.insert(2, &[broken("liveness", 700, "S3 does not answer")]));
        assert!(groups.insert(3, &[broken("log-matching", 300, "S2 differs from S3")]));
        assert!(!groups.insert(4, &[]), "nothing failed");
        let all: Vec<(u64, &str, u64)> = groups
            .shortest_first()
            .iter()
            .map(|group| (group.seed, group.first.property.as_str(), group.seeds))
            .collect();
        assert_eq!(all, [(3, "log-matching", 1), (2, "liveness", 2)]);
        assert_eq!(groups.shortest_first()[1].later, BTreeMap::from([("log-matching".to_owned(), 1)]));
    }

    #[test]
    fn failures_of_programs_are_grouped_by_what_went_wrong() {
        let ends =
            |machine: &str, event, why: &str| broken(PROGRAMS, event, &format!("{machine} ends with exit code {why}"));
        // `S1` to `S3` are servers, and `C1` is a client. The two panics differ in their source line, so they are two
        // groups. So are the exit codes 3 and 4, and the two tests of seed 6.
        let (one, other) = ("2: panic: index 3; at a.go:5", "2: panic: index 4; at a.go:9");
        let mut groups = FailureGroups::of(Tested::Programs);
        assert!(groups.insert(1, &[ends("S1", 1, one), ends("S2", 2, one), ends("C1", 3, "1")]));
        assert!(!groups.insert(2, &[ends("S3", 1, &one.replace('3', "7"))]), "another machine, and another number");
        assert!(groups.insert(
            3,
            &[ends("S2", 1, one), ends("S2", 4, other), broken(raftbox_check::LINEARIZABILITY, 5, "stale")]
        ));
        assert!(groups.insert(4, &[ends("S1", 6, "3")]) && groups.insert(5, &[ends("S1", 7, "4")]));
        let test = |name: &str| broken(PROGRAMS, 8, &format!("C1 fails {name}: it failed"));
        assert!(groups.insert(6, &[test("Test2A"), test("Test2B")]));
        let seeds: Vec<u64> = groups.shortest_first().iter().map(|group| group.seeds).collect();
        assert_eq!((seeds, &groups.shortest_first()[0].later), (vec![3, 1, 1, 1, 1, 1, 1], &[("C1".into(), 1)].into()));
    }
}
