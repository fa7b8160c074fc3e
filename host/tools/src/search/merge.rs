//! Joins the results of a search that several machines have run. `raftbox merge` calls it.
//!
//! Each machine runs a *shard*, every n-th seed, and writes a *ledger*, a file with one line for each seed. A line
//! names its *run*: the plan and the modules, without the seed. The first line of a search also describes that search.
//!
//! A ledger only grows, so it can contain searches of several commands, and of older builds. [`read`] groups all lines
//! by their run. It keeps a run only if that was the last search of its command in some ledger. [`Merged`] then adds
//! up the seeds, and finds the shards that lack some:
//!
//! ```text
//! seeds 0..8   its seeds   in the ledgers
//! shard 1/3    0, 3, 6     0, 3, 6                        finished
//! shard 2/3    1, 4, 7     1, 4, and "budget is used up"  finished
//! shard 3/3    2, 5        2                              must run again
//! ```

use super::ledger_writer::Line;
use super::observer::{Observer, report_failures};
use super::subject::About;
use super::summary::{Stop, Summary};
use crate::compat::ledgers::{AssumedVariants, SearchQuirks};
use crate::error::{Error, wrong};
use crate::hunt::coverage::Coverage;
use crate::hunt::groups::Tested;
use crate::hunt::ledger::{NO_RUN, parse_lines, plan_prefix};
use std::collections::{BTreeMap, BTreeSet};

/// Identifies the lines whose results can be added up.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct RunId {
    name: String,
    /// A hash of the checks, such as the scenario's expectations. They decide a result, but are not in the name.
    variant: Option<String>,
}

/// Identifies a cluster or a test across its builds. All ledgers must have the same run for it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SubjectKey {
    /// The command, or the name of the scenario.
    name: String,
    /// The test program within that command, or the hash of the plan and its variant.
    detail: String,
}

impl SubjectKey {
    fn by_command(search: &About) -> Self {
        let command = match &search.command {
            Some(parts) => parts.concat(),
            None => search.name.clone(),
        };
        // One command can run several test programs.
        let test_program = if search.tested == Tested::Test { search.name.clone() } else { String::new() };
        Self { name: command, detail: test_program }
    }

    fn by_plan(run: &RunId, search: &About) -> Self {
        let (scenario_name, _) = &search.scenario;
        let variant = run.variant.as_deref().unwrap_or_default();
        Self { name: scenario_name.clone(), detail: format!("{}{variant}", plan_prefix(&run.name)) }
    }
}

/// The seeds `start..end` of a search, and the number of shards that share them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct ShardedRange {
    start: u64,
    end: u64,
    shard_count: u64,
}

impl ShardedRange {
    /// The description comes from a file, so this also accepts a reversed range, and 0 shards.
    fn new(search: &About) -> Self {
        let seeds = &search.seeds;
        let (_, shard_count) = search.shard;
        Self { start: seeds.start, end: seeds.end.max(seeds.start), shard_count: shard_count.max(1) }
    }
}

/// The share of one machine.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Shard {
    range: ShardedRange,
    /// Counted from 1.
    number: u64,
}

impl Shard {
    fn seed_count(self) -> u64 {
        let first_seed = self.range.start + (self.number - 1);
        (self.range.end - first_seed).div_ceil(self.range.shard_count)
    }
}

/// The lines of one cluster or test in all ledgers.
#[derive(Default)]
pub struct Merged<'a> {
    /// The description of its searches, as if one machine had run them.
    pub about: About,
    /// The seeds that the last search of each ledger has asked for.
    ranges: BTreeSet<ShardedRange>,
    /// The shards that have used up their budget of real time. They may lack seeds.
    out_of_budget: BTreeSet<Shard>,
    /// The text of the line that counts for each seed.
    lines: BTreeMap<u64, &'a str>,
    /// The coverage of all lines, also of replaced ones: each line lists only what its machine had not covered before.
    coverage: Coverage,
}

/// The last search of each command and test program in a ledger.
type LastSearches = BTreeMap<SubjectKey, (RunId, About)>;

