//! Runs a [`Request`] with the command of its subject. All commands that stand for another one end here.

use super::{cargo, cluster, go, hunt, run, test_program};
use crate::Error;
use crate::cli::arguments::request::Request;
use crate::cli::arguments::run::{Args as RunArgs, Seeds};
use crate::cli::output::deferred::DeferredErrors;
use crate::cli::work::outputs;
use crate::environment::Environment;
use crate::subject::Subject;
use raftbox_tools::error::wrong;
use std::io::Write;

/// Runs a search, and returns its exit code.
pub(crate) fn search(
    request: &Request,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let request = &mut request.clone();
    request.fill_budget_with_seeds();

    outputs::check(request)?;
    match &request.runs.subject {
        Subject::Scenario(name) => hunt::run(name, request, environment, out, err),
        Subject::Cluster(name) => cluster::run(name, request, environment, out, err),
        Subject::Module(module) => test_program::run(module, request, environment, out, err),
        Subject::Go(tests) => go::run(tests, request, environment, out, err),
        Subject::Cargo(words) => cargo::run(words, request, environment, out, err),
        Subject::Link { .. } => Err(wrong("a link has one run, so it takes no seeds")),
    }
}

/// Runs the subcommand `run`. With a range of seeds, that is a search.
pub(crate) fn run_or_search(
    args: RunArgs,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    match args.seed {
        Some(Seeds::Many(_)) => search(&args.into_search()?, environment, out, err),
        Some(Seeds::One(_)) | None => run::run(&args, environment, out, err),
    }
}
