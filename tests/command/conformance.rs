//! The command `conformance`.

use raftbox::cli::Environment;
use raftbox::tools::conformance::{Verdict, cases};
use raftbox_test_support::command::{command, environment, streams};
use raftbox_test_support::on_all_cores;
use std::sync::atomic::AtomicBool;

/// Runs the command in a terminal with this width.
fn in_terminal(width: usize, args: &[&str]) -> String {
    streams(&Environment { width: Some(width), ..environment() }, &[&["conformance"], args].concat()).0
}

#[test]
fn the_built_in_node_passes_the_course() {
    let guest = raftbox::scenario::plan::sha256(raftbox_guest_bytes::BYTES);
    let cases = cases(&(0..1)).unwrap();
    // Other tests run the reports, the situations and random faults with more seeds.
    let some = cases.iter().filter(|case| case.group == "course");
    let wrong = on_all_cores(some, |case| {
        let engine = raftbox_test_support::wasmtime_with(case.scenario.arena);
        let verdict = case.run(&engine, &guest, &AtomicBool::new(false)).unwrap();
        (verdict != Some(Verdict::Passed)).then(|| format!("{}: {verdict:?}", case.name))
    });
    let wrong: Vec<String> = wrong.into_iter().flatten().collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn the_table_fits_a_narrow_terminal_and_has_the_same_text_with_more_threads() {
    let only = ["--only", "figure-8", "--only", "leader-removes-itself", "--only", "lossy", "--seeds", "0..2"];
    for width in [50, 80] {
        let text = in_terminal(width, &only);
        assert!(text.contains("✓ passed: lossy (2 seeds)"), "{text}");
        assert!(text.lines().all(|line| line.chars().count() <= width), "{text}");
        assert_eq!(in_terminal(width, &[&only[..], &["--jobs", "3"]].concat()), text);
    }
}

#[test]
fn failures_are_told_apart_from_what_does_not_apply() {
    let folder = tempfile::tempdir().unwrap();
    let guest = |name: &str, text: &str| {
        let path = folder.path().join(name);
        std::fs::write(&path, wat::parse_str(text).unwrap()).unwrap();
        path.to_str().unwrap().to_owned()
    };
    let node = |boot: &str| {
        format!(
            r#"(module (import "raftbox" "halt" (func $halt (param i32 i32 i32)))
            (memory (export "memory") 1) (data (i32.const 0) "no such setting")
            (func (export "abi_version") (result i32) (i32.const 1))
            (func (export "buffer") (param i32) (result i32) (i32.const 1024))
            (func (export "boot") (param i32) {boot}) (func (export "deliver") (param i32 i32))
            (func (export "wake")) (func (export "request") (param i32 i64 i32)) (func (export "synced") (param i64 i32)))"#
        )
    };
    let only = |guest: &str| command(&["conformance", guest, "--only", "figure-8", "--format", "json"]);
    let (text, code) = only(&guest("halts.wasm", &node("(call $halt (i32.const 1) (i32.const 0) (i32.const 15))")));
    assert!(text.contains("it refuses the settings: no such setting") && code == 3, "{text}");
    let (text, code) = only(&guest("idle.wasm", &node("")));
    assert!(text.contains(r#""name":"liveness""#) && text.contains(r#""violated":1"#) && code == 1, "{text}");
    let (text, code) = only(&guest("traps.wasm", &node("unreachable")));
    assert!(text.contains(r#""name":"guest-trap""#) && text.contains(r#""violated":1"#) && code == 1, "{text}");
    let (text, code) = command(&["conformance", "--only", "figur-8"]);
    assert!(text.contains("did you mean figure-8?") && code == 2, "{text}");
}

#[test]
fn the_new_node_violates_nothing_until_it_gets_a_bug() {
    let folder = tempfile::tempdir().unwrap();
    let node = folder.path().join("node");
    let path = node.to_str().unwrap();
    assert_eq!(command(&["new", path]).1, 0);
    let (text, code) = command(&["conformance", path, "--seeds", "0..1"]);
    assert!(code == 0 && text.contains("because it asks for no pre-votes"), "{text}");
    // The node meets all expectations here, but it has refused the transfer.
    let (text, code) = command(&["conformance", path, "--only", "transfer-to-a-dead-node"]);
    assert!(code == 3 && text.contains("no scenario applies"), "{text}");
    let (text, code) = command(&["conformance", path, "--only", "stalled-disk-under-reads"]);
    assert!(code == 3 && text.contains("no scenario applies"), "{text}");

    let source = node.join("src/raft.rs");
    let broken = std::fs::read_to_string(&source).unwrap().replace(" && previous >= self.last_entry()", "");
    std::fs::write(source, broken).unwrap();
    let only = ["--only", "election-restriction", "--only", "denied-vote"];
    let (text, code) = command(&[&["conformance", path], &only[..]].concat());
    assert!(code == 1 && text.matches("  rule: ").count() == 2, "{text}");

    let module = node.join("target/wasm32-unknown-unknown/release/node.wasm");
    let account = |guest: &std::path::Path| {
        let (text, _) =
            command(&["run", "election-restriction", "--guest", guest.to_str().unwrap(), "--format", "json"]);
        serde_json::from_str::<serde_json::Value>(&text).unwrap_or_else(|_| panic!("{text}"))["accounts"][0].clone()
    };
    let (of_crate, of_module) = (account(&node), account(&module));
    let wrong = of_crate["chain"].as_array().unwrap().iter().find(|line| line["mark"] == "!").unwrap();
    assert!(
        wrong["source"][0]["stack"][0]["file"] == "src/journal.rs" && of_crate["no_source"].is_null(),
        "{of_crate}"
    );
    raftbox_test_support::accounts::check_sources(wrong, &node).unwrap();
    assert!(of_module["no_source"].as_str().unwrap().contains("has no line tables"), "{of_module}");
}
