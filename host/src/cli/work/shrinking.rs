//! Shrinks one failing run of a cluster, and explains the result. The algorithm is in `raftbox_tools::shrink`.
//!
//! A [`Header`] has all that determines a run. The *account* of a violation lists the few events that led to it. A
//! *walk* is a run of random *large steps*, such as "S2 times out until it leads".

use super::explainer::Explainer;
use crate::Error;
use crate::cli::deadline::EarlyEnd;
use crate::cli::output::shrunk_run::describe_size;
use crate::cli::results::account::SeedAccount;
use crate::cli::results::shrunk_run::{FailingWalk, ShrunkRun};
use crate::cluster::{Built, with_engine};
use crate::compat::releases;
use crate::environment::{ENDS_SEEDS, quoted};
use raftbox_event::printable;
use raftbox_scenario::compat::kept_releases;
use raftbox_scenario::plan::Header;
use raftbox_tools::files::Sealed;
use raftbox_tools::hunt::judge;
use raftbox_tools::shrink::{Shrunk, shrunk_header, told};
use raftbox_tools::steps;
use std::path::Path;

/// Shrinks a walk.
pub(crate) fn shrink_walk(
    built: &Built,
    walk: FailingWalk<'_>,
    explainer: &mut Explainer<'_>,
) -> Result<Option<ShrunkRun>, Error> {
    shrink(explainer, &built.header(walk.seed), Some(walk.property), built.changes.guest.as_deref())
}

/// Shrinks a run, and keeps its violation of `property`, or its first one. `guest` is only for the printed command.
///
/// Returns `None` if the run violates nothing, or a signal came before any result. The end of a budget always leaves a
/// result.
pub(crate) fn shrink(
    explainer: &mut Explainer<'_>,
    header: &Header,
    property: Option<&str>,
    guest: Option<&Path>,
) -> Result<Option<ShrunkRun>, Error> {
    shrink_and_save(explainer, header, property, guest, &mut |_| ())
}

/// Shrinks a run as [`shrink`] does, and passes each better result to `save`.
pub(crate) fn shrink_and_save(
    explainer: &mut Explainer<'_>,
    header: &Header,
    property: Option<&str>,
    guest: Option<&Path>,
    save: &mut dyn FnMut(&Shrunk),
) -> Result<Option<ShrunkRun>, Error> {
    let Explainer { nodes, threads, environment, .. } = *explainer;
    let deadline = &explainer.deadline;

    // There is no result before the first trial.
    let mut grace = Some(deadline.grace());
    let wait = environment.show_progress("shrinking");
    let mut failed_runs = 0;
    let on_progress = &mut |best: &Shrunk, is_better: bool| {
        grace = None;
        if is_better {
            failed_runs += 1;
            save(best);
        }
        wait.set_status(&format!("{failed_runs} of {} runs still failed; {}", best.runs, describe_size(best)));
    };
    let shrunk = nodes.shrink(header, property, environment, threads, on_progress, deadline.stop_flag())?;
    drop((wait, grace));
    let Some(shrunk) = shrunk else { return Ok(None) };

    // The states after each step and the account need further runs, so a signal leaves them out. The end of the budget
    // does so only for servers, whose runs take seconds.
    let early_end = deadline.early_end();
    let mut rows = Vec::new();
    let mut seed_account = None;
    let has_cheap_runs = !header.plan.scenario.has_programs();
    if early_end.is_none() || (early_end == Some(EarlyEnd::Budget) && has_cheap_runs) {
        let header = &shrunk_header(header, shrunk.plan.clone());
        if shrunk.is_row() {
            rows = with_engine!(nodes.engine()?, |engine| steps::follow(engine, header))?;
        }
        seed_account = explain(explainer, header, &shrunk)?;
    }

    let guest_flag = guest.map(|guest| format!(" --guest {}", quoted(&guest.to_string_lossy())));
    Ok(Some(ShrunkRun {
        shrunk,
        seed: header.plan.seed,
        scenario_name: printable(&header.plan.scenario.name).into(),
        guest_flag: guest_flag.unwrap_or_default(),
        release: kept_releases::release_of_run(header).and_then(releases::version_if_outdated),
        early_end,
        seed_account,
        rows,
    }))
}

/// Returns the account of a result, with the faults that it needs. `header` is that of the result.
fn explain(explainer: &mut Explainer<'_>, header: &Header, shrunk: &Shrunk) -> Result<Option<SeedAccount>, Error> {
    let nodes = explainer.nodes;
    let _progress = explainer.environment.show_progress("explaining the shrunk run");
    let failures = with_engine!(nodes.engine()?, |engine| judge(engine, header))?.broken;
    let mut breaches = failures.iter().filter_map(|failure| failure.breach.as_ref());
    let Some(breach) = breaches.find(|breach| breach.property == shrunk.property) else { return Ok(None) };
    // The first Ctrl-C only ends the shrinking, and its best result still gets an account.
    let account = nodes.account(header, breach, &failures, false, explainer.environment, &ENDS_SEEDS)?;
    let Some(mut account) = account else { return Ok(None) };
    if explainer.early_end().is_some() {
        return Ok(Some(SeedAccount::new(header, account)));
    }

    // If the result has only large steps (`is_row`), they are just counted. Any other result runs again without each of
    // its faults, to find those that it needs.
    let stop = explainer.deadline.stop_flag();
    let needed_faults = if shrunk.is_row() {
        Some(format!("{} of its {} steps; this is the shrunk run", shrunk.len(), shrunk.before))
    } else {
        nodes.find_needed_faults(header, explainer.threads, stop)?.map(|needed| needed.words())
    };
    account.needed = nodes.try_usual_choices(header, needed_faults, stop)?;
    Ok(Some(SeedAccount::new(header, account)))
}

/// Writes a run of ordinary servers as a cluster file. The paths of their programs become relative to that file.
pub(crate) fn write_cluster(flag: &str, file: &Path, mut run: Shrunk, title: &str) -> Result<(), Error> {
    let folder = file.parent().unwrap_or(Path::new(""));
    run.plan.scenario.place_programs(folder)?;
    Sealed::SCENARIO.write(flag, file, &told(&run, title)).map(drop)
}
