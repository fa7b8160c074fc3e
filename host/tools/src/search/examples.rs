//! Chooses the seeds of a search that get saved, explained and shrunk.

use super::Summary;
use crate::hunt::DETERMINISM;
use crate::hunt::causes::{Cause, Tested};
use raftbox_check::{Breach, is_step_rule};
use raftbox_scenario::Scenario;
use raftbox_scenario::judgement::Failure;
use std::collections::BTreeMap;
use std::ops::Range;

/// The most causes of a search that get an account. Each needs a run.
const EXPLAINED_MAX: usize = 5;
/// A failing walk is shrunk automatically only up to this number of events, because shrinking runs it hundreds of times.
const SHRUNK_EVENTS_MAX: u64 = 1_000_000;

/// Returns the seed whose files a search writes: the first one that failed, or its only one.
#[must_use]
pub fn to_save(summary: &Summary) -> Option<u64> {
    let Range { start, end } = summary.about.seeds;
    summary.first().or((end - start == 1 && summary.stopped.is_none()).then_some(start))
}

/// Returns the violations that get an account, each with its seed: that of a failing seed which the user has `asked` about, and those
/// of the first other causes in their shortest runs.
#[must_use]
pub fn to_explain(summary: &Summary, asked: Option<u64>) -> Vec<(u64, &Breach)> {
    let asked =
        asked.and_then(|seed| Some((seed, summary.failures.get(&seed)?.iter().find(|one| one.breach.is_some())?)));
    let shortest = summary.by_cause().into_iter().map(|cause| (cause.seed, &cause.first));
    let others = shortest.filter(|(_, first)| asked.is_none_or(|(_, asked)| asked.cause != first.cause));
    let all = asked.into_iter().chain(others).filter_map(|(seed, failure)| Some((seed, failure.breach.as_ref()?)));
    all.take(EXPLAINED_MAX).collect()
}

/// Returns the violations of one run that get an account: the first one of each cause.
pub fn of_run<'a>(scenario: &Scenario, failures: &'a [Failure]) -> impl Iterator<Item = &'a Breach> + use<'a> {
    let failures = &failures[failures.iter().take_while(|one| one.breach.is_none()).count()..];
    Tested::of(scenario).with_own_causes(failures).filter_map(|failure| failure.breach.as_ref()).take(EXPLAINED_MAX)
}

/// Returns the failing walk that is shrunk without being asked for, with its property: the best example of the first cause. One bug
/// breaks many properties, so more would repeat it.
#[must_use]
pub fn of_walks<'a>(scenario: &Scenario, summary: &'a Summary) -> Option<(u64, &'a str)> {
    if !scenario.faults.walk {
        return None;
    }
    let mut causes = summary.by_cause().into_iter();
    let cause = causes.find(|cause| cause.first.event.is_some() && cause.first.property != DETERMINISM)?;

    let mut examples = earliest_harm(summary, cause).into_iter().chain([(cause.first.event?, cause.seed)]);
    let (_, seed) = examples.find(|(events, _)| *events <= SHRUNK_EVENTS_MAX)?;
    Some((seed, &*cause.first.property))
}

/// If a cause is a wrong step, this returns the event and the seed of the earliest harm that has followed it in any run.
///
/// The shortest run often breaks the rule where nothing can go wrong, so it does not show why the rule exists.
fn earliest_harm(summary: &Summary, cause: &Cause) -> Option<(u64, u64)> {
    if !is_step_rule(&cause.first.property) {
        return None;
    }
    let runs = summary.failures.iter().filter(|(_, failures)| failures[0].cause == cause.first.cause);
    let harms = runs.flat_map(|(seed, failures)| {
        let harms = failures.iter().filter(|failure| !is_step_rule(&failure.property));
        harms.filter_map(|harm| Some((harm.event?, *seed)))
    });
    harms.min()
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
