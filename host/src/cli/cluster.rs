//! `cluster`: runs a cluster of programs with one seed or many. It does what `run` and `hunt` do, and prints as `go test` does.

use super::events::Filter;
use super::findings::{Printer, code_of};
use super::hunt::{chosen, tell_variables, write_pack};
use super::paint::FAINT;
use super::patient::Patient;
use super::programs::{Options, status};
use super::run::{Files, link_of_programs, tell};
use super::shrink::Reduced;
use super::watch::Watch;
use super::{EXIT_CODES, Environment, Error, Format, Show, What, files, notes, wrong};
use crate::Outcome;
use crate::cluster::{Built, Changes, Recipe, with_engine};
use crate::environment::quoted;
use crate::event::trace::Keep;
use crate::tools::search::Worker;
use crate::tools::shrink::told;
use clap::ValueHint;
use serde_json::json;
use std::io::Write;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Examples:
  raftbox cluster cluster.toml                     run a cluster once, and print what happens
  raftbox cluster cluster.toml --seeds 0..200      run 200 seeds, and print every failure
  raftbox cluster cluster.toml --seeds 17 --shrink small.toml
                                                   find the few faults that the failure of seed 17 needs
  raftbox cluster cluster.toml --seeds 17 --node S2 --from 3s --to 4s
                                                   print the events of one node in one second
  raftbox cluster cluster.toml --seeds 17 --out 17.run
                                                   save the run, for `raftbox replay 17.run` on any machine

