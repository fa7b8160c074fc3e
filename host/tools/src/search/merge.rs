//! Reads the results of a search on several machines from their ledgers.

use super::book::Line;
use super::{About, Observer, Stop, Summary};
use crate::error::{Error, wrong};
use crate::hunt::causes::Tested;
use crate::hunt::coverage::Coverage;
use crate::hunt::ledger::{NO_RUN, lines, plan_of};
use std::collections::{BTreeMap, BTreeSet};

/// The name of a run, and the variant of its scenario.
type Run = (String, Option<String>);

/// The first seed of a search, the end of its seeds, and its number of shards.
type Split = (u64, u64, u64);

fn split_of(About { seeds, shard, .. }: &About) -> Split {
    (seeds.start, seeds.end.max(seeds.start), shard.1.max(1))
}

/// The lines of one cluster or test in all ledgers.
#[derive(Default)]
pub struct Merged<'a> {
    /// The description of its searches, as if one machine had run them.
    pub about: About,
    /// The last search of each ledger.
    searches: BTreeSet<Split>,
    /// The searches that have used up their budget, each with the number of its shard.
    timed_out: BTreeSet<(Split, u64)>,
    /// The last line of each seed.
    lines: BTreeMap<u64, &'a str>,
    /// The coverage of all lines, also of replaced ones: each line lists only what its machine had not covered before.
    coverage: Coverage,
}

/// The last search of each command and test program in a ledger.
type Searches = BTreeMap<(String, String), (Run, About)>;

/// Adds the lines of a ledger to their runs. `assumed` has a variant for the searches without one.
fn add_ledger<'a>(
    file: &str,
    text: &'a str,
    assumed: &BTreeMap<String, String>,
    runs: &mut BTreeMap<Run, Merged<'a>>,
) -> Result<Searches, Error> {
    let mut last = Searches::new();
    // The variant of the last search of each run, and the last line of each seed with whether it has failed.
    let (mut variants, mut own) = (BTreeMap::new(), BTreeMap::new());
    // Whether the last search of each shard has used up its budget.
    let mut budgets = BTreeMap::new();
    for line in lines::<Line>(text) {
        let (text, Line { entry, search, covered, used_budget, .. }) =
            line.map_err(|line| match lines::<Line>(text).any(|line| line.is_ok()) {
                true => wrong(format!("{file}:{line}: this line is not a ledger entry; remove it")),
                false => wrong(format!("{file}: this is not a ledger; expected a file that --ledger wrote")),
            })?;
        if let Some(about) = &search {
            variants.insert(entry.run.clone(), about.variant.clone());
        }
        let variant = variants.get(&entry.run).and_then(Option::as_ref).or(assumed.get(&entry.run));
        let run = (entry.run.clone(), variant.cloned());
        let merged = runs.entry(run.clone()).or_default();
        if entry.digest != NO_RUN {
            own.insert((run.clone(), entry.seed), (text, !entry.broken.is_empty()));
        }
        covered.into_iter().for_each(|covered| merged.coverage.merge(&Coverage::of(entry.seed, covered)));
        let Some(about) = search else { continue };
        // Format 3, which has no `twice`, does not record how a search ends.
        let used_budget = used_budget || about.has_budget && about.twice.is_none();
        budgets.insert((run.clone(), (split_of(&about), about.shard.0)), used_budget);
        let command = about.command.as_ref().map_or_else(|| about.name.clone(), |words| words.concat());
        // One command can run several test programs. A failed build stands for all of them.
        last.retain(|(other, _), (_, earlier)| *other != command || earlier.build.is_none() && about.build.is_none());
        let program = if about.tested == Tested::Test { about.name.clone() } else { String::new() };
        last.insert((command, program), (run, about));
    }
    for ((run, seed), (text, has_failed)) in own {
        // Two machines can have different files, so the pass of one does not undo the failure of the other.
        let known = runs.entry(run).or_default().lines.entry(seed).or_insert(text);
        *known = if has_failed { text } else { known };
    }
    for ((run, shard), used_budget) in budgets {
        runs.entry(run).or_default().timed_out.extend(used_budget.then_some(shard));
    }
    Ok(last)
}

/// Reads ledgers, each with its name. Of each command, only the search that a ledger has last counts.
///
/// # Errors
/// If a line is no entry, or the ledgers have different builds of a plan, or no search at all.
pub fn read<'a>(ledgers: &'a [(String, String)]) -> Result<Vec<Merged<'a>>, Error> {
    let mut runs: BTreeMap<Run, Merged<'a>> = BTreeMap::new();
    // The run of each command, and of each plan and name, with a ledger that has it.
    let mut current: BTreeMap<(String, String), (Run, &str)> = BTreeMap::new();
    // Format 3 has no variants. A later search has skipped its seeds, so they belong to that one.
    let all = ledgers.iter().flat_map(|(_, text)| lines::<Line>(text).flatten());
    let assumed = BTreeMap::from_iter(all.filter_map(|(_, line)| Some((line.entry.run, line.search?.variant?))));
    for (file, text) in ledgers {
        for (command, (run, about)) in add_ledger(file, text, &assumed, &mut runs)? {
            let plan = format!("{}{}", plan_of(&run.0), run.1.as_deref().unwrap_or_default());
            for key in [command, (about.scenario.0.clone(), plan)] {
                if let Some((_, other)) =
                    current.insert(key, (run.clone(), file)).filter(|(other, at)| *other != run && at != file)
                {
                    let remedy = "run the shards of the older one again, and build only once, with --pack";
                    return Err(wrong(format!(
                        "{other} and {file} have different versions of {}; {remedy}",
                        about.name
                    )));
                }
            }
            let merged = runs.entry(run).or_default();
            merged.searches.insert(split_of(&about));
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
                let is_excused = self.timed_out.contains(&((start, end, shards), *shard));
                *count == 0 || !is_excused && *count < (all - (shard - 1)).div_ceil(shards)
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
