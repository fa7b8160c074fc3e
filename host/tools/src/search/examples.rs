//! Chooses the seeds of a finished search that `raftbox` saves, explains and shrinks.
//!
//! Each of these needs more runs, and one bug fails many seeds. So a few examples stand for all failures with the same
//! *group*. The terms:
//!
//! - An *account* explains a violation by the events that led to it. It needs the checker's record, the [`Breach`].
//! - A *walk* is a run of random large steps, such as "S2 wins an election".
//! - A *wrong step* breaks a rule of Raft, such as a second vote in one term. Its *harm* is a later violation of a
//!   guarantee, such as two leaders in that term.

use super::Summary;
use crate::hunt::DETERMINISM;
use crate::hunt::groups::{FailureGroup, Tested};
use raftbox_check::{Breach, is_step_rule};
use raftbox_scenario::Scenario;
use raftbox_scenario::judgement::Failure;
use std::collections::BTreeMap;

/// The most groups of a search that get an account. Each needs a run.
const EXPLAINED_MAX: usize = 5;
/// A failing walk is shrunk automatically only up to this number of events, because shrinking runs it hundreds of
/// times.
const SHRUNK_EVENTS_MAX: u64 = 1_000_000;

/// Returns the seed whose files a search writes: the first one that failed, or its only one.
#[must_use]
pub fn to_save(summary: &Summary) -> Option<u64> {
    let seeds = &summary.about.seeds;
    let ran_single_seed = seeds.end - seeds.start == 1 && summary.stopped.is_none();
    match summary.first() {
        None if ran_single_seed => Some(seeds.start),
        first_failed => first_failed,
    }
}

/// Returns the violations that get an account, each with its seed.
///
/// The seed that the user has asked about comes first, if it failed. The shortest runs of the other groups follow.
#[must_use]
pub fn to_explain(summary: &Summary, requested_seed: Option<u64>) -> Vec<(u64, &Breach)> {
    let mut examples = Vec::new();
    let mut requested_group = None;
    if let Some(seed) = requested_seed
        && let Some(failures) = summary.failed.get(&seed)
        && let Some(failure) = failures.iter().find(|failure| failure.breach.is_some())
        && let Some(breach) = &failure.breach
    {
        examples.push((seed, breach));
        requested_group = Some(&failure.group);
    }

    for FailureGroup { seed, first: failure, .. } in summary.groups_by_frequency() {
        if requested_group != Some(&failure.group)
            && let Some(breach) = &failure.breach
        {
            examples.push((*seed, breach));
        }
    }
    examples.truncate(EXPLAINED_MAX);
    examples
}

/// Returns the violations of one run that get an account: the first one of each group.
pub fn to_explain_in_run<'a>(
    scenario: &Scenario,
    failures: &'a [Failure],
) -> impl Iterator<Item = &'a Breach> + use<'a> {
    // Later failures can count as consequences of the first one, so begin with one that can get an account.
    let first_explainable = failures.iter().take_while(|failure| failure.breach.is_none()).count();
    let independent_failures = Tested::of(scenario).with_own_groups(&failures[first_explainable..]);
    independent_failures.filter_map(|failure| failure.breach.as_ref()).take(EXPLAINED_MAX)
}

/// Whether the shrinker can look for a failure. It must be a violation, and a single run must show it.
fn is_shrinkable(failure: &Failure) -> bool {
    failure.event.is_some() && failure.property != DETERMINISM
}

/// Returns the seed and the property of the failing walk that is shrunk without being asked for.
///
/// That is the best example of the first group. One bug breaks many properties, so more examples would repeat it.
#[must_use]
pub fn walk_to_shrink<'a>(scenario: &Scenario, summary: &'a Summary) -> Option<(u64, &'a str)> {
    if !scenario.faults.walk {
        return None;
    }
    let group = summary.groups_by_frequency().into_iter().find(|group| is_shrinkable(&group.first))?;

    let shortest_run = Example { event: group.first.event?, seed: group.seed };
    let mut best_first = earliest_harm(summary, group).into_iter().chain([shortest_run]);
    let example = best_first.find(|example| example.event <= SHRUNK_EVENTS_MAX)?;
    Some((example.seed, &*group.first.property))
}

/// A seed with the event at which it fails. Shorter runs sort first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Example {
    event: u64,
    seed: u64,
}

/// If a group is a wrong step, this returns the earliest harm that has followed it in any run.
///
/// The shortest run often breaks the rule where nothing can go wrong, so it does not show why the rule exists.
fn earliest_harm(summary: &Summary, group: &FailureGroup) -> Option<Example> {
    if !is_step_rule(&group.first.property) {
        return None;
    }

    let runs_with_group = summary.failed.iter().filter(|(_, failures)| failures[0].group == group.first.group);
    let mut harms = Vec::new();
    for (&seed, failures) in runs_with_group {
        for failure in failures {
            if !is_step_rule(&failure.property)
                && let Some(event) = failure.event
            {
                harms.push(Example { event, seed });
            }
        }
    }
    harms.into_iter().min()
}

/// Returns the first seed that violates each property, with that property.
#[must_use]
pub fn to_shrink(summary: &Summary) -> Vec<(u64, &str)> {
    let mut first_seeds = BTreeMap::new();
    for (&seed, failures) in &summary.failed {
        // Later violations of a run may follow from its first one.
        let failure = &failures[0];
        if !is_shrinkable(failure) {
            continue;
        }

        // All bad exits of programs violate one property, so each of their groups counts separately.
        let exit_group = if failure.exit.is_some() { Some(&failure.group) } else { None };
        first_seeds.entry((&failure.property, exit_group)).or_insert((seed, &*failure.property));
    }
    first_seeds.into_values().collect()
}
