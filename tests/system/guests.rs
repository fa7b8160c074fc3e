//! Runs real implementations of Raft as guests: TiKV's in Rust, and etcd's in Go. A *guest* is a Raft node in
//! WebAssembly that is written for raftbox's interface.

use crate::tools::{command, needs_go, output, plain_target};
use raftbox_test_support::in_checkout;
use raftbox_test_support::manual::block_with;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Returns the source folder of a guest, and the folder for its build.
fn paths(name: &str) -> (PathBuf, PathBuf) {
    (in_checkout("tests/guests").join(name), plain_target("guests"))
}

/// Runs a compiler, which must succeed.
fn compile(compiler: &mut Command) {
    let (said, code) = output(compiler);
    assert_eq!(code, 0, "{compiler:?}: {said}");
}

/// Runs a guest in some cases that every correct node passes, and in one that both libraries fail. `arena` is the size
/// of its memory.
fn passes(guest: &Path, arena: &str) {
    let guest = guest.to_str().unwrap();
    let all = ["--only", "calm", "--only", "chaos", "--only", "follower-read", "--seeds", "1..2"];
    let (text, code) = command(&[&["conformance", guest, "--arena", arena], &all[..]].concat());
    assert!(code == 0 && text.contains("calm, chaos") && !text.contains("not applicable,"), "{text}");
    // The manual has the steps of a stale read.
    let manual = std::fs::read_to_string(in_checkout("docs/project/findings.md")).unwrap();
    let file = tempfile::Builder::new().suffix(".toml").tempfile().unwrap();
    std::fs::write(&file, block_with(&manual, "redeliver")).unwrap();
    let (text, code) = command(&["run", file.path().to_str().unwrap(), "--guest", guest, "--arena", arena]);
    assert!(code == 1 && text.contains("✗ read-safety"), "{text}");
    // The control: the built-in node passes the same steps.
    assert_eq!(command(&["run", file.path().to_str().unwrap()]).1, 0);
}

#[test]
fn the_raft_of_tikv_holds() {
    let (source, target) = paths("raft-rs");
    // This does nothing if the target is there. Without rustup, the build says what is missing.
    drop(Command::new("rustup").args(["target", "add", "wasm32-wasip1"]).output());
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(source).args(["build", "--release", "--locked", "--target", "wasm32-wasip1", "--target-dir"]);
    compile(cargo.arg(&target));
    passes(&target.join("wasm32-wasip1/release/raft_rs_guest.wasm"), "4MiB");
}

#[test]
fn the_raft_of_etcd_holds() {
    needs_go();
    let (source, target) = paths("etcd-raft");
    let module = target.join("etcd-raft.wasm");
    let mut go = Command::new("go");
    go.current_dir(source).envs([("GOOS", "wasip1"), ("GOARCH", "wasm")]);
    go.args(["build", "-buildmode=c-shared", "-ldflags=-s -w", "-o"]).arg(&module).arg(".");
    compile(&mut go);
    passes(&module, "64MiB");
}
