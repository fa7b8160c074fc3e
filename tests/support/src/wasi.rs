//! Builds tiny WASI programs from WebAssembly text, so that tests of the simulated machine need no compiler.
//!
//! The snippets use fixed addresses: 0 has an `iovec`, 8 and 16 receive results, 100 has a path, 200 and 300 have data,
//! and 1024 and 2048 are the input and the output of `poll_oneoff`. Descriptor 3 is the preopened folder.

use std::fmt::Write;

/// The imports of all programs, and two functions: one prints some bytes of the memory, the other sleeps.
pub const HEAD: &str = r#"
(import "wasi_snapshot_preview1" "clock_time_get" (func $clock (param i32 i64 i32) (result i32)))
(import "wasi_snapshot_preview1" "fd_read" (func $read (param i32 i32 i32 i32) (result i32)))
(import "wasi_snapshot_preview1" "fd_sync" (func $sync (param i32) (result i32)))
(import "wasi_snapshot_preview1" "fd_write" (func $write (param i32 i32 i32 i32) (result i32)))
(import "wasi_snapshot_preview1" "path_open"
  (func $open (param i32 i32 i32 i32 i32 i64 i64 i32 i32) (result i32)))
(import "wasi_snapshot_preview1" "poll_oneoff" (func $poll (param i32 i32 i32 i32) (result i32)))
(import "wasi_snapshot_preview1" "proc_exit" (func $exit (param i32)))
(import "wasi_snapshot_preview1" "random_get" (func $random (param i32 i32) (result i32)))
(import "wasi_snapshot_preview1" "sock_recv" (func $recv (param i32 i32 i32 i32 i32 i32) (result i32)))
(import "raftbox" "reorder" (func $reorder (param i32) (result i32)))
(memory (export "memory") 1)
(func $print (param $at i32) (param $len i32)
  (i32.store (i32.const 0) (local.get $at))
  (i32.store (i32.const 4) (local.get $len))
  (drop (call $write (i32.const 1) (i32.const 0) (i32.const 1) (i32.const 8))))
(func $sleep (param $time i64)
  (i64.store (i32.const 1048) (local.get $time))
  (drop (call $poll (i32.const 1024) (i32.const 2048) (i32.const 1) (i32.const 8))))
"#;

/// Returns a module with [`HEAD`] and these definitions.
///
/// # Panics
/// If they have a mistake.
#[must_use]
pub fn module(body: &str) -> Vec<u8> {
    module_with("", body)
}

/// Like [`module`], with more imports.
///
/// # Panics
/// If the text has a mistake.
#[must_use]
pub fn module_with(imports: &str, body: &str) -> Vec<u8> {
    wat::parse_str(format!("(module {imports} {HEAD} {body})")).expect("it is a module")
}

/// Returns a `_start` function that opens `path` with WASI's `oflags`, and runs `then` with the descriptor in `$fd`.
///
/// If the open fails, the program exits with the errno.
#[must_use]
pub fn with_file(path: &str, oflags: u32, then: &str) -> String {
    format!(
        r#"(data (i32.const 100) "{path}")
        (data (i32.const 200) "new")
        (func (export "_start") (local $fd i32) (local $errno i32)
            (local.set $errno (call $open (i32.const 3) (i32.const 1) (i32.const 100) (i32.const {}) (i32.const {oflags})
                (i64.const 0x1fffffff) (i64.const 0) (i32.const 0) (i32.const 16)))
            (if (local.get $errno) (then (call $exit (local.get $errno))))
            (local.set $fd (i32.load (i32.const 16)))
            {then})"#,
        path.len()
    )
}

/// The lines of a program, each with its time in milliseconds.
pub type Script<'a> = &'a [(u64, &'a str)];

/// Returns a program that prints a script, and then runs `end`.
///
/// # Panics
/// If the text has a mistake.
#[must_use]
pub fn printer(script: Script<'_>, end: &str) -> Vec<u8> {
    let mut data = String::new();
    let mut body = String::new();
    let mut now = 0;
    for (address, (at, line)) in (4096..).step_by(256).zip(script) {
        let escaped = line.replace('"', "\\22");
        write!(data, r#"(data (i32.const {address}) "{escaped}\0a")"#).unwrap();
        write!(body, "(call $sleep (i64.const {}))", (at - now) * 1_000_000).unwrap();
        write!(body, "(call $print (i32.const {address}) (i32.const {}))", line.len() + 1).unwrap();
        now = *at;
    }
    module(&format!(r#"{data} (func (export "_start") {body} {end})"#))
}

/// A server that cannot restart. It creates `wal`, writes to it without a sync, prints a line, and waits. If the file
/// exists, it ends with exit code 20.
#[must_use]
pub fn fails_after_a_restart() -> String {
    let create_new = 5; // O_CREAT | O_EXCL
    let hour = 3_600_000_000_000_u64;
    let serves = format!(
        "(drop (call $sync (local.get $fd)))
        (i32.store (i32.const 0) (i32.const 200)) (i32.store (i32.const 4) (i32.const 3))
        (drop (call $write (local.get $fd) (i32.const 0) (i32.const 1) (i32.const 8)))
        (call $print (i32.const 300) (i32.const 11)) (call $sleep (i64.const {hour}))"
    );
    format!("(module {HEAD} (data (i32.const 300) \"<b>serving\\n\") {})", with_file("wal", create_new, &serves))
}

/// A cluster of that server, in `server.wasm`. One of its three faults makes it fail.
pub const ONE_CRASH: &str =
    "nodes = 3\nfor = '3s'\nprogram.wasm = 'server.wasm'\ndisk = { survive = '0', names = 'ext4' }
step = [{ at = '500ms', do = 'pause', node = 'S1' }, { at = '1s', do = 'crash', node = 'S2' },
{ at = '1500ms', do = 'isolate', node = 'S3' }, { at = '2s', do = 'restart', node = 'S2' }]\n";
