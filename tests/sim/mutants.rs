//! Broken nodes are found, each by the property that it is expected to break, and in a run in which the built-in node breaks
//! nothing.
//!
//! Each node takes about ten seconds to build, so this test has one for each of five rules. `tests/system/mutants.rs` has all.

use raftbox_mutants::{all, build, here};
use raftbox_test_support::scoreboard::each;

#[test]
fn five_broken_nodes_are_found() {
    let names =
        ["earlier_terms_counted", "log_not_compared", "quorum_too_small", "read_unconfirmed", "vote_not_durable"];
    let mut mutants = all(here()).unwrap();
    let guests = build(here(), &mutants, Some(&names)).unwrap();
    mutants.retain(|mutant| guests.contains_key(&mutant.name));
    let mut shown = each(&mutants, &guests, |broken| broken.known().map(|_| ()));
    assert_eq!(shown.len(), names.len());
    shown.retain(|_, result| result.is_err());
    assert!(shown.is_empty(), "{shown:#?}");
}
