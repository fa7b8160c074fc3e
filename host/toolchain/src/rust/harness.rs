//! Runs the tests of a Rust test program: each in an instance of its own, or all in one, as `cargo test` does.

use crate::surroundings::ASSERTIONS;
use raftbox_check::assertions;
use raftbox_check::reasons::rust_panic;
use raftbox_programs::interrupt::Report;
use raftbox_programs::{Ending, Failure, Outcome, Program, Schedule, Settings, WrittenFile};
use serde_json::Value;
use std::collections::BTreeSet;

/// A text that only Rust's own harness has.
const HARNESS: &str = "RUST_TEST_SHUFFLE_SEED";
/// The arguments with which it runs the named tests, and reports events.
const ARGUMENTS: [&str; 4] = ["--exact", "--include-ignored", "-Zunstable-options", "--format=json"];
/// The start of an event.
const EVENT: &str = "{ \"type\": \"";
/// Rust prints this after a panic, but has no backtraces on WASI.
const BACKTRACE_HINT: &str = "note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace";
/// Texts of failures that come from a limit of raftbox, each with its explanation.
const LIMITS: [(&[&str], &str); 2] = [
    (
        &["operation not supported on this platform", "kind: Unsupported", "(os error 58)", "(os error 52)"],
        "raftbox lacks a call that the test uses, such as one for child processes or Unix sockets",
    ),
    (
        &["TryFromIntError", "capacity overflow", "memory allocation of"],
        "in raftbox, `usize` has 32 bits, and memory ends at 4 GiB",
    ),
];

/// The tests of a program that its arguments select.
#[derive(Debug)]
pub struct Tests {
    /// The name of each test, and whether it is ignored.
    all: Vec<(String, bool)>,
    /// Whether the output of passing tests is printed.
    shows_output: bool,
    /// The user's argument for the number of tests at a time.
    threads: Option<String>,
}

/// The result of one test.
struct Tested {
    name: String,
    /// `None` if it has not ended.
    has_passed: Option<bool>,
    output: Vec<u8>,
}

/// Takes the events out of the output of an instance. Returns the tests that have begun, each with the output that the harness kept.
fn take_tests(output: &mut Vec<u8>) -> Vec<Tested> {
    let (mut tests, mut rest) = (Vec::<Tested>::new(), Vec::new());
    for line in output.split_inclusive(|byte| *byte == b'\n') {
        let start = memchr::memmem::rfind(line, EVENT.as_bytes());
        let event = start.and_then(|start| serde_json::from_slice::<Value>(&line[start..]).ok());
        let event =
            event.filter(|event| event["event"].is_string() && (event["type"] == "test" || event["type"] == "suite"));
        rest.extend(&line[..start.filter(|_| event.is_some()).unwrap_or(line.len())]);
        let text = |key| event.as_ref().and_then(|event| event[key].as_str()).unwrap_or_default();
        match (text("event"), tests.iter_mut().rfind(|test| test.name == text("name"))) {
            ("started", _) if text("type") == "test" => {
                tests.push(Tested { name: text("name").into(), has_passed: None, output: Vec::new() });
            }
            (result @ ("ok" | "failed"), Some(test)) => {
                (test.has_passed, test.output) =
                    (Some(result == "ok"), [text("stdout"), text("message")].concat().into());
            }
            _ => {}
        }
    }
    *output = rest;
    tests
}

/// Gives the rest of the output of an instance to the tests that it is about. Those that have not ended fail.
fn share_output(tests: &mut Vec<Tested>, rest: &[u8]) {
    // One thread can end the instance while other tests run. These have no result.
    let text = String::from_utf8_lossy(rest);
    let is_named = |test: &Tested| test.has_passed.is_none() && text.contains(&format!("'{}'", test.name));
    if tests.iter().any(is_named) {
        tests.retain(|test| test.has_passed.is_some() || is_named(test));
    }
    let is_alone = tests.len() == 1;
    for test in tests.iter_mut().filter(|test| is_alone || test.has_passed.is_none()) {
        test.output.splice(..0, rest.iter().copied());
    }
}

/// Returns the reason why a test has failed.
fn reason(output: &str, ending: &Ending) -> String {
    let told = message(output).unwrap_or_else(|| match ending {
        Ending::Exit(code) => format!("the test exits with code {code}"),
        _ => "the test ends".into(),
    });
    match LIMITS.iter().find(|(texts, _)| texts.iter().any(|text| output.contains(text))) {
        Some((_, limit)) => format!("{told} (perhaps no bug: {limit})"),
        None => told,
    }
}

/// Returns the first message of a failure in the output of a Rust program.
#[must_use]
pub fn message(output: &str) -> Option<String> {
    let other = |start: &str| output.lines().find(|line| line.starts_with(start)).map(str::to_owned);
    ["raftbox: ", "Error: ", "panic did not contain", "test did not panic"]
        .into_iter()
        .find_map(other)
        .or_else(|| rust_panic(output))
}

