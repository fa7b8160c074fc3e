//! Checks that raftbox's built-in client finds each planted bug of the small stores in `tests/programs/stores`, and
//! accuses no correct store. In their sources, `has("NAME")` switches on a bug.
//!
//! An *account* is the explanation that raftbox prints for a failure. It lists steps, each with a mark and its place in
//! the source. The mark `!` is on the *wrong step*, which broke the rule. If there is none, the account has the field
//! `unknown`.

use crate::tools::{OPTIMIZING, folder_with, needs_go, output, raftbox};
use raftbox_test_support::accounts::check_program_account;
use raftbox_test_support::in_checkout;
use serde_json::Value;
use std::fs;

const STORES: &str = "tests/programs/stores";

/// Runs a command on the cluster of the stores, after some changes of its file. Returns the output and the exit code.
fn command(name: &str, changes: &[(&str, &str)], flags: &[&str]) -> (String, i32) {
    needs_go();
    let stores = in_checkout(STORES);
    let text = fs::read_to_string(stores.join("cluster.toml")).unwrap().replace("\".\"", &format!("{stores:?}"));
    let text = changes.iter().fold(text, |text, (old, new)| text.replace(old, new));
    let folder = folder_with(&[("c.toml", &text)]);
    // All these runs share one module, so optimised machine code pays.
    output(raftbox(&[&[name, "c.toml"], flags].concat()).current_dir(&folder).envs(OPTIMIZING))
}

fn run(changes: &[(&str, &str)], flags: &[&str]) -> (String, i32) {
    command("cluster", changes, flags)
}

/// Each row has a bug, the start of a step in its account, and a part of the source location of that step. An account
/// may identify a wrong step only if its row here has `!`.
const STEPS: [(&str, &str, &str); 13] = [
    ("no-sync", "! S2 writes to /tmp/journal", SAVE),
    ("answers-before-sync", "! S2 writes to /tmp/journal", SAVE),
    ("repeats-a-failed-sync", "! S2 writes to /tmp/journal", SAVE),
    ("trusts-the-page-cache", "! S2 writes to /tmp/journal", SAVE),
    ("renames-before-sync", "! S2 writes to /tmp/journal.new", "main.(*journal).replace (journal.go:"),
    ("no-sync-of-the-folder", "! S2 renames a file to /tmp/journal", REPLACE),
    ("syncs-the-wrong-folder", "! S2 renames a file to /tmp/journal", REPLACE),
    ("trusts-the-name-of-a-private-file", "! S2 creates /tmp/journal", "create in main.openJournal (journal.go:"),
    ("rewrites-in-place", "! S2 truncates /tmp/journal", "truncate in main.(*journal).rewrite (journal.go:"),
    ("appends-behind-a-torn-tail", "▲ S2 restarts", ""),
    ("calls-a-timeout-a-rejection", "● S2 gets the request of", "send after main.(*proxy).ask (proxy.go:"),
    ("reads-from-a-cache", "✗ S1 answers", "answer after main.(*proxy).ServeHTTP (proxy.go:"),
    ("cas-never-compares", "✗ S2, through S1, answers", "sync in main.(*journal).save (journal.go:"),
];
const SAVE: &str = "write in main.(*journal).save (journal.go:";
const REPLACE: &str = "rename in main.(*journal).replace (journal.go:";

/// Each row has a bug, and a text in its account that leads the reader to the cause.
const FACTS: [(&str, &str); 9] = [
    ("waits-on-a-half-open-connection", "in http.(*Client).do ← main.(*proxy).ask (proxy.go:"),
    ("no-sync", "and begun no sync of that"),
    ("answers-before-sync", "no sync of that had succeeded yet"),
    ("no-sync-of-the-folder", "restarts; /tmp/journal is "),
    ("repeats-a-failed-sync", "its sync failed"),
    ("retries-writes", "for the 2nd time"),
    ("reads-from-a-cache", "\"server\":\"S1\""),
    ("cuts-long-values", "bytes instead of"),
    ("leaks-the-lock-of-a-key", "no write succeeds at the end"),
];

