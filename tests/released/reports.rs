//! Tests that the commands still print each JSON field that releases since 0.1.2 (`KEPT[2..]`) printed, and that they
//! continue the ledgers of those releases.
//!
//! A *ledger* is a file with a line for each seed that a search has run. A later search skips the seeds that passed. A
//! *pack* is a file with built programs.
//!
//! The inputs are in `0.1.2/programs`. `tests/system` checks the JSON of Go and Rust tests.

use super::command::raftbox;
use super::{KEPT, Release};
use raftbox_sim::simulation::Record;
use raftbox_test_support::json::lost_fields;
use raftbox_tools::run_file::RunFile;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// Runs a command with `--format json`, and returns its output.
fn json(line: &str) -> String {
    let args: Vec<&str> = line.split(' ').chain(["--format", "json"]).collect();
    let (out, err, code) = raftbox(&args);
    assert!(code < 2, "{line}: {out}{err}");
    out
}

#[test]
fn runs_and_hunts_have_their_fields() {
    let (run, hunt) = (json("run figure-8"), json("hunt chaos --set check_quorum=false --seeds 0..2"));
    for Release { version, .. } in &KEPT[2..] {
        assert_eq!(lost_fields(&format!("{version}/run.json"), &run), []);
        assert_eq!(lost_fields(&format!("{version}/hunt.json"), &hunt), []);
    }
}

#[test]
fn a_field_that_is_gone_or_has_another_type_is_found() {
    let today = json("run figure-8").replace("\"turns\"", "\"steps\"").replace("\"ok\": true", "\"ok\": 1");
    assert_eq!(lost_fields("0.1.2/run.json", &today), [("ok".into(), "boolean"), ("turns".into(), "number")]);
}

/// A ledger identifies a program by its path as it was typed, so this test changes the working directory. That is safe
/// because no other test here uses relative paths.
#[test]
fn programs_have_their_fields_and_continue_their_ledgers() {
    let folder = tempfile::tempdir().unwrap();
    std::env::set_current_dir(folder.path()).unwrap();
    for name in ["coin.wasm", "coin.toml"] {
        fs::copy(KEPT[2].file("programs").join(name), name).unwrap();
    }
    KEPT[2..].iter().for_each(continue_ledgers);
    std::env::set_current_dir(env!("CARGO_MANIFEST_DIR")).unwrap();
}

fn continue_ledgers(release: &Release) {
    // Continues a ledger, which must keep its lines. Returns the number of seeds that ran.
    let continued = |command: &str, ledger: &str| {
        let mut before = fs::read_to_string(release.file(ledger)).unwrap();
        // Since format 4, the ledger of a cluster is valid only in the folder of its file. So this replaces the 16
        // characters that identify the folder with those of a new ledger.
        let folder = |text: &str| Some(text.split_once(r#""folder":""#)?.1[..16].to_owned());
        if let Some(recorded) = folder(&before) {
            json("cluster coin.toml --seeds 0..1 --ledger here.ledger");
            before = before.replace(&recorded, &folder(&fs::read_to_string("here.ledger").unwrap()).unwrap());
        }
        fs::write(ledger, &before).unwrap();
        json(&format!("{command} --seeds 0..7 --ledger {ledger}"));
        let after = fs::read_to_string(ledger).unwrap();
        after.strip_prefix(&before).unwrap_or_else(|| panic!("{ledger} has lost lines: {after}")).lines().count()
    };

    // `failed` is the number of failing seeds among the six in the old ledger.
    for (kind, file, failed) in [("cluster", "coin.toml", 4), ("test", "coin.wasm", 3)] {
        let command = format!("{kind} {file}");
        let mut today = json(&format!("{command} --seeds 0..6"));
        if release.format < 5 {
            // These releases printed `null` where a server that exits now gives this text. The manual has always
            // allowed both in this key.
            today = today.replace("\"raftbox cannot identify the wrong step\"", "null");
        }
        assert_eq!(lost_fields(&format!("{}/{kind}.json", release.version), &today), []);
        assert_eq!(continued(&command, &format!("{kind}.ledger")), failed + 1, "failed seeds and the new one run");
        assert_eq!(continued(&format!("{command} --twice"), &format!("{kind}.ledger")), 7, "no seed ran twice");
    }
    // The runs of Go and Rust tests have other names in each folder. Their ledgers still open.
    for ledger in ["go-test.ledger", "cargo-test.ledger"] {
        assert_eq!(continued("test coin.wasm", ledger), 7);
    }
}

#[test]
fn the_commands_in_the_ledgers_of_go_tests_lose_their_schedule() {
    for release in &KEPT[3..] {
        let (out, err, code) = raftbox(&["merge", release.file("go-test.ledger").to_str().unwrap()]);
        assert!(code == 1 && out.contains("raftbox go test") && !out.contains("--schedule"), "{out}{err}");
    }
}

#[test]
fn a_pack_gives_the_runs_in_the_ledger_of_its_sources() {
    let digests = |ledger: &Path| {
        let entry = |line: &str| serde_json::from_str::<serde_json::Value>(line).unwrap();
        let text = fs::read_to_string(ledger).unwrap();
        BTreeMap::from_iter(text.lines().map(entry).map(|entry| (entry["seed"].as_u64(), entry["digest"].clone())))
    };
    for (release, kind) in KEPT[3..].iter().flat_map(|release| [(release, "cluster"), (release, "test")]) {
        let folder = tempfile::tempdir().unwrap();
        let (pack, ledger) = (release.file(&format!("{kind}.pack")), folder.path().join(kind));
        let (out, err, code) =
            raftbox(&[kind, pack.to_str().unwrap(), "--seeds=0..6", "--ledger", ledger.to_str().unwrap()]);
        assert_eq!(code, 1, "{out}{err}");

        let mut found = digests(&ledger);
        if kind == "cluster" {
            // A new run of a cluster has today's identity, and the old digests begin with that of their release.
            for (seed, digest) in &mut found {
                let run = saved_run(&pack, seed.unwrap(), folder.path());
                assert_eq!(*digest, run.head.digest.unwrap().to_string());
                *digest = digest_in_format(&run, release.format).into();
            }
        }
        assert_eq!(found, digests(&release.file(&format!("{kind}.ledger"))), "{kind}");
    }
}

/// Runs one seed of a pack, and returns its run file.
fn saved_run(pack: &Path, seed: u64, folder: &Path) -> RunFile {
    let file = folder.join(format!("{seed}.run"));
    raftbox(&["run", pack.to_str().unwrap(), &format!("--seed={seed}"), "--quiet", "--out", file.to_str().unwrap()]);
    RunFile::read(&fs::read(file).unwrap()).unwrap()
}

/// Returns the digest that the events of a run have with the identity of a format.
pub(super) fn digest_in_format(run: &RunFile, format: u8) -> String {
    let header = &run.head.header;
    Record::from_events(header, &header.identity(format), run.events(), &mut |_| ()).trace.digest().to_string()
}
