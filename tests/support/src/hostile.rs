//! Guests that misbehave on purpose, for testing the host's checks. A guest is a node in WebAssembly; these are written
//! in its text format.

use crate::header;
use raftbox_event::units::{Size, Span};
use raftbox_scenario::plan::{Header, sha256};

/// Returns the idle guest below with code for four places: one more import, the start of `wake` and of `buffer`, and
/// more functions.
///
/// # Panics
/// If the result is not a valid module.
#[must_use]
pub fn guest(import: &str, wake: &str, buffer: &str, more: &str) -> Vec<u8> {
    edited(&[(IMPORT, import), (WAKE, wake), (BUFFER, buffer), (MORE, more)])
}

/// The idle guest, whose exports do nothing. It wakes once after each boot. Its comments mark the places for edits. Its
/// memory has 1 MiB, and the host calls `buffer` to get an address for each input.
const GUEST: &str = r#"(module
    (import "raftbox" "wake_at" (func $wake_at (param i64)))
    ;; import
    (memory (export "memory") 16 16)
    (data (i32.const 64) "a reason")
    ;; more
    (func (export "abi_version") (result i32) (; version ;) i32.const 1)
    (func (export "buffer") (param i32) (result i32) (; buffer ;) i32.const 1024)
    (func (export "boot") (param i32) i64.const 1 call $wake_at (; boot ;))
    (func (export "deliver") (param i32 i32) (; deliver ;))
    (func (export "wake") (; wake ;))
    (func (export "request") (param i32 i64 i32) (; request ;))
    (func (export "synced") (param i64 i32) (; synced ;)))"#;
/// The place for more imports.
pub const IMPORT: &str = ";; import";
/// The place for more functions.
pub const MORE: &str = ";; more";
/// The start of the export `buffer`.
pub const BUFFER: &str = "(; buffer ;)";
/// The whole code of the export `boot`.
pub const BOOT: &str = "i64.const 1 call $wake_at";
/// The body of the export `wake`.
pub const WAKE: &str = "(; wake ;)";

/// Returns the idle guest after some edits. Each edit replaces the first occurrence of a text.
///
/// # Panics
/// If the result is not a valid module.
#[must_use]
pub fn edited(edits: &[(&str, &str)]) -> Vec<u8> {
    let text = edits.iter().fold(GUEST.to_owned(), |text, (from, to)| {
        assert!(text.contains(from), "{from} is not in the guest");
        text.replacen(from, to, 1)
    });
    wat::parse_str(text).expect("it is a module")
}

