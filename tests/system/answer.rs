//! Tests the commands that need no arguments. `raftbox test` finds the project in its folder, and `replay`, `shrink`
//! and `show` then use the last failure there.
//!
//! A *guest* is a Raft node that is written for raftbox's interface; `raftbox new` creates one. Exit code 1 is a
//! failure, and 2 is an error.

use crate::tools::{RAFTBOX, brief_raftbox, folder_with, needs_go, output, with_caches, write_files};
use raftbox_test_support::folder::Folder;
use std::fs;
use std::path::Path;
use std::process::Command;

/// Runs a command in a folder, checks its exit code, and returns its output.
fn run_in(folder: impl AsRef<Path>, line: &str, expected_code: i32) -> String {
    let mut command = brief_raftbox(&Vec::from_iter(line.split(' ')));
    // This browser prints the file that it gets.
    let (text, code) = output(command.current_dir(folder).env("BROWSER", "cat"));
    assert_eq!(code, expected_code, "{line}\n{text:.3000}");
    text
}

fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "the output lacks {part:?}:\n{text:.3000}");
    }
}

#[test]
fn a_bug_in_a_guest_needs_no_argument_from_the_search_to_the_picture() {
    let root = folder_with(&[]);
    run_in(&root, "new mine", 0);
    let guest = &root.path().join("mine");
    let source = fs::read_to_string(guest.join("src/raft.rs")).unwrap();
    // Plant a bug: the leader also commits entries of earlier terms by counting their copies.
    write_files(guest, &[("src/raft.rs", &source.replace("&& self.term_at(index) == self.term", ""))]);

    let warning = "this runs the built-in node, not your guest";
    assert_has(&run_in(guest.join("src"), "hunt deep --seeds 0..2", 0), &[warning, "`--guest ..`"]);
    assert!(!run_in(&root, "hunt deep --seeds 0..2", 0).contains(warning));

    let found = run_in(guest, "test --seeds 0..5", 1);
    assert_has(
        &found,
        &["raftbox test deep --seeds 0..5 --guest .", "testing the guest mine", "raftbox show", "> 318 |"],
    );
    assert!(!found.contains(warning) && !found.contains("chaos"), "{found}");
    assert_has(&run_in(guest, "replay", 1), &["✗ commit-rule by event"]);
    assert_has(&run_in(guest, "shrink", 1), &["commit-rule", "# It violates"]);
    assert_has(&run_in(guest, "show", 0), &["<svg", "Wrong step"]);

    // Outside the checkout, the command has no web page. It then opens the bare picture, which must fit any window. A
    // shell makes the copy. If this process wrote it, another test's child could inherit the open descriptor, and
    // running the copy would fail with `ETXTBSY`.
    let mut shell = with_caches(Command::new("sh"));
    shell.args(["-c", "cp \"$0\" ../raftbox && ../raftbox show", RAFTBOX]);
    let (picture, _) = output(shell.current_dir(guest).env("BROWSER", "cat"));
    assert_has(&picture, &["max-width:100%", "Wrong step"]);

    assert_has(&run_in(&root, "show", 2), &["no failure in this folder"]);

    // Remove the bug again.
    write_files(guest, &[("src/raft.rs", &source)]);
    for (line, code) in [("replay", 0), ("shrink", 2), ("show", 2)] {
        assert_has(&run_in(guest, line, code), &["the last failure does not repeat"]);
    }
    assert_has(&run_in(&root, "test mine --seeds 0..2", 0), &["with deep", "with chaos"]);
}

#[test]
fn the_only_cluster_file_is_tested_with_the_flags_of_its_command() {
    // This folder has the cluster file `servers.toml`, whose servers panic with "planted".
    let files = Folder::new();
    let folder = &files.path("");
    assert_has(&run_in(folder, "test --nodes 1", 1), &["raftbox test servers.toml --seeds 0..20 --nodes 1"]);
    assert_has(&run_in(folder, "replay --out a.run", 1), &["--nodes 1", "planted", "a.run"]);
    assert_has(&run_in(folder, "show", 0), &["<svg", "planted"]);
    assert!(!run_in(folder, "show --no-open", 0).contains("<svg"));

    files.write("small.toml", run_in(folder, "shrink", 1).split("\nshrinking").next().unwrap());
    assert_has(&run_in(folder, "test", 2), &["several cluster files: servers.toml, small.toml"]);
    assert_has(&run_in(folder, "test small.toml --seed 0", 1), &["planted"]);
    assert_has(&run_in(folder, "test small.toml --no-such-flag", 2), &["unexpected argument"]);
}

#[test]
fn go_tests_are_found_repeated_and_drawn() {
    needs_go();
    let test = "package a\nimport \"testing\"\nfunc TestBad(t *testing.T) { t.Fatal(\"planted\") }\nfunc TestGood(t *testing.T) {}\n";
    let folder = folder_with(&[("go.mod", "module a\ngo 1.26\n"), ("a_test.go", test)]);

    let found = run_in(&folder, "test --seeds 0..3", 1);
    assert_has(&found, &["raftbox go test ./... --seeds 0..3", "✗ 3 seeds: TestBad", "FAIL\ta\t3 of 3 seeds failed"]);
    assert_has(&run_in(&folder, "replay", 1), &["--- FAIL: TestBad"]);
    assert_has(&run_in(&folder, "shrink", 1), &["fails without interruptions too"]);
    assert_has(&run_in(&folder, "show", 0), &["<svg", "planted"]);
    assert_has(&run_in(&folder, "test -run Good", 0), &["--seeds 0..100 --budget 1m -run Good", "ok  \ta\t"]);
}

#[test]
fn a_crate_without_a_guest_gets_cargo_and_an_unclear_folder_gets_an_error() {
    let folder = folder_with(&[]);
    assert_has(&run_in(&folder, "test", 2), &["there is nothing to test here"]);

    // This flag of cargo ends the command before its build.
    write_files(
        folder.path(),
        &[("Cargo.toml", "[package]\nname = 'a'\n[lib]\ncrate-type = ['cdylib']\n"), ("src/lib.rs", "")],
    );
    assert_has(&run_in(&folder, "test --doc", 2), &["raftbox cargo test --seeds 0..100 --budget 1m --doc"]);

    write_files(folder.path(), &[("go.mod", "module a\n")]);
    assert_has(&run_in(&folder, "test", 2), &["has Go and Rust"]);
}
