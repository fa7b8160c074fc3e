//! Runs the tests of a Rust test program: each in an instance of its own, or all in one, as `cargo test` does.

use super::symptoms;
use crate::census::{Census, Reason};
use crate::surroundings::ASSERTIONS;
use raftbox_check::assertions;
use raftbox_check::reasons::rust_panic;
use raftbox_programs::interrupt::{Plan, Report};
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
/// The flags of the harness whose value can be the next word, beside `--skip`.
const VALUES: [&str; 6] = ["--test-threads", "--color", "--format", "--logfile", "--shuffle-seed", "-Z"];

/// The failed tests of a run, each with its message.
type Failed = Vec<(String, String)>;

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

/// Runs a group of tests in one instance. Returns it with the tests that have begun.
fn run_group(
    names: &[&str],
    run: &dyn Fn(&[&str]) -> Result<Outcome, Failure>,
) -> Result<(Outcome, Vec<Tested>), Failure> {
    let mut one = run(names)?;
    let mut tests = take_tests(&mut one.output);
    // A thread that outlives its test can end the instance while no test runs.
    let has_crashed = matches!(one.ending, Ending::Exit(1..) | Ending::Trap(_));
    if tests.is_empty() || has_crashed && tests.iter().all(|test| test.has_passed == Some(true)) {
        let name = tests.pop().map_or_else(|| names[0].to_owned(), |last| last.name);
        tests.push(Tested { name, has_passed: None, output: Vec::new() });
    }
    share_output(&mut tests, &one.output);
    Ok((one, tests))
}

/// Runs an instance. In half of the seeds, a passing one whose threads competed for files or sockets runs again, and can then be
/// interrupted at those calls. The first run has no such interruptions, so that the failing seeds of 0.1.3 keep their runs.
///
/// # Errors
/// If `run` fails.
pub fn with_calls(
    seed: u64,
    settings: &Settings,
    run: &dyn Fn(&Settings) -> Result<Outcome, Failure>,
) -> Result<Outcome, Failure> {
    let first = run(settings)?;
    if first.ending != Ending::Exit(0)
        || !first.interruptions.has_contended_calls
        || seed.count_ones().is_multiple_of(2)
    {
        return Ok(first);
    }
    let interrupt = Plan { at_calls: true, ..settings.interrupt.clone() };
    let second = run(&Settings { interrupt, ..settings.clone() })?;
    Ok(if second.ending == Ending::Exit(0) { first } else { second })
}

/// Splits a group that an early exit has ended. Each test that exits runs alone, and the others stay together.
fn apart_from_exits<'a>(
    group: &[&'a str],
    run: &dyn Fn(&[&str]) -> Result<Outcome, Failure>,
) -> Result<Vec<Vec<&'a str>>, Failure> {
    let (mut groups, mut others) = (Vec::new(), Vec::new());
    for name in group {
        let (one, tests) = run_group(&[name], run)?;
        if one.ending == Ending::Exit(0) && tests.iter().all(|test| test.has_passed.is_none()) {
            groups.push(vec![*name]);
        } else {
            others.push(*name);
        }
    }
    // If no test exits by itself, only their combination does. Then each one runs alone.
    groups.extend(others.chunks(if groups.is_empty() { 1 } else { usize::MAX }).map(<[_]>::to_vec));
    Ok(groups)
}

/// Returns the reason why a test has failed, and adds to its output the parts that are missing there.
fn reason(output: &mut String, ending: &Ending, Settings { mounts, disk, .. }: &Settings) -> String {
    let read = |file: &str| {
        mounts
            .first()
            .map_or(String::new(), |(_, workspace)| String::from_utf8_lossy(&disk.read(&workspace.join(file))).into())
    };
    let limit = symptoms::of_failure(output, &read);
    let reason = message(output).unwrap_or_else(|| {
        let reason = if let Ending::Exit(code) = ending {
            format!("the test exits with code {code}")
        } else {
            "the test ends".into()
        };
        *output += &format!("\n{reason}");
        reason
    });
    let Some(limit) = limit else { return reason };
    *output += &format!("\nnote: perhaps no bug: {limit}");
    format!("{reason} (perhaps no bug: {limit})")
}