/// What a misbehaving guest does, the edits that make it do so, and the reason of its trap.
pub type Misbehaving = (&'static str, &'static [(&'static str, &'static str)], &'static str);

const LOOPS: &str = "it did more than 200 million loops and calls in one turn";
const STACK: &str = "it recursed too deeply";
const UNREACHABLE: &str = "wasm trap: wasm `unreachable` instruction executed";
const BOUNDS: &str = "wasm trap: out of bounds memory access";
/// The memory ends at 1,048,576, so these 7 bytes exceed it by one.
const OUTSIDE: &str = "7 bytes at 1048570 lie outside the guest's memory";

/// Guests that misbehave in a turn.
pub const MISBEHAVING: &[Misbehaving] = &[
    ("panic", &[(WAKE, "unreachable")], UNREACHABLE),
    ("panic in `buffer`", &[(BUFFER, "unreachable")], UNREACHABLE),
    ("divide by zero", &[(WAKE, "i32.const 1 i32.const 0 i32.div_u drop")], "wasm trap: integer divide by zero"),
    ("load beyond the memory", &[(WAKE, "i32.const 0x7fffffff i32.load drop")], BOUNDS),
    ("loop in `wake`", &[(WAKE, "(loop br 0)")], LOOPS),
    ("loop in `boot`", &[("(; boot ;)", "(loop br 0)")], LOOPS),
    ("loop in `buffer`", &[(BUFFER, "(loop br 0)")], LOOPS),
    (
        "loop in `deliver`",
        &[(IMPORT, SEND), (WAKE, "i32.const 1 i32.const 0 i32.const 8 call $send"), ("(; deliver ;)", "(loop br 0)")],
        LOOPS,
    ),
    (
        "loop in `synced`",
        &[
            (IMPORT, r#"(import "raftbox" "disk_sync" (func $sync (param i64)))"#),
            (WAKE, "i64.const 7 call $sync"),
            ("(; synced ;)", "(loop br 0)"),
        ],
        LOOPS,
    ),
    ("loop with calls of the host", &[(IMPORT, NOW), (WAKE, "(loop call $now drop br 0)")], LOOPS),
    ("copy without end", &[(WAKE, "(loop i32.const 0 i32.const 8 i32.const 1000000 memory.copy br 0)")], LOOPS),
    ("fill without end", &[(WAKE, "(loop i32.const 0 i32.const 8 i32.const 1000000 memory.fill br 0)")], LOOPS),
    (
        "call in a tree without end",
        &[
            (
                MORE,
                "(func $f (param i32) (if (local.get 0) (then (call $f (i32.sub (local.get 0) (i32.const 1)))
            (call $f (i32.sub (local.get 0) (i32.const 1))))))",
            ),
            (WAKE, "i32.const 100 call $f"),
        ],
        LOOPS,
    ),
    ("recurse", &[(MORE, DOWN), (WAKE, "i32.const 0 call $down drop")], STACK),
    (
        "recurse by a pair",
        &[
            (MORE, "(func $a (param i64) local.get 0 call $b) (func $b (param i64) local.get 0 call $a)"),
            (WAKE, "i64.const 0 call $a"),
        ],
        STACK,
    ),
    (
        "recurse by a table",
        &[
            (MORE, "(table 1 1 funcref) (elem (i32.const 0) $f) (func $f i32.const 0 call_indirect)"),
            (WAKE, "i32.const 0 call_indirect"),
        ],
        STACK,
    ),
    (
        "recurse with calls of the host",
        &[
            (IMPORT, NOW),
            (MORE, "(func $f (param i64) (result i64) call $now call $f i64.const 1 i64.add)"),
            (WAKE, "i64.const 0 call $f drop"),
        ],
        STACK,
    ),
    ("recurse in `buffer`", &[(MORE, DOWN), (BUFFER, "i32.const 0 call $down drop")], STACK),
    (
        "set alarms without end",
        &[(WAKE, "(loop i64.const 0 call $wake_at br 0)")],
        "a turn had more than 65536 effects",
    ),
    (
        "send without end",
        &[(IMPORT, SEND), (WAKE, "(loop i32.const 1 i32.const 0 i32.const 8 call $send br 0)")],
        "a turn had more than 65536 effects",
    ),
    (
        "send everything that they have",
        &[(IMPORT, SEND), (WAKE, "(loop i32.const 9 i32.const 0 i32.const 1048576 call $send br 0)")],
        "a turn handed over more than 16777216 bytes",
    ),
    (
        "reply without end",
        &[(IMPORT, REPLY), (WAKE, "(loop i32.const 1 i64.const 0 i32.const 0 i32.const 8 call $reply br 0)")],
        "a turn had more than 65536 effects",
    ),
    (
        "note without end",
        &[(IMPORT, NOTE), (WAKE, "(loop i32.const 1000 i32.const 0 i32.const 8 call $note br 0)")],
        "a turn had more than 65536 notes and log lines",
    ),
    (
        "write to the end of the disk",
        &[
            (
                IMPORT,
                r#"(import "raftbox" "disk_truncate" (func $truncate (param i32 i64) (result i32)))
                (import "raftbox" "disk_sync" (func $sync (param i64)))
                (import "raftbox" "disk_write" (func $write (param i32 i64 i32 i32) (result i32)))"#,
            ),
            (WAKE, "i32.const 0 i64.const 1073741824 call $truncate drop i64.const 0 call $sync"),
            ("(; synced ;)", "i32.const 1 i64.const 0 i32.const 0 i32.const 8 call $write drop"),
        ],
        "the disk would exceed 1073741824 bytes",
    ),
    (
        "write beyond a file",
        &[(IMPORT, WRITE), (WAKE, "i32.const 3 i64.const 0x7fffffffffffffff i32.const 0 i32.const 8 call $write drop")],
        "file 3 would exceed 1073741824 bytes",
    ),
    (
        "truncate a file that no disk has",
        &[(IMPORT, TRUNCATE), (WAKE, "i32.const 256 i64.const 0 call $truncate drop")],
        "there is no file 256; the highest is 255",
    ),
    (
        "truncate beyond a file",
        &[(IMPORT, TRUNCATE), (WAKE, "i32.const 0 i64.const -1 call $truncate drop")],
        "file 0 would exceed 1073741824 bytes",
    ),
    (
        "send from the last address",
        &[(IMPORT, SEND), (WAKE, "i32.const 2 i32.const -1 i32.const -1 call $send")],
        "4294967295 bytes at 4294967295 lie outside the guest's memory",
    ),
    (
        "take all memory",
        &[(WAKE, "(loop i32.const 1 memory.grow i32.const -1 i32.ne br_if 0) i32.const -1 i32.load8_u drop")],
        BOUNDS,
    ),
    (
        "send what is not theirs",
        &[(IMPORT, SEND), (WAKE, "i32.const 2 i32.const 1048570 i32.const 7 call $send")],
        OUTSIDE,
    ),
    (
        "reply what is not theirs",
        &[(IMPORT, REPLY), (WAKE, "i32.const 1 i64.const 0 i32.const 1048570 i32.const 7 call $reply")],
        OUTSIDE,
    ),
    (
        "note what is not theirs",
        &[(IMPORT, NOTE), (WAKE, "i32.const 1 i32.const 1048570 i32.const 7 call $note")],
        OUTSIDE,
    ),
    (
        "log what is not theirs",
        &[(IMPORT, LOG), (WAKE, "i32.const 1 i32.const 1048570 i32.const 7 call $log")],
        OUTSIDE,
    ),
    (
        "halt for what is not theirs",
        &[(IMPORT, HALT), (WAKE, "i32.const 1 i32.const 1048570 i32.const 7 call $halt")],
        OUTSIDE,
    ),
    (
        "write what is not theirs",
        &[(IMPORT, WRITE), (WAKE, "i32.const 0 i64.const 0 i32.const 1048570 i32.const 7 call $write drop")],
        OUTSIDE,
    ),
    (
        "read into what is not theirs",
        &[(IMPORT, READ), (WAKE, "i32.const 0 i64.const 0 i32.const 1048570 i32.const 7 call $read drop")],
        OUTSIDE,
    ),
    (
        "note too much",
        &[(IMPORT, NOTE), (WAKE, "i32.const 1 i32.const 0 i32.const 65537 call $note")],
        "a note has 65537 bytes; at most 65536 are allowed",
    ),
    ("call the host in `buffer`", &[(BUFFER, "i64.const 5 call $wake_at")], "an import was called outside a turn"),
    ("have no buffer", &[(BUFFER, "i32.const -1 return")], "the guest's buffer lies outside its memory"),
    ("have a buffer at the end", &[(BUFFER, "i32.const 1048575 return")], "the guest's buffer lies outside its memory"),
];

