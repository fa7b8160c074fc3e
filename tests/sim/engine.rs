//! Tests that the simulator (the host) survives and reports Raft nodes (guests) that misbehave.
//!
//! The guests are variants of one module in WebAssembly text, which does nothing but wake once after each boot.
//! `edited` replaces its placeholders: `IMPORT` with imports, `MORE` with definitions, and `BOOT` and `WAKE` with the
//! code of those exports. `guest(import, wake, buffer, more)` is a short form. Address 64 of the module has the text "a
//! reason".
//!
//! A *turn* is one call into a guest. `metered` gives each turn a *budget* of loops, calls and stack.

use raftbox_check::Verdict;
use raftbox_event::trace::Keep;
use raftbox_event::{Cause, Effect, Event};
use raftbox_gate as gate;
use raftbox_guest_bytes::BYTES;
use raftbox_sim::engine::wasmtime::{Compiled, Options, Wasmtime};
use raftbox_sim::engine::{Call, Ended, Engine as _, Node as _};
use raftbox_sim::simulation::{Record, Simulation};
use raftbox_sim::world::injector::Injector;
use raftbox_sim::world::turn::{NodeContext, Turn};
use raftbox_test_support::hostile::{
    BOOT, HALT, HALTS, IMPORT, MISBEHAVING, MORE, UNABLE_TO_START, WAKE, alone, edited, guest,
};
use raftbox_test_support::verdicts;
use std::rc::Rc;
use std::time::Duration;

/// Runs a guest with a budget, as the only node, for one simulated second.
fn run(bytes: &[u8], options: &Options) -> Result<Record, String> {
    run_admitted(bytes, gate::admit(bytes, None).map_err(|refusal| refusal.to_string())?.metered(), options)
}

fn run_admitted(bytes: &[u8], admitted: gate::Admitted, options: &Options) -> Result<Record, String> {
    let compiled = Compiled::new(vec![admitted], options).map_err(|abort| abort.to_string())?;
    let engine = Wasmtime::new(&compiled).map_err(|abort| abort.to_string())?;
    let mut simulation =
        Simulation::start(Rc::new(engine), &alone(bytes), Keep::All).map_err(|abort| abort.to_string())?;
    simulation.run().map_err(|abort| abort.to_string())?;
    Ok(simulation.record().clone())
}

/// Runs a guest that must trap, and returns the first line of the log, which has the reason.
fn trap(bytes: &[u8]) -> String {
    let record = run(bytes, &Options::default()).unwrap();
    let traps = record.trace.iter().filter(|(_, event)| matches!(event, Event::Effect(Effect::Trapped { node: 1 })));
    assert!(traps.count() >= 1);
    let verdicts = verdicts(&record.checkers);
    let (_, verdict) = verdicts.iter().find(|(property, _)| *property == "guest-trap").unwrap();
    assert!(verdict.is_violated(), "{verdict:?}");
    record.log[0].1.line.clone()
}

#[test]
fn a_guest_that_does_nothing_is_run_and_nothing_is_said_to_hold() {
    let record = run(&guest("", "", "", ""), &Options::default()).unwrap();
    let verdicts = verdicts(&record.checkers);
    let passes: Vec<_> =
        verdicts.iter().filter(|(_, verdict)| *verdict == Verdict::Pass).map(|(name, _)| name).collect();
    assert_eq!(passes, [&"guest-trap"], "a missing note is no pass");
}

