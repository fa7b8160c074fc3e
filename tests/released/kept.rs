//! Tests that the cluster files and the kept files of releases since 0.1.7 (`KEPT[7..]`) still give their verdicts.
//!
//! A *kept file* is a regression test that `raftbox keep` wrote. A release has them in its folder `kept`, and their
//! servers in `programs`. `tests/system/released.rs` runs the kept file of a Go test.

use super::command::raftbox;
use super::{KEPT, Release};
use raftbox_test_support::folder::Folder;
use serde_json::Value;
use std::fs;

/// The code that `echo.wat` lacks: it opens the folder `tmp`, whose name is at address 200, and syncs it.
const SYNC_FOLDER: &str = "
    (drop (call $open (i32.const 3) (i32.const 0) (i32.const 200) (i32.const 3) (i32.const 2) (i64.const 2)
      (i64.const 0) (i32.const 0) (i32.const 8)))
    (drop (call $sync (call $result)))";

/// Returns a new project with the servers of a release.
fn project(release: &Release) -> Folder {
    let folder = Folder::new();
    for name in ["echo.wasm", "keys.toml", "single.toml"] {
        folder.write(name, fs::read(release.file("programs").join(name)).unwrap());
    }
    folder
}

/// Returns a new project that also has the kept file of a property.
fn project_with_kept_file(release: &Release, property: &str) -> Folder {
    let folder = project(release);
    let name = format!("{property}.toml");
    fs::create_dir(folder.path("raftbox-kept")).unwrap();
    folder.write(&format!("raftbox-kept/{name}"), fs::read(release.file("kept").join(name)).unwrap());
    folder
}

/// Asserts that a command fails because of a property.
fn assert_violates(folder: &Folder, line: &str, property: &str) {
    let (text, code) = folder.command(line);
    let names_property = text.lines().any(|line| line.starts_with('✗') && line.contains(property));
    assert!(code == 1 && names_property, "{line}: {text}");
}

#[test]
fn a_cluster_file_with_each_new_key_fails_like_its_saved_run() {
    for release in &KEPT[7..] {
        let folder = project(release);
        assert_violates(&folder, "test @keys.toml --seed 4", "linearizability");

        let (out, err, _) = raftbox(&["replay", release.file("client-cluster.run").to_str().unwrap(), "--format=json"]);
        let report: Value = serde_json::from_str(&out).unwrap_or_else(|_| panic!("{out}{err}"));
        assert_eq!(report["failures"][0]["property"], "linearizability", "{report}");
    }
}

#[test]
fn a_kept_file_of_a_cluster_fails_until_the_fix() {
    for release in &KEPT[7..] {
        let folder = project_with_kept_file(release, "linearizability");
        assert_violates(&folder, "test @raftbox-kept", "linearizability");

        let source = fs::read_to_string(release.file("programs/echo.wat")).unwrap();
        let listen = "(local.set $port";
        let fixed = source.replace(listen, &format!("{SYNC_FOLDER} {listen}"));
        folder.write("echo.wasm", wat::parse_str(fixed).unwrap());
        let (text, code) = folder.command("test @raftbox-kept");
        assert_eq!(code, 0, "{text}");
    }
}

#[test]
fn a_kept_file_of_a_guest_fails_until_the_fix() {
    for release in &KEPT[7..] {
        let folder = project_with_kept_file(release, "election-restriction");
        folder.write("node.wasm", release.kept().guest(Some("log_not_compared")).unwrap());
        assert_violates(&folder, "test @raftbox-kept", "election-restriction");

        folder.write("node.wasm", release.kept().guest(None).unwrap());
        let (text, code) = folder.command("test @raftbox-kept");
        assert_eq!(code, 0, "{text}");
    }
}
