//! `shrink`: reduces a failing run to as few steps, nodes and clients as possible.
//!
//! The algorithm is in `raftbox_tools::shrink`. This file chooses the run, and `shrunk_run` prints the result.
//!
//! | caller | run | result |
//! |---|---|---|
//! | `shrink` | a run file, or the last failure in this folder | a printed scenario |
//! | `hunt --shrink` | the first seed that violates each property | a printed scenario for each |
//! | `cluster --shrink FILE` | the first failing seed | a cluster file |
//! | `hunt deep` | one failing *walk*, a run of random large steps | its printed steps |
//!
//! A [`Header`] has all that determines a run. A *guest* is a Raft node written for raftbox. The *account* of a
//! violation lists the few events that led to it.

mod shrunk_run;

pub(super) use shrunk_run::{FailingWalk, ShrunkExample, ShrunkRun};

use super::account::{Explainer, SeedAccount};
use super::deferred::DeferredErrors;
use super::last_failure::{FailureKind, LastFailure, PASSES_NOW};
use super::paint::FAINT;
use super::seeds::Jobs;
use super::words::Words;
use super::{EXIT_CODES, Environment, Error, code, files, interrupts, output_if, wrong};
use crate::Summary;
use crate::cluster::{Built, Nodes};
use crate::environment::quoted;
use clap::ValueHint;
use raftbox_event::printable;
use raftbox_event::trace::Keep;
use raftbox_scenario::SHRUNK_MARK;
use raftbox_scenario::compat::kept_releases;
use raftbox_scenario::plan::Header;
use raftbox_tools::search::examples;
use raftbox_tools::shrink::{Shrunk, shrunk_header, told};
use std::io::Write;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Examples:
  raftbox shrink
      reduce the last failure in this folder
  raftbox run chaos --seed 7 --guest my-node.wasm --out 7.run
  raftbox shrink 7.run --guest my-node.wasm --out small.run
  raftbox serve small.run
      watch the result
  raftbox shrink 7.run > small.toml
      save a scenario with the same violation: raftbox run ./small.toml
  raftbox shrink 7.run --property liveness

The output is a scenario file that includes the seed. With --out, raftbox also
writes a run file.";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(super) struct Args {
    /// Run file of a run that violates a property [default: the last failure in this folder]
    #[arg(value_name = "RUN", value_hint = ValueHint::FilePath)]
    run: Option<PathBuf>,
    /// Guest that made the run, if it was not the built-in one; the built-in guest must then pass the result
    #[arg(long, requires = "run", value_name = "FILE", value_hint = ValueHint::FilePath)]
    guest: Option<PathBuf>,
    /// Property that the result must violate [default: the first one that the run violates]
    #[arg(long, value_name = "NAME")]
    property: Option<String>,
    #[command(flatten)]
    jobs: Jobs,
    /// Save the result as a run file
    #[arg(long, value_name = "RUN", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    out: Option<PathBuf>,
}

/// A run to shrink.
struct Original<'a> {
    nodes: &'a Nodes,
    header: &'a Header,
    /// The property that the result must violate, if that is not the first violated one.
    property: Option<&'a str>,
    /// The guest in the printed command.
    guest: Option<&'a Path>,
    /// The error if it violates nothing.
    error_if_passing: &'a str,
}

/// Shrinks a run file, or the last failure. A test shrinks by its own command, which gets the `flags`.
pub(super) fn run(
    args: &Args,
    flags: &Words,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    if let Some(path) = &args.run {
        return shrink_file(path, args, environment, out, err);
    }

    let failure = LastFailure::recall(environment)?;
    if matches!(failure.kind, FailureKind::Test | FailureKind::Lab) {
        return failure.repeat(&Words::new(&["--shrink"]).with(flags), environment, out, err);
    }

    writeln!(err, "shrinking {}: {}", printable(&failure.property), failure.command)?;
    let (built, header) = failure.build(environment, err)?;
    let original = Original {
        nodes: &built.nodes,
        header: &header,
        property: Some(args.property.as_ref().unwrap_or(&failure.property)),
        guest: built.changes.guest.as_deref(),
        error_if_passing: PASSES_NOW,
    };
    shrink_run(&original, args, environment, out, err)
}

fn shrink_file(
    path: &Path,
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let file = files::read_run(path)?;
    let header = &file.header();
    let nodes = &Nodes::from_run_file(path, &file, args.guest.as_deref(), environment)?;

    // The user's guest can come from the run file instead of --guest. The printed command then has a placeholder.
    let has_foreign_main_guest =
        nodes.guests().is_some_and(|guests| guests.except_built_in().any(|(name, _)| name.is_none()));
    let is_own_guest = has_foreign_main_guest && kept_releases::release_of_run(header).is_none();
    let guest = match args.guest.as_deref() {
        None if is_own_guest => Some(Path::new("GUEST.wasm")),
        guest => guest,
    };

    let error_if_passing = &format!("{}: this run violates nothing, so there is nothing to shrink", path.display());
    let original = Original { nodes, header, property: args.property.as_deref(), guest, error_if_passing };
    shrink_run(&original, args, environment, out, err)
}

