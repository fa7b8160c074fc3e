//! `cluster --harm`: continues failing runs with aimed faults, and saves the first one in which a client gets a wrong
//! answer.

use super::explainer::Explainer;
use super::shrinking::write_cluster;
use crate::cli::interrupts;
use crate::cli::output::waiting::Waiting;
use crate::cluster::{Built, with_engine};
use crate::environment::quoted;
use crate::{Error, Summary};
use raftbox_check::Breach;
use raftbox_event::printable;
use raftbox_scenario::SHRUNK_MARK;
use raftbox_scenario::plan::Header;
use raftbox_tools::files;
use raftbox_tools::harm::Harm;
use raftbox_tools::hunt::judge;
use std::io::Write;
use std::path::Path;

/// Checks before the search whether the result can be written.
pub(crate) fn check(file: &Path) -> Result<(), Error> {
    files::check_new("--harm", file, SHRUNK_MARK, "cluster with aimed faults")
}

/// Continues each seed from its first broken rule of Raft. Writes the first run in which a client sees harm as a
/// cluster file.
pub(crate) fn write(
    file: &Path,
    built: &Built,
    summary: &Summary,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let (name, mut why) = (file.to_string_lossy(), "no seed has broken a rule of Raft in its facts");
    for (&seed, failures) in &summary.failures {
        let Some(wrong) = failures.iter().filter_map(|one| one.breach.as_ref()).find(|it| it.is_from_facts()) else {
            continue;
        };
        if built.scenario.client_programs() == 0 {
            why = "only a client can see harm, and the cluster has none";
            break;
        }
        let (header, wrong) = without_idle_failpoints(built, seed, wrong)?;
        let mut waiting = Waiting::new(explainer.environment, explainer.err);
        let progress = &mut |runs| waiting.update(|| format!("aiming faults in seed {seed}: {runs} tries"));
        let harm = built.nodes.find_harm((&header, &wrong), explainer.threads, progress, interrupts::stop_flag());
        drop(waiting);
        let Some(Harm { found, runs, completed }) = harm? else {
            why = "interrupted";
            break;
        };
        let Some(found) = found else {
            writeln!(out, "seed {seed}: no harm in {runs} tries, of which {completed} made all their faults")?;
            why = "the bug can still do harm, but raftbox has found none";
            continue;
        };
        let title = format!("Seed {seed} of {}, with aimed faults after it violates {}", built.name, wrong.property);
        write_cluster("--harm", file, found.clone(), &title)?;
        writeln!(out, "seed {seed} does harm with {} more steps: {}", found.before, printable(&found.what))?;
        return Ok(writeln!(out, "to see it: raftbox cluster {}", quoted(&name))?);
    }
    Ok(writeln!(out, "{why}, so {name} was not written")?)
}

/// Returns the plan of a seed with its wrong step. If the programs have no failpoints, the plan asks for none.
///
/// A cluster file that asks for them has no result after a fix. Leaving them out renumbers the events.
fn without_idle_failpoints(built: &Built, seed: u64, wrong: &Breach) -> Result<(Header, Breach), Error> {
    let original = built.header(seed);
    if built.nodes.lacks_failpoints() {
        let mut changed = original.clone();
        changed.plan.scenario.faults.sites = None;

        let failures = with_engine!(built.nodes.engine()?, |engine| judge(engine, &changed))?.failures;
        let mut breaches = failures.into_iter().filter_map(|failure| failure.breach);
        if let Some(same) = breaches.find(|breach| breach.property == wrong.property) {
            return Ok((changed, same));
        }
    }
    Ok((original, wrong.clone()))
}