#[test]
fn a_trap_has_the_names_of_the_guests_functions() {
    let places = |edits: &[(&str, &str)]| {
        let record = run(&edited(edits), &Options::default()).unwrap();
        record.log.iter().map(|(_, line)| line.line.clone()).collect::<Vec<_>>()[..2].to_vec()
    };
    let wake = r#"(func (export "wake") (; wake ;)"#;
    let more = "(func $_RNvMCs5cOc02OMXlo_4raftNtB2_4Node5apply (; apply ;))
        (func $turn (call $_RNvMCs5cOc02OMXlo_4raftNtB2_4Node5apply))";
    let named = [(MORE, more), (wake, r#"(func $wake (export "wake") (call $turn)"#)];
    let unreachable = "wasm trap: wasm `unreachable` instruction executed";
    let edits = |apply| [&named[..], &[("(; apply ;)", apply)]].concat();
    let place = "in raft::Node::apply, called by turn, wake";
    assert_eq!(places(&edits("unreachable")), [unreachable, place]);
    assert_eq!(places(&edits("(loop br 0)")), ["it did more than 200 million loops and calls in one turn", place]);
    // This module is rewritten, and its functions get other numbers.
    let import = r#"(import "wasi_snapshot_preview1" "sched_yield" (func $yield (result i32)))"#;
    let rewritten = [&edits("(drop (call $yield)) unreachable")[..], &[(IMPORT, import)]].concat();
    assert_eq!(places(&rewritten), [unreachable, place]);
    assert_eq!(places(&[(WAKE, "unreachable")]), [unreachable, unreachable], "no function has a name");
}

#[test]
fn a_panic_of_a_guest_has_its_message_file_and_line() {
    let engine = Wasmtime::new(&Compiled::new(vec![gate::admit(BYTES, None).unwrap()], &Options::default()).unwrap());
    let mut turn = Turn::new(Injector::default());
    turn.begin(Box::new(NodeContext::new(1, 1)), 0);
    let (turn, ended) = engine.unwrap().node(0).unwrap().call(Box::new(turn), Call::Boot(b"no argument"));
    assert!(matches!(ended, Ok(Ended::Trapped(_))), "{ended:?}");
    let [line] = turn.log.as_slice() else { panic!("{:?}", turn.log) };
    let (place, message) = line.line.split_once(":\n").unwrap();
    assert!(place.starts_with("panicked at ") && place.contains("src/wasm.rs:"), "{place}");
    assert_eq!((line.level, message), (1, "the host encodes what Boot decodes"));
}

#[test]
fn a_log_keeps_the_first_lines_and_those_before_a_failure_within_a_limit() {
    let import = r#"(import "raftbox" "log" (func $log (param i32 i32 i32)))"#;
    // The guest logs 5,000 lines whose length is their number, then "a reason" 30,000 times, and then traps. The log
    // keeps the first 10,000 lines and at least 1,000 before the trap, and cuts each line at 1,000 bytes.
    let wake = "(local $n i32) (loop $next
        (call $log (i32.const 3) (i32.const 1024) (local.tee $n (i32.add (local.get $n) (i32.const 1))))
        (br_if $next (i32.lt_u (local.get $n) (i32.const 5000))))
        (local.set $n (i32.const 0))
        (loop $again (call $log (i32.const 4) (i32.const 64) (i32.const 8))
            (br_if $again (i32.lt_u (local.tee $n (i32.add (local.get $n) (i32.const 1))) (i32.const 30000))))
        unreachable";
    let record = run(&edited(&[(IMPORT, import), (WAKE, wake)]), &Options::default()).unwrap();
    let lines: Vec<&str> = record.log.iter().map(|(_, line)| line.line.as_str()).collect();
    assert_eq!([lines[0].len(), lines[999].len(), lines[4_999].len()], [1, 1000, 1000 + '…'.len_utf8()]);
    assert!((11_000..=12_000).contains(&lines.len()), "{}", lines.len());
    let trap = lines.iter().position(|line| line.starts_with("wasm trap: ")).expect("the reason is kept");
    assert!(trap >= 11_000 && lines[trap - 1_000..trap].iter().all(|line| *line == "a reason"));
}

#[test]
fn each_misbehaving_guest_ends_in_a_verdict() {
    for (name, edits, reason) in MISBEHAVING {
        assert_eq!(trap(&edited(edits)), *reason, "guests that {name}");
    }
}

#[test]
fn guests_that_misbehave_before_their_first_turn_do_not_start() {
    for (name, edits, reason) in UNABLE_TO_START {
        let aborted = run(&edited(edits), &Options::default()).map(drop).unwrap_err();
        assert!(aborted.contains(reason), "guests that {name}: {aborted}");
    }
}

#[test]
fn recursion_ends_before_the_native_stack_whatever_the_size_of_a_frame() {
    for values in [1, 20, 300, 4000] {
        let all = |write: &dyn Fn(usize) -> String| (0..values).map(write).collect::<String>();
        let load = |n: usize| format!("(i64.load (i32.add (local.get 0) (i32.const {})))", n * 8);
        let call = "(drop (call $f (i32.add (local.get 0) (i32.const 8))))";
        // Each value is needed again after the call: as a local, as an operand, or as one of several groups.
        let locals = all(&|n| format!("(local.set $x{n} {})", load(n)));
        let sum = all(&|n| format!("(local.set $x0 (i64.mul (local.get $x0) (local.get $x{n})))"));
        let names = all(&|n| format!("(local $x{n} i64)"));
        let operands = format!("{} {call} {}", all(&load), "i64.mul ".repeat(values - 1));
        let groups = format!("{locals} {call} {sum}").repeat(3);
        for body in [format!("{locals} {call} {sum} local.get $x0"), operands, format!("{groups} local.get $x0")] {
            let more = format!("(func $f (param i32) (result i64) {names} {body})");
            let bytes = edited(&[(MORE, &more), (WAKE, "(drop (call $f (i32.const 0)))")]);
            assert_eq!(trap(&bytes), "it recursed too deeply", "{values} values");
        }
    }
}

#[test]
fn a_node_that_wakes_without_a_pause_is_stopped_for_good() {
    let bytes = edited(&[(WAKE, "i64.const 0 call $wake_at")]);
    assert_eq!(trap(&bytes), "S1 causes more than 1 million events per simulated second");
}

#[test]
fn a_text_that_never_ends_is_none_and_the_node_goes_on() {
    let more = r#"(func (export "describe") (param i32) (result i64) (loop br 0) unreachable)
        (func (export "inspect") (result i64) (loop br 0) unreachable)"#;
    let admitted = gate::admit(&guest("", "", "", more), None).unwrap().metered();
    let engine: Wasmtime<Turn> = Wasmtime::new(&Compiled::new(vec![admitted], &Options::default()).unwrap()).unwrap();
    let mut node = engine.node(0).unwrap();
    let before = node.fingerprint();
    assert_eq!(node.inspect(), None);
    assert_eq!(node.fingerprint(), before);
    assert_eq!(node.describe(b"anything"), None);
}

/// The WASI imports for the next test.
const PROGRAM: &str = r#"
    (import "wasi_snapshot_preview1" "fd_write" (func $write (param i32 i32 i32 i32) (result i32)))
    (import "wasi_snapshot_preview1" "clock_time_get" (func $time (param i32 i64 i32) (result i32)))
    (import "wasi_snapshot_preview1" "random_get" (func $random (param i32 i32) (result i32)))
    (import "wasi_snapshot_preview1" "environ_sizes_get" (func $environment (param i32 i32) (result i32)))
    (import "wasi_snapshot_preview1" "path_open"
        (func $open (param i32 i32 i32 i32 i32 i64 i64 i32 i32) (result i32)))
    (import "wasi_snapshot_preview1" "proc_exit" (func $exit (param i32)))"#;

/// The guest prints two lines, and traps unless the clock shows 2000-01-01, `random_get` fills exactly 11 bytes, the
/// environment is empty, and `path_open` fails. Then it prints to standard error, and exits with code 3.
#[test]
fn a_program_of_wasi_runs_as_a_guest() {
    let wake = r#"
        ;; "one\ntw", and then "o\n"
        (i32.store (i32.const 256) (i32.const 512)) (i32.store (i32.const 260) (i32.const 6))
        (i32.store (i32.const 264) (i32.const 518)) (i32.store (i32.const 268) (i32.const 2))
        (drop (call $write (i32.const 1) (i32.const 256) (i32.const 2) (i32.const 300)))
        (if (i32.ne (i32.load (i32.const 300)) (i32.const 8)) (then unreachable))
        ;; The time is 2000-01-01.
        (drop (call $time (i32.const 0) (i64.const 1) (i32.const 304)))
        (if (i64.ne (i64.div_u (i64.load (i32.const 304)) (i64.const 10000000000)) (i64.const 94668480))
            (then unreachable))
        (drop (call $random (i32.const 320) (i32.const 11)))
        (if (i64.eqz (i64.load (i32.const 320))) (then unreachable))
        (if (i32.eqz (i32.load (i32.const 327))) (then unreachable))
        (if (i32.load8_u (i32.const 331)) (then unreachable))
        (drop (call $environment (i32.const 336) (i32.const 340)))
        (if (i64.ne (i64.load (i32.const 336)) (i64.const 0)) (then unreachable))
        (if (i32.eqz (call $open (i32.const 3) (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0) (i64.const 0)
            (i64.const 0) (i32.const 0) (i32.const 0))) (then unreachable))
        (drop (call $write (i32.const 2) (i32.const 264) (i32.const 1) (i32.const 300)))
        (call $exit (i32.const 3))"#;
    let text = r#"(data (i32.const 512) "one\0atwo\0a")"#;
    let record = run(&edited(&[(IMPORT, PROGRAM), (WAKE, wake), (MORE, text)]), &Options::default()).unwrap();
    let lines: Vec<_> = record.log.iter().map(|(_, line)| (line.level, line.line.as_str())).collect();
    // Standard output has log level 3, and standard error level 1. The lines repeat, because the node restarts at the
    // end of the run.
    assert_eq!(lines, [(3, "one"), (3, "two"), (1, "o")].repeat(2));
    let halts = record.trace.iter().filter(|(_, event)| matches!(event, Event::Effect(Effect::Halted { code: 3, .. })));
    assert_eq!(halts.count(), 2);
}

#[test]
fn a_halt_is_no_trap_and_tells_its_reason() {
    let record = run(&edited(HALTS), &Options::default()).unwrap();
    let halted = record.trace.iter().find_map(|(_, event)| match event {
        Event::Effect(Effect::Halted { node, code, reason }) => Some((node, code, reason.to_vec())),
        _ => None,
    });
    assert_eq!(halted, Some((1, 7, b"a reason".to_vec())));
}

#[test]
fn without_a_budget_a_turn_that_never_ends_aborts_the_run() {
    let options = Options { watchdog: Some(Duration::from_millis(200)), ..Options::default() };
    let bytes = guest("", "(loop br 0)", "", "");
    let aborted = run_admitted(&bytes, gate::admit(&bytes, None).unwrap(), &options).map(drop);
    assert_eq!(aborted, Err("the run was aborted: a turn of a guest did not end in time".into()));
}

#[test]
fn without_a_budget_recursion_without_end_aborts_the_run() {
    let more = "(func $down (param i32) (result i32) local.get 0 i32.const 1 i32.add call $down i32.const 1 i32.add)";
    let bytes = guest("", "i32.const 0 call $down drop", "", more);
    let aborted = run_admitted(&bytes, gate::admit(&bytes, None).unwrap(), &Options::default()).map(drop);
    let expected = "the run was aborted: a guest's recursion overflowed the native stack, whose size is the machine's";
    assert_eq!(aborted, Err(expected.into()));
}

#[test]
fn what_a_guest_left_in_its_memory_is_gone_after_a_crash() {
    // It counts its boots in memory, and halts if it ever finds that it has booted before.
    let global = r#"(global $boots (export "boots") (mut i32) (i32.const 0))"#;
    let boot = "(if (i32.or (i32.load (i32.const 65536)) (global.get $boots))
            (then (call $halt (i32.const 1) (i32.const 0) (i32.const 0))))
        (i32.store (i32.const 65536) (i32.const 1))
        (global.set $boots (i32.const 1))
        (call $wake_at (i64.const 400000))";
    let edits = [(IMPORT, HALT), (MORE, global), (BOOT, boot), (WAKE, "unreachable")];
    let record = run(&edited(&edits), &Options::default()).unwrap();
    let count = |wanted: fn(&Event<'_>) -> bool| record.trace.iter().filter(|(_, event)| wanted(event)).count();
    assert_eq!(count(|event| matches!(event, Event::Effect(Effect::Trapped { .. }))), 2, "in each boot");
    assert_eq!(count(|event| matches!(event, Event::Cause(Cause::Boot { .. }))), 2, "once more at the end");
    assert_eq!(count(|event| matches!(event, Event::Effect(Effect::Halted { .. }))), 0);
}
