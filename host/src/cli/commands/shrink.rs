//! `shrink`: reduces a run file, or the last failure in this folder, to as few steps, nodes and clients as possible.
//!
//! It prints the result as a scenario. A [`Header`] has all that determines a run. A *guest* is a Raft node written for
//! raftbox.

use super::repeat;
use crate::Error;
use crate::cli::arguments::execution::real_time;
use crate::cli::arguments::request::Request;
use crate::cli::arguments::shrink::Args;
use crate::cli::deadline::Deadline;
use crate::cli::output::deferred::DeferredErrors;
use crate::cli::output::paint::FAINT;
use crate::cli::output::shrunk_run;
use crate::cli::results::last_failure::{FailureKind, PASSES_NOW};
use crate::cli::work::explainer::Explainer;
use crate::cli::work::{last_failure, shrinking};
use crate::cli::{exit_code, interrupts};
use crate::cluster::Nodes;
use crate::environment::{Environment, quoted};
use raftbox_event::printable;
use raftbox_event::trace::Keep;
use raftbox_scenario::compat::kept_releases;
use raftbox_scenario::plan::Header;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use raftbox_tools::shrink::shrunk_header;
use std::io::Write;
use std::path::Path;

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

/// Shrinks a run file, or the last failure. A Go or Rust test is shrunk by running it again with `--shrink`.
pub(crate) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    if let Some(path) = &args.run {
        return shrink_file(path, args, environment, out, err);
    }

    let failure = last_failure::recall(environment)?;
    if matches!(failure.kind, FailureKind::Test | FailureKind::Lab) {
        if args.property.is_some() || args.out.is_some() {
            return Err(wrong("--property and --out are for clusters, and the last failure is one of a test"));
        }
        let mut request = Request::new(failure.runs.clone());
        request.outputs.shrink.shrink = true;
        request.execution.jobs = args.jobs.clone();
        request.execution.budget = args.budget;
        request.execution.reports.verbose = args.verbose;
        return repeat::request(&failure, &request, environment, out, err);
    }

    writeln!(err, "shrinking {}: {}", printable(&failure.property), failure.runs)?;
    let (built, header) = last_failure::build(&failure, environment, err)?;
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

    let explainer = &mut Explainer::new(nodes, args.jobs.threads(), environment, err);
    explainer.deadline = Deadline::after(args.budget.map(real_time));
    let Some(shrunk_run) = shrinking::shrink(explainer, header, property, guest)? else {
        return match interrupts::received() {
            Some(signal) => {
                writeln!(explainer.err, "interrupted before the first result")?;
                Ok(signal.code())
            }
            None => Err(wrong(error_if_passing)),
        };
    };

    shrunk_run::print_scenario(&shrunk_run, out)?;
    if let Some(file) = &args.out {
        let known = Vec::from_iter(shrunk_run.seed_account.iter().map(|seed_account| &seed_account.account));
        let run_file = nodes.run_and_save(&shrunk_header(header, shrunk_run.shrunk.plan), &known, environment)?;
        files::write_run(file, &run_file)?;
        let serve = format!("raftbox serve {}", quoted(&file.to_string_lossy()));
        writeln!(out, "\n{FAINT}# The run is saved in {}; `{serve}` shows it.{FAINT:#}", file.display())?;
    }
    Ok(exit_code::FAILURE)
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
