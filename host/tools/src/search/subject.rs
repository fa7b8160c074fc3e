//! The *subject* of a search: the cluster or the test whose seeds it runs.
//!
//! A search knows nothing about guests (Raft nodes written for raftbox), ordinary programs or tests. Each of them
//! provides a [`Searchable`], a set of callbacks. An engine, which executes the nodes, cannot move between threads. So
//! each thread of the search creates its own [`Worker`], and calls it for one seed after the other.
//!
//! [`About`] describes the search. The *ledger*, the file with the result of each seed, stores that description. So
//! `raftbox merge` can print a report without the subject.

use crate::compat::ledgers::SearchQuirks;
use crate::hunt::groups::Tested;
use crate::hunt::ledger::Before;
use crate::hunt::recorded_runs::RecordedRuns;
use crate::hunt::{Outcome, judge_and_record, judge_twice_until, judge_until};
use crate::masking::Secrets;
use crate::measure::command_with_seed;
use crate::scope::{KeptGoal, Scope};
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The number of seeds of a search that only its budget ends. No machine can run them all, and JSON can hold each.
pub const OPEN_SEED_COUNT: u64 = 1_000_000_000_000;

/// Runs the seeds of one thread. It returns `None` for a seed that the user has ended.
pub type Worker<'a> = Box<dyn FnMut(u64) -> Result<Option<Outcome>, Abort> + 'a>;

/// The way in which a search runs each seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunMode {
    /// Once. A cluster of programs ends soon after a certain violation.
    UntilViolation,
    /// Once, and to its end.
    ToEnd,
    /// Twice, and to its end. The runs must be equal.
    Twice,
}

/// Creates a worker.
type CreateWorker<'a> = Box<dyn Fn(RunMode) -> Result<Worker<'a>, Abort> + Sync + 'a>;

/// Takes the text of a ledger. It fails with the number of an invalid line.
type ReadLedger<'a> = Box<dyn Fn(&str) -> Result<Before, usize> + 'a>;

/// The files that programs read while they run. A seed that has passed runs again if one of them changes.
pub trait Inputs {
    /// Returns the files and folders that the programs have read since the last call.
    fn take_used(&self) -> Vec<PathBuf>;
    /// Returns the content of a file or folder, which the ledger hashes.
    fn content(&self, path: &Path) -> Vec<u8>;
}

/// The numbers of the probes that have fired, by the hash of the build that has these probes.
pub type FiredProbes = BTreeMap<String, BTreeSet<u32>>;

/// The *probes* of `--cover`, each of which records that a line has run. The ledger keeps them, so that a resumed
/// search also has the lines of the seeds that it skips.
pub trait Probes {
    /// Returns the probes that have fired so far, with an entry for each build.
    fn fired(&self) -> FiredProbes;
    /// Marks the probes that have fired in an earlier search.
    fn restore(&self, earlier: &FiredProbes);
}

/// See [`Searchable::forecast`].
pub(super) type Forecast<'a> = Box<dyn Fn(u64, u64) + 'a>;

/// A cluster or a test that is ready to run.
pub struct Searchable<'a> {
    /// Its description.
    pub about: About,
    /// The name of its runs in a ledger.
    pub run_name: String,
    /// Reads its earlier results from a ledger, or returns the number of a wrong line.
    pub read_earlier_results: ReadLedger<'a>,
    /// The values that its ledger must not quote.
    pub secrets: Secrets,
    /// The files of the host that its programs read. Guests read none.
    pub inputs: Option<Box<dyn Inputs + 'a>>,
    /// Its probes, if the search counts lines.
    pub probes: Option<&'a dyn Probes>,
    /// Creates the worker of a thread.
    pub create_worker: CreateWorker<'a>,
    /// Receives the number of seeds that have started, and the number that will probably follow. The engine of programs
    /// uses them to choose its WebAssembly compiler.
    pub forecast: Option<Forecast<'a>>,
    /// Returns whether its runs wait for a compiler. That time does not count against a budget.
    pub is_compiling: fn() -> bool,
    /// Describes the run of a seed.
    pub describe_run: Box<dyn Fn(u64) -> Result<String, Abort> + 'a>,
}

impl<'a> Searchable<'a> {
    /// Takes the outcome of its only seed from a run that the caller has made. `None` says that the user has ended that
    /// run.
    pub fn reuse_outcome(&mut self, outcome: Option<Outcome>) {
        self.create_worker = Box::new(move |_mode| {
            let outcome = outcome.clone();
            Ok(Box::new(move |_seed| Ok(outcome.clone())))
        });
    }

