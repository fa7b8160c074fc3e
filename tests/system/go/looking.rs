//! Tests `raftbox go test` with the tests in `tests/programs/looking`.
//!
//! Looking into a failure must not change it: a seed gives the same run with `-v`, with more logging, and when its test
//! runs alone. The other tests here cover timing, common flakes and the flags of `go test`. `--late` limits how long
//! raftbox delays a goroutine.

use crate::tools::{command, needs_go, raftbox};
use raftbox_test_support::in_checkout;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

const FLAKY: [&str; 5] = ["TestTimers", "TestSelects", "TestMaps", "TestGarbage", "TestNetwork"];

fn folder() -> String {
    needs_go();
    format!("-C={}", in_checkout("tests/programs/looking").display())
}

fn test(flags: &[&str]) -> (String, i32) {
    command(&[&["go", "test", &folder()], flags].concat())
}

/// Returns the message of each failure, by its seed and test. It has a hash of the whole order of events.
#[allow(clippy::disallowed_methods, reason = "a longer trial asks for more seeds")]
fn failures(tests: &[&str], flags: &[&str]) -> BTreeMap<(u64, String), String> {
    let seeds = format!("--seeds=0..{}", std::env::var("LOOKING_SEEDS").as_deref().unwrap_or("10"));
    let (said, _) = test(&[&[&seeds, "--format=json", "-run", &tests.join("|")], flags].concat());
    let mut all = BTreeMap::new();
    for line in said.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
        for one in line["failures"].as_array().into_iter().flatten() {
            all.insert((line["seed"].as_u64().unwrap(), one["name"].to_string()), one["message"].to_string());
        }
    }
    assert!(!all.is_empty(), "{said}");
    all
}

#[test]
fn a_failure_stays_with_more_output_and_in_a_test_alone() {
    // The overlay replaces the function `hot` with one that logs.
    let temporary = tempfile::tempdir().unwrap();
    let (logs, overlay) = (temporary.path().join("hot.go"), temporary.path().join("overlay.json"));
    fs::write(&logs, "package looking\n\nimport \"log\"\n\nfunc hot(values ...any) { log.Printf(\"%v\", values) }\n")
        .unwrap();
    let hot = in_checkout("tests/programs/looking/hot_test.go").canonicalize().unwrap();
    fs::write(&overlay, json!({ "Replace": { hot.to_str().unwrap(): logs } }).to_string()).unwrap();
    let (plain, overlay) = (failures(&FLAKY, &[]), format!("-overlay={}", overlay.display()));
    assert_eq!(failures(&FLAKY, &["-v"]), plain);
    assert_eq!(failures(&FLAKY, &[&overlay]), plain);
    assert_eq!(BTreeMap::from_iter(FLAKY.iter().flat_map(|name| failures(&[name], &[]))), plain);
    assert!(test(&["-run=TestTimers", "-v", &overlay]).0.contains("2026/01/01 "), "the overlay logs");
}

#[test]
fn a_timer_overtakes_a_late_goroutine() {
    let (said, code) = test(&["-run=TestLate", "--seeds=0..600", "--shrink"]);
    assert!(
        code == 1 && said.contains(" ms late for send") && said.contains("With --late 0s this seed passes"),
        "{said}"
    );
    let command = said.lines().rfind(|line| line.contains("--interrupt")).unwrap();
    assert_eq!(test(&Vec::from_iter(command.split_whitespace().skip(3))).1, 1, "{command}");
    assert_eq!(test(&["-run=TestLate", "--seeds=0..600", "--late=0s"]).1, 0);
}

#[test]
fn finite_work_meets_its_timeout_and_only_a_failure_names_a_loop() {
    let (said, code) = test(&["-run=TestLoop", "--late=0s", "--seeds=0..2"]);
    assert!(code == 0 && !said.contains("warning") && !said.contains("excused"), "{said}");
    let (said, code) = test(&["-run=TestBesideASpin", "--late=0s", "--seeds=0..100"]);
    assert_eq!(code, 0, "{said}");
    let (said, code) = test(&["-run=TestTooMuchWork"]);
    assert!(code == 1 && said.contains("warning: the loop at loops_test.go:"), "{said}");
}

