//! Tests that a limit of the simulated machine is neither a failure of the program nor a pass.
//!
//! The exit code is 0 for a pass, 1 for a failure, and 3 for no result.

use raftbox_check::Ruling;
use raftbox_event::trace::Keep;
use raftbox_programs::compat::Version;
use raftbox_programs::engine::{Kind, Programs};
use raftbox_programs::{Program, Settings};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_test_support::finished;
use raftbox_test_support::folder::Folder;
use raftbox_test_support::wasi::{module, module_with, with_file};
use std::rc::Rc;

const WAIT: &str = "(call $sleep (i64.const 3600000000000))";
const ONE_SERVER: &str = "nodes = 1\nfor = '2s'\nprogram.wasm = 'server'\n";

/// Returns code that runs `body` this many times. The module needs the global `$count`.
fn repeat(count: u32, body: &str) -> String {
    format!(
        "(loop $again {body}
            (global.set $count (i32.add (global.get $count) (i32.const 1)))
            (br_if $again (i32.lt_u (global.get $count) (i32.const {count}))))"
    )
}

/// A server that prints this many thousand empty lines after one second, without a pause.
fn printer(thousands: u32) -> Vec<u8> {
    let prints = repeat(thousands, "(call $print (i32.const 4096) (i32.const 1000))");
    module(&format!(
        r#"(global $count (mut i32) (i32.const 0))
        (func (export "_start")
            (memory.fill (i32.const 4096) (i32.const 10) (i32.const 1000))
            (call $sleep (i64.const 1000000000)) {prints} {WAIT})"#
    ))
}

/// A server that writes 64 KiB for 256 times, 16 MiB in all. It runs `between` after each write, and exits at an error.
fn writer(between: &str) -> Vec<u8> {
    let imports = r#"
        (import "wasi_snapshot_preview1" "fd_seek" (func $seek (param i32 i64 i32 i32) (result i32)))
        (import "wasi_snapshot_preview1" "fd_filestat_set_size" (func $resize (param i32 i64) (result i32)))"#;
    let write = format!(
        "(i32.store (i32.const 0) (i32.const 0)) (i32.store (i32.const 4) (i32.const 65536))
        (if (call $write (local.get $fd) (i32.const 0) (i32.const 1) (i32.const 8)) (then (call $exit (i32.const 9))))
        {between}"
    );
    let create = 1;
    let start = with_file("data", create, &format!("{} {WAIT}", repeat(256, &write)));
    module_with(imports, &format!("(global $count (mut i32) (i32.const 0)) {start}"))
}

