//! Tests which parts of a module the gate rewrites.
//!
//! [`guest`] returns a small valid module, after some replacements in its text. [`IMPORTS`], [`BODY`] and [`MORE`] mark
//! the places for further imports, code and definitions.
//!
//! The *gate* checks whether a WebAssembly module can run deterministically as a *guest*, a Raft node in the simulator.
//! The second argument of `admit` is the *arena*, the size of the guest's memory in bytes.

use super::{BODY, GUEST, IMPORTS, MORE, guest};
use crate::{Global, admit};
use raftbox_abi::boundary::Type;

#[test]
fn each_change_is_described() {
    let more =
        r#"(global $hidden (mut f64) (f64.const 1)) (func $start (global.set $hidden (f64.const 2))) (start $start)"#;
    let import = r#"(import "wasi_snapshot_preview1" "sched_yield" (func $yield (result i32)))"#;
    let body = "(drop (f64.add (f64.const 1) (f64.const 2))) (drop (memory.grow (i32.const 1))) (drop (call $yield))";
    let admitted = admit(&guest(&[(MORE, more), (IMPORTS, import), (BODY, body)]), Some(3 << 16)).unwrap();
    assert!(admitted.has_initialize);
    assert_eq!(admitted.memory_bytes, 4 << 16, "WASI has a page behind the arena");
    assert_eq!(
        admitted.changes,
        [
            "the NaNs of 1 float operators have the same bits in every engine",
            "memory grows up to 196608 bytes, the arena of a node",
            "snapshots include the globals that were not exported",
            "1 functions of WASI are served within the module",
            "the start function runs as `_initialize`",
        ]
    );
    let report = admitted.to_string();
    let changes: Vec<_> = report.lines().filter(|line| line.starts_with("rewritten  ")).collect();
    assert_eq!(changes.len(), 5, "{report}");
    assert!(report.contains("globals    __stack_pointer: i32\n"), "{report}");
}

#[test]
fn all_mutable_globals_are_part_of_the_state() {
    let stack = (r#"(global $stack (export "__stack_pointer")"#, "(global $stack");
    let more = "(global $half (mut f32) (f32.const 0.5)) (global $third (mut i64) (i64.const 3))";
    let globals = admit(&guest(&[stack, (MORE, more)]), None).unwrap().globals;
    let global = |index: u32, kind| Global { name: format!("raftbox global {index}"), kind };
    assert_eq!(globals, [global(0, Type::I32), global(2, Type::I32), global(3, Type::I64)]);
}

#[test]
fn a_memory_that_may_grow_and_never_does_keeps_the_size_that_it_was_linked_with() {
    for limits in ["2", "2 3", "2 65536"] {
        let bytes = guest(&[(r#""memory") 2 2"#, &format!(r#""memory") {limits}"#))]);
        assert_eq!(admit(&bytes, None).unwrap().bytes, guest(&[]));
    }
}

#[test]
fn a_memory_that_grows_has_room_for_it() {
    let grow = (BODY, "(drop (memory.grow (i32.const 1)))");
    // Each row has the declared limits, and the pages without an arena: the declared maximum, or else at least 64.
    for (limits, pages) in [("2", 64), ("2 3", 3), ("2 2", 2), ("70", 70)] {
        let bytes = guest(&[grow, (r#""memory") 2 2"#, &format!(r#""memory") {limits}"#))]);
        assert_eq!(admit(&bytes, None).unwrap().memory_bytes, pages << 16, "{limits}");
        assert_eq!(admit(&bytes, Some(80 << 16)).unwrap().memory_bytes, 80 << 16, "{limits}");
    }
}

#[test]
fn a_budget_changes_neither_the_state_nor_the_report() {
    // `metered` adds the budget: counters that end endless loops.
    let admitted = admit(&wat::parse_str(GUEST).unwrap(), None).unwrap();
    let metered = admitted.clone().metered();
    assert_ne!(metered.bytes, admitted.bytes);
    assert_eq!(super::Admitted { bytes: admitted.bytes.clone(), ..metered }, admitted);
}
