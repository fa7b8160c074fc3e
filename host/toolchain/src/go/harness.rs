//! Lists, selects and counts the tests of a compiled Go test binary.
//!
//! `raftbox go test` runs each test in a simulated process of its own, so that no other test changes what its seed
//! does. [`list`] asks the binary which tests the user's `-run` selects, and gives each a pattern for itself alone.
//! That pattern keeps the user's choice of subtests:
//!
//! ```text
//! user's -run   Vote/lost|Log
//!
//! test          its pattern
//! TestVote      ^TestVote$/lost
//! TestLog       ^TestLog$
//! TestVoteLog   ^TestVoteLog$|^TestVoteLog$/lost
//! ```

use crate::census::{Census, Reason};
use raftbox_programs::{Ending, Outcome, Program, Schedule, Settings};
use std::collections::{BTreeMap, BTreeSet};

const RUN_FLAG: &str = "-test.run=";
/// With one of these flags, all tests must run in one process.
const SINGLE_PROCESS_FLAGS: [&str; 3] = ["-test.bench", "-test.list", "-test.shuffle"];
const TEST_NAME_PREFIXES: [&str; 3] = ["Test", "Fuzz", "Example"];

/// The line that Go prints if no test matches the pattern.
pub const NO_TESTS: &str = "testing: warning: no tests to run\n";

/// A test that the arguments select.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Test {
    /// The name of its function.
    pub name: String,
    /// The value of `-run` for this test and its selected subtests.
    pub pattern: String,
}

/// Lists the selected tests, in order. Returns `None` if they must run together, or if the program lists none.
#[must_use]
pub fn list(program: &Program, settings: &Settings) -> Option<Vec<Test>> {
    if settings.args.iter().any(|arg| SINGLE_PROCESS_FLAGS.contains(&arg.split('=').next().unwrap_or(arg))) {
        return None;
    }
    let user_pattern = settings.args.iter().rev().find_map(|arg| arg.strip_prefix(RUN_FLAG)).unwrap_or_default();
    let alternatives = split_alternatives(user_pattern);

    // `-test.list` knows no subtests. So ask separately for the tests that go with each pattern of subtests.
    let subtest_patterns: BTreeSet<&str> = alternatives.iter().map(|(_, subtests)| *subtests).collect();
    let has_one_subtest_pattern = subtest_patterns.len() == 1;
    let mut tests_by_subtest_pattern = BTreeMap::new();
    if !has_one_subtest_pattern {
        for &wanted in &subtest_patterns {
            let matching = alternatives.iter().filter(|(_, subtests)| *subtests == wanted);
            let test_patterns: Vec<&str> = matching.map(|(test, _)| *test).collect();
            tests_by_subtest_pattern.insert(wanted, list_names(program, settings, &test_patterns.join("|"))?);
        }
    }

    let test_patterns: Vec<&str> = alternatives.iter().map(|(test, _)| *test).collect();
    let mut tests = Vec::new();
    for name in list_names(program, settings, &test_patterns.join("|"))? {
        let mut patterns = Vec::new();
        for subtests in &subtest_patterns {
            if has_one_subtest_pattern || tests_by_subtest_pattern[subtests].contains(&name) {
                patterns.push(format!("^{name}${subtests}"));
            }
        }
        tests.push(Test { name, pattern: patterns.join("|") });
    }
    if tests.is_empty() { None } else { Some(tests) }
}

/// Splits a pattern of `-run` as Go does. Each alternative has a part for the test, and a part for its subtests:
/// `A/x/y|B` gives `("A", "/x/y")` and `("B", "")`.
fn split_alternatives(pattern: &str) -> Vec<(&str, &str)> {
    let mut alternatives = Vec::new();
    let mut start = 0;
    let mut first_slash = None;
    let mut open_brackets = 0_u32;
    let mut open_parentheses = 0_i32;
    let mut is_escaped = false;
    for (offset, letter) in pattern.char_indices() {
        let is_top_level = open_brackets == 0 && open_parentheses == 0;
        match letter {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = true,
            '[' => open_brackets += 1,
            ']' => open_brackets = open_brackets.saturating_sub(1),
            '(' if open_brackets == 0 => open_parentheses += 1,
            ')' if open_brackets == 0 => open_parentheses -= 1,
            '/' if is_top_level => first_slash = first_slash.or(Some(offset)),
            '|' if is_top_level => {
                let test_end = first_slash.take().unwrap_or(offset);
                alternatives.push((&pattern[start..test_end], &pattern[test_end..offset]));
                start = offset + 1;
            }
            _ => {}
        }
    }

    let test_end = first_slash.unwrap_or(pattern.len());
    alternatives.push((&pattern[start..test_end], &pattern[test_end..]));
    alternatives
}

