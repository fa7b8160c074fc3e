//! Broken nodes are found, each by the property that it is expected to break, and in a run in which the built-in node breaks
//! nothing.
//!
//! Each node takes about ten seconds to build, so this test has one for each of five rules. `tests/system/mutants.rs` has all.

use raftbox_test_support::scoreboard::assert_each;

#[test]
fn five_broken_nodes_are_found() {
    let names =
        ["earlier_terms_counted", "log_not_compared", "quorum_too_small", "read_unconfirmed", "vote_not_durable"];
    assert_eq!(assert_each(Some(&names), |broken| broken.known().map(drop)), names);
}
