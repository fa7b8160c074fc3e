//! Rust projects whose lock file is missing, or has older crates than raftbox can patch.

use crate::tools::{command_in, folder_with, output, write_files};
use std::fs;
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

const PACKAGE: &str = "[package]\nname = 'app'\nversion = '0.1.0'\nedition = '2024'\n[workspace]\n";

/// Returns a project with one test. `dependencies` is appended to its manifest.
fn project(dependencies: &str) -> TempDir {
    folder_with(&[("Cargo.toml", &format!("{PACKAGE}{dependencies}")), ("src/lib.rs", "#[test]\nfn passes() {}\n")])
}

/// Creates the lock file of a project with these versions, each as `NAME VERSION`. Returns its text.
fn lock(project: &Path, versions: &[&str]) -> String {
    let cargo = |args: &[&str]| {
        let (said, code) = output(Command::new(env!("CARGO")).args(args).current_dir(project));
        assert_eq!(code, 0, "{said}");
    };
    cargo(&["generate-lockfile"]);
    for (name, version) in versions.iter().filter_map(|version| version.split_once(' ')) {
        cargo(&["update", name, "--precise", version]);
    }
    lock_text(project)
}

fn lock_text(project: &Path) -> String {
    fs::read_to_string(project.join("Cargo.lock")).unwrap()
}

#[test]
fn a_project_keeps_its_lock_file_or_the_lack_of_one() {
    let project = project("[dependencies]\nwait-timeout = '0.2'\n");
    let (said, code) = command_in(&project, "cargo test");
    assert!(code == 0 && !said.contains("built with") && !project.path().join("Cargo.lock").exists(), "{said}");

    // A lock file that fits needs no note.
    let locked = lock(project.path(), &[]);
    let (said, code) = command_in(&project, "cargo test");
    assert!(code == 0 && !said.contains("Cargo.lock"), "{said}");

    // Now the lock file is behind the manifest.
    let manifest = format!("{PACKAGE}[dependencies]\nwait-timeout = '0.2'\ncfg-if = '=1.0.0'\n");
    write_files(project.path(), &[("Cargo.toml", &manifest)]);
    let (said, code) = command_in(&project, "cargo test");
    assert!(code == 0 && said.contains("than Cargo.lock has: cfg-if 1.0.0 (added)"), "{said}");
    let (said, code) = command_in(&project, "cargo test --locked");
    assert!(code == 2 && said.contains("--locked was passed"), "{said}");
    assert_eq!(lock_text(project.path()), locked);
}

#[test]
fn a_manifest_that_forbids_each_working_version_is_named() {
    let project = project("[dependencies]\ntokio = { version = '~1.38', features = ['net'] }\n");
    let (said, code) = command_in(&project, "cargo test");
    assert!(code == 2 && said.matches("is too old").count() == 1, "{said}");
    assert!(said.contains("cannot update it: app v0.1.0 (") && said.contains("requires `tokio = \"~1.38\"`"), "{said}");
}

#[test]
fn an_old_tokio_is_updated_although_another_member_holds_its_mio() {
    const SERVER: &str = "fn main() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async { tokio::net::TcpListener::bind(\"0.0.0.0:7000\").await?.accept().await }).unwrap();
    }";
    const MEMBER: &str = "[package]\nname = 'terminal'\nedition = '2024'\n\
        [dependencies]\nsignal-hook-mio = { version = '0.2.4', features = ['support-v1_0'] }\n";
    let project =
        project("members = ['terminal']\n[dependencies]\ntokio = { version = '1', features = ['rt', 'net'] }\n");
    let cluster = "nodes = 1\nfor = '1s'\nprogram = { rust = '.', flags = ['--locked'] }\n";
    write_files(
        project.path(),
        &[("src/main.rs", SERVER), ("terminal/Cargo.toml", MEMBER), ("terminal/src/lib.rs", ""), ("c.toml", cluster)],
    );
    let locked = lock(project.path(), &["tokio 1.50.0", "signal-hook-mio 0.2.4"]);

    // raftbox builds with its own updated lock file, and leaves the project's alone. The second command finds that file
    // in the cache.
    for _ in 0..2 {
        let (said, code) = command_in(&project, "cluster c.toml");
        let note = said.lines().find(|line| line.contains("built with other crates")).expect(&said);
        assert!(code == 0 && note.contains("in place of 1.0.4, tokio 1.") && note.contains("of 1.50.0"), "{said}");
        assert!(!note.contains("signal-hook-mio"), "the server does not use it: {said}");
    }
    assert_eq!(lock_text(project.path()), locked);
}
