//! Runs each test of a Go program alone, and joins the results so that they look like one `go test`.
//!
//! `Runner` lists the tests once, and calls [`IsolatedTests::run`] for each seed. Each test has its own *instance*: one
//! execution of the program on a fresh simulated machine, with a `-test.run` that selects this test. So the run of a
//! test does not depend on the other tests, and a panic does not end them.
//!
//! `go test` runs all tests in one process, which differs in two ways:
//!
//! - A test can need state that earlier tests leave behind. Such a dependent test runs again, together with them.
//! - A test can disturb another one. So in some seeds, `Runner` also runs them all in one instance.
//!
//! A [`Run`] holds the output and the exit status of an instance. A [`Judge`] can observe an instance, and use these
//! *notes* to explain a failure. A [`Census`] counts the tests that really ran, since skipped tests prove nothing.

use super::count::GoCounter;
use super::go_output::{failed_tests, note_known_limits, strip_result_line};
use super::judge::{FailedTests, Judge, send_to_listener};
use raftbox_programs::{Ending, Nanos, Outcome as Run, Program, ProgramError, Schedule, Settings, WrittenFile};
use raftbox_sim::engine::Abort;
use raftbox_toolchain::census::Census;
use raftbox_toolchain::go::harness::{self, NO_TESTS};
use std::sync::OnceLock;

/// The number of seeds that must agree before a test counts as dependent.
const DEPENDENCY_SEEDS: u64 = 4;

/// The seeds 2, 7, 12 and so on also run all tests in one instance.
const SHARED_SEED_PERIOD: u64 = 5;
const FIRST_SHARED_SEED: u64 = 2;

/// The selected tests of a Go program. All seeds of a search share this value.
pub(super) struct IsolatedTests {
    /// In the order in which `go test` runs them.
    tests: Vec<GoTest>,
    /// Whether the program contains a call of `t.Skip`. If so, `PASS` does not prove that a test ran.
    can_skip: bool,
}

struct GoTest {
    name: String,
    /// The value of `-test.run` that selects this test.
    pattern: String,
    /// Unset until the test fails alone for the first time.
    is_dependent: OnceLock<bool>,
    /// Finds out whether the test skips itself.
    counter: GoCounter,
}

impl IsolatedTests {
    /// Asks the program for its tests. Returns `None` if they must run together.
    pub(super) fn list(program: &Program, settings: &Settings, can_skip: bool) -> Option<Self> {
        let mut tests = Vec::new();
        for harness::Test { name, pattern } in harness::list(program, settings)? {
            tests.push(GoTest { name, pattern, is_dependent: OnceLock::new(), counter: GoCounter::default() });
        }
        Some(Self { tests, can_skip })
    }

    /// Returns the pattern that selects only this test. `None` if it is the only test anyway, or known to be dependent.
    pub(super) fn pattern_to_run_alone(&self, name: &str) -> Option<String> {
        let test = self.tests.iter().find(|test| test.name == name)?;
        if self.tests.len() == 1 || test.is_dependent.get() == Some(&true) {
            return None;
        }
        Some(test.pattern.clone())
    }

    /// Returns the pattern of a test, if it is the only test of the program.
    pub(super) fn pattern_of_only_test(&self, name: &str) -> Option<String> {
        match self.tests.as_slice() {
            [test] if test.name == name => Some(test.pattern.clone()),
            _ => None,
        }
    }

    /// Whether a seed also runs all tests in one instance, after they have passed alone in a total of `elapsed`.
    ///
    /// Only in one instance can parallel tests overlap, a test disturb a later one, and `-timeout` apply to the total.
    pub(super) fn needs_shared_rerun(&self, seed: u64, elapsed: Nanos, settings: &Settings) -> bool {
        // As in Go, the last flag wins, and 0 means no timeout.
        let timeouts = settings.args.iter().filter_map(|arg| arg.strip_prefix("-test.timeout="));
        let timeout_nanos = timeouts.rev().find_map(parse_duration_nanos).unwrap_or(0);
        let exceeds_timeout = timeout_nanos > 0 && elapsed > Nanos::new(timeout_nanos);

        let is_shared_seed = seed % SHARED_SEED_PERIOD == FIRST_SHARED_SEED;
        self.tests.len() > 1 && (is_shared_seed || exceeds_timeout)
    }

