//! Prints a replayed run, and how it compares with its run file.
//!
//! The *digest* of a run is a hash of all its events. The *account* of a violation lists the few events that led to it.
//! A bug fix in raftbox itself can make an old run replay differently, so the output names such a correction.

use super::difference::{self, NO_DIFFERENCE};
use super::json::Replayed;
use super::paint::{BAD, FAINT, GOOD, format_thousands};
use super::{account, frame, opened_link, text};
use crate::Error;
use crate::cli::arguments::output_options::OutputOptions;
use crate::cli::results::account::SeedAccount;
use crate::cli::results::replay::{Comparison, Mode};
use crate::cli::results::report::Report;
use crate::environment::{Environment, quoted};
use raftbox_event::trace::Digest;
use raftbox_scenario::Scenario;
use raftbox_scenario::judgement::first_breach;
use raftbox_tools::search::Conclusion;
use std::io::{self, Write};
use std::path::Path;

/// Prints the part of the text between the story and the digest.
pub(crate) fn print_report(
    report: &Report<'_>,
    accounts: &[SeedAccount],
    output: &OutputOptions,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    if output.is_brief() {
        return text::run::print_replay(report, accounts, environment, out);
    }

    text::run::print_full_result(report, output, environment, out)?;
    for seed_account in accounts {
        account::print(seed_account, &account::title(seed_account.seed), environment, out)?;
    }
    Ok(text::statistics::print_run(report, accounts, out)?)
}

/// Prints the digest of the printed run, and how that run differs from the recording.
pub(crate) fn print_comparison(
    comparison: &Comparison,
    digest: Digest,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let (verdict, style) = match comparison.mode {
        Mode::Repeat if comparison.recorded_digest.is_none() => ("(no digest was recorded)", FAINT),
        Mode::Repeat if comparison.is_same => ("✓ as recorded", GOOD),
        Mode::Repeat => ("✗ not as recorded", BAD),
        Mode::Current if comparison.has_programs => ("(run with the current programs)", FAINT),
        Mode::Current => ("(run with the current node)", FAINT),
        Mode::Recorded(None) => ("(these are the recorded events; another version of raftbox ran them)", FAINT),
        Mode::Recorded(Some(_)) | Mode::Diverged { .. } => {
            ("(these are the recorded events; this version runs them differently)", BAD)
        }
    };
    writeln!(out, "{FAINT}digest      {FAINT:#}{digest}  {style}{verdict}{style:#}")?;

    if let Some(divergence) = comparison.mode.divergence() {
        match divergence.correction {
            Some(correction) => writeln!(out, "{FAINT}corrected   {FAINT:#}{correction}")?,
            None => writeln!(out, "{BAD}✗{BAD:#} no known correction explains the difference")?,
        }
    } else if !comparison.is_same
        && let Some(recorded_digest) = comparison.recorded_digest
    {
        writeln!(out, "{FAINT}recorded    {FAINT:#}{recorded_digest}")?;
    }

    let uses_current_node = matches!(comparison.mode, Mode::Current);
    opened_link::print_release(comparison.recorded_release, uses_current_node, out)?;
    match &comparison.difference {
        Some(difference) => difference::print(difference, ["recorded", "now"], environment, out)?,
        None if uses_current_node => writeln!(out, "{NO_DIFFERENCE}")?,
        None => {}
    }
    Ok(())
}

/// Prints the line for the file of `--out`.
pub(crate) fn print_saved(file: &Path, size: u64, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "{FAINT}saved       {FAINT:#}{} bytes in {}", format_thousands(size), file.display())
}

/// Prints the verdict, and the next commands for the file.
pub(crate) fn print_ending(
    path: &Path,
    report: &Report<'_>,
    conclusion: Conclusion,
    out: &mut dyn Write,
) -> io::Result<()> {
    text::run::print_verdict(report, conclusion, out)?;

    let name = quoted(&path.to_string_lossy());
    let serve = format!("raftbox serve {name}");
    let shrink = format!("raftbox shrink {name}");
    let mut next = vec![(serve.as_str(), "shows it in your browser")];
    if first_breach(&report.failures()).is_some() {
        next.push((&shrink, "prints a small scenario"));
    }
    frame::print_next(&next, out)
}

pub(crate) fn json(comparison: &Comparison, scenario: &Scenario) -> Replayed {
    let corrections = Vec::from_iter(comparison.mode.divergence().and_then(|divergence| divergence.correction));
    Replayed {
        same: comparison.is_same,
        repeated: !matches!(comparison.mode, Mode::Recorded(_)),
        recorded_digest: comparison.recorded_digest.map(|digest| digest.to_string()),
        recorded_release: comparison.recorded_release,
        corrections,
        program: if scenario.has_programs() { Some(scenario.name.clone()) } else { None },
    }
}
