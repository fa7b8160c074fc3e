//! The built-in client judges sets, logs, queues and locks, and raftbox compares the replicas.
//!
//! The servers are `tests/programs/replicas`, in which S1 takes all requests and the others copy its changes. `bug`
//! names their planted bug. An *account* is the explanation that raftbox prints for a failure. raftbox exits with 0 for
//! a pass, 1 for a failure, 2 for an error, and 3 for a run without a result.

use crate::tools::{needs_go, on_cluster};
use raftbox_test_support::accounts::check_program_account;
use raftbox_test_support::in_checkout;

/// This constant and the next four are the keys of `[client]` for one workload each.
const SET: &str = "workload = 'set'\nwrite = 'POST /add/{value}'\nread = 'GET /all'\n";
const LOG: &str = "workload = 'log'\nwrite = 'POST /add/{value}'\nread = 'GET /all'\n";
const QUEUE: &str = "workload = 'queue'\nwrite = 'POST /add/{value}'\nread = 'POST /take'\n";
const LOCK: &str = "workload = 'lock'\nwrite = 'POST /acquire/{value}'\nrelease = 'POST /release/{value}'\n";
const MAP: &str = "read = 'GET /kv/{key}'\nwrite = 'PUT /kv/{key}?{value}'\ndelete = 'DELETE /kv/{key}'\n";
/// Tells raftbox which log line has the applied index of a server and the hash of its state.
const RULE: &str = "log.applied = 'applied {index} {hash}'";

/// Runs two seeds with more keys for the program and the client. The seeds draw the bug from a list of one.
fn run(bug: &str, program: &str, client: &str) -> (String, i32) {
    command(bug, program, client, "cluster c.toml --seeds=0..2 --quiet")
}

fn command(bug: &str, program: &str, client: &str, words: &str) -> (String, i32) {
    needs_go();
    let source = in_checkout("tests/programs/replicas");
    let protocol = if client.starts_with("protocol") { "" } else { "protocol = 'http'\nrejected = [421]" };
    let text = format!(
        "nodes = 3\nfor = '3s'\nsettle = '5s'\ndraw.bug = ['{bug}']\nfaults.bridge = {{ every = '1s', lasts = '300ms' }}\n\
         [program]\ngo = {source:?}\nargs = ['{{node}}', '{{bug}}']\n{program}\n[client]\n{protocol}\n{client}"
    );
    on_cluster(&text, words)
}

#[test]
fn each_bug_is_found_and_the_correct_servers_pass() {
    let asks = format!("{SET}state = 'GET /state'");
    // Each bug comes with a text that its failure must contain.
    for (program, client, bugs) in [
        ("", SET, &[("loses", "get of \"element 1")][..]),
        ("", MAP, &[("never-deletes", "delete of")]),
        ("", LOG, &[("reorders", "linearizability")]),
        ("", QUEUE, &[("repeats", "was dequeued twice"), ("loses", "→ nothing")]),
        ("", LOCK, &[("shares", "acquire by")]),
        (RULE, SET, &[("differs", "applied index 10 with the hash"), ("stops", "has applied only up to index 9")]),
        ("", &asks, &[("differs", "the states differ"), ("stops", "the states differ")]),
    ] {
        let (said, code) = run("none", program, client);
        assert!(code == 0 && said.contains("reached: "), "{client}: {said}");
        for (bug, fact) in bugs {
            let (said, code) = run(bug, program, client);
            assert!(code == 1 && said.contains(fact), "{bug}: {said}");
        }
    }
}

#[test]
fn the_account_of_a_replica_has_the_lines_that_the_checker_has_compared() {
    for (bug, mark) in [("differs", "✗"), ("stops", "·")] {
        let [said, events] =
            ["--seed=0", "--events"].map(|flag| command(bug, RULE, SET, &format!("run c.toml --format=json {flag}")).0);
        let account = serde_json::from_str::<serde_json::Value>(&said).unwrap()["accounts"][0].clone();
        check_program_account(&account, &events, &in_checkout("tests/programs/replicas")).unwrap();
        // Another server still follows, and sleeps at the same line each time.
        let waits = account["waits"].to_string();
        assert!(waits.contains("main.main") == (bug == "stops") && !waits.contains("main.follow"), "{waits}");
        let own = format!("{}: applied ", account["server"].as_str().unwrap());
        let line =
            account["chain"].as_array().unwrap().iter().find(|line| line["text"].as_str().unwrap().starts_with(&own));
        assert!(line.is_some_and(|line| line["mark"] == mark) && account["unknown"].is_string(), "{account}");
    }
}

