//! Runs a test program under one seed, and finds the tests that failed.
//!
//! `Test` and the commands for tests first call [`Binary::compile`], which returns a [`Runner`]. The files `search`,
//! `shrink`, `needs` and `course` then run their seeds through it. Start reading at [`Runner::run_with_schedule`].
//!
//! - An *instance* is one execution of the program, on a fresh simulated machine. Where possible, each test gets its
//!   own instance. A [`Run`] holds the output and the exit status of one instance, or the sum of several.
//! - A *schedule* decides the order of threads, their delays, and their *interruptions*, which are forced switches to
//!   another thread. The seed draws it.
//! - A *lab* is a student's Raft with the tests of a university course. A *watcher* checks its RPCs while it runs.
//! - A [`Judge`] starts the instances, and can amend their failures. Only the judge of a lab amends any.
//! - A [`Census`] counts the tests that ran, and lists those that did not. A seed without any test must not pass.
//! - The listener in the [`Settings`] is an optional channel that receives the output while the program runs.

use super::count::{self, GoCounter};
use super::judge::{
    FailedTests, Judge, OutputJudge, RunInstance, WHOLE_PROGRAM, describe_failed_exit, send_to_listener,
};
use super::kept_test::KeptTest;
use super::lab::{self, LabJudge};
use super::{go, go_output, raft};
use crate::Error;
use crate::environment::{ENDS_SEEDS, Environment};
use crate::scheduling::{FaultSteps, Scheduling};
use crate::subject::Subject;
use crate::test_binary::{Binary, Language};
use raftbox_check::{OWN_PROPERTIES, assertions, reasons};
use raftbox_course::{Names as RpcFieldNames, Report as LabReport};
use raftbox_programs::{
    Ending, Nanos, Outcome as Run, Program, ProgramError, Schedule, Settings, WrittenFile, interrupt,
};
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::schedule::{Overrides, Variations};
use raftbox_sim::engine::Abort;
use raftbox_toolchain::census::{Census, LeftOut, Reason};
use raftbox_toolchain::go::harness as go_harness;
use raftbox_toolchain::rust::harness as rust_harness;
use raftbox_tools::error::wrong;
use raftbox_tools::search::Probes;

/// The most bytes of removed files that a run keeps for the user.
const REMOVED_BYTES_MAX: usize = 256 << 20;

/// The way in which the tests of a program are spread over instances.
pub(super) enum Isolation {
    /// One instance runs the whole program.
    SingleInstance,
    /// Each of these Go tests has its own instance.
    PerGoTest(go::IsolatedTests),
    /// Each of these Rust tests has its own instance.
    PerRustTest(rust_harness::Tests),
}

/// The result of one program in one seed.
pub(super) struct JudgedRun {
    pub(super) run: Run,
    pub(super) census: Census,
    /// Whether the Go tests passed at first, and failed only in a [`SharedRerun`].
    pub(super) fails_only_together: bool,
    /// Empty if the seed passed. The `property` of a failure is usually the name of its test.
    pub(super) failures: Vec<Failure>,
    /// The report of the watcher. It is empty unless the program is a lab.
    pub(super) lab_report: LabReport,
}

/// A test program as machine code, ready to run any seed.
pub(crate) struct Runner {
    pub(crate) binary: Binary,
    pub(super) program: Program,
    pub(super) isolation: Isolation,
    /// Counts the Go tests if they run in a single instance.
    go_counter: GoCounter,
    /// The student's names for the fields of RPCs. `None` unless the program is a lab.
    pub(super) lab_field_names: Option<RpcFieldNames>,
    pub(super) scheduling: Scheduling,
    /// The tests as the user has named them, for the command that repeats a seed.
    pub(super) subject: Subject,
    /// The test that must run, if the search is that of a kept file.
    pub(crate) kept_test: Option<KeptTest>,
    /// The probes in `program`, if it counts its lines.
    pub(super) probes: Option<Box<dyn Probes + Send + Sync>>,
}

/// The result of [`Binary::compile`].
pub(crate) enum Compiled {
    Tests(Box<Runner>),
    /// There is nothing to run: the arguments select no test, or only tests that the build has left out.
    Nothing(LeftOut),
}

/// A callback that receives each run of a search, with the report of its watcher.
pub(crate) type RunObserver<'a> = &'a (dyn Fn(Run, LabReport) + Sync);

