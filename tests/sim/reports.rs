//! Situations in which other implementations of Raft have failed, and faults that real use has shown: each file of `host/tools/reports`
//! says what is right, and the built-in node shows it under several seeds.

use raftbox::event::trace::Keep;
use raftbox::scenario::expectation::Expectation;
use raftbox::scenario::{Scenario, parted, variants};
use raftbox::sim::simulation::Simulation;
use raftbox::tools::conformance::REPORTS;
use raftbox_test_support::on_all_cores;
use raftbox_test_support::situations::Ready;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::ops::Range;
use std::path::Path;
use std::rc::Rc;

/// The seeds that each file and each variant runs under.
const SEEDS: Range<u64> = 0..5;

/// Every file of `host/tools/reports` and each of its variants, by name: `slow-syncs.toml`, `slow-syncs.toml:slower`.
fn reports() -> Vec<(String, Scenario)> {
    let mut reports = Vec::new();
    for entry in fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../host/tools/reports")).unwrap() {
        let path = entry.unwrap().path();
        let file = path.file_name().unwrap().to_string_lossy().into_owned();
        let text = fs::read_to_string(&path).unwrap();
        let variants = variants(&file, &text).into_iter().map(|variant| variant.whole);
        for name in std::iter::once(file.clone()).chain(variants) {
            let scenario = Scenario::read_variant(&file, &text, parted(&name).1, None);
            reports.push((name, scenario.unwrap_or_else(|mistake| panic!("{mistake}"))));
        }
    }
    reports
}

/// The expectations that a run does not meet, and the steps that had no effect, for each seed.
fn unmet(name: &str, scenario: &Scenario) -> Vec<String> {
    let ready = Ready::new(scenario, &BTreeMap::new());
    let by_seed = |seed| {
        let mut simulation = Simulation::new(Rc::clone(&ready.engine), &ready.header(seed), Keep::Nothing).unwrap();
        simulation.run().unwrap();
        let expectations = simulation.expectations();
        let unmet = expectations.iter().filter(|expectation| !expectation.is_met()).map(Expectation::to_string);
        let unmet = unmet.chain(simulation.remarks().iter().map(ToString::to_string));
        unmet.map(|unmet| format!("{name}, seed {seed}: {unmet}")).collect::<Vec<_>>()
    };
    SEEDS.flat_map(by_seed).collect()
}

#[test]
fn the_command_knows_every_report() {
    let files: BTreeSet<String> = reports().into_iter().map(|(name, _)| name.replace(".toml", "")).collect();
    let known = REPORTS.iter().flat_map(|(name, text)| {
        std::iter::once((*name).to_owned()).chain(variants(name, text).into_iter().map(|variant| variant.whole))
    });
    assert_eq!(files, known.collect());
}

#[test]
fn the_built_in_node_does_what_each_report_says_is_right() {
    let reports = reports();
    assert!(!reports.is_empty());
    let silent = reports.iter().find(|(_, scenario)| scenario.expect.is_none());
    assert!(silent.is_none(), "{} expects nothing", silent.map_or("", |(name, _)| name));
    let mut unmet = on_all_cores(&reports, |(name, scenario)| unmet(name, scenario)).concat();
    unmet.sort();
    assert!(unmet.is_empty(), "{}", unmet.join("\n"));
}
