//! `--shrink` of a search: reduces failing runs to as few steps, nodes and clients as possible.
//!
//! `hunt` prints a scenario for each violated property. `cluster` writes its first failing seed as a cluster file. The
//! *account* of a violation lists the few events that led to it.

use super::request::Destination;
use crate::cli::interrupts;
use crate::cli::output::deferred::output_if;
use crate::cli::output::{account, shrunk_run};
use crate::cli::results::account::SeedAccount;
use crate::cli::results::shrunk_run::ShrunkRun;
use crate::cli::work::explainer::Explainer;
use crate::cli::work::shrinking::{self, write_cluster};
use crate::cluster::Built;
use crate::{Error, Summary};
use raftbox_tools::files;
use raftbox_tools::search::examples;
use raftbox_tools::shrink::Shrunk;
use std::io::Write;
use std::path::Path;

/// Shrinks the failures of a search.
pub(crate) fn run(
    destination: Destination<'_>,
    built: &Built,
    summary: &Summary,
    accounts: &mut [SeedAccount],
    is_text: bool,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<(), Error> {
    match destination {
        Destination::Output => shrink_each_property(built, summary, is_text, explainer, out),
        Destination::File(file) => {
            shrink_into_file(built, summary.first(), accounts, file, explainer, &mut output_if(is_text, out))
        }
    }
}

/// Shrinks the first run that violates each property, and prints the result.
fn shrink_each_property(
    built: &Built,
    summary: &Summary,
    is_text: bool,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<(), Error> {
    // If the scenario names its modules, the shrunk scenario names them too, so its command needs no `--guest`.
    let names_modules = built.scenario.modules().next().is_some();
    let guest = if names_modules { None } else { built.changes.guest.as_deref() };

    for (index, (seed, property)) in examples::to_shrink(summary).into_iter().enumerate() {
        // The end of a budget leaves one result.
        if interrupts::received().is_some() || (index > 0 && explainer.early_end().is_some()) {
            break;
        }
        let Some(shrunk_run) = shrinking::shrink(explainer, &built.header(seed), Some(property), guest)? else {
            continue;
        };
        if is_text {
            writeln!(out)?;
            shrunk_run::print_scenario(&shrunk_run, out)?;
        } else {
            shrunk_run::json(&shrunk_run).print(out)?;
        }
    }
    Ok(())
}

/// Shrinks the run of a failed seed into a cluster file. The account of that seed gets the faults that it needs.
fn shrink_into_file(
    built: &Built,
    failed_seed: Option<u64>,
    accounts: &mut [SeedAccount],
    file: &Path,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let name = file.to_string_lossy();
    let Some(seed) = failed_seed else {
        return Ok(writeln!(out, "no seed failed, so {name} was not written")?);
    };

    // The file gets each better result at once. Only the final write reports errors.
    // A pipe or a device cannot be overwritten, so it gets only that write.
    let title = format!("Reduced from seed {seed} of {}", built.name);
    let write = |shrunk: &Shrunk| write_cluster("--shrink", file, shrunk.clone(), &title);
    let save = &mut |better: &Shrunk| {
        if !files::is_device(file) {
            drop(write(better));
        }
    };
    // The two `None`s choose no particular property and no guest.
    let result = shrinking::shrink_and_save(explainer, &built.header(seed), None, None, save)?;
    let Some(ShrunkRun { shrunk, early_end, seed_account: shrunk_account, .. }) = result else {
        match interrupts::received() {
            Some(_) => writeln!(out, "interrupted, so {name} was not written")?,
            None => writeln!(out, "seed {seed} violates no property, so {name} was not written")?,
        }
        return Ok(());
    };
    write(&shrunk)?;

    let needed_faults = shrunk_account.as_ref().and_then(|shrunk| shrunk.account.needed.as_ref());
    if let Some(original) = accounts.iter_mut().find(|account| account.seed == seed) {
        original.account.needed = needed_faults.map(|needed| format!("in the shrunk run: {needed}"));
    }

    if let Some(shrunk_account) = &shrunk_account {
        account::print(shrunk_account, "Account of the shrunk run", explainer.environment, out)?;
        writeln!(out)?;
    }
    Ok(shrunk_run::print_saved_cluster(&shrunk, early_end, file, out)?)
}
