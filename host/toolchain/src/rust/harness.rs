//! Runs each test of a Rust test program in an instance of its own, because a panic ends the instance.

use raftbox_check::assertions;
use raftbox_check::reasons::rust_panic;
use raftbox_programs::interrupt::Report;
use raftbox_programs::{Ending, Failure, Outcome, Program, Schedule, Settings, WrittenFile};
use std::collections::BTreeSet;

/// The variable that lets Rust's harness run one test and exit.
const INVOKE: &str = "__RUST_TEST_INVOKE";
/// Rust prints this after a panic, but has no backtraces on WASI.
const BACKTRACE_HINT: &str = "note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace";
/// The changed copy of tokio prints this before a panic that would not reach the test. So it does not satisfy `should_panic`.
const IN_TASK: &str = "note: a spawned task panics.";
/// The exit code of the harness if the test has passed.
const PASSED: u32 = 50;

/// The tests of a program that its arguments select.
#[derive(Debug)]
pub struct Tests {
    /// The name of each test, and whether it is ignored.
    all: Vec<(String, bool)>,
    /// Whether the output of passing tests is printed.
    shows_output: bool,
}

/// Returns the first message of a failure in the output of a Rust program.
#[must_use]
pub fn message(output: &str) -> Option<String> {
    let other = |start: &str| output.lines().find(|line| line.starts_with(start)).map(str::to_owned);
    ["Error: ", "raftbox: ", "panic did not contain", "test did not panic"]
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
        if memchr::memmem::find(module, INVOKE.as_bytes()).is_none() {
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
        Ok(Some(Self { all, shows_output: has(&["--nocapture", "--no-capture", "--show-output"]) }))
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
        let mut sum = Outcome::new(Ending::Exit(0), Vec::new(), 0, 0);
        let (mut results, mut outputs, mut failures, mut passed) = (String::new(), String::new(), Vec::new(), 0);
        let mut tell = |text: String| {
            results += &text;
            settings.listener.iter().for_each(|listener| drop(listener.send(text.clone().into())));
        };
        for (name, is_ignored) in &self.all {
            if *is_ignored {
                tell(format!("test {name} ... ignored\n"));
                continue;
            }
            // The run of a test does not depend on the arguments that select it.
            let mut settings = Settings { listener: None, ..settings.clone() };
            settings.args.truncate(1);
            settings.environment.push((INVOKE.into(), name.clone()));
            let mut one = run(&settings)?;
            let violation = assertions::take(&mut one.output, &mut sum.assertions);
            let output = String::from_utf8_lossy(&one.output);
            let has_passed = one.ending == Ending::Exit(PASSED) && !output.contains(IN_TASK) && violation.is_none();
            tell(format!("test {name} ... {}\n", if has_passed { "ok" } else { "FAILED" }));
            let files = one.files.into_iter().filter(|_| !has_passed);
            sum.files.extend(files.map(|file| WrittenFile { path: name.replace("::", ".") + &file.path, ..file }));
            if !has_passed || self.shows_output && !output.is_empty() {
                outputs += &format!("\n---- {name} stdout ----\n{}\n", output.replace(BACKTRACE_HINT, "").trim());
            }
            if !has_passed && failures.is_empty() {
                sum.interruptions = Report { covered: BTreeSet::new(), ..one.interruptions };
            }
            let why = || violation.or_else(|| message(&output)).unwrap_or_else(|| "the test exits".into());
            failures.extend((!has_passed).then(|| (name.clone(), why())));
            passed += usize::from(has_passed);
            (sum.time, sum.looks) = (sum.time + one.time, sum.looks + one.looks);
            sum.memory = sum.memory.rotate_left(1) ^ one.memory;
            sum.memory_bytes = sum.memory_bytes.max(one.memory_bytes);
        }
        let (failed, word) = (failures.len(), if failures.is_empty() { "ok" } else { "FAILED" });
        let counts = format!("{passed} passed; {failed} failed; {} ignored", self.all.len() - passed - failed);
        tell(format!("{outputs}\ntest result: {word}. {counts}\n"));
        sum.output = results.into();
        Ok((sum, failures))
    }
}