impl Tests {
    /// Lists the tests. Returns `None` for a program without Rust's harness.
    ///
    /// # Errors
    /// If the harness rejects the arguments.
    pub fn list(program: &Program, module: &[u8], settings: &Settings) -> Result<Option<Self>, Failure> {
        if memchr::memmem::find(module, HARNESS.as_bytes()).is_none() {
            return Ok(None);
        }
        let has = |flags: &[&str]| settings.args.iter().any(|arg| flags.contains(&arg.as_str()));
        let list = |flags: &[&str]| {
            let mut settings = settings.clone();
            settings.args.extend(flags.iter().map(|flag| (*flag).to_owned()));
            let Outcome { ending, output, .. } = program.run(&settings, 0, Schedule::USUAL)?;
            let output = String::from_utf8_lossy(&output);
            match ending {
                Ending::Exit(0) => {
                    Ok(output.lines().filter_map(|line| Some(line.strip_suffix(": test")?.to_owned())).collect())
                }
                _ => Err(Failure(output.trim().trim_start_matches("error: ").into())),
            }
        };
        let names: Vec<String> = list(&["--list"])?;
        let ignored =
            if has(&["--ignored", "--include-ignored"]) { Vec::new() } else { list(&["--list", "--ignored"])? };
        let all = names.into_iter().map(|name| (name.clone(), ignored.contains(&name))).collect();
        let mut args = settings.args.iter().skip_while(|arg| !arg.starts_with("--test-threads"));
        let threads = args.next().map(|flag| {
            if flag.contains('=') { flag.clone() } else { format!("{flag}={}", args.next().map_or("", |count| count)) }
        });
        Ok(Some(Self { all, shows_output: has(&["--nocapture", "--no-capture", "--show-output"]), threads }))
    }

    /// Whether no test is selected.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Runs the tests, each by a call of `run`. Returns their sum, with an output like that of `cargo test`, and the failed tests
    /// with their messages. The interruptions are those of the first failed test.
    ///
    /// # Errors
    /// If `run` fails.
    pub fn run(
        &self,
        settings: &Settings,
        run: impl Fn(&Settings) -> Result<Outcome, Failure>,
    ) -> Result<(Outcome, Vec<(String, String)>), Failure> {
        self.run_seed(0, settings, run)
    }

    /// Does the same as [`run`](Self::run), but every fifth seed runs all tests by one call. They then share their statics, ports and files.
    ///
    /// # Errors
    /// If `run` fails.
    pub fn run_seed(
        &self,
        seed: u64,
        settings: &Settings,
        run: impl Fn(&Settings) -> Result<Outcome, Failure>,
    ) -> Result<(Outcome, Vec<(String, String)>), Failure> {
        let mut sum = Outcome::new(Ending::Exit(0), Vec::new(), 0, 0);
        let (mut results, mut outputs, mut failures, mut passed) = (String::new(), String::new(), Vec::new(), 0);
        let mut tell = |text: String| {
            results += &text;
            settings.listener.iter().for_each(|listener| drop(listener.send(text.clone().into())));
        };
        let (ignored, names): (Vec<_>, Vec<_>) = self.all.iter().partition(|(_, is_ignored)| *is_ignored);
        ignored.iter().for_each(|(name, _)| tell(format!("test {name} ... ignored\n")));
        // The reports of Antithesis' SDK do not say whose they are.
        let has_reports = settings.environment.iter().any(|(name, _)| name == ASSERTIONS);
        for group in names.chunks(if seed % 5 == 2 && !has_reports { usize::MAX } else { 1 }) {
            let mut one = run(&self.selecting(settings, group.iter().map(|(name, _)| name.clone()).collect()))?;
            let (mut tests, failed_before) = (take_tests(&mut one.output), failures.len());
            if tests.is_empty() {
                tests.push(Tested { name: group[0].0.clone(), has_passed: None, output: Vec::new() });
            }
            share_output(&mut tests, &one.output);
            for Tested { name, has_passed, mut output } in tests {
                let violation = assertions::take(&mut output, &mut sum.assertions);
                let (output, has_passed) =
                    (String::from_utf8_lossy(&output), has_passed == Some(true) && violation.is_none());
                tell(format!("test {name} ... {}\n", if has_passed { "ok" } else { "FAILED" }));
                if !has_passed || self.shows_output && !output.is_empty() {
                    outputs += &format!("\n---- {name} stdout ----\n{}\n", output.replace(BACKTRACE_HINT, "").trim());
                }
                passed += usize::from(has_passed);
                if !has_passed {
                    let moved = |file: WrittenFile| WrittenFile { path: name.replace("::", ".") + &file.path, ..file };
                    sum.files.extend(one.files.drain(..).map(moved));
                    let shared = if group.len() > 1 { " (with the other tests in one process)" } else { "" };
                    failures.push((name, violation.unwrap_or_else(|| reason(&output, &one.ending)) + shared));
                }
            }
            if failed_before == 0 && !failures.is_empty() {
                sum.interruptions = Report { covered: BTreeSet::new(), ..one.interruptions };
            }
            (sum.time, sum.clock_reads) = (sum.time + one.time, sum.clock_reads + one.clock_reads);
            sum.memory = sum.memory.rotate_left(1) ^ one.memory;
            sum.memory_bytes = sum.memory_bytes.max(one.memory_bytes);
            if one.ending == Ending::Interrupted {
                break;
            }
        }
        let (failed, word) = (failures.len(), if failures.is_empty() { "ok" } else { "FAILED" });
        let unfinished = Some(names.len().saturating_sub(passed + failed)).filter(|count| *count > 0);
        let unfinished = unfinished.map(|count| format!("; {count} not finished")).unwrap_or_default();
        tell(format!(
            "{outputs}\ntest result: {word}. {passed} passed; {failed} failed; {} ignored{unfinished}\n",
            ignored.len()
        ));
        sum.output = results.into();
        Ok((sum, failures))
    }

    /// Returns the settings of an instance for these tests. They do not depend on the arguments that have selected them.
    fn selecting(&self, settings: &Settings, names: Vec<String>) -> Settings {
        let mut settings = Settings { listener: None, ..settings.clone() };
        settings.args.truncate(1);
        settings.args.extend(ARGUMENTS.map(Into::into));
        // The output of a test that never ends must not stay in the harness.
        match names.len() {
            1 => settings.args.extend(["--nocapture", "--test-threads=1"].map(Into::into)),
            _ => settings.args.extend(["--show-output".into()].into_iter().chain(self.threads.clone())),
        }
        settings.args.extend(names);
        settings
    }
}
