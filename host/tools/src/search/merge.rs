//! Reads the results of a search on several machines from their ledgers.

use super::book::Line;
use super::{About, Observer, Stop, Summary};
use crate::error::{Error, wrong};
use crate::hunt::causes::Tested;
use crate::hunt::coverage::Coverage;
use crate::hunt::ledger::{NO_RUN, lines, plan_of};
use std::collections::{BTreeMap, BTreeSet};

/// The lines of one cluster or test in all ledgers.
#[derive(Default)]
pub struct Merged<'a> {
    /// The description of its searches, as if one machine had run them.
    pub about: About,
    /// The first seed, the end of the seeds and the number of shards in the last search of each ledger.
    searches: BTreeSet<(u64, u64, u64)>,
    /// The last line of each seed.
    lines: BTreeMap<u64, &'a str>,
    /// A line has only what its machine had not covered before, so all lines count.
    coverage: Coverage,
}

/// Reads ledgers, each with its name. Of each command, only the search that a ledger has last counts.
///
/// # Errors
/// If a line is no entry, or the ledgers have different builds of a plan, or no search at all.
pub fn read<'a>(ledgers: &'a [(String, String)]) -> Result<Vec<Merged<'a>>, Error> {
    let mut runs: BTreeMap<String, Merged<'a>> = BTreeMap::new();
    // The run of each command, and of each plan and name, with a ledger that has it.
    let mut current: BTreeMap<(String, String), (String, &str)> = BTreeMap::new();
    for (file, text) in ledgers {
        let mut last: BTreeMap<(String, String), (String, About)> = BTreeMap::new();
        // The seeds of each run in this ledger, with the search that wrote them last.
        let mut own: BTreeMap<String, (About, BTreeMap<u64, &str>)> = BTreeMap::new();
        for line in lines::<Line>(text) {
            let (text, Line { entry, search, covered, .. }) =
                line.map_err(|line| match lines::<Line>(text).any(|line| line.is_ok()) {
                    true => wrong(format!("{file}:{line}: this line is not a ledger entry; remove it")),
                    false => wrong(format!("{file}: this is not a ledger; expected a file that --ledger wrote")),
                })?;
            let merged = runs.entry(entry.run.clone()).or_default();
            let (earlier, seeds) = own.entry(entry.run.clone()).or_default();
            if let Some(about) = &search {
                seeds.retain(|_, _| about.expects_as(earlier));
                earlier.clone_from(about);
            }
            if entry.digest != NO_RUN {
                seeds.insert(entry.seed, text);
            }
            covered.into_iter().for_each(|covered| merged.coverage.merge(&Coverage::of(entry.seed, covered)));
            let Some(about) = search else { continue };
            let command = about.command.as_ref().map_or_else(|| about.name.clone(), |words| words.concat());
            // One command can run several test programs. A failed build stands for all of them.
            last.retain(|(other, _), (_, earlier)| {
                *other != command || earlier.build.is_none() && about.build.is_none()
            });
            let program = if about.tested == Tested::Test { about.name.clone() } else { String::new() };
            last.insert((command, program), (entry.run, about));
        }
        own.into_iter().for_each(|(run, (_, seeds))| runs.entry(run).or_default().lines.extend(seeds));
        for (command, (run, about)) in last {
            let has_changed = runs.get(&run).is_some_and(|merged| !merged.about.expects_as(&about));
            for key in [command, (about.scenario.0.clone(), plan_of(&run).to_owned())] {
                if let Some((_, other)) = current
                    .insert(key, (run.clone(), file))
                    .filter(|(other, at)| (*other != run || has_changed) && at != file)
                {
                    let remedy = "run the shards of the older one again, and build only once, with --pack";
                    return Err(wrong(format!(
                        "{other} and {file} have different versions of {}; {remedy}",
                        about.name
                    )));
                }
            }
            let merged = runs.entry(run).or_default();
            merged.searches.insert((about.seeds.start, about.seeds.end.max(about.seeds.start), about.shard.1.max(1)));
            let (starts, ends) =
                (merged.searches.iter().map(|search| search.0), merged.searches.iter().map(|search| search.1));
            let seeds = starts.min().unwrap_or_default()..ends.max().unwrap_or_default();
            merged.about = About { shard: (1, 1), seeds, ..about };
        }
    }
    let mut found: Vec<Merged<'a>> = current.into_values().filter_map(|(run, _)| runs.remove(&run)).collect();
    let is_lost = |name: &&String| found.iter().all(|other| other.about.name != **name);
    let lost = Vec::from_iter(
        found.iter().filter_map(|merged| Some(merged.unstarted(merged.about.next.as_ref().filter(is_lost)?))),
    );
    found.extend(lost);
    found.sort_by(|one, other| one.about.name.cmp(&other.about.name));
    match (found.is_empty(), runs.is_empty()) {
        (false, _) => Ok(found),
        (true, true) => Err(wrong("these ledgers have no seed")),
        (true, false) => Err(wrong(
            "these ledgers do not say what ran: raftbox 0.1.2 or older wrote them, or their first lines are missing; \
             join them with `cat`, and give the result to the same command with --ledger",
        )),
    }
}

