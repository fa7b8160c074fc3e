//! `hunt`: runs many seeds of a scenario, and prints every failure.

use super::account::{Inquirer, Questions};
use super::deferred::DeferredErrors;
use super::findings::{Printer, code_of};
use super::paint::{FAINT, grouped, wrap};
use super::run::Files;
use super::seeds::Execution;
use super::shrink::Reduced;
use super::{EXIT_CODES, Environment, Error, What, code, files, interrupts, notes, number_range, plan};
use crate::cluster::{Built, Nodes, Recipe};
use crate::environment::quoted;
use crate::{Summary, pack};
use clap::ValueHint;
use raftbox_event::units::seconds;
use raftbox_tools::hunt::DETERMINISM;
use raftbox_tools::search::About;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Examples:
  raftbox hunt                                         run 100 seeds of chaos on all cores
  raftbox hunt chaos --seeds 0..100000 --budget 10m    run as many of them as possible in ten minutes
  raftbox hunt chaos --seeds 0..5000 --ledger a.jsonl  run failed seeds first, and skip seeds that passed
  raftbox hunt chaos --seeds 0..5000 --shard 2/4       run every fourth seed, on the second of four machines
  raftbox hunt chaos --guest my-node.wasm --shrink     reduce each failure to a small scenario
  raftbox hunt chaos --guest my-node.wasm --html a.html --fail-fast
                                                       stop at the first failure, and save it as a page
  raftbox hunt chaos --guest my-node.wasm --twice      check whether your node is deterministic
  raftbox hunt cluster.toml --seeds 0..200             run your own servers
  raftbox hunt cluster.toml --pack servers.pack        build them once, for `raftbox hunt servers.pack` on other machines

`raftbox merge a.jsonl b.jsonl` prints one report for the ledgers of several machines.";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(super) struct Args {
    /// Built-in scenario (see `raftbox scenarios`), path of a .toml file, or a pack
    #[arg(default_value = "chaos")]
    scenario: String,

    /// Seeds to run: 0..1000 is a thousand seeds, 7 is one
    #[arg(long, default_value = "0..100", value_name = "A..B", value_parser = number_range, help_heading = "Run options")]
    seeds: Range<u64>,
    #[command(flatten)]
    what: What,
    /// Run each seed twice, and compare every event and the memory of the guests
    #[arg(long, help_heading = "Run options")]
    twice: bool,

    /// Shrink the first run that violates each property, and print the result
    #[arg(long, help_heading = "Run options")]
    shrink: bool,

    /// Save the first failing run to this file, for `raftbox replay`; with a single seed, save it in any case
    #[arg(long, value_name = "RUN", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    out: Option<PathBuf>,
    /// Write the first failing run and the page as one HTML file; with a single seed, write it in any case
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    html: Option<PathBuf>,
    /// Write the requests and replies of the first failing run, for `raftbox check`; with a single seed, write them in any case
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    history: Option<PathBuf>,
    /// Write the first failing run as a trace for Perfetto; with a single seed, write it in any case
    #[arg(long, value_name = "JSON", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    perfetto: Option<PathBuf>,
    #[command(flatten)]
    questions: Questions,
    /// Print only the failures and the result
    #[arg(long, short, help_heading = "Output")]
    quiet: bool,

    #[command(flatten)]
    execution: Execution,
}

/// Runs many seeds.
pub(super) fn hunt(
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let (out, is_text) = (&mut DeferredErrors::new(out), args.execution.reports.is_text());
    let recipe = Recipe::read(&args.scenario, Recipe::is_file(&args.scenario), &args.what.changes())?;
    let execution = args.execution.prepare(&args.seeds, err)?;
    let files = Files::prepare([&args.out, &args.history, &args.html, &args.perfetto], environment)?;
    let built = recipe.build(environment, &mut notes(is_text, out))?;
    built.check_settings(args.seeds.start)?;
    if let Some(file) = &execution.pack {
        return write_pack(file, &built, &mut notes(is_text, out));
    }
    let (subject, mut warnings) = (built.subject("hunt"), Vec::new());
    plan::warn(&built.scenario, &args.what, environment, &mut warnings)?;
    let about = &About { seeds: args.seeds.clone(), ..subject.about.clone() };
    let preface = [execution.describe(), String::from_utf8_lossy(&warnings).into_owned()];
    let printer =
        Printer { about, reports: &execution.reports, preface, is_quiet: args.quiet, shows_run: false, environment };
    let (summary, ended) = execution.search((subject, args.seeds.clone(), args.twice), &printer, out, err)?;
    let summaries = std::slice::from_ref(&summary);
    let junit = execution.reports.write_junit("hunt", summaries);
    let inquirer = &mut Inquirer { nodes: &built.nodes, threads: execution.threads(), environment, err };
    let accounts = inquirer.explain_search(&built, (&summary, &ended), args.quiet, &args.questions)?;
    printer.explained((&summary, &accounts), "", out)?;
    tell_variables(&built, &summary, &mut notes(is_text, out))?;
    if args.shrink && !matches!(ended, Err(Error::Aborted(_))) {
        shrink(&built, &summary, is_text, inquirer, out)?;
    }
    if is_text && !args.quiet {
        numbers(&summary, execution.ledger.as_deref(), environment, out)?;
    }
    let saved = files.save(&built, (chosen(&summary), &accounts), &mut notes(is_text, out));
    files::all_written([ended, junit, saved, out.finish()])?;
    Ok(code_of(summaries))
}