    /// Returns a worker that runs a cluster, and checks its properties. `interrupted` ends a run without a result.
    ///
    /// A *kept file* is a saved regression test, and its `kept_goal` is to judge a property in a certain situation.
    /// With such a goal, each outcome also says whether its run has reached that situation.
    ///
    /// A cluster of programs has `recorded_runs`. Without them, each run goes to its end.
    ///
    /// # Errors
    /// If `create_engine` fails.
    pub fn cluster_worker<E: Engine<Turn> + 'a>(
        create_engine: impl Fn() -> Result<Rc<E>, Abort>,
        header_for_seed: impl Fn(u64) -> Header + 'a,
        kept_goal: Option<&'a KeptGoal>,
        mode: RunMode,
        recorded_runs: Option<&'a RecordedRuns>,
        interrupted: &'a AtomicBool,
    ) -> Result<Worker<'a>, Abort> {
        let engine = create_engine()?;
        let second_engine = if mode == RunMode::Twice { Some(create_engine()?) } else { None };

        Ok(Box::new(move |seed| {
            let header = header_for_seed(seed);
            let outcome = match (&second_engine, recorded_runs) {
                (Some(second), _) => judge_twice_until(&[Rc::clone(&engine), Rc::clone(second)], &header, interrupted),
                (None, Some(runs)) => {
                    judge_and_record(Rc::clone(&engine), &header, mode == RunMode::UntilViolation, runs, interrupted)
                }
                (None, None) => judge_until(Rc::clone(&engine), &header, interrupted),
            };
            // An interrupt aborts a running program. That abort is no error, and the seed has no result.
            if interrupted.load(Ordering::Relaxed) {
                return Ok(None);
            }

            let mut outcome = outcome?;
            if let (Some(outcome), Some(goal)) = (&mut outcome, kept_goal) {
                outcome.tally.recorded.add_situation(goal, outcome.broken.iter().any(Failure::is_violation));
            }
            Ok(outcome)
        }))
    }
}

/// Everything that a report says about a search beside its results. A ledger keeps it for `raftbox merge`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct About {
    /// The kind of code that the search runs: `guests`, `programs` or `test`.
    pub tested: Tested,
    /// The command whose report it has, such as `hunt` or `go test`.
    pub tool: String,
    /// The file, package or scenario, as the user wrote it.
    pub name: String,
    /// The flags that change its runs, each with a leading space.
    pub flags: String,
    /// The name of the scenario, and its number of nodes.
    pub scenario: (String, u32),
    /// The command that repeats a run: the parts before and after the seed.
    pub command: Option<[String; 2]>,
    /// The seeds of all shards.
    pub seeds: Range<u64>,
    /// The number of this shard, from 1, and the number of shards.
    pub shard: (u64, u64),
    /// Whether it stops after some time.
    pub has_budget: bool,
    /// Whether it stops after a failure.
    pub fails_fast: bool,
    /// Whether each seed runs twice. Format 3 and older lack this field, `variant` and `folder`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub twice: Option<bool>,
    /// A hash of the keys that decide the result, and are no part of `run`: the scenario's expectations, and the
    /// sources of its `files`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub variant: Option<String>,
    /// A hash of the absolute folder of a cluster file. Its programs see its neighbours, which can differ in another
    /// folder.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub folder: Option<String>,
    /// The part of its scope that is known before the first seed.
    #[serde(skip_serializing_if = "Scope::is_empty")]
    pub scope: Scope,
    /// Identifies the command that started the search, by that command's first test program and flags. A program
    /// without tests is accepted only if another one with the same `invocation` has tests.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub invocation: Option<String>,
    /// The name of the test program that its command runs next.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// The messages of the compiler, if its programs do not build.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub build: Option<String>,
    /// With `--compare`: the position of its value in the list, and its label, such as `nodes=3`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compared: Option<(u32, String)>,
    /// With `--compare`: the labels of all values, in their order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub comparison: Vec<String>,
}

impl About {
    /// The `shard` of a search that one machine runs alone.
    pub(super) const UNSHARDED: (u64, u64) = (1, 1);

    /// Whether the passes of an earlier search with the same run count for this one.
    pub(super) fn accepts_passes_of(&self, earlier: &Self) -> bool {
        // A seed that ran once has not shown that it is deterministic.
        if self.twice == Some(true) && earlier.twice != Some(true) {
            return false;
        }
        let has_same_checks = earlier.variant == self.variant && earlier.folder == self.folder;
        has_same_checks || SearchQuirks::from_stored(earlier).lacks_variant
    }

    /// Whether it has so many seeds that only its budget ends it.
    #[must_use]
    pub fn is_open_ended(&self) -> bool {
        self.seeds.end.saturating_sub(self.seeds.start) == OPEN_SEED_COUNT
    }

    /// Whether a seed belongs to this shard. Of the seeds `10..20`, shard 2 of 4 has 11, 15 and 19.
    #[must_use]
    pub fn shard_contains(&self, seed: u64) -> bool {
        let (shard_number, shard_count) = self.shard;
        self.seeds.contains(&seed) && (seed - self.seeds.start) % shard_count + 1 == shard_number
    }

    /// Returns the command that repeats a run.
    #[must_use]
    pub fn reproduction_command(&self, seed: u64) -> Option<String> {
        self.command.as_ref().map(|command| command_with_seed(command, seed))
    }
}
