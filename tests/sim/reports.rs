//! Situations in which other implementations of Raft have failed, and faults that real use has shown: each file of `host/tools/reports`
//! says what is right, and the built-in node shows it under several seeds.

use raftbox::scenario::{Scenario, parted, variants};
use raftbox::tools::conformance::REPORTS;
use raftbox_test_support::in_checkout;
use raftbox_test_support::situations::assert_met;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::ops::Range;

/// The seeds that each file and each variant runs under.
const SEEDS: Range<u64> = 0..5;

/// Every file of `host/tools/reports` and each of its variants, by name: `slow-syncs.toml`, `slow-syncs.toml:slower`.
fn reports() -> Vec<(String, Scenario)> {
    let mut reports = Vec::new();
    for entry in fs::read_dir(in_checkout("host/tools/reports")).unwrap() {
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
    assert_met(&reports(), SEEDS, &BTreeMap::new());
}
