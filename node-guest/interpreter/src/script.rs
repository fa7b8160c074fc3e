//! Compiles and calls the script, and ends a call that takes too long.
//!
//! A *handler* is `onStart`, `onMessage`, `onCommand` or the function of a timer. QuickJS counts its branches and calls,
//! and *polls* after a given number of them.

use crate::failure::Failure;
use crate::location::Location;
use crate::quickjs::{self, Exception};
use crate::steps::{self, Step};
use std::cell::{Cell, RefCell};
use std::ffi::CStr;

/// The most branches and calls in one handler.
const BRANCHES_MAX: u32 = 2_000_000;
const POLL_INTERVAL: u32 = 1_000;
const POLLS_MAX: u32 = BRANCHES_MAX / POLL_INTERVAL;
/// The number of further branches in which [`poll`] looks for the function with the endless loop.
const SEARCH_BRANCHES: u32 = 10_000;

/// The variables of figure 2 that the prelude watches.
const WATCHED_NAMES: [&str; 5] = ["currentTerm", "votedFor", "log", "role", "commitIndex"];
const PROVIDED_NAMES: [&str; 6] = ["me", "peers", "settings", "send", "persist", "apply"];

thread_local! {
    /// Only a turn can report an error, so one of the compiler waits for the boot.
    static COMPILE_FAILURE: RefCell<Option<Failure>> = const { RefCell::new(None) };
    static POLLS: Cell<u32> = const { Cell::new(0) };
    static LOWEST_DEPTH: Cell<usize> = const { Cell::new(usize::MAX) };
}

/// Starts QuickJS, and compiles the script. This calls no import.
pub(crate) fn load(text: &str) {
    let result = quickjs::create().map_err(Failure::from).and_then(|()| compile(text));
    COMPILE_FAILURE.set(result.err());
}

/// Compiles the script behind declarations of raftbox's names. So the compiler finds the line that would hide one.
fn compile(text: &str) -> Result<(), Failure> {
    // A line with `#!` is valid only at the very start.
    let comment = if text.starts_with("#!") { "//" } else { "" };
    let compile_behind = |declarations: &str| quickjs::compile(&[declarations, comment, text, "\n"].concat());

    if compile_behind(&format!("var {}; let {};", WATCHED_NAMES.join(","), PROVIDED_NAMES.join(","))).is_err() {
        // An ordinary syntax error comes first.
        compile_behind("").map_err(|error| explain_syntax_error(error.into(), text))?;
        for name in WATCHED_NAMES {
            let reason = format!("write `var {name}`: raftbox cannot watch a variable of `let` or `const`");
            compile_behind(&format!("var {name};")).map_err(|error| Failure::from(error).with_reason(reason))?;
        }
        for name in PROVIDED_NAMES {
            let reason = name_is_taken(name);
            compile_behind(&format!("let {name};")).map_err(|error| Failure::from(error).with_reason(reason))?;
        }
    }
    compile_behind("")?;

    // QuickJS compares the name of a function with the globals only at run time, and then has no line.
    for name in WATCHED_NAMES.into_iter().chain(PROVIDED_NAMES) {
        if let Some(line) = quickjs::function_line(name) {
            return Err(Failure { location: Location::at_top_level(line), reason: name_is_taken(name) });
        }
    }
    Ok(())
}

/// Rewords an error behind the last line, which is about a token that nobody can see.
fn explain_syntax_error(failure: Failure, text: &str) -> Failure {
    let last_line = text.trim_end().lines().count() as u32;
    if failure.location.line() <= Some(last_line) {
        return failure;
    }
    let reason = "the script ends too early: a closing bracket, such as }, is missing above".into();
    Failure { location: Location::at_top_level(last_line), reason }
}

fn name_is_taken(name: &str) -> String {
    format!("raftbox provides `{name}`; remove this declaration, or choose another name")
}

/// Runs the top level of the script. `globals` has `me`, `peers` and `settings`, as JSON.
pub(crate) fn run_top_level(globals: &str) {
    if let Some(failure) = COMPILE_FAILURE.take() {
        failure.report();
    }
    call(c"defineGlobals", globals.as_bytes(), 0);
    report_exception(quickjs::run_script());
}

/// Calls a function of the prelude, with a new budget.
pub(crate) fn call(function: &CStr, text: &[u8], number: u64) {
    POLLS.set(0);
    quickjs::poll_after(POLL_INTERVAL);
    report_exception(quickjs::call(function, text, number));
}

/// Calls a function of the prelude that runs a handler, and returns the script's steps.
pub(crate) fn run_handler(function: &CStr, text: &[u8], number: u64) -> Vec<Step> {
    call(function, text, number);
    report_exception(quickjs::run_jobs());
    call(c"endHandler", b"", 0);
    steps::take()
}

/// Returns the text that a function of the prelude makes for people. The host limits such a call, which is no turn.
pub(crate) fn describe(function: &CStr, text: &[u8]) -> String {
    quickjs::poll_after(i32::MAX.cast_unsigned());
    match quickjs::call(function, text, 0) {
        Ok(()) => steps::take_description(),
        Err(exception) => exception.message,
    }
}

fn report_exception(result: Result<(), Exception>) {
    if let Err(exception) = result {
        Failure::from(exception).report();
    }
}

/// Returns the number of branches until the next poll, or `None` to interrupt the script.
pub(crate) fn poll() -> Option<u32> {
    let polls = POLLS.get() + 1;
    POLLS.set(polls);

    let Some(extra_branches) = polls.checked_sub(POLLS_MAX) else {
        // A loop around a costly built-in function reaches the host's limit first. That trap needs a line too.
        if polls.is_power_of_two() {
            Location::current().note();
        }
        return Some(POLL_INTERVAL);
    };

    // An endless loop often calls innocent functions. Its own function is the innermost one that never returns.
    let depth = quickjs::stack(&mut []);
    if extra_branches < SEARCH_BRANCHES {
        LOWEST_DEPTH.set(LOWEST_DEPTH.get().min(depth));
        return Some(1);
    }
    let is_in_callee = depth > LOWEST_DEPTH.get() && extra_branches < 2 * SEARCH_BRANCHES;
    is_in_callee.then_some(1)
}

/// Reports the loop that [`poll`] has interrupted.
pub(crate) fn fail_as_endless() -> ! {
    let millions = BRANCHES_MAX / 1_000_000;
    Failure::here(format!("this loop does not end: it is still running after {millions} million branches and calls"))
        .report()
}
