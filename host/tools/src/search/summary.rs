//! The results of all seeds of a search.

use super::{About, Observer, SEED, variable};
use crate::compat::failures::store;
use crate::hunt::Outcome;
use crate::hunt::causes::{Cause, Causes};
use crate::hunt::tally::Tally;
use crate::scope::{Absence, Item, Scope, Topic};
use raftbox_event::sorted::SharedSort as _;
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::released::failures::Broken;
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
        let each =
            failures.into_iter().map(|failure| if failure.event.is_some() { Self::Failure } else { Self::NoResult });
        each.min().unwrap_or_else(|| match stopped {
            Some(Stop::Interrupted) => Self::Interrupted,
            None | Some(Stop::Budget) if scope.earns_pass() => Self::Pass,
            _ => Self::NoResult,
        })
    }
}

/// The results of a search. It prints as the causes of its failures.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Summary {
    /// The number of seeds that ran.
    pub seeds: u64,
    /// The number of seeds that should run. It is higher if the search stopped early.
    pub wanted: u64,
    /// The seeds that failed, each with its failures.
    pub failed: BTreeMap<u64, Vec<Broken>>,
    /// The numbers of faults and other events in all seeds.
    pub tally: Tally,
    #[doc(hidden)]
    pub about: About,
    #[doc(hidden)]
    pub events: u64,
    /// The seeds that failed before and pass now.
    #[doc(hidden)]
    pub mended: BTreeSet<u64>,
    #[doc(hidden)]
    pub wall: Duration,
    #[doc(hidden)]
    pub stopped: Option<Stop>,
    /// The same as `failed`, with all fields.
    #[doc(hidden)]
    pub failures: BTreeMap<u64, Vec<Failure>>,
    /// The counts of the seeds that a ledger has as passed, and that did not run again.
    pub(super) skipped: Tally,
    pub(crate) causes: Causes,
}

/// The most causes that a message lists.
const SHOWN: usize = 5;

impl Summary {
    pub(crate) fn new(about: About, wanted: u64) -> Self {
        Self { causes: Causes::of(about.tested), about, wanted, ..Self::default() }
    }

    /// Returns the summary of some seeds.
    #[doc(hidden)]
    pub fn of(about: About, seeds: u64, failed: impl IntoIterator<Item = (u64, Vec<Failure>)>) -> Self {
        let mut summary = Self { seeds, ..Self::new(about, seeds) };
        for (seed, failures) in BTreeMap::from_iter(failed) {
            summary.keep(seed, &failures);
            summary.causes.insert(seed, &failures);
        }
        summary
    }

    /// Adds the numbers and the failures of a seed.
    pub(super) fn count(&mut self, outcome: &Outcome) {
        self.seeds += 1;
        self.events += outcome.events;
        self.tally.merge(&outcome.tally);
        self.keep(outcome.seed, &outcome.failures);
    }

    fn keep(&mut self, seed: u64, failures: &[Failure]) {
        if !failures.is_empty() {
            self.failed.insert(seed, store(failures));
            self.failures.insert(seed, failures.to_vec());
        }
    }

    /// Adds the causes of the next seed in order, and shows it to an observer.
    pub(super) fn report(&mut self, seed: u64, failures: &[Failure], observer: &mut dyn Observer) {
        if !failures.is_empty() {
            observer.fail(seed, failures, self.causes.insert(seed, failures));
        }
    }

    /// Whether the search is a pass: no seed failed, and the faults and checks that it asks for have happened.
    #[must_use]
    pub fn is_well(&self) -> bool {
        self.failed.is_empty() && self.conclusion() == Conclusion::Pass
    }

    /// Returns the number of seeds that a ledger has as passed, and that did not run again.
    #[doc(hidden)]
    #[must_use]
    pub fn skipped_seeds(&self) -> u64 {
        self.skipped.runs
    }

