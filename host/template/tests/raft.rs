//! Runs the node in raftbox: clusters of five nodes, each with another seed, and many checks.
//!
//! They are a quick check. Rarer bugs need about 1,000 seeds of `chaos` and of `deep`.
//!
//! The tests need the command `raftbox` on the path, or its path in the variable `RAFTBOX`. It builds this crate.

use std::env;
use std::process::Command;

/// Fails if raftbox finds a violation. The output has a command that repeats it.
fn hunt(arguments: &str) {
    let raftbox = env::var_os("RAFTBOX").unwrap_or_else(|| "raftbox".into());
    let mut hunt = Command::new(&raftbox);
    hunt.args(["hunt", "--quiet", "--guest", "."]).args(arguments.split(' '));
    let done = hunt.output().unwrap_or_else(|error| {
        panic!("cannot start {raftbox:?}: {error}. Install raftbox, or set RAFTBOX to the path of the command.")
    });
    let output = [done.stdout, done.stderr].concat();
    assert!(done.status.success(), "raftbox hunt {arguments} --guest .\n{}", String::from_utf8_lossy(&output));
}

#[test]
fn a_good_network() {
    hunt("calm --seeds 0..4");
}

#[test]
fn a_network_that_loses_messages() {
    hunt("lossy --seeds 0..16");
}

#[test]
fn crashes_partitions_and_bad_disks() {
    hunt("chaos --seeds 0..8");
}

#[test]
fn elections_and_writes_among_some_of_the_nodes() {
    hunt("deep --seeds 0..200");
}
