//! Broken nodes are found, each by the property that it is expected to break, and in a run in which the built-in node breaks
//! nothing.
//!
//! This test has the broken nodes that lessons use, since other tests build them anyway. `tests/system/mutants.rs` has all.

use raftbox_mutants::{all, here};
use raftbox_test_support::scoreboard::each;
use raftbox_test_support::situations::{guests, told};

#[test]
fn the_broken_nodes_of_lessons_are_found() {
    let guests = guests(&told());
    let mut mutants = all(here()).unwrap();
    mutants.retain(|mutant| guests.contains_key(&mutant.name));
    let shown = each(&mutants, &guests, |broken| broken.known().map(|_| ()));
    assert!(shown.len() >= 15, "{} are there", shown.len());
    let wrong: Vec<_> = shown.iter().filter_map(|(name, result)| Some((name, result.as_ref().err()?))).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}
