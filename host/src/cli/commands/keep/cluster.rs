//! Drafts the *kept file* of a cluster's violation, a regression test that survives edits, and checks the written file.
//!
//! A failing seed is no such test, because each edit of the code gives it another run. So the library searches for a
//! *situation*: a mix of faults with which many seeds fail in the same way.
//!
//! A *walk* is a run of random *large steps*, such as "S2 times out until it leads". Those do not depend on timing, so
//! the few steps of a shrunk walk are tried first. A [`Header`] has all that determines a run.

use super::draft::{Draft, Keeping, RUNS_OF_OTHERS, RUNS_OF_SERVERS, split_off_candidate};
use crate::cli::deadline::Deadline;
use crate::cli::output::shrunk_run::describe_size;
use crate::cli::results::last_failure::PASSES_NOW;
use crate::cli::work::last_failure;
use crate::cluster::scripts::is_script;
use crate::cluster::{Built, Changes, Recipe, with_engine};
use crate::paths::folder_of;
use crate::{Error, pack};
use raftbox_check::Breach;
use raftbox_scenario::plan::Header;
use raftbox_tools::error::wrong;
use raftbox_tools::hunt::judge;
use raftbox_tools::keep::cluster::Found;
use raftbox_tools::keep::{Limits, Measured};
use raftbox_tools::shrink::{Shrunk, shrunk_header, told};
use std::io;
use std::path::Path;

/// Builds the cluster of the last failure again, and searches for its kept file. Returns `None` if no other
/// seed has failed in the same way.
pub(crate) fn draft(keeping: &Keeping<'_>) -> Result<Option<Draft>, Error> {
    let (built, header) = &last_failure::build(keeping.failure, keeping.environment, &mut io::sink())?;
    if built.name.is_empty() || pack::is_one(Path::new(&built.name)) {
        return Err(wrong("a kept file refers to your sources, so it cannot come from a link or a pack"));
    }
    let deadline = &Deadline::after(Some(keeping.budget()));
    let breach = violation_in(keeping, built, header)?.ok_or_else(|| wrong(PASSES_NOW))?;
    let path = keeping.choose_path(project_folder(built))?;

    if built.scenario.faults.walk
        && let Some(draft) = draft_large_steps(keeping, built, header, &path, deadline)?
    {
        return Ok(Some(draft));
    }

    let default_runs = if built.scenario.has_programs() { RUNS_OF_SERVERS } else { RUNS_OF_OTHERS };
    let find = |limits: Limits<'_>| built.nodes.find_situation((header, &breach), limits);
    Ok(match keeping.with_limits(keeping.runs_max(default_runs), deadline, find)? {
        Found::Best(measured) => {
            let (candidate, measured) = split_off_candidate(*measured);
            let description = candidate.situation.to_string();
            let kept = built.kept_scenario(folder_of(&path), candidate.situation);
            Some(Draft { path, own_scenario: String::new(), kept, description, measured })
        }
        Found::Nothing => None,
    })
}

/// Drafts a file with the shrunk steps of a walk. Returns `None` if they are no reliable test.
fn draft_large_steps(
    keeping: &Keeping<'_>,
    built: &Built,
    header: &Header,
    path: &Path,
    deadline: &Deadline,
) -> Result<Option<Draft>, Error> {
    // The shrunk scenario would name its modules by paths that are wrong from the folder of the kept file.
    if built.scenario.modules().next().is_some() {
        return Ok(None);
    }
    let Some(shrunk) = shrink(keeping, built, header)?.filter(Shrunk::is_row) else { return Ok(None) };
    let small_header = &shrunk_header(header, shrunk.plan.clone());
    let Some(breach) = violation_in(keeping, built, small_header)? else { return Ok(None) };

    let measure = |limits: Limits<'_>| built.nodes.measure_row((small_header, &breach), limits, keeping.environment);
    let measured = keeping.with_limits(keeping.args.runs.unwrap_or(RUNS_OF_OTHERS), deadline, measure)?;
    let is_usable = |measured: &Measured<_>| measured.rate.seeds_needed().is_some() || measured.is_cut_short;
    let Some(measured) = measured.filter(is_usable) else { return Ok(None) };

    let (candidate, mut measured) = split_off_candidate(measured);
    measured.total_runs += shrunk.runs;
    Ok(Some(Draft {
        path: path.to_owned(),
        own_scenario: told(&shrunk, &format!("Shrunk from {}, seed {}.", built.name, header.plan.seed)) + "\n",
        description: format!("{} large steps", shrunk.len()),
        kept: built.kept_nodes(folder_of(path), candidate.situation),
        measured,
    }))
}

/// Shrinks a walk, in at most half of the budget. The other half is for its measurement.
fn shrink(keeping: &Keeping<'_>, built: &Built, header: &Header) -> Result<Option<Shrunk>, Error> {
    let deadline = Deadline::after(Some(keeping.budget() / 2));
    let mut grace = Some(deadline.grace());
    let wait = keeping.environment.show_progress("shrinking");
    let progress = &mut |best: &Shrunk, _| {
        grace = None;
        wait.set_status(&format!("{} runs; {}", best.runs, describe_size(best)));
    };

    let property = Some(keeping.failure.property.as_str());
    let threads = keeping.args.jobs.threads();
    built.nodes.shrink(header, property, keeping.environment, threads, progress, deadline.stop_flag())
}

/// Checks that the written file fails with `seed`, which has failed while the search measured the failure rate.
pub(crate) fn check_file(keeping: &Keeping<'_>, path: &Path, seed: u64) -> Result<(), Error> {
    let is_file = true;
    let recipe = Recipe::read(&path.to_string_lossy(), is_file, &Changes::default())?;
    let built = recipe.build(keeping.environment, &mut io::sink())?;
    match violation_in(keeping, &built, &built.header(seed))? {
        Some(_) => Ok(()),
        None => Err(Error::File(format!(
            "seed {seed} failed in the measurement, but passes in {0}; raftbox has removed {0} again",
            path.display()
        ))),
    }
}

/// Runs a plan, and returns its violation of the property that has failed.
fn violation_in(keeping: &Keeping<'_>, built: &Built, header: &Header) -> Result<Option<Breach>, Error> {
    let _progress = keeping.environment.show_progress(&format!("running seed {}", header.plan.seed));
    let failures = with_engine!(built.nodes.engine()?, |engine| judge(engine, header))?.broken;
    let mut breaches = failures.into_iter().filter_map(|failure| failure.breach);
    Ok(breaches.find(|breach| breach.property == keeping.failure.property))
}

/// Returns the folder in which `raftbox test` looks for the kept files of a cluster.
fn project_folder(built: &Built) -> &Path {
    match &built.changes.guest {
        _ if built.scenario.has_programs() => folder_of(Path::new(&built.name)),
        Some(guest) if guest.is_dir() => guest,
        Some(guest) if is_script(guest) => folder_of(guest),
        // A module is usually in a build folder, which is not under version control.
        _ => Path::new("."),
    }
}
