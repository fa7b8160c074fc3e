//! Tests the exact message for each problem that the gate finds outside the code of a module.
//!
//! [`refused`] takes replacements for the text of a small valid module, a memory size (the *arena*), and the expected
//! messages. [`IMPORTS`], [`BODY`] and [`MORE`] mark the places for further imports, code and definitions.
//!
//! The *gate* checks whether a WebAssembly module can run deterministically as a *guest*, a Raft node in the simulator.

use super::{BODY, IMPORTS, MORE, findings, guest, refused};
use crate::{BROWSER_MODULE_BYTES_MAX, FINDINGS_MAX, Finding, MODULE_BYTES_MAX, admit, fits_browser};
use std::fmt::Write;

/// Asserts the message for bytes that are no module at all.
#[track_caller]
fn refused_bytes(bytes: &[u8], expected: &str) {
    assert_eq!(findings(bytes, None), [expected]);
}

#[test]
fn what_is_no_module_is_told_apart() {
    refused_bytes(b"", "file: empty; use the .wasm file that the compiler wrote");
    refused_bytes(
        b"  \n(module)",
        "file: WebAssembly text, not a binary module; convert it with wat2wasm or wasm-tools parse",
    );
    refused_bytes(
        b"\0asm\x0d\0\x01\0",
        "file: a WebAssembly component, not a core module; build for wasm32-unknown-unknown, without \
         cargo-component or wasm-tools component",
    );
    refused_bytes(
        b"\x7fELF",
        "file: not WebAssembly: it does not start with the bytes 00 61 73 6d; use the .wasm file that the compiler \
         wrote",
    );
    refused_bytes(b"\0asm\x01", "file: incomplete: it ends within its first eight bytes; build or copy it again");
    refused_bytes(b"\0asm\x02\0\0\0", "file: not version 1 of WebAssembly; build for wasm32-unknown-unknown");
}

#[test]
fn a_truncated_module_says_so() {
    let bytes = guest(&[]);
    refused_bytes(
        &bytes[..200],
        "file: incomplete: it has 200 bytes, and its last section declares more; build or copy it again",
    );
}

