//! Runs mutants, to test that raftbox finds their bugs and shrinks the failing runs.
//!
//! A [`Mutant`], or broken node, is the built-in Raft with a patch that plants one bug. The patch names a scenario, a
//! known seed that exposes the bug, and the property that is then violated. Shrinking removes steps from a failing run
//! for as long as it still fails. Each result has a control: the correct built-in node must pass the same run.

use crate::accounts::true_account;
use crate::{on_all_cores, shrink, wasmtime, wasmtime_of};
use raftbox_explain::failure::FailureAccount;
use raftbox_mutants::{Mutant, all, build, here};
use raftbox_scenario::Scenario;
use raftbox_scenario::judgement::{EXPECTATION, Failure};
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_sim::engine::wasmtime::Wasmtime;
use raftbox_sim::world::turn::Turn;
use raftbox_tools::hunt::judge;
use raftbox_tools::shrink::Shrunk;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

/// The number of seeds to search for a replacement if the known seed no longer exposes the bug.
const FALLBACK_SEEDS: u64 = 3_000;

/// A shrunk run has fewer steps than this.
const STEPS_MAX: usize = 40;

/// Whether a failure violates a property at some event. A scenario's unmet expectation does not count.
fn is_violation(broken: &Failure) -> bool {
    broken.event.is_some() && broken.property != EXPECTATION
}

/// Loads a built-in scenario by its name, or a file in `host/tools/reports` by its path in the checkout.
fn scenario(name: &str) -> Result<Scenario, String> {
    let scenario = if name.contains('/') {
        let text = std::fs::read_to_string(here().join(name)).map_err(|error| format!("{name}: {error}"))?;
        Scenario::read(name, &text, None)
    } else {
        Scenario::built_in(name, None)
    };
    scenario.map_err(|mistake| mistake.to_string())
}

/// A broken node, ready to run.
pub struct Broken<'a> {
    /// The planted bug.
    pub mutant: &'a Mutant,
    engine: Rc<Wasmtime<Turn>>,
    sha256: String,
    scenario: Scenario,
}

/// A run in which a broken node violates a property.
#[derive(Clone, Debug)]
pub struct Found {
    /// The inputs of the run.
    pub header: Header,
    /// The first property that the run violates.
    pub first: String,
}

impl Found {
    /// Checks that the built-in node violates nothing in this run.
    fn check_control(self) -> Result<Self, String> {
        let broken = judge(wasmtime(), &self.header).map_err(|abort| abort.to_string())?.broken;
        match broken.iter().find(|broken| is_violation(broken)) {
            Some(broken) => Err(format!("the built-in node breaks {} as well", broken.property)),
            None => Ok(self),
        }
    }
}

impl<'a> Broken<'a> {
    /// Compiles its guest.
    ///
    /// # Errors
    /// If the guest fails validation, or there is no such scenario.
    pub fn new(mutant: &'a Mutant, guest: &[u8]) -> Result<Self, String> {
        let mut scenario = scenario(&mutant.scenario)?;
        // A violation must show as a failure, even if the scenario expects one.
        scenario.expect = None;
        // The known seeds were found without randomly drawn settings, and without bursts of faults.
        scenario.draw.clear();
        scenario.faults.burst = None;
        Ok(Self { mutant, engine: wasmtime_of(guest, scenario.arena)?, sha256: sha256(guest), scenario })
    }