/// A further run of Go tests that have passed, all in one instance. It finds tests that disturb each other.
struct SharedRerun {
    extra_flag: Option<&'static str>,
    /// The words that follow the reason of each failure.
    condition: &'static str,
    /// The words of the note above the output.
    note: &'static str,
}

impl SharedRerun {
    const EACH_TEST_ONCE: Self = Self {
        extra_flag: None,
        condition: "with the other tests in one process",
        note: "each test passes alone, but not with the others",
    };
    const EACH_TEST_TWICE: Self = Self {
        extra_flag: Some("-test.count=2"),
        condition: "when the tests run twice in one process",
        note: "the tests pass once, but not twice",
    };
}

impl Binary {
    /// Compiles the program to machine code, and lists its tests.
    pub(crate) fn compile(
        mut self,
        subject: Subject,
        scheduling: Scheduling,
        environment: &Environment,
    ) -> Result<Compiled, Error> {
        // A test that the build has left out deserves a report only if the user's filter selects it.
        if self.language == Language::Rust {
            self.left_out.retain(|(_, name)| rust_harness::would_select(&self.settings.args, name));
        }
        if self.module.is_empty() {
            return Ok(Compiled::Nothing(self.left_out));
        }

        check_variations(scheduling.overrides.vary.unwrap_or_default())?;
        let program = environment.compile(&self.name, &self.module)?;

        // Only a lab reports its RPCs to the host.
        let is_lab = raftbox_programs::has_reports(&self.module);
        let lab_field_names = if is_lab { Some(lab::read_field_names(&self.settings)?) } else { None };
        let isolation = self.choose_isolation(&program, &scheduling)?;

        // Report a test as excluded by its `cfg` only if the program's own list confirms that it is missing.
        let is_missing =
            |name: &str| matches!(&isolation, Isolation::PerRustTest(tests) if !tests.contains_function(name));
        self.left_out.retain(|(reason, name)| *reason != Reason::Cfg || is_missing(name));
        if matches!(&isolation, Isolation::PerRustTest(tests) if tests.is_empty()) {
            return Ok(Compiled::Nothing(self.left_out));
        }

        Ok(Compiled::Tests(Box::new(Runner {
            binary: self,
            program,
            isolation,
            go_counter: GoCounter::default(),
            lab_field_names,
            scheduling,
            subject,
            kept_test: None,
            probes: None,
        })))
    }

    /// Asks the program for its tests, so that each can run alone. Without such a list, the program runs as a whole.
    fn choose_isolation(&self, program: &Program, scheduling: &Scheduling) -> Result<Isolation, Error> {
        let per_test = match self.language {
            Language::Rust if !self.wants_list_or_help() => {
                let tests = rust_harness::Tests::list(program, &self.module, &self.settings);
                tests.map_err(|failure| wrong(failure.0))?.map(Isolation::PerRustTest)
            }
            Language::Go if self.runs_apart && scheduling.fault_steps.is_none() => {
                let can_skip = go_harness::can_skip(&self.module);
                go::IsolatedTests::list(program, &self.settings, can_skip).map(Isolation::PerGoTest)
            }
            _ => None,
        };
        Ok(per_test.unwrap_or(Isolation::SingleInstance))
    }

    /// Whether the arguments make the program print its tests or its help, and run no test.
    fn wants_list_or_help(&self) -> bool {
        self.settings.args.iter().any(|arg| {
            let flag = arg.split('=').next().unwrap_or(arg);
            matches!(flag, "--list" | "--help" | "-h" | "-test.list")
        })
    }
}

/// Rejects a `--vary` that would have no effect. It asks for legal but rare behaviours, such as a reused port.
fn check_variations(requested: Variations) -> Result<(), Error> {
    match requested.iter().find(|kind| kind.cuts_tcp()) {
        Some(kind) => Err(wrong(format!("--vary {kind} applies only between the machines of a cluster"))),
        None => Ok(()),
    }
}

impl Runner {
    /// Whether the program is the lab of a course.
    pub(crate) fn is_lab(&self) -> bool {
        self.lab_field_names.is_some()
    }

    /// Returns the command that repeats a seed.
    pub(crate) fn command_for_seed(&self, seed: u64) -> String {
        self.subject.command_around_seed(&self.scheduling.flags()).join(&seed.to_string())
    }

