//! Tests the reuse of machine code and the choice of a compiler, on small modules in Go's layout.
//! `tests/system/go/edits.rs` uses real Go.
//!
//! raftbox *splits* a Go program, so that an edit compiles only the changed functions. The other functions come from
//! the *base*: the cached machine code of an earlier build. A program starts with the quick baseline compiler. It moves
//! to the optimising one if the *forecast* of the remaining seeds says that this pays. A very long search then compiles
//! the whole module, without the split.

use raftbox_programs::{Compiler, Ending, Outcome, Program, Schedule, Settings};
use std::path::Path;

/// Returns a module whose `_start` has this code. It also has an unused function of 50 KB, so that the cost of
/// optimising it is not negligible.
///
/// As in Go, the functions fill the table from slot 4096 on: `_start`, then `functions`, then the unused one. Without
/// further imports, `_start` has the function index 1.
fn go_module(imports: &str, start: &str, functions: &[&str]) -> Vec<u8> {
    let import_count = 1 + imports.matches("(import").count();
    let function_count = 2 + functions.len();
    let indexes = String::from_iter((0..function_count).map(|index| format!(" {}", import_count + index)));
    let text = format!(
        r#"(module (@custom "go:buildid" "") (type (func))
            (import "raftbox" "loop_round" (func (param i64 i32) (result i64))) {imports}
            (table {slots} funcref) (elem (i32.const 4096) func {indexes})
            (memory (export "memory") 2) (data (i32.const 65536) "abcdefghijklmnop")
            (global (mut i32) (i32.const 0)) (global (mut i64) (i64.const 0)) (global (mut i64) (i64.const 0))
            (func $start (export "_start") (local i32) {start})
            {functions}
            (func $unused {padding}))"#,
        slots = 4096 + function_count,
        functions = functions.concat(),
        padding = "i64.const 0x7fffffffffffffff drop ".repeat(4_200),
    );
    wat::parse_str(text).unwrap()
}

/// Runs a program with seed 0. After `work` instructions without waiting, it counts as an endless loop.
fn run(program: &Program, work: u64) -> Outcome {
    program.run(&Settings { hashes: true, work, ..Settings::new("program".into()) }, 0, Schedule::USUAL).unwrap()
}

fn quick(module: &[u8], cache: Option<&Path>) -> Program {
    Program::with_compiler(module, cache, Compiler::Baseline).unwrap()
}

/// Runs a module on the base of another one, and checks that an empty cache gives the same run.
fn run_on_base(base: &[u8], module: &[u8]) -> Outcome {
    let cache = tempfile::tempdir().unwrap();
    quick(base, Some(cache.path()));
    let reusing = quick(module, Some(cache.path()));
    let fresh = quick(module, None);

    let outcome = run(&reusing, 1_000);
    assert_eq!(outcome, run(&fresh, 1_000));
    let usage = reusing.usage().unwrap();
    assert_eq!(usage.instructions, fresh.usage().unwrap().instructions);
    assert!(usage.compiled_bytes < 100, "{usage:?}");
    outcome
}

#[test]
fn a_reused_function_gets_its_new_addresses_and_its_new_slot() {
    let copy =
        |address| format!("(func $copy nop (i64.store (i32.const 0) (i64.load (i32.wrap_i64 (i64.const {address})))))");
    let base = go_module("", "call $copy", &[&copy(65_536)]);
    let edited = go_module("", "(call_indirect (i32.const 4097))", &["(func $new call $copy)", &copy(65_544)]);

    let outcome = run_on_base(&base, &edited);
    assert_eq!(outcome.ending, Ending::Exit(0));
    assert_ne!(outcome.memory, run_on_base(&edited, &base).memory);
}