    /// Returns the first of these seeds that violates the mutant's property. Adds the properties that earlier seeds
    /// violate to `others`.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn find(&self, seeds: Range<u64>, others: &mut BTreeSet<String>) -> Result<Option<Found>, String> {
        for seed in seeds {
            let plan = Plan { scenario: self.scenario.clone(), seed, interventions: Vec::new() };
            let header = Header::new(plan, self.sha256.clone());
            let broken = judge(Rc::clone(&self.engine), &header).map_err(|abort| abort.to_string())?.broken;
            let violations: Vec<_> = broken.into_iter().filter(is_violation).collect();
            if violations.iter().any(|broken| broken.property == self.mutant.property) {
                return Ok(Some(Found { header, first: violations[0].property.clone() }));
            }
            others.extend(violations.into_iter().map(|broken| broken.property));
        }
        Ok(None)
    }

    /// Runs the known seed.
    ///
    /// # Errors
    /// If it no longer exposes the bug, the built-in node fails it too, or the engine failed. In the first case, the
    /// message suggests another seed.
    pub fn known(&self) -> Result<Found, String> {
        let property = &self.mutant.property;
        let known = self.mutant.seed;
        let mut others = BTreeSet::new();
        let Some(found) = self.find(known..known + 1, &mut others)? else {
            let found = self.find(0..FALLBACK_SEEDS, &mut others)?;
            let seed = found.map(|found| found.header.plan.seed);
            return Err(format!(
                "seed {known} breaks {property} no more; of 0 to {FALLBACK_SEEDS}, {seed:?} does, and {others:?} is broken"
            ));
        };
        found.check_control()
    }

    /// Returns the explanation of the known run's failure. `change` can falsify it before it is checked.
    ///
    /// # Errors
    /// Those of [`known`](Self::known), or if a line of the explanation is not true.
    pub fn account(&self, change: impl FnOnce(&mut FailureAccount)) -> Result<FailureAccount, String> {
        true_account(Rc::clone(&self.engine), &self.known()?.header, change)
    }

    /// Shrinks the known run, and returns the number of steps that are left.
    ///
    /// # Errors
    /// Those of [`known`](Self::known), or if too many steps are left, or the built-in node also fails the shrunk run.
    pub fn small(&self) -> Result<usize, String> {
        let found = self.known()?;
        let shrunk = self.shrink(&found)?;
        let steps = shrunk.len();
        let good = Header { plan: shrunk.plan, ..found.header };
        let broken = judge(wasmtime(), &good).map_err(|abort| abort.to_string())?.broken;
        match broken.iter().find(|broken| broken.property == self.mutant.property) {
            Some(broken) => Err(format!("the built-in node breaks it as well: {broken:?}")),
            None if steps >= STEPS_MAX => Err(format!("{steps} steps are left")),
            None => Ok(steps),
        }
    }

    /// Shrinks a failing seed of the scenario `deep`, and returns the number of steps that are left.
    ///
    /// # Errors
    /// If the seed passes, or the engine failed.
    pub fn shrunk_walk(&self, seed: u64) -> Result<usize, String> {
        let header = Header { guests: vec![self.sha256.clone()], ..crate::header("deep", seed, |_| ()) };
        let shrunk = shrink(Rc::clone(&self.engine), Some(wasmtime()), &header, None, &mut |_, _| ());
        shrunk.map(|shrunk| shrunk.len()).map_err(|failure| failure.to_string())
    }

    /// Shrinks a failing run to one that the mutant still fails, and the built-in node passes.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn shrink(&self, found: &Found) -> Result<Shrunk, String> {
        let property = Some(self.mutant.property.as_str());
        shrink(Rc::clone(&self.engine), Some(wasmtime()), &found.header, property, &mut |_, _| ())
            .map_err(|failure| failure.to_string())
    }
}

/// Calls `function` for each broken mutant, on all cores. Returns the results by the mutant's name.
///
/// # Panics
/// If `function` panics.
pub fn each<T: Send>(
    mutants: &[Mutant],
    guests: &BTreeMap<String, Vec<u8>>,
    function: impl Fn(&Broken<'_>) -> Result<T, String> + Sync,
) -> BTreeMap<String, Result<T, String>> {
    let run_one = |mutant: &Mutant| {
        let result = Broken::new(mutant, &guests[&mutant.name]).and_then(|broken| function(&broken));
        (mutant.name.clone(), result)
    };
    on_all_cores(mutants.iter().filter(|mutant| mutant.is_broken()), run_one).into_iter().collect()
}

/// Builds the broken nodes with these names, or all of them, and checks each. Returns the names of those that it
/// checked.
///
/// # Panics
/// If a node does not build, or fails its check.
pub fn assert_each(names: Option<&[&str]>, check: impl Fn(&Broken<'_>) -> Result<(), String> + Sync) -> Vec<String> {
    let mut mutants = all(here()).unwrap_or_else(|wrong| panic!("a patch does not apply any more: {wrong}"));
    let guests = build(here(), &mutants, names).unwrap_or_else(|wrong| panic!("{wrong}"));
    mutants.retain(|mutant| guests.contains_key(&mutant.name));
    let (passed, failed): (Vec<_>, Vec<_>) =
        each(&mutants, &guests, check).into_iter().partition(|(_, result)| result.is_ok());
    assert!(failed.is_empty(), "{failed:#?}");
    passed.into_iter().map(|(name, _)| name).collect()
}