    /// Returns the settings of an ordinary run. It has the user's interruptions, if any, and ends early on Ctrl-C.
    pub(super) fn settings(&self) -> Settings {
        let interrupt =
            interrupt::InterruptOptions { choice: self.scheduling.overrides.interrupt.clone(), ..Default::default() };
        Settings { interrupt, hashes: false, cancel_flag: Some(&ENDS_SEEDS), ..self.binary.settings.clone() }
    }

    /// Runs a seed, and returns the files that its failed tests wrote, including those that they removed.
    pub(crate) fn capture_files(&self, seed: u64) -> Result<Vec<WrittenFile>, Abort> {
        let settings = Settings { keeps_files: Some(REMOVED_BYTES_MAX), ..self.settings() };
        Ok(self.run(seed, &settings)?.run.files)
    }

    /// Runs a seed with the judge that suits the program. A failed test is no error: an `Abort` means no result at all.
    pub(super) fn run(&self, seed: u64, settings: &Settings) -> Result<JudgedRun, Abort> {
        let Some(field_names) = &self.lab_field_names else {
            return self.run_with_judge(&mut OutputJudge, seed, settings);
        };
        let mut judge = LabJudge::new(field_names);
        let judged = self.run_with_judge(&mut judge, seed, settings)?;
        Ok(JudgedRun { lab_report: judge.report, ..judged })
    }

    /// Runs a seed with other overrides than the user's.
    pub(super) fn run_with_overrides(
        &self,
        seed: u64,
        overrides: &Overrides,
        settings: &Settings,
    ) -> Result<JudgedRun, Abort> {
        let schedule = Schedule::for_test(seed).with_overrides(overrides);
        let interrupt = interrupt::InterruptOptions { choice: overrides.interrupt.clone(), ..Default::default() };
        let settings = &Settings { interrupt, ..settings.clone() };
        match &self.lab_field_names {
            Some(field_names) => self.run_with_schedule(schedule, &mut LabJudge::new(field_names), seed, settings),
            None => self.run_with_schedule(schedule, &mut OutputJudge, seed, settings),
        }
    }

    /// Runs a seed under the schedule that it draws, with the user's overrides.
    pub(super) fn run_with_judge<J: Judge>(
        &self,
        judge: &mut J,
        seed: u64,
        settings: &Settings,
    ) -> Result<JudgedRun, Abort> {
        let schedule = Schedule::for_test(seed).with_overrides(&self.scheduling.overrides);
        self.run_with_schedule(schedule, judge, seed, settings)
    }

    /// Runs all selected tests under a schedule, and collects their failures.
    pub(super) fn run_with_schedule<J: Judge>(
        &self,
        schedule: Schedule,
        judge: &mut J,
        seed: u64,
        settings: &Settings,
    ) -> Result<JudgedRun, Abort> {
        let settings = match &self.scheduling.fault_steps {
            Some(steps) => &steps.settings_with_plan(settings, seed),
            None => settings,
        };

        // Run the tests. All instances of this call have the same seed and schedule, and differ only in their settings.
        let run_instance = |judge: &J, settings: &Settings| self.run_instance(judge, settings, seed, schedule);
        let (mut run, mut failed, census) = match &self.isolation {
            Isolation::SingleInstance => self.run_whole_program(judge, settings, seed, schedule)?,
            Isolation::PerGoTest(tests) => tests.run(judge, &self.program, settings, run_instance)?,
            Isolation::PerRustTest(tests) => {
                // `run_with_syscall_races` may repeat a test that has passed, with interruptions at its calls on files
                // and sockets.
                let run_test = |settings: &Settings| run_instance(judge, settings).map(|(run, _)| run);
                tests.run(seed, settings, |settings| rust_harness::run_with_syscall_races(seed, settings, &run_test))?
            }
        };

        // `go test` runs all tests in one process, so isolation can hide a failure. Such a failure replaces the pass.
        let mut fails_only_together = false;
        if failed.is_empty() {
            let run_again = |settings: &Settings| run_instance(judge, settings).map(|(run, _)| run);
            for rerun in self.shared_reruns(seed, run.time, settings) {
                if let Some((shared_run, shared_failures)) = self.find_shared_failure(rerun, settings, &run_again)? {
                    run = shared_run;
                    failed = shared_failures;
                    fails_only_together = true;
                    break;
                }
            }
        }

        self.add_violations(&mut run, &mut failed);

        let failures = failed.into_iter().map(|(test, reason)| failure_of_test(&run, &test, reason)).collect();
        Ok(JudgedRun { run, census, fails_only_together, failures, lab_report: LabReport::default() })
    }

