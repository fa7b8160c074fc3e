//! Runs the tests of a Go program under a seed, and finds the failed ones in their output.

use super::count::GoCounter;
use super::judge::{Failed, Judge, PROGRAM, ended};
use raftbox_check::reasons;
use raftbox_programs::interrupt::Report;
use raftbox_programs::{Ending, Failure, Outcome as Run, Program, Schedule, Settings, WrittenFile};
use raftbox_scenario::judgement::CauseKey;
use raftbox_sim::engine::Abort;
use raftbox_toolchain::census::Census;
use raftbox_toolchain::go::harness::{self, NO_TESTS, Test, selecting};
use std::path::Path;
use std::sync::OnceLock;

/// The number of seeds that must agree before a test counts as dependent on earlier ones.
const SAMPLES: u64 = 4;
/// Error texts that point to a limit of raftbox, each with that limit. An error matches if it contains all texts of an entry.
const LIMITS: [(&[&str], &str); 8] = [
    (&["fork/exec", "function not implemented"], CHILDREN),
    (&["executable file not found in"], CHILDREN),
    (&["function not implemented"], CALL),
    (&["which raftbox does not support"], CALL),
    (&["fatal error: ", "out of memory"], MEMORY),
    (&["cannot allocate memory"], MEMORY),
    (&["CGO_ENABLED=0"], "Go has no cgo"),
    (&["lookup ", "no such host"], "a test cannot reach other machines"),
];
const CHILDREN: &str = "a test can start only itself and the programs of its module";
const CALL: &str = "Go lacks some system calls";
const MEMORY: &str = "a program has 4 GiB of memory, with its mappings";

/// Runs one instance of a program under a seed.
pub(super) type Start<'a> = &'a dyn Fn(&Settings) -> Result<Run, Failure>;

/// The tests of a program that each run in an instance of their own.
pub(super) struct Tests {
    /// Each test, and whether it passes only after the earlier ones.
    all: Vec<(Test, OnceLock<bool>)>,
    /// The counter of each test.
    counters: Vec<GoCounter>,
    can_skip: bool,
}

/// Returns the nanoseconds of a duration of Go, such as `1m30s` or `0.5s`.
fn duration(mut text: &str) -> Option<u64> {
    const UNITS: [(&str, u128); 7] = [
        ("ns", 1),
        ("us", 1_000),
        ("µs", 1_000),
        ("ms", 1_000_000),
        ("s", SECOND),
        ("m", 60 * SECOND),
        ("h", 3_600 * SECOND),
    ];
    const SECOND: u128 = 1_000_000_000;
    let mut sum = 0_u128;
    while let Some(end) = text.find(char::is_alphabetic) {
        let (name, unit) = UNITS.into_iter().find(|(name, _)| text[end..].starts_with(name))?;
        let (whole, fraction) = text[..end].split_once('.').unwrap_or((&text[..end], ""));
        let digits = u128::from(format!("{whole}{fraction}").parse::<u64>().ok()?);
        sum += digits * unit / 10_u128.checked_pow(fraction.len().try_into().ok()?)?;
        text = &text[end + name.len()..];
    }
    sum.try_into().ok()
}

/// Removes the final `PASS` or `FAIL` from the output of one test. The combined output of all tests has that line only once.
pub(super) fn without_result(output: &[u8]) -> &[u8] {
    let is_line = |rest: &&[u8]| rest.is_empty() || rest.ends_with(b"\n");
    let rest = output.strip_suffix(b"PASS\n").or_else(|| output.strip_suffix(b"FAIL\n")).filter(is_line);
    rest.map_or(output, |rest| rest.strip_suffix(NO_TESTS.as_bytes()).unwrap_or(rest))
}

/// Returns how much of the output so far is safe to print: complete lines, except a warning that `without_result` may remove.
pub(super) fn certain(output: &[u8]) -> usize {
    let output = output.strip_suffix(NO_TESTS.as_bytes()).unwrap_or(output);
    output.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1)
}

impl Tests {
    /// Lists the tests. Returns `None` if they must run together.
    pub(super) fn list(program: &Program, settings: &Settings, can_skip: bool) -> Option<Self> {
        let each =
            harness::list(program, settings)?.into_iter().map(|test| ((test, OnceLock::new()), GoCounter::default()));
        let (all, counters) = each.unzip();
        Some(Self { all, counters, can_skip })
    }

    /// Returns the pattern with which a test runs, unless it is the only one.
    pub(super) fn pattern(&self, name: &str) -> Option<String> {
        let place = self.all.iter().position(|(test, _)| test.name == name).filter(|_| self.all.len() > 1)?;
        let (test, is_dependent) = &self.all[place];
        Some(test.pattern.clone()).filter(|_| is_dependent.get() != Some(&true))
    }

