//! Tests raftbox's built-in client with adapters in Go and Rust. An *adapter* is the user's code that performs the
//! client's reads and writes in the servers' own protocol. The client must find bugs through an adapter, and must blame
//! no server for a flaw of the adapter.
//!
//! The guide `docs/service/adapters.md` covers gRPC. In the cluster files, `env.FLAW` and `env.PANICS` plant a flaw in
//! the adapter. Exit code 1 is a failure, and 2 is an error such as a failed build.

use crate::tools::{OPTIMIZING, folder_with, needs_go, output, raftbox_in};
use raftbox_test_support::in_checkout;
use std::fs;
use tempfile::TempDir;

/// The exit code of a run without a result.
const NO_RESULT: i32 = 3;

/// Returns a folder whose `c.toml` runs the Go servers of `tests/programs/stores` with their adapter. `bug` names the
/// servers' planted bug, or is `none`. `client_keys` go into `[client]`.
fn stores(bug: &str, client_keys: &str) -> TempDir {
    needs_go();
    let stores = in_checkout("tests/programs/stores");
    let client = format!("protocol = 'adapter'\ngo = {:?}\nport = 80\n{client_keys}", stores.join("adapter"));
    let text = fs::read_to_string(stores.join("cluster.toml"))
        .unwrap()
        .replace("\".\"", &format!("{stores:?}"))
        .replace("[\"{node}\"]", &format!("['{{node}}', '{bug}']"))
        .replace("protocol = \"http\"", &client)
        .replace("cas = \"PUT /{key}?old={old} {value}\"", "");
    folder_with(&[("c.toml", &text)])
}

/// Returns a folder whose `c.toml` has the store of Rust with one of its adapters.
fn tokio_store(args: &str, adapter: &str, client_keys: &str) -> TempDir {
    let package = in_checkout("tests/programs/tokio");
    let adapter = package.join(adapter);
    let text = format!(
        "nodes = 1\nfor = '3s'\nfaults.crash = {{ every = '1s', lasts = ['0s', '200ms'] }}\n\
         program = {{ rust = {package:?}, args = [{args}] }}\n\
         [client]\nprotocol = 'adapter'\nrust = {adapter:?}\nport = 6379\n{client_keys}"
    );
    folder_with(&[("c.toml", &text)])
}

/// Runs a command, and checks its exit code and parts of its output. Returns that output.
#[track_caller]
fn expect(folder: &TempDir, line: &str, expected_code: i32, parts: &[&str]) -> String {
    // Other tests use the optimised machine code of these servers too.
    let (text, code) = output(raftbox_in(folder, line).envs(OPTIMIZING));
    assert!(code == expected_code && parts.iter().all(|part| text.contains(part)), "{line}: exit code {code}\n{text}");
    text
}

#[test]
fn correct_go_servers_pass_and_repeat() {
    expect(&stores("none", "count = 2"), "cluster c.toml --seeds 0..4 --twice", 0, &[]);
    expect(
        &stores("none", "env.FLAW = 'prints'"),
        "cluster c.toml",
        0,
        &["C1: adapter: writing... ", " mismatched", "; delete: "],
    );
}

#[test]
fn a_bug_is_found_through_go_and_is_explained_replayed_and_shrunk() {
    let folder = stores("no-sync", "");
    let file = folder.path().join("c.toml");
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("for = \"6s\"", "for = \"3s\"")).unwrap();

    let wrong_step = ["linearizability", "! S2 writes to /tmp/journal", "S2, through S1, acknowledges"];
    expect(&folder, "cluster c.toml --seeds 0..4 --out bug.run --report bug.md", 1, &wrong_step);
    assert!(fs::read_to_string(folder.path().join("bug.svg")).unwrap().contains("S2"));
    expect(&folder, "replay bug.run", 1, &wrong_step);
    expect(&folder, "shrink bug.run", 1, &["protocol = \"adapter\"", "do = \"crash\""]);
}

