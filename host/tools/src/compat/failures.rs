//! The results of a search as earlier releases exported them, so that users' code keeps compiling.
//!
//! Those releases describe a failure as a [`Broken`], which has only its property, its event and a text. The current
//! code uses [`Failure`], which also has structured details. `store` converts to the old form, and `load` back.

use crate::conformance::{self, Case};
use crate::hunt;
use crate::hunt::causes::{self, Causes};
use crate::hunt::ledger::Entry;
use crate::hunt::tally::Tally;
use crate::search::{Observer, Summary};
use raftbox_event::trace::Digest;
use raftbox_scenario::compat::released::failures::Broken;
use raftbox_scenario::judgement::Failure;
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::atomic::AtomicBool;

pub(crate) fn store(failures: &[Failure]) -> Vec<Broken> {
    failures.iter().map(Failure::store).collect()
}

pub(crate) fn load(broken: &[Broken]) -> Vec<Failure> {
    broken.iter().map(Failure::load).collect()
}

/// The result of one seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// The seed.
    pub seed: u64,
    /// A hash of its run. Two runs with the same digest are the same run.
    pub digest: Digest,
    /// The number of events.
    pub events: u64,
    /// The failures, the earliest first. Empty if the run passed.
    pub broken: Vec<Broken>,
    /// The counts of its events.
    pub tally: Tally,
}

impl Outcome {
    /// Returns the failures of the run.
    #[must_use]
    pub fn failures(&self) -> &[Broken] {
        &self.broken
    }

    /// Whether the run passed.
    #[must_use]
    pub fn is_well(&self) -> bool {
        self.broken.is_empty()
    }
}

impl hunt::Outcome {
    /// Returns the released form.
    #[must_use]
    pub fn store(self) -> Outcome {
        let Self { seed, digest, events, failures, tally } = self;
        Outcome { seed, digest, events, broken: store(&failures), tally }
    }
}

impl Entry {
    /// Creates the entry for the outcome of a run with this name.
    #[must_use]
    pub fn of(run: &str, outcome: &Outcome) -> Self {
        let Outcome { seed, digest, broken, .. } = outcome;
        Self { run: run.to_owned(), seed: *seed, digest: digest.to_string(), broken: broken.clone() }
    }
}

/// A group of similar failures, which probably come from one bug.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cause {
    /// The seed that fails after the fewest events. It is the easiest one to understand.
    pub seed: u64,
    /// The first failure of that seed.
    pub first: Broken,
    /// The number of seeds with this cause.
    pub seeds: u64,
    /// The other properties that failed later in these runs, each with its number of seeds.
    pub later: BTreeMap<String, u64>,
}

impl Causes {
    /// Adds the failures of a seed, the first one first. Returns whether one of their causes is new.
    pub fn add(&mut self, seed: u64, broken: &[Broken]) -> bool {
        self.insert(seed, &load(broken))
    }

    /// Returns all causes. Those with the shortest runs come first.
    #[must_use]
    pub fn sorted(&self) -> Vec<&Cause> {
        let store = |causes::Cause { seed, first, seeds, later }| Cause { seed, first: first.store(), seeds, later };
        self.released.get_or_init(|| self.shortest_first().into_iter().cloned().map(store).collect()).iter().collect()
    }
}

impl Summary {
    /// Returns the different causes of the failures, each with its shortest run. One bug usually fails many seeds.
    #[must_use]
    pub fn causes(&self) -> Vec<&Cause> {
        self.causes.sorted()
    }
}

impl<F: FnMut(u64, &[Broken])> Observer for F {
    fn fail(&mut self, seed: u64, failures: &[Failure], _: bool) {
        self(seed, &store(failures));
    }
}

/// The result of a case of the conformance suite.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Every property held, and the run went as the scenario says.
    Passed,
    /// The failures.
    Violated(Vec<Broken>),
    /// The node lacks something that the scenario needs.
    NotApplicable(String),
}

impl Case {
    /// Runs the case. `guest` is the hash of the tested node's module. Returns `None` if `interrupted` became true.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn run<E: Engine<Turn>>(
        &self,
        engine: &Rc<E>,
        guest: &str,
        interrupted: &AtomicBool,
    ) -> Result<Option<Verdict>, Abort> {
        Ok(self.judge(engine, guest, None, interrupted)?.map(|verdict| match verdict {
            conformance::Verdict::Passed => Verdict::Passed,
            conformance::Verdict::Violated(failures) => Verdict::Violated(store(&failures)),
            conformance::Verdict::NotApplicable(why) => Verdict::NotApplicable(why),
        }))
    }
}
