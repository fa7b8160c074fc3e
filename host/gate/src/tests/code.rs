//! Tests the exact message for each kind of operator, type or expression that the gate refuses.
//!
//! [`refused`] takes replacements for the text of a small valid module, a memory size, and the expected messages.
//! [`BODY`] marks the code of its function `deliver`, and [`MORE`] the place for further definitions.
//!
//! The *gate* checks whether a WebAssembly module can run deterministically as a *guest*, a Raft node in the simulator.

use super::{BODY, MORE, guest, refused};
use crate::admit;

#[test]
fn a_simd_operator_is_named() {
    refused(
        &[(
            BODY,
            "(drop (i32x4.extract_lane 0 (i32x4.add (v128.const i32x4 1 2 3 4)
             (v128.const i32x4 1 2 3 4))))",
        )],
        None,
        &["function 5 `deliver` at offset 0x118: SIMD operator `v128.const` (and 3 more like it); build \
         without -C target-feature=+simd128"],
    );
}

#[test]
fn an_atomic_operator_is_named() {
    refused(
        &[(BODY, "(drop (i32.atomic.rmw8.add_u (i32.const 0) (i32.const 1)))")],
        None,
        &["function 5 `deliver` at offset 0x11c: thread operator `i32.atomic.rmw8.add_u`; build without -C \
           target-feature=+atomics"],
    );
}

#[test]
fn a_tail_call_is_named() {
    refused(
        &[(BODY, "return_call $tick")],
        None,
        &["function 5 `deliver` at offset 0x118: `return_call` from the proposal tail-call; engines run it \
           differently: turn this feature off in the compiler"],
    );
}

#[test]
fn an_exception_is_refused() {
    refused(
        &[(MORE, "(tag $oops)")],
        None,
        &["offset 0x6f: a feature that engines run differently (exceptions proposal not enabled); turn this feature \
           off in the compiler"],
    );
}

#[test]
fn a_constant_expression_that_computes_is_refused() {
    refused(
        &[(MORE, "(global i32 (i32.add (i32.const 1) (i32.const 2)))")],
        None,
        &["offset 0x84: a feature that engines run differently (constant expression required: non-constant operator: \
           i32.add); turn this feature off in the compiler"],
    );
}

#[test]
fn operators_that_change_a_table_are_refused() {
    refused(
        &[
            (
                BODY,
                "(table.set (i32.const 0) (ref.null func)) (table.fill (i32.const 0)
             (ref.null func) (i32.const 1)) (drop (table.grow (ref.null func) (i32.const 1)))",
            ),
            (
                MORE,
                "(elem $calls func $tick) (func $swap (table.copy (i32.const 0) (i32.const 0)
             (i32.const 1))) (func $fill (table.init $calls (i32.const 0) (i32.const 0)
             (i32.const 1))) (func $forget (elem.drop $calls))",
            ),
        ],
        None,
        &[
            "function 5 `deliver` at offset 0x123: `table.set`, but tables must not change (and 2 more like it); \
             snapshots do not include tables: call functions through a constant table",
            "function 10 `swap` at offset 0x160: `table.copy`, but tables must not change; snapshots do not include \
             tables: call functions through a constant table",
            "function 11 `fill` at offset 0x16d: `table.init`, but tables must not change; snapshots do not include \
             tables: call functions through a constant table",
            "function 12 `forget` at offset 0x174: `elem.drop`, but tables must not change; snapshots do not include \
             tables: call functions through a constant table",
        ],
    );
}

#[test]
fn functions_are_named_by_their_export_their_name_or_their_index() {
    let tail = "(return_call $tick)";
    refused(
        &[(BODY, tail), (MORE, &format!("(func $ratio {tail}) (func {tail})"))],
        None,
        &[
            "function 5 `deliver` at offset 0x11a: `return_call` from the proposal tail-call; engines run it \
             differently: turn this feature off in the compiler",
            "function 10 `ratio` at offset 0x140: `return_call` from the proposal tail-call; engines run it \
             differently: turn this feature off in the compiler",
            "function 11 at offset 0x145: `return_call` from the proposal tail-call; engines run it differently: turn \
             this feature off in the compiler",
        ],
    );
}

#[test]
fn vectors_in_types_and_locals_are_found_without_an_operator() {
    refused(
        &[(MORE, "(func $half (param v128)) (func $idle (local v128))")],
        None,
        &[
            "function 10 `half`: a SIMD vector in its type (v128) -> (); build without -C target-feature=+simd128",
            "function 11 `idle`: a SIMD vector in a local of type v128; build without -C target-feature=+simd128",
        ],
    );
}

#[test]
fn a_segment_that_is_dropped_is_refused_and_one_that_is_read_is_not() {
    let load = r#"(data $text "text") (func $load (memory.init $text (i32.const 0) (i32.const 0) (i32.const 4)))"#;
    assert_eq!(admit(&guest(&[(MORE, load)]), None).unwrap().changes, [""; 0]);
    refused(
        &[(MORE, &format!("{load} (func $forget (data.drop $text))"))],
        None,
        &["function 11 `forget` at offset 0x14e: `data.drop`, but segments must not change; snapshots do not include \
           segments: build without threads"],
    );
}