#[test]
fn functions_with_one_name_stay_apart() {
    let twins = [r#"(func (@name "twin"))"#, r#"(func (@name "twin") unreachable)"#];
    let outcome = run_on_base(&go_module("", "call 2", &twins), &go_module("", "call 3", &twins));
    assert!(matches!(outcome.ending, Ending::Trap(_)), "{outcome:?}");
}

#[test]
fn a_wild_call_reaches_no_function_of_a_larger_base() {
    let wild_call = "(call_indirect (i32.const 4098))";
    let outcome = run_on_base(&go_module("", wild_call, &["(func $extra)"]), &go_module("", wild_call, &[]));
    assert!(matches!(outcome.ending, Ending::Trap(_)), "{outcome:?}");
}

#[test]
fn a_program_with_an_unknown_import_leaves_no_base() {
    let cache = tempfile::tempdir().unwrap();
    let unknown = go_module(r#"(import "other" "missing" (func))"#, "", &[]);
    assert!(Program::new(&unknown, Some(cache.path())).err().unwrap().0.contains("other::missing"));
    assert_eq!(run(&quick(&go_module("", "", &[]), Some(cache.path())), 1_000).ending, Ending::Exit(0));
}

#[test]
fn both_compilers_end_an_endless_loop_in_the_same_function() {
    let copy = "(func $copy (memory.copy (i32.const 0) (i32.const 8) (global.get 0)))";
    let module = go_module("", "(loop call $copy br 0)", &[copy]);
    let optimized = Program::with_compiler(&module, None, Compiler::Optimizing).unwrap();
    let baseline = quick(&module, None);

    // The limit falls on each instruction of the loop once.
    for work in 100..110 {
        let ending = run(&optimized, work).ending;
        assert!(matches!(ending, Ending::Endless(_)), "{ending:?}");
        assert_eq!(ending, run(&baseline, work).ending, "{work}");
    }
}

/// A loop of 70 million instructions.
const LONG_LOOP: &str =
    "(loop (br_if 0 (i32.ne (local.tee 0 (i32.add (local.get 0) (i32.const 1))) (i32.const 10000000))))";

fn compiler(program: &Program) -> Compiler {
    program.usage().unwrap().compiler
}

#[test]
fn only_a_long_search_moves_to_the_optimising_compiler_and_later_edits_start_there() {
    let cache = tempfile::tempdir().unwrap();
    let program = Program::new(&go_module("", LONG_LOOP, &[]), Some(cache.path())).unwrap();
    // The arguments are the numbers of started and of remaining seeds.
    program.forecast(0, 1_000);
    let first = run(&program, u64::MAX);

    // However much has run, a single remaining seed does not repay the move.
    for started_seeds in 1..5 {
        program.forecast(started_seeds, 1);
        run(&program, u64::MAX);
    }
    assert_eq!(compiler(&program), Compiler::Baseline);
    program.forecast(5, 4);
    assert_eq!(compiler(&program), Compiler::Optimizing);
    assert_eq!(run(&program, u64::MAX), first);

    let edited = Program::new(&go_module("", "", &[]), Some(cache.path())).unwrap();
    assert_eq!(compiler(&edited), Compiler::Optimizing);
}

/// Starts an edit of the long loop as a new command does, and searches this many seeds. Returns its last compiler.
fn search_after_edit(edit: usize, seed_count: u64, cache: &Path) -> Compiler {
    let start = format!("{LONG_LOOP} (drop (i32.const {edit}))");
    let program = Program::new(&go_module("", &start, &[]), Some(cache)).unwrap();
    for started_seeds in 0..seed_count {
        program.forecast(started_seeds, seed_count - started_seeds);
        assert_eq!(run(&program, u64::MAX).ending, Ending::Exit(0));
    }
    program.forecast(seed_count, 0);
    compiler(&program)
}

#[test]
fn short_searches_add_up_across_edits_but_a_single_seed_never_waits_for_them() {
    // Optimising pays after 150 million instructions, which is a little more than two seeds.
    let cache = tempfile::tempdir().unwrap();
    let searches = [(0, 2), (1, 1), (2, 1), (3, 2)];
    let compilers = searches.map(|(edit, seed_count)| search_after_edit(edit, seed_count, cache.path()));
    assert_eq!(compilers, [Compiler::Baseline, Compiler::Baseline, Compiler::Baseline, Compiler::Optimizing]);
}

#[test]
fn a_damaged_count_of_earlier_searches_is_ignored() {
    let cache = tempfile::tempdir().unwrap();
    search_after_edit(0, 2, cache.path());

    let files = std::fs::read_dir(cache.path()).unwrap().map(|entry| entry.unwrap().path());
    let tallies = Vec::from_iter(files.filter(|file| file.extension() == Some("tally".as_ref())));
    assert!(!tallies.is_empty());
    for file in tallies {
        std::fs::write(file, [0x7f; 24]).unwrap();
    }
    assert_eq!(search_after_edit(1, 2, cache.path()), Compiler::Baseline);
}

#[test]
fn a_very_long_search_compiles_the_whole_module_and_gets_the_same_runs() {
    let cache = tempfile::tempdir().unwrap();
    let ends_in_wild_call = format!("{LONG_LOOP} (call_indirect (i32.const 5000))");
    let module = go_module("", &ends_in_wild_call, &[]);
    let program = Program::new(&module, Some(cache.path())).unwrap();
    let first = run(&program, u64::MAX);
    assert!(program.usage().unwrap().is_split);

    program.forecast(1, 1_000);
    assert!(!program.usage().unwrap().is_split);
    assert_eq!(run(&program, u64::MAX), first);

    let next_start = Program::new(&module, Some(cache.path())).unwrap().usage().unwrap();
    assert_eq!((next_start.is_split, next_start.compiled_bytes), (false, 0));
}

#[test]
fn many_runs_move_a_program_without_a_forecast_unless_the_user_has_chosen() {
    let module = go_module("", LONG_LOOP, &[]);
    let programs = [Program::new(&module, None).unwrap(), quick(&module, None)];
    for program in &programs {
        for _ in 0..20 {
            run(program, u64::MAX);
        }
    }
    assert_eq!(programs.each_ref().map(compiler), [Compiler::Optimizing, Compiler::Baseline]);
}

#[test]
fn a_module_with_an_instruction_that_go_does_not_emit_is_optimised_whole() {
    let program = Program::new(&go_module("", "table.size 0 drop", &[]), None).unwrap();
    assert_eq!(compiler(&program), Compiler::Optimizing);
    assert_eq!(run(&program, 1_000).ending, Ending::Exit(0));
}