#[test]
fn a_request_that_never_succeeds_is_reported() {
    let admin = "admin = [{ request = 'POST /ping/{node}', every = '1s' }, { request = 'POST /typo', every = '1s' }, \
                 { request = 'POST /typo body', every = '999s' }]";
    let (said, code) = run("none", "", &format!("workload = 'none'\n{admin}"));
    assert!(said.contains("`admin` never sent POST /typo body"), "{said}");
    assert!(
        code == 0 && said.contains("POST /typo never succeeded") && said.contains("reached: POST /ping/{node} "),
        "{said}"
    );
    let (said, code) = run("none", "", &format!("{SET}state = 'GET /typo'"));
    assert!(code == 3 && said.contains("no server has answered `state`"), "{said}");
}

#[test]
fn a_cut_reply_is_never_taken_for_a_whole_one() {
    // The states of the servers differ only in their last byte, and the replies have no length.
    for (path, code, text) in [
        ("whole/500000", 1, "the states differ"),
        ("whole/3000000", 3, "a reply of more than 1 MiB"),
        ("reset/10", 3, "its reply to `state` is cut off"),
    ] {
        let (said, actual) = run("none", "", &format!("workload = 'none'\nstate = 'GET /unsized/{path}'"));
        assert!(actual == code && said.contains(text), "{path}: {said}");
    }

    let (said, code) = run("none", "", &SET.replace("/all", "/unsized/whole/3000000"));
    assert!(code == 3 && said.contains("a reply of more than 1 MiB"), "{said}");
}

#[test]
fn a_shutdown_that_needs_sigkill_is_counted_and_own_servers_need_no_snapshots() {
    for bug in ["none", "ignores-sigterm"] {
        let rest = "workload = 'none'\nstate = 'GET /state'\n[faults.terminate]\nevery = '1s'\nlasts = '100ms'";
        let (said, _) = run(bug, "log.leader = 'my arguments are [1 '", rest);
        assert!(
            said.contains("reached: ") && said.contains("SIGKILL") == (bug != "none") && !said.contains("snapshots"),
            "{said}"
        );
    }
}

#[test]
fn stale_reads_can_be_allowed_and_a_lost_write_still_fails() {
    for (bug, code, text) in [("stale", 0, "left out: the age of reads"), ("keeps", 1, "linearizability")] {
        let (said, actual) = run(bug, "", &format!("{MAP}stale_reads = true"));
        assert!(actual == code && said.contains(text), "{said}");
    }
}

#[test]
fn the_client_of_redis_deletes_if_the_servers_can() {
    for (bug, keys, code, deletes, has_note) in [
        ("none", "", 0, true, false),
        ("never-deletes", "", 1, true, false),
        ("lacks-del", "", 0, false, true),
        ("never-deletes", "delete = ''", 0, false, false),
        ("none", "read = 'GET a{key}'\nwrite = 'SET a{key} {value}'", 0, false, false),
    ] {
        let (said, actual) = run(bug, "", &format!("protocol = 'redis'\n{keys}"));
        let actual = (actual, said.contains("delete operations"), said.contains("left out: deletes"));
        assert_eq!(actual, (code, deletes, has_note), "{said}");
    }
}

#[test]
fn a_reader_finds_a_stale_follower_and_the_account_names_the_key_for_that() {
    // A worker of the client moves to S1 at its first write, so only a pure reader stays with a follower. A client with
    // a single worker has no such reader.
    for (workers, code) in [(2, 1), (1, 0)] {
        let (said, actual) = command("stale", "", &format!("{MAP}workers = {workers}"), "cluster c.toml");
        assert!(actual == code && said.contains("if this is intended, `stale_reads = true`") == (code == 1), "{said}");
    }
}

#[test]
fn a_crash_finds_the_moment_between_two_rare_saves() {
    // The fault `rare` aims its crashes at rare writes. Crashes at random times miss the bug.
    for (bug, kind, code) in [("index-first", "rare", 1), ("data-first", "rare", 0), ("index-first", "crash", 0)] {
        let rest = format!("workload = 'none'\nstate = 'GET /state'\n[faults.{kind}]\nevery = '100ms'\nlasts = '10ms'");
        let (said, actual) = run(bug, "", &rest);
        assert!(actual == code && said.contains("an index without data") == (code == 1), "{bug}, {kind}: {said}");
    }
}
