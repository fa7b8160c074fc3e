//! Tests the simulated machine on which `raftbox test` runs a single program. The programs are small WASI commands in
//! WebAssembly text.
//!
//! `$print(address, length)` and `$sleep(nanoseconds)` are helpers. `$clock`, `$random`, `$open`, `$read`, `$write`,
//! `$sync` and `$exit` are WASI's calls. `$reorder(n)` is the call with which Go's scheduler lets the seed choose a
//! position in its run queue, from 0 to `n`. `with_file(path, oflags, code)` opens a file as `$fd` and runs the code;
//! the flag 1 creates the file. If the open fails, the program exits with the errno.
//!
//! In a command line and its output, `@` stands for the test's temporary folder. The exit code is 0 for a pass, 1 for a
//! failure, 2 for wrong input, and 3 if there is no result.

use raftbox_programs::{Compiler, Ending, Order, Outcome, Program, Schedule, Settings};
use raftbox_test_support::folder::Folder;

use raftbox_test_support::wasi::{HEAD, module, module_with, with_file};

fn program(body: &str) -> Program {
    compiled(body, Compiler::Optimizing)
}

fn compiled(body: &str, compiler: Compiler) -> Program {
    Program::with_compiler(&module(body), None, compiler).unwrap()
}

fn settings() -> Settings {
    Settings { hashes: true, work: 10_000_000, timeout: 2 * HOUR, ..Settings::new("program".into()) }
}

/// Runs a program with both compilers, which must give the same run.
fn run(body: &str, seed: u64) -> Outcome {
    let run = |compiler| compiled(body, compiler).run(&settings(), seed, Schedule::for_test(seed)).unwrap();
    let outcome = run(Compiler::Optimizing);
    assert_eq!(outcome, run(Compiler::Baseline));
    outcome
}

/// Returns the numbers of 64 bits in an output.
fn numbers(outcome: &Outcome) -> Vec<u64> {
    outcome.output.chunks_exact(8).map(|bytes| u64::from_le_bytes(bytes.try_into().unwrap())).collect()
}

const HOUR: u64 = 3_600_000_000_000;

#[test]
fn time_is_virtual_and_jumps_when_the_program_sleeps() {
    let body = r#"(func (export "_start")
        (drop (call $clock (i32.const 0) (i64.const 0) (i32.const 16)))
        (call $sleep (i64.const 3600000000000))
        (drop (call $clock (i32.const 1) (i64.const 0) (i32.const 24)))
        (call $print (i32.const 16) (i32.const 16)))"#;
    let program = program(body);
    let slept = |seed, schedule| {
        let numbers = numbers(&program.run(&settings(), seed, schedule).unwrap());
        numbers[1] - numbers[0]
    };
    let late = Schedule { oversleep: 1_000_000, ..Schedule::USUAL };
    for seed in 0..20 {
        assert!((HOUR..HOUR + 2_000).contains(&slept(seed, Schedule::USUAL)));
        assert!((HOUR..HOUR + 1_002_000).contains(&slept(seed, late)));
    }
    assert!((0..20).any(|seed| slept(seed, late) > HOUR + 100_000), "some sleeps last longer");
}

#[test]
fn a_seed_determines_a_run() {
    let body = r#"(func (export "_start")
        (drop (call $random (i32.const 16) (i32.const 32)))
        (i64.store (i32.const 48) (i64.extend_i32_u (call $reorder (i32.const 9))))
        (drop (call $clock (i32.const 0) (i64.const 0) (i32.const 56)))
        (call $print (i32.const 16) (i32.const 48)))"#;
    let all: Vec<Outcome> = (0..10).map(|seed| run(body, seed)).collect();
    for (seed, outcome) in (0..).zip(&all) {
        assert_eq!(*outcome, run(body, seed));
        assert!(numbers(outcome)[4] <= 9);
        assert!(all.iter().filter(|other| other.output == outcome.output).count() == 1, "seed {seed}");
    }
}

#[test]
fn goroutines_keep_their_order_unless_the_schedule_shuffles_them() {
    let body = r#"(func (export "_start") (local $i i32)
        (loop $again
            (i64.store (i32.const 16) (i64.extend_i32_u (call $reorder (i32.const 3))))
            (call $print (i32.const 16) (i32.const 8))
            (local.set $i (i32.add (local.get $i) (i32.const 1)))
            (br_if $again (i32.lt_u (local.get $i) (i32.const 100)))))"#;
    let program = program(body);
    let of = |order| numbers(&program.run(&settings(), 1, Schedule { order, ..Schedule::USUAL }).unwrap());
    assert_eq!(of(Order::Queue), [0; 100]);
    let shuffled = of(Order::Shuffled);
    assert!((0..4).all(|place| shuffled.contains(&place)) && shuffled.iter().all(|place| *place < 4));
}