impl Merged<'_> {
    /// Returns a program of the same command that is in no ledger.
    fn unstarted(&self, name: &str) -> Self {
        let About { tested, tool, seeds, .. } = self.about.clone();
        // A package without tests has no seeds of its own.
        let searches = self.searches.iter().map(|&(start, end, shards)| (start, end.max(start + 1), shards)).collect();
        Self {
            about: About { tested, tool, seeds, name: name.into(), ..About::default() },
            searches,
            ..Self::default()
        }
    }

    /// Returns the flags of each shard that must run again.
    #[must_use]
    pub fn unfinished(&self) -> Vec<String> {
        let mut flags = Vec::new();
        for &(start, end, shards) in &self.searches {
            let all = end - start;
            let mut counts: BTreeMap<u64, u64> = (1..=shards.min(all)).map(|shard| (shard, 0)).collect();
            for (seed, _) in self.lines.range(start..end) {
                *counts.entry((seed - start) % shards + 1).or_default() += 1;
            }
            counts.retain(|shard, count| {
                *count == 0 || !self.about.has_budget && *count < (all - (shard - 1)).div_ceil(shards)
            });
            let seeds = if self.searches.len() > 1 { format!("--seeds {start}..{end} ") } else { String::new() };
            flags.extend(counts.into_keys().map(|shard| format!("{seeds}--shard {shard}/{shards}")));
        }
        flags
    }

    /// Returns the number of seeds that a search wants, or that ran.
    fn wanted(&self) -> u64 {
        let (mut count, mut reached) = (0, 0);
        for &(start, end, _) in &self.searches {
            (count, reached) = (count + end.saturating_sub(start.max(reached)), end.max(reached));
        }
        let is_other = |seed: &&u64| !self.searches.iter().any(|(start, end, _)| (start..end).contains(seed));
        count + self.lines.keys().filter(is_other).count() as u64
    }

    /// Shows the failures to an observer in the order of their seeds, and returns the summary.
    pub fn follow(&self, observer: &mut dyn Observer) -> Summary {
        let mut summary = Summary::new(self.about.clone(), self.wanted());
        if self.about.build.is_some() {
            return summary;
        }
        for text in self.lines.values() {
            let outcome = serde_json::from_str::<Line>(text).expect("it was read before").outcome();
            summary.count(&outcome);
            summary.report(outcome.seed, &outcome.failures, observer);
        }
        summary.tally.coverage = self.coverage.clone();
        summary.stopped = (summary.seeds < summary.wanted).then(|| match self.unfinished().is_empty() {
            _ if self.about.fails_fast && summary.first().is_some() => Stop::FailFast,
            true => Stop::Budget,
            false => Stop::Incomplete,
        });
        summary
    }
}
