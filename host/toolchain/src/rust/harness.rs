//! Runs the tests of a Rust test program for one seed, and reports them as `cargo test` does.
//!
//! The program contains libtest, Rust's test harness. [`Tests::list`] asks it once which tests the user's arguments
//! select. [`Tests::run`] then runs them for each seed, and reads their results from libtest's JSON events.
//!
//! An *instance* is one simulated process of the program, and a *group* is the tests that share an instance. Usually
//! each test is a group of its own. Every fifth seed puts all into one group, as `cargo test` does, so that they share
//! their statics, ports and files.
//!
//! A test can end its instance with `exit(0)`. Such an early exit is neither a pass nor a failure. It must not hide
//! the other tests, so their group is split:
//!
//! ```text
//! seed 2, with the tests a, b and c, of which b exits early
//!
//! instances      result
//! [a b c]        exit code 0, but not all tests have ended: discarded
//! [a] [b] [c]    trials, which show that b exits by itself: discarded
//! [b] [a c]      reported
//! ```

use super::symptoms;
use crate::census::{Census, LeftOut, Reason};
use crate::surroundings::ASSERTIONS;
use raftbox_check::assertions;
use raftbox_check::reasons::rust_panic;
use raftbox_programs::interrupt::{InterruptOptions, Report};
use raftbox_programs::{Ending, Outcome, Program, ProgramError, Schedule, Settings, WrittenFile};
use serde_json::Value;
use std::collections::BTreeSet;

/// A text that only programs with libtest contain.
const LIBTEST_MARKER: &str = "RUST_TEST_SHUFFLE_SEED";
/// The arguments with which libtest runs exactly the named tests, and prints events.
const LIBTEST_ARGUMENTS: [&str; 4] = ["--exact", "--include-ignored", "-Zunstable-options", "--format=json"];
/// The start of each JSON event of libtest.
const EVENT_PREFIX: &str = "{ \"type\": \"";
/// Rust prints this after a panic, but has no backtraces on WASI.
const BACKTRACE_HINT: &str = "note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace";
/// The flags of libtest whose value can be the next word, beside `--skip`.
const FLAGS_WITH_VALUE: [&str; 6] = ["--test-threads", "--color", "--format", "--logfile", "--shuffle-seed", "-Z"];

/// The name and the message of each failed test.
type FailedTests = Vec<(String, String)>;

/// Runs one instance with the named tests. An error is a failure of the simulator, not of a test.
type RunInstance<'a> = &'a dyn Fn(&[&str]) -> Result<Outcome, ProgramError>;

/// The tests of a program that the user's arguments select.
#[derive(Debug)]
pub struct Tests {
    selected: Vec<ListedTest>,
    /// Whether the output of passing tests is printed.
    shows_output: bool,
    /// The user's `--test-threads=N`.
    threads_flag: Option<String>,
}

#[derive(Clone, Debug)]
struct ListedTest {
    name: String,
    is_ignored: bool,
}

impl Tests {
    /// Lists the tests of `program`, which is compiled from `wasm`. Returns `None` for a program without libtest.
    ///
    /// # Errors
    /// If libtest rejects the arguments.
    pub fn list(program: &Program, wasm: &[u8], settings: &Settings) -> Result<Option<Self>, ProgramError> {
        if memchr::memmem::find(wasm, LIBTEST_MARKER.as_bytes()).is_none() {
            return Ok(None);
        }
        let has_any_flag = |flags: &[&str]| settings.args.iter().any(|arg| flags.contains(&arg.as_str()));

        // `--list` does not mark ignored tests. So a second call lists those, unless the user wants to run them.
        let names = list_names(program, settings, &["--list"])?;
        let runs_ignored = has_any_flag(&["--ignored", "--include-ignored"]);
        let ignored = if runs_ignored { Vec::new() } else { list_names(program, settings, &["--list", "--ignored"])? };

        Ok(Some(Self {
            selected: names.into_iter().map(|name| ListedTest { is_ignored: ignored.contains(&name), name }).collect(),
            shows_output: has_any_flag(&["--nocapture", "--no-capture", "--show-output"]),
            threads_flag: find_threads_flag(&settings.args),
        }))
    }

