//! Remembers the last failure in each folder, for `show`, `shrink`, `keep` and `replay` without an argument.
//!
//! The record is the command that repeats the failure. It lies in the cache, because programs see their own folder: a
//! file there could change their runs. For a cluster, `last_events` also keeps the events of the failure.

use super::last_events;
use super::plan::{PreparedRun, RunSource};
use super::project::folder_hash;
use crate::Error;
use crate::cli::arguments::command_line::{Cli, Command};
use crate::cli::output::frame;
use crate::cli::results::last_failure::{FailureKind, LastFailure};
use crate::cli::words::Words;
use crate::cluster::Built;
use crate::environment::Environment;
use clap::Parser as _;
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
    if let Some(file) = file(environment) {
        cache::keep(&file, &serde_json::to_vec(failure)?);
    }

    // The cache can be missing or read-only. A bare command would then take nothing, or an older failure.
    if !recall(environment).is_ok_and(|stored| stored.command == failure.command) {
        return frame::print_next(&[(&failure.command, "repeats the failure")], out);
    }
    frame::print_next_after_failure(failure, seed_among_several, out)
}

/// Reads the last failure of the current folder.
pub(crate) fn recall(environment: &Environment) -> Result<LastFailure, Error> {
    let bytes = file(environment).and_then(|file| fs::read(file).ok()).unwrap_or_default();
    let stored = cache::intact(&bytes).and_then(|json| serde_json::from_slice(json).ok());
    stored.ok_or_else(|| wrong("raftbox knows no failure in this folder; `raftbox test` searches for one"))
}

/// Builds the cluster of a violation, and returns it with the header of the run that has failed.
pub(crate) fn build(
    failure: &LastFailure,
    environment: &Environment,
    err: &mut dyn Write,
) -> Result<(Built, Header), Error> {
    if failure.kind == FailureKind::Violation
        && let Some(cluster) = build_cluster(&failure.words(), environment, err)?
    {
        return Ok(cluster);
    }
    Err(wrong(format!(
        "the last failure ({}) violates no property, so it has no account; this repeats it:\n  {}",
        failure.property, failure.command
    )))
}

/// Builds the cluster of a command that runs one seed, and returns it with the header of that run. Returns `None` for
/// other commands.
pub(crate) fn build_cluster(
    words: &Words,
    environment: &Environment,
    err: &mut dyn Write,
) -> Result<Option<(Built, Header)>, Error> {
    match Cli::try_parse_from(words.arguments()).ok().and_then(|cli| cli.command) {
        Some(Command::Run(args)) => {
            let PreparedRun { built, header, .. } = RunSource::of(&args)?.build(&args, environment, err)?;
            Ok(Some((built, header)))
        }
        Some(Command::Cluster(args)) => {
            let built = args.recipe()?.build(environment, err)?;
            let header = built.header(args.flags.options.single_seed().unwrap_or(built.default_seed()));
            Ok(Some((built, header)))
        }
        _ => Ok(None),
    }
}

fn file(environment: &Environment) -> Option<PathBuf> {
    Some(environment.cache.as_ref()?.join(format!("failure-{}.memo", folder_hash())))
}
