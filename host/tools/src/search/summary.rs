//! The results of all seeds of a search, and the conclusion from them.
//!
//! A running search or a merge of *ledgers*, the files with each seed's result, fills a [`Summary`] seed by seed. The
//! `raftbox` command derives its report and its exit code from it, and `Search::check` its panic message.
//!
//! One bug fails many seeds, so the summary puts failures into *groups*. A failure without an event is no
//! violation: it stands for a property that could not be decided.
//!
//! A search without failures is not always a pass. Its *scope* counts the faults and checks that the user has asked
//! for. An item that never happened is a *gap*, and some gaps turn the pass into [`Conclusion::NoResult`].

use super::stopwatch::TimeSpent;
use super::subject::About;
use super::variables::{self, SEED};
use crate::hunt::Outcome;
use crate::hunt::groups::{FailureGroup, FailureGroups};
use crate::hunt::tally::Tally;
use crate::measure::Series;
use crate::scope::{Absence, Item, Scope, Topic};
use raftbox_event::sorted::SharedSort as _;
use raftbox_scenario::judgement::{Acceptance, Failure};
use serde::Serialize;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

/// The reason why a search stopped before its last seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stop {
    /// The process got a signal.
    Interrupted,
    /// The time is over.
    Budget,
    /// A seed failed.
    FailFast,
    /// A seed could not run.
    Error,
    /// Nobody reads the output, and no file keeps the results.
    Unread,
    /// The merged ledgers lack seeds.
    Incomplete,
}

/// The result of a run or a search. Of several results, the one that is declared first here counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Conclusion {
    /// A property was violated, or a test failed.
    Failure,
    /// The programs do not build.
    FailedBuild,
    /// A property is undecided, seeds are missing, or the scope lacks something that the user asked for.
    NoResult,
    /// A signal came first.
    Interrupted,
    /// Everything that the user asked for was tested, and held.
    Pass,
}

impl Conclusion {
    /// Concludes from the failures and the scope of some runs, and the reason why they stopped early.
    pub fn of<'a>(failures: impl IntoIterator<Item = &'a Failure>, scope: &Scope, stopped: Option<Stop>) -> Self {
        let conclude = |failure: &Failure| if failure.event.is_some() { Self::Failure } else { Self::NoResult };
        if let Some(worst) = failures.into_iter().map(conclude).min() {
            return worst;
        }

        match stopped {
            Some(Stop::Interrupted) => Self::Interrupted,
            // The user has asked for the budget, so the seeds beyond it are not missing.
            None | Some(Stop::Budget) if scope.earns_pass() => Self::Pass,
            _ => Self::NoResult,
        }
    }
}

/// The results of a search. It prints as the groups of its failures.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Summary {
    /// The number of seeds that ran.
    pub seeds: u64,
    /// The number of seeds that should run. It is higher if the search stopped early.
    pub wanted: u64,
    /// The seeds that failed, each with its failures.
    pub failed: BTreeMap<u64, Vec<Failure>>,
    /// The numbers of faults and other events in all seeds.
    pub tally: Tally,
    /// The description of the search.
    pub about: About,
    /// The number of events in all seeds that ran.
    pub events: u64,
    /// The seeds that failed before and pass now.
    pub mended: BTreeSet<u64>,
    /// The real time since the start of the search.
    pub wall: Duration,
    /// The real time and the CPU time since then, without builds.
    pub spent: TimeSpent,
    /// The reason why the search stopped early, if it did.
    pub stopped: Option<Stop>,
    /// The counts of the seeds that a ledger has as passed, and that did not run again.
    pub(super) skipped: Tally,
    pub(crate) groups: FailureGroups,
}

/// The most groups that a message lists.
const LISTED_GROUPS_MAX: usize = 5;

impl Summary {
    pub(crate) fn new(about: About, wanted: u64) -> Self {
        Self { groups: FailureGroups::of(about.tested), about, wanted, ..Self::default() }
    }

    /// Returns the summary of a complete search of `seeds` seeds, of which only the failures are known.
    pub fn from_failures(about: About, seeds: u64, failed: impl IntoIterator<Item = (u64, Vec<Failure>)>) -> Self {
        let mut summary = Self { seeds, ..Self::new(about, seeds) };
        for (seed, failures) in BTreeMap::from_iter(failed) {
            summary.record_failures(seed, &failures);
            summary.groups.insert(seed, &failures);
        }
        summary
    }