    /// Runs one instance, and returns it with the judge's observations.
    fn run_instance<J: Judge>(
        &self,
        judge: &J,
        settings: &Settings,
        seed: u64,
        schedule: Schedule,
    ) -> Result<(Run, J::Notes), ProgramError> {
        let mut result = judge.run(&self.program, settings, seed, schedule);

        // If a test passes, its paused loops are not reported.
        if let Ok((run, _)) = &mut result
            && run.ending == Ending::Exit(0)
        {
            run.loops.clear();
        }

        // An empty chunk tells the listener that an instance has ended.
        send_to_listener(settings, &[]);
        result
    }

    /// Runs a program whose tests are not isolated.
    fn run_whole_program<J: Judge>(
        &self,
        judge: &mut J,
        settings: &Settings,
        seed: u64,
        schedule: Schedule,
    ) -> Result<(Run, FailedTests, Census), Abort> {
        let (mut run, notes) = self.run_instance(judge, settings, seed, schedule)?;
        let run_again = |settings: &Settings| self.run_instance(judge, settings, seed, schedule).map(|(run, _)| run);
        let mut failed = self.find_failed_tests(&run, settings, &run_again);

        // Exit code 0 does not prove that any test ran. Count them, unless there is other proof or none should run.
        let is_go = self.binary.language == Language::Go;
        let has_surely_run = !failed.is_empty() || J::proves_test_ran(&notes);
        let expects_no_tests = self.scheduling.fault_steps.is_some() || self.binary.wants_list_or_help();
        let census = if has_surely_run || expects_no_tests {
            Census::of(failed.len().max(1))
        } else if is_go {
            let selection = "all tests, unless TestMain calls m.Run";
            self.go_counter.count(&run, selection, &self.program, settings, &run_again)?
        } else {
            count::count_as_one_test(&run)
        };

        // The diagnosis of raftbox follows the program's own output.
        let first_failed_test = failed.first().map_or(WHOLE_PROGRAM, |(test, _)| test).to_owned();
        let mut diagnosis = judge.review(notes, &run, &first_failed_test, &mut failed);
        if is_go {
            diagnosis += &go_output::note_known_limits(&mut failed);
        }
        run.output.extend(diagnosis.as_bytes());
        send_to_listener(settings, diagnosis.as_bytes());
        Ok((run, failed, census))
    }

