//! Two of the real servers of `raftbox new --servers` run, with each seed twice. `.ci/servers` runs all five, with more seeds.

#![cfg(unix)]

use crate::tools::{RAFTBOX, needs_go, output, with_caches};
use raftbox_test_support::in_checkout;
use std::process::Command;

fn holds(servers: &str) {
    let mut script = with_caches(Command::new("bash"));
    script.arg(in_checkout(".ci/servers")).args(["--once", "5", servers]).env("RAFTBOX", RAFTBOX);
    let (said, code) = output(&mut script);
    assert!(code == 0 && said.contains("5 seeds"), "{said}");
}

#[test]
fn hashicorp_raft_holds() {
    needs_go();
    holds("hashicorp-raft");
}

#[test]
fn openraft_holds() {
    holds("openraft");
}