    /// Whether a seed also runs all tests in one instance, after they passed alone in `time`: every fifth seed, and any that exceeds
    /// `-timeout`. Only in one instance can parallel tests overlap, a test disturb a later one, and `-timeout` apply to the sum.
    pub(super) fn also_run_together(&self, seed: u64, time: u64, settings: &Settings) -> bool {
        let timeout = settings.args.iter().rev().find_map(|arg| duration(arg.strip_prefix("-test.timeout=")?));
        self.all.len() > 1 && (seed % 5 == 2 || timeout.is_some_and(|timeout| timeout > 0 && time > timeout))
    }

    /// Returns the pattern of a test and all before it.
    fn up_to(&self, place: usize) -> String {
        Vec::from_iter(self.all[..=place].iter().map(|(test, _)| test.pattern.as_str())).join("|")
    }

    /// Whether a test always fails alone, and passes after the earlier ones, as it does in `go test`.
    fn is_dependent(&self, place: usize, judge: &impl Judge, program: &Program, settings: &Settings) -> bool {
        let (test, known) = &self.all[place];
        let plain = Settings { interrupt: Default::default(), listener: None, keeps_files: None, ..settings.clone() };
        let passes = |pattern: &str, seed| {
            let run = judge.run(program, &selecting(&plain, pattern), seed, Schedule::USUAL).ok();
            run.is_some_and(|(run, _)| {
                let failed = failed_in(&run, &plain, &|| None);
                // An earlier test can crash or exit before this one begins.
                let output = String::from_utf8_lossy(&run.output);
                let has_result = output.contains("PASS\n") || output.lines().any(|line| line == "FAIL");
                has_result
                    && failed
                        .iter()
                        .all(|(name, _)| *name != test.name && self.all.iter().any(|(other, _)| other.name == *name))
            })
        };
        let differs = |seed| !passes(&test.pattern, seed) && passes(&self.up_to(place), seed);
        place > 0 && *known.get_or_init(|| (0..SAMPLES).all(differs))
    }

    /// Runs the tests. Returns their sum, with an output like that of `go test`. The interruptions are those of the first failed test.
    pub(super) fn run<J: Judge>(
        &self,
        judge: &mut J,
        program: &Program,
        settings: &Settings,
        start: impl Fn(&J, &Settings) -> Result<(Run, J::Notes), Failure>,
    ) -> Result<(Run, Failed, Census), Abort> {
        let (mut sum, mut failures) = (Run::new(Ending::Exit(0), Vec::new(), 0, 0), Failed::new());
        let tell = |sum: &mut Run, text: &str| {
            sum.output.extend(text.as_bytes());
            settings.listener.iter().for_each(|listener| drop(listener.send(text.into())));
        };
        let (mut has_run, mut census) = (false, Census::default());
        for (place, (Test { name, pattern }, _)) in self.all.iter().enumerate() {
            let (mut run, mut notes) = start(judge, &selecting(settings, pattern))?;
            let is_alone = run.ending == Ending::Exit(0)
                || J::has_worked(&notes)
                || !self.is_dependent(place, judge, program, settings);
            if !is_alone {
                tell(&mut sum, &format!("note: {name} passes only after the tests before it, so they run together\n"));
                (run, notes) = start(judge, &selecting(settings, &self.up_to(place)))?;
            }
            let mut failed = failed_in(&run, settings, &|| Some(name.clone()));
            failed.retain(|(test, _)| is_alone || self.all[..place].iter().all(|(other, _)| other.name != *test));
            let is_selected = !run.output.ends_with(format!("{NO_TESTS}PASS\n").as_bytes());
            let has_passed = is_selected && !self.can_skip && run.output.ends_with(b"PASS\n");
            census.add(if has_passed || !failed.is_empty() || !is_alone || J::has_worked(&notes) {
                Census::named(name)
            } else {
                let again = |settings: &Settings| Ok(start(judge, settings)?.0);
                self.counters[place].count(&run, name, program, &selecting(settings, pattern), &again)?
            });
            has_run |= is_selected;
            sum.output.extend(without_result(&run.output));
            let account = judge.review(notes, &run, name, &mut failed) + &name_limits(&mut failed);
            if !account.is_empty() {
                tell(&mut sum, &account);
            }
            sum.add(&run, name);
            let mut covered = std::mem::take(&mut sum.interruptions.covered);
            covered.append(&mut run.interruptions.covered);
            if !failed.is_empty() && failures.is_empty() {
                (sum.ending, sum.interruptions) = (run.ending, run.interruptions);
            }
            sum.interruptions = Report { covered, ..sum.interruptions };
            let files = run.files.into_iter().filter(|_| !failed.is_empty());
            sum.files.extend(files.map(|file| WrittenFile { path: format!("{name}{}", file.path), ..file }));
            failures.extend(failed.into_iter().map(|(_, what)| (name.clone(), what)));
            if !failures.is_empty()
                && settings.args.iter().any(|arg| arg.starts_with("-test.failfast") && !arg.ends_with("=false"))
            {
                break;
            }
        }
        let none = if has_run { "" } else { NO_TESTS };
        sum.output.extend(format!("{none}{}\n", if failures.is_empty() { "PASS" } else { "FAIL" }).as_bytes());
        Ok((sum, failures, census))
    }
}

