//! The flags and the output of `go test` for the Raft lab of a course.

use super::bug_report::BugReport;
use super::json::Line;
use super::paint::{FAINT, format_thousands};
use super::{Environment, Error, interrupts, output_if, wrong};
use crate::checked_lesson::Checked;
use crate::site::html::Page;
use crate::test::{Fewest, Runner, Steps};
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
    pub(super) fn steps(&self) -> Option<Steps> {
        self.faults.then(|| self.steps.clone().map_or(Steps::Drawn, Steps::Only))
    }

    /// Checks before the build whether the page can be written.
    pub(super) fn check(&self, environment: &Environment) -> Result<(), Error> {
        self.bug_report.check()?;
        self.html.as_ref().map_or(Ok(()), |file| Page::find(file, environment).map(drop))
    }

    /// Refuses these flags for a program that is no lab.
    pub(super) fn admit(&self, runner: &Runner) -> Result<(), Error> {
        if runner.is_watched() || !self.faults && self.html.is_none() && self.bug_report.report.is_none() {
            return Ok(());
        }
        let lab = "it needs ClientEnd.Call, and a function Make(peers, me, persister, applyCh)";
        Err(wrong(format!(
            "--faults, --html and --report are for the Raft lab of a course, and {} is none: {lab}",
            runner.binary.name
        )))
    }

    /// Writes the report and the page of a seed, if the user wants that.
    pub(super) fn write(
        &self,
        runner: &Runner,
        seed: u64,
        has_failed: bool,
        environment: &Environment,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        let is_wanted = self.html.is_some() || self.bug_report.is_wanted() && has_failed;
        let run = if is_wanted && interrupts::received().is_none() { runner.film(seed)? } else { None };
        let mut account = run.as_ref().and_then(|run| watched_run::account(&run.header(), &|| run.events()));
        account.iter_mut().for_each(|account| account.command = Some(runner.repeating(seed)));
        self.bug_report.write(account.iter(), out)?;
        let Some(file) = self.html.as_ref().filter(|_| interrupts::received().is_none()) else { return Ok(()) };
        let run = run.ok_or_else(|| wrong("--html: the test has started no Raft, so there is nothing to show"))?;
        let lesson = account.as_ref().and_then(|account| account.lab.clone()).unwrap_or_default().lesson;
        let lesson = (!lesson.is_empty()).then(|| Checked::read(&lesson, environment)).transpose()?;
        Page::find(file, environment)?.write_recorded(&run, account.as_ref(), lesson.as_ref())?;
        Ok(writeln!(out, "saved seed {seed} in {}; open it in a browser", file.display())?)
    }
}

/// Prints how many RPCs, leaders and committed entries raftbox has observed in the lab, over all seeds.
pub(super) fn print_observations(report: &Report, is_text: bool, out: &mut dyn Write) -> Result<(), Error> {
    let out = &mut output_if(is_text, out);
    let [rpcs, leaders, entries] = [report.rpcs, report.leaders, report.committed].map(format_thousands);
    Ok(writeln!(out, "  {FAINT}watched: RPCs {rpcs}, leaders {leaders}, committed entries {entries}{FAINT:#}")?)
}

/// Prints the few steps that a seed of `--faults` needs.
pub(super) fn print_steps(seed: u64, fewest: &Fewest, is_text: bool, out: &mut dyn Write) -> Result<(), Error> {
    let Fewest { runner, plan, before, runs, finding, failure } = fewest;
    let (command, message) = (runner.repeating(seed), failure.as_ref().map_or("", |failure| &failure.what));
    if !is_text {
        let steps = Vec::from_iter(
            plan.steps.iter().map(|step| json!({ "number": step.number, "at_us": step.at, "text": step.to_string() })),
        );
        let shrunk =
            json!({ "name": "faults", "message": message, "before": before, "after": steps.len(), "steps": steps });
        return Ok(Line::ShrunkTest { seed, command, shrunk }.print(out)?);
    }
    let snapshots = if plan.snapshots == 0 {
        "no snapshots".into()
    } else {
        format!("a snapshot every {} entries", plan.snapshots)
    };
    let (count, servers) = (plan.steps.len(), plan.servers);
    writeln!(
        out,
        "\nseed {seed} needs {count} of its {before} steps, with {servers} servers and {snapshots} (shrunk in {runs} runs)"
    )?;
    plan.steps.iter().try_for_each(|step| writeln!(out, "{:>10}    {step}", seconds(step.at)))?;
    let account = finding.as_ref().map_or_else(|| format!("  ✗ {message}\n"), ToString::to_string);
    Ok(writeln!(out, "\n{account}  {FAINT}{command}{FAINT:#}")?)
}
