//! The commands that wrote the JSON and the ledgers of 0.1.2 print the same fields today, and continue those ledgers.
//!
//! The inputs are in `0.1.2/programs`. `tests/system` checks the JSON of Go and Rust tests.

use super::KEPT;
use super::command::raftbox;
use raftbox_test_support::json::lost_fields;
use std::fs;

/// Runs a command with `--format json`, and returns its output.
fn json(line: &str) -> String {
    let args: Vec<&str> = line.split(' ').chain(["--format", "json"]).collect();
    let (out, err, code) = raftbox(&args);
    assert!(code < 2, "{line}: {out}{err}");
    out
}

#[test]
fn runs_and_hunts_have_their_fields() {
    assert_eq!(lost_fields("0.1.2/run.json", &json("run figure-8")), []);
    assert_eq!(lost_fields("0.1.2/hunt.json", &json("hunt chaos --set check_quorum=false --seeds 0..2")), []);
}

#[test]
fn a_field_that_is_gone_or_has_another_type_is_found() {
    let today = json("run figure-8").replace("\"turns\"", "\"steps\"").replace("\"ok\": true", "\"ok\": 1");
    assert_eq!(lost_fields("0.1.2/run.json", &today), [("ok".into(), "boolean"), ("turns".into(), "number")]);
}

/// The name of a run in these ledgers depends on the path as it was typed. No other test here has relative paths.
#[test]
fn programs_have_their_fields_and_continue_their_ledgers() {
    let (release, folder) = (&KEPT[2], tempfile::tempdir().unwrap());
    std::env::set_current_dir(folder.path()).unwrap();
    for name in ["coin.wasm", "coin.toml"] {
        fs::copy(release.file("programs").join(name), name).unwrap();
    }
    // Continues a ledger, which must keep its lines. Returns the number of seeds that ran.
    let continued = |command: &str, ledger: &str| {
        let before = fs::read_to_string(release.file(ledger)).unwrap();
        fs::write(ledger, &before).unwrap();
        json(&format!("{command} --seeds 0..7 --ledger {ledger}"));
        let after = fs::read_to_string(ledger).unwrap();
        after.strip_prefix(&before).unwrap_or_else(|| panic!("{ledger} has lost lines: {after}")).lines().count()
    };
    for (kind, file, failed) in [("cluster", "coin.toml", 4), ("test", "coin.wasm", 3)] {
        let command = format!("{kind} {file}");
        assert_eq!(lost_fields(&format!("0.1.2/{kind}.json"), &json(&format!("{command} --seeds 0..6"))), []);
        assert_eq!(continued(&command, &format!("{kind}.ledger")), failed + 1, "failed seeds and the new one run");
    }
    // The runs of Go and Rust tests have other names in each folder. Their ledgers still open.
    for ledger in ["go-test.ledger", "cargo-test.ledger"] {
        assert_eq!(continued("test coin.wasm", ledger), 7);
    }
    std::env::set_current_dir(env!("CARGO_MANIFEST_DIR")).unwrap();
}
