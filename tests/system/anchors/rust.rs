//! Tests builds with a Rust or a crate whose sources have changed, and raftbox's choice of another Rust.
//!
//! raftbox patches the standard library and some crates with *edits*, and each edit looks for a text, its *anchor*. A
//! *miss* is an anchor that is gone. It disables the whole *group* of that edit. raftbox then builds without the
//! group's feature, or with a tested version of Rust if the group is essential.

use super::{Change, copy_folder, groups_in, mirror_with_own_sources};
use crate::tools::{Shims, folder_with, output, raftbox_in, write_files};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;

/// For each group of `std.edits`, in their order: a folder, an anchor in it, and a text with the same meaning.
const ANCHORS: [(&str, &str, &str); 5] = [
    ("test/src", "fn is_nightly() -> bool {", "fn is_nightly() -> bool /* */ {"),
    ("std/src/sys/sync/condvar", "self.futex, futex_value, timeout)", "self.futex, futex_value, timeout,)"),
    ("core/src/sync", "contract for `atomic_compare_exchange_weak`", "contract"),
    ("std/src/sys/thread", "_name: &CStr", "_: &CStr"),
    ("std/src/sys/sync/rwlock", "self.read_contended();", "Self::read_contended(self);"),
];

const MANIFEST: &str = "[package]\nname = 'a'\nversion = '0.1.0'\nedition = '2021'\n[workspace]\n";
const TEST: &str = "#[test]
fn works() {
    let count = std::sync::Mutex::new(0);
    std::thread::scope(|scope| drop([(); 2].map(|()| scope.spawn(|| *count.lock().unwrap() += 1))));
    assert_eq!(*count.lock().unwrap(), 2);
}";

fn project() -> TempDir {
    folder_with(&[("Cargo.toml", MANIFEST), ("src/lib.rs", TEST)])
}

/// Prepares the command as in a user's shell. Cargo has set a variable that would override the folder's own Rust.
fn raftbox(project: &Path, line: &str) -> Command {
    let mut command = raftbox_in(project, line);
    command.env_remove("RUSTUP_TOOLCHAIN").env("RUSTUP_AUTO_INSTALL", "0");
    command
}

fn notes_in(said: &str) -> Vec<&str> {
    said.lines().filter(|line| line.contains("built with ")).collect()
}

