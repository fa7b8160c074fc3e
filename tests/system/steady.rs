//! Tests that a harmless edit of a server's source, such as a rename, leaves the run of each seed unchanged. After
//! another edit, `raftbox replay` must say where the run first differs. `benches/drift` measures more edits.
//!
//! The *pace* is the measured duration of an election, which scales all fault times of the profile `chaos`. The key
//! `faults.pace` sets it to a fixed value.

#![cfg(unix)]

use crate::tools::{Shims, command_in, needs_go, output, raftbox_in, write_files};
use raftbox_test_support::in_checkout;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

/// The correct order in which the server of `tests/programs/ready` saves and sends.
const SAVE_AND_SEND: &str = "s.save(ready.HardState, ready.Entries)\n\t\t\ts.send(ready.Messages)";
/// The wrong order, which the tests plant as a bug.
const SEND_AND_SAVE: &str = "s.send(ready.Messages)\n\t\t\ts.save(ready.HardState, ready.Entries)";

/// Returns a copy of a folder in `tests/programs`.
fn copy_of(name: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let from = in_checkout("tests/programs").join(name).join(".");
    assert_eq!(output(Command::new("cp").arg("-R").arg(from).arg(folder.path())).1, 0);
    folder
}

fn replace(folder: &TempDir, file: &str, old: &str, new: &str) {
    let text = fs::read_to_string(folder.path().join(file)).unwrap();
    assert!(text.contains(old), "{file} lacks {old}");
    write_files(folder.path(), &[(file, &text.replace(old, new))]);
}

/// Runs a command that prints one run as JSON.
fn report(command: &mut Command) -> Value {
    let result = command.args(["--format", "json"]).output().unwrap();
    serde_json::from_slice(&result.stdout).unwrap_or_else(|_| panic!("{}", String::from_utf8_lossy(&result.stderr)))
}

/// Runs 12 seeds, and returns the events of each. `prepare` can change each command.
fn runs(folder: &Path, flags: &str, prepare: &dyn Fn(&mut Command)) -> Vec<String> {
    let mut runs = Vec::new();
    for seed in 1..=12 {
        let mut command = raftbox_in(folder, &format!("run cluster.toml --seed {seed} --events {flags}"));
        prepare(&mut command);
        runs.push(report(&mut command)["event_list"].to_string());
    }
    assert_eq!(BTreeSet::from_iter(&runs).len(), runs.len(), "each seed has its own run");
    runs
}

fn count_equal(before: &[String], after: &[String]) -> usize {
    before.iter().zip(after).filter(|(before, after)| before == after).count()
}

#[test]
fn names_in_go_change_no_run() {
    needs_go();
    let folder = copy_of("ready");
    let before = runs(folder.path(), "", &|_| ());
    for (old, new) in [("type server", "type peer"), ("*server", "*peer"), ("&server", "&peer"), ("start(", "launch(")]
    {
        replace(&folder, "main.go", old, new);
    }
    assert_eq!(count_equal(&before, &runs(folder.path(), "", &|_| ())), 12);

    // The control: raftbox interrupts goroutines in these seeds. So a further call, which adds a point at which that
    // can happen, must change some runs.
    replace(&folder, "main.go", "s.apply(ready.CommittedEntries)", "s.node.Status(); s.apply(ready.CommittedEntries)");
    assert!(count_equal(&before, &runs(folder.path(), "", &|_| ())) < 12);
}