/// Returns the seed whose files a search writes: the first one that failed, or its only one.
pub(super) fn chosen(summary: &Summary) -> Option<u64> {
    let Range { start, end } = summary.about.seeds;
    summary.first().or((end - start == 1 && summary.stopped.is_none()).then_some(start))
}

/// Returns the names of the variables that the programs of a cluster have from the user's shell, if there are any.
fn variables(built: &Built) -> Option<String> {
    let Nodes::Programs(servers) = &built.nodes else { return None };
    Some(Vec::from_iter(servers.inherited.iter().map(String::as_str)).join(", ")).filter(|names| !names.is_empty())
}

/// Names these variables after a failure.
pub(super) fn tell_variables(built: &Built, summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let Some(names) = variables(built).filter(|_| !summary.is_well()) else { return Ok(()) };
    writeln!(out, "note: the programs got {names} from your shell; other values can give other runs")
}

/// Writes a cluster into a pack.
pub(super) fn write_pack(file: &Path, built: &Built, out: &mut dyn Write) -> Result<u8, Error> {
    let (size, name) = (pack::write_cluster(file, built)?, quoted(&file.to_string_lossy()));
    writeln!(out, "packed {}, {} KiB: raftbox hunt {name}", built.name, grouped(size >> 10))?;
    if built.scenario.has_programs() {
        let variables = variables(built).map(|names| format!(", and your values of {names}")).unwrap_or_default();
        writeln!(out, "note: it contains all files that the programs see{variables}")?;
    }
    Ok(code::WELL)
}

/// Shrinks the first run that violates each property, and prints the result. Programs fail in many ways with one property, so
/// each of their causes counts.
fn shrink(
    built: &Built,
    summary: &Summary,
    is_text: bool,
    inquirer: &mut Inquirer<'_>,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let mut firsts = BTreeMap::new();
    // Later violations of a run may follow from its first one.
    for (seed, first) in summary.failures.iter().map(|(seed, failures)| (*seed, &failures[0])) {
        let cause = first.exit.is_some().then_some(&first.cause);
        if first.event.is_some() && first.property != DETERMINISM {
            firsts.entry((&first.property, cause)).or_insert((seed, &first.property));
        }
    }
    // The result names the modules of a cluster with several.
    let guest = built.changes.guest.as_deref().filter(|_| built.scenario.modules().next().is_none());
    for (seed, property) in firsts.into_values().take_while(|_| interrupts::received().is_none()) {
        match Reduced::find(inquirer, &built.header(seed), (Some(property), guest), &mut |_| ())? {
            Some(reduced) if is_text => writeln!(out).map_err(Error::from).and_then(|()| reduced.tell(out))?,
            Some(reduced) => writeln!(out, "{}", reduced.json())?,
            None => {}
        }
    }
    Ok(())
}

fn numbers(
    summary: &Summary,
    ledger: Option<&Path>,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let micros = u64::try_from(summary.wall.as_micros()).unwrap_or(u64::MAX).max(1);
    let rate = |count: u64| u64::try_from(u128::from(count) * 1_000_000 / u128::from(micros)).unwrap_or(u64::MAX);
    let speed = format!(
        "{} wall time, {} seeds per minute, {} events per second",
        seconds(micros),
        grouped(rate(summary.seeds * 60)),
        grouped(rate(summary.events))
    );
    writeln!(out, "{FAINT}speed       {FAINT:#}{}", wrap(&speed, 12, environment.width))?;
    if let Some(file) = ledger {
        writeln!(out, "{FAINT}ledger      {FAINT:#}{}", file.display())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_read() {
        assert_eq!(
            [number_range("3..5"), number_range("7"), number_range("0..=9")].map(Result::unwrap),
            [3..5, 7..8, 0..10]
        );
        assert!(["", "5..3", "5..5", "a..b", "-1"].into_iter().all(|text| number_range(text).is_err()));
    }
}
