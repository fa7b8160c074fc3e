//! Judges the Raft lab of a course with a `Watcher`, which checks the lab's RPCs. Also passes the steps of `--faults` to the lab.

use super::judge::{Failed, Judge};
use crate::Error;
use raftbox_course::faults::{Plan, VARIABLE};
use raftbox_course::{NO_PANIC, Names, Options, Report, Watcher};
use raftbox_event::Micros;
use raftbox_programs::{Ending, Failure, Monitor, Outcome as Run, Program, Schedule, Settings};
use raftbox_scenario::mistake::{Mistake, find};
use raftbox_scenario::reader::read_file;
use raftbox_tools::error::wrong;
use std::collections::BTreeMap;
use std::path::Path;

/// The name of a failure under raftbox's own faults.
pub(super) const FAULTS: &str = "faults";

/// The steps that replace the tests.
#[derive(Clone, Debug)]
pub(crate) enum Steps {
    /// All that the seed draws.
    Drawn,
    /// Those with these numbers.
    Only(Vec<usize>),
}

impl Steps {
    pub(super) fn flags(&self) -> String {
        match self {
            Self::Drawn => " --faults".into(),
            Self::Only(numbers) if numbers.is_empty() => " --faults --steps 0".into(),
            Self::Only(numbers) => {
                format!(" --faults --steps {}", Vec::from_iter(numbers.iter().map(usize::to_string)).join(","))
            }
        }
    }

    pub(super) fn plan(&self, seed: u64) -> Plan {
        let mut plan = Plan::of(seed);
        if let Self::Only(numbers) = self {
            plan.steps.retain(|step| numbers.contains(&step.number));
        }
        plan
    }

    /// Returns the settings with the steps of a seed.
    pub(super) fn settings(&self, settings: &Settings, seed: u64) -> Settings {
        let mut own = settings.clone();
        own.environment.insert(0, (VARIABLE.into(), self.plan(seed).encode()));
        own
    }
}

/// Reads the optional file in the folder of the tests that gives the lab's own names for the fields of RPCs.
pub(super) fn names(Settings { environment, disk, .. }: &Settings) -> Result<Names, Error> {
    let folder = environment.iter().find(|(name, _)| name == "PWD").map_or("", |(_, folder)| folder);
    let (file, mut names) = (Path::new(folder).join(Names::FILE), Names::default());
    let text = String::from_utf8(disk.read(&file))
        .map_err(|_| wrong(format!("{}: this is not UTF-8; save it as UTF-8", file.display())))?;
    let (path, placed) = (file.to_string_lossy(), |mistake: Mistake| wrong(mistake.to_string()));
    for (key, name) in read_file::<BTreeMap<String, String>>(&path, &text).map_err(placed)? {
        names.add(&key, &name).map_err(|what| placed(Mistake::at(&path, &text, find(&text, &key), what)))?;
    }
    Ok(names)
}

/// Adds the watcher's finding to the failures of one test process, and returns the text to print after its output.
fn explain(report: &mut Report, run: &Run, test: &str, failed: &mut Failed) -> String {
    let Some(finding) = report.finding.clone() else { return String::new() };
    let start = if run.output.is_empty() || run.output.ends_with(b"\n") { "" } else { "\n" };
    if run.ending == Ending::WrongStep {
        *failed = vec![(test.to_owned(), finding.summary())];
        return format!("{start}--- FAIL: {test}: raftbox stopped it at the first wrong step\n{finding}");
    }
    // A panic or a wrong applied command can end a test at any moment. A diagnosis of missing progress does not explain such a failure.
    let is_sudden = |what: &str| {
        ["panic: ", "apply error", " applies "].iter().any(|word| what.contains(word)) && !what.contains("timed out")
    };
    let Some((_, what)) = failed.first_mut().filter(|(_, what)| finding.property == NO_PANIC || !is_sudden(what))
    else {
        report.finding = None;
        return String::new();
    };
    *what = format!("{what}; {}", finding.summary());
    format!("{start}--- raftbox has a diagnosis for {test}\n{finding}")
}

/// Passes the reports of one instance to a watcher.
struct Watching {
    watcher: Watcher,
    /// For each process, the server whose goroutine prints next.
    printers: BTreeMap<u32, u64>,
}

impl Monitor for Watching {
    fn report(&mut self, now: Micros, pid: u32, record: &[u8], saved: &[u8]) -> bool {
        self.watcher.record(now, pid, record, saved)
    }

    fn stops(&self) -> bool {
        self.watcher.has_found()
    }

    fn label(&mut self, pid: u32, server: u64) {
        self.printers.insert(pid, server);
    }

    fn printed(&mut self, now: Micros, pid: u32, bytes: &[u8]) {
        self.watcher.note_output(pid, bytes);
        self.watcher.printed(now, self.printers.remove_entry(&pid), bytes);
    }
}

/// Judges the tests of a lab in one seed.
pub(super) struct Lab {
    options: Options,
    /// The sum of the tests so far.
    pub(super) report: Report,
    has_failed: bool,
}

impl Lab {
    /// `records` says whether the report has all events.
    pub(super) fn new(names: &Names, records: bool) -> Self {
        let mut options = Options::default();
        (options.names, options.records) = (names.clone(), records);
        Self { options, report: Report::default(), has_failed: false }
    }
}

impl Judge for Lab {
    type Notes = Report;

    fn run(
        &self,
        program: &Program,
        settings: &Settings,
        seed: u64,
        schedule: Schedule,
    ) -> Result<(Run, Report), Failure> {
        let monitor = Watching { watcher: Watcher::new(self.options.clone()), printers: BTreeMap::new() };
        let (run, mut monitor) = program.run_monitored(settings, seed, schedule, monitor)?;
        let report = monitor.watcher.finish(run.time / 1_000, run.ending != Ending::Exit(0));
        Ok((run, report))
    }

    /// Whether the lab has sent an RPC.
    fn has_worked(report: &Report) -> bool {
        report.rpcs > 0
    }

    fn review(&mut self, mut report: Report, run: &Run, test: &str, failed: &mut Failed) -> String {
        let account = explain(&mut report, run, test, failed);
        if !self.has_failed && !failed.is_empty() {
            // The recording of the first failed test replaces that of a test that has passed.
            (self.report.recording, self.has_failed) = (None, true);
        }
        self.report.add(report);
        account
    }
}
