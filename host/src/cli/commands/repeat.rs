//! Runs the last failure again, with the user's current code: for a bare `replay`, and to shrink a test.

use super::execute;
use crate::Error;
use crate::cli::arguments::request::Request;
use crate::cli::arguments::subject_flags;
use crate::cli::output::deferred::DeferredErrors;
use crate::cli::output::frame;
use crate::cli::results::last_failure::{LastFailure, PASSES_NOW};
use crate::cli::results::runs::Runs;
use crate::cli::work::last_events;
use crate::cli::work::last_failure::build_cluster;
use crate::cli::{exit_code, interrupts};
use crate::environment::Environment;
use crate::subject::Subject;
use std::ffi::OsString;
use std::io::{self, Write};

/// Runs a failure with the user's further flags, which are those of the command that repeats it.
pub(crate) fn with_flags(
    failure: &LastFailure,
    flags: &[OsString],
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    if !matches!(failure.runs.subject, Subject::Scenario(_) | Subject::Link { .. }) {
        let parsed = subject_flags::parse("raftbox replay", failure.runs.clone(), flags)?;
        return request(failure, &parsed, environment, out, err);
    }

    let args = subject_flags::parse_run(flags)?.repeating(&failure.runs)?;
    let runs = args.runs();
    compare_with_last_run(failure, &runs, environment, out, err, |out, err| {
        execute::run_or_search(args, environment, out, err)
    })
}

/// Runs the request that repeats the last failure.
pub(crate) fn request(
    failure: &LastFailure,
    request: &Request,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    compare_with_last_run(failure, &request.runs, environment, out, err, |out, err| {
        execute::search(request, environment, out, err)
    })
}

/// Prints the command of a repetition, and calls `repeat`. After an edit of a cluster, it says where the events first
/// differ. A pass without an input that the failure needs is no result.
fn compare_with_last_run(
    failure: &LastFailure,
    runs: &Runs,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
    repeat: impl FnOnce(&mut DeferredErrors<'_>, &mut dyn Write) -> Result<u8, Error>,
) -> Result<u8, Error> {
    // If the seed fails again, its events replace these.
    let earlier_events = last_events::recall(environment);
    frame::print_command(runs, None, out, err)?;
    let exit_code = repeat(out, err)?;
    out.flush()?;

    // The command has printed the warnings of this build already.
    let has_result = exit_code != exit_code::INVALID_INPUT && interrupts::received().is_none();
    if has_result
        && let Some(earlier_events) = earlier_events
        && let Some((built, header)) = build_cluster(runs, environment, &mut io::sink())?
        && (exit_code != exit_code::FAILURE || header.bytes() != earlier_events.identity())
    {
        last_events::compare(&earlier_events, &built.nodes, &header, environment, err)?;
    }

    let missing_inputs = failure.describe_missing_inputs();
    for missing in &missing_inputs {
        writeln!(err, "warning: {missing}")?;
    }
    if exit_code == exit_code::SUCCESS {
        if !missing_inputs.is_empty() {
            writeln!(err, "no result: this pass does not show that the bug is fixed")?;
            return Ok(exit_code::NO_RESULT);
        }
        writeln!(err, "note: {PASSES_NOW}")?;
    }
    Ok(exit_code)
}