/// Asks the program for the names of the tests that match a pattern. Returns `None` if it fails.
fn list_names(program: &Program, settings: &Settings, pattern: &str) -> Option<Vec<String>> {
    let run_with_list_flag = |pattern: &str| {
        let mut settings = settings.clone();
        settings.args.insert(1, format!("-test.list={}", if pattern.is_empty() { "." } else { pattern }));
        // The listing always runs with seed 0.
        let Outcome { ending, output, .. } = program.run(&settings, 0, Schedule::USUAL).ok()?;
        if ending == Ending::Exit(0) { Some(String::from_utf8_lossy(&output).into_owned()) } else { None }
    };
    parse_names(&run_with_list_flag(pattern)?, &|| run_with_list_flag("^$"))
}

/// Returns the names in the output of `-test.list`, each once.
///
/// The program can print its own text too. In `loading... TestA`, a listed name follows such text. But a line such as
/// `in TestMain` is only the program's own. To tell them apart, `list_nothing` returns the program's output for a
/// pattern that matches no test.
fn parse_names(listing: &str, list_nothing: &dyn Fn() -> Option<String>) -> Option<Vec<String>> {
    let mut cached_own_output = None;
    let mut names: Vec<String> = Vec::new();
    for line in listing.lines() {
        let mut suffixes = line.char_indices().map(|(offset, _)| &line[offset..]);
        let Some(name) = suffixes.find(|suffix| is_test_name(suffix)) else { continue };

        if name != line {
            if line.starts_with("Benchmark") {
                continue;
            }
            let own_output = cached_own_output.get_or_insert_with(list_nothing).as_ref()?;
            if own_output.lines().any(|own_line| own_line == line) {
                continue;
            }
        }
        if names.iter().all(|known| known != name) {
            names.push(name.into());
        }
    }
    Some(names)
}

/// Whether a text can be the name of a test function. The name of a subtest, with its `/`, cannot.
pub(super) fn is_test_name(text: &str) -> bool {
    TEST_NAME_PREFIXES.iter().any(|prefix| text.starts_with(prefix))
        && text.chars().all(|letter| letter.is_alphanumeric() || letter == '_')
}

/// Returns the settings with another value of `-run`.
#[must_use]
pub fn selecting(settings: &Settings, pattern: &str) -> Settings {
    let mut settings = settings.clone();
    settings.args.retain(|arg| !arg.starts_with(RUN_FLAG));
    settings.args.insert(1, format!("{RUN_FLAG}{pattern}"));
    settings
}

/// Lets parallel tests overlap as on four cores. Go would run one at a time, because it sees one processor.
pub fn allow_overlap(settings: &mut Settings, wasm: &[u8]) {
    // The linker removes `t.Parallel` unless a test calls it. A flag of the user comes later, and wins.
    if memchr::memmem::find(wasm, b"testing.(*T).Parallel").is_some() {
        settings.args.insert(1, "-test.parallel=4".into());
    }
}

/// Makes `os.Args[0]` the absolute path of a file on the simulated machine, as it is in `go test`.
pub fn install(settings: &mut Settings) {
    settings.args[0].insert_str(0, Settings::PROGRAMS);
}

/// Whether any test of a program calls `t.Skip`. If none does, the linker has removed `SkipNow`.
#[must_use]
pub fn can_skip(wasm: &[u8]) -> bool {
    memchr::memmem::find(wasm, b"testing.(*common).SkipNow").is_some()
}

