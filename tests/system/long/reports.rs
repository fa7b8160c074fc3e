//! Situations in which other implementations of Raft have failed, and faults that real use has shown: each file of
//! `host/tools/reports` says what is right, and the built-in node shows it under several seeds.

use raftbox_test_support::in_checkout;
use raftbox_test_support::situations::{assert_met, with_variants};
use raftbox_tools::conformance::REPORTS;
use raftbox_tools::conformance::scenario;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::ops::Range;

/// The seeds that each file and each variant runs under.
const SEEDS: Range<u64> = 0..5;

#[test]
fn the_command_knows_every_report() {
    let entries = fs::read_dir(in_checkout("host/tools/reports")).unwrap();
    let files = BTreeSet::from_iter(entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()));
    assert_eq!(files, REPORTS.iter().map(|(name, _)| format!("{name}.toml")).collect());
}

#[test]
fn the_built_in_node_does_what_each_report_says_is_right() {
    let read = |name: String| (name.clone(), scenario(&name, None).unwrap_or_else(|mistake| panic!("{mistake}")));
    assert_met(&Vec::from_iter(with_variants(REPORTS).map(read)), SEEDS, &BTreeMap::new());
}
