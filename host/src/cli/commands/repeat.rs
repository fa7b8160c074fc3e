//! Runs the command of the last failure again, with the user's current code: for a bare `replay`, and to shrink a test.

use super::nested::Dispatch;
use crate::Error;
use crate::cli::output::deferred::DeferredErrors;
use crate::cli::results::last_failure::{LastFailure, PASSES_NOW};
use crate::cli::words::Words;
use crate::cli::work::last_events;
use crate::cli::work::last_failure::build_cluster;
use crate::cli::{exit_code, interrupts};
use crate::environment::Environment;
use std::io::{self, Write};

/// Runs the command of a failure with more flags. After an edit of a cluster, it says where the events first differ.
pub(crate) fn run(
    failure: &LastFailure,
    flags: &Words,
    dispatcher: &dyn Dispatch,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    // If the seed fails again, its events replace these.
    let earlier_events = last_events::recall(environment);
    let words = failure.words().with(flags);
    let exit_code = dispatcher.execute_in_place(&words, environment, out, err)?;
    out.flush()?;

    // The command has printed the warnings of this build already.
    let has_result = exit_code != exit_code::INVALID_INPUT && interrupts::received().is_none();
    if has_result
        && let Some(earlier_events) = earlier_events
        && let Some((built, header)) = build_cluster(&words, environment, &mut io::sink())?
        && (exit_code != exit_code::FAILURE || header.bytes() != earlier_events.identity())
    {
        last_events::compare(&earlier_events, &built.nodes, &header, environment, err)?;
    }

    if exit_code == exit_code::SUCCESS {
        writeln!(err, "note: {PASSES_NOW}")?;
    }
    Ok(exit_code)
}