/// The edits of a guest that halts with the code 7, which is no trap.
pub const HALTS: &[(&str, &str)] = &[(IMPORT, HALT), (WAKE, "i32.const 7 i32.const 64 i32.const 8 call $halt")];

/// The import `send`.
pub const SEND: &str = r#"(import "raftbox" "send" (func $send (param i32 i32 i32)))"#;
const REPLY: &str = r#"(import "raftbox" "reply" (func $reply (param i32 i64 i32 i32)))"#;
const NOTE: &str = r#"(import "raftbox" "note" (func $note (param i32 i32 i32)))"#;
const LOG: &str = r#"(import "raftbox" "log" (func $log (param i32 i32 i32)))"#;
/// The import `halt`.
pub const HALT: &str = r#"(import "raftbox" "halt" (func $halt (param i32 i32 i32)))"#;
const WRITE: &str = r#"(import "raftbox" "disk_write" (func $write (param i32 i64 i32 i32) (result i32)))"#;
const READ: &str = r#"(import "raftbox" "disk_read" (func $read (param i32 i64 i32 i32) (result i32)))"#;
const TRUNCATE: &str = r#"(import "raftbox" "disk_truncate" (func $truncate (param i32 i64) (result i32)))"#;
const NOW: &str = r#"(import "raftbox" "now" (func $now (result i64)))"#;
const DOWN: &str =
    "(func $down (param i32) (result i32) local.get 0 i32.const 1 i32.add call $down i32.const 1 i32.add)";

/// Guests that misbehave before their first turn, so that no run begins.
pub const UNABLE_TO_START: &[Misbehaving] = &[
    ("loop in `abi_version`", &[("(; version ;)", "(loop br 0)")], LOOPS),
    ("loop in `_initialize`", &[(MORE, r#"(func (export "_initialize") (loop br 0))"#)], LOOPS),
    ("loop in the start function", &[(MORE, "(func $start (loop br 0)) (start $start)")], LOOPS),
    ("recurse in the start function", &[(MORE, "(func $start call $start) (start $start)")], STACK),
    (
        "call the host in `_initialize`",
        &[(MORE, r#"(func (export "_initialize") i64.const 5 call $wake_at)"#)],
        "the host ended the turn",
    ),
    ("speak another version", &[("(; version ;)", "i32.const 7 return")], "the guest speaks version 7 of the boundary"),
];

/// Returns the inputs of a run of one second, in which this guest is the only node.
#[must_use]
pub fn alone(guest: &[u8]) -> Header {
    let mut header = header("calm", 1, |scenario| {
        scenario.nodes = 1;
        scenario.duration = Span(1_000_000);
        scenario.settle = Span(1_000);
        scenario.arena = Size(1 << 20);
    });
    header.guests = vec![sha256(guest)];
    header
}
