//! Runs the situations: the built-in scenarios that teach Raft, such as Figure 8 of the paper.
//!
//! Each situation has an `expect` section, which says what its run must show. A variant is the same scenario with a
//! change, such as a guest with a planted bug. A guest is a Raft node compiled to WebAssembly.

use crate::{finished, on_all_cores, wasmtime_by, wasmtime_with};
use raftbox_event::trace::Keep;
use raftbox_guest_bytes::BYTES;
use raftbox_mutants::{all, build, here};
use raftbox_scenario::expectation::Expectation;
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_scenario::step::Step;
use raftbox_scenario::{LIBRARY, Scenario, variants};
use raftbox_sim::engine::wasmtime::Wasmtime;
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

/// The seeds of each situation. Its steps are fixed, and a seed decides only the rest.
pub const SEEDS: Range<u64> = 1..6;

/// Returns the name of each file, and those of its variants.
pub fn with_variants(files: &[(&str, &str)]) -> impl Iterator<Item = String> {
    files.iter().flat_map(|(name, text)| {
        let variants = variants(name, text).into_iter().map(|variant| variant.whole);
        std::iter::once((*name).to_owned()).chain(variants)
    })
}

/// Returns all situations and their variants, each with its name.
///
/// # Panics
/// If one of them cannot be read.
#[must_use]
pub fn told() -> Vec<(String, Scenario)> {
    let read = |name: String| {
        let scenario = Scenario::built_in(&name, None).unwrap_or_else(|mistake| panic!("{mistake}"));
        (name, scenario)
    };
    with_variants(LIBRARY).map(read).filter(|(_, scenario)| scenario.expect.is_some()).collect()
}

/// Builds the guests with planted bugs that these situations name.
///
/// # Panics
/// If the patch of a bug does not apply, or its guest does not build.
#[must_use]
pub fn guests(situations: &[(String, Scenario)]) -> BTreeMap<String, Vec<u8>> {
    let names: BTreeSet<&str> = situations.iter().flat_map(|(_, scenario)| scenario.guests()).flatten().collect();
    let names: Vec<&str> = names.into_iter().collect();
    let mutants = all(here()).unwrap_or_else(|error| panic!("a patch does not apply any more: {error}"));
    build(here(), &mutants, Some(&names)).unwrap_or_else(|error| panic!("{error}"))
}

/// A scenario with the engine that runs it.
pub struct Ready {
    scenario: Scenario,
    hashes: Vec<String>,
    /// Its guests, compiled.
    pub engine: Rc<Wasmtime<Turn>>,
}

impl Ready {
    /// Compiles the guests that a scenario names.
    ///
    /// # Panics
    /// If one of them fails validation, or wasmtime does not work here.
    #[must_use]
    pub fn new(scenario: &Scenario, guests: &BTreeMap<String, Vec<u8>>) -> Self {
        let bytes = |name: &Option<&str>| name.map_or(BYTES, |name| &guests[name]);
        let used: Vec<&[u8]> = scenario.guests().iter().map(bytes).collect();
        let arena = scenario.arena;
        let engine = if used == [BYTES] { Ok(wasmtime_with(arena)) } else { wasmtime_by(&used, arena) };
        let engine = engine.unwrap_or_else(|error| panic!("{}: {error}", scenario.name));
        Self { scenario: scenario.clone(), hashes: used.iter().map(|guest| sha256(guest)).collect(), engine }
    }

    /// Returns the inputs of its run with a seed.
    #[must_use]
    pub fn header(&self, seed: u64) -> Header {
        let plan = Plan { scenario: self.scenario.clone(), seed, interventions: Vec::new() };
        Header::by(plan, self.hashes.clone())
    }

    /// Runs it to its end with a seed. `interventions` are the steps that a user would add in the page.
    #[must_use]
    pub fn run(&self, seed: u64, interventions: &[Step]) -> Simulation<Wasmtime<Turn>> {
        let mut header = self.header(seed);
        header.plan.interventions = interventions.to_vec();
        finished(Rc::clone(&self.engine), &header, Keep::Nothing)
    }
}

/// Returns the expectations of a scenario that these seeds do not meet, and the warnings of their runs.
///
/// # Panics
/// If a run aborts, or the scenario expects nothing.
#[must_use]
pub fn unmet(scenario: &Scenario, seeds: Range<u64>, guests: &BTreeMap<String, Vec<u8>>) -> Vec<String> {
    let ready = Ready::new(scenario, guests);
    let by_seed = |seed| {
        let simulation = ready.run(seed, &[]);
        let expectations = simulation.judge_expectations().listed();
        assert!(!expectations.is_empty());
        let unmet = expectations.iter().filter(|expectation| !expectation.is_met()).map(Expectation::to_string);
        let unmet = unmet.chain(simulation.remarks().iter().map(ToString::to_string));
        unmet.map(|unmet| format!("seed {seed}: {unmet}")).collect::<Vec<_>>()
    };
    seeds.flat_map(by_seed).collect()
}

/// Runs scenarios with their guests.
///
/// # Panics
/// If there is no scenario, or a seed does not meet an expectation.
pub fn assert_met(situations: &[(String, Scenario)], seeds: Range<u64>, guests: &BTreeMap<String, Vec<u8>>) {
    assert!(!situations.is_empty());
    let all = on_all_cores(situations, |(name, scenario)| (name, unmet(scenario, seeds.clone(), guests)));
    let failed = all.into_iter().filter(|(_, unmet)| !unmet.is_empty());
    let messages: Vec<_> = failed.map(|(name, unmet)| format!("{name}:\n  {}", unmet.join("\n  "))).collect();
    assert!(messages.is_empty(), "{}", messages.join("\n"));
}