/// Reads ledgers, each given as its file name and its text. Of each command, only a ledger's last search counts.
///
/// # Errors
/// If a line is no entry, or the ledgers have different builds of a plan, or no search at all.
pub fn read<'a>(ledgers: &'a [(String, String)]) -> Result<Vec<Merged<'a>>, Error> {
    let all_lines = ledgers.iter().flat_map(|(_, text)| parse_lines::<Line>(text).flatten());
    let all_searches = all_lines.filter_map(|(_, line)| Some((line.entry.run, line.search?)));
    let assumed_variants = AssumedVariants::from_searches(all_searches);

    let mut runs: BTreeMap<RunId, Merged<'a>> = BTreeMap::new();
    // The latest run of each subject, with the name of a ledger that has it.
    let mut latest_runs: BTreeMap<SubjectKey, (RunId, &str)> = BTreeMap::new();
    for (file, text) in ledgers {
        for (command_key, (run, search)) in add_ledger(file, text, &assumed_variants, &mut runs)? {
            // Two ledgers mean the same subject if they have the same command, or the same plan.
            for key in [command_key, SubjectKey::by_plan(&run, &search)] {
                if let Some((other_run, other_file)) = latest_runs.insert(key, (run.clone(), file))
                    && other_run != run
                    && other_file != file
                {
                    let name = &search.name;
                    let remedy = "run the shards of the older one again, and build only once, with --pack";
                    return Err(wrong(format!("{other_file} and {file} have different versions of {name}; {remedy}")));
                }
            }
            runs.entry(run).or_default().add_search(search);
        }
    }

    if runs.is_empty() {
        return Err(wrong("these ledgers have no seed"));
    }
    // A run has two keys. Its removal makes sure that it is listed only once.
    let mut subjects: Vec<Merged<'a>> = latest_runs.into_values().filter_map(|(run, _)| runs.remove(&run)).collect();
    if subjects.is_empty() {
        return Err(wrong(
            "these ledgers do not say what ran: raftbox 0.1.2 or older wrote them, or their first lines are missing; \
             join them with `cat`, and give the result to the same command with --ledger",
        ));
    }

    subjects.extend(unstarted_programs(&subjects));
    add_unstarted_values(&mut subjects);
    subjects.sort_by(|left, right| {
        (&left.about.compared, &left.about.name).cmp(&(&right.about.compared, &right.about.name))
    });
    Ok(subjects)
}

/// Adds the lines of one ledger to their runs.
fn add_ledger<'a>(
    file: &str,
    text: &'a str,
    assumed_variants: &AssumedVariants,
    runs: &mut BTreeMap<RunId, Merged<'a>>,
) -> Result<LastSearches, Error> {
    // Within one ledger, a later line replaces an earlier one in each of these maps.
    let mut last_searches = LastSearches::new();
    let mut variant_by_run = BTreeMap::new();
    let mut result_by_seed = BTreeMap::new();
    let mut used_budget_by_shard = BTreeMap::new();

    for line in parse_lines::<Line>(text) {
        let (line_text, line) = line.map_err(|number| invalid_line_error(file, text, number))?;
        let entry = line.entry;

        // Only the description of a search has the variant. It holds for the lines that follow.
        if let Some(search) = &line.search {
            variant_by_run.insert(entry.run.clone(), search.variant.clone());
        }
        let stated_variant = variant_by_run.get(&entry.run).and_then(Option::as_ref);
        let variant = stated_variant.or(assumed_variants.get(&entry.run)).cloned();
        let run = RunId { name: entry.run, variant };

        let merged = runs.entry(run.clone()).or_default();
        if entry.digest != NO_RUN {
            let has_failed = !entry.broken.is_empty();
            result_by_seed.insert((run.clone(), entry.seed), (line_text, has_failed));
        }
        if let Some(covered) = line.covered {
            merged.coverage.merge(&Coverage::of(entry.seed, covered));
        }

        if let Some(search) = line.search {
            let quirks = SearchQuirks::from_stored(&search);
            let used_budget = line.used_budget || (search.has_budget && quirks.lacks_end_of_budget);
            let (number, _) = search.shard;
            let shard = Shard { range: ShardedRange::new(&search), number };
            used_budget_by_shard.insert((run.clone(), shard), used_budget);
            replace_last_search(&mut last_searches, run, search);
        }
    }

    // Two machines can have different files, so the pass of one does not undo the failure of the other.
    for ((run, seed), (line_text, has_failed)) in result_by_seed {
        let lines = &mut runs.entry(run).or_default().lines;
        if has_failed || !lines.contains_key(&seed) {
            lines.insert(seed, line_text);
        }
    }
    for ((run, shard), used_budget) in used_budget_by_shard {
        if used_budget {
            runs.entry(run).or_default().out_of_budget.insert(shard);
        }
    }
    Ok(last_searches)
}

fn replace_last_search(last_searches: &mut LastSearches, run: RunId, search: About) {
    // A failed build stands for all test programs of its command. It replaces them, and any of them replaces it.
    let key = SubjectKey::by_command(&search);
    last_searches.retain(|earlier_key, (_, earlier_search)| {
        let both_have_built = earlier_search.build.is_none() && search.build.is_none();
        earlier_key.name != key.name || both_have_built
    });
    last_searches.insert(key, (run, search));
}

fn invalid_line_error(file: &str, text: &str, line_number: usize) -> Error {
    let has_valid_line = parse_lines::<Line>(text).any(|line| line.is_ok());
    if has_valid_line {
        wrong(format!("{file}:{line_number}: this line is not a ledger entry; remove it"))
    } else {
        wrong(format!("{file}: this is not a ledger; expected a file that --ledger wrote"))
    }
}

