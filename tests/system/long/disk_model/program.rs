//! The WebAssembly program that makes the file system calls of a test case.
//!
//! Compiling a program for each case would be slow. So [`PROGRAM`] is a small interpreter, and [`encode_boot`] turns
//! the calls into its command-line argument. An instruction is a list of numbers, each followed by a space, and then a
//! letter that selects one of the [`FUNCTIONS`]. `@` after a number loads the 8 bytes at this address.
//!
//! ```text
//! source                encoded      effect
//! fd_close 10           10 C         calls the third function with 10
//! fd_renumber 232@ 10   232@ 10 I    its first argument is the number at address 232
//! ```
//!
//! The program prints a line of numbers for each call of the case. A number is hexadecimal with the digits `a` to `p`,
//! lowest digit first. So 0x21 is `bc`.

use super::case::{BYTES, Call, FILES, Flag, PAGE, PATHS, RESERVED};
use raftbox_programs::{Compiler, Program};
use raftbox_test_support::wasi::HEAD;
use std::fmt::Write as _;
use std::sync::LazyLock;

/// The time between two calls, in milliseconds.
pub(super) const PAUSE: usize = 10;

/// The address of the result of the last function.
const RESULT: u32 = 200;
/// The address of the result of the current [`Call`], which can take several functions.
const ERRNO: u32 = 208;
/// The addresses of the `iovec` and of the data of a read or a write.
const VECTOR: u32 = 216;
const BUFFER: u32 = 224;
/// The address for any other output of a function.
const OUT: u32 = 232;
/// The address of a WASI `filestat`, and those of three of its fields.
const STATUS: u32 = 240;
const INODE: u32 = STATUS + 8;
const SIZE: u32 = STATUS + 32;
const MODIFIED: u32 = STATUS + 48;

/// Descriptor `n` of a case is descriptor `FIRST_FD + n` of the program.
const FIRST_FD: usize = 10;
/// A spare descriptor for calls that open a path themselves. As for those of a case, `FIRST_FD` is added to it.
const SCRATCH_FD: usize = 9;

/// The `oflags` and `fdflags` of WASI's `path_open`.
const O_CREAT: u32 = 1;
const O_DIRECTORY: u32 = 2;
const O_TRUNC: u32 = 8;
const O_APPEND: u32 = 1;
const O_DSYNC: u32 = 2;
const O_SYNC: u32 = 16;

/// The descriptor of the folder in which the program works.
const HOME: usize = 8;
/// The address of that folder's path.
const HOME_PATH: usize = 600;

const WASI: &str = "wasi_snapshot_preview1";
/// The module, name, parameter types and result type of each function. `i` is `i32`, and `I` is `i64`. Those without a
/// module are in [`LOCAL_FUNCTIONS`].
const FUNCTIONS: [(&str, &str, &str, &str); 33] = [
    (WASI, "clock_time_get", "iIi", "i"),
    (WASI, "fd_allocate", "iII", "i"),
    (WASI, "fd_close", "i", "i"),
    (WASI, "fd_datasync", "i", "i"),
    (WASI, "fd_filestat_set_size", "iI", "i"),
    (WASI, "fd_filestat_set_times", "iIIi", "i"),
    (WASI, "fd_pread", "iiiIi", "i"),
    (WASI, "fd_pwrite", "iiiIi", "i"),
    (WASI, "fd_renumber", "ii", "i"),
    (WASI, "fd_seek", "iIii", "i"),
    (WASI, "fd_sync", "i", "i"),
    (WASI, "fd_write", "iiii", "i"),
    (WASI, "path_create_directory", "iii", "i"),
    (WASI, "path_filestat_get", "iiiii", "i"),
    (WASI, "path_open", "iiiiiIIii", "i"),
    (WASI, "path_rename", "iiiiii", "i"),
    (WASI, "path_unlink_file", "iii", "i"),
    ("raftbox", "as_linux", "", "i"),
    ("raftbox", "create_mode", "i", ""),
    ("raftbox", "map", "iiiIIii", "i"),
    ("raftbox", "mode", "I", "i"),
    ("raftbox", "room", "i", "I"),
    ("raftbox", "set_mode", "Ii", "i"),
    ("raftbox", "sync_mapped", "ii", "i"),
    ("raftbox", "synced", "i", "i"),
    ("raftbox", "unmap", "ii", "i"),
    ("", "await", "i", "i"),
    ("", "end_line", "", ""),
    ("", "get_byte", "i", "i"),
    ("", "put", "iI", ""),
    ("", "put_byte", "ii", ""),
    ("", "say", "I", ""),
    ("", "sleep", "I", ""),
];

