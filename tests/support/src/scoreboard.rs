//! How soon broken nodes are found, by what, and how little is left of a run that shows them.

use crate::accounts::true_account;
use crate::{on_all_cores, wasmtime, wasmtime_of};
use raftbox::explain::failure::FailureAccount;
use raftbox::scenario::Scenario;
use raftbox::scenario::judgement::{Broken as Violation, EXPECTATION};
use raftbox::scenario::plan::{Header, Plan, sha256};
use raftbox::sim::engine::wasmtime::Wasmtime;
use raftbox::sim::world::turn::Turn;
use raftbox::tools::hunt::judge;
use raftbox::tools::shrink::{Shrunk, shrink};
use raftbox_mutants::{Mutant, all, build, here};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

/// How many seeds are tried where the one that was known to show it does so no more.
const SEEDS: u64 = 3_000;

/// A shrunk run has fewer steps than this.
const STEPS_MAX: usize = 40;

/// Whether a property was violated: what was expected of another node does not count.
fn is_violation(broken: &Violation) -> bool {
    broken.event.is_some() && broken.property != EXPECTATION
}

/// A built-in scenario by its name, or one of `host/tools/reports` by its path from the root.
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
    /// What is broken.
    pub mutant: &'a Mutant,
    engine: Rc<Wasmtime<Turn>>,
    sha256: String,
    scenario: Scenario,
}

/// A run in which a broken node violates a property.
#[derive(Clone, Debug)]
pub struct Found {
    /// What was run.
    pub header: Header,
    /// The property that was broken first there.
    pub first: String,
}

impl Found {
    /// Checks that the built-in node violates nothing in this run.
    fn controlled(self) -> Result<Self, String> {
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
    /// If the guest is not admitted, or there is no such scenario.
    pub fn new(mutant: &'a Mutant, guest: &[u8]) -> Result<Self, String> {
        let mut scenario = scenario(&mutant.scenario)?;
        // What a scenario expects of a broken node is what is looked for here.
        scenario.expect = None;
        // The known seeds are those with the default settings, and without bursts of faults.
        scenario.draw.clear();
        scenario.faults.burst = None;
        Ok(Self { mutant, engine: wasmtime_of(guest, scenario.arena)?, sha256: sha256(guest), scenario })
    }

    /// The first of these seeds by which it breaks its property. What else was broken on the way is noted.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn find(&self, seeds: Range<u64>, others: &mut BTreeSet<String>) -> Result<Option<Found>, String> {
        for seed in seeds {
            let plan = Plan { scenario: self.scenario.clone(), seed, interventions: Vec::new() };
            let header = Header::new(plan, self.sha256.clone());
            let broken = judge(Rc::clone(&self.engine), &header).map_err(|abort| abort.to_string())?.broken;
            let told: Vec<_> = broken.into_iter().filter(is_violation).collect();
            if told.iter().any(|broken| broken.property == self.mutant.property) {
                return Ok(Some(Found { header, first: told[0].property.clone() }));
            }
            others.extend(told.into_iter().map(|broken| broken.property));
        }
        Ok(None)
    }

    /// The run of the seed that is known to show it; the built-in node breaks nothing there.
    ///
    /// # Errors
    /// If it shows it no more, and which seed does; or if the built-in node breaks something; or if the engine failed.
    pub fn known(&self) -> Result<Found, String> {
        let (property, known) = (&self.mutant.property, self.mutant.seed);
        let mut others = BTreeSet::new();
        let Some(found) = self.find(known..known + 1, &mut others)? else {
            let found = self.find(0..SEEDS, &mut others)?;
            let seed = found.map(|found| found.header.plan.seed);
            return Err(format!(
                "seed {known} breaks {property} no more; of 0 to {SEEDS}, {seed:?} does, and {others:?} is broken"
            ));
        };
        found.controlled()
    }

    /// The account of the known run. `change` can falsify it.
    ///
    /// # Errors
    /// As [`known`](Self::known) has them; and if a line of the account is not true.
    pub fn account(&self, change: impl FnOnce(&mut FailureAccount)) -> Result<FailureAccount, String> {
        true_account(Rc::clone(&self.engine), &self.known()?.header.load(), change)
    }

    /// How many steps are left of that run when it is shrunk.
    ///
    /// # Errors
    /// As [`known`](Self::known) has them; and if too many steps are left, or the built-in node breaks the property in them.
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

    /// The number of steps that are left of a failing walk when it is shrunk. The built-in node passes them.
    ///
    /// # Errors
    /// If the walk passes, or the engine failed.
    pub fn shrunk_walk(&self, seed: u64) -> Result<usize, String> {
        let header = Header { guests: vec![self.sha256.clone()], ..crate::header("deep", seed, |_| ()) };
        let shrunk = shrink(Rc::clone(&self.engine), Some(wasmtime()), &header, None, &mut |_, _| ());
        shrunk.map(|shrunk| shrunk.len()).map_err(|failure| failure.to_string())
    }

    /// Shrinks a run in which it breaks its property to what the built-in node does not break.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn shrink(&self, found: &Found) -> Result<Shrunk, String> {
        let property = Some(self.mutant.property.as_str());
        shrink(Rc::clone(&self.engine), Some(wasmtime()), &found.header, property, &mut |_, _| ())
            .map_err(|failure| failure.to_string())
    }
}

/// Does something with each mutant that is broken, on as many threads as there are processors; what came of it, by name.
///
/// # Panics
/// If one of the threads does.
pub fn each<T: Send>(
    mutants: &[Mutant],
    guests: &BTreeMap<String, Vec<u8>>,
    does: impl Fn(&Broken<'_>) -> Result<T, String> + Sync,
) -> BTreeMap<String, Result<T, String>> {
    let one = |mutant: &Mutant| {
        let result = Broken::new(mutant, &guests[&mutant.name]).and_then(|broken| does(&broken));
        (mutant.name.clone(), result)
    };
    on_all_cores(mutants.iter().filter(|mutant| mutant.is_broken()), one).into_iter().collect()
}

/// Builds the broken nodes with these names, or all of them, and checks each. Returns the names of those that it checked.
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
