//! The situations that teach Raft: each run of the built-in node shows what its file says. `tests/system/situations.rs`
//! runs the variants with broken nodes.

use raftbox_scenario::Scenario;
use raftbox_scenario::parted;
use raftbox_test_support::situations::{SEEDS, assert_met, told, unmet};
use std::collections::{BTreeMap, BTreeSet};

#[test]
fn each_shows_what_it_says() {
    let mut told = told();
    told.retain(|(_, scenario)| scenario.guests() == [None]);
    assert_met(&told, SEEDS, &BTreeMap::new());
}

#[test]
fn there_are_twenty_and_what_breaks_is_what_is_broken() {
    let told = told();
    let names: BTreeSet<&str> = told.iter().map(|(name, _)| parted(name).0).collect();
    assert!(names.len() >= 20, "{names:?}");
    for (name, scenario) in &told {
        let is_broken = scenario.guests().iter().any(Option::is_some);
        let breaks = scenario.expect.as_ref().is_some_and(|expect| !expect.violates.is_empty());
        // A clock beyond what a lease allows for, a node that only takes longer, and a lost disk.
        let others = ["slow-clock:slow", "figure-7:by-one", "lost-disk:same-name"];
        assert!(is_broken == breaks || others.contains(&name.as_str()), "{name}");
    }
}

#[test]
fn the_usual_node_shows_what_is_said_of_a_broken_one_nowhere() {
    let told = told();
    for (name, scenario) in told.iter().filter(|(_, scenario)| scenario.guest.is_some()) {
        let usual = Scenario { guest: None, ..scenario.clone() };
        assert!(!unmet(&usual, 1..2, &BTreeMap::new()).is_empty(), "{name} says nothing that its guest has to do with");
    }
}