/// `await` waits for the result of a sync of a mapping. `say` adds a number to the output line, and `end_line` prints
/// it.
const LOCAL_FUNCTIONS: &str = "
(global $end (mut i32) (i32.const 3000))
(func $await (param $fd i32) (result i32) (call $sleep (i64.const 50000)) (call $synced (local.get $fd)) (drop (call $fd_close (local.get $fd))))
(func $get_byte (param i32) (result i32) (i32.load8_u (local.get 0)))
(func $put (param i32 i64) (i64.store (local.get 0) (local.get 1)))
(func $put_byte (param i32 i32) (i32.store8 (local.get 0) (local.get 1)))
(func $add (param i32) (i32.store8 (global.get $end) (local.get 0)) (global.set $end (i32.add (global.get $end) (i32.const 1))))
(func $say (param $word i64)
  (loop $more
    (call $add (i32.add (i32.const 97) (i32.and (i32.const 15) (i32.wrap_i64 (local.get $word)))))
    (br_if $more (i64.ne (i64.const 0) (local.tee $word (i64.shr_u (local.get $word) (i64.const 4))))))
  (call $add (i32.const 32)))
(func $end_line (call $add (i32.const 10))
  (call $print (i32.const 3000) (i32.sub (global.get $end) (i32.const 3000))) (global.set $end (i32.const 3000)))";

pub(super) static PROGRAM: LazyLock<Program> = LazyLock::new(|| {
    let types = |letters: &str| String::from_iter(letters.chars().map(|one| if one == 'i' { " i32" } else { " i64" }));

    // Each function gets an import, and a branch that calls it. Its arguments are 8 bytes apart, from address 400 on.
    let mut imports = String::new();
    let mut calls = String::new();
    for (letter, (module, name, parameters, result)) in (b'A'..).zip(FUNCTIONS) {
        if !module.is_empty() {
            let (parameters, result) = (types(parameters), types(result));
            write!(imports, "(import {module:?} {name:?} (func ${name} (param{parameters}) (result{result})))")
                .unwrap();
        }
        let load =
            |(at, kind): (u32, char)| format!("({}.load (i32.const {}))", types(&kind.to_string()), 400 + 8 * at);
        let call = format!("(call ${name} {})", String::from_iter((0..).zip(parameters.chars()).map(load)));
        let call = match result {
            "" => call,
            "i" => format!("(i64.store (i32.const {RESULT}) (i64.extend_i32_u {call}))"),
            _ => format!("(i64.store (i32.const {RESULT}) {call})"),
        };
        write!(calls, "(if (i32.eq (local.get $letter) (i32.const {letter})) (then {call} (br $called)))").unwrap();
    }

    // The loop reads one character at a time: a space (32) ends an argument, `@` (64) loads, a lower one is a digit,
    // and a higher one calls a function. The paths are 10 bytes apart, from address 100 on.
    let paths = String::from_iter(PATHS.map(|path| format!("{path:10}")));
    let text = format!(
        r#"(module {imports} (import "{WASI}" "args_get" (func $args (param i32 i32) (result i32))) {HEAD} {LOCAL_FUNCTIONS}
        (data (i32.const 100) "{paths}")
        (func (export "_start") (local $at i32) (local $letter i32) (local $number i64) (local $count i32)
          (drop (memory.grow (i32.const 1)))
          (drop (call $args (i32.const 16) (i32.const 65536)))
          (local.set $at (i32.load (i32.const 20)))
          (loop $next
            (local.set $letter (i32.load8_u (local.get $at)))
            (local.set $at (i32.add (local.get $at) (i32.const 1)))
            (if (i32.eq (local.get $letter) (i32.const 32)) (then
              (i64.store offset=400 (local.get $count) (local.get $number))
              (local.set $count (i32.add (local.get $count) (i32.const 8)))
              (local.set $number (i64.const 0)) (br $next)))
            (if (i32.eq (local.get $letter) (i32.const 64)) (then
              (local.set $number (i64.load (i32.wrap_i64 (local.get $number)))) (br $next)))
            (if (i32.lt_u (local.get $letter) (i32.const 64)) (then
              (local.set $number (i64.add (i64.mul (local.get $number) (i64.const 10))
                (i64.extend_i32_u (i32.sub (local.get $letter) (i32.const 48))))) (br $next)))
            (block $called {calls})
            (local.set $count (i32.const 0))
            (br $next))))"#
    );
    Program::with_compiler(&wat::parse_str(text).unwrap(), None, Compiler::Baseline).unwrap()
});

