//! Each broken node is found by a seed that is known to show it, and such runs shrink to a few steps. The built-in node breaks
//! nothing in them.

use raftbox_test_support::scoreboard::{Broken, assert_each};

#[test]
fn every_broken_node_is_found_and_runs_shrink() {
    // To shrink them all takes over ten minutes of processor time. `scoreboard known` does that.
    let shrunk =
        ["commit_beyond_the_append", "duplicate_votes", "log_not_compared", "quorum_too_small", "vote_forgotten"];
    let check = |broken: &Broken<'_>| {
        if shrunk.contains(&&*broken.mutant.name) { broken.small().map(drop) } else { broken.known().map(drop) }
    };
    let checked = assert_each(None, check);
    assert!(checked.len() >= 44 && shrunk.iter().all(|name| checked.contains(&(*name).to_owned())), "{checked:?}");
}