/// Writes `new` over the first bytes of the file.
const WRITE: &str = r#"
    (i32.store (i32.const 0) (i32.const 200))
    (i32.store (i32.const 4) (i32.const 3))
    (drop (call $write (local.get $fd) (i32.const 0) (i32.const 1) (i32.const 8)))
    (if (call $sync (local.get $fd)) (then (unreachable)))"#;
/// Prints the first bytes of the file.
const READ: &str = r#"
    (i32.store (i32.const 0) (i32.const 300))
    (i32.store (i32.const 4) (i32.const 50))
    (drop (call $read (local.get $fd) (i32.const 0) (i32.const 1) (i32.const 8)))
    (call $print (i32.const 300) (i32.load (i32.const 8)))"#;

#[test]
fn files_are_read_from_the_machine_and_written_in_memory() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("a.txt");
    std::fs::write(&file, "old text").unwrap();
    let settings = Settings { mounts: vec![("/data".into(), folder.path().to_owned())], ..settings() };
    let run = |body: &str| program(body).run(&settings, 0, Schedule::USUAL).unwrap();
    // Opens the file again, to read it from its start. Its path is at address 100, and has 10 bytes.
    let again = "(drop (call $open (i32.const 3) (i32.const 1) (i32.const 100) (i32.const 10) (i32.const 0)
        (i64.const 2) (i64.const 0) (i32.const 0) (i32.const 16)))
        (local.set $fd (i32.load (i32.const 16)))";
    assert_eq!(run(&with_file("data/a.txt", 0, READ)).output, b"old text");
    assert_eq!(run(&with_file("data/a.txt", 0, &[WRITE, again, READ].concat())).output, b"new text");
    assert_eq!(std::fs::read(&file).unwrap(), b"old text", "the machine's file is as it was");
    assert_eq!(
        run(&with_file("tmp/n.txt", 1, &[WRITE, again, READ].concat()).replace("const 10)", "const 9)")).output,
        b"new"
    );
    // 44 is `ENOENT` in WASI.
    assert_eq!(run(&with_file("tmp/n.txt", 0, READ)).ending, Ending::Exit(44), "each run begins anew");
    assert_eq!(run(&with_file("etc/hosts", 0, READ)).output, b"127.0.0.1 localhost\n");
}

#[test]
fn deadlocks_and_endless_loops_end_the_run() {
    let deadlock = run(r#"(func (export "_start") (call $sleep (i64.const -1)))"#, 0);
    assert_eq!((&deadlock.ending, deadlock.time.as_nanos()), (&Ending::Deadlock, 0));
    assert_eq!(deadlock.output, b"raftbox: deadlock: the program waits for ever\n");
    let endless = run(r#"(func $spin (loop $l (br $l))) (func (export "_start") (call $spin))"#, 0);
    assert!(matches!(&endless.ending, Ending::Endless(stack) if stack.contains("spin")), "{endless:?}");
    let looks = r#"(func (export "_start")
        (loop $l (br_if $l (i32.eqz (call $clock (i32.const 0) (i64.const 0) (i32.const 16))))) (call $exit (i32.const 7)))"#;
    let looks = run(looks, 0);
    assert_eq!(looks.ending, Ending::Exit(7), "the clock fails, so that the program can print its stacks");
    assert!(String::from_utf8_lossy(&looks.output).starts_with("raftbox: endless loop"));
}

#[test]
fn both_compilers_give_a_loop_the_same_pauses() {
    // Each round stays below the most that one can cost, so its instructions decide the result.
    let text = format!(
        r#"(module (import "raftbox" "loop_round" (func $round (param i64 i32) (result i64))) {HEAD}
        (func (export "_start") (local $rounds i64)
            (loop $again
                (memory.copy (i32.const 100) (i32.const 0) (i32.const 1000))
                (memory.fill (i32.const 100) (i32.const 0) (i32.const 1000))
                (local.set $rounds (i64.add (local.get $rounds) (i64.const 1)))
                (br_if $again (i64.ne (i64.rem_u (local.get $rounds) (i64.const 1000)) (i64.const 0)))
                (br_if $again (i64.eqz (call $round (i64.const 0) (i32.const 0)))))
            (i64.store (i32.const 16) (local.get $rounds))
            (call $print (i32.const 16) (i32.const 8))))"#
    );
    let [optimized, baseline] = [Compiler::Optimizing, Compiler::Baseline].map(|compiler| {
        let program = Program::with_compiler(&wat::parse_str(&text).unwrap(), None, compiler).unwrap();
        // The head start is the work that a busy loop may do before it is paused. The usual one would take this loop
        // minutes.
        let schedule = Schedule { head_start: 40_000_000, ..Schedule::USUAL };
        numbers(&program.run(&Settings::new("program".into()), 0, schedule).unwrap())
    });
    assert!(optimized == baseline && baseline[0] > 1_000_000, "{optimized:?} {baseline:?}");
}