/// Parses a line that the program has printed.
pub(super) fn parse_numbers(line: &[u8]) -> Vec<u64> {
    let number = |word: &[u8]| word.iter().rev().fold(0, |number, letter| number << 4 | u64::from(letter - b'a'));
    line.trim_ascii().split(|byte| *byte == b' ').map(number).collect()
}

/// Returns the address and the length of a path.
fn path(path: usize) -> String {
    format!("{} {}", 100 + 10 * path, PATHS[path].len())
}

/// Returns the address that a byte of the file has in a mapping. Each mapping has two pages, from page 4 of the memory
/// on.
fn address(mapping: usize, offset: u64) -> u64 {
    (4 + 2 * mapping as u64) * PAGE + offset
}

/// The encoded instructions for one boot.
#[derive(Default)]
struct Instructions(String);

/// Adds an instruction, whose source is given as for `format!`.
macro_rules! add {
    ($code:expr, $($text:tt)*) => { $code.add(&format!($($text)*)) };
}

impl Instructions {
    fn add(&mut self, text: &str) {
        let (name, arguments) = text.split_once(' ').unwrap_or((text, ""));
        let (letter, _) = (b'A'..).zip(FUNCTIONS).find(|(_, function)| function.1 == name).unwrap();
        write!(self.0, "{arguments}{}{}", if arguments.is_empty() { "" } else { " " }, char::from(letter)).unwrap();
    }

    /// Opens a path as `fd`. If the open fails, the renumbering fails too, so its result stands for both.
    fn open(&mut self, fd: usize, path_index: usize, oflags: u32, flags: u32) {
        // A file gets all rights of WASI, and a folder only the right to read.
        let rights = if path_index < FILES { 0x1fff_ffff } else { 2 };
        add!(self, "fd_close {}", FIRST_FD + fd);
        // Descriptor 99 is never open. A failed open leaves this number in place.
        add!(self, "put {OUT} 99");
        add!(self, "path_open {HOME} 1 {} {oflags} {rights} 0 {flags} {OUT}", path(path_index));
        add!(self, "fd_renumber {OUT}@ {}", FIRST_FD + fd);
    }

    fn stat(&mut self, path_index: usize) {
        add!(self, "put {} 0", INODE);
        add!(self, "path_filestat_get {HOME} 1 {} {STATUS}", path(path_index));
    }

    /// Adds the functions of a call. The last one gives its result.
    fn add_call(&mut self, call: &Call) {
        match *call {
            Call::Open(fd, path_index, flag, mode) => {
                add!(self, "create_mode {mode}");
                let (oflags, flags) = match flag {
                    Flag::Plain => (O_CREAT, 0),
                    Flag::Truncate => (O_CREAT | O_TRUNC, 0),
                    Flag::Append => (O_CREAT, O_APPEND),
                    Flag::DataSync => (O_CREAT, O_DSYNC),
                    Flag::Sync => (O_CREAT, O_SYNC),
                };
                self.open(fd, path_index, oflags, flags);
            }
            Call::Close(fd) => add!(self, "fd_close {}", FIRST_FD + fd),
            Call::Write(fd, byte, len, letter) => {
                // The buffer gets the letter twice. The `iovec` has the address in its low half, and the length in its
                // high half.
                add!(self, "put {BUFFER} {}", 0x101 * u64::from(letter));
                add!(self, "put {VECTOR} {}", len << 32 | u64::from(BUFFER));
                if letter.is_multiple_of(3) {
                    add!(self, "fd_seek {} {} 0 {OUT}", FIRST_FD + fd, BYTES[byte]);
                    add!(self, "fd_write {} {VECTOR} 1 {OUT}", FIRST_FD + fd);
                } else {
                    add!(self, "fd_pwrite {} {VECTOR} 1 {} {OUT}", FIRST_FD + fd, BYTES[byte]);
                }
            }
            Call::Truncate(fd, len) => add!(self, "fd_filestat_set_size {} {len}", FIRST_FD + fd),
            Call::Allocate(fd) => add!(self, "fd_allocate {} 0 {RESERVED}", FIRST_FD + fd),
            // The flag 4 is `FSTFLAGS_MTIM`: only the modification time is set.
            Call::SetTime(fd, time) => add!(self, "fd_filestat_set_times {} 0 {time} 4", FIRST_FD + fd),
            Call::Sync(fd) => add!(self, "fd_sync {}", FIRST_FD + fd),
            Call::DataSync(fd) => add!(self, "fd_datasync {}", FIRST_FD + fd),
            Call::Map(fd, mapping, page) => {
                self.add_call(&Call::Unmap(mapping));
                let start = page * PAGE;
                let len = (2 - page) * PAGE;
                // The last two arguments make the mapping writable and shared.
                add!(self, "map {} {} {len} {len} {start} 1 1", FIRST_FD + fd, address(mapping, start));
            }
            Call::Store(mapping, byte, Some(letter)) => {
                add!(self, "put_byte {} {letter}", address(mapping, BYTES[byte]));
            }
            Call::Store(mapping, byte, None) => add!(self, "put_byte {0} {0}@", address(mapping, BYTES[byte])),
            Call::SyncMapped(mapping, ref pages) => {
                add!(self, "sync_mapped {} {}", address(mapping, pages.start * PAGE), (pages.end - pages.start) * PAGE);
                add!(self, "await {RESULT}@");
            }
            Call::Unmap(mapping) => add!(self, "unmap {} {}", address(mapping, 0), 2 * PAGE),
            Call::Chmod(path_index, mode) => {
                self.stat(path_index);
                add!(self, "set_mode {}@ {mode}", INODE);
            }
            Call::Rename(from, to) => add!(self, "path_rename {HOME} {} {HOME} {}", path(from), path(to)),
            Call::Remove(path_index) => add!(self, "path_unlink_file {HOME} {}", path(path_index)),
            Call::SyncFolder(path_index) => {
                self.open(SCRATCH_FD, path_index, O_DIRECTORY, 0);
                self.add_call(&Call::Sync(SCRATCH_FD));
            }
            Call::Look(path_index) => self.stat(path_index),
            Call::Load(..) | Call::Room | Call::Fail => {}
        }
    }