/// Returns the last line of the output, for a seed that was to run `wanted` tests.
fn result_line(wanted: usize, passed: usize, failed: usize, ignored: usize) -> String {
    let word = match (passed, failed) {
        (0, 0) => "none",
        (_, 0) => "ok",
        _ => "FAILED",
    };
    let unfinished = match wanted.saturating_sub(passed + failed) {
        0 => String::new(),
        count => format!("; {count} not finished"),
    };
    format!("test result: {word}. {passed} passed; {failed} failed; {ignored} ignored{unfinished}")
}

/// Whether the arguments of a program would select a test that it lacks.
#[must_use]
pub fn selects(args: &[String], name: &str) -> bool {
    let (mut wanted, mut skipped, mut words) = (Vec::new(), Vec::new(), args.iter().skip(1).map(String::as_str));
    while let Some(word) = words.next() {
        match word {
            "--skip" => skipped.extend(words.next()),
            flag if VALUES.contains(&flag) => _ = words.next(),
            flag if flag.starts_with('-') => skipped.extend(flag.strip_prefix("--skip=")),
            filter => wanted.push(filter),
        }
    }
    let has = |flag: &str| args.iter().any(|arg| arg == flag);
    let matches = |filter: &&str| if has("--exact") { name == *filter } else { name.contains(filter) };
    (wanted.is_empty() || wanted.iter().any(matches)) && !skipped.iter().any(matches) && !has("--ignored")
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

    /// Returns one of the tests alone, if there is one of this name.
    #[must_use]
    pub fn only(&self, name: &str) -> Option<Self> {
        let test = self.all.iter().find(|(other, _)| other == name)?;
        Some(Self { all: vec![test.clone()], threads: self.threads.clone(), ..*self })
    }

    /// Whether no test is selected.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Whether a function is selected. A macro can turn it into a module of tests.
    #[must_use]
    pub fn has(&self, function: &str) -> bool {
        self.all
            .iter()
            .filter_map(|(name, _)| name.strip_prefix(function))
            .any(|rest| rest.is_empty() || rest.starts_with("::"))
    }

    /// Runs the tests, each by a call of `run`. Every fifth seed runs all by one call, so they share their statics, ports and files.
    /// Returns their sum, with an output like that of `cargo test`. The interruptions are those of the first failed test.
    ///
    /// # Errors
    /// If `run` fails.
    pub fn run(
        &self,
        seed: u64,
        settings: &Settings,
        run: impl Fn(&Settings) -> Result<Outcome, Failure>,
    ) -> Result<(Outcome, Failed, Census), Failure> {
        let mut sum = Outcome::new(Ending::Exit(0), Vec::new(), 0, 0);
        let (mut results, mut outputs, mut failures, mut passed) =
            (String::new(), String::new(), Vec::new(), Vec::new());
        let mut tell = |text: String| {
            results += &text;
            settings.listener.iter().for_each(|listener| drop(listener.send(text.clone().into())));
        };
        let (ignored, names): (Vec<_>, Vec<_>) = self.all.iter().partition(|(_, is_ignored)| *is_ignored);
        ignored.iter().for_each(|(name, _)| tell(format!("test {name} ... ignored\n")));
        // The reports of Antithesis' SDK do not name their test, so such tests never share an instance.
        let has_reports = settings.environment.iter().any(|(name, _)| name == ASSERTIONS);
        let names = Vec::from_iter(names.iter().map(|(name, _)| name.as_str()));
        let mut left_out = Vec::from_iter(ignored.iter().map(|(name, _)| (Reason::Ignored, name.clone())));
        let size = if seed % 5 == 2 && !has_reports { usize::MAX } else { 1 };
        let mut groups = Vec::from_iter(names.chunks(size).rev().map(<[_]>::to_vec));
        let run = |names: &[&str]| run(&self.selecting(settings, names));
        while let Some(group) = groups.pop() {
            let (mut one, tests) = run_group(&group, &run)?;
            let (failed_before, ended) =
                (failures.len(), tests.iter().filter(|test| test.has_passed.is_some()).count());
            let exits_early = one.ending == Ending::Exit(0) && ended < group.len();
            if exits_early && group.len() > 1 {
                groups.extend(apart_from_exits(&group, &run)?.into_iter().rev());
                continue;
            }
            for Tested { name, has_passed, mut output } in tests {
                let violation = assertions::take(&mut output, &mut sum.assertions);
                let mut output = String::from_utf8_lossy(&output).replace(BACKTRACE_HINT, "").trim_end().to_owned();
                if exits_early && violation.is_none() && rust_panic(&output).is_none() {
                    tell(format!("test {name} ... exits with code 0\n"));
                    left_out.push((Reason::EarlyExit, name));
                    continue;
                }
                let has_passed = has_passed == Some(true) && violation.is_none();
                tell(format!("test {name} ... {}\n", if has_passed { "ok" } else { "FAILED" }));
                passed.extend(has_passed.then(|| name.clone()));
                if !has_passed {
                    let moved = |file: WrittenFile| WrittenFile { path: name.replace("::", ".") + &file.path, ..file };
                    sum.files.extend(one.files.drain(..).map(moved));
                    let shared = if group.len() > 1 { " (with the other tests in one process)" } else { "" };
                    let what = violation.unwrap_or_else(|| reason(&mut output, &one.ending, settings));
                    failures.push((name.clone(), what + shared));
                }
                if !has_passed || self.shows_output && !output.is_empty() {
                    outputs += &format!("\n---- {name} stdout ----\n{}\n", output.trim());
                }
            }
            sum.add(&one, &group.join(", "));
            if failed_before == 0 && !failures.is_empty() {
                sum.interruptions = Report { covered: BTreeSet::new(), ..one.interruptions };
            }
            if one.ending == Ending::Interrupted {
                break;
            }
        }
        let failed = failures.len();
        tell(format!("{outputs}\n{}\n", result_line(names.len(), passed.len(), failed, ignored.len())));
        sum.output = results.into();
        // As for cargo, a test that exits with code 0 has run.
        let exited = left_out.iter().filter(|(reason, _)| *reason == Reason::EarlyExit).count();
        Ok((sum, failures, Census { ran: (passed.len() + failed + exited) as u64, names: passed, left_out }))
    }

    /// Returns the settings of an instance for these tests. They do not depend on the arguments that have selected them.
    fn selecting(&self, settings: &Settings, names: &[&str]) -> Settings {
        let mut settings = Settings { listener: None, ..settings.clone() };
        settings.args.truncate(1);
        settings.args.extend(ARGUMENTS.map(Into::into));
        // A single test runs with `--nocapture`: if it never ends, the harness would never print its output.
        match names.len() {
            1 => settings.args.extend(["--nocapture", "--test-threads=1"].map(Into::into)),
            _ => settings.args.extend(["--show-output".into()].into_iter().chain(self.threads.clone())),
        }
        settings.args.extend(names.iter().map(|name| (*name).to_owned()));
        settings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs tests that do what their names say.
    fn run(seed: u64, names: &[&str]) -> (usize, Census) {
        let all = names.iter().map(|name| ((*name).to_owned(), *name == "ignored")).collect();
        let instance = |settings: &Settings| {
            let (mut output, mut code) = (String::new(), 0);
            for name in settings.args[1..].iter().filter(|arg| !arg.starts_with('-')) {
                let event = |event| format!("{EVENT}test\", \"event\": \"{event}\", \"name\": \"{name}\" }}\n");
                output += &event("started");
                if name == "exits" {
                    break;
                }
                let fails = name == "needs_a_fresh_process" && output.contains("passes");
                output += &event(if fails { "failed" } else { "ok" });
                code += u32::from(name == "crashes_later");
            }
            Ok(Outcome::new(Ending::Exit(code), output.into(), 0, 0))
        };
        let tests = Tests { all, shows_output: false, threads: None };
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
        let with = |args: &str| selects(&Vec::from_iter(args.split(' ').map(Into::into)), "log::wide");
        assert_eq!(["a", "a x wide", "a --test-threads 2", "a --exact log::wide"].map(with), [true; 4]);
        assert_eq!(["a x", "a --skip log", "a --skip=log", "a --exact wide"].map(with), [false; 4]);
    }
}