    /// Returns the reruns that a seed needs, after its tests have passed in `elapsed` of virtual time.
    fn shared_reruns(&self, seed: u64, elapsed: Nanos, settings: &Settings) -> &'static [SharedRerun] {
        if !self.binary.also_together || self.lab_field_names.is_some() {
            return &[];
        }
        // `repeats` says that the user passed a `-count` above 1.
        if self.binary.repeats && seed == 0 {
            return &[SharedRerun::EACH_TEST_ONCE, SharedRerun::EACH_TEST_TWICE];
        }
        match &self.isolation {
            Isolation::PerGoTest(tests) if tests.needs_shared_rerun(seed, elapsed, settings) => {
                &[SharedRerun::EACH_TEST_ONCE]
            }
            _ => &[],
        }
    }

    /// Runs all Go tests in one instance. Returns that run and its failures, or `None` if it passes.
    fn find_shared_failure(
        &self,
        rerun: &SharedRerun,
        settings: &Settings,
        run_instance: RunInstance<'_>,
    ) -> Result<Option<(Run, FailedTests)>, Abort> {
        // The user sees this run only if it fails.
        let mut quiet_settings = Settings { output_listener: None, ..settings.clone() };
        if let Some(flag) = rerun.extra_flag {
            quiet_settings.args.insert(1, flag.to_owned());
        }
        let mut run = run_instance(&quiet_settings)?;
        let mut failed = self.find_failed_tests(&run, &quiet_settings, run_instance);
        if failed.is_empty() {
            return Ok(None);
        }

        for (_, reason) in &mut failed {
            *reason += &format!(" ({})", rerun.condition);
        }
        let note = format!("note: {} in one process, as in `go test`\n", rerun.note);
        run.output.splice(..0, note.bytes());
        send_to_listener(settings, go_output::strip_result_line(&run.output));
        Ok(Some((run, failed)))
    }

    /// Returns the failures of an instance that ran the whole program. Naming a failed Go test can take further runs.
    fn find_failed_tests(&self, run: &Run, settings: &Settings, run_again: RunInstance<'_>) -> FailedTests {
        if self.binary.language == Language::Go && self.scheduling.fault_steps.is_none() {
            return go_output::failed_tests(run, settings, &|| go_output::find_exiting_test(run, settings, run_again));
        }

        // Any other program passes or fails as a whole. Its output usually has a better reason than its exit status.
        let Some(exit_description) = describe_failed_exit(run) else { return Vec::new() };
        let output = String::from_utf8_lossy(&run.output);
        let printed_reason = match self.binary.language {
            Language::Rust => rust_harness::failure_message(&output),
            Language::Wasi => reasons::crash_reason(&output).filter(|reason| !reason.starts_with("raftbox: ")),
            Language::Go => reasons::crash_reason(&output).or_else(|| reasons::last_line(&output)),
        };
        let name = if self.binary.language == Language::Go { lab::FAULTS_TEST_NAME } else { WHOLE_PROGRAM };
        vec![(name.into(), printed_reason.unwrap_or(exit_description))]
    }

    /// Adds the failures that the test framework does not see: assertions that only print a line, and rules of Raft.
    fn add_violations(&self, run: &mut Run, failed: &mut FailedTests) {
        if let Some(violation) = assertions::take(&mut run.output, &mut run.assertions) {
            failed.push((OWN_PROPERTIES.into(), violation));
        }
        if self.scheduling.is_strict {
            failed.extend(raft::broken_rules(run));
        }

        // The last line of the output must agree with the result.
        if !failed.is_empty() && run.output.ends_with(b"\nPASS\n") {
            run.output.truncate(run.output.len() - b"PASS\n".len());
            run.output.extend(b"FAIL\n");
        }
    }

    /// Returns a runner for only one of the tests, if that test can run alone.
    pub(super) fn with_single_test(&self, test: &str) -> Option<Self> {
        match &self.isolation {
            Isolation::PerGoTest(tests) => Some(self.with_go_pattern(&tests.pattern_to_run_alone(test)?)),
            Isolation::PerRustTest(tests) => {
                let isolation = Isolation::PerRustTest(tests.only(test)?);
                Some(self.variant(self.binary.settings.clone(), isolation, self.scheduling.clone()))
            }
            Isolation::SingleInstance => None,
        }
    }

    /// Returns a runner for the Go tests that `go test -run PATTERN` selects.
    pub(super) fn with_go_pattern(&self, pattern: &str) -> Self {
        let settings = go_harness::selecting(&self.binary.settings, pattern);
        // The callers look only at failures, so skipped tests need no counting.
        let can_skip = false;
        let isolation = match go::IsolatedTests::list(&self.program, &settings, can_skip) {
            Some(tests) => Isolation::PerGoTest(tests),
            None => Isolation::SingleInstance,
        };
        self.variant(settings, isolation, self.scheduling.clone())
    }

    /// Returns a runner for the same lab under other steps of `--faults`.
    pub(super) fn with_fault_steps(&self, steps: FaultSteps) -> Self {
        let scheduling = Scheduling { fault_steps: Some(steps), ..self.scheduling.clone() };
        self.variant(self.binary.settings.clone(), Isolation::SingleInstance, scheduling)
    }

    /// Returns a runner with the same machine code. It needs no copy of the module, which is compiled already.
    fn variant(&self, settings: Settings, isolation: Isolation, scheduling: Scheduling) -> Self {
        let name = self.binary.name.clone();
        Self {
            binary: Binary { name, module: Vec::new(), left_out: Vec::new(), settings, ..self.binary },
            program: self.program.clone(),
            isolation,
            go_counter: GoCounter::default(),
            lab_field_names: self.lab_field_names.clone(),
            scheduling,
            subject: self.subject.clone(),
            kept_test: None,
            probes: None,
        }
    }
}

/// Returns the failure of a test. If a limit of the machine or a file that its pack lacks can have caused it, the test
/// has no result.
fn failure_of_test(run: &Run, test: &str, reason: String) -> Failure {
    if let Some(path) = run.withheld_from(test) {
        return Failure::new(test, None, format!("it fails without {path}, which its pack lacks: {reason}"));
    }
    match run.limit_of(test, test == WHOLE_PROGRAM) {
        Some(limit) => Failure::new(test, None, format!("it needs {}", limit.with_advice())),
        // A test has no events, so the number of its clock reads stands in for the event of a failure.
        None => Failure::new(test, Some(run.clock_reads), reason),
    }
}
