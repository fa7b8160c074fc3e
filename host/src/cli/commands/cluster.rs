//! `cluster`: runs a cluster of programs, which are ordinary servers, with one seed or many.
//!
//! It shares its flags and its search with `hunt`. But it prints its result as `go test` does, and a
//! single seed as `run` does. This file reads the cluster file into a `Recipe`, which describes a cluster before its
//! build.

use super::search;
use super::search::request::{self, Destination};
use crate::Error;
use crate::cli::arguments::cluster::Args;
use crate::cli::output::deferred::DeferredErrors;
use crate::environment::Environment;
use crate::tool::Tool;
use raftbox_tools::error::wrong;
use std::io::Write;

/// Runs the command, and returns its exit code.
pub(crate) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let name = args.file.to_string_lossy();
    let recipe = args.recipe()?;
    if !recipe.scenario.has_programs() {
        let problem = "there is no table [program]; it says what the nodes run, for example go = \"./server\"";
        return Err(wrong(format!(
            "{name}: {problem}. `raftbox run` and `raftbox hunt` take scenarios of Raft guests"
        )));
    }

    let search = request::of_flags(&args.flags, Tool::Cluster, &name, args.shrink.as_deref().map(Destination::File));
    search::run(search, Ok(recipe), environment, out, err)
}