/// Shrinks a run, prints the result, and saves it. The result still fails, and the exit code says so.
fn shrink_run(
    original: &Original<'_>,
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let &Original { nodes, header, property, guest, error_if_passing } = original;
    if let Some(file) = &args.out {
        files::check_out(file)?;
    }
    if let Some(property) = &args.property {
        check_is_violated(property, nodes, header)?;
    }

    let explainer = &mut Explainer { nodes, threads: args.jobs.threads(), environment, err };
    let Some(shrunk_run) = ShrunkRun::find(explainer, header, property, guest)? else {
        return match interrupts::received() {
            Some(signal) => Ok(signal.code()),
            None => Err(wrong(error_if_passing)),
        };
    };

    shrunk_run.print_scenario(out)?;
    if let Some(file) = &args.out {
        let run_file = nodes.record(&shrunk_header(header, shrunk_run.shrunk.plan), Keep::All)?;
        files::write_run(file, &run_file)?;
        let serve = format!("raftbox serve {}", quoted(&file.to_string_lossy()));
        writeln!(out, "\n{FAINT}# The run is saved in {}; `{serve}` shows it.{FAINT:#}", file.display())?;
    }
    Ok(code::FAILURE)
}

/// Returns an error if the run does not violate a property.
fn check_is_violated(property: &str, nodes: &Nodes, header: &Header) -> Result<(), Error> {
    let rulings = nodes.run(header, &header.bytes(), &nodes.disk(), Keep::Nothing)?.rulings();
    let mut violated: Vec<&str> =
        rulings.iter().filter(|ruling| ruling.is_violated()).map(|ruling| ruling.property).collect();
    violated.dedup();
    if violated.contains(&property) {
        return Ok(());
    }

    let problem = if rulings.iter().any(|ruling| ruling.property == property) {
        "this run does not violate this property"
    } else {
        "there is no such property"
    };
    let violated = if violated.is_empty() { "no property".to_owned() } else { violated.join(", ") };
    Err(wrong(format!("--property {property}: {problem}; the run violates {violated}")))
}

/// The place for the shrunk runs of a search.
#[derive(Clone, Copy)]
pub(super) enum Destination<'a> {
    /// The output gets one for each violated property.
    Output,
    /// This file gets the first failing run.
    File(&'a Path),
}

impl Destination<'_> {
    /// Checks before the search whether the result can be written.
    pub(super) fn check(self) -> Result<(), Error> {
        match self {
            Self::Output => Ok(()),
            Self::File(file) => files::check_new("--shrink", file, SHRUNK_MARK, "shrunk cluster"),
        }
    }

    /// Shrinks the failures of a search.
    pub(super) fn shrink(
        self,
        built: &Built,
        summary: &Summary,
        accounts: &mut [SeedAccount],
        is_text: bool,
        explainer: &mut Explainer<'_>,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        match self {
            Self::Output => print_each_property(built, summary, is_text, explainer, out),
            Self::File(file) => {
                shrink_into_file(built, summary.first(), accounts, file, explainer, &mut output_if(is_text, out))
            }
        }
    }
}

/// Shrinks the first run that violates each property, and prints the result.
fn print_each_property(
    built: &Built,
    summary: &Summary,
    is_text: bool,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<(), Error> {
    // If the scenario names its modules, the shrunk scenario names them too, so its command needs no `--guest`.
    let names_modules = built.scenario.modules().next().is_some();
    let guest = if names_modules { None } else { built.changes.guest.as_deref() };

    for (seed, property) in examples::to_shrink(summary) {
        if interrupts::received().is_some() {
            break;
        }
        let Some(shrunk_run) = ShrunkRun::find(explainer, &built.header(seed), Some(property), guest)? else {
            continue;
        };
        if is_text {
            writeln!(out)?;
            shrunk_run.print_scenario(out)?;
        } else {
            shrunk_run.json().print(out)?;
        }
    }
    Ok(())
}

/// Shrinks a walk, and prints the result as JSON or as verbose text.
pub(super) fn print_walk(
    built: &Built,
    walk: FailingWalk<'_>,
    is_text: bool,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<Option<ShrunkRun>, Error> {
    let Some(shrunk_run) = ShrunkRun::of_walk(built, walk, explainer)? else { return Ok(None) };
    if !is_text {
        shrunk_run.json().print(out)?;
    } else if shrunk_run.rows.is_empty() {
        shrunk_run.print_scenario(out)?;
    } else {
        shrunk_run.print_steps(explainer.environment, out)?;
    }
    Ok(Some(shrunk_run))
}

/// Writes a run of programs as a cluster file, which finds them from its own folder.
pub(super) fn write_cluster(flag: &str, file: &Path, mut run: Shrunk, title: &str) -> Result<(), Error> {
    let folder = file.parent().unwrap_or(Path::new(""));
    run.plan.scenario.place_programs(folder)?;
    let toml = told(&run, title);
    files::write_new(flag, file, toml.as_bytes())?;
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
    let result = ShrunkRun::find_and_save(explainer, &built.header(seed), None, None, save)?;
    let Some(ShrunkRun { shrunk, is_interrupted, seed_account: shrunk_account, .. }) = result else {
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
        shrunk_account.print("Account of the shrunk run", explainer.environment, out)?;
        writeln!(out)?;
    }
    let mut result = format!("{} steps shrunk to {} in {} runs", shrunk.before, shrunk.len(), shrunk.runs);
    if is_interrupted {
        result += ", then interrupted";
    }
    Ok(writeln!(out, "{result}: raftbox cluster {}", quoted(&name))?)
}