/// Adds to each failure the limit that it has probably met. Returns the text to print after the output.
pub(super) fn name_limits(failed: &mut Failed) -> String {
    let mut notes = String::new();
    for (_, what) in failed {
        if let Some((_, limit)) = LIMITS.iter().find(|(texts, _)| texts.iter().all(|text| what.contains(text))) {
            let note = format!("perhaps no bug: a limit of raftbox is that {limit}");
            *what += &format!(" ({note})");
            notes += &format!("note: {note}\n");
        }
    }
    notes
}

/// Returns the failed tests of one instance. `exiting` returns the test that has ended the program, if that is known.
pub(super) fn failed_in(run: &Run, settings: &Settings, exiting: &dyn Fn() -> Option<String>) -> Failed {
    let output = String::from_utf8_lossy(&run.output);
    let has = |result: &str| output.lines().any(|line| line == result);
    // `TestMain` can drop the result of `m.Run`.
    let dropped = || {
        (has("FAIL") && !has("PASS") && output.contains("--- FAIL: "))
            .then(|| "a test fails, but TestMain exits with code 0".into())
    };
    let Some(ended) = ended(run).or_else(dropped) else { return Vec::new() };
    let mut failed = reasons::failed_tests(&output, &|file, line| is_log(settings, file, line));
    // `log.Fatal` and `os.Exit` end the program in the middle of a test.
    if failed.is_empty() || !output.ends_with("FAIL\n") && reasons::crash(&output).is_none() {
        failed.push((exiting().unwrap_or_else(|| PROGRAM.into()), ended));
    }
    failed
}

/// Says whether a line in the package of a test only logs, as far as its text shows.
fn is_log(Settings { environment, disk, .. }: &Settings, file: &str, line: usize) -> Option<bool> {
    let (_, folder) = environment.iter().find(|(name, _)| name == "PWD")?;
    let source = String::from_utf8(disk.read(&Path::new(folder).join(file))).ok()?;
    let line = source.lines().nth(line.checked_sub(1)?)?;
    let has = |calls: &[&str]| calls.iter().any(|call| line.contains(call));
    has(&[".Log(", ".Logf("]).then_some(true).or(has(&[".Error", ".Fatal", "assert.", "require."]).then_some(false))
}

/// Returns the test that has ended a run of all tests. Go names tests only with `-v`, which can change a run of the older schedules. So
/// its answer counts only if that run ends in the same way.
pub(super) fn exiting(run: &Run, settings: &Settings, start: Start<'_>) -> Option<String> {
    let running = |run: &Run| {
        let output = String::from_utf8_lossy(&run.output);
        let line = output.lines().rfind(|line| ["=== ", "--- "].iter().any(|start| line.starts_with(start)))?;
        Some(line.strip_prefix("=== ")?.split([' ', '/']).filter(|word| !word.is_empty()).nth(1)?.to_owned())
    };
    let with = |flag: &str| {
        let mut settings = Settings { listener: None, ..settings.clone() };
        settings.args.insert(1, flag.to_owned());
        start(&settings).ok()
    };
    let only = || {
        let pattern = settings.args.iter().rev().find_map(|arg| arg.strip_prefix("-test.run=")).unwrap_or(".");
        let Run { ending, output, .. } = with(&format!("-test.list={}", pattern.split('/').next()?))?;
        let list = String::from_utf8_lossy(&output);
        let tests: Vec<&str> = list.lines().filter(|line| line.starts_with("Test")).collect();
        (ending == Ending::Exit(0) && tests.len() == 1 && !run.output.ends_with(b"PASS\n")).then(|| tests[0].to_owned())
    };
    let cause = |run: &Run| ended(run).map(|ended| CauseKey::of_message("", &ended));
    running(run).or_else(only).or_else(|| running(&with("-test.v=true").filter(|again| cause(again) == cause(run))?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_has_the_form_of_go() {
        assert_eq!(
            ["10m0s", "1.5ms", "0", "3x"].map(duration),
            [Some(600_000_000_000), Some(1_500_000), Some(0), None]
        );
    }

    #[test]
    fn a_failed_test_counts_although_its_program_exits_with_code_0() {
        let failed = |result: &str| {
            let output = format!("--- FAIL: TestSum (0.00s)\n    a_test.go:9: wrong\n{result}\n");
            failed_in(&Run::new(Ending::Exit(0), output.into_bytes(), 0, 0), &Settings::new("a".to_owned()), &|| None)
        };
        assert_eq!(failed("FAIL")[0].0, "TestSum");
        assert_eq!(failed("PASS"), [], "a test may print such lines");
    }
}
