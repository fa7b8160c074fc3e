//! The seeds that stand for a search: those to save, to explain and to shrink.

use super::Summary;
use crate::hunt::DETERMINISM;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The most causes of a search that get an account. Each needs a run.
const EXPLAINED_MAX: usize = 3;

/// Returns the seed whose files a search writes: the first one that failed, or its only one.
#[must_use]
pub fn to_save(summary: &Summary) -> Option<u64> {
    let Range { start, end } = summary.about.seeds;
    summary.first().or((end - start == 1 && summary.stopped.is_none()).then_some(start))
}

/// Returns the seeds that get an account: a failing one that the user has `asked` about, and the shortest runs of the first causes.
#[must_use]
pub fn to_explain(summary: &Summary, asked: Option<u64>) -> Vec<u64> {
    let causes = summary.by_cause();
    // That seed stands for its cause, if there is no other.
    let shortest = causes.iter().filter(|_| asked.is_none() || causes.len() > 1).map(|cause| cause.seed);
    // One seed can be the shortest run of several causes.
    let mut seen = BTreeSet::from_iter(asked);
    asked.into_iter().chain(shortest.filter(|seed| seen.insert(*seed)).take(EXPLAINED_MAX)).collect()
}

/// Returns the failing walk that is shrunk without being asked for, with its property: the shortest one of the first cause. One bug
/// breaks many properties, so more would repeat it.
pub fn of_walks(summary: &Summary) -> impl Iterator<Item = (u64, &str)> {
    let causes = summary.by_cause().into_iter().map(|cause| (cause.seed, &cause.first));
    let violations = causes.filter(|(_, first)| first.event.is_some() && first.property != DETERMINISM);
    violations.map(|(seed, first)| (seed, &*first.property)).take(1)
}

/// Returns the first seed that violates each property, with that property. Programs fail in many ways with one property, so each of
/// their causes counts.
#[must_use]
pub fn to_shrink(summary: &Summary) -> Vec<(u64, &str)> {
    let mut firsts = BTreeMap::new();
    // Later violations of a run may follow from its first one.
    for (seed, first) in summary.failures.iter().map(|(seed, failures)| (*seed, &failures[0])) {
        let cause = first.exit.is_some().then_some(&first.cause);
        if first.event.is_some() && first.property != DETERMINISM {
            firsts.entry((&first.property, cause)).or_insert((seed, &*first.property));
        }
    }
    firsts.into_values().collect()
}
