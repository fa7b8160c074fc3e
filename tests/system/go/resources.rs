//! Tests that raftbox finds mishandled resources: ignored errors of reads and opens, leaks, and cycles of locks.
//!
//! The server is `tests/programs/resources`, and its mode selects a mistake. The modes `careful` and `ordered` have
//! none. raftbox exits with 0 for a pass, 1 for a failure, 2 for an error, and 3 for a run without a result.

use crate::tools::{command_in, needs_go, on_cluster};
use raftbox_test_support::in_checkout;
use serde_json::Value;
use std::fs;

const SOURCE: &str = "tests/programs/resources";

/// Runs one server in a mode, with more keys at the top of its file.
fn run(mode: &str, keys: &str, words: &str) -> (String, i32) {
    needs_go();
    let program = format!("{{ go = {:?}, args = ['{mode}'] }}", in_checkout(SOURCE));
    on_cluster(&format!("nodes = 1\nfor = '2s'\nprogram = {program}\n{keys}"), words)
}

/// Returns the line with the comment `// line: MARK`, as `FILE:LINE`.
fn marked_line(file: &str, mark: &str) -> String {
    let text = fs::read_to_string(in_checkout(SOURCE).join(file)).unwrap();
    let index = text.lines().position(|line| line.ends_with(&format!("// line: {mark}"))).unwrap();
    format!("{file}:{}", index + 1)
}

#[test]
fn a_server_may_halt_after_a_failed_call_but_must_not_forget_its_data() {
    let restart = "{ then = '100ms', do = 'kill', node = 'S1' }, { then = '100ms', do = 'restart', node = 'S1' }";
    for (call, error) in [("read", "input/output error"), ("open", "too many open files")] {
        let fault = format!("{{ then = '100ms', do = 'fail-{call}', node = 'S1' }}");
        // The first step changes nothing. It only gives the next `then` a start.
        let steps = format!("step = [{{ at = '1ms', do = 'clock', node = 'S1' }}, {restart}, {fault}, {restart}]");

        let (said, code) = run("careful", &steps, "run c.toml --seed=0 --events");
        let said = said.to_lowercase();
        assert!(code == 0 && said.contains(&format!("/tmp/journal: {error}")), "{said}");
        assert!(said.contains(&format!("exit after a failed {call}")), "{said}");

        let (said, code) = run("ignores-errors", &steps, "run c.toml --seed=0");
        assert!(code == 1 && said.contains("the journal keeps its data"), "{said}");
    }
}

#[test]
fn the_random_fault_restarts_a_server_so_that_it_reads() {
    let faults = "faults.read_fails = { every = '400ms', lasts = '50ms' }";
    for (mode, expected_code) in [("careful", 0), ("ignores-errors", 1)] {
        let (said, code) = run(mode, faults, "cluster c.toml --seeds=0..6");
        assert_eq!(code, expected_code, "{said}");
    }

    // Without a restart, this server never reads.
    let (said, code) = run("ignores-errors", &format!("{faults}\nfaults.kill = false"), "cluster c.toml --seeds=0..6");
    assert!(code == 3 && said.contains("`read_fails` never happened"), "{said}");
}

#[test]
fn healing_restarts_a_server_that_a_failed_read_has_stopped() {
    let client = format!("client = {{ go = {:?}, args = ['client'] }}", in_checkout(SOURCE));
    let steps = "step = [{ at = '100ms', do = 'fail-read', node = 'S1' }, { then = '1ms', do = 'kill', node = 'S1' }, \
                 { then = '1ms', do = 'restart', node = 'S1' }]";
    let (said, code) = run("careful", &format!("{client}\n{steps}"), "run c.toml --seed=0 --events");

    let boots = said.lines().filter(|line| line.contains(" S1 ") && line.contains("boots"));
    assert_eq!((code, boots.count()), (0, 3), "{said}");
}

/// Returns the *census* of the server: the memory, tasks, descriptors and disk space that it holds when a run ends.
fn census(mode: &str) -> Value {
    let (said, code) = run(mode, "", "cluster c.toml --seeds=0..2 --measure --format=json");
    assert_eq!(code, 0, "{said}");
    let line = said.lines().find(|line| line.starts_with("{\"measured\"")).unwrap_or_else(|| panic!("{said}"));
    serde_json::from_str::<Value>(line).unwrap()["measured"][0]["runs"][0]["servers"]["S1"].take()
}

#[test]
fn a_census_counts_each_leak_and_names_its_line() {
    let [careful, leaky] = ["careful", "leak"].map(census);
    let growth = |key: &str| leaky[key].as_u64().unwrap() - careful[key].as_u64().unwrap();

    // The program has its standard streams, and its journal has one byte.
    assert_eq!(["tasks", "descriptors", "disk"].map(|key| careful[key].as_u64().unwrap()), [1, 3, 1], "{careful}");

    // The leak is 20 goroutines, 30 files and 8 MiB. A listener, a connection and a goroutine that writes 100,000 bytes
    // to it come on top.
    assert!((20..=21).contains(&growth("tasks")), "{leaky}");
    assert_eq!([growth("descriptors"), growth("socket_write")], [32, 100_000], "{leaky}");
    assert!((8 << 20..9 << 20).contains(&growth("memory")), "{leaky}");

    for (key, mark, count) in [("task_origin", "goroutine", 20), ("descriptor_origin", "descriptor", 30)] {
        assert!(leaky[key]["line"].as_str().unwrap().ends_with(&marked_line("main.go", mark)), "{leaky}");
        assert_eq!(leaky[key]["count"], count, "{leaky}");
    }
}

#[test]
fn only_a_limit_of_the_user_fails_a_leak() {
    for limit in ["memory = '4MiB'", "tasks = 10", "descriptors = 10", "socket_write = '64KiB'"] {
        let keys = format!("limits = {{ {limit} }}");
        let (said, code) = run("leak", &keys, "run c.toml --seed=0");
        assert!(code == 1 && said.contains("resource-limits"), "{said}");

        let (said, code) = run("careful", &keys, "run c.toml --seed=0");
        assert_eq!(code, 0, "{said}");
    }
    assert_eq!(run("careful", "", "run c.toml --seed=0 --set limits.disk=0B").1, 1);
}

fn names_both_lines(said: &str) -> bool {
    ["snapshot", "compact"].iter().all(|mark| said.contains(&format!("({})", marked_line("locks.go", mark))))
}

#[test]
fn a_cycle_of_locks_fails_a_server() {
    let (said, code) = run("cycle", "", "run c.toml --seed=0");
    assert!(code == 1 && names_both_lines(&said), "{said}");

    let (said, code) = run("ordered", "", "run c.toml --seed=0");
    assert_eq!(code, 0, "{said}");
}

#[test]
fn a_cycle_of_locks_fails_a_test_only_if_it_stands_at_the_end() {
    needs_go();
    let test =
        |pattern: &str, seeds| command_in(in_checkout(SOURCE), &format!("go test -run {pattern} --seeds={seeds}"));
    for name in ["TestCycleUnnoticed", "TestCycleAwaited"] {
        let (said, code) = test(name, "0");
        assert!(code == 1 && names_both_lines(&said), "{said}");
    }
    let (said, code) = test("TestCycleOfTwoReads", "0");
    assert!(code == 1 && said.contains("waits in sync.RWMutex.RLock"), "{said}");

    let (said, code) = test("Ordered|HandOver|TakenOver", "0..20");
    assert_eq!(code, 0, "{said}");
}
