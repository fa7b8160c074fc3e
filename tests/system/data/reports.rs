//! The small programs and histories of the maintainers' reports on wrong verdicts get the right ones.

use crate::tools::{needs_go, output, raftbox};
use raftbox_test_support::in_checkout;
use std::fs;

fn run(args: &[&str]) -> (String, i32) {
    needs_go();
    let folder = in_checkout("../shared/reports");
    assert!(folder.is_dir(), "this test needs the reports in {}", folder.display());
    output(raftbox(args).current_dir(folder))
}

#[test]
#[ignore = "needs the reports in ../shared/reports; see CONTRIBUTING.md"]
fn each_listed_input_has_its_exit_code() {
    let list = fs::read_to_string(in_checkout("../shared/reports/verdicts.txt")).unwrap();
    let mut count = 0;
    for line in list.lines() {
        let words: Vec<&str> = line.split(' ').collect();
        let (expected, words) = words.split_last().unwrap();
        let tool: &[&str] = match line.split_once('/').unwrap().0 {
            "go" => &["cluster", "--fail-fast"],
            "scenarios" => &["run"],
            "histories" => &["check"],
            _ => continue,
        };
        let (said, code) = run(&[tool, words].concat());
        assert_eq!(code.to_string(), *expected, "{line}: {said}");
        count += 1;
    }
    assert!(count >= 17, "only {count} inputs");
}

#[test]
#[ignore = "needs the reports in ../shared/reports; see CONTRIBUTING.md"]
fn each_cluster_does_what_its_first_lines_say() {
    for (name, seeds, expected, text) in [
        ("verdicts/cas-never-compares", "0..4", 1, "4 of 4 seeds failed"),
        ("verdicts/cas-racy", "0..4", 1, "4 of 4 seeds failed"),
        ("verdicts/cas-never-runs", "0", 3, "no cas succeeded; last reply: status 405"),
        ("verdicts/read-typo", "0", 3, "no read found a value; last reply: status 404"),
        ("verdicts/redis-moved", "0", 1, "comes from a write that was rejected with \"MOVED"),
        ("verdicts/reply-false", "0..4", 0, ""),
        ("verdicts/reply-json", "0", 3, "`answer` says where it is in JSON"),
        ("verdicts/request-form", "0", 0, ""),
        ("verdicts/logs-liveness", "0", 0, ""),
        ("verdicts/logs-two-groups", "0", 3, "add a rule `log.leader`"),
        ("verdicts/logs-unread", "0", 1, "both led term 2"),
        ("verdicts/names-after-failed-sync", "0", 0, "found \"4\""),
        ("verdicts/names-other-sync", "0", 0, "found \"old\""),
        ("verdicts/rot", "0", 0, "the log is damaged"),
        ("verdicts/rot-in-chaos", "0..20", 0, ""),
        ("servers/json-answer", "0", 3, "cannot read the value in the reply"),
        ("servers/one-cause", "0..12", 1, "They fail in the same way"),
        ("servers/second-panic", "0", 1, "S2 ends with exit code 2: panic: second bug"),
        ("servers/step-line", "0", 2, "step-line.toml:13:1"),
    ] {
        let (said, code) = run(&["cluster", &format!("{name}.toml"), "--seeds", seeds]);
        assert!(code == expected && said.contains(text), "{name}: exit code {code}: {said}");
    }
}