    /// Returns the scope of all seeds, also of those that were skipped.
    #[doc(hidden)]
    #[must_use]
    pub fn scope(&self) -> Scope {
        let mut tally = self.skipped.clone();
        tally.merge(&self.tally);
        let mut scope = tally.scope();
        scope.merge(&self.about.scope);
        let why = match self.stopped {
            _ if self.is_empty_shard() => "this shard has no seed; use more seeds, or fewer shards",
            Some(Stop::Budget) if self.seeds + self.skipped.runs == 0 => "no seed ended in time; use a larger --budget",
            _ => return scope,
        };
        scope.add(Topic::Reached, "seeds", Item::counted(0).or_else(Absence::Certain, why));
        scope
    }

    fn is_empty_shard(&self) -> bool {
        let About { seeds, shard: (index, _), .. } = &self.about;
        self.seeds == 0 && !seeds.is_empty() && *index > seeds.end - seeds.start
    }

    /// Returns how the search has ended.
    #[doc(hidden)]
    #[must_use]
    pub fn conclusion(&self) -> Conclusion {
        match self.about.build {
            Some(_) => Conclusion::FailedBuild,
            None => Conclusion::of(self.failures.values().flatten(), &self.scope(), self.stopped),
        }
    }

    /// Returns the lowest seed that failed.
    #[must_use]
    pub fn first(&self) -> Option<u64> {
        self.failed.keys().next().copied()
    }

    /// Returns the different causes of the failures, each with its shortest run. The commonest one comes first.
    #[must_use]
    #[doc(hidden)]
    pub fn by_cause(&self) -> Vec<&Cause> {
        // An undecided property is no violation, so it comes last however common it is.
        let mut causes = self.by_length();
        causes.shared_sort_by_key(|cause| (cause.first.event.is_none(), Reverse(cause.seeds)));
        causes
    }

    /// Returns the same causes, the one with the shortest run first. JSON has them in this order.
    #[must_use]
    #[doc(hidden)]
    pub fn by_length(&self) -> Vec<&Cause> {
        self.causes.shortest_first()
    }

    /// Returns the message of a test that fails.
    pub(crate) fn problems(&self) -> Option<String> {
        let mut lines = Vec::from_iter(self.by_cause().first().map(|Cause { seed, .. }| {
            format!("{self}\nto reproduce it: {SEED}={seed} and the same test, with --nocapture")
        }));
        // An empty shard is no failure: all searches of a test suite use the same number of shards, even those with fewer seeds.
        lines.extend((lines.is_empty() && !self.is_well() && !self.is_empty_shard()).then(|| self.to_string()));
        // One seed or one shard need not reach everything.
        let is_whole = matches!(variable(SEED), Ok(None)) && self.about.shard.1 < 2;
        for (kind, name) in self.tally.never().into_iter().filter(|_| is_whole) {
            lines.push(format!("the guest's property {name:?} ({kind}) was never reached in {} seeds", self.seeds));
        }
        (!lines.is_empty()).then(|| lines.join("\n"))
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (causes, name) = (self.by_cause(), &self.about.name);
        if causes.is_empty() {
            write!(f, "{} seeds of {name} {}", self.seeds, if self.is_well() { "passed" } else { "are no pass:" })?;
            let gaps = self.scope().gaps();
            return gaps.iter().filter(|gap| gap.prevents_pass).try_for_each(|gap| write!(f, "\n  {gap}"));
        }
        write!(f, "{} of {} seeds of {name} failed:", self.failed.len(), self.seeds)?;
        for Cause { seed, first, seeds, later } in causes.iter().take(SHOWN) {
            let followed = self.failures[seed].iter().filter(|failure| later.contains_key(failure.name()));
            for failure in std::iter::once(first).chain(followed.filter(|failure| *failure != first)) {
                write!(f, "\n  seed {seed}: {}", self.about.tested.describe(failure))?;
            }
            self.about.command(*seed).map_or(Ok(()), |command| write!(f, "\n    {command}"))?;
            if *seeds > 1 {
                write!(f, "\n  and {} more seeds in the same way", seeds - 1)?;
            }
        }
        if causes.len() > SHOWN { write!(f, "\n  and {} more causes", causes.len() - SHOWN) } else { Ok(()) }
    }
}