    /// Adds the numbers and the failures of a seed, in any order. The groups follow when the seed is reported.
    pub(super) fn add_outcome(&mut self, outcome: &Outcome) {
        self.seeds += 1;
        self.events += outcome.events;
        self.tally.merge(&outcome.tally);
        self.record_failures(outcome.seed, &outcome.broken);
    }

    /// Adds the outcome that a seed had before the search, if it has a violation and a signal has kept it from running
    /// again.
    pub fn keep_violation_of_interrupted_seed(&mut self, outcome: &Outcome) {
        let is_missing = self.stopped == Some(Stop::Interrupted) && !self.failed.contains_key(&outcome.seed);
        if is_missing && outcome.broken.iter().any(Failure::is_violation) {
            self.add_outcome(outcome);
            self.groups.insert(outcome.seed, &outcome.broken);
            self.stopped = self.stopped.filter(|_| self.seeds < self.wanted);
        }
    }

    fn record_failures(&mut self, seed: u64, failures: &[Failure]) {
        if !failures.is_empty() {
            self.failed.insert(seed, failures.to_vec());
        }
    }

    /// Whether the search is a pass: no seed failed, and the faults and checks that it asks for have happened.
    #[must_use]
    pub fn is_well(&self) -> bool {
        self.failed.is_empty() && self.conclusion() == Conclusion::Pass
    }

    /// Returns the number of seeds that a ledger has as passed, and that did not run again.
    #[must_use]
    pub fn skipped_seeds(&self) -> u64 {
        self.skipped.runs
    }

    /// Returns the number of seeds that have neither passed nor violated anything.
    #[must_use]
    pub fn undecided_seeds(&self) -> usize {
        self.failed.values().filter(|failures| !failures.iter().any(Failure::is_violation)).count()
    }

    /// Returns the scope of all seeds, also of those that were skipped.
    #[must_use]
    pub fn scope(&self) -> Scope {
        let mut tally = self.skipped.clone();
        tally.merge(&self.tally);
        let mut scope = tally.scope();
        scope.merge(&self.about.scope);
        scope.is_out_of_budget = self.stopped == Some(Stop::Budget);

        // A search without any seed has tested nothing, and must not pass.
        let why = if self.is_empty_shard() {
            "this shard has no seed; use more seeds, or fewer shards"
        } else if self.stopped == Some(Stop::Budget) && self.seeds + self.skipped.runs == 0 {
            "no seed ended in time; use a larger --budget"
        } else {
            return scope;
        };
        scope.add(Topic::Reached, "seeds", Item::counted(0).if_absent(Absence::Certain, why));
        scope
    }

    /// Returns the measurements of all seeds, also of those that were skipped.
    #[must_use]
    pub fn series(&self) -> Series {
        let About { name, flags, compared, command, .. } = &self.about;
        let label = match compared {
            Some((_, label)) => label.clone(),
            None => format!("{name}{flags}"),
        };
        let runs = self.skipped.measurements.iter().chain(&self.tally.measurements);
        Series { label, runs: runs.map(|(seed, run)| (*seed, run.clone())).collect(), command: command.clone() }
    }

    /// Whether the earlier shards have taken all seeds, as for shard 4 of a search with 3 seeds.
    fn is_empty_shard(&self) -> bool {
        let all_seeds = &self.about.seeds;
        let (shard_number, _) = self.about.shard;
        self.seeds == 0 && !all_seeds.is_empty() && shard_number > all_seeds.end - all_seeds.start
    }

    /// Returns how the search has ended.
    #[must_use]
    pub fn conclusion(&self) -> Conclusion {
        match self.about.build {
            Some(_) => Conclusion::FailedBuild,
            None => Conclusion::of(self.failed.values().flatten(), &self.scope(), self.stopped),
        }
    }

    /// Returns the lowest seed that failed. One that is only inconclusive counts only if no seed has a violation.
    #[must_use]
    pub fn first(&self) -> Option<u64> {
        self.first_with_violation().or_else(|| self.failed.keys().next().copied())
    }

