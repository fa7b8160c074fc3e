//! Tests `raftbox keep`, which saves the last failure as a regression test: a *kept file* in the folder `raftbox-kept`.
//! Such a file must still fail after edits that leave the bug in place, and pass after the fix.
//!
//! The exit codes are 0 for a pass, 1 for a failure, 2 for invalid input, and 3 for no result.

use crate::tools::{brief_raftbox, folder_with, needs_go, output};
use raftbox_test_support::in_checkout;
use std::fs;
use std::path::Path;
use std::process::Command;

/// Runs a command, checks its exit code, and returns its output.
fn run(folder: &Path, line: &str, expected_code: i32) -> String {
    let (text, code) = output(brief_raftbox(&Vec::from_iter(line.split(' '))).current_dir(folder));
    assert_eq!(code, expected_code, "{line}\n{text}");
    text
}

fn edit(file: &Path, old: &str, new: &str) {
    let text = fs::read_to_string(file).unwrap();
    assert!(text.contains(old), "{old}");
    fs::write(file, text.replace(old, new)).unwrap();
}

/// A *fact* is a server's report of one step of its Raft. A *move* is a short sequence of faults that waits for states
/// of the servers, such as `crash-in-apply`.
#[test]
fn a_server_with_facts_keeps_a_move() {
    needs_go();
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path();
    assert_eq!(output(Command::new("cp").arg("-R").arg(in_checkout("tests/programs/around/.")).arg(root)).1, 0);
    let cluster_file = &root.join("cluster.toml");
    // In this mode the server has a bug: it saves its index before its data.
    edit(cluster_file, "node.mode = \"right\"", "node.mode = \"index-first\"");

    run(root, "test --fail-fast --quiet --jobs 1", 1);
    let kept = run(root, "keep", 0);
    assert!(kept.contains("crash-in-apply"), "{kept}");

    // This edit changes the client's requests, and so the run of each seed. The kept file must still find the bug.
    edit(cluster_file, "timeout = \"400ms\"", "timeout = \"450ms\"\nkeys = 2");
    assert!(run(root, "test --quiet", 1).contains("FAIL\traftbox-kept/linearizability.toml"));

    edit(cluster_file, "node.mode = \"index-first\"", "node.mode = \"right-disk\"");
    assert!(run(root, "test raftbox-kept", 0).contains("seeds, and none failed"));

    // The *tap* is the code that raftbox adds to the server's Raft library to report facts. Without it, no move can
    // wait for a state.
    edit(cluster_file, "program = { go", "program = { tap = false, go");
    assert!(run(root, "test raftbox-kept", 3).contains("no seed reached the kept situation"));
}

const COUNTER: &str = "use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
pub fn increment(counter: &AtomicU32) {
    counter.store(counter.load(SeqCst) + 1, SeqCst);
}
#[test]
fn counts() {
    let counter = AtomicU32::new(0);
    std::thread::scope(|scope| (0..2).for_each(|_| drop(scope.spawn(|| increment(&counter)))));
    assert_eq!(counter.load(SeqCst), 2);
}
#[test]
fn counts_nothing() {}
";

