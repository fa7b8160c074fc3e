//! `cluster`: runs a cluster of programs, which are ordinary servers, with one seed or many.
//!
//! It shares its flags and its search with `hunt`. But it prints its result as `go test` does, and a
//! single seed as `run` does. This file reads the cluster file into a `Recipe`, which describes a cluster before its
//! build.

use super::search;
use super::search::request::ClusterSearch;
use crate::Error;
use crate::cli::arguments::request::Request;
use crate::cli::output::deferred::DeferredErrors;
use crate::cluster::Recipe;
use crate::environment::Environment;
use crate::tool::Tool;
use raftbox_tools::error::wrong;
use std::io::Write;

/// Runs the command, and returns its exit code.
pub(crate) fn run(
    name: &str,
    request: &Request,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let is_file = true;
    let recipe = Recipe::read(name, is_file, &request.runs.changes)?;
    if !recipe.scenario.has_programs() {
        let problem = "there is no table [program]; it says what the nodes run, for example go = \"./server\"";
        return Err(wrong(format!(
            "{name}: {problem}. `raftbox run` and `raftbox test` take scenarios of Raft guests"
        )));
    }

    let search = ClusterSearch::new(request, Tool::Cluster, name);
    search::run(search, Ok(recipe), environment, out, err)
}
