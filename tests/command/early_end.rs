//! Tests that a search reports a failure at once, and ends a run soon after it only if the rest cannot change it.
//!
//! The programs only print a script. `c.toml` has two servers, whose faults last for a minute.

use raftbox::{Cluster, Failure, Search};
use raftbox_event::trace::Digest;
use raftbox_test_support::folder::Folder;
use raftbox_test_support::wasi::{Script, printer};
use raftbox_tools::hunt::Outcome;
use raftbox_tools::search::{Observer, Searchable};
use serde_json::Value;
use std::sync::Barrier;

/// Wakes up every 10 ms, so that the run has some thousands of events.
const IDLE: &str = "(loop (call $sleep (i64.const 10000000)) (br 0))";
const EXIT: &str = "(call $exit (i32.const 2))";

/// Writes a cluster of two servers. Each prints its script, and then runs its code.
fn cluster(keys: &str, servers: [(Script<'_>, &str); 2]) -> Folder {
    let folder = Folder::new();
    for (node, (script, end)) in (1..).zip(servers) {
        folder.write(&format!("{node}.wasm"), printer(script, end));
    }
    let other = "{ wasm = '2.wasm', syncs = false, nodes = ['S2'] }";
    let program = format!("program = {{ wasm = '1.wasm', syncs = false, other = [{other}] }}");
    folder.write("c.toml", format!("nodes = 2\nfor = '60s'\n{program}\n{keys}"));
    folder
}

/// S1 panics after 1 s, and S2 after 50 s.
fn two_panics(keys: &str) -> Folder {
    cluster(keys, [(&[(1_000, "panic: early")], EXIT), (&[(50_000, "panic: late")], EXIT)])
}

fn messages(search: &Value) -> Vec<&str> {
    Vec::from_iter(search["causes"].as_array().unwrap().iter().map(|cause| cause["message"].as_str().unwrap()))
}

/// Searches two seeds, and returns whether it has ended their runs early. Each must have the first failure of its
/// whole run.
fn ends_early(folder: &Folder) -> bool {
    let cluster = Cluster::open(folder.path("c.toml")).unwrap();
    let summary = cluster.search(0..2).run().unwrap();
    let mut whole_events = 0;
    for seed in 0..2 {
        let whole = cluster.run(seed).unwrap();
        assert_eq!(summary.failed.get(&seed).map(|failures| &failures[0]), whole.failures().first());
        whole_events += whole.events;
    }
    assert_eq!(summary.tally.shortened.is_empty(), summary.events == whole_events);
    summary.events < whole_events
}

#[test]
fn a_search_ends_a_run_after_a_panic_unless_something_needs_the_rest() {
    let folder = two_panics("");
    assert!(ends_early(&folder));
    let search = folder.json("hunt @c.toml --seeds 0..3");
    assert!(search["shortened"] == 3 && matches!(messages(&search)[..], [only] if only.ends_with("early")), "{search}");

    for flags in ["0", "0..3 --run-to-end", "0..3 --twice", "0..3 --harm @harm.toml", "0..3 --measure"] {
        let (said, code) = folder.command(&format!("hunt @c.toml --seeds {flags}"));
        assert!(code == 1 && said.contains("panic: late"), "{flags}: {said}");
    }
}

#[test]
fn a_known_violation_or_one_in_a_scenario_with_expectations_ends_no_run() {
    let known = two_panics("[[known]]\nproperty = 'programs-end-well'\ncause = 'early'\nreason = 'old'");
    let search = known.json("hunt @c.toml --seeds 0..2");
    assert!(matches!(messages(&search)[..], [only] if only.ends_with("late")), "{search}");

    assert!(!ends_early(&two_panics("expect.violates = []")));
}

#[test]
fn the_rules_of_raft_end_a_run_only_if_a_tap_reports_the_facts() {
    for (tap, is_early) in [("tap=a ", true), ("", false)] {
        let starts = [1, 2].map(|id| format!("@raft a {id} start {tap}term=0 index=0 log-term=0"));
        let falls = [(0, &*starts[0]), (1_000, "@raft a 1 follower term=3"), (2_000, "@raft a 1 follower term=2")];
        // A line that cannot be read withdraws all facts. A tap prints none.
        let last_line = if is_early { "@raft a 2 follower term=3" } else { "@raft a 2 nonsense" };
        let folder = cluster("", [(&falls, IDLE), (&[(0, &starts[1]), (50_000, last_line)], IDLE)]);

        assert_eq!(ends_early(&folder), is_early);
        let (said, code) = folder.command("hunt @c.toml --seeds 0..2");
        assert_eq!(
            (code, said.contains("term-monotonic by event")),
            (if is_early { 1 } else { 3 }, is_early),
            "{said}"
        );
    }
}

#[test]
fn a_run_waits_for_the_result_of_an_earlier_request() {
    let entry = |process, kind, f| format!(r#"{{"process": {process}, "type": "{kind}", "f": "{f}", "value": 1}}"#);
    let first_write = ["invoke", "ok"].map(|kind| entry(0, kind, "write").replace("1}", "2}"));
    for (result, first_property, is_early) in [("ok", "programs-end-well", true), ("fail", "linearizability", false)] {
        // A read finds the value of an open write, S1 panics, and the write gets its result much later.
        let client: Script<'_> = &[
            (10, &first_write[0]),
            (20, &first_write[1]),
            (100, &entry(0, "invoke", "write")),
            (200, &entry(1, "invoke", "read")),
            (300, &entry(1, "ok", "read")),
            (9_000, &entry(0, result, "write")),
            (59_000, "done"),
        ];
        let folder = cluster("client.wasm = 'client.wasm'", [(&[(1_000, "panic: early")], EXIT), (&[], IDLE)]);
        folder.write("client.wasm", printer(client, ""));

        assert_eq!(ends_early(&folder), is_early);
        assert_eq!(folder.json("hunt @c.toml --seeds 0..2")["causes"][0]["property"], first_property);
    }
}

#[test]
fn a_shortened_run_counts_only_its_own_faults() {
    let crash = |at| format!("[[step]]\nat = '{at}'\ndo = 'crash'\nnode = 'S2'\n");
    let folder = two_panics(&[crash("500ms"), crash("40s")].concat());
    let summary = Cluster::open(folder.path("c.toml")).unwrap().search(0..2).run().unwrap();
    let scope = summary.scope();
    let steps = Vec::from_iter(scope.items(raftbox_tools::scope::Topic::Step).map(|(_, item)| item.count));
    assert_eq!((steps, scope.gaps()), (vec![2, 0], Vec::new()));
}

#[test]
fn a_ledger_has_the_measurements_of_failing_seeds() {
    let folder = two_panics("");
    assert!(folder.json("hunt @c.toml --seeds 0..2 --ledger @a.jsonl")["shortened"].is_null());
    let (said, _) = folder.command("merge @a.jsonl --measure");
    assert!(said.contains("2 runs, in simulated time") && !said.contains("not measured"), "{said}");
}

#[test]
fn the_artifacts_explain_the_whole_run_of_a_shortened_seed() {
    let folder = two_panics("client.wasm = 'client.wasm'");
    folder.write("client.wasm", printer(&[(59_000, "done")], ""));
    let (said, _) = folder.command("test @c.toml --seeds 0..2 --artifacts @ci");
    let report = folder.read("ci/failure.md");
    assert!(said.contains("ended this run early") && report.contains("panic: early"), "{said}");
    assert!(!report.contains("ended this run early"), "{report}");
}

#[test]
fn two_leaders_end_a_run_only_if_they_are_certainly_in_one_group() {
    let start = |group, id| format!("@raft ?{group} {id} start tap=a term=0 index=0 log-term=0");
    let second_node = start(2, 3);
    for (voters, is_early) in [(["1,2", "1,2"], true), (["1", "2"], false)] {
        let [one, other] = [1, 2].map(|id| {
            [
                start(1, id),
                format!("@raft ?1 {id} members voters={}", voters[id - 1]),
                format!("@raft ?1 {id} leader term=1"),
            ]
        });
        // The second node of S2 shows that a process runs several groups. Only nodes that name each other are one then.
        let other = [(0, &*other[0]), (0, &other[1]), (1_000, &other[2]), (50_000, &second_node)];
        let folder = cluster("", [(&[(0, &one[0]), (0, &one[1]), (500, &one[2])], IDLE), (&other, IDLE)]);
        assert_eq!(ends_early(&folder), is_early);
    }
}

#[test]
fn recorded_events_give_the_same_account_as_a_second_run() {
    let folder = two_panics("");
    let cluster = Cluster::open(folder.path("c.toml")).unwrap();
    let from_second_run = cluster.account(0).unwrap().unwrap().to_string();
    assert_eq!(cluster.search(0..2).run().unwrap().causes()[0].seed, 0);
    assert_eq!(cluster.account(0).unwrap().unwrap().to_string(), from_second_run);
}

/// Lets seed 0 end when it finds seed 1.
struct Calls<'a> {
    barrier: &'a Barrier,
    calls: Vec<(&'static str, u64)>,
}

impl Observer for Calls<'_> {
    fn find(&mut self, seed: u64, _: &[Failure]) {
        self.calls.push(("find", seed));
        if seed == 1 {
            self.barrier.wait();
        }
    }

    fn fail(&mut self, seed: u64, _: &[Failure], _: bool) {
        self.calls.push(("fail", seed));
    }
}

#[test]
fn a_failure_is_found_while_an_earlier_seed_still_runs() {
    let barrier = &Barrier::new(2);
    let run = move |seed| {
        if seed == 0 {
            barrier.wait();
        }
        let broken = vec![Failure::new("planted", Some(0), String::new())];
        Ok(Some(Outcome { seed, digest: Digest(0), events: 1, broken, tally: Default::default() }))
    };
    let subject = Searchable {
        inputs: None,
        probes: None,
        forecast: None,
        is_compiling: || false,
        about: Default::default(),
        run_name: String::new(),
        secrets: Default::default(),
        read_earlier_results: Box::new(|_| Ok(Default::default())),
        create_worker: Box::new(move |_| Ok(Box::new(run))),
        describe_run: Box::new(|_| Ok(String::new())),
    };

    let mut observer = Calls { barrier, calls: Vec::new() };
    Search::new(Ok(subject), 0..2).jobs(2).run_observed(&mut observer).unwrap();
    assert_eq!(observer.calls, [("find", 1), ("find", 0), ("fail", 0), ("fail", 1)]);
}
