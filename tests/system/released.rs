//! The promises of `tests/released` for Go programs. `tokio.rs` checks the JSON of Rust tests.

use crate::tools::{needs_go, output, raftbox};
use raftbox::scenario::release::RELEASES;
use raftbox_test_support::in_checkout;
use raftbox_test_support::json::{assert_replayed, lost_fields};
use std::fs;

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
fn runs_of_clusters_replay_to_their_digests_without_go_or_name_a_correction() {
    let folders = RELEASES.iter().map(|release| in_checkout("tests/released").join(release.version));
    let files =
        folders.flat_map(|folder| fs::read_dir(folder).unwrap()).map(|file| file.unwrap().path().display().to_string());
    let runs: Vec<String> = files.filter(|file| file.ends_with("-cluster.run")).collect();
    assert!(runs.len() >= 3, "{runs:?}");
    for run in runs {
        let (report, code) = output(raftbox(&["replay", &run, "--format=json"]).env("PATH", ""));
        let json: serde_json::Value = serde_json::from_str(&report).unwrap_or_else(|_| panic!("{run}: {report}"));
        if json["corrections"][0].is_string() {
            // The report is that of the recorded events.
            assert_eq!(
                (code, &json["same"], &json["digest"]),
                (1, &false.into(), &json["recorded_digest"]),
                "{report}"
            );
            assert!(json["verdicts"]["programs-end-well"].to_string().contains("pass"), "{report}");
        } else {
            assert_eq!(code, 0, "{run}: {report}");
            assert_replayed(&report);
        }
    }
}