#[test]
fn names_and_debug_information_in_rust_change_no_run() {
    const FLAGS: &str = "--for 500ms";
    let folder = copy_of("tokio");
    let before = runs(folder.path(), FLAGS, &|_| ());

    // raftbox looks for calls of `Weak::upgrade`, and must not take this function for one.
    replace(&folder, "src/main.rs", "execute(", "upgrade(");
    replace(&folder, "src/main.rs", "serve(", "handle(");
    // A longer constant must not move the heap, because the scheduler knows a lock by its address.
    replace(&folder, "src/main.rs", "the store is full", "the store is full, so it cannot take another key");
    assert_eq!(count_equal(&before, &runs(folder.path(), FLAGS, &|_| ())), 12);

    // raftbox overrides the user's flags for debug information, so only a script can add the last one.
    let shims = Shims::new();
    shims.add("rustc", r#"case $* in *wasm32-wasip2*) set -- "$@" -Cdebuginfo=2; echo >> "$0.used" ;; esac"#);
    let other_folder = copy_of("tokio");
    let with_shim = |command: &mut Command| _ = command.env("RUSTC", shims.path_of("rustc"));
    assert_eq!(count_equal(&before, &runs(other_folder.path(), FLAGS, &with_shim)), 12);
    assert!(shims.path_of("rustc.used").exists());
}

#[test]
fn the_printed_command_fixes_the_pace_and_gives_the_same_run() {
    needs_go();
    let folder = copy_of("ready");
    // No run meets this expectation. So each one fails, and prints the command that repeats it.
    replace(&folder, "cluster.toml", "for = \"1s\"", "profile = \"chaos\"\nexpect.facts = [\"elections = 999\"]");
    let run = |flags: &[&str]| report(raftbox_in(&folder, "run cluster.toml --seed 3").args(flags));

    let measured = run(&[]);
    let command = measured["reproduce"].as_str().unwrap();
    let (_, key) = command.split_once(" --set ").unwrap();
    let key = key.trim_matches('\'');
    assert!(key.starts_with("faults.pace="), "{command}");

    let fixed = run(&["--set", key]);
    for field in ["digest", "reproduce", "expectations"] {
        assert_eq!(fixed[field], measured[field], "{field}");
    }
    assert_eq!(measured["expectations"][1]["what"], "elections = 999");

    // The file can fix the pace too, and the flag wins over it.
    let slow = run(&["--set", "faults.pace=900ms"]);
    assert_ne!(slow["digest"], measured["digest"]);
    replace(&folder, "cluster.toml", "profile =", "faults.pace = \"900ms\"\nprofile =");
    assert_eq!(run(&[])["digest"], slow["digest"]);
    assert_eq!(run(&["--set", key])["digest"], measured["digest"]);
}

#[test]
fn replay_says_where_an_edit_first_changes_the_last_failure() {
    needs_go();
    let folder = copy_of("ready");
    replace(&folder, "cluster.toml", "for = \"1s\"", "profile = \"chaos\"\nfor = \"2s\"");
    replace(&folder, "main.go", SAVE_AND_SEND, SEND_AND_SAVE);
    let (said, code) = command_in(&folder, "cluster cluster.toml --seeds 1..3 --quiet");
    assert!(code == 1 && said.contains("faults.pace="), "{said}");

    let (said, code) = command_in(&folder, "replay --quiet");
    assert!(code == 1 && !said.contains("the last failure"), "the code is the same: {said}");

    replace(&folder, "main.go", "s.apply(ready.CommittedEntries)", "log.Print(1); s.apply(ready.CommittedEntries)");
    let (said, code) = command_in(&folder, "replay --quiet");
    assert!(code == 1 && said.contains("the events are the same as before, apart from the lines"), "{said}");

    // Slower elections would give another pace, and so another scenario.
    replace(&folder, "main.go", SEND_AND_SAVE, SAVE_AND_SEND);
    replace(&folder, "main.go", "ElectionTick: 3 *", "ElectionTick: 12 *");
    let (said, _) = command_in(&folder, "replay --quiet");
    assert!(said.contains("the first difference is event ") && said.contains("\nbefore  "), "{said}");
    assert!(!said.contains("the scenario or its flags have changed"), "{said}");

    replace(&folder, "main.go", "ElectionTick: 12 *", "ElectionTick: 3 *");
    replace(&folder, "main.go", SAVE_AND_SEND, SEND_AND_SAVE);
    assert_eq!(command_in(&folder, "cluster cluster.toml --seeds 1 --quiet").1, 1);
    let (said, _) = command_in(&folder, "replay --quiet --for 3s");
    assert!(said.contains("the scenario or its flags have changed"), "{said}");
}