#[test]
fn a_module_above_the_limit_is_refused_and_still_read() {
    let text = "x".repeat(usize::try_from(MODULE_BYTES_MAX).unwrap());
    let custom = format!(r#"(@custom "debug" "{text}") (memory 1 1)"#);
    let bytes = guest(&[(MORE, &custom)]);
    let what = format!(
        "module: {} bytes, but a guest can have at most 67108864; optimise for size, and strip names and debug information",
        bytes.len()
    );
    let memories = "memory: there are 2, but a guest can have only one; keep all data in one memory";
    assert_eq!(findings(&bytes, None), [what.as_str(), memories]);
}

#[test]
fn the_page_refuses_a_module_that_browsers_do_not_compile() {
    let most = usize::try_from(BROWSER_MODULE_BYTES_MAX).unwrap();
    assert_eq!(fits_browser(&vec![0; most]), Ok(()));
    assert_eq!(
        fits_browser(&vec![0; most + 1]).unwrap_err().findings[0].to_string(),
        "module: 8388609 bytes, but browsers compile at most 8388608 bytes at once; optimise for size, and strip names \
         and debug information, or run it in the terminal"
    );
}

#[test]
fn all_is_found_and_the_first_twenty_are_spelled_out() {
    let mut more = String::new();
    for n in 0..30 {
        write!(more, "(func $f{n} (table.set (i32.const 0) (ref.null func)) (return_call $tick))").unwrap();
    }
    // Each of the 30 functions has two problems, and the misspelled export is the 61st.
    let refusal = admit(&guest(&[(MORE, &more), (r#""boot""#, r#""root""#)]), None).unwrap_err();
    assert_eq!((refusal.findings.len(), refusal.total), (FINDINGS_MAX, 61));
    let text = refusal.to_string();
    let lines: Vec<&str> = text.lines().collect();
    assert_eq!(lines[0], "this module cannot run as a guest, for 61 reasons:");
    assert_eq!(lines[1], "  export `boot`: missing; is `root` a misspelling of it?");
    assert_eq!(lines[21..], ["  and 41 more"]);
    let Finding { place, what, remedy } = &refusal.findings[0];
    assert_eq!(lines[1], format!("  {place}: {what}; {remedy}"));
}

#[test]
fn a_slip_in_the_name_of_an_import_is_recognised() {
    refused(&[(r#""send""#, r#""sned""#)], None, &["import `raftbox.sned`: unknown; did you mean `send`?"]);
}

#[test]
fn an_unknown_import_is_told_what_there_is() {
    refused(
        &[(r#""send""#, r#""fork""#)],
        None,
        &["import `raftbox.fork`: unknown; the host provides now, random, send, wake_at, disk_len, disk_read, \
           disk_write, disk_truncate, disk_sync, reply, note, chance, halt, log"],
    );
}

#[test]
fn an_import_of_a_wrong_type_shows_both_types() {
    refused(
        &[("(func $send (param i32 i32 i32))", "(func $send (param i32 i64) (result i32))")],
        None,
        &["import `raftbox.send`: has type (i32, i64) -> i32, but the host provides (i32, i32, i32) -> (); correct \
           its declaration, or build against the same version of raftbox-abi"],
    );
}

#[test]
fn an_import_of_our_name_but_another_module_is_told_how_to_name_it() {
    refused(
        &[(r#""raftbox" "send""#, r#""env" "send""#)],
        None,
        &["import `env.send`: not from the module `raftbox`, which is the only one that the host provides; name the \
           module: #[link(wasm_import_module = \"raftbox\")]"],
    );
}

#[test]
fn imports_of_other_worlds_are_told_where_they_come_from() {
    refused(
        &[(
            IMPORTS,
            r#"(import "wasi_snapshot_preview1" "fd_write" (func (param i32 i32 i32 i64)
             (result i32))) (import "wasi_snapshot_preview1" "fork" (func)) (import "wasi" "thread-spawn" (func)) (import "__wbindgen_placeholder__" "__wbindgen_throw" (func
             (param i32 i32))) (import "env" "memcpy" (func (param i32 i32 i32)
             (result i32))) (import "game" "score" (func))"#,
        )],
        None,
        &[
            "import `wasi_snapshot_preview1.fd_write`: has type (i32, i32, i32, i64) -> i32, which is not its type in \
             WASI preview 1; correct its declaration, or build for wasm32-wasip1",
            "import `wasi_snapshot_preview1.fork`: not a function of WASI preview 1; build for wasm32-wasip1",
            "import `wasi.thread-spawn`: not from the module `raftbox`, which is the only one that the host provides; a \
             guest can use only WASI preview 1, without threads: build for wasm32-wasip1",
            "import `__wbindgen_placeholder__.__wbindgen_throw`: not from the module `raftbox`, which is the only one \
             that the host provides; a guest has no JavaScript: remove the crate that needs wasm-bindgen (often \
             getrandom)",
            "import `env.memcpy`: not from the module `raftbox`, which is the only one that the host provides; the \
             linker did not find this symbol: define it, or remove its uses",
            "import `game.score`: not from the module `raftbox`, which is the only one that the host provides; a \
             guest can import only from `raftbox`: remove this import",
        ],
    );
}

#[test]
fn an_imported_memory_is_refused() {
    refused(
        &[
            (r#"(memory (export "memory") 2 2)"#, ""),
            (IMPORTS, r#"(import "env" "memory" (memory 2 2)) (export "memory" (memory 0))"#),
        ],
        None,
        &["import `env.memory`: a memory, but the host provides only functions; define it in the module: link \
           without --import-memory"],
    );
}

#[test]
fn an_imported_table_and_an_imported_global_are_refused() {
    refused(
        &[
            ("(table 2 2 funcref)", ""),
            (
                IMPORTS,
                r#"(import "env" "__indirect_function_table" (table 2 2 funcref))
             (import "env" "__memory_base" (global i32))"#,
            ),
        ],
        None,
        &[
            "import `env.__indirect_function_table`: a table, but the host provides only functions; define it in the \
             module: link without --import-table",
            "import `env.__memory_base`: a global, but the host provides only functions; define it in the module: \
             link the complete module",
        ],
    );
}

#[test]
fn a_missing_export_is_asked_for_and_a_slip_recognised() {
    refused(
        &[(r#""deliver""#, r#""delivr""#), (r#"(func $tick (export "wake"))"#, "(func $tick)")],
        None,
        &[
            "export `deliver`: missing; is `delivr` a misspelling of it?",
            "export `wake`: missing; export a function () -> () (in Rust: raftbox_abi::export_node!)",
        ],
    );
}

#[test]
fn an_export_of_a_wrong_type_shows_both_types() {
    refused(
        &[(r#"(export "request") (param i32 i64 i32)"#, r#"(export "request") (param i32 i32 i32)"#)],
        None,
        &["export `request`: has type (i32, i32, i32) -> (), but the host expects (i32, i64, i32) -> (); correct its \
           signature, or build against the same version of raftbox-abi"],
    );
}

#[test]
fn an_export_of_a_wrong_kind_is_refused() {
    refused(
        &[(r#"(func $tick (export "wake"))"#, r#"(func $tick) (global (export "wake") i32 (i32.const 0))"#)],
        None,
        &["export `wake`: a global, not a function; export a function () -> ()"],
    );
}

#[test]
fn an_optional_export_of_a_wrong_type_is_refused() {
    refused(
        &[(r#"(export "inspect") (result i64) (i64.const 0)"#, r#"(export "inspect") (result i32) (i32.const 0)"#)],
        None,
        &["export `inspect`: has type () -> i32, but the host expects () -> i64; correct its signature, or build \
           against the same version of raftbox-abi"],
    );
}

#[test]
fn an_import_that_is_passed_on_as_an_export_is_refused() {
    refused(
        &[(r#"(func (export "inspect") (result i64) (i64.const 0))"#, r#"(export "inspect" (func $now))"#)],
        None,
        &["export `inspect`: an exported import; export a function that the module defines"],
    );
}

#[test]
fn a_module_without_memory_is_refused() {
    refused(
        &[
            (r#"(memory (export "memory") 2 2)"#, ""),
            (r#"(data (i32.const 65536) "raft")"#, ""),
            ("(memory.copy (i32.const 0) (i32.const 8) (i32.const 8))", ""),
        ],
        None,
        &["memory: there is none; define one, and export it as `memory`"],
    );
}

#[test]
fn a_second_memory_is_refused() {
    refused(
        &[(MORE, "(memory 1 1)")],
        None,
        &["memory: there are 2, but a guest can have only one; keep all data in one memory"],
    );
}

#[test]
fn a_memory_under_another_name_is_refused() {
    refused(
        &[(r#"(export "memory") 2 2"#, r#"(export "mem") 2 2"#)],
        None,
        &["memory: not exported as `memory`; the host passes bytes through it: export it"],
    );
}

#[test]
fn a_shared_memory_is_refused() {
    refused(
        &[(r#""memory") 2 2"#, r#""memory") 2 2 shared"#)],
        None,
        &["memory: shared between threads; build without threads and atomics"],
    );
}

#[test]
fn a_64_bit_memory_is_refused() {
    refused(
        &[
            (r#""memory") 2 2"#, r#""memory") i64 2 2"#),
            ("(data (i32.const 65536)", "(data (i64.const 65536)"),
            ("(memory.copy (i32.const 0) (i32.const 8) (i32.const 8))", ""),
        ],
        None,
        &["memory: 64-bit; build for wasm32"],
    );
}

#[test]
fn a_memory_above_the_limit_is_refused() {
    refused(
        &[(r#""memory") 2 2"#, r#""memory") 4097 4097"#)],
        None,
        &["memory: 268500992 bytes, but the maximum is 268435456; link with a smaller --initial-memory, or set an \
           arena"],
    );
}

#[test]
fn a_data_segment_that_does_not_fit_is_refused() {
    refused(
        &[("(data (i32.const 65536)", "(data (i32.const 131070)")],
        None,
        &["data segment 0: ends at 131074, but the memory ends at 131072; link with a larger --initial-memory"],
    );
}

#[test]
fn an_element_segment_that_does_not_fit_is_refused() {
    refused(
        &[("(elem (i32.const 0)", "(elem (i32.const 2)")],
        None,
        &["element segment 0: ends at 3, but the table ends at 2; the linker has a bug: build again"],
    );
}

#[test]
fn a_table_above_the_limit_is_refused() {
    refused(
        &[("(table 2 2 funcref)", "(table 65537 funcref)")],
        None,
        &["table: 65537 elements, but the maximum is 65536; take the address of fewer functions"],
    );
}

#[test]
fn a_mutable_global_that_cannot_be_saved_is_refused() {
    refused(
        &[(
            MORE,
            r#"(global $last (export "last") (mut funcref) (ref.null func)) (global $both v128
             (v128.const i64x2 0 0))"#,
        )],
        None,
        &[
            "global 2 `last`: mutable, with type funcref; snapshots support only numbers: build without reference types",
            "global 3 `both`: has type v128; build without -C target-feature=+simd128",
        ],
    );
}

#[test]
fn what_the_names_in_a_module_contain_cannot_forge_a_line() {
    refused(
        &[(r#""send""#, r#""x\0a  memory: fine; really""#)],
        None,
        &["import `raftbox.x\\n  memory: fine; really`: unknown; the host provides now, random, send, wake_at, \
           disk_len, disk_read, disk_write, disk_truncate, disk_sync, reply, note, chance, halt, log"],
    );
}

#[test]
fn a_module_that_is_wrong_in_itself_says_so_in_plain_words() {
    refused(
        &[(BODY, "i32.const 1")],
        None,
        &["offset 0x11a: not a valid module (type mismatch: values remaining on stack at end of block); the file is \
           damaged, or the compiler has a bug: build or copy it again"],
    );
}

#[test]
fn a_name_that_raftbox_uses_is_refused() {
    refused(
        &[(MORE, r#"(global (export "raftbox loops left") (mut i64) (i64.const 1))"#)],
        None,
        &[
            "export `raftbox loops left`: a name that raftbox uses; use another name, or use the original of a module that \
           raftbox changed",
        ],
    );
}
