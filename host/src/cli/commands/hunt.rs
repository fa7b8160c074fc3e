//! `hunt`: runs many seeds of a scenario, and prints every failure.
//!
//! It shares its flags and its search with `cluster`. This file reads the scenario into a [`Recipe`],
//! which describes a cluster before its build.

use super::search;
use super::search::request::ClusterSearch;
use crate::Error;
use crate::cli::arguments::request::Request;
use crate::cli::output::deferred::DeferredErrors;
use crate::cluster::Recipe;
use crate::environment::Environment;
use crate::paths::is_scenario_file;
use crate::tool::Tool;
use std::io::Write;

/// Runs the command, and returns its exit code.
pub(crate) fn run(
    name: &str,
    request: &Request,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let search = ClusterSearch::new(request, Tool::Hunt, name);

    // This step builds the crate of a guest. The search gets its error too, to record a failed build in its reports.
    let recipe = Recipe::read(name, is_scenario_file(name), &search.changes);
    search::run(search, recipe, environment, out, err)
}