#[test]
fn a_rejection_counts_and_a_standstill_is_a_failure() {
    let seeds = "cluster c.toml --seeds 0..4";
    expect(&stores("calls-a-timeout-a-rejection", ""), seeds, 1, &["a write that was rejected with \"bad request\""]);
    expect(&stores("leaks-the-lock-of-a-key", ""), "cluster c.toml", 1, &["no write succeeds at the end"]);
}

#[test]
fn a_flawed_go_adapter_gives_no_result() {
    for (flaw, message) in [
        ("panics", "the adapter crashes: panic: no session; at adapter.go:"),
        ("exits", "the adapter ends with exit code 0; its last line: all done"),
        ("never-starts", "the adapter has not started after 1 s"),
        ("hangs", "the adapter hangs in a write"),
    ] {
        let folder = stores("none", &format!("env.FLAW = '{flaw}'"));
        let text = expect(&folder, "cluster c.toml --seeds 0..2", NO_RESULT, &[message]);
        assert!(!text.contains("FAIL"), "{text}");
    }
}

#[test]
fn a_function_in_another_form_gets_a_warning() {
    needs_go();
    let adapter = "package a\n\nimport \"context\"\n\ntype Client struct{}\n\nfunc (Client) CAS() {}\n\
                   func Read(context.Context, string, string) (string, bool, error) { return \"\", false, nil }\n\
                   func Write(context.Context, string, string, string) error { return nil }\n";
    let folder = folder_with(&[
        ("go.mod", "module kv\n\ngo 1.26\n"),
        ("main.go", "package main\n\nfunc main() {}\n"),
        ("a/a.go", adapter),
        ("c.toml", "program.go = '.'\nclient = { protocol = 'adapter', go = 'a', port = 1 }"),
    ]);
    let (text, _) = output(&mut raftbox_in(&folder, "cluster c.toml --for 1s"));
    assert!(text.contains("never calls `CAS`") && !text.contains("`Delete`"), "{text}");
}

#[test]
fn a_missing_or_wrong_go_function_stops_the_build() {
    needs_go();
    let read = "func Read(context.Context, string, string) (string, bool, error) { return \"\", false, nil }\n";
    let wrong_write = "func Write(key, value string) {}\nfunc Cas() {}\n";
    for (functions, parts) in [
        ("", &["lacks the public function `Write`", "func Write(ctx context.Context, client C,"][..]),
        ("func main() {}\n", &["an adapter has no function `main`"]),
        ("func Write() { missing() }\n", &["a/a.go:6:16: undefined: missing"]),
        (wrong_write, &["cannot use Write", "func Write(ctx context.Context, client C,", "never calls `Cas`"]),
    ] {
        let folder = folder_with(&[
            ("go.mod", "module kv\n\ngo 1.26\n"),
            ("main.go", "package main\n\nfunc main() {}\n"),
            ("a/a.go", &format!("package a\n\nimport \"context\"\n\n{read}{functions}")),
            ("c.toml", "program.go = '.'\nclient = { protocol = 'adapter', go = 'a', port = 1 }"),
        ]);
        expect(&folder, "cluster c.toml", 2, parts);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn rust_adapters_pass_a_correct_server_and_find_a_bug() {
    for adapter in ["adapter", "blocking-adapter"] {
        expect(&tokio_store("", adapter, ""), "cluster c.toml --seeds 0..4 --twice", 0, &[]);
        let folder = tokio_store("'--no-sync'", adapter, "");
        expect(&folder, "cluster c.toml --seeds 0..6", 1, &["linearizability"]);
    }

    let folder = tokio_store("", "adapter", "env.PANICS = '1'");
    expect(&folder, "cluster c.toml", NO_RESULT, &["the adapter crashes: panicked at ", "no session"]);

    // The library of the store is no adapter.
    expect(&tokio_store("", ".", ""), "cluster c.toml", 2, &["lacks the public function `read`"]);
}
