//! Fuzzes the system calls of the simulated machine. A generated WebAssembly program makes random calls with odd or
//! wrong arguments. Each may fail with an error code, but none may trap or break an invariant of the machine.

use raftbox_event::trace::Keep;
use raftbox_programs::engine::{Kind, Programs};
use raftbox_programs::{Compiler, Ending, Program, Schedule, Settings};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_test_support::{finished, seed_count};
use std::fmt::Write as _;
use std::rc::Rc;

/// The paths that the calls use.
const PATHS: [&str; 10] = ["tmp", "a", "b", "a/b", "a/", ".", "..", "/dev/zero", "/etc/hosts", "/tmp/b"];
/// The room for each path in the memory, from address 0 on.
const PATH_BYTES: usize = 16;

/// Each kind of argument, with its type and its values. A repeated value is more likely. The values of `page`,
/// `buffers`, `flock` and `out` are addresses, and `program` puts data at some of them.
const ARGUMENTS: [(&str, &str, &[i64]); 11] = [
    ("fd", "i32", &[4, 4, 4, 5, 5, 6, 7, 8, -1]),
    ("folder", "i32", &[3, 3, 3, 4, 5]),
    ("flags", "i32", &[0, 0, 1, 1, 1, 2, 3, 8, 9]),
    ("rights", "i64", &[-1, -1, -1, 2]),
    ("offset", "i64", &[0, 0, 1, 4096, 70_000, i64::MAX, -1, -2]),
    ("len", "i32", &[0, 1, 4096, 8192]),
    ("page", "i32", &[8192, 12_288, 12_289, 16_384, -1]),
    ("buffers", "i32", &[512, 512, 520, -1]),
    ("flock", "i32", &[600, 632, 664]),
    ("port", "i32", &[0, 80, 80, 81]),
    ("out", "i32", &[1024, 1024, 1024, -1]),
];

/// The calls, each with its arguments. An argument is a kind from `ARGUMENTS`, a constant `i32`, `path` for the address
/// and the length of one of the `PATHS`, or `whole` for an `i64` of 0.
const CALLS: [&str; 29] = [
    "path_open folder flags path flags rights rights flags out",
    "path_open folder 1 path 1 rights rights 0 out",
    "path_create_directory folder path",
    "path_remove_directory folder path",
    "path_unlink_file folder path",
    "path_rename folder path folder path",
    "path_link folder flags path folder path",
    "path_symlink path folder path",
    "fd_close fd",
    "fd_renumber fd fd",
    "fd_read fd buffers 1 out",
    "fd_write fd buffers 1 out",
    "fd_pread fd buffers 1 offset out",
    "fd_pwrite fd buffers 1 offset out",
    "fd_seek fd offset flags out",
    "fd_filestat_set_size fd offset",
    "fd_sync fd",
    "sock_accept fd 0 out",
    "sock_shutdown fd flags",
    "listen port",
    "dial 0 port",
    "option fd flags offset",
    "lock fd flags 0 flock",
    "map fd page len whole offset flags flags",
    "unmap page len",
    "move_mapping page len page len",
    "allow_writes page len",
    "drop_pages page len",
    "random_get page len",
];

/// Returns the types and the code of an argument.
fn argument(word: &str) -> (&str, String) {
    match ARGUMENTS.iter().find(|(name, ..)| *name == word) {
        Some((_, kind, _)) => (kind, format!("(call ${word})")),
        None if word == "path" => ("i32 i32", "(call $path)".into()),
        None if word == "whole" => ("i64", "(i64.const 0)".into()),
        None => ("i32", format!("(i32.const {word})")),
    }
}

/// Returns the body of a function that returns one of these values, at random.
fn one_of(values: &[String]) -> String {
    // Each value is taken with a chance of 1 in the number of values left, so all are equally likely.
    let choice = |(left, value)| format!("(if (i32.eqz (call $below (i32.const {left}))) (then {value} return))");
    (1..=values.len()).rev().zip(values).map(choice).collect::<String>() + "unreachable"
}

/// Returns a program that makes 1,000 random calls.
fn program() -> Program {
    let (mut text, mut calls, mut paths) = (String::new(), Vec::new(), Vec::new());
    for (number, call) in CALLS.iter().enumerate() {
        let (name, words) = call.split_once(' ').unwrap();
        let is_wasi = ["path_", "fd_", "sock_", "random_"].iter().any(|start| name.starts_with(start));
        let module = if is_wasi { "wasi_snapshot_preview1" } else { "raftbox" };
        let (kinds, code): (Vec<_>, String) = words.split(' ').map(argument).unzip();
        write!(text, r#"(import "{module}" "{name}" (func (param {}) (result i32)))"#, kinds.join(" ")).unwrap();
        calls.push(format!("(call {number} {code})"));
    }
    text += r#"(import "raftbox" "draw" (func $draw (param i64) (result i64)))"#;
    for (name, kind, values) in ARGUMENTS {
        let values = Vec::from_iter(values.iter().map(|value| format!("({kind}.const {value})")));
        write!(text, "(func ${name} (result {kind}) {})", one_of(&values)).unwrap();
    }
    for (at, path) in (0..).step_by(PATH_BYTES).zip(PATHS) {
        write!(text, r#"(data (i32.const {at}) "{path}")"#).unwrap();
        paths.push(format!("(i32.const {at}) (i32.const {})", path.len()));
    }
    let (paths, calls) = (one_of(&paths), one_of(&calls));
    let module = format!(
        r#"(module {text} (memory (export "memory") 1)
        ;; A buffer of 5,000 bytes in the mapped pages, and an empty one.
        (data (i32.const 512) "\00\20\00\00\88\13\00\00")
        ;; A shared lock of all bytes, an exclusive one from byte 3 on, and the end of a lock from byte 7 on.
        (data (i32.const 632) "\01\00\00\00\00\00\00\00\03") (data (i32.const 664) "\02\00\00\00\00\00\00\00\07")
        (func $below (param i32) (result i32) (i32.rem_u (i32.wrap_i64 (call $draw (i64.const 0))) (local.get 0)))
        (func $path (result i32 i32) {paths})
        (func $call (result i32) {calls})
        (func (export "_start") (local $count i32)
            (loop $again
                (drop (call $call))
                (br_if $again (i32.ne (local.tee $count (i32.add (local.get $count) (i32.const 1))) (i32.const 1000))))))"#
    );
    Program::with_compiler(&wat::parse_str(module).unwrap(), None, Compiler::Baseline).unwrap()
}

const CLUSTER: &str = r#"
nodes = 1
for = "3s"
program.wasm = "program"
step = [{ at = "20ms", node = "S1", do = "crash" }, { at = "1s", node = "S1", do = "restart" }]
"#;

#[test]
fn random_calls_only_fail_with_error_codes() {
    let kind = Kind { program: program(), settings: Settings::new("program".into()) };
    let scenario = Scenario::read("cluster.toml", CLUSTER, None).unwrap();
    for seed in 0..seed_count(40) {
        assert_eq!(kind.program.run(&kind.settings, seed, Schedule::USUAL).unwrap().ending, Ending::Exit(0));
        let header = Header::new(Plan { scenario: scenario.clone(), seed, interventions: Vec::new() }, String::new());
        let simulation = finished(Rc::new(Programs::new(vec![kind.clone()])), &header, Keep::Nothing);
        assert_eq!(simulation.record().trap(), None, "seed {seed}");
    }
}