    /// Runs the tests in their order, and returns the sum of their runs. `run_instance` applies the current seed.
    pub(super) fn run<J: Judge>(
        &self,
        judge: &mut J,
        program: &Program,
        settings: &Settings,
        run_instance: impl Fn(&J, &Settings) -> Result<(Run, J::Notes), ProgramError>,
    ) -> Result<(Run, FailedTests, Census), Abort> {
        let mut combined = CombinedRun::new();
        let mut census = Census::default();
        let mut has_any_match = false;

        for (index, test) in self.tests.iter().enumerate() {
            let name = &test.name;
            let test_settings = harness::selecting(settings, &test.pattern);
            let (run_alone, notes_alone) = run_instance(judge, &test_settings)?;

            // A dependent test fails only because raftbox isolates it. Its run after the earlier tests counts instead.
            let needs_earlier_tests = run_alone.ending != Ending::Exit(0)
                && !J::proves_test_ran(&notes_alone)
                && self.is_dependent(index, judge, program, settings);
            let (run, notes) = if needs_earlier_tests {
                let note = format!("note: {name} passes only after the tests before it, so they run together\n");
                combined.print(&note, settings);
                run_instance(judge, &harness::selecting(settings, &self.pattern_up_to(index)))?
            } else {
                (run_alone, notes_alone)
            };
            let mut failed = failed_tests(&run, settings, &|| Some(name.clone()));
            if needs_earlier_tests {
                // The earlier tests have their results already, from their own instances.
                failed.retain(|(failed_name, _)| !contains_test(&self.tests[..index], failed_name));
            }

            // Go also prints `PASS` if the pattern matches nothing, or if the test skips itself. In doubt, the counter
            // reads a run with `-v`.
            let has_match = !run.output.ends_with(format!("{NO_TESTS}PASS\n").as_bytes());
            let has_surely_passed = has_match && !self.can_skip && run.output.ends_with(b"PASS\n");
            if has_surely_passed || !failed.is_empty() || needs_earlier_tests || J::proves_test_ran(&notes) {
                census.add(Census::named(name));
            } else {
                let run_again = |settings: &Settings| run_instance(judge, settings).map(|(run, _)| run);
                census.add(test.counter.count(&run, name, program, &test_settings, &run_again)?);
            }
            has_any_match |= has_match;

            // The diagnosis of raftbox follows the test's own output.
            combined.run.output.extend(strip_result_line(&run.output));
            let mut diagnosis = judge.review(notes, &run, name, &mut failed);
            diagnosis += &note_known_limits(&mut failed);
            if !diagnosis.is_empty() {
                combined.print(&diagnosis, settings);
            }

            combined.add_result(name, run, failed);
            if !combined.failed.is_empty() && has_failfast_flag(settings) {
                break;
            }
        }

        // Like `go test`, end with one result line for all tests.
        let CombinedRun { mut run, failed } = combined;
        if !has_any_match {
            run.output.extend(NO_TESTS.as_bytes());
        }
        run.output.extend(if failed.is_empty() { b"PASS\n" } else { b"FAIL\n" });
        Ok((run, failed, census))
    }

    /// Returns the pattern that selects the test at `index`, and all tests before it.
    fn pattern_up_to(&self, index: usize) -> String {
        let patterns: Vec<&str> = self.tests[..=index].iter().map(|test| test.pattern.as_str()).collect();
        patterns.join("|")
    }

    /// Whether a test always fails alone, and always passes after the earlier ones, as it does in `go test`.
    ///
    /// A flaky test can look like that in one seed, so several seeds must agree:
    ///
    /// ```text
    ///            alone, seeds 0 to 3    after the earlier tests
    /// TestGet    fail fail fail fail    pass pass pass pass        dependent
    /// TestRace   fail pass              pass                       flaky: its failure counts
    /// TestBug    fail                   fail                       broken: its failure counts
    /// ```
    fn is_dependent(&self, index: usize, judge: &impl Judge, program: &Program, settings: &Settings) -> bool {
        if index == 0 {
            return false;
        }
        let test = &self.tests[index];

        // The answer is kept for all seeds, so these trials take nothing from the current one. They print nothing.
        let trial_settings =
            Settings { interrupt: Default::default(), output_listener: None, keeps_files: None, ..settings.clone() };
        let passes = |pattern: &str, seed| {
            let trial = judge.run(program, &harness::selecting(&trial_settings, pattern), seed, Schedule::USUAL);
            trial.is_ok_and(|(run, _)| self.has_passed_in(&run, test, &trial_settings))
        };
        *test.is_dependent.get_or_init(|| {
            (0..DEPENDENCY_SEEDS).all(|seed| !passes(&test.pattern, seed) && passes(&self.pattern_up_to(index), seed))
        })
    }

