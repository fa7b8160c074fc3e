//! `cluster --harm`: shows that a broken rule of Raft can give a client a wrong answer.
//!
//! A server can break a rule, such as voting twice in a term, without any client noticing. *Harm* is a consequence that
//! a client does see. The library continues such a run from that violation, a [`Breach`], and aims further faults at
//! it. This file tries the failing seeds in turn, and writes the first harmful run as a cluster file.
//!
//! Servers report their steps of Raft as *facts*. A *failpoint* is a place in their code at which raftbox can inject a
//! fault. A [`Header`] has all that determines a run.

use super::explainer::Explainer;
use super::shrinking::write_cluster;
use crate::cli::deadline::EarlyEnd;
use crate::cluster::{Built, with_engine};
use crate::environment::quoted;
use crate::{Error, Summary};
use raftbox_check::Breach;
use raftbox_event::printable;
use raftbox_scenario::plan::Header;
use raftbox_tools::harm::Harm;
use raftbox_tools::hunt::judge;
use std::io::Write;
use std::path::Path;

/// Searches for harm after the first broken rule of each seed, and writes the first run that has some.
pub(crate) fn write(
    file: &Path,
    built: &Built,
    summary: &Summary,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let file_name = file.to_string_lossy();
    let mut reason_for_no_file = "no seed has broken a rule of Raft in its facts";

    for (&seed, failures) in &summary.failed {
        let mut breaches = failures.iter().filter_map(|failure| failure.breach.as_ref());
        let Some(breach) = breaches.find(|breach| breach.is_from_facts()) else { continue };
        if built.scenario.client_programs() == 0 {
            reason_for_no_file = "only a client can see harm, and the cluster has none";
            break;
        }

        let (header, breach) = without_idle_failpoints(built, seed, breach)?;
        match find_harm(built, &header, &breach, explainer)? {
            None => {
                let is_out_of_budget = explainer.deadline.early_end() == Some(EarlyEnd::Budget);
                reason_for_no_file = if is_out_of_budget { "the budget ended" } else { "interrupted" };
                break;
            }
            Some(Harm { found: None, runs, completed }) => {
                writeln!(out, "seed {seed}: no harm in {runs} tries, of which {completed} made all their faults")?;
                reason_for_no_file = "the bug can still do harm, but raftbox has found none";
            }
            Some(Harm { found: Some(run), .. }) => {
                let title =
                    format!("Seed {seed} of {}, with aimed faults after it violates {}", built.name, breach.property);
                write_cluster("--harm", file, run.clone(), &title)?;
                writeln!(out, "seed {seed} does harm with {} more steps: {}", run.before, printable(&run.what))?;
                return Ok(writeln!(out, "to see it: raftbox test {} --seeds {}", quoted(&file_name), run.plan.seed)?);
            }
        }
    }
    Ok(writeln!(out, "{reason_for_no_file}, so {file_name} was not written")?)
}

/// Tries many faults after one violation, and shows the progress. Returns `None` if it has ended early.
fn find_harm(
    built: &Built,
    header: &Header,
    breach: &Breach,
    explainer: &Explainer<'_>,
) -> Result<Option<Harm>, Error> {
    let seed = header.plan.seed;
    let wait = explainer.environment.show_progress(&format!("aiming faults in seed {seed}"));
    let progress = &mut |runs| wait.set_status(&format!("{runs} tries"));
    Ok(built.nodes.find_harm((header, breach), explainer.threads, progress, explainer.deadline.stop_flag())?)
}

/// Returns the header of a seed with its violation. If the programs have no failpoints, the header asks for none.
///
/// If it did, the written file would ask for faults that cannot happen. Once the bug is fixed, it would then have no
/// result instead of a pass. Leaving them out renumbers the events, so the violation is looked up again.
fn without_idle_failpoints(built: &Built, seed: u64, breach: &Breach) -> Result<(Header, Breach), Error> {
    let original = built.header(seed);
    if built.nodes.lacks_failpoints() {
        let mut changed = original.clone();
        changed.plan.scenario.faults.sites = None;

        let failures = with_engine!(built.nodes.engine()?, |engine| judge(engine, &changed))?.broken;
        let mut breaches = failures.into_iter().filter_map(|failure| failure.breach);
        if let Some(same) = breaches.find(|other| other.property == breach.property) {
            return Ok((changed, same));
        }
    }
    Ok((original, breach.clone()))
}