#[test]
fn a_program_that_waits_between_long_works_is_no_endless_loop() {
    let body = r#"(func $work (local $i i32)
            (loop $l (local.set $i (i32.add (local.get $i) (i32.const 1)))
                (br_if $l (i32.lt_u (local.get $i) (i32.const 500000)))))
        (func (export "_start") (local $i i32)
            (loop $l (call $work) (call $sleep (i64.const 1000))
                (local.set $i (i32.add (local.get $i) (i32.const 1)))
                (br_if $l (i32.lt_u (local.get $i) (i32.const 20)))))"#;
    assert_eq!(run(body, 0).ending, Ending::Exit(0));
}

#[test]
fn unsupported_calls_fail_and_are_named() {
    let call = "(call $recv (i32.const 1) (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0))";
    let outcome = run(
        &format!(
            r#"(func $main.TestIt (drop {call}) (call $exit {call}))
        (func (export "_start") (call $main.TestIt))"#
        ),
        0,
    );
    let said = "raftbox: the program calls sock_recv in TestIt, which raftbox does not support; the call fails\n";
    // 52 is `ENOSYS` in WASI.
    assert_eq!((outcome.ending, String::from_utf8_lossy(&outcome.output).as_ref()), (Ending::Exit(52), said));
}

#[test]
fn a_module_that_is_no_command_is_refused() {
    let module = wat::parse_str("(module)").unwrap();
    let failure = Program::new(&module, None).err().unwrap();
    assert!(failure.to_string().contains("not a WASI command"), "{failure}");
}

#[test]
fn a_go_test_program_without_tests_is_reported_as_such() {
    let body = r#"(data (i32.const 100) "testing: warning: no tests to run\nPASS\n")
        (func (export "_start") (call $print (i32.const 100) (i32.const 39)))"#;
    let folder = Folder::new();
    folder.write("a.wasm", module(body));
    for seeds in ["0", "0..3"] {
        let (text, code) = folder.command(&format!("test @a.wasm --seeds {seeds}"));
        assert!(code == 3 && text.contains("[no tests to run]\n") && !text.contains("ok "), "{text}");
    }
}

#[test]
fn the_command_runs_seeds_and_prints_how_to_repeat_a_failure() {
    // It fails if its first random byte is odd.
    let body = r#"(func (export "_start")
        (drop (call $random (i32.const 16) (i32.const 1)))
        (call $exit (i32.and (i32.load8_u (i32.const 16)) (i32.const 1))))"#;
    let (folder, search) = (Folder::new(), "test @a.wasm --seeds 0..20 --twice --ledger @a.jsonl");
    folder.write("a.wasm", module(body));
    let (text, code) = folder.command(search);
    assert_eq!(code, 1, "{text}");
    let repeat = text.lines().find_map(|line| line.strip_prefix("  raftbox ")).unwrap().to_owned();
    let (single, code) = folder.command(&repeat);
    assert!(code == 1 && single.starts_with("exit status 1\nFAIL\t") && single.contains(&repeat), "{single}");
    assert!(text.contains("They fail in the same way"), "{text}");
    let failed = text.split(" of 20 seeds failed").next().and_then(|rest| rest.rsplit('\t').next());
    let failed: usize = failed.unwrap().parse().unwrap();
    assert!((1..20).contains(&failed), "{text}");
    let (again, _) = folder.command(search);
    assert!(again.contains(&format!("{failed} of {failed} seeds failed")), "{again}");
    let (json, _) = folder.command("test @a.wasm --seeds 0..20 --format json");
    let lines: Vec<serde_json::Value> = json.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!((lines.len(), &lines[failed]["failed"]), (failed + 1, &failed.into()));
}

#[test]
fn a_server_that_needs_a_sorted_listing_fails_and_its_account_says_why() {
    let import =
        r#"(import "wasi_snapshot_preview1" "fd_readdir" (func $list (param i32 i32 i32 i64 i32) (result i32)))"#;
    // It exits unless the first name in the root folder comes before "e".
    let start = r#"(func (export "_start")
        (drop (call $list (i32.const 3) (i32.const 2000) (i32.const 64) (i64.const 0) (i32.const 1996)))
        (if (i32.ge_u (i32.load8_u (i32.const 2024)) (i32.const 101)) (then (call $exit (i32.const 2))))
        (loop (call $sleep (i64.const 100000000)) (br 0)))"#;
    let folder = Folder::new();
    folder.write("a.wasm", module_with(import, start));
    folder.write("a.toml", "for = '1s'\nprogram.wasm = 'a.wasm'");
    let search = |flag| folder.command(&format!("cluster @a.toml --seeds=0..10 {flag}"));
    for (said, code) in ["--jobs=1", "--shrink=@small.toml"].map(search) {
        let account = said.rsplit("Account of").next().unwrap();
        assert!(code == 1 && account.contains("folders were listed unsorted"), "{said}");
    }
    assert_eq!(search("--set=vary=none").1, 0);
}
