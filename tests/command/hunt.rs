//! The command `hunt` in everyday use: budgets, full disks, and output for programs. `host/tests/signals.rs` interrupts it.

use raftbox_test_support::command::command;
use serde_json::Value;
use std::fs;

/// Seeds of this scenario fail quickly.
const LIE: &str = "nodes = 3\nfor = \"3s\"\n[[step]]\nat = \"500ms\"\ndo = \"lie\"\nnode = \"S2\"\n\
                   [[step]]\nat = \"1500ms\"\ndo = \"crash\"\nnode = \"S2\"\n\
                   [[step]]\nat = \"2s\"\ndo = \"restart\"\nnode = \"S2\"\nsurvive = \"none\"\n";

#[test]
fn a_budget_is_no_failure() {
    let (text, code) = command(&["hunt", "calm", "--for", "1s", "--seeds", "0..1000000000", "--budget", "100ms"]);
    assert!(code == 0 && text.contains("no violations; the budget ended after "), "{code}: {text}");
}

#[test]
fn programs_get_an_object_for_each_failure_and_one_for_the_hunt() {
    let folder = tempfile::tempdir().unwrap();
    let lie = folder.path().join("lie.toml");
    fs::write(&lie, LIE).unwrap();
    let (text, code) =
        command(&["hunt", lie.to_str().unwrap(), "--seeds", "0..9", "--jobs", "1", "--fail-fast", "--format", "json"]);
    let lines: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let [failure, hunt] = lines.as_slice() else { panic!("{text}") };
    assert_eq!((code, &failure["seed"], &hunt["seeds"], &hunt["failed"]), (1, &0.into(), &1.into(), &1.into()));
    assert_eq!((&hunt["wanted"], &hunt["stopped"]), (&9.into(), &"fail-fast".into()));
    assert_eq!(failure["failures"][0]["name"], "durable-state-monotonic");
    assert_eq!((&hunt["causes"][0]["seed"], &hunt["causes"][0]["command"]), (&0.into(), &failure["command"]));
}

/// On Linux, `/dev/full` is a disk without room.
#[test]
#[cfg(target_os = "linux")]
fn a_full_disk_hides_no_verdict_and_the_error_names_the_file() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
    fs::write(path("lie.toml"), LIE).unwrap();
    fs::write(
        path("a.wasm"),
        wat::parse_str("(module (memory (export \"memory\") 1) (func (export \"_start\")))").unwrap(),
    )
    .unwrap();
    fs::write(path("a.toml"), "nodes = 1\nfor = \"1s\"\n[program]\nwasm = \"a.wasm\"\n").unwrap();
    let (lie, run, program, cluster) = (path("lie.toml"), path("a.run"), path("a.wasm"), path("a.toml"));
    let hunt: [&str; 4] = ["hunt", "calm", "--for=1s", "--seeds=0..2"];
    assert_eq!(command(&["run", &lie, "--out", &run]).1, 1);
    let commands: [(&[&str], &[&str], &str); 6] = [
        (&["run", "calm", "--for=1s"], &["--out", "--history"], "properties held"),
        (&hunt, &["--ledger", "--junit"], "2 seeds, no violations"),
        (&["hunt", &lie, "--seeds=0..2"], &["--out", "--junit"], "2 of 2 seeds failed"),
        (&["shrink", &run], &["--out"], "It violates"),
        (&["test", &program, "--seeds=0..2"], &["--ledger", "--junit"], "2 seeds"),
        (&["cluster", &cluster], &["--out", "--junit"], "ok "),
    ];
    for (args, flags, verdict) in commands {
        let files = flags.iter().flat_map(|flag| [*flag, "/dev/full"]);
        let (text, code) = command(&args.iter().copied().chain(files).collect::<Vec<_>>());
        assert!(code == 3 && text.contains(verdict), "{args:?}: {code}: {text}");
        for flag in flags {
            let error = format!("error: {flag} /dev/full: cannot write this file: ");
            assert!(text.find(&error) > text.find(verdict), "{args:?}: {text}");
        }
    }
}

#[test]
fn a_node_without_notes_gets_a_hint_and_the_built_in_one_does_not() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("mute.wasm");
    fs::write(&file, raftbox_test_support::hostile::guest("", "", "", "")).unwrap();
    let guest = ["--guest", file.to_str().unwrap()];
    for start in [["run", "calm", "--for=1s"], ["hunt", "calm", "--for=1s"]] {
        let hint = "\"Notes\" in docs/guests.md";
        let seeds = if start[0] == "hunt" { vec!["--seeds=0..1"] } else { Vec::new() };
        let args = [&start[..], &seeds].concat();
        assert!(!command(&args).0.contains(hint));
        let (text, _) = command(&[&args[..], &guest].concat());
        assert_eq!(text.matches(hint).count(), 1, "{text}");
    }
}
