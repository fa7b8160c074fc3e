//! Checks all files and outputs of a `raftbox test` before its first seed.
//!
//! A search checks its own inputs when it starts. That is too late for the second file of a long search, so this file
//! checks the later ones ahead.

use super::plan::Plan;
use crate::cli::arguments::request::Request;
use crate::cli::commands::search::request::ClusterSearch;
use crate::cli::commands::test_program;
use crate::cli::work::outputs;
use crate::cluster::{Recipe, Servers};
use crate::environment::Environment;
use crate::paths::is_scenario_file;
use crate::subject::Subject;
use crate::tool::Tool;
use crate::{Error, pack};
use raftbox_scenario::Program;
use raftbox_tools::error::wrong;
use std::io;
use std::path::Path;

/// Returns an error for the first mistake in a plan. If a program does not compile, it returns that request instead.
pub(super) fn check<'a>(plan: &'a Plan, environment: &Environment) -> Result<Option<&'a Request>, Error> {
    if plan.requests().count() == 1 {
        return Ok(None);
    }
    check_files_of_one_search(plan)?;

    // Reading is quick, so all mistakes that it finds come before the first build.
    let mut recipes = Vec::new();
    for request in plan.requests() {
        outputs::check(request)?;
        match read(request) {
            Ok(Some(recipe)) => {
                let name = request.runs.subject.name();
                ClusterSearch::new(request, Tool::Hunt, &name).check_scenario(&recipe.scenario)?;
                recipes.push((request, recipe));
            }
            Ok(None) => {}
            Err(Error::Build(_)) => return Ok(Some(request)),
            Err(error) => return Err(error),
        }
    }

    // The first search builds its programs at once anyway. Most kept files have the same ones.
    let first_request = plan.requests().next();
    let mut built_programs: Vec<Vec<Program>> = Vec::new();
    for (request, recipe) in recipes {
        let programs = Vec::from_iter(recipe.scenario.programs().map(|(_, program)| program.clone()));
        if built_programs.contains(&programs)
            || programs.is_empty()
            || pack::is_one(Path::new(&request.runs.subject.name()))
        {
            continue;
        }
        built_programs.push(programs);
        if first_request.is_some_and(|first| std::ptr::eq(first, request)) {
            continue;
        }
        match Servers::build(&recipe.scenario, environment, &mut io::sink()) {
            Ok(_) => {}
            Err(Error::Build(_)) => return Ok(Some(request)),
            Err(error) => return Err(error),
        }
    }
    Ok(None)
}

/// Refuses an output that holds only one search, if several would write it.
fn check_files_of_one_search(plan: &Plan) -> Result<(), Error> {
    type Has = fn(&Request) -> bool;
    let flags: [(&str, Has); 3] = [
        ("--pack", |request| request.execution.pack.is_some()),
        ("--data", |request| request.outputs.measuring.data.is_some()),
        ("--plot", |request| request.outputs.measuring.plot.is_some()),
    ];
    for (flag, has_flag) in flags {
        let writers = plan.requests().filter(|request| has_flag(request));
        let names = Vec::from_iter(writers.map(|request| request.runs.subject.name()));
        if names.len() > 1 {
            let names = names.join(", ");
            return Err(wrong(format!(
                "{flag} holds one search, but there are several: {names}. Name only one of them"
            )));
        }
    }
    Ok(())
}

/// Reads the files of a request, and returns its cluster if it has one.
fn read(request: &Request) -> Result<Option<Recipe>, Error> {
    let changes = &request.runs.changes;
    match &request.runs.subject {
        Subject::Scenario(name) => Recipe::read(name, is_scenario_file(name), changes).map(Some),
        Subject::Cluster(name) => {
            let is_file = true;
            Recipe::read(name, is_file, changes).map(Some)
        }
        Subject::Module(module) => test_program::read(module).map(|_| None),
        Subject::Go(tests) => tests.flags().map(|_| None),
        Subject::Cargo(_) | Subject::Link { .. } => Ok(None),
    }
}
