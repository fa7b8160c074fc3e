//! The flags and the output of `go test` for the Raft lab of a course.
//!
//! A *lab* is a student's Raft with the tester of its course. raftbox *watches* a lab: it checks the rules of Raft on
//! its RPCs. With `--faults`, a seed draws numbered *steps*, such as crashes, which replace the tests.
//! The *account* of a failure lists the few events that led to it.

use super::bug_report::BugReport;
use super::json::Line;
use super::paint::{FAINT, format_thousands};
use super::{Environment, Error, interrupts, wrong};
use crate::checked_lesson::Checked;
use crate::site::html::HtmlWriter;
use crate::test::{FaultSteps, Runner, ShrunkFaults};
use clap::ValueHint;
use raftbox_course::Report;
use raftbox_event::units::seconds;
use raftbox_explain::watched_run;
use serde_json::json;
use std::io::Write;
use std::path::PathBuf;

#[derive(clap::Args, Debug, Default)]
#[command(next_help_heading = "Raft lab of a course")]
pub(super) struct Course {
    /// Run the lab's Raft under raftbox's own random faults, in place of the tests
    #[arg(long, conflicts_with_all = ["pack", "svg"])]
    faults: bool,
    /// Keep only the steps of --faults with these numbers, as --shrink prints them
    #[arg(long, value_name = "N,N", value_delimiter = ',', requires = "faults")]
    steps: Option<Vec<usize>>,
    /// Write the cluster of the first failure as one page, without the sources
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, conflicts_with = "pack", help_heading = "Files to write")]
    html: Option<PathBuf>,
    #[command(flatten)]
    bug_report: BugReport,
    /// Leave the verdict to the lab's tester, and do not watch the RPCs
    #[arg(long, conflicts_with_all = ["faults", "html", "report"])]
    pub(super) no_watch: bool,
}

impl Course {
    /// Returns the steps that replace the tests, or `None` without `--faults`.
    pub(super) fn fault_steps(&self) -> Option<FaultSteps> {
        if !self.faults {
            return None;
        }
        match &self.steps {
            Some(numbers) => Some(FaultSteps::Only(numbers.clone())),
            None => Some(FaultSteps::All),
        }
    }

    /// Checks before the build whether the report and the page can be written.
    pub(super) fn check_files(&self, environment: &Environment) -> Result<(), Error> {
        self.bug_report.check()?;
        if let Some(file) = &self.html {
            HtmlWriter::prepare(file, environment)?;
        }
        Ok(())
    }

    /// Returns an error if a flag needs a lab, and the program is none.
    pub(super) fn check_is_lab(&self, runner: &Runner) -> Result<(), Error> {
        let needs_lab = self.faults || self.html.is_some() || self.bug_report.report.is_some();
        if runner.is_lab() || !needs_lab {
            return Ok(());
        }

        let requirements = "it needs ClientEnd.Call, and a function Make(peers, me, persister, applyCh)";
        Err(wrong(format!(
            "--faults, --html and --report are for the Raft lab of a course, and {} is none: {requirements}",
            runner.binary.name
        )))
    }

    /// Writes the report and the page of a seed, if the user wants them.
    pub(super) fn write_report_and_page(
        &self,
        runner: &Runner,
        seed: u64,
        has_failed: bool,
        environment: &Environment,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        // Both files need the events of the seed, so it runs again to record them.
        let needs_events = self.html.is_some() || (self.bug_report.is_wanted() && has_failed);
        let recording =
            if needs_events && interrupts::received().is_none() { runner.record_lab_run(seed)? } else { None };

        let mut account = recording.as_ref().and_then(|run| watched_run::account(&run.header(), &|| run.events()));
        if let Some(account) = &mut account {
            account.command = Some(runner.command_for_seed(seed));
        }
        self.bug_report.write(account.iter(), out)?;

        let Some(file) = &self.html else { return Ok(()) };
        if interrupts::received().is_some() {
            return Ok(());
        }
        let Some(recording) = recording else {
            return Err(wrong("--html: the test has started no Raft, so there is nothing to show"));
        };

        // The page includes the lesson that the account recommends.
        let lesson = match account.as_ref().and_then(|account| account.lab.as_ref()) {
            Some(lab) if !lab.lesson.is_empty() => Some(Checked::read(&lab.lesson, environment)?),
            _ => None,
        };
        HtmlWriter::prepare(file, environment)?.write_recorded(&recording, account.as_ref(), lesson.as_ref())?;
        Ok(writeln!(out, "saved seed {seed} in {}; open it in a browser", file.display())?)
    }
}

/// Prints how many RPCs, leaders and committed entries raftbox has observed in the lab, over all seeds.
pub(super) fn print_observations(report: &Report, out: &mut dyn Write) -> Result<(), Error> {
    let rpcs = format_thousands(report.rpcs);
    let leaders = format_thousands(report.leaders);
    let entries = format_thousands(report.committed);
    Ok(writeln!(out, "  {FAINT}watched: RPCs {rpcs}, leaders {leaders}, committed entries {entries}{FAINT:#}")?)
}

/// Prints the few steps that a failing seed of `--faults` needs, as text or as JSON.
pub(super) fn print_steps(seed: u64, fewest: &ShrunkFaults, is_text: bool, out: &mut dyn Write) -> Result<(), Error> {
    let ShrunkFaults { runner, plan, original_step_count: before, runs, finding, failure } = fewest;
    let after = plan.steps.len();
    let command = runner.command_for_seed(seed);
    let message = failure.as_ref().map_or("", |failure| &failure.what);

    if !is_text {
        let mut steps = Vec::new();
        for step in &plan.steps {
            steps.push(json!({ "number": step.number, "at_us": step.at, "text": step.to_string() }));
        }
        let shrunk = json!({ "name": "faults", "message": message, "before": before, "after": after, "steps": steps });
        return Ok(Line::ShrunkTest { seed, command, shrunk }.print(out)?);
    }

    let cluster = match plan.snapshots {
        0 => format!("{} servers and no snapshots", plan.servers),
        interval => format!("{} servers and a snapshot every {interval} entries", plan.servers),
    };
    writeln!(out, "\nseed {seed} needs {after} of its {before} steps, with {cluster} (shrunk in {runs} runs)")?;
    for step in &plan.steps {
        writeln!(out, "{:>10}    {step}", seconds(step.at))?;
    }

    match finding {
        Some(finding) => write!(out, "\n{finding}")?,
        None => writeln!(out, "\n  ✗ {message}")?,
    }
    Ok(writeln!(out, "  {FAINT}{command}{FAINT:#}")?)
}
