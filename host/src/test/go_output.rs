//! Reads the output of a Go test program, to find out which tests failed and why. `go` and `runner` call it.
//!
//! ```text
//! === RUN   TestSum              a test starts; only with -v
//! --- FAIL: TestSum (0.00s)      a test has ended
//!     sum_test.go:9: wrong       a message of t.Error or t.Log, which look alike
//! FAIL                           the result line of the whole program: PASS or FAIL
//! ```
//!
//! A program that exits in the middle of a test prints neither the end of that test nor the result line.

use super::judge::{FailedTests, RunInstance, WHOLE_PROGRAM, describe_failed_exit};
use raftbox_check::reasons;
use raftbox_programs::{Ending, Outcome as Run, Settings};
use raftbox_scenario::judgement::GroupKey;
use raftbox_toolchain::go::harness::NO_TESTS;
use std::path::Path;

/// Error texts that point to a limit of raftbox, each with that limit. The first entry whose texts all occur counts.
const KNOWN_LIMITS: [(&[&str], &str); 8] = [
    (&["fork/exec", "function not implemented"], CHILD_PROCESS_LIMIT),
    (&["executable file not found in"], CHILD_PROCESS_LIMIT),
    (&["function not implemented"], SYSCALL_LIMIT),
    (&["which raftbox does not support"], SYSCALL_LIMIT),
    (&["fatal error: ", "out of memory"], MEMORY_LIMIT),
    (&["cannot allocate memory"], MEMORY_LIMIT),
    (&["CGO_ENABLED=0"], "Go has no cgo"),
    (&["lookup ", "no such host"], "a test cannot reach other machines"),
];
const CHILD_PROCESS_LIMIT: &str = "a test can start only itself and the programs of its module";
const SYSCALL_LIMIT: &str = "Go lacks some system calls";
const MEMORY_LIMIT: &str = "a program has 4 GiB of memory, with its mappings";

/// Removes the result line, and a warning directly before it that no test ran.
pub(super) fn strip_result_line(output: &[u8]) -> &[u8] {
    let Some(rest) = output.strip_suffix(b"PASS\n").or_else(|| output.strip_suffix(b"FAIL\n")) else { return output };
    let is_whole_line = rest.is_empty() || rest.ends_with(b"\n");
    if !is_whole_line {
        return output;
    }
    rest.strip_suffix(NO_TESTS.as_bytes()).unwrap_or(rest)
}

/// Returns how much of an unfinished output is safe to print: its complete lines, except a final warning that
/// [`strip_result_line`] may still remove.
pub(super) fn printable_len(output: &[u8]) -> usize {
    let output = output.strip_suffix(NO_TESTS.as_bytes()).unwrap_or(output);
    output.iter().rposition(|byte| *byte == b'\n').map_or(0, |newline| newline + 1)
}

/// Adds a note to each failure that a limit of raftbox has probably caused. Returns the text to print after the output.
pub(super) fn note_known_limits(failed: &mut FailedTests) -> String {
    let mut notes = String::new();
    for (_, reason) in failed {
        let entry = KNOWN_LIMITS.iter().find(|(texts, _)| texts.iter().all(|text| reason.contains(text)));
        if let Some((_, limit)) = entry {
            let note = format!("perhaps no bug: a limit of raftbox is that {limit}");
            *reason += &format!(" ({note})");
            notes += &format!("note: {note}\n");
        }
    }
    notes
}

/// Returns the failed tests of one execution of a program.
///
/// `exiting_test` names the test that has ended the program, if it can. It is lazy because it may need further runs.
pub(super) fn failed_tests(run: &Run, settings: &Settings, exiting_test: &dyn Fn() -> Option<String>) -> FailedTests {
    let output = String::from_utf8_lossy(&run.output);
    let exit_description = match describe_failed_exit(run) {
        Some(description) => description,
        // `TestMain` can drop the result of `m.Run`.
        None if reports_failure(&output) => "a test fails, but TestMain exits with code 0".into(),
        None => return Vec::new(),
    };
    let mut failed = reasons::failed_tests(&output, &|file, line| is_log_call(settings, file, line));

    // `log.Fatal` and `os.Exit` end the program in the middle of a test, which Go then does not report.
    if failed.is_empty() || (!output.ends_with("FAIL\n") && reasons::crash_reason(&output).is_none()) {
        let test = exiting_test().unwrap_or_else(|| WHOLE_PROGRAM.into());
        failed.push((test, exit_description));
    }
    failed
}

