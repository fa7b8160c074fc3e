//! Groups the failures of a hunt by their cause, because one bug fails many seeds in nearly the same way.
//!
//! Two failures have the same cause if they violate the same property, and their descriptions differ only in numbers and
//! nodes. The machine never matters. Among Raft guests only the first failure of a run counts, because later ones may follow from it.
//! Tests and servers also fail by themselves, so each of their failures counts.

use super::Broken;
use raftbox_check::LINEARIZABILITY;
use raftbox_check::programs::{ELECTION_SAFETY, PROGRAMS, WITH_POSIX, parts};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A cause of failures.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cause {
    /// The seed that fails after the fewest events. It is the easiest one to understand.
    pub seed: u64,
    /// The first failure of that seed.
    pub first: Broken,
    /// The number of seeds with this cause.
    pub seeds: u64,
    /// The other properties that failed later in these runs, each with its number of seeds.
    pub later: BTreeMap<String, u64>,
}

/// The kind of thing that a search runs.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Tested {
    #[default]
    Guests,
    Programs,
    Test,
}

impl Tested {
    /// Describes a failure. A test has no events with numbers.
    #[must_use]
    pub fn describe(self, failure: &Broken) -> String {
        if self == Self::Test { format!("{}: {}", failure.property, failure.what) } else { failure.to_string() }
    }

    /// Whether a failure may follow from the first one of its run.
    fn follows(self, first: &Broken, failure: &Broken) -> bool {
        let is_of_server = |one: &Broken| one.property == PROGRAMS && one.what.starts_with('S');
        let is_wrong_answer =
            failure.event.is_some() && [LINEARIZABILITY, ELECTION_SAFETY].contains(&&*failure.property);
        match self {
            Self::Guests => true,
            // Clients get no answers from a server that has ended, but wrong answers have their own cause.
            Self::Programs if is_of_server(first) => !is_of_server(failure) && !is_wrong_answer,
            Self::Programs => failure.property != PROGRAMS && !is_wrong_answer,
            Self::Test => false,
        }
    }
}

/// Returns a text that all failures with the same cause share.
#[doc(hidden)]
#[must_use]
pub fn key(property: &str, what: &str) -> String {
    let what = what.strip_suffix(WITH_POSIX).unwrap_or(what);
    // The operations around a wrong answer differ in each run, so only its kind counts.
    let answer = what.split_once(", but no order").filter(|_| property == LINEARIZABILITY);
    let what = answer.map_or(what, |(answer, _)| answer.split_once(" of ").map_or(answer, |(kind, _)| kind));
    let (_, test, what) = if property == PROGRAMS { parts(what) } else { ("", None, what) };
    format!("{property} {} {}", test.unwrap_or_default(), shape(what))
}

/// The causes of all failures so far.
#[derive(Clone, Debug, Default)]
pub struct Causes(BTreeMap<String, Cause>, Tested);

impl Causes {
    pub(crate) fn of(tested: Tested) -> Self {
        Self(BTreeMap::new(), tested)
    }

    /// Adds the failures of a seed, the first one first. Returns whether one of their causes is new.
    pub fn add(&mut self, seed: u64, broken: &[Broken]) -> bool {
        let Some((first, others)) = broken.split_first() else { return false };
        let (later, own): (Vec<_>, Vec<_>) = others.iter().partition(|other| self.1.follows(first, other));
        let (mut seen, mut is_new) = (BTreeSet::new(), false);
        for failure in std::iter::once(first).chain(own) {
            let key = key(&failure.property, &failure.what);
            if !seen.insert(key.clone()) {
                continue;
            }
            let new = || Cause { seed, first: failure.clone(), seeds: 0, later: BTreeMap::new() };
            let cause = self.0.entry(key).or_insert_with(new);
            cause.seeds += 1;
            is_new |= cause.seeds == 1;
            if length(seed, failure) < length(cause.seed, &cause.first) {
                (cause.seed, cause.first) = (seed, failure.clone());
            }
            let names = later.iter().filter(|_| failure == first).map(|later| name(later));
            for name in names.filter(|name| *name != first.property).collect::<BTreeSet<_>>() {
                *cause.later.entry(name.to_owned()).or_default() += 1;
            }
        }
        is_new
    }

    /// Returns all causes. Those with the shortest runs come first.
    #[must_use]
    pub fn sorted(&self) -> Vec<&Cause> {
        let mut causes: Vec<&Cause> = self.0.values().collect();
        causes.sort_by_key(|cause| length(cause.seed, &cause.first));
        causes
    }
}

/// Returns the name of a failure: its property, or for a program its failed test or its machine.
#[doc(hidden)]
#[must_use]
pub fn name(failure: &Broken) -> &str {
    let (machine, test, _) = parts(&failure.what);
    if failure.property == PROGRAMS { test.unwrap_or(machine) } else { &failure.property }
}

/// Returns the length of a run up to its failure, and the seed, which decides between equal lengths. An undecided property
/// counts as the longest run.
fn length(seed: u64, first: &Broken) -> (u64, u64) {
    (first.event.unwrap_or(u64::MAX), seed)
}

