//! Reads the results of a search on several machines from their ledgers.

use super::book::Line;
use super::{About, Observer, Stop, Summary};
use crate::error::{Error, wrong};
use crate::hunt::coverage::Coverage;
use crate::hunt::ledger::{lines, plan_of};
use std::collections::{BTreeMap, BTreeSet};

/// The lines of one cluster or test in all ledgers.
#[derive(Default)]
pub struct Merged<'a> {
    /// The description of its last search, as if one machine had run it.
    pub about: About,
    /// The number of shards of that search.
    shards: u64,
    /// The last line of each seed.
    lines: BTreeMap<u64, &'a str>,
    /// A line has only what its machine had not covered before, so all lines count.
    coverage: Coverage,
}

/// Reads ledgers, each with its name. Of each plan, only the build that a ledger has last counts.
///
/// # Errors
/// If a line is no entry, or the ledgers have different builds of a plan, or no search at all.
pub fn read<'a>(ledgers: &'a [(String, String)]) -> Result<Vec<Merged<'a>>, Error> {
    let mut runs: BTreeMap<String, Merged<'a>> = BTreeMap::new();
    // The run of each plan and name, with a ledger that has it.
    let mut current: BTreeMap<(String, String), (String, &str)> = BTreeMap::new();
    for (file, text) in ledgers {
        let mut last = BTreeMap::new();
        for line in lines::<Line>(text) {
            let (text, Line { entry, search, covered, .. }) =
                line.map_err(|line| wrong(format!("{file}:{line}: this line is not a ledger entry; remove it")))?;
            let merged = runs.entry(entry.run.clone()).or_default();
            merged.lines.insert(entry.seed, text);
            covered.into_iter().for_each(|covered| merged.coverage.merge(&Coverage::of(entry.seed, covered)));
            if let Some(about) = search {
                last.insert((about.scenario.0.clone(), plan_of(&entry.run).to_owned()), entry.run);
                (merged.shards, merged.about) = (about.shard.1, About { shard: (1, 1), ..about });
            }
        }
        for (plan, run) in last {
            if let Some((_, other)) = current.insert(plan, (run.clone(), file)).filter(|(other, _)| *other != run) {
                let remedy = "run the shards of the older one again, and build only once, with --pack";
                return Err(wrong(format!(
                    "{other} and {file} have different builds of {}; {remedy}",
                    runs[&run].about.name
                )));
            }
        }
    }
    let mut found: Vec<Merged<'a>> = current.into_values().filter_map(|(run, _)| runs.remove(&run)).collect();
    found.sort_by(|one, other| one.about.name.cmp(&other.about.name));
    match (found.is_empty(), runs.is_empty()) {
        (false, _) => Ok(found),
        (true, true) => Err(wrong("these ledgers have no seed")),
        (true, false) => Err(wrong(
            "raftbox 0.1.2 or older wrote these ledgers, so they do not say what ran; \
             join them with `cat`, and give the result to the same command with --ledger",
        )),
    }
}

impl Merged<'_> {
    /// Returns the shards that lack seeds, each with the number of those that it has.
    fn short(&self) -> BTreeMap<u64, u64> {
        let (seeds, shards) = (&self.about.seeds, self.shards.max(1));
        let all = seeds.end.saturating_sub(seeds.start);
        let mut counts: BTreeMap<u64, u64> = (1..=shards.min(all)).map(|shard| (shard, 0)).collect();
        for seed in self.lines.keys().filter(|seed| seeds.contains(seed)) {
            *counts.entry((seed - seeds.start) % shards + 1).or_default() += 1;
        }
        counts.retain(|shard, count| *count < (all - (shard - 1)).div_ceil(shards));
        counts
    }

    /// Returns the shards that must run again, and the number of all shards.
    #[must_use]
    pub fn unfinished(&self) -> (BTreeSet<u64>, u64) {
        let must_run = |(_, count): &(u64, u64)| *count == 0 || !self.about.has_budget;
        (self.short().into_iter().filter(must_run).map(|(shard, _)| shard).collect(), self.shards)
    }

    /// Shows the failures to an observer in the order of their seeds, and returns the summary.
    pub fn follow(&self, observer: &mut dyn Observer) -> Summary {
        let seeds = &self.about.seeds;
        let others = self.lines.keys().filter(|seed| !seeds.contains(seed)).count() as u64;
        let mut summary = Summary::new(self.about.clone(), seeds.end.saturating_sub(seeds.start) + others);
        for text in self.lines.values() {
            let outcome = serde_json::from_str::<Line>(text).expect("it was read before").outcome();
            summary.count(&outcome);
            summary.report(outcome.seed, &outcome.broken, observer);
        }
        summary.tally.coverage = self.coverage.clone();
        summary.stopped = (summary.seeds < summary.wanted).then(|| match self.unfinished().0.is_empty() {
            _ if self.about.fails_fast && !summary.is_well() => Stop::FailFast,
            true => Stop::Budget,
            false => Stop::Incomplete,
        });
        summary
    }
}