/// Whether Go reports a failed test. The result line must agree, because a test can print `--- FAIL` itself.
fn reports_failure(output: &str) -> bool {
    let has_line = |text: &str| output.lines().any(|line| line == text);
    has_line("FAIL") && !has_line("PASS") && output.contains("--- FAIL: ")
}

/// Looks up whether a source line of the package only logs, or fails its test. `None` if its text does not show that.
fn is_log_call(settings: &Settings, file: &str, line_number: usize) -> Option<bool> {
    let (_, package_folder) = settings.environment.iter().find(|(name, _)| name == "PWD")?;
    let source = String::from_utf8(settings.disk.read(&Path::new(package_folder).join(file))).ok()?;
    let line = source.lines().nth(line_number.checked_sub(1)?)?;

    let calls_any = |calls: &[&str]| calls.iter().any(|call| line.contains(call));
    if calls_any(&[".Log(", ".Logf("]) {
        Some(true)
    } else if calls_any(&[".Error", ".Fatal", "assert.", "require."]) {
        Some(false)
    } else {
        None
    }
}

/// Returns the test that has ended a run of all tests. This can take two further runs.
pub(super) fn find_exiting_test(run: &Run, settings: &Settings, run_again: RunInstance<'_>) -> Option<String> {
    if let Some(test) = unfinished_test(run) {
        return Some(test);
    }

    // A single test is to blame, unless the program failed after that test had passed.
    if let Some(test) = sole_selected_test(settings, run_again)
        && !run.output.ends_with(b"PASS\n")
    {
        return Some(test);
    }

    // Go names a starting test only with `-v`. Under old versions of the schedule, printing can change a run. So the
    // verbose run counts only if it ends in the same way.
    let verbose_run = run_quietly_with_flag("-test.v=true", settings, run_again)?;
    let exit_group = |run: &Run| describe_failed_exit(run).map(|description| GroupKey::of_message("", &description));
    if exit_group(&verbose_run) == exit_group(run) { unfinished_test(&verbose_run) } else { None }
}

/// Returns `TestSum` if the last status line is one like `=== RUN   TestSum/empty`, and not the end of a test.
fn unfinished_test(run: &Run) -> Option<String> {
    let output = String::from_utf8_lossy(&run.output);
    let last_status = output.lines().rfind(|line| line.starts_with("=== ") || line.starts_with("--- "))?;
    let mut words = last_status.strip_prefix("=== ")?.split([' ', '/']).filter(|word| !word.is_empty());
    words.nth(1).map(str::to_owned)
}

/// Asks the program which tests the arguments select. Returns a name if there is exactly one.
fn sole_selected_test(settings: &Settings, run_instance: RunInstance<'_>) -> Option<String> {
    let pattern = settings.args.iter().rev().find_map(|arg| arg.strip_prefix("-test.run=")).unwrap_or(".");
    let without_subtests = pattern.split('/').next()?;
    let listing = run_quietly_with_flag(&format!("-test.list={without_subtests}"), settings, run_instance)?;

    let output = String::from_utf8_lossy(&listing.output);
    let tests: Vec<&str> = output.lines().filter(|line| line.starts_with("Test")).collect();
    match tests[..] {
        [test] if listing.ending == Ending::Exit(0) => Some(test.to_owned()),
        _ => None,
    }
}

fn run_quietly_with_flag(flag: &str, settings: &Settings, run_instance: RunInstance<'_>) -> Option<Run> {
    let mut settings = Settings { output_listener: None, ..settings.clone() };
    settings.args.insert(1, flag.to_owned());
    run_instance(&settings).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_test_counts_although_its_program_exits_with_code_0() {
        let failed = |result: &str| {
            let output = format!("--- FAIL: TestSum (0.00s)\n    a_test.go:9: wrong\n{result}\n");
            failed_tests(&Run::new(Ending::Exit(0), output.into_bytes()), &Settings::new("a".to_owned()), &|| None)
        };
        assert_eq!(failed("FAIL")[0].0, "TestSum");
        assert_eq!(failed("PASS"), [], "a test may print such lines");
    }
}
