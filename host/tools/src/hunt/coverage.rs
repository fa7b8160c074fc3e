//! Sums up what the seeds of a test have covered, to tell the user whether further seeds are likely to find anything.
//!
//! Each seed of a Go test interrupts its goroutines at other calls. It reports the items that it has [`Covered`]: the
//! call sites that it has reached or interrupted, and the orders in which two goroutines have used one object. The
//! search is *saturated* if the later half of its seeds has added no item.

pub use raftbox_event::covered::Covered;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The fewest seeds without anything new after which the search counts as saturated.
const LATER_SEEDS_MIN: usize = 50;

/// The items that some seeds have covered.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// The lowest seed that covers each item.
    first_seeds: BTreeMap<Covered, u64>,
    /// All seeds, also those without any item.
    seeds: BTreeSet<u64>,
}

/// The numbers of a coverage.
#[derive(Debug, Serialize)]
pub struct Summary {
    /// The number of call sites that were reached.
    sites: usize,
    /// The number of call sites at which a goroutine was interrupted.
    interrupted: usize,
    /// The number of different orders in which two goroutines used one object.
    orders: usize,
    /// The highest seed that covered something new.
    last_new_seed: u64,
    /// Whether the later half of the seeds has covered nothing new.
    saturated: bool,
}

impl Coverage {
    /// Returns the coverage of one seed.
    pub fn of(seed: u64, covered: impl IntoIterator<Item = Covered>) -> Self {
        Self { first_seeds: covered.into_iter().map(|item| (item, seed)).collect(), seeds: [seed].into() }
    }

    /// Adds other seeds, in any order.
    pub fn merge(&mut self, other: &Self) {
        self.seeds.extend(&other.seeds);
        for (item, seed) in &other.first_seeds {
            self.first_seeds.entry(*item).and_modify(|first| *first = *seed.min(first)).or_insert(*seed);
        }
    }

    /// Returns the items that `known` lacks, or has only from a higher seed. Returns `None` if `self` has no seed.
    pub(crate) fn beyond(&self, known: &Self) -> Option<Vec<Covered>> {
        if self.seeds.is_empty() {
            return None;
        }
        let is_earlier = |item, seed| known.first_seeds.get(item).is_none_or(|first| first > seed);
        let new = self.first_seeds.iter().filter(|(item, seed)| is_earlier(*item, *seed));
        Some(new.map(|(item, _)| *item).collect())
    }

    /// Returns the totals, or `None` if no seed has covered anything.
    pub fn summary(&self) -> Option<Summary> {
        let count = |is_wanted: fn(&&Covered) -> bool| self.first_seeds.keys().filter(is_wanted).count();
        let last_new_seed = *self.first_seeds.values().max()?;
        let later_seed_count = self.seeds.iter().filter(|seed| **seed > last_new_seed).count();
        Some(Summary {
            sites: count(|item| matches!(item, Covered::Reached(_))),
            interrupted: count(|item| matches!(item, Covered::Interrupted(_))),
            orders: count(|item| matches!(item, Covered::Order(..))),
            last_new_seed,
            saturated: later_seed_count >= LATER_SEEDS_MIN.max(self.seeds.len() / 2),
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
            let mut coverage = Coverage::default();
            (0..200).rev().for_each(|seed| {
                coverage.merge(&Coverage::of(seed, [Covered::Reached(1), Covered::Order(seed.min(last_new), 0)]));
            });
            coverage.summary().unwrap().to_string()
        };
        assert_eq!(summary(9), "covered: 0 of 1 call sites interrupted, 10 orders; nothing new after seed 9");
        assert!(summary(120).ends_with("more seeds may cover more"));
        assert!(Coverage::default().summary().is_none());
    }
}