/// Returns the test programs that a search has announced as its `next` one, and that are in no ledger.
///
/// Without them, a command that was killed between two programs would look complete.
fn unstarted_programs<'a>(subjects: &[Merged<'a>]) -> Vec<Merged<'a>> {
    let mut unstarted = Vec::new();
    for subject in subjects {
        if let Some(next) = &subject.about.next
            && subjects.iter().all(|other| other.about.name != *next)
        {
            unstarted.push(subject.unstarted_sibling(next));
        }
    }
    unstarted
}

/// Adds an empty subject for each value of `--compare`, such as `nodes=3`, that is in no ledger. That happens if the
/// command was killed before the first result for that value.
fn add_unstarted_values(subjects: &mut Vec<Merged<'_>>) {
    for index in 0..subjects.len() {
        let labels = subjects[index].about.comparison.clone();
        for value in (0..).zip(labels.iter().cloned()) {
            let compared = Some(value);
            if subjects.iter().all(|other| other.about.compared != compared) {
                let mut unstarted = subjects[index].unstarted_sibling(&subjects[index].about.name);
                unstarted.about.compared = compared;
                subjects.push(unstarted);
            }
        }
    }
}

impl Merged<'_> {
    /// Adds the last search of a ledger. The merged description spans the seeds of all of them.
    fn add_search(&mut self, search: About) {
        self.ranges.insert(ShardedRange::new(&search));
        let start = self.ranges.iter().map(|range| range.start).min().unwrap_or_default();
        let end = self.ranges.iter().map(|range| range.end).max().unwrap_or_default();
        self.about = About { shard: About::UNSHARDED, seeds: start..end, ..search };
    }

    /// Returns another search of the same command, for which all seeds are missing.
    fn unstarted_sibling(&self, name: &str) -> Self {
        let About { tested, tool, seeds, .. } = self.about.clone();
        let about = About { tested, tool, seeds, name: name.into(), ..About::default() };
        // A package without tests has no seeds of its own, but its sibling must lack at least one.
        let ranges = self.ranges.iter().map(|&range| ShardedRange { end: range.end.max(range.start + 1), ..range });
        Self { about, ranges: ranges.collect(), ..Self::default() }
    }

    /// Returns the flags of each shard that must run again.
    #[must_use]
    pub fn flags_of_unfinished_shards(&self) -> Vec<String> {
        let mut flags = Vec::new();
        for &range in &self.ranges {
            let ShardedRange { start, end, shard_count } = range;
            let seeds_flag = if self.ranges.len() > 1 { format!("--seeds {start}..{end} ") } else { String::new() };

            for (number, result_count) in self.count_results_by_shard(range) {
                // A used budget excuses missing seeds, but not a shard without any result.
                let shard = Shard { range, number };
                let lacks_seeds = result_count < shard.seed_count() && !self.out_of_budget.contains(&shard);
                if result_count == 0 || lacks_seeds {
                    flags.push(format!("{seeds_flag}--shard {number}/{shard_count}"));
                }
            }
        }
        flags
    }

    /// Returns the number of results for each shard that has seeds to run, by the shard's number.
    fn count_results_by_shard(&self, range: ShardedRange) -> BTreeMap<u64, u64> {
        let ShardedRange { start, end, shard_count } = range;
        let shards_with_seeds = 1..=shard_count.min(end - start);
        let mut counts: BTreeMap<u64, u64> = shards_with_seeds.map(|number| (number, 0)).collect();
        for (seed, _) in self.lines.range(start..end) {
            *counts.entry((seed - start) % shard_count + 1).or_default() += 1;
        }
        counts
    }

    /// Returns the number of seeds that a search has asked for, or that ran.
    fn wanted_seed_count(&self) -> u64 {
        // The ranges are sorted by their start, and can overlap: 0..10 and 5..12 have 12 seeds.
        let mut requested = 0;
        let mut counted_up_to = 0;
        for range in &self.ranges {
            requested += range.end.saturating_sub(range.start.max(counted_up_to));
            counted_up_to = range.end.max(counted_up_to);
        }

        let is_requested = |seed: &u64| self.ranges.iter().any(|range| (range.start..range.end).contains(seed));
        let unrequested = self.lines.keys().filter(|seed| !is_requested(seed)).count();
        requested + unrequested as u64
    }

    /// Shows the failures to an observer in the order of their seeds, and returns the summary.
    pub fn summarize(&self, observer: &mut dyn Observer) -> Summary {
        let mut summary = Summary::new(self.about.clone(), self.wanted_seed_count());
        let has_failed_to_build = self.about.build.is_some();
        if has_failed_to_build {
            return summary;
        }

        for line_text in self.lines.values() {
            let outcome = Line::parse_outcome(line_text);
            summary.add_outcome(&outcome);
            report_failures(observer, &mut summary, outcome.seed, &outcome.broken);
        }
        summary.tally.coverage = self.coverage.clone();

        if summary.seeds < summary.wanted {
            let reason = if self.about.fails_fast && !summary.failed.is_empty() {
                Stop::FailFast
            } else if self.flags_of_unfinished_shards().is_empty() {
                Stop::Budget
            } else {
                Stop::Incomplete
            };
            summary.stopped = Some(reason);
        }
        summary
    }
}
