//! The account of a standstill shows the first of a node's halts. That is the harm only if the cluster needs that node.

use raftbox_test_support::accounts::true_account;
use raftbox_test_support::{header_of, wasmtime};

/// Runs a cluster in which S1's disk rots. Returns the mark of the only halt in its account, and that account.
fn halt(keys: &str) -> (char, String) {
    let rots = "{ at = '1s', do = 'crash', node = 'S1' }, { at = '1100ms', do = 'rot', node = 'S1' },
        { at = '1200ms', do = 'restart', node = 'S1' }, { at = '2s', do = 'restart', node = 'S1' }";
    let header = header_of(&format!("{keys}\nstep = [{rots}]"), 1);
    let account = true_account(wasmtime(), &header, |_| ()).unwrap();
    let halts = Vec::from_iter(account.chain.iter().filter(|line| line.text.contains("halts")));
    assert!(halts.len() == 1 && halts[0].at == 1_200_000 && halts[0].text.ends_with("in the same way"), "{account}");
    assert!(account.unknown.is_some(), "{account}");
    (halts[0].mark, account.to_string())
}

#[test]
fn the_first_halt_of_a_needed_node_is_the_harm() {
    let (mark, account) = halt("nodes = 1\nfor = '3s'");
    assert!(mark == '✗' && account.contains("S1's disk corrupts"), "{account}");
}

#[test]
fn the_halt_of_a_node_that_a_majority_can_do_without_is_not() {
    // Messages take longer than an election timeout.
    let (mark, account) = halt("nodes = 3\nfor = '15s'\nnode.pre_vote = false\nnetwork.latency = ['400ms', '400ms']");
    assert!(mark == '▲' && account.contains("candidate in term"), "{account}");
}