    /// Narrows the selection to the test of this name, if there is one.
    #[must_use]
    pub fn only(&self, name: &str) -> Option<Self> {
        let test = self.selected.iter().find(|test| test.name == name)?;
        Some(Self { selected: vec![test.clone()], threads_flag: self.threads_flag.clone(), ..*self })
    }

    /// Whether no test is selected.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.selected.is_empty()
    }

    /// Whether a test function is selected. A macro can turn `parses` into a module of tests, such as `parses::case_1`.
    #[must_use]
    pub fn contains_function(&self, function: &str) -> bool {
        let mut suffixes = self.selected.iter().filter_map(|test| test.name.strip_prefix(function));
        suffixes.any(|suffix| suffix.is_empty() || suffix.starts_with("::"))
    }

    /// Runs the tests for one seed. Each call of `run` simulates one instance.
    ///
    /// Returns the sum of the instances, with an output like that of `cargo test`. Also returns the failed tests, and
    /// the census: which tests ran, and which were left out.
    ///
    /// # Errors
    /// If `run` fails.
    pub fn run(
        &self,
        seed: u64,
        settings: &Settings,
        run: impl Fn(&Settings) -> Result<Outcome, ProgramError>,
    ) -> Result<(Outcome, FailedTests, Census), ProgramError> {
        let mut report = SeedReport::new(settings, self.shows_output);
        let mut names = Vec::new();
        for test in &self.selected {
            if test.is_ignored {
                report.add_ignored(&test.name);
            } else {
                names.push(test.name.as_str());
            }
        }

        // The assertions of the Antithesis SDK do not name their test, so tests with that SDK never share an instance.
        let has_sdk_assertions = settings.environment.iter().any(|(name, _)| name == ASSERTIONS);
        let shares_instance = seed % 5 == 2 && !has_sdk_assertions;
        let group_size = if shares_instance { usize::MAX } else { 1 };

        // This is a stack, so groups are pushed in reverse order.
        let mut pending_groups: Vec<Vec<&str>> = names.chunks(group_size).rev().map(<[_]>::to_vec).collect();
        let run_instance = |group: &[&str]| run(&self.instance_settings(settings, group));
        while let Some(group) = pending_groups.pop() {
            let (instance, results) = run_group(&group, &run_instance)?;
            if instance.has_exited_early && instance.is_shared {
                pending_groups.extend(isolate_early_exits(&group, &run_instance)?.into_iter().rev());
                continue;
            }

            // This ending means that the run was stopped from outside, as by Ctrl-C.
            let is_cancelled = instance.outcome.ending == Ending::Interrupted;
            report.add_instance(&group, instance, results);
            if is_cancelled {
                break;
            }
        }
        Ok(report.finish(names.len()))
    }

    /// Returns the settings of an instance. It drops the user's filters, so a test runs alike however it was selected.
    fn instance_settings(&self, settings: &Settings, group: &[&str]) -> Settings {
        let mut settings = Settings { output_listener: None, ..settings.clone() };
        settings.args.truncate(1);
        settings.args.extend(LIBTEST_ARGUMENTS.map(Into::into));

        if group.len() == 1 {
            // If the test never ends, libtest would never print its captured output.
            settings.args.extend(["--nocapture", "--test-threads=1"].map(Into::into));
        } else {
            settings.args.push("--show-output".into());
            settings.args.extend(self.threads_flag.clone());
        }
        settings.args.extend(group.iter().copied().map(str::to_owned));
        settings
    }
}

/// Runs the program with `list_flags` after the user's arguments, and returns the names of the tests that it prints.
fn list_names(program: &Program, settings: &Settings, list_flags: &[&str]) -> Result<Vec<String>, ProgramError> {
    let mut settings = settings.clone();
    settings.args.extend(list_flags.iter().copied().map(str::to_owned));
    let outcome = program.run(&settings, 0, Schedule::USUAL)?;

    let output = String::from_utf8_lossy(&outcome.output);
    if outcome.ending != Ending::Exit(0) {
        return Err(ProgramError(output.trim().trim_start_matches("error: ").into()));
    }
    Ok(output.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect())
}