#[test]
fn a_rust_test_keeps_its_schedule_and_has_no_result_after_a_rename() {
    let manifest = "[package]\nname = 'counter'\nversion = '0.1.0'\nedition = '2024'\n[workspace]\n";
    let folder = folder_with(&[("Cargo.toml", manifest), ("src/lib.rs", COUNTER)]);
    let root = folder.path();
    let source = &root.join("src/lib.rs");

    run(root, "test", 1);
    run(root, "keep", 0);
    let file = fs::read_to_string(root.join("raftbox-kept/counts.toml")).unwrap();
    assert!(
        file.contains(r#"test = ["cargo", "test", "--", "--exact", "counts"]"#) && file.contains("interrupt = "),
        "{file}"
    );

    // This edit leaves the race in place.
    edit(source, "    counter.store", "    counter.load(SeqCst);\n    counter.store");
    let failed = run(&root.join("src"), "test --annotate", 1);
    assert!(failed.contains("a kept file has failed") && failed.contains("::error file=lib.rs,line=10,"), "{failed}");
    assert!(run(&root.join("src"), "keep", 2).contains("is kept already"));

    edit(source, "counter.store(counter.load(SeqCst) + 1, SeqCst)", "counter.fetch_add(1, SeqCst)");
    let passed = run(root, "test", 0);
    assert!(passed.contains("counts ran with the kept schedule in") && passed.contains("100 seeds"), "{passed}");

    // An ignored test has no result, even if another one runs beside it.
    edit(source, "fn counts()", "#[cfg_attr(test, ignore)]\nfn counts()");
    run(root, "test raftbox-kept", 3);
    edit(&root.join("raftbox-kept/counts.toml"), r#""--exact", "#, "");
    let ignored = run(root, "test raftbox-kept", 3);
    assert!(ignored.contains("counts is among the ignored tests") && !ignored.contains("ok  "), "{ignored}");
    edit(&root.join("raftbox-kept/counts.toml"), r#""--", "#, r#""--", "--exact", "#);

    edit(source, "#[cfg_attr(test, ignore)]\nfn counts()", "fn adds()");
    run(root, "test raftbox-kept", 3);
}

#[test]
fn a_go_test_is_shrunk_to_its_own_lines_and_only_it_can_pass_its_kept_file() {
    needs_go();
    let library = "package cell\nimport \"sync/atomic\"\nvar n atomic.Int32\n\
        //go:noinline\nfunc Get() int32 { return n.Load() }\n//go:noinline\nfunc Set(v int32) { n.Store(v) }\n";
    let test = "package app\nimport (\"example.com/cell\"; \"sync\"; \"testing\")\n\
        func TestAdd(t *testing.T) {\nvar g sync.WaitGroup\nfor range 2 {\ng.Go(func() { cell.Set(cell.Get() + 1) })\n}\n\
        g.Wait()\nif cell.Get() != 2 { t.Fatal(\"lost\") }\n}\n";
    let folder = folder_with(&[
        ("cell/go.mod", "module example.com/cell\ngo 1.26\n"),
        ("cell/cell.go", library),
        (
            "go.mod",
            "module example.com/app\ngo 1.26\nrequire example.com/cell v1.0.0\nreplace example.com/cell => ./cell\n",
        ),
        ("app_test.go", test),
    ]);

    assert_eq!(output(Command::new("go").args(["mod", "vendor"]).current_dir(folder.path())).1, 0);
    run(folder.path(), "test", 1);
    let shrunk = run(folder.path(), "shrink", 1);
    // `‖` marks the line at which a goroutine was interrupted.
    let interruption = shrunk.lines().find(|line| line.contains('‖')).unwrap_or_default();
    assert!(interruption.ends_with("app_test.go:6") && !shrunk.contains("cell.go"), "{shrunk}");

    // Another test must not stand in for the kept one, with its filter or without.
    run(folder.path(), "keep", 0);
    let other_test = "package app\nimport \"testing\"\nfunc TestOther(t *testing.T) {}\n";
    fs::write(folder.path().join("app_test.go"), other_test).unwrap();
    assert!(run(folder.path(), "test raftbox-kept", 3).contains("no test ran"));
    edit(&folder.path().join("raftbox-kept/TestAdd.toml"), r#", "-run", "^TestAdd$""#, "");
    assert!(run(folder.path(), "test raftbox-kept", 3).contains("the kept test TestAdd did not run"));
}

/// The subtest `race` has a bug. The variable `KEPT_CASE` stands for an edit of the test.
const SUBTESTS: &str = r#"package app
import ("os"; "sync"; "sync/atomic"; "testing")
func TestAdd(t *testing.T) {
	edit := os.Getenv("KEPT_CASE")
	t.Run("slow", func(t *testing.T) { if edit != "fixed" { t.Skip() } })
	if edit == "removed" { return }
	t.Run("race", func(t *testing.T) {
		if edit == "skipped" { t.Skip() }
		var n atomic.Int32
		var g sync.WaitGroup
		for range 2 { g.Go(func() { if edit == "" { n.Store(n.Load() + 1) } else { n.Add(1) } }) }
		g.Wait()
		if n.Load() != 2 { t.Fatal("lost") }
	})
}
"#;

#[test]
fn a_kept_go_test_has_no_result_without_its_failing_subtest() {
    needs_go();
    let folder = folder_with(&[("go.mod", "module example.com/app\ngo 1.26\n"), ("app_test.go", SUBTESTS)]);
    let root = folder.path();
    let expect = |case: &str, expected_code: i32, expected: &str| {
        let (text, code) = output(brief_raftbox(&["test", "raftbox-kept"]).current_dir(root).env("KEPT_CASE", case));
        assert!(code == expected_code && text.contains(expected), "{case}: {code}\n{text}");
        assert_eq!(text.contains("ok  "), code == 0, "{text}");
    };

    run(root, "test", 1);
    run(root, "keep", 0);
    expect("", 1, "lost");
    expect("skipped", 3, "TestAdd/race was skipped");
    expect("removed", 3, "TestAdd/race did not run");
    expect("fixed, but slow is skipped", 0, "and none failed");

    // The files of release 0.1.7 lack this key, so they do not say which subtest matters.
    edit(&root.join("raftbox-kept/TestAdd.toml"), "must_run = [\"TestAdd/race\"]\n", "");
    expect("skipped", 3, "TestAdd/race was skipped");
    expect("fixed", 0, "and none failed");
}
