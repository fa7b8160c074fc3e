//! The promises of `tests/released` for Go programs. `tokio.rs` checks the JSON of Rust tests.

use crate::tools::{needs_go, output, raftbox};
use raftbox::scenario::release::RELEASES;
use raftbox_test_support::in_checkout;
use raftbox_test_support::json::{assert_replayed, lost_fields};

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