#[test]
fn seeds_find_common_flakes_and_name_their_choices() {
    let folder = tempfile::tempdir().unwrap();
    let [ledger, report] = ["ledger", "report.xml"].map(|name| folder.path().join(name).display().to_string());
    let (said, _) = test(&["-run=TestFlaky|TestTwin", "--seeds=0..60", "--ledger", &ledger]);
    let is_noted = |choice: &str, name: &str| said.lines().any(|line| line.contains(choice) && line.contains(name));
    assert!(is_noted("listed unsorted", "TestFlakyListing") && is_noted("a freed port", "TestFlakyPort"), "{said}");
    assert!(said.contains("half written") && !said.contains(": TestTwin") && !said.contains("seed 0:"), "{said}");
    assert!(is_noted("a freed port", "TestFlakyUDP") && !is_noted("a freed port", "TestFlakyListing"), "{said}");
    assert_eq!(test(&["-run=TestFlaky", "--seeds=0..20", "--vary=none", "--interrupt=none"]).1, 0);
    command(&["merge", &ledger, "--junit", &report]);
    let [ledger, report] = [ledger, report].map(|file| fs::read_to_string(file).unwrap());
    assert_eq!(["name=\"TestTwinPort\"", "name=\"TestFlakyPort\""].map(|case| report.matches(case).count()), [1; 2]);
    assert_eq!(ledger.matches("TestTwinPort").count(), 1);
}

#[test]
fn tests_overlap_and_share_a_process_as_in_go_test() {
    for (words, expected, text) in [
        ("-run=OfSubtests", 1, "two at once"),
        ("-run=OfSubtests -parallel=1", 0, "ok "),
        ("-run=TestPair --seeds=0..3", 1, "two at once (with the other tests in one process)"),
        ("-run=TestPair --seeds=0..3 -parallel=1", 0, "ok "),
        ("-run=OnlyOnce -count=3", 1, "last run (when the tests run twice in one process)"),
        ("-run=OnlyOnce -count=3", 1, "--seeds 0 -count=2"),
        ("-run=OnlyOnce --seeds=0..3", 0, "ok "),
        ("-run=OnlyOnce -count=2 --seeds=1", 0, "twice only in seed 0"),
        ("-run=TestTwin -count=2", 0, "2 seeds"),
        ("-run=TestLeak --seeds=2", 1, "after TestLeakFirst has completed"),
        ("-run=TestSlow -timeout=3s", 1, "test timed out after 3s"),
        ("-run=TestSlow -timeout=5s --seeds=0..3", 0, "ok "),
        ("overlap_test.go -run Word|TestLate -word given -v", 0, "PASS: TestWord"),
    ] {
        let (said, code) = test(&Vec::from_iter(words.split(' ')));
        assert!(code == expected && said.contains(text) && !said.contains("was late"), "{words}: {said}");
    }
}

#[test]
fn a_test_that_needs_an_earlier_one_passes_as_in_go_test() {
    let (said, code) = test(&["-run=TestOrder", "--seeds=0..3"]);
    assert_eq!(code, 0, "{said}");
    assert_eq!(test(&["-run=TestOrderSecond"]).1, 1);
}

#[test]
fn the_files_of_a_failing_test_are_kept() {
    let kept = tempfile::tempdir().unwrap();
    let (said, code) = test(&["-run=TestWritesFiles", "--save-files", kept.path().to_str().unwrap()]);
    let files = said.lines().map(str::trim).filter(|line| line.ends_with("/report.html"));
    let texts = Vec::from_iter(files.map(|file| fs::read_to_string(file).unwrap()));
    assert!(code == 1 && texts == ["<p>what happened"; 2], "{said}");
}

#[test]
fn output_comes_while_a_test_runs() {
    let mut test = raftbox(&["go", "test", &folder(), "-run=TestNeverEnds", "-short", "-v", "-timeout=0"]);
    let mut child = test.stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    let is_seen = lines.any(|line| line.unwrap().contains("has started"));
    let is_running = child.try_wait().unwrap().is_none();
    child.kill().and_then(|()| child.wait()).unwrap();
    assert!(is_seen && is_running);
}
