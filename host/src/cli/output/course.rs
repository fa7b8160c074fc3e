//! Prints the results of a *lab*: a student's Raft with the tester of its course.
//!
//! raftbox *watches* a lab: it checks the rules of Raft on its RPCs. With `--faults`, a seed draws numbered *steps*,
//! such as crashes, which replace the tests.

use super::json::Line;
use super::paint::{FAINT, format_thousands};
use crate::Error;
use crate::test::ShrunkFaults;
use raftbox_course::Report;
use raftbox_event::units::seconds;
use serde_json::json;
use std::io::Write;

/// Prints how many RPCs, leaders and committed entries raftbox has observed in the lab, over all seeds.
pub(crate) fn print_observations(report: &Report, out: &mut dyn Write) -> Result<(), Error> {
    let rpcs = format_thousands(report.rpcs);
    let leaders = format_thousands(report.leaders);
    let entries = format_thousands(report.committed);
    Ok(writeln!(out, "  {FAINT}watched: RPCs {rpcs}, leaders {leaders}, committed entries {entries}{FAINT:#}")?)
}

/// Prints the few steps that a failing seed of `--faults` needs, as text or as JSON.
pub(crate) fn print_steps(
    seed: u64,
    fewest: &ShrunkFaults,
    is_cancelled: bool,
    is_text: bool,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let ShrunkFaults { runner, plan, original_step_count: before, runs, finding, failure } = fewest;
    let after = plan.steps.len();
    let command = runner.command_for_seed(seed);
    let message = failure.as_ref().map_or("", |failure| &failure.what);

    if !is_text {
        let mut steps = Vec::new();
        for step in &plan.steps {
            steps.push(json!({ "number": step.number, "at_us": step.at, "text": step.to_string() }));
        }
        let shrunk = json!({
            "name": "faults",
            "message": message,
            "before": before,
            "after": after,
            "steps": steps,
            "interrupted": is_cancelled,
        });
        return Ok(Line::ShrunkTest { seed, command, shrunk }.print(out)?);
    }

    let cluster = match plan.snapshots {
        0 => format!("{} servers and no snapshots", plan.servers),
        interval => format!("{} servers and a snapshot every {interval} entries", plan.servers),
    };
    let verb = if is_cancelled { "fails with" } else { "needs" };
    writeln!(out, "\nseed {seed} {verb} {after} of its {before} steps, with {cluster} (shrunk in {runs} runs)")?;
    for step in &plan.steps {
        writeln!(out, "{:>10}    {step}", seconds(step.at))?;
    }

    match finding {
        Some(finding) => write!(out, "\n{finding}")?,
        None => writeln!(out, "\n  ✗ {message}")?,
    }
    Ok(writeln!(out, "  {FAINT}{command}{FAINT:#}")?)
}