fn check_account(bug: &str, mut account: Value, events: &str) {
    check_program_account(&account, events, &in_checkout(STORES)).unwrap_or_else(|why| panic!("{bug}: {why}"));
    // For a bug that a table lacks, the defaults match any account.
    let fact = FACTS.iter().find(|(name, _)| *name == bug).map_or("S", |(_, fact)| fact);
    assert!(account.to_string().contains(fact), "{bug}: no {fact:?} in {account}");
    let (_, step, place) = STEPS.iter().find(|(name, ..)| *name == bug).unwrap_or(&("", "", ""));
    let is_it = |line: &Value| {
        ["mark", "text"].map(|key| line[key].as_str().unwrap()).join(" ").starts_with(step)
            && line["source"].to_string().contains(place)
    };
    let has_step = account["chain"].as_array().unwrap().iter().any(is_it);
    assert!(has_step && account["unknown"].is_null() == step.starts_with('!'), "{bug}: {account}");
    // The control: with a wrong server in its first line, the account must fail the check.
    let text = &mut account["chain"][0]["text"];
    *text = text.as_str().unwrap().replace("S1", "S3").replace("S2", "S3").into();
    assert!(check_program_account(&account, events, &in_checkout(STORES)).is_err(), "{bug}: {account}");
}

/// With `--nocapture`, this prints the first failing seed of each bug.
#[test]
fn each_bug_is_found_within_20_seeds_and_has_a_true_account() {
    let read = |file| fs::read_to_string(in_checkout("tests/programs/stores").join(file)).unwrap();
    let sources = ["journal.go", "proxy.go", "store.go"].map(read).concat();
    let bugs: Vec<&str> = sources.split("has(\"").skip(1).map(|rest| rest.split('"').next().unwrap()).collect();
    assert!(bugs.len() >= 15, "{bugs:?}");
    let is_missed = |bug: &&str| {
        let args = format!("\"{{node}}\", {bug:?}");
        let mut changes = vec![("\"{node}\"", &*args)];
        // This bug shows in only about one seed of a hundred. Without unusual choices, seed 5 is one of them.
        if *bug == "trusts-the-page-cache" {
            changes.push(("nodes = 2", "nodes = 2\nnode.vary = 'none'"));
        }
        // A status of 400 proves a bug only if the file says that such a write has no effect.
        if *bug == "calls-a-timeout-a-rejection" {
            changes.push(("[client]", "[client]\nrejected = [400]"));
        }
        // A second thread would only run seeds after the first failure.
        let (said, code) = run(&changes, &["--seeds=0..20", "--fail-fast", "--jobs=1", "--format=json"]);
        let first: Value = serde_json::from_str(said.lines().next().unwrap()).unwrap_or_else(|_| panic!("{said}"));
        println!("{bug}: seed {}, {}", first["seed"], first["failures"][0]["property"]);
        if code == 1 {
            let last = said.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()).next_back().unwrap();
            let account = last["accounts"][0].clone();
            let events =
                command("run", &changes, &["--seed", &account["seed"].to_string(), "--events", "--format=json"]).0;
            check_account(bug, account, &events);
        }
        code != 1
    };
    assert_eq!(bugs.into_iter().filter(is_missed).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn the_correct_store_passes() {
    let (said, code) = run(&[], &["--seeds=0..6"]);
    assert_eq!(code, 0, "{said}");
}

#[test]
fn a_mistake_in_the_cluster_file_is_no_violation_and_no_pass() {
    // Faults never begin. Each row adds one wrong key before `cas`, and must give exit code 3, for no result.
    let calm = ("[faults]", "[faults]\nfrom = '1h'");
    for (new, why) in [
        ("read = 'GET /typo/{key}'\ncas = \"PUT", "no read found a value; last reply: status 200"),
        ("rejected = [200]\ncas = \"PUT", "no write succeeded; last reply: status 200"),
        ("write = 'PUT /{key} <{value}>'\ncas = \"PUT", "cannot read the value in the reply <"),
        ("mismatch = [200]\ncas = \"PUT", "no cas succeeded; last reply: status "),
    ] {
        let times = [("for = \"6s\"", "for = '1s'"), ("settle = \"10s\"", "settle = '1s'")];
        let (said, code) = run(
            &[
                calm,
                times[0],
                times[1],
                ("cas = \"PUT", new),
                ("{old} {value}", if why.contains('<') { "{old} <{value}>" } else { "{old} {value}" }),
            ],
            &[],
        );
        assert!(code == 3 && said.contains(why) && said.contains("C1: read: "), "{new}: {said}");
    }
}