/// Returns `--test-threads` with its value, as one word.
fn find_threads_flag(args: &[String]) -> Option<String> {
    let index = args.iter().position(|arg| arg.starts_with("--test-threads"))?;
    let flag = &args[index];
    if flag.contains('=') {
        return Some(flag.clone());
    }
    let count = args.get(index + 1).map_or("", String::as_str);
    Some(format!("{flag}={count}"))
}

/// An instance that has ended.
struct Instance {
    outcome: Outcome,
    /// Whether its group has several tests.
    is_shared: bool,
    /// Whether it exited with code 0 before all tests of its group had ended.
    has_exited_early: bool,
}

/// A test that has started in an instance.
struct TestResult {
    name: String,
    status: TestStatus,
    output: Vec<u8>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum TestStatus {
    /// The instance ended before the test did. That is a failure, unless it is an early exit.
    Unfinished,
    Passed,
    Failed,
}

impl TestResult {
    fn unfinished(name: String) -> Self {
        Self { name, status: TestStatus::Unfinished, output: Vec::new() }
    }

    fn has_ended(&self) -> bool {
        self.status != TestStatus::Unfinished
    }
}

/// Runs a group in one instance. Returns the instance, and the results of the tests that have started.
fn run_group(group: &[&str], run_instance: RunInstance<'_>) -> Result<(Instance, Vec<TestResult>), ProgramError> {
    let mut outcome = run_instance(group)?;
    let mut results = extract_results(&mut outcome.output);

    // An instance can end while no test runs, and some test must take the blame. If none has started, the first test of
    // the group does. If a thread outlives its test and crashes, the last test that started does.
    let has_crashed = matches!(outcome.ending, Ending::Exit(1..) | Ending::Trap(_));
    let all_passed = results.iter().all(|test| test.status == TestStatus::Passed);
    match results.last_mut() {
        None => results.push(TestResult::unfinished(group[0].to_owned())),
        Some(last) if has_crashed && all_passed => *last = TestResult::unfinished(last.name.clone()),
        Some(_) => {}
    }
    attribute_uncaptured_output(&mut results, &outcome.output);

    let ended_count = results.iter().filter(|test| test.has_ended()).count();
    let has_exited_early = outcome.ending == Ending::Exit(0) && ended_count < group.len();
    Ok((Instance { outcome, is_shared: group.len() > 1, has_exited_early }, results))
}

/// Removes libtest's events from the output of an instance, and returns the results in them.
/// Only the output that libtest did not capture remains.
fn extract_results(output: &mut Vec<u8>) -> Vec<TestResult> {
    let mut results = Vec::new();
    let mut uncaptured = Vec::new();
    for line in output.split_inclusive(|byte| *byte == b'\n') {
        let Some((text_before, event)) = split_off_event(line) else {
            uncaptured.extend_from_slice(line);
            continue;
        };
        uncaptured.extend_from_slice(text_before);

        let field = |key| event[key].as_str().unwrap_or_default();
        match field("event") {
            "started" if field("type") == "test" => results.push(TestResult::unfinished(field("name").into())),
            verdict @ ("ok" | "failed") => {
                if let Some(test) = results.iter_mut().rfind(|test| test.name == field("name")) {
                    test.status = if verdict == "ok" { TestStatus::Passed } else { TestStatus::Failed };
                    test.output = [field("stdout"), field("message")].concat().into();
                }
            }
            _ => {}
        }
    }
    *output = uncaptured;
    results
}

/// Splits a line that ends with an event of libtest. Text comes before it if a test has printed no line break.
fn split_off_event(line: &[u8]) -> Option<(&[u8], Value)> {
    let start = memchr::memmem::rfind(line, EVENT_PREFIX.as_bytes())?;
    let event: Value = serde_json::from_slice(&line[start..]).ok()?;
    let is_from_libtest = event["event"].is_string() && (event["type"] == "test" || event["type"] == "suite");
    if is_from_libtest { Some((&line[..start], event)) } else { None }
}

/// Prepends the uncaptured output of an instance to that of its only test, or else of its unfinished tests.
fn attribute_uncaptured_output(results: &mut Vec<TestResult>, uncaptured: &[u8]) {
    // One thread can end the instance while other tests run. If the output names its test, as in `thread 'NAME'`, the
    // other unfinished tests are not at fault, and get no result.
    let text = String::from_utf8_lossy(uncaptured);
    let is_culprit = |test: &TestResult| !test.has_ended() && text.contains(&format!("'{}'", test.name));
    if results.iter().any(is_culprit) {
        results.retain(|test| test.has_ended() || is_culprit(test));
    }

    let is_alone = results.len() == 1;
    for test in results.iter_mut().filter(|test| is_alone || !test.has_ended()) {
        test.output.splice(..0, uncaptured.iter().copied());
    }
}

/// Splits a group that an early exit has ended. Each test that exits by itself runs alone, and the others stay
/// together.
fn isolate_early_exits<'a>(
    group: &[&'a str],
    run_instance: RunInstance<'_>,
) -> Result<Vec<Vec<&'a str>>, ProgramError> {
    let mut groups = Vec::new();
    let mut other_tests = Vec::new();
    for &name in group {
        let (trial, _) = run_group(&[name], run_instance)?;
        if trial.has_exited_early {
            groups.push(vec![name]);
        } else {
            other_tests.push(name);
        }
    }

