//! Each broken node is found by a seed that is known to show it, and such runs shrink to a few steps. The built-in node breaks
//! nothing in them.

use raftbox_mutants::{all, build, here};
use raftbox_test_support::scoreboard::{Broken, each};

#[test]
fn every_broken_node_is_found_and_runs_shrink() {
    let mutants = all(here()).unwrap_or_else(|wrong| panic!("a patch does not apply any more: {wrong}"));
    let guests = build(here(), &mutants, None).unwrap();
    // To shrink them all takes over ten minutes of processor time. `scoreboard known` does that.
    let shrunk =
        ["commit_beyond_the_append", "duplicate_votes", "log_not_compared", "quorum_too_small", "vote_forgotten"];
    assert!(shrunk.iter().all(|name| guests.contains_key(*name)));
    let check = |broken: &Broken<'_>| {
        if shrunk.contains(&&*broken.mutant.name) { broken.small().map(drop) } else { broken.known().map(drop) }
    };
    let mut results = each(&mutants, &guests, check);
    assert!(results.len() >= 44, "{} are there", results.len());
    results.retain(|_, result| result.is_err());
    assert!(results.is_empty(), "{results:#?}");
}
