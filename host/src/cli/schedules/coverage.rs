//! The call sites and orders that the seeds of a command have covered.

use raftbox_programs::interrupt::Covered;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Mutex;

/// The fewest seeds without anything new after which the search counts as saturated.
const QUIET_MIN: usize = 50;

/// The lowest seed that covers each item, and all seeds. Threads can add to it in any order.
#[derive(Default)]
pub(in crate::cli) struct Coverage(Mutex<(BTreeMap<Covered, u64>, Vec<u64>)>);

#[derive(Debug, Serialize)]
pub(in crate::cli) struct Summary {
    sites: usize,
    interrupted: usize,
    orders: usize,
    last_new_seed: u64,
    /// Whether the later half of the seeds has covered nothing new.
    saturated: bool,
}

impl Coverage {
    pub(in crate::cli) fn add(&self, seed: u64, covered: &BTreeSet<Covered>) {
        let (firsts, seeds) = &mut *self.0.lock().expect("no thread fails with it");
        seeds.push(seed);
        for item in covered {
            firsts.entry(*item).and_modify(|first| *first = seed.min(*first)).or_insert(seed);
        }
    }

    /// Returns `None` if no two goroutines have met.
    pub(in crate::cli) fn summary(&self) -> Option<Summary> {
        let (firsts, seeds) = &*self.0.lock().expect("no thread fails with it");
        let count = |is: fn(&&Covered) -> bool| firsts.keys().filter(is).count();
        let last_new_seed = *firsts.values().max()?;
        Some(Summary {
            sites: count(|item| matches!(item, Covered::Reached(_))),
            interrupted: count(|item| matches!(item, Covered::Interrupted(_))),
            orders: count(|item| matches!(item, Covered::Order(..))),
            last_new_seed,
            saturated: seeds.iter().filter(|seed| **seed > last_new_seed).count() >= QUIET_MIN.max(seeds.len() / 2),
        })
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { sites, interrupted, orders, last_new_seed, saturated } = self;
        let plural = if *orders == 1 { "" } else { "s" };
        write!(f, "covered: {interrupted} of {sites} call sites interrupted, {orders} order{plural}; ")?;
        match saturated {
            true => write!(f, "nothing new after seed {last_new_seed}"),
            false => write!(f, "more seeds may cover more"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_is_saturated_when_its_later_half_covers_nothing_new() {
        let summary = |last_new: u64| {
            let coverage = Coverage::default();
            (0..200).rev().for_each(|seed| {
                coverage.add(seed, &[Covered::Reached(1), Covered::Order(seed.min(last_new), 0)].into());
            });
            coverage.summary().unwrap().to_string()
        };
        assert_eq!(summary(9), "covered: 0 of 1 call sites interrupted, 10 orders; nothing new after seed 9");
        assert!(summary(120).ends_with("more seeds may cover more"));
        assert!(Coverage::default().summary().is_none());
    }
}