    if groups.is_empty() {
        // Only the combination of the tests exits, so each one must run alone.
        groups.extend(other_tests.into_iter().map(|name| vec![name]));
    } else if !other_tests.is_empty() {
        groups.push(other_tests);
    }
    Ok(groups)
}

/// Collects the results of one seed, and prints them in the format of `cargo test`.
struct SeedReport<'a> {
    settings: &'a Settings,
    shows_passing_output: bool,
    /// The sum of the instances so far.
    total: Outcome,
    printed: String,
    /// The sections `---- NAME stdout ----`, which are printed after all verdicts.
    output_sections: String,
    passed: Vec<String>,
    failed: FailedTests,
    /// The tests that are ignored or have exited early.
    left_out: LeftOut,
}

impl<'a> SeedReport<'a> {
    fn new(settings: &'a Settings, shows_passing_output: bool) -> Self {
        Self {
            settings,
            shows_passing_output,
            total: Outcome::new(Ending::Exit(0), Vec::new()),
            printed: String::new(),
            output_sections: String::new(),
            passed: Vec::new(),
            failed: Vec::new(),
            left_out: Vec::new(),
        }
    }

    /// Appends to the output of the seed. A listener gets the text at once, so that it can show the progress.
    fn print(&mut self, text: String) {
        self.printed += &text;
        if let Some(listener) = &self.settings.output_listener {
            drop(listener.send(text.into()));
        }
    }

    fn add_ignored(&mut self, name: &str) {
        self.print(format!("test {name} ... ignored\n"));
        self.left_out.push((Reason::Ignored, name.to_owned()));
    }

    fn add_instance(&mut self, group: &[&str], mut instance: Instance, results: Vec<TestResult>) {
        let had_failure = !self.failed.is_empty();
        for result in results {
            self.add_test(result, &mut instance);
        }
        self.total.add(&instance.outcome, &group.join(", "));

        // *Interruptions* are the points at which the scheduler preempted a thread. The seed reports those of its
        // first failed instance.
        if !had_failure && !self.failed.is_empty() {
            self.total.interruptions = Report { covered: BTreeSet::new(), ..instance.outcome.interruptions };
        }
    }

    /// Decides the verdict of one test, and prints it.
    fn add_test(&mut self, result: TestResult, instance: &mut Instance) {
        // The Antithesis SDK reports through the output, and does not panic. Its violation fails even a passing test.
        let TestResult { name, status, mut output } = result;
        let violation = assertions::take(&mut output, &mut self.total.assertions);
        let mut output = String::from_utf8_lossy(&output).replace(BACKTRACE_HINT, "").trim_end().to_owned();

        if instance.has_exited_early && violation.is_none() && rust_panic(&output).is_none() {
            self.print(format!("test {name} ... exits with code 0\n"));
            self.left_out.push((Reason::EarlyExit, name));
            return;
        }

        let has_passed = status == TestStatus::Passed && violation.is_none();
        if has_passed {
            self.print(format!("test {name} ... ok\n"));
            self.passed.push(name.clone());
        } else {
            self.print(format!("test {name} ... FAILED\n"));

            // The files that the instance wrote are kept in a folder that is named after its first failed test.
            for file in instance.outcome.files.drain(..) {
                self.total.files.push(WrittenFile { path: name.replace("::", ".") + &file.path, ..file });
            }

            let mut reason =
                violation.unwrap_or_else(|| explain_failure(&mut output, &instance.outcome.ending, self.settings));
            if instance.is_shared {
                reason += " (with the other tests in one process)";
            }
            self.failed.push((name.clone(), reason));
        }

        if !has_passed || (self.shows_passing_output && !output.is_empty()) {
            self.output_sections += &format!("\n---- {name} stdout ----\n{}\n", output.trim());
        }
    }