    /// Returns the lowest seed that has a violation, and not only an undecided property.
    pub(super) fn first_with_violation(&self) -> Option<u64> {
        let (seed, _) = self.failed.iter().find(|(_, failures)| failures.iter().any(Failure::is_violation))?;
        Some(*seed)
    }

    /// Returns the different groups of the failures, each with its shortest run. The commonest one comes first.
    #[must_use]
    pub fn groups_by_frequency(&self) -> Vec<&FailureGroup> {
        // The user cannot fix a library's bug, and an undecided property is no violation. So they come last, however
        // common they are.
        let mut groups = self.causes();
        groups.shared_sort_by_key(|group| {
            (!group.first.is_violation(), group.first.library_bug.is_some(), Reverse(group.seeds))
        });
        groups
    }

    /// Returns the different groups of the failures. One bug usually fails many seeds. The group with the shortest run
    /// comes first, as in JSON.
    #[must_use]
    pub fn causes(&self) -> Vec<&FailureGroup> {
        self.groups.shortest_first()
    }

    /// Returns the message with which a `#[test]` fails, or `None` if it passes.
    pub(crate) fn failure_message(&self) -> Option<String> {
        let mut lines = Vec::new();
        if let Some(FailureGroup { seed, .. }) = self.groups_by_frequency().first() {
            lines.push(format!("{self}\nto reproduce it: {SEED}={seed} and the same test, with --nocapture"));
        } else if !self.is_well() && !self.is_empty_shard() {
            // An empty shard is no failure: all searches of a test suite use the same number of shards, even those
            // with fewer seeds.
            lines.push(self.to_string());
        }

        // One seed or one shard need not reach everything.
        let (_, shard_count) = self.about.shard;
        let is_whole_search = matches!(variables::read_number(SEED), Ok(None)) && shard_count < 2;
        if is_whole_search {
            for (kind, name) in self.tally.never() {
                lines.push(format!("the guest's property {name:?} ({kind}) was never reached in {} seeds", self.seeds));
            }
        }

        if lines.is_empty() { None } else { Some(lines.join("\n")) }
    }

    /// Writes the result of a search in which no seed failed, with the gaps that prevent a pass.
    fn write_without_failures(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let result = if self.is_well() { "passed" } else { "are no pass:" };
        write!(f, "{} seeds of {} {result}", self.seeds, self.about.name)?;
        for gap in self.scope().gaps() {
            if gap.prevents_pass {
                write!(f, "\n  {gap}")?;
            }
        }
        Ok(())
    }

    /// Writes the shortest run of a group: its failure, those that followed from it, and the command that repeats it.
    fn write_group(&self, f: &mut fmt::Formatter<'_>, group: &FailureGroup) -> fmt::Result {
        let seed = group.seed;
        let is_consequence = |failure: &&Failure| group.later.contains_key(failure.name()) && **failure != group.first;
        let consequences = self.failed[&seed].iter().filter(is_consequence);
        for failure in std::iter::once(&group.first).chain(consequences) {
            write!(f, "\n  seed {seed}: {}", self.about.tested.describe(failure))?;
        }

        if let Some(command) = self.about.reproduction_command(seed) {
            write!(f, "\n    {command}")?;
        }
        if group.seeds > 1 {
            write!(f, "\n  and {} more seeds in the same way", group.seeds - 1)?;
        }
        Ok(())
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let groups = self.groups_by_frequency();
        if groups.is_empty() {
            return self.write_without_failures(f);
        }

        write!(f, "{} of {} seeds of {} failed:", self.failed.len(), self.seeds, self.about.name)?;
        for group in groups.iter().take(LISTED_GROUPS_MAX) {
            self.write_group(f, group)?;
        }
        if groups.len() > LISTED_GROUPS_MAX {
            write!(f, "\n  and {} more causes", groups.len() - LISTED_GROUPS_MAX)?;
        }

        if let Some(acceptance) = Acceptance::of(self.failed.values().flatten()) {
            write!(f, "\n{}\n{}", acceptance.advice, acceptance.tables.trim_end())?;
        }
        Ok(())
    }
}