/// Returns a description without its numbers and nodes. `S1, S2 and S4` and `S3` have the same shape. A place in a source
/// file, such as `queue_test.go:51:`, stays, and so does an exit code.
fn shape(what: &str) -> String {
    let mut shape: Vec<String> = Vec::new();
    for word in what.split_whitespace() {
        let is_code = matches!(shape.as_slice(), [.., exit, code] if exit == "exit" && code == "code");
        let word = if is_place(word) || is_code { word.to_owned() } else { without_numbers(word) };
        // An item of a list takes the place of the item before it.
        let is_item = word.starts_with('#');
        match shape.as_slice() {
            [.., before, and] if is_item && and == "and" && before.starts_with('#') => {
                shape.truncate(shape.len() - 2);
            }
            [.., before] if is_item && before == "#," => drop(shape.pop()),
            _ => {}
        }
        shape.push(word);
    }
    shape.join(" ")
}

/// Whether a word is a place in a source file.
fn is_place(word: &str) -> bool {
    let mut parts = word.split(':');
    let is_file = parts.next().is_some_and(|file| {
        file.rsplit_once('.').is_some_and(|(_, kind)| kind.starts_with(|c: char| c.is_ascii_alphabetic()))
    });
    is_file && parts.next().is_some_and(|line| !line.is_empty() && line.bytes().all(|byte| byte.is_ascii_digit()))
}

/// Replaces each name or number that contains a digit, such as `S3`, `91@1` or `20.000`.
fn without_numbers(word: &str) -> String {
    let is_part = |c: char| c.is_alphanumeric() || "@._-".contains(c);
    let (mut short, mut rest) = (String::new(), word);
    while let Some(start) = rest.find(is_part) {
        let (before, from) = rest.split_at(start);
        let (part, after) = from.split_at(from.find(|c| !is_part(c)).unwrap_or(from.len()));
        let end = part.trim_end_matches('.');
        short += before;
        short += if end.contains(|c: char| c.is_ascii_digit()) { "#" } else { end };
        short += &part[end.len()..];
        rest = after;
    }
    short + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    fn broken(property: &str, event: u64, what: &str) -> Broken {
        Broken { property: property.into(), event: Some(event), what: what.into() }
    }

    #[test]
    fn only_numbers_and_nodes_do_not_matter() {
        let same = [
            ["S2 led term 6 with votes from S2 and S4 (5.2)", "S1 led term 13 with votes from S1, S3 and S5 (5.2)"],
            ["20.000 s after S1, S2, S4 were healed, 0 of 9 reads", "3.000 s after S5 were healed, 2 of 12 reads"],
            ["recovered 22@1, without 91@1.", "recovered 18@12, without 9@1."],
        ];
        for [one, other] in same {
            assert_eq!(shape(one), shape(other));
        }
        let different = [
            ["no leader was elected", "S2 was elected"],
            ["pop_test.go:51: it is empty", "pop_test.go:60: it is empty"],
            ["the assertion \"a\" of S1 does not hold", "the assertion \"b\" of S1 does not hold"],
        ];
        for [one, other] in different {
            assert_ne!(shape(one), shape(other));
        }
        assert_eq!(shape("S2 and S4 lost 3 of 9 entries."), "# lost # of # entries.");
    }

    #[test]
    fn the_shortest_run_of_each_cause_is_known() {
        let mut causes = Causes::default();
        let late = broken("liveness", 900, "S1 does not answer");
        let follows = broken("log-matching", 950, "S1 differs from S2");
        assert!(causes.add(1, &[late, follows]), "it is the first one");
        assert!(!causes.add(2, &[broken("liveness", 700, "S3 does not answer")]));
        assert!(causes.add(3, &[broken("log-matching", 300, "S2 differs from S3")]));
        assert!(!causes.add(4, &[]), "nothing failed");
        let all: Vec<(u64, &str, u64)> =
            causes.sorted().iter().map(|cause| (cause.seed, cause.first.property.as_str(), cause.seeds)).collect();
        assert_eq!(all, [(3, "log-matching", 1), (2, "liveness", 2)]);
        assert_eq!(causes.sorted()[1].later, BTreeMap::from([("log-matching".to_owned(), 1)]));
    }

    #[test]
    fn failures_of_programs_are_grouped_by_what_went_wrong() {
        let ends =
            |machine: &str, event, why: &str| broken(PROGRAMS, event, &format!("{machine} ends with exit code {why}"));
        let (one, other) = ("2: panic: index 3; at a.go:5", "2: panic: index 4; at a.go:9");
        let mut causes = Causes::of(Tested::Programs);
        assert!(causes.add(1, &[ends("S1", 1, one), ends("S2", 2, one), ends("C1", 3, "1")]));
        assert!(!causes.add(2, &[ends("S3", 1, &one.replace('3', "7"))]), "another machine, and another number");
        assert!(causes.add(3, &[ends("S2", 1, one), ends("S2", 4, other), broken(LINEARIZABILITY, 5, "stale")]));
        assert!(causes.add(4, &[ends("S1", 6, "3")]) && causes.add(5, &[ends("S1", 7, "4")]));
        let test = |name: &str| broken(PROGRAMS, 8, &format!("C1 fails {name}: it failed"));
        assert!(causes.add(6, &[test("Test2A"), test("Test2B")]));
        let seeds: Vec<u64> = causes.sorted().iter().map(|cause| cause.seeds).collect();
        assert_eq!((seeds, &causes.sorted()[0].later), (vec![3, 1, 1, 1, 1, 1, 1], &[("C1".into(), 1)].into()));
    }
}