    /// Prints the outputs of the tests and the summary. `planned_count` is the number of tests that should have run.
    fn finish(mut self, planned_count: usize) -> (Outcome, FailedTests, Census) {
        self.print(format!("{}\n{}\n", self.output_sections, self.summary_line(planned_count)));

        // As for cargo, a test that exits with code 0 has run.
        let ran = self.passed.len() + self.failed.len() + self.count_left_out(Reason::EarlyExit);
        self.total.output = self.printed.into();
        (self.total, self.failed, Census { ran: ran as u64, names: self.passed, left_out: self.left_out })
    }

    fn summary_line(&self, planned_count: usize) -> String {
        let passed = self.passed.len();
        let failed = self.failed.len();
        let ignored = self.count_left_out(Reason::Ignored);

        let verdict = match (passed, failed) {
            (0, 0) => "none",
            (_, 0) => "ok",
            _ => "FAILED",
        };
        let unfinished = match planned_count.saturating_sub(passed + failed) {
            0 => String::new(),
            count => format!("; {count} not finished"),
        };
        format!("test result: {verdict}. {passed} passed; {failed} failed; {ignored} ignored{unfinished}")
    }

    fn count_left_out(&self, wanted: Reason) -> usize {
        self.left_out.iter().filter(|(reason, _)| *reason == wanted).count()
    }
}

/// Returns the reason why a test has failed. Appends to `output` the parts of that reason that it lacks.
fn explain_failure(output: &mut String, ending: &Ending, settings: &Settings) -> String {
    // The cause may be a limit of raftbox. The diagnosis reads the failed code in the workspace, the first mount.
    let read_source = |file: &str| match settings.mounts.first() {
        Some((_, workspace)) => String::from_utf8_lossy(&settings.disk.read(&workspace.join(file))).into_owned(),
        None => String::new(),
    };
    let limit = symptoms::diagnose_test_failure(output, &read_source);

    let mut reason = if let Some(printed_reason) = failure_message(output) {
        printed_reason
    } else {
        let ending_text = match ending {
            Ending::Exit(code) => format!("the test exits with code {code}"),
            _ => "the test ends".into(),
        };
        *output += &format!("\n{ending_text}");
        ending_text
    };

    if let Some(limit) = limit {
        *output += &format!("\nnote: perhaps no bug: {limit}");
        reason += &format!(" (perhaps no bug: {limit})");
    }
    reason
}

/// Returns the message of a failure in the output of a Rust program.
///
/// In order of priority, that is a report of the simulator, a returned `Err`, an unmet `#[should_panic]`, or a panic.
#[must_use]
pub fn failure_message(output: &str) -> Option<String> {
    for prefix in ["raftbox: ", "Error: ", "panic did not contain", "test did not panic"] {
        if let Some(line) = output.lines().find(|line| line.starts_with(prefix)) {
            return Some(line.to_owned());
        }
    }
    rust_panic(output)
}

