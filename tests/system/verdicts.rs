//! Small programs, scenarios and histories that invite a wrong verdict get the right one.
//!
//! The inputs are in `tests/programs/verdicts`. Each begins with what it shows, and with its right verdict.
//!
//! The expected number in a row is the exit code: 0 for a pass, 1 for a violation, 2 for invalid input, and 3 for no
//! result.

use crate::tools::{command_in, needs_go};
use raftbox_test_support::in_checkout;

/// Runs the command in the folder of the inputs, and returns its output and its exit code.
fn run(line: &str) -> (String, i32) {
    command_in(in_checkout("tests/programs/verdicts"), line)
}

#[test]
fn stores_fail_only_if_they_have_a_bug() {
    needs_go();
    for (name, seeds, expected) in [
        ("acoustid-157", "0..40", 1),
        ("clickhouse-111348-with-audit", "0..40", 1),
        ("correct-file", "0..40", 0),
        ("correct-log", "0..40", 0),
        ("correct-replica", "0..20", 0),
        ("correct-start", "0..2", 0),
        ("cqlite-1390", "0..200", 1),
        ("libsql-2255", "0..40", 1),
        ("neon-6985", "0..2", 1),
        ("pgstream-1204", "0..20", 1),
        ("two-restarts", "0..2", 0),
        ("antithesis/cluster", "0..2", 1),
    ] {
        let (said, code) = run(&format!("cluster --fail-fast storage/{name}.toml --seeds {seeds}"));
        assert_eq!(code, expected, "{name}: {said}");
    }
}

#[test]
fn a_write_succeeds_during_a_transfer_to_a_slow_node() {
    let (said, code) = run("run scenarios/redpanda-2592-usual-client.toml");
    assert_eq!(code, 0, "{said}");
}

#[test]
fn stale_reads_and_lost_elements_are_violations() {
    for name in
        ["logs-of-two-clients.json", "porcupine-operations.json", "restate-4310-set.edn", "scylla-7116-list.edn"]
    {
        let (said, code) = run(&format!("check histories/{name}"));
        assert_eq!(code, 1, "{name}: {said}");
    }
}

#[test]
fn each_cluster_does_what_its_first_lines_say() {
    needs_go();
    for (name, seeds, expected, text) in [
        // The cluster file, its seeds, the exit code, and a text that the output must contain.
        ("probes/cas-never-compares", "0..4", 1, "4 of 4 seeds failed"),
        ("probes/cas-racy", "0..4", 1, "4 of 4 seeds failed"),
        ("probes/cas-never-runs", "0", 3, "no cas succeeded; last reply: status 405"),
        ("probes/read-typo", "0", 3, "no read found a value; last reply: status 404"),
        ("probes/redis-moved", "0", 1, "comes from a write that was rejected with \"MOVED"),
        ("probes/reply-false", "0..4", 0, ""),
        ("probes/reply-json", "0", 3, "`answer` says where it is in JSON"),
        ("probes/request-form", "0", 0, ""),
        ("probes/logs-liveness", "0", 0, ""),
        ("probes/logs-two-groups", "0", 3, "add a rule `log.leader`"),
        ("probes/logs-unread", "0", 1, "both led term 2"),
        ("probes/names-after-failed-sync", "0", 0, "found \"4\""),
        ("probes/names-other-sync", "0", 0, "found \"old\""),
        ("probes/rot", "0", 0, "the log is damaged"),
        ("probes/rot-in-chaos", "0..20", 0, ""),
        ("servers/json-answer", "0", 3, "cannot read the value in the reply"),
        ("servers/one-cause", "0..12", 1, "They fail in the same way"),
        ("servers/second-panic", "0", 1, "S2 ends with exit code 2: panic: second bug"),
        ("servers/step-line", "0", 2, "step-line.toml:13:1"),
    ] {
        let (said, code) = run(&format!("cluster {name}.toml --seeds {seeds}"));
        assert!(code == expected && said.contains(text), "{name}: exit code {code}: {said}");
    }
}