A file has the keys of a scenario, and says what the nodes run:

  nodes = 3
  for = \"20s\"

  [program]
  go = \"./server\"                  a Go package, or rust = \"./server\"
  args = [\"-id\", \"{node}\"]         nodes have the addresses 10.0.0.1, 10.0.0.2 and so on

  [faults]
  partition = { every = \"5s\", lasts = [\"1s\", \"3s\"] }
  crash = { every = \"8s\", lasts = [\"0s\", \"2s\"] }";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(super) struct Args {
    /// File that describes the cluster, or its pack
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    file: PathBuf,
    /// Write the first failing run to this file, with as few faults and nodes as possible
    #[arg(long, value_name = "TOML", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    shrink: Option<PathBuf>,
    /// Save the first failing run to this file, for `raftbox replay`; with a single seed, save it in any case
    #[arg(long, value_name = "RUN", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    out: Option<PathBuf>,
    /// Write a web page with the first failing run to this file, to watch it in a browser; with a single seed, write it in any case
    #[arg(long, value_name = "HTML", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    html: Option<PathBuf>,
    /// Write the history of the first failing run, for `raftbox check`; with a single seed, write it in any case
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    history: Option<PathBuf>,
    /// Print a link with the events of the first failing run, or of a single seed, if the run is small
    #[arg(long, help_heading = "Output")]
    share: bool,
    /// Print every event of a single run with its number, one per line, instead of the timeline
    #[arg(long, conflicts_with = "quiet", help_heading = "Output")]
    events: bool,
    /// Omit the timeline of a single run, unless it fails
    #[arg(long, short, help_heading = "Output")]
    quiet: bool,
    #[command(flatten)]
    filter: Filter,
    #[command(flatten)]
    what: What,
    #[command(flatten)]
    options: Options,
}

/// The start of each file with a shrunk cluster.
const SHRUNK_MARK: &str = "# It violates ";

/// Runs a cluster.
pub(super) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let (out, Options { seeds, twice, execution, .. }) = (&mut Patient::new(out), &args.options);
    let (name, is_text) = (args.file.to_string_lossy(), execution.reports.is_text());
    let recipe = Recipe::read(&name, true, &Changes { scheduling: args.options.scheduling(), ..args.what.changes() })?;
    if !recipe.scenario.has_programs() {
        let what = "there is no table [program]; it says what the nodes run, for example go = \"./server\"";
        return Err(wrong(format!("{name}: {what}. `raftbox run` and `raftbox hunt` take scenarios of Raft guests")));
    }
    let execution = execution.prepare(seeds.as_ref().unwrap_or(&(0..1)), err)?;
    args.shrink.as_ref().map_or(Ok(()), |file| files::check_new("--shrink", file, SHRUNK_MARK, "shrunk cluster"))?;
    let files = Files::prepare(args.out.as_deref(), args.history.as_deref(), args.html.as_deref(), environment)?;
    let show =
        Show { events: args.events, quiet: false, format: execution.reports.format, filter: args.filter.clone() };
    let is_single = seeds.as_ref().is_none_or(|seeds| seeds.end - seeds.start == 1);
    if show.lists_events() && !is_single {
        return Err(wrong("--events needs a single seed, for example --seeds 17"));
    }
    let built = recipe.build(environment, &mut notes(is_text, out))?;
    if let Some(file) = &execution.pack {
        return write_pack(file, &built, &mut notes(is_text, out));
    }
    let seeds = seeds.clone().unwrap_or(built.usual_seed()..built.usual_seed().saturating_add(1));
    let is_shown = is_single && (is_text || show.lists_events());
    let shown = is_shown.then(|| watch(&built, seeds.start, (&show, args.quiet), environment, out)).transpose()?;
    let mut subject = built.subject("cluster");
    if let Some((outcome, _)) = shown.as_ref().filter(|_| !twice && execution.ledger.is_none()) {
        // Only these two options need another run of the seed.
        subject.worker = Box::new(|_| Ok(Box::new(|_| Ok(Some(outcome.clone()))) as Worker<'_>));
    }
    let (about, preface) = (&subject.about.clone(), Default::default());
    let printer =
        Printer { about, reports: &execution.reports, preface, is_quiet: false, shows_run: is_shown, environment };
    let (summary, ended) = execution.search((subject, seeds.clone(), *twice), &printer, out, err)?;
    let summaries = std::slice::from_ref(&summary);
    let junit = execution.reports.write_junit("cluster", summaries);
    match shown
        .as_ref()
        .filter(|_| is_text && summary.seeds == 1 && summary.first().is_none_or(|seed| seed == seeds.start))
    {
        Some((_, time)) => printer.single(&summary, (seeds.start, &status(&name, summary.is_well(), *time)), out)?,
        None => printer.summary(&summary, "", out)?,
    }
    let ended = if let Err(Error::Aborted(abort)) = ended { return Err(abort.into()) } else { ended };
    tell_variables(&built, &summary, &mut notes(is_text, out))?;
    let shrink = |file: &PathBuf| shrink(&built, summary.first(), file, environment, &mut notes(is_text, out));
    let shrunk = args.shrink.as_ref().map_or(Ok(()), shrink);
    let saved = files.save(&built, chosen(&summary), &mut notes(is_text, out));
    let shared = if args.share { share(&built, chosen(&summary), is_text, out) } else { Ok(()) };
    files::all_written([ended, junit, shrunk, saved, shared, out.finish()])?;
    Ok(code_of(summaries))
}

/// Runs a seed, and prints what happens; if it is quiet, only after a failure. Returns its outcome, and its time in nanoseconds.
fn watch(
    built: &Built,
    seed: u64,
    (show, is_quiet): (&Show, bool),
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(Outcome, u64), Error> {
    let (header, mut held) = (built.header(seed), Vec::new());
    let mut watch = Watch::new(&header, show, environment, if is_quiet { &mut held } else { &mut *out });
    watch.title(&header)?;
    let run = (&header, &*header.bytes());
    let (record, turns) = with_engine!(built.nodes.engine()?, |engine| watch.live(engine, run, Keep::Nothing))?;
    let seen = watch.end(&record)?;
    let report = seen.report(&header, &record, turns);
    if !report.is_well() {
        out.write_all(&held)?;
    }
    if show.format == Format::Json {
        seen.write_json(&report.json().into(), out)?;
    } else {
        tell(&report, show, environment, out)?;
        writeln!(out, "{FAINT}digest      {FAINT:#}{}", report.digest)?;
    }
    Ok((report.outcome(), report.sim_us * 1_000))
}

/// Reduces the failing run of a seed, and writes it to a file.
fn shrink(
    built: &Built,
    seed: Option<u64>,
    file: &Path,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let name = file.to_string_lossy();
    let Some(seed) = seed else { return Ok(writeln!(out, "no seed failed, so {name} was not written")?) };
    let Some(Reduced { mut shrunk, is_interrupted, .. }) =
        Reduced::find(&built.nodes, &built.header(seed), (None, None), environment)?
    else {
        let why = if super::interrupts::received().is_some() {
            "interrupted".into()
        } else {
            format!("seed {seed} violates no property")
        };
        return Ok(writeln!(out, "{why}, so {name} was not written")?);
    };
    shrunk.plan.scenario.place_programs(file.parent().unwrap_or(Path::new("")))?;
    files::write_new(
        "--shrink",
        file,
        told(&shrunk, &format!("Reduced from seed {seed} of {}", built.name)).as_bytes(),
    )?;
    let (before, steps, runs) = (shrunk.before, shrunk.len(), shrunk.runs);
    let rest = if is_interrupted { ", then interrupted" } else { "" };
    Ok(writeln!(out, "{before} steps shrunk to {steps} in {runs} runs{rest}: raftbox cluster {}", quoted(&name))?)
}

/// Prints the link to the run of a seed.
fn share(built: &Built, seed: Option<u64>, is_text: bool, out: &mut dyn Write) -> Result<(), Error> {
    let Some(seed) = seed else { return Ok(writeln!(notes(is_text, out), "no seed failed, so there is no link")?) };
    let link = link_of_programs(&built.nodes, &built.header(seed))?;
    match is_text {
        true => Ok(writeln!(out, "{FAINT}link        {FAINT:#}{link}")?),
        false => Ok(writeln!(out, "{}", json!({ "seed": seed, "link": link }))?),
    }
}
