//! The program that makes the calls of a case. It is compiled once, and reads them from its argument.
//!
//! That script has numbers, each followed by a space, and then the letter of the function that gets them. `@` after a number loads the 8 bytes
//! at this address.

use super::case::{BYTES, Call, FILES, Flag, PAGE, PATHS, RESERVED};
use raftbox_programs::{Compiler, Program};
use raftbox_test_support::wasi::HEAD;
use std::fmt::Write as _;
use std::sync::LazyLock;

/// The time between two calls, in milliseconds.
pub(super) const PAUSE: usize = 10;

/// Addresses: the result of the last function, that of the call, the vector and the buffer of a transfer, and other outputs.
const RESULT: u32 = 200;
const ERRNO: u32 = 208;
const VECTOR: u32 = 216;
const BUFFER: u32 = 224;
const OUT: u32 = 232;
const STATUS: u32 = 240;
/// The descriptor with which a call opens a path for itself.
const OWN: usize = 9;

/// The descriptor of the folder in which the program works, and the address of its path.
const HOME: usize = 8;
const HOME_PATH: usize = 600;

const WASI: &str = "wasi_snapshot_preview1";
/// The module, the name, the parameters and the result of each function. `i` has 32 bits, and `I` 64. Those without a module follow below.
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

/// `await` waits for the answer to a sync of a mapping, and `say` adds a word to the line, with a letter for each 4 bits.
const OURS: &str = "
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
    let (mut imports, mut calls) = (String::new(), String::new());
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
    let paths = String::from_iter(PATHS.map(|path| format!("{path:10}")));
    let text = format!(
        r#"(module {imports} (import "{WASI}" "args_get" (func $args (param i32 i32) (result i32))) {HEAD} {OURS}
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

/// Returns the words of a printed line.
pub(super) fn words(line: &[u8]) -> Vec<u64> {
    let number = |word: &[u8]| word.iter().rev().fold(0, |number, letter| number << 4 | u64::from(letter - b'a'));
    line.trim_ascii().split(|byte| *byte == b' ').map(number).collect()
}

/// Returns the address and the length of a path.
fn path(path: usize) -> String {
    format!("{} {}", 100 + 10 * path, PATHS[path].len())
}

/// Returns the address that a byte of the file has in a mapping.
fn address(mapping: usize, offset: u64) -> u64 {
    (4 + 2 * mapping as u64) * PAGE + offset
}

#[derive(Default)]
struct Script(String);

/// Adds a function with its arguments.
macro_rules! add {
    ($script:expr, $($text:tt)*) => { $script.add(&format!($($text)*)) };
}

impl Script {
    fn add(&mut self, text: &str) {
        let (name, arguments) = text.split_once(' ').unwrap_or((text, ""));
        let (letter, _) = (b'A'..).zip(FUNCTIONS).find(|(_, function)| function.1 == name).unwrap();
        write!(self.0, "{arguments}{}{}", if arguments.is_empty() { "" } else { " " }, char::from(letter)).unwrap();
    }

    /// Opens a path. `how` and `flags` are those of WASI. The result is that of the last step, so it fails if the first one does.
    fn open(&mut self, fd: usize, place: usize, how: u32, flags: u32) {
        let rights = if place < FILES { 0x1fff_ffff } else { 2 };
        add!(self, "fd_close {}", 10 + fd);
        add!(self, "put {OUT} 99");
        add!(self, "path_open {HOME} 1 {} {how} {rights} 0 {flags} {OUT}", path(place));
        add!(self, "fd_renumber {OUT}@ {}", 10 + fd);
    }

    fn status(&mut self, place: usize) {
        add!(self, "put {} 0", STATUS + 8);
        add!(self, "path_filestat_get {HOME} 1 {} {STATUS}", path(place));
    }

    /// Adds the functions of a call. The last one gives its result.
    fn act(&mut self, call: &Call) {
        match *call {
            Call::Open(fd, place, flag, mode) => {
                add!(self, "create_mode {mode}");
                let (how, flags) = match flag {
                    Flag::Plain => (1, 0),
                    Flag::Truncate => (9, 0),
                    Flag::Append => (1, 1),
                    Flag::DataSync => (1, 2),
                    Flag::Sync => (1, 16),
                };
                self.open(fd, place, how, flags);
            }
            Call::Close(fd) => add!(self, "fd_close {}", 10 + fd),
            Call::Write(fd, byte, len, letter) => {
                add!(self, "put {BUFFER} {}", 0x101 * u64::from(letter));
                add!(self, "put {VECTOR} {}", len << 32 | u64::from(BUFFER));
                if letter.is_multiple_of(3) {
                    add!(self, "fd_seek {} {} 0 {OUT}", 10 + fd, BYTES[byte]);
                    add!(self, "fd_write {} {VECTOR} 1 {OUT}", 10 + fd);
                } else {
                    add!(self, "fd_pwrite {} {VECTOR} 1 {} {OUT}", 10 + fd, BYTES[byte]);
                }
            }
            Call::Truncate(fd, len) => add!(self, "fd_filestat_set_size {} {len}", 10 + fd),
            Call::Allocate(fd) => add!(self, "fd_allocate {} 0 {RESERVED}", 10 + fd),
            Call::SetTime(fd, time) => add!(self, "fd_filestat_set_times {} 0 {time} 4", 10 + fd),
            Call::Sync(fd) => add!(self, "fd_sync {}", 10 + fd),
            Call::DataSync(fd) => add!(self, "fd_datasync {}", 10 + fd),
            Call::Map(fd, mapping, page) => {
                self.act(&Call::Unmap(mapping));
                let (start, len) = (page * PAGE, (2 - page) * PAGE);
                add!(self, "map {} {} {len} {len} {start} 1 1", 10 + fd, address(mapping, start));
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
            Call::Chmod(place, mode) => {
                self.status(place);
                add!(self, "set_mode {}@ {mode}", STATUS + 8);
            }
            Call::Rename(from, to) => add!(self, "path_rename {HOME} {} {HOME} {}", path(from), path(to)),
            Call::Remove(place) => add!(self, "path_unlink_file {HOME} {}", path(place)),
            Call::SyncFolder(place) => {
                self.open(OWN, place, 2, 0);
                self.act(&Call::Sync(OWN));
            }
            Call::Look(place) => self.status(place),
            Call::Load(..) | Call::Room | Call::Fail => {}
        }
    }

    /// Prints the values that a call reads. Those of a path are its size, its time, its rights and its bytes.
    fn report(&mut self, call: &Call) {
        match *call {
            Call::Load(mapping, byte) => add!(self, "get_byte {}", address(mapping, BYTES[byte])),
            Call::Room => add!(self, "room 1"),
            Call::Look(place) => {
                add!(self, "say {}@", STATUS + 32);
                add!(self, "say {}@", STATUS + 48);
                add!(self, "mode {}@", STATUS + 8);
                add!(self, "say {RESULT}@");
                self.open(OWN, place, 0, 0);
                add!(self, "put {VECTOR} {}", 1 << 32 | u64::from(BUFFER));
                for offset in BYTES {
                    add!(self, "put {BUFFER} 0");
                    add!(self, "fd_pread {} {VECTOR} 1 {offset} {OUT}", 10 + OWN);
                    add!(self, "say {BUFFER}@");
                }
                return self.act(&Call::Close(OWN));
            }
            _ => return,
        }
        add!(self, "say {RESULT}@");
    }
}

/// Returns the script of a boot. Each of its lines has the values of a call, its result and the date. The first boot creates the folders.
pub(super) fn of(calls: &[Call], home: &str, is_first: bool) -> String {
    let mut script = Script::default();

    // The libraries of Go and Rust begin with this call, which adds the folders of Linux.
    add!(script, "as_linux");
    for (address, byte) in (HOME_PATH..).zip(home.bytes()) {
        add!(script, "put_byte {address} {byte}");
    }
    add!(script, "path_open 3 1 {HOME_PATH} {} 2 2 0 0 {OUT}", home.len());
    add!(script, "fd_renumber {OUT}@ {HOME}");

    if is_first {
        (FILES..PATHS.len()).for_each(|folder| add!(script, "path_create_directory {HOME} {}", path(folder)));
        add!(script, "fd_sync {HOME}");
    }
    for call in calls {
        add!(script, "put {RESULT} 0");
        script.act(call);
        add!(script, "put {ERRNO} {RESULT}@");
        script.report(call);
        add!(script, "say {ERRNO}@");
        add!(script, "clock_time_get 0 0 {OUT}");
        add!(script, "say {OUT}@");
        add!(script, "end_line");
        add!(script, "sleep {}", PAUSE * 1_000_000);
    }
    add!(script, "sleep 3600000000000");
    script.0
}