    /// Prints the values that a call reads. Those of a path are its size, its time, its rights and its bytes.
    fn print_values(&mut self, call: &Call) {
        match *call {
            Call::Load(mapping, byte) => add!(self, "get_byte {}", address(mapping, BYTES[byte])),
            // The argument 1 asks for the free space, and not the total.
            Call::Room => add!(self, "room 1"),
            Call::Look(path_index) => {
                add!(self, "say {}@", SIZE);
                add!(self, "say {}@", MODIFIED);
                add!(self, "mode {}@", INODE);
                add!(self, "say {RESULT}@");
                self.open(SCRATCH_FD, path_index, 0, 0);
                add!(self, "put {VECTOR} {}", 1 << 32 | u64::from(BUFFER));
                for offset in BYTES {
                    add!(self, "put {BUFFER} 0");
                    add!(self, "fd_pread {} {VECTOR} 1 {offset} {OUT}", FIRST_FD + SCRATCH_FD);
                    add!(self, "say {BUFFER}@");
                }
                return self.add_call(&Call::Close(SCRATCH_FD));
            }
            _ => return,
        }
        add!(self, "say {RESULT}@");
    }
}

/// Returns the program's argument for one boot. The first boot also creates the folders.
///
/// For each call, the program will print the values that it read, its errno and the time.
pub(super) fn encode_boot(calls: &[Call], home: &str, is_first: bool) -> String {
    let mut code = Instructions::default();

    // The libraries of Go and Rust begin with this call, which adds the folders of Linux.
    add!(code, "as_linux");
    for (address, byte) in (HOME_PATH..).zip(home.bytes()) {
        add!(code, "put_byte {address} {byte}");
    }

    // Open the home below descriptor 3, as a directory (2) with the right to read (2).
    add!(code, "path_open 3 1 {HOME_PATH} {} 2 2 0 0 {OUT}", home.len());
    add!(code, "fd_renumber {OUT}@ {HOME}");

    if is_first {
        for folder in FILES..PATHS.len() {
            add!(code, "path_create_directory {HOME} {}", path(folder));
        }
        add!(code, "fd_sync {HOME}");
    }
    for call in calls {
        add!(code, "put {RESULT} 0");
        code.add_call(call);
        add!(code, "put {ERRNO} {RESULT}@");
        code.print_values(call);
        add!(code, "say {ERRNO}@");
        add!(code, "clock_time_get 0 0 {OUT}");
        add!(code, "say {OUT}@");
        add!(code, "end_line");
        add!(code, "sleep {}", PAUSE * 1_000_000);
    }

    // Wait for the crash or the kill.
    add!(code, "sleep 3600000000000");
    code.0
}