fn run(server: &[u8], toml: &str) -> (String, u8) {
    let folder = Folder::new();
    folder.write("server", server);
    folder.write("quits", module(r#"(func (export "_start") (call $exit (i32.const 7)))"#));
    folder.write("c.toml", toml);
    folder.command("cluster @c.toml --quiet")
}

#[test]
fn a_server_may_have_more_effects_in_a_turn_than_a_guest_except_in_an_older_run() {
    for (version, is_trapped) in [(Version::CURRENT, false), (Version::V0_1_7, true)] {
        let program = Program::new(&printer(70), None).unwrap();
        let settings = Settings { version, ..Settings::new("server".into()) };
        let scenario = Scenario::read("c.toml", ONE_SERVER, None).unwrap();
        let header = Header::by(Plan { scenario, seed: 0, interventions: Vec::new() }, vec![String::new()]);
        let run = finished(Rc::new(Programs::new(vec![Kind { program, settings }])), &header, Keep::Nothing);
        assert_eq!(run.record().trap().is_some(), is_trapped);
        assert_eq!(run.record().rulings().iter().any(Ruling::is_violated), is_trapped);
    }
}

#[test]
fn too_many_events_give_no_result() {
    let (said, code) = run(&printer(1_001), ONE_SERVER);
    assert!(code == 3 && said.contains("S1 needs more than 1 million events"), "{said}");
}

#[test]
fn a_disk_beyond_its_memory_gives_no_result_and_no_error_to_the_server() {
    let sync = "(drop (call $sync (local.get $fd)))";
    for between in ["", sync] {
        let (said, code) = run(&writer(between), &format!("{ONE_SERVER}disk.memory = '8MiB'"));
        assert!(code == 3 && said.contains("S1 needs more data on its disk than `disk.memory`"), "{said}");
        assert!(!said.contains("exit code 9") && !said.contains("trap"), "{said}");

        let (said, code) = run(&writer(between), ONE_SERVER);
        assert_eq!(code, 0, "{said}");
    }

    // Neither overwritten data nor the holes of a sparse file count.
    let rewind = "(drop (call $seek (local.get $fd) (i64.const 0x20000000) (i32.const 0) (i32.const 16)))";
    let reserve = "(drop (call $resize (local.get $fd) (i64.const 0x40000000)))";
    let (said, code) =
        run(&writer(&format!("{sync} {reserve} {rewind}")), &format!("{ONE_SERVER}disk.memory = '8MiB'"));
    assert_eq!(code, 0, "{said}");
}

#[test]
fn a_failure_before_a_limit_counts_and_an_expectation_after_it_does_not() {
    let late_writer = writer("(call $sleep (i64.const 1000000))");
    let quits = "nodes = 2\nfor = '2s'\ndisk.memory = '8MiB'\n\
                 program = { wasm = 'server', other = [{ wasm = 'quits', nodes = ['S2'] }] }";
    let (said, code) = run(&late_writer, quits);
    assert!(code == 1 && said.contains("S2 ends with exit code 7"), "{said}");

    let expects = format!("{ONE_SERVER}disk.memory = '8MiB'\nexpect.facts = ['S1 has printed done']");
    let (said, code) = run(&late_writer, &expects);
    assert!(code == 3 && said.contains("`disk.memory`"), "{said}");
}

#[test]
fn a_test_that_exhausts_the_stack_or_the_output_has_no_result() {
    let recurses = r#"(func $down (export "_start") (call $down) (call $down))"#;
    let prints = r#"(func (export "_start") (loop $again (call $print (i32.const 0) (i32.const 65536)) (br $again)))"#;
    for (body, limit) in [(recurses, "a deeper call stack"), (prints, "more than 64 MiB of output")] {
        let folder = Folder::new();
        folder.write("test.wasm", module(body));
        let (said, code) = folder.command("test @test.wasm --seeds 0..1 --jobs 1");
        assert!(code == 3 && said.contains(limit), "{}", &said[..said.floor_char_boundary(2_000)]);
    }
}

/// Returns a program that makes a call that the machine lacks from the function `caller`, and then runs `rest`.
fn with_missing_call(caller: &str, rest: &str) -> Vec<u8> {
    let call = "(call $recv (i32.const 1) (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0))";
    module(&format!(r#"(func ${caller} (drop {call})) (func (export "_start") (call ${caller}) {rest})"#))
}

#[test]
fn a_server_that_fails_just_after_a_missing_call_has_no_result() {
    let exit = "(call $exit (i32.const 7))";
    let (said, code) = run(&with_missing_call("main.main", exit), ONE_SERVER);
    assert!(code == 3 && said.contains("S1 calls sock_recv, which raftbox does not support. After that,"), "{said}");

    let exits_later = format!("(call $sleep (i64.const 1000000000)) {exit}");
    let (said, code) = run(&with_missing_call("main.main", &exits_later), ONE_SERVER);
    assert!(code == 1 && said.contains("exit code 7"), "{said}");
}

#[test]
fn a_test_that_fails_after_its_own_missing_call_has_no_result() {
    let exit = "(call $exit (i32.const 7))";
    for (caller, rest, expected_code) in [("main.TestIt", exit, 3), ("main.init", exit, 1), ("main.TestIt", "", 0)] {
        let folder = Folder::new();
        folder.write("test.wasm", with_missing_call(caller, rest));
        let (said, code) = folder.command("test @test.wasm --seeds 0..1 --jobs 1");
        assert_eq!(code, expected_code, "{caller}: {said}");
        assert_eq!(said.contains("needs a system call that the simulated machine lacks"), code == 3, "{said}");
    }
}
