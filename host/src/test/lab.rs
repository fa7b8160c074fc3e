//! Judges a *lab*: a student's Raft in Go, with the tests of a university course.
//!
//! raftbox builds a lab so that it reports each RPC to the host. A [`Watcher`] checks these reports against the rules
//! of Raft. `Runner` creates one [`LabJudge`] for each seed, which gives each execution of the program a new watcher.
//!
//! The watcher's [`Report`] can have a *finding*, of one of two kinds:
//!
//! - A *wrong step* breaks a rule, and stops the test at once. This finding becomes the failure of the test.
//! - A *diagnosis* explains why a test has failed by itself. It is appended to the test's own message.
//!
//! This file also reads the student's own names for the fields of RPCs.

use super::judge::{FailedTests, Judge};
use crate::Error;
use raftbox_course::{NO_PANIC, Names, Options, Report, Watcher};
use raftbox_event::Micros;
use raftbox_programs::{Ending, Monitor, Outcome as Run, Program, ProgramError, Schedule, Settings};
use raftbox_scenario::mistake::{Mistake, find};
use raftbox_scenario::reader::read_file;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::collections::BTreeMap;
use std::path::Path;

/// Under `--faults`, no test of the course runs. A failure then has this name in place of a test's name.
pub(super) const FAULTS_TEST_NAME: &str = "faults";

/// Reads the student's own names for the fields of RPCs, from an optional file in the folder of the tests.
pub(super) fn read_field_names(settings: &Settings) -> Result<Names, Error> {
    // A missing file reads as empty, which leaves the default names.
    let folder = settings.environment.iter().find(|(name, _)| name == "PWD").map_or("", |(_, folder)| folder);
    let file = Path::new(folder).join(Names::FILE);
    let path = file.to_string_lossy();
    let text = files::text(&file, &settings.disk.read(&file), "file with the names of fields")?;
    let entries: BTreeMap<String, String> = read_file(&path, &text).map_err(|mistake| wrong(mistake.to_string()))?;

    let mut names = Names::default();
    for (key, name) in entries {
        if let Err(message) = names.add(&key, &name) {
            let key_location = find(&text, &key);
            return Err(wrong(Mistake::at(&path, &text, key_location, message).to_string()));
        }
    }
    Ok(names)
}

/// Judges the tests of a lab in one seed.
pub(super) struct LabJudge {
    watcher_options: Options,
    /// The sum of the reports of all tests so far.
    pub(super) report: Report,
    has_failed_test: bool,
}

impl LabJudge {
    pub(super) fn new(field_names: &Names) -> Self {
        let mut watcher_options = Options::default();
        watcher_options.names = field_names.clone();
        watcher_options.records = false;
        Self { watcher_options, report: Report::default(), has_failed_test: false }
    }

    /// Makes the report include a *recording*: all events of one test, which the web page can play.
    pub(super) fn with_recording(mut self) -> Self {
        self.watcher_options.records = true;
        self
    }
}

impl Judge for LabJudge {
    type Notes = Report;

    /// Runs the program once, under a new watcher. The report counts only if the caller passes it to `review`.
    fn run(
        &self,
        program: &Program,
        settings: &Settings,
        seed: u64,
        schedule: Schedule,
    ) -> Result<(Run, Report), ProgramError> {
        let watcher = Watcher::new(self.watcher_options.clone());
        let monitor = WatcherMonitor { watcher, printing_server_by_pid: BTreeMap::new() };
        let (run, mut monitor) = program.run_monitored(settings, seed, schedule, monitor)?;

        let has_failed = run.ending != Ending::Exit(0);
        let report = monitor.watcher.finish(run.time.as_micros(), has_failed);
        Ok((run, report))
    }

    /// A test that has sent an RPC was not skipped.
    fn proves_test_ran(report: &Report) -> bool {
        report.rpcs > 0
    }

    /// Amends the failures of a test, and adds its report to the sum. Returns the text to print after its output.
    fn review(&mut self, mut report: Report, run: &Run, test: &str, failed: &mut FailedTests) -> String {
        let explanation = apply_finding(&mut report, run, test, failed);

        // The sum has one recording. That of the first failed test replaces that of a test that has passed.
        if !self.has_failed_test && !failed.is_empty() {
            self.report.recording = None;
            self.has_failed_test = true;
        }
        self.report.add(report);
        explanation
    }
}

/// Puts the watcher's finding into `failed`, the names and reasons of a run's failed tests.
///
/// Returns the text to print after the output. A finding that explains no failure is removed from the report.
fn apply_finding(report: &mut Report, run: &Run, test: &str, failed: &mut FailedTests) -> String {
    let Some(finding) = &report.finding else { return String::new() };
    let line_break = if run.output.is_empty() || run.output.ends_with(b"\n") { "" } else { "\n" };

    // The watcher has stopped the test, so Go could not print its result.
    if run.ending == Ending::WrongStep {
        *failed = vec![(test.to_owned(), finding.summary())];
        return format!("{line_break}--- FAIL: {test}: raftbox stopped it at the first wrong step\n{finding}");
    }

    // Only the diagnosis of a panic can explain a sudden failure. One of missing progress, for example, cannot.
    let is_about_panic = finding.property == NO_PANIC;
    if let Some((_, reason)) = failed.first_mut()
        && (is_about_panic || !is_sudden_failure(reason))
    {
        *reason += &format!("; {}", finding.summary());
        return format!("{line_break}--- raftbox has a diagnosis for {test}\n{finding}");
    }

    report.finding = None;
    String::new()
}

/// Whether a test has failed by a panic or a wrong applied command. Both can end it at any moment.
fn is_sudden_failure(reason: &str) -> bool {
    const MARKERS: [&str; 3] = ["panic: ", "apply error", " applies "];
    // Go reports the timeout of a test as a panic too.
    MARKERS.iter().any(|marker| reason.contains(marker)) && !reason.contains("timed out")
}

/// Connects a watcher to the simulated machine, which calls it for each report and each output of the program.
struct WatcherMonitor {
    watcher: Watcher,
    /// Several Raft servers can share a process. So before a goroutine prints, the process names its server in a
    /// *label*. A label holds only for the next output.
    printing_server_by_pid: BTreeMap<u32, u64>,
}

impl Monitor for WatcherMonitor {
    fn report(&mut self, now: Micros, pid: u32, record: &[u8], saved_state: &[u8]) -> bool {
        self.watcher.record(now, pid, record, saved_state)
    }

    /// Ends the test at its first wrong step. The machine asks after each report.
    fn stops(&self) -> bool {
        self.watcher.has_found()
    }

    fn label(&mut self, pid: u32, server: u64) {
        self.printing_server_by_pid.insert(pid, server);
    }

    fn printed(&mut self, now: Micros, pid: u32, bytes: &[u8]) {
        self.watcher.note_output(pid, bytes);
        let pid_and_server = self.printing_server_by_pid.remove_entry(&pid);
        self.watcher.printed(now, pid_and_server, bytes);
    }
}