    /// Whether a run has reached its end, and each of its failures belongs to a test other than `test`.
    fn has_passed_in(&self, run: &Run, test: &GoTest, settings: &Settings) -> bool {
        let failed = failed_tests(run, settings, &|| None);
        let only_others_failed = failed.iter().all(|(name, _)| *name != test.name && contains_test(&self.tests, name));

        // An earlier test can crash or exit before this one begins.
        let output = String::from_utf8_lossy(&run.output);
        let has_result_line = output.contains("PASS\n") || output.lines().any(|line| line == "FAIL");
        has_result_line && only_others_failed
    }
}

/// The sum of the tests that a seed has run so far.
struct CombinedRun {
    run: Run,
    failed: FailedTests,
}

impl CombinedRun {
    fn new() -> Self {
        Self { run: Run::new(Ending::Exit(0), Vec::new()), failed: FailedTests::new() }
    }

    /// Adds a text of raftbox to the output, also for a user who watches it live.
    fn print(&mut self, text: &str, settings: &Settings) {
        self.run.output.extend(text.as_bytes());
        send_to_listener(settings, text.as_bytes());
    }

    /// Adds the run of one test, except for its output. All its failures get the name of that test.
    fn add_result(&mut self, name: &str, mut run: Run, failed: FailedTests) {
        self.run.add(&run, name);

        // The coverage is that of all tests. The exit status and the interruptions (forced switches of goroutines) are
        // those of the first failed test, because shrinking starts from them.
        let mut coverage = std::mem::take(&mut self.run.interruptions.covered);
        coverage.append(&mut run.interruptions.covered);
        if !failed.is_empty() && self.failed.is_empty() {
            self.run.ending = run.ending;
            self.run.interruptions = run.interruptions;
        }
        self.run.interruptions.covered = coverage;

        // Only a failed test keeps its files, in a folder with its name.
        if !failed.is_empty() {
            for file in run.files {
                self.run.files.push(WrittenFile { path: format!("{name}{}", file.path), ..file });
            }
        }
        self.failed.extend(failed.into_iter().map(|(_, reason)| (name.to_owned(), reason)));
    }
}

fn contains_test(tests: &[GoTest], name: &str) -> bool {
    tests.iter().any(|test| test.name == name)
}

fn has_failfast_flag(settings: &Settings) -> bool {
    settings.args.iter().any(|arg| arg.starts_with("-test.failfast") && !arg.ends_with("=false"))
}

/// Parses a duration of Go, such as `1m30s` or `0.5s`. A final number without a unit is ignored.
fn parse_duration_nanos(mut text: &str) -> Option<u64> {
    const SECOND: u128 = 1_000_000_000;
    // The first match counts, so `ms` must come before `m`.
    const UNITS: [(&str, u128); 7] = [
        ("ns", 1),
        ("us", 1_000),
        ("µs", 1_000),
        ("ms", 1_000_000),
        ("s", SECOND),
        ("m", 60 * SECOND),
        ("h", 3_600 * SECOND),
    ];

    let mut total_nanos = 0_u128;
    while let Some(unit_offset) = text.find(char::is_alphabetic) {
        let (number, rest) = text.split_at(unit_offset);
        let (unit, unit_nanos) = UNITS.into_iter().find(|(unit, _)| rest.starts_with(unit))?;

        // Without floats, 1.5ms is 15 * 1_000_000 / 10 nanoseconds.
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let digits: u64 = format!("{whole}{fraction}").parse().ok()?;
        let divisor = 10_u128.checked_pow(fraction.len().try_into().ok()?)?;
        total_nanos += u128::from(digits) * unit_nanos / divisor;
        text = &rest[unit.len()..];
    }
    total_nanos.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_has_the_form_of_go() {
        assert_eq!(
            ["10m0s", "1.5ms", "0", "3x"].map(parse_duration_nanos),
            [Some(600_000_000_000), Some(1_500_000), Some(0), None]
        );
    }
}
