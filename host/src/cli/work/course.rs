//! Checks and writes the files of a *lab*: a student's Raft with the tester of its course.
//!
//! The files are the Markdown report of `--report`, and the web page of `--html`. Both have the *account* of a failure:
//! the few events that led to it.

use crate::Error;
use crate::checked_lesson::Checked;
use crate::cli::arguments::request::{Outputs, Request};
use crate::cli::interrupts;
use crate::cli::output::bug_report;
use crate::environment::Environment;
use crate::site::html::HtmlWriter;
use crate::test::Runner;
use raftbox_explain::watched_run;
use raftbox_tools::error::wrong;
use raftbox_tools::masking::Secrets;
use std::io::Write;

/// Checks before the build whether the page can be made.
pub(crate) fn check_files(flags: &Outputs, environment: &Environment) -> Result<(), Error> {
    if let Some(file) = &flags.paths.html {
        HtmlWriter::prepare(file, environment)?;
    }
    Ok(())
}

/// Returns an error if a flag needs a lab, and the program is none.
pub(crate) fn check_is_lab(request: &Request, runner: &Runner) -> Result<(), Error> {
    let flags = &request.outputs;
    let has_faults = request.runs.changes.scheduling.fault_steps.is_some();
    let needs_lab = has_faults || flags.paths.html.is_some() || flags.bug_report.report.is_some();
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
pub(crate) fn write_report_and_page(
    flags: &Outputs,
    runner: &Runner,
    seed: u64,
    has_failed: bool,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    // Both files need the events of the seed, so it runs again to record them.
    let needs_events = flags.paths.html.is_some() || (bug_report::is_wanted(&flags.bug_report) && has_failed);
    let recording = if needs_events && interrupts::received().is_none() { runner.record_lab_run(seed)? } else { None };

    let mut account = recording.as_ref().and_then(|run| watched_run::account(&run.header(), &|| run.events()));
    if let Some(account) = &mut account {
        account.command = Some(runner.command_for_seed(seed));
    }
    bug_report::write(&flags.bug_report, account.iter(), &Secrets::default(), out)?;

    let Some(file) = &flags.paths.html else { return Ok(()) };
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