/// Lets rustup list no toolchain, so that raftbox has no other Rust than that of the folder.
fn hide_other_toolchains(shims: &Shims) {
    shims.add("rustup", r#"[ "$1" = toolchain ] && exec echo 'no installed toolchains'"#);
}

#[test]
fn each_group_costs_only_its_feature_or_brings_a_tested_rust() {
    // A wrapper of `rustc` reports a copy of the library as its sysroot, so the test can change it. If raftbox chooses
    // a toolchain with `RUSTUP_TOOLCHAIN`, it gets the unchanged one.
    let (sysroot, _) = output(Command::new("rustc").arg("--print=sysroot").env_remove("RUSTUP_TOOLCHAIN"));
    let copy = Path::new(env!("CARGO_TARGET_TMPDIR")).join("rust-without-anchors");
    assert_eq!(output(Command::new("rustup").args(["component", "add", "rust-src"])).1, 0);
    mirror_with_own_sources(&Path::new(sysroot.trim()).join("lib/rustlib"), &copy.join("lib/rustlib"));
    let shims = Shims::new();
    shims.add("rustc", &format!(r#"[ "$1$RUSTUP_TOOLCHAIN" = --print=sysroot ] && exec echo '{}'"#, copy.display()));

    let project = project();
    let run = |line| output(raftbox(project.path(), line).env("PATH", shims.path_variable()));
    let (said, code) = run("cargo test --seeds 0..3");
    assert!(code == 0 && !said.contains("warning") && notes_in(&said).is_empty(), "{said}");

    let groups: [String; ANCHORS.len()] = groups_in("rust/std.edits").try_into().unwrap();
    let library = copy.join("lib/rustlib/src/rust/library");
    for (group, (folder, old, new)) in groups.iter().zip(ANCHORS) {
        let _change = Change::new(&library.join(folder), old, new);
        let (said, code) = run("edits rust");
        assert!(code == 1 && said.contains("  std.edits:"), "{group}: {said}");

        let (said, code) = run("cargo test --seeds 0..3");
        let expected =
            group.strip_prefix("feature ").map_or(" in place of Rust 1.".into(), |name| format!(", without {name}"));
        assert!(code == 0 && said.contains("warning: "), "{group}: {said}");
        assert!(matches!(notes_in(&said)[..], [note] if note.contains(&expected)), "{group}: {said}");
    }

    // Without another toolchain, a miss in an essential group is an error that names the remedy.
    let (folder, old, new) = ANCHORS[0];
    let _change = Change::new(&library.join(folder), old, new);
    hide_other_toolchains(&shims);
    let (said, code) = run("cargo test");
    assert!(code == 2 && said.contains("test/src/cli.rs lacks `fn is_nightly() -> bool {`"), "{said}");
    assert!(said.ends_with("rustup toolchain install 1.98\n"), "{said}");
}

#[test]
fn a_pinned_rust_that_is_missing_gives_way_to_a_tested_one() {
    let project = project();
    write_files(project.path(), &[("rust-toolchain.toml", "toolchain.channel = '1.61.0'")]);
    let (said, code) = output(&mut raftbox(project.path(), "cargo test"));
    assert!(code == 0 && said.contains("warning: raftbox builds with Rust 1."), "{said}");
    assert!(said.contains("1.61.0") && notes_in(&said).len() == 1, "{said}");

    let shims = Shims::new();
    hide_other_toolchains(&shims);
    let (said, code) = output(raftbox(project.path(), "cargo test").env("PATH", shims.path_variable()));
    assert!(code == 2 && said.contains("1.61.0") && !said.contains("backtrace"), "{said}");
    assert!(said.ends_with("rustup toolchain install 1.98\n"), "{said}");
}

/// Lets a project use a copy of each of its dependencies with these names, and returns their folders.
fn use_own_copies<const N: usize>(project: &Path, copies: &Path, names: [&str; N]) -> [PathBuf; N] {
    let metadata =
        Command::new("cargo").args(["metadata", "--format-version=1"]).current_dir(project).output().unwrap();
    let metadata: Value = serde_json::from_slice(&metadata.stdout).unwrap();
    let mut settings = String::from("[patch.crates-io]\n");
    let folders = names.map(|name| {
        let package = metadata["packages"].as_array().unwrap().iter().find(|package| package["name"] == name).unwrap();
        let copy = copies.join(name);
        copy_folder(Path::new(package["manifest_path"].as_str().unwrap()).parent().unwrap(), &copy);
        settings += &format!("{name}.path = '{}'\n", copy.display());
        copy.join("src")
    });
    write_files(project, &[(".cargo/config.toml", &settings)]);
    folders
}

#[test]
fn a_group_of_a_crate_costs_only_its_feature_or_names_a_version_that_works() {
    let copies = tempfile::tempdir().unwrap();
    let manifest = format!("{MANIFEST}[dependencies]\nparking_lot = '=0.12.5'\nnum_cpus = '=1.17.0'");
    let test = TEST.replace("std::sync::Mutex", "parking_lot::Mutex").replace(".unwrap()", "");
    let new_project = || folder_with(&[("Cargo.toml", &manifest), ("src/lib.rs", &test)]);
    let project = new_project();
    let [locks, core, cpus] =
        use_own_copies(project.path(), copies.path(), ["parking_lot", "parking_lot_core", "num_cpus"]);

    let _locks = Change::new(&locks, "deadlock::acquire_resource(", "deadlock::acquire_resource (");
    let _core = Change::new(&core, "thread_data.parker.park()", "(thread_data.parker).park()");
    let (said, code) = output(&mut raftbox(project.path(), "cargo test --seeds 0..3"));
    assert!(code == 0 && said.contains("warning: some edits of raftbox do not fit parking_lot 0.12.5"), "{said}");
    let notes = notes_in(&said);
    assert!(
        notes.len() == 2 && notes.iter().all(|note| note.ends_with("without the detection of its deadlocks")),
        "{said}"
    );

    // Cargo does not watch the original of a patched crate, so this needs a project that is not built yet.
    let _cpus = Change::new(&cpus, "pub fn get() -> usize {", "pub fn get() -> usize /* */ {");
    let other = new_project();
    copy_folder(&project.path().join(".cargo"), &other.path().join(".cargo"));
    let (said, code) = output(&mut raftbox(other.path(), "cargo test"));
    assert!(code != 0 && said.contains("raftbox cannot adapt num_cpus 1.17.0: src/lib.rs lacks"), "{said}");
    assert!(said.contains("cargo update num_cpus --precise 1.17.0"), "{said}");
}
