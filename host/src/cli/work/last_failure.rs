//! Remembers the last failure in each folder, for `show`, `shrink`, `keep` and `replay` without an argument.
//!
//! The record lies in the cache, because programs see their own folder: a file
//! there could change their runs. For a cluster, `last_events` also keeps the events of the failure.

use super::last_events;
use super::plan::{PreparedRun, RunSource};
use super::project::folder_hash;
use crate::Error;
use crate::cli::arguments::subject_flags;
use crate::cli::output::frame;
use crate::cli::results::last_failure::{FailureKind, LastFailure, NO_FAILURE};
use crate::cli::results::runs::Runs;
use crate::cluster::{Built, Recipe};
use crate::environment::Environment;
use crate::subject::Subject;
use raftbox_scenario::plan::Header;
use raftbox_sim::cache;
use raftbox_tools::error::wrong;
use std::fs;
use std::io::{self, Write};
use std::path::PathBuf;

/// Stores a failure for the current folder, and prints the commands that take it.
pub(crate) fn remember(failure: &LastFailure, environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
    remember_one_of(failure, None, environment, out)
}

/// Does the same for a search. If that has several causes, `seed_among_several` is the seed of this failure.
pub(crate) fn remember_one_of(
    failure: &LastFailure,
    seed_among_several: Option<u64>,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    last_events::forget(environment);
    if let Some(file) = file(environment)
        && let Ok(record) = serde_json::to_vec(failure)
    {
        cache::keep(&file, &record);
    }

    // The cache can be missing or read-only. A bare command would then take nothing, or an older failure.
    let command = failure.runs.to_string();
    if !recall(environment).is_ok_and(|stored| stored.runs.to_string() == command) {
        return frame::print_next(&[(&command, "repeats the failure")], out);
    }
    frame::print_next_after_failure(failure, seed_among_several, out)
}

/// Reads the last failure of the current folder.
pub(crate) fn recall(environment: &Environment) -> Result<LastFailure, Error> {
    let bytes = file(environment).and_then(|file| fs::read(file).ok()).unwrap_or_default();
    let stored = cache::intact(&bytes).and_then(|json| serde_json::from_slice(json).ok());
    stored.ok_or_else(|| wrong(NO_FAILURE))
}

/// Builds the cluster of a violation, and returns it with the header of the run that has failed.
pub(crate) fn build(
    failure: &LastFailure,
    environment: &Environment,
    err: &mut dyn Write,
) -> Result<(Built, Header), Error> {
    if failure.kind == FailureKind::Violation
        && let Some(cluster) = build_cluster(&failure.runs, environment, err)?
    {
        return Ok(cluster);
    }
    Err(wrong(format!(
        "the last failure ({}) violates no property, so it has no account; this repeats it:\n  {}",
        failure.property, failure.runs
    )))
}

/// Builds the cluster of one run, and returns it with the header of that run. Returns `None` for tests and searches.
pub(crate) fn build_cluster(
    runs: &Runs,
    environment: &Environment,
    err: &mut dyn Write,
) -> Result<Option<(Built, Header)>, Error> {
    match &runs.subject {
        _ if runs.seeds.is_some() && runs.chosen_seed().is_none() => Ok(None),
        // A link has its own seed.
        Subject::Link { .. } if runs.seeds.is_some() => Ok(None),
        Subject::Scenario(_) | Subject::Link { .. } => {
            let args = subject_flags::parse_run(&[])?.repeating(runs)?;
            let PreparedRun { built, header, .. } = RunSource::of(&args)?.build(&args, environment, err)?;
            Ok(Some((built, header)))
        }
        Subject::Cluster(name) => {
            let is_file = true;
            let built = Recipe::read(name, is_file, &runs.changes)?.build(environment, err)?;
            let header = built.header(runs.chosen_seed().unwrap_or(built.default_seed()));
            Ok(Some((built, header)))
        }
        Subject::Module(_) | Subject::Go(_) | Subject::Cargo(_) => Ok(None),
    }
}

fn file(environment: &Environment) -> Option<PathBuf> {
    Some(environment.cache.as_ref()?.join(format!("failure-{}.memo", folder_hash())))
}
