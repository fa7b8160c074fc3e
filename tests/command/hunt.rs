//! Tests `raftbox hunt`, which runs a scenario with many seeds, in everyday use: time budgets, full disks, and JSON
//! output. `host/tests/signals.rs` tests its interruption.
//!
//! In a command line and its output, `@` stands for the test's temporary folder. The exit code is 0 for a pass, 1 for a
//! failure, 2 for wrong input, and 3 if there is no result.

use raftbox_test_support::command::command;
use raftbox_test_support::folder::Folder;
use serde_json::Value;

/// Seeds of this scenario fail quickly: S2's disk only pretends to sync, so its crash loses acknowledged data.
const LIE: &str = "nodes = 3\nfor = \"3s\"\n[[step]]\nat = \"500ms\"\ndo = \"lie\"\nnode = \"S2\"\n\
                   [[step]]\nat = \"1500ms\"\ndo = \"crash\"\nnode = \"S2\"\n\
                   [[step]]\nat = \"2s\"\ndo = \"restart\"\nnode = \"S2\"\nsurvive = \"none\"\n";

#[test]
fn a_budget_is_no_failure() {
    let (text, code) = command(&["hunt", "calm", "--for", "1s", "--seeds", "0..1000000000", "--budget", "100ms"]);
    assert!(code == 0 && text.contains("no violations; the budget ended after "), "{code}: {text}");
}

#[test]
fn a_budget_excuses_no_fault_that_never_happened() {
    let folder = Folder::new();
    // Seed 0 has pauses, but no crash.
    let faults =
        "faults.pause = { every = '100ms', lasts = '10ms' }\nfaults.crash = { every = '1990ms', lasts = '1ms' }";
    folder.write("rare.toml", format!("nodes = 3\nfor = '1s'\n{faults}"));
    let (text, code) = folder.command("hunt @rare.toml --seeds 0..1 --ledger @a.jsonl");
    assert!(code == 0 && text.contains("warning: the fault `crash` never happened"), "{text}");

    // The ledger supplies that seed, even if no other one ends in time.
    let resumed = folder.command("hunt @rare.toml --seeds 0..1000000000 --budget 1us --jobs 1 --ledger @a.jsonl");
    for (text, code) in [resumed, folder.command("merge @a.jsonl")] {
        assert!(code == 3 && text.contains("not tested: the fault `crash` never happened"), "{text}");
        assert!(text.contains("a larger --budget"), "{text}");
    }
}

#[test]
fn programs_get_an_object_for_each_failure_and_one_for_the_hunt() {
    let folder = Folder::new();
    folder.write("lie.toml", LIE);
    let (text, code) = folder.command("hunt @lie.toml --seeds 0..9 --jobs 1 --fail-fast --format json");
    let lines: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let [failure, hunt] = lines.as_slice() else { panic!("{text}") };
    assert_eq!((code, &failure["seed"], &hunt["seeds"], &hunt["failed"]), (1, &0.into(), &1.into(), &1.into()));
    assert_eq!((&hunt["wanted"], &hunt["stopped"]), (&9.into(), &"fail-fast".into()));
    assert_eq!(failure["failures"][0]["name"], "durable-state-monotonic");
    assert_eq!((&hunt["causes"][0]["seed"], &hunt["causes"][0]["command"]), (&0.into(), &failure["command"]));
}

#[test]
fn an_inconclusive_seed_does_not_stop_fail_fast() {
    let folder = Folder::new();
    // The server prints an unreadable fact, or panics.
    let mut texts = vec!["@raft unreadable\n"; 7];
    texts.push("panic: planted\n");
    folder.server_with_codes(&texts, |text| if text.starts_with("panic") { 2 } else { 0 });
    folder.write("a.toml", "nodes = 1\nfor = '1s'\nprogram.wasm = 'server.wasm'");

    let search = folder.json("cluster @a.toml --seeds 0..99 --jobs 1 --fail-fast --out @a.run");
    assert_eq!((&search["result"], &search["stopped"]), (&"failure".into(), &"fail-fast".into()), "{search}");
    assert!(search["seeds"].as_u64() > Some(1) && search["failed"] == search["seeds"], "{search}");
    assert_eq!(folder.command("replay @a.run").1, 1, "the saved seed is the one with the violation");
}

/// On Linux, `/dev/full` is a disk without room.
#[test]
#[cfg(target_os = "linux")]
fn a_full_disk_hides_no_verdict_and_the_error_names_the_file() {
    let folder = Folder::new();
    folder.server(&[""]);
    folder.write("lie.toml", LIE);
    folder.write("a.toml", "nodes = 1\nfor = '1s'\nprogram.wasm = 'server.wasm'");
    assert_eq!(folder.command("run @lie.toml --out @a.run").1, 1);
    // Each row has a command, its flags that write a file, and a part of its verdict.
    let commands: [(&str, &[&str], &str); 6] = [
        ("run calm --for=1s", &["--out", "--history"], "properties held"),
        ("hunt calm --for=1s --seeds=0..2", &["--ledger", "--junit"], "2 seeds, no violations"),
        ("hunt @lie.toml --seeds=0..2", &["--out", "--junit"], "2 of 2 seeds failed"),
        ("shrink @a.run", &["--out"], "It violates"),
        ("test @server.wasm --seeds=0..2", &["--ledger", "--junit"], "2 seeds"),
        ("cluster @a.toml", &["--out", "--junit"], "ok "),
    ];
    for (args, flags, verdict) in commands {
        let (text, code) = folder.command(&format!("{args} {} /dev/full", flags.join(" /dev/full ")));
        assert!(code == 3 && text.contains(verdict), "{args:?}: {code}: {text}");
        for flag in flags {
            let error = format!("error: {flag} /dev/full: cannot write this file: ");
            assert!(text.find(&error) > text.find(verdict), "{args:?}: {text}");
        }
    }
}

#[test]
fn a_node_without_notes_gets_a_hint_and_the_built_in_one_does_not() {
    // *Notes* are the reports of a node about its state, which the checkers need. `mute.wasm` makes none.
    let (folder, hint) = (Folder::new(), "\"Notes\" in docs/reference/guests.md");
    folder.write("mute.wasm", raftbox_test_support::hostile::guest("", "", "", ""));
    for line in ["run calm --for=1s", "hunt calm --for=1s --seeds=0..1"] {
        assert!(!folder.command(line).0.contains(hint));
        let (text, _) = folder.command(&format!("{line} --guest @mute.wasm"));
        assert_eq!(text.matches(hint).count(), 1, "{text}");
    }
}