/// Runs an instance, and perhaps a second one that searches for races between system calls.
///
/// In half of the seeds, a passing instance whose threads competed for files or sockets runs again. The scheduler can
/// then preempt threads at those calls. The second outcome counts only if it is a failure. The first run has no such
/// preemptions, so that the failing seeds of raftbox 0.1.3 keep their runs.
///
/// # Errors
/// If `run` fails.
pub fn run_with_syscall_races(
    seed: u64,
    settings: &Settings,
    run: &dyn Fn(&Settings) -> Result<Outcome, ProgramError>,
) -> Result<Outcome, ProgramError> {
    let first = run(settings)?;
    // The parity of the seed's bits selects that half.
    let has_odd_parity = !seed.count_ones().is_multiple_of(2);
    let runs_again = has_odd_parity && first.ending == Ending::Exit(0) && first.interruptions.has_contended_calls;
    if !runs_again {
        return Ok(first);
    }

    let interrupt = InterruptOptions { has_io_points: true, ..settings.interrupt.clone() };
    let second = run(&Settings { interrupt, ..settings.clone() })?;
    Ok(if second.ending == Ending::Exit(0) { first } else { second })
}

/// Whether libtest would run a test of this name that is not ignored. `args` begins with the name of the program.
///
/// This imitates libtest's filters for the tests that the build has left out, about which the program knows nothing.
#[must_use]
pub fn would_select(args: &[String], name: &str) -> bool {
    let mut filters = Vec::new();
    let mut skip_filters = Vec::new();
    let mut words = args.iter().skip(1).map(String::as_str);
    while let Some(word) = words.next() {
        match word {
            "--skip" => skip_filters.extend(words.next()),
            flag if FLAGS_WITH_VALUE.contains(&flag) => _ = words.next(),
            flag if flag.starts_with('-') => skip_filters.extend(flag.strip_prefix("--skip=")),
            filter => filters.push(filter),
        }
    }

    let has_flag = |flag: &str| args.iter().any(|arg| arg == flag);
    let matches = |filter: &&str| if has_flag("--exact") { name == *filter } else { name.contains(filter) };
    let is_wanted = filters.is_empty() || filters.iter().any(matches);
    is_wanted && !skip_filters.iter().any(matches) && !has_flag("--ignored")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs tests that do what their names say. Returns the number of failed ones, and the census.
    ///
    /// `exits` ends its process with code 0. `crashes_later` passes, but its process then exits with code 1.
    /// `needs_a_fresh_process` fails after `passes` in the same process. With seed 2, all tests share one process.
    fn run(seed: u64, names: &[&str]) -> (usize, Census) {
        let selected =
            names.iter().map(|name| ListedTest { name: (*name).to_owned(), is_ignored: *name == "ignored" }).collect();
        let instance = |settings: &Settings| {
            let mut output = String::new();
            let mut code = 0;
            for name in settings.args[1..].iter().filter(|arg| !arg.starts_with('-')) {
                let event = |event| format!("{EVENT_PREFIX}test\", \"event\": \"{event}\", \"name\": \"{name}\" }}\n");
                output += &event("started");
                if name == "exits" {
                    break;
                }
                let fails = name == "needs_a_fresh_process" && output.contains("passes");
                output += &event(if fails { "failed" } else { "ok" });
                code += u32::from(name == "crashes_later");
            }
            Ok(Outcome::new(Ending::Exit(code), output.into()))
        };
        let tests = Tests { selected, shows_output: false, threads_flag: None };
        let (_, failed, census) = tests.run(seed, &Settings::new("a".into()), instance).unwrap();
        (failed.len(), census)
    }

    #[test]
    fn an_early_exit_is_neither_a_pass_nor_a_failure_and_a_late_crash_fails() {
        for seed in [0, 2] {
            let left_out = vec![(Reason::Ignored, "ignored".into()), (Reason::EarlyExit, "exits".into())];
            assert_eq!(
                run(seed, &["exits", "ignored", "passes"]),
                (0, Census { ran: 2, left_out, ..Census::named("passes") })
            );
            assert_eq!(run(seed, &["passes", "crashes_later"]), (1, Census { ran: 2, ..Census::named("passes") }));
            assert_eq!(run(seed, &["exits", "passes", "needs_a_fresh_process"]).0, usize::from(seed == 2));
        }
    }

    #[test]
    fn filters_apply_to_missing_tests() {
        let with = |args: &str| would_select(&Vec::from_iter(args.split(' ').map(Into::into)), "log::wide");
        assert_eq!(["a", "a x wide", "a --test-threads 2", "a --exact log::wide"].map(with), [true; 4]);
        assert_eq!(["a x", "a --skip log", "a --skip=log", "a --exact wide"].map(with), [false; 4]);
    }
}