/// Returns the *census* of a process that has exited with code 0: which tests ran, and which were left out. `output` is
/// what the process printed with `-v`.
///
/// `selection` describes the tests that it was to run. It is reported if the process exits before any has started.
#[must_use]
pub fn census(output: &str, selection: &str) -> Census {
    let mut census = Census::default();
    let mut unfinished = Vec::new();
    for line in output.lines() {
        let skipped = name_after(line, "--- SKIP: ");
        let finished = name_after(line, "--- PASS: ").or(name_after(line, "--- FAIL: "));
        unfinished.extend(name_after(line, "=== RUN   ").filter(|name| is_test_name(name)));
        unfinished.retain(|name| Some(*name) != skipped.or(finished));

        if let Some(name) = skipped {
            census.left_out.push((Reason::Skipped, name.to_owned()));
        }
        let is_benchmark_result = (line.starts_with("Benchmark") && line.contains('\t')) || line.contains(" ns/op");
        if let Some(name) = finished
            && is_test_name(name)
        {
            census.ran += 1;
            census.names.push(name.to_owned());
        } else if is_benchmark_result {
            census.ran += 1;
        }
    }

    if output.contains(NO_TESTS) {
        // Go reports a pass for a test even if the pattern matches none of its subtests.
        census.ran = 0;
        census.names.clear();
    } else if census == Census::default() && unfinished.is_empty() && output.lines().all(|line| line != "PASS") {
        unfinished.push(selection);
    }
    census.left_out.extend(unfinished.into_iter().map(|name| (Reason::EarlyExit, name.to_owned())));
    census
}

/// The way in which a test or a subtest has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TestResult {
    /// It has run to its end without an error.
    Passed,
    /// It has reported an error, or one of its subtests has.
    Failed,
    /// It has called `t.Skip`.
    Skipped,
    /// Its process has ended first, for example by a deadlock.
    Unfinished,
}

/// Returns the results of a test and of all its subtests, by their full names. `output` was printed with `-v`.
#[must_use]
pub fn results_of(test: &str, output: &str) -> BTreeMap<String, TestResult> {
    const MARKERS: [(&str, TestResult); 4] = [
        ("=== RUN   ", TestResult::Unfinished),
        ("--- PASS: ", TestResult::Passed),
        ("--- FAIL: ", TestResult::Failed),
        ("--- SKIP: ", TestResult::Skipped),
    ];

    let mut results = BTreeMap::new();
    for line in output.lines() {
        for (marker, result) in MARKERS {
            if let Some(name) = name_after(line, marker)
                && name.split('/').next() == Some(test)
            {
                results.insert(name.to_owned(), result);
            }
        }
    }
    results
}

/// Returns the word after a marker. The marker need not begin the line: a test's own output can lack a line break.
fn name_after<'a>(line: &'a str, marker: &str) -> Option<&'a str> {
    let (_, rest) = line.split_once(marker)?;
    rest.split(' ').next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_test_with_a_result_has_run() {
        let without = |ran, reason, name: &str| Census {
            names: vec!["TestA".into(); ran],
            left_out: vec![(reason, name.into())],
            ..Census::of(ran)
        };
        let after_start = |rest: &str| census(&format!("=== RUN   TestA\n{rest}"), "all");
        assert_eq!(after_start("text--- PASS: TestA (0s)\n    --- PASS: TestA/b (0s)\nPASS\n"), Census::named("TestA"));
        assert_eq!(after_start("--- SKIP: TestA (0s)\nPASS\n"), without(0, Reason::Skipped, "TestA"));
        assert_eq!(
            after_start("--- PASS: TestA (0s)\n    --- SKIP: TestA/b (0s)\n"),
            without(1, Reason::Skipped, "TestA/b")
        );
        assert_eq!(after_start(&format!("--- PASS: TestA (0s)\n{NO_TESTS}PASS\n")), Census::of(0));
        assert_eq!(after_start(""), without(0, Reason::EarlyExit, "TestA"));
        assert_eq!(census("no database\n", "all"), without(0, Reason::EarlyExit, "all"));
        assert_eq!(census("BenchmarkA\nBenchmarkA \t1\t5 ns/op\nPASS\n", "all"), Census::of(1));
    }

    #[test]
    fn the_output_of_a_program_hides_no_test_and_adds_none() {
        let listing = "in TestMain\nloading... TestA\nTestB\nBenchmarkTestC\nTestB\n";
        let names = parse_names(listing, &|| Some("in TestMain\nloading... ".into()));
        assert_eq!(names.unwrap(), ["TestA", "TestB"]);
    }

    #[test]
    fn a_pattern_is_split_as_go_splits_it() {
        assert_eq!(split_alternatives(""), [("", "")]);
        assert_eq!(split_alternatives("A/x/y|B"), [("A", "/x/y"), ("B", "")]);
        assert_eq!(split_alternatives(r"(A|B/c)[/|]\/\|d/e"), [(r"(A|B/c)[/|]\/\|d", "/e")]);
        assert_eq!(split_alternatives("(A|\\"), [("(A|\\", "")]);
    }
}
