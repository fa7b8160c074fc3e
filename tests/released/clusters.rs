//! Replays the runs of server programs that earlier releases saved.
//!
//! A *correction* is a later bug fix in the simulated machine or the built-in client. A saved run must repeat event by
//! event, unless a correction causes its first difference. Then `raftbox replay` must name that correction, and no
//! other. `KEPT` lists the releases from 0.1.0 on, so `KEPT[2..]` begins with 0.1.2.
//!
//! Go programs take much longer to compile, so `tests/system/released.rs` replays their runs. The runs that use neither
//! Go nor Rust use `0.1.3/programs/echo.wat`. `window-cluster.run` has no events, but only its plan, which uses the
//! keys `admin`, `[setup]` and `faults.from`.

use super::KEPT;
use super::command::raftbox;
use raftbox_event::{Effect, Event};
use raftbox_programs::compat::Version;
use raftbox_tools::run_file::{PackedGuest, RunFile};
use serde_json::{Value, json};
use std::fs;
use std::path::Path;

/// The runs that do not repeat: the release, the file, the first event that differs, and the correction.
const CORRECTED: [(&str, &str, u64, &str); 3] = [
    ("0.1.2", "full-disk-cluster.run", 409, "a file can shrink on a full disk"),
    ("0.1.2", "refusal-cluster.run", 98, "the built-in client does not take `false` or the status 202 for a success"),
    (
        "0.1.2",
        "failed-sync-cluster.run",
        503,
        "a failed sync loses no names, and no data in a page that is written again",
    ),
];

fn replay(file: &Path) -> Value {
    let (out, err, _) = raftbox(&["replay", file.to_str().unwrap(), "--format=json"]);
    serde_json::from_str(&out).unwrap_or_else(|_| panic!("{}: {out}{err}", file.display()))
}

/// Returns three parts of a report: whether the replay equals the recording, the first event that differs, and the
/// corrections that explain it.
fn comparison(report: &Value) -> Value {
    json!([report["same"], report["first_difference"]["event"], report["corrections"]])
}

#[test]
fn each_run_repeats_or_names_its_correction() {
    let mut corrected = 0;
    for release in &KEPT[2..] {
        let names = release.files("-cluster.run");
        assert!(
            ["client", "go", "rust"].iter().all(|kind| names.contains(&format!("{kind}-cluster.run"))),
            "{names:?}"
        );
        for name in names.iter().filter(|name| !name.starts_with("go-")) {
            let row = CORRECTED.iter().find(|(version, file, ..)| *version == release.version && file == name);
            corrected += usize::from(row.is_some());
            let expected = row.map_or(json!([true, null, []]), |(.., event, text)| json!([false, event, [text]]));
            assert_eq!(comparison(&replay(&release.file(name))), expected, "{}/{name}", release.version);
        }
    }
    assert_eq!(corrected, CORRECTED.len());
}

#[test]
fn a_difference_that_no_correction_causes_is_reported_as_such() {
    let folder = tempfile::tempdir().unwrap();
    let changed = folder.path().join("changed.run");
    for release in &KEPT[2..] {
        // With one more argument, the server ends after its first line.
        let file = RunFile::read(&fs::read(release.file("client-cluster.run")).unwrap()).unwrap();
        let is_ready = |event: &Event<'_>| matches!(event, Event::Effect(Effect::Printed { line: b"ready", .. }));
        let after_ready = file.events().position(|(_, event)| is_ready(&event)).unwrap() + 1;
        // The last packed part of the file is no module, but the settings of the programs as JSON.
        let mut parts = file.guests().to_vec();
        let settings = String::from_utf8(parts.pop().unwrap().unpack().unwrap()).unwrap();
        parts.push(PackedGuest::new(settings.replace(r#""args":["#, r#""args":["more","#).as_bytes()));
        fs::write(&changed, file.with_guests(parts).write()).unwrap();
        assert_eq!(comparison(&replay(&changed)), json!([false, after_ready, []]), "{}", release.version);
        let (out, err, code) = raftbox(&["replay", changed.to_str().unwrap(), "--quiet"]);
        // `replay` looks for a correction only if the run was saved with an earlier version of the simulated machine.
        let is_current = serde_json::from_str::<Value>(&settings).unwrap()["version"] == json!(Version::CURRENT);
        let expected = if is_current { "✗ not as recorded" } else { "no known correction explains the difference" };
        assert!(code == 1 && out.contains(expected), "{out}{err}");
    }
}

#[test]
fn a_run_that_is_shrunk_keeps_its_machine() {
    let folder = tempfile::tempdir().unwrap();
    let (saved, small) = (KEPT[2].file("client-cluster.run"), folder.path().join("small.run"));
    let (out, err, _) = raftbox(&["shrink", saved.to_str().unwrap(), "--out", small.to_str().unwrap()]);
    assert!(small.exists(), "{out}{err}");
    assert_eq!(comparison(&replay(&small)), json!([true, null, []]));

    // Without its last part, which has its accounts, the run must repeat.
    let file = RunFile::read(&fs::read(&small).unwrap()).unwrap();
    let code = file.guests().split_last().unwrap().1.to_vec();
    fs::write(&small, file.with_guests(code).write()).unwrap();
    let report = replay(&small);
    assert_eq!((comparison(&report), &report["repeated"]), (json!([true, null, []]), &json!(true)));
}
