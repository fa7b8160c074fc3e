//! The promises of `tests/released` for Go programs. `tokio.rs` checks the JSON of Rust tests.

use crate::tools::{command_in, folder_with, needs_go, output, raftbox, write_files};
use raftbox_scenario::compat::kept_releases::RELEASES;
use raftbox_test_support::in_checkout;
use raftbox_test_support::json::{assert_replayed, lost_fields};
use raftbox_test_support::saved_again::assert_saved_whole;
use serde_json::{Value, json};

#[test]
fn go_tests_have_their_fields() {
    needs_go();
    let mut test = raftbox(&["go", "test", "./coin", "--seeds=0..60", "--format=json"]);
    let output = test.current_dir(in_checkout("tests/released/0.1.2/programs")).output().unwrap();
    let json = String::from_utf8(output.stdout).unwrap();
    for release in &RELEASES[2..] {
        assert_eq!(lost_fields(&format!("{}/go-test.json", release.version), &json), []);
    }
}

#[test]
fn saved_clusters_repeat_without_go() {
    let runs = RELEASES[2..].iter().map(|release| format!("{}/go-cluster.run", release.version));
    for run in runs.chain(["0.1.1/register-cluster.run".into()]) {
        let file = in_checkout("tests/released").join(&run);
        let (report, code) = output(raftbox(&["replay", file.to_str().unwrap(), "--format=json"]).env("PATH", ""));
        assert_eq!(code, 0, "{run}: {report}");
        assert_replayed(&report);
    }

    // That release stored nanoseconds.
    let oldest = in_checkout("tests/released/0.1.1/register-cluster.run");
    let (text, _) = output(&mut raftbox(&["replay", oldest.to_str().unwrap()]));
    assert!(text.contains("cluster.toml\t10.207s"), "{text}");
}

/// The file has only its plan, so the programs must run again. After a crash, its server exits at each start.
#[test]
fn a_saved_cluster_without_events_repeats_its_failure() {
    let file = in_checkout("tests/released/0.1.7/go-exits-plan-cluster.run");
    let (text, _) = output(raftbox(&["replay", file.to_str().unwrap(), "--format=json"]).env("PATH", ""));
    let report: Value = serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error}: {text}"));

    assert_eq!(report["digest"], "89490ee3a6e2c965f35c175c9d612f3c", "{text}");
    assert_eq!(json!([report["same"], report["result"]]), json!([true, "failure"]), "{text}");
    let failure = &report["failures"][0];
    assert_eq!(json!([failure["property"], failure["event"]]), json!(["programs-end-well", 166]), "{text}");
}

#[test]
fn saved_clusters_open_without_their_machines_after_they_are_saved_again() {
    let runs = RELEASES[2..].iter().map(|release| format!("{}/go-cluster.run", release.version));
    for run in runs.chain(["0.1.1/register-cluster.run".into()]) {
        assert_saved_whole(&in_checkout("tests/released").join(run));
    }

    // Only a repetition finds source lines, so the new file must hold them.
    let report = assert_saved_whole(&in_checkout("tests/released/0.1.7/go-exits-plan-cluster.run"));
    assert!(report["accounts"][0]["chain"].to_string().contains("main.go"), "{report}");
}

#[test]
fn a_kept_go_test_fails_until_the_fix() {
    needs_go();
    let test = include_str!("../released/0.1.2/programs/coin/coin_test.go");
    let project = folder_with(&[
        ("go.mod", include_str!("../released/0.1.2/programs/go.mod")),
        ("coin/coin_test.go", test),
        ("raftbox-kept/TestCoin.toml", include_str!("../released/0.1.7/kept/TestCoin.toml")),
    ]);

    let (text, code) = command_in(&project, "test raftbox-kept");
    assert!(code == 1 && text.contains("coin_test.go:10: tails"), "{text}");

    write_files(project.path(), &[("coin/coin_test.go", &test.replace("== 1", "== 2"))]);
    let (text, code) = command_in(&project, "test raftbox-kept");
    assert_eq!(code, 0, "{text}");
}
