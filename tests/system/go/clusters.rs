//! Tests clusters of Go programs that speak TCP, with the servers and the client in `tests/programs/register`.
//!
//! An *account* is the explanation that raftbox prints for a failure.

use crate::tools::{OPTIMIZING, needs_go, output, raftbox, raftbox_in};
use raftbox_test_support::in_checkout;
use raftbox_test_support::manual::block_with;
use raftbox_test_support::shown::missing_line;
use std::fs;

#[test]
fn the_manual_shows_the_account_of_the_register() {
    needs_go();
    let manual = fs::read_to_string(in_checkout("docs/failures/common-failures.md")).unwrap();
    let session = block_with(&manual, "$ raftbox test careless.toml");
    let (command, account) = session.trim_start_matches("$ raftbox ").split_once("\n ...\n").unwrap();
    let failure_of = |command: &str| {
        let (said, code) = output(raftbox_in(in_checkout("tests/programs/register"), command).envs(OPTIMIZING));
        assert_eq!(code, 1, "{said}");
        said
    };
    let version = output(std::process::Command::new("go").args(["env", "GOVERSION"])).0;
    let (said, expected) = match manual.contains(&format!("With Go {}:", version.trim().trim_start_matches("go"))) {
        true => (failure_of(command), account),
        // With another version of Go each seed is another run, so any seed may break the same promise.
        false => (failure_of("cluster careless.toml --seeds 0..64 --fail-fast"), "... (linearizability)"),
    };
    assert_eq!(missing_line(expected, &said), None, "{said}");
}

#[test]
fn go_programs_speak_tcp_and_their_history_is_checked() {
    needs_go();
    // Shrinking takes dozens of runs, so optimised machine code pays here.
    let command = |args: &[&str]| output(raftbox(args).envs(OPTIMIZING));
    let register = in_checkout("tests/programs/register");
    let text = fs::read_to_string(register.join("cluster.toml")).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let [good, bad, small] = ["good.toml", "bad.toml", "small.toml"].map(|name| folder.path().join(name));
    let text = text.replace("\"./", &format!("\"{}/", register.to_str().unwrap().replace('\\', "/")));
    // A third of the example's time is enough, if its faults are three times as frequent.
    let text = text.replace("\"3s\"", "\"1s\"").replace("\"10s\"", "\"3s\"");
    let with_args = |args: &str| text.replace("/client\"", &format!("/client\"\nargs = ['-for=3s', {args}]"));
    fs::write(&good, with_args("")).unwrap();
    fs::write(&bad, with_args("'-careful=false'")).unwrap();
    let [good, bad, small] = [&good, &bad, &small].map(|path| path.to_str().unwrap());

    let (said, code) = command(&["cluster", good, "--seeds", "0..4", "--twice"]);
    assert_eq!(code, 0, "{said}");

    // Many seeds fail. The version of Go decides which.
    let (said, code) = command(&["cluster", bad, "--seeds", "3..64", "--fail-fast", "--shrink", small]);
    assert!(code == 1 && said.contains("linearizability by event "), "{said}");
    let account = said.split_once("Account of the shrunk run").unwrap_or_else(|| panic!("{said}")).1;
    for fact in ["but it had to be", "alone", "has passed)"] {
        assert!(account.contains(fact), "no {fact:?} in {said}");
    }
    let (said, code) = command(&["cluster", small]);
    assert!(code == 1 && said.contains("C1 connects to S1:7000") && said.contains("✗ linearizability "), "{said}");
}
