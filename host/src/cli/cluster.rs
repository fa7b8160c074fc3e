//! `cluster`: runs a cluster of programs with one seed or many. It does what `run` and `hunt` do, and prints as `go test` does.

use super::account::{Explained, Inquirer, Questions};
use super::deferred::DeferredErrors;
use super::events::Filter;
use super::findings::{Printer, code_of};
use super::hunt::{chosen, tell_variables, write_pack};
use super::paint::FAINT;
use super::programs::{Options, status};
use super::run::{Files, explain, link_of_programs, tell};
use super::shrink::Reduced;
use super::watch::Watch;
use super::{EXIT_CODES, Environment, Error, Format, Show, What, files, kept, notes, wrong};
use crate::cluster::{Built, Changes, Recipe, with_engine};
use crate::environment::quoted;
use clap::ValueHint;
use raftbox_event::trace::Keep;
use raftbox_tools::hunt::Outcome;
use raftbox_tools::search::Worker;
use raftbox_tools::shrink::{Shrunk, told};
use serde_json::json;
use std::io::Write;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Examples:
  raftbox cluster cluster.toml                     run a cluster once, and print what happens
  raftbox cluster cluster.toml --seeds 0..200      run 200 seeds, and print every failure
  raftbox cluster cluster.toml --seeds 17 --shrink small.toml
                                                   find the few faults that the failure of seed 17 needs
  raftbox cluster cluster.toml --seeds 17 --likelihood
                                                   find the events between which that failure became certain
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
    /// Write the first failing run as a trace for Perfetto; with a single seed, write it in any case
    #[arg(long, value_name = "JSON", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    perfetto: Option<PathBuf>,
    #[command(flatten)]
    questions: Questions,
    /// Print a link with the events of the first failing run, or of a single seed, if the run is small
    #[arg(long, help_heading = "Output")]
    share: bool,
    /// Print every event of a single run with its number, one per line, instead of the timeline
    #[arg(long, conflicts_with = "quiet", help_heading = "Output")]
    events: bool,
    /// Omit the timeline of a single run, unless it fails, and the accounts of several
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
    let (out, Options { seeds, twice, execution, .. }) = (&mut DeferredErrors::new(out), &args.options);
    let (name, is_text) = (args.file.to_string_lossy(), execution.reports.is_text());
    let recipe = Recipe::read(&name, true, &Changes { scheduling: args.options.scheduling(), ..args.what.changes() })?;
    if !recipe.scenario.has_programs() {
        let what = "there is no table [program]; it says what the nodes run, for example go = \"./server\"";
        return Err(wrong(format!("{name}: {what}. `raftbox run` and `raftbox hunt` take scenarios of Raft guests")));
    }
    let execution = execution.prepare(seeds.as_ref().unwrap_or(&(0..1)), err)?;
    args.shrink.as_ref().map_or(Ok(()), |file| files::check_new("--shrink", file, SHRUNK_MARK, "shrunk cluster"))?;
    let files = Files::prepare([&args.out, &args.history, &args.html, &args.perfetto], environment)?;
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
    let mut inquirer = Inquirer { nodes: &built.nodes, threads: execution.threads(), environment, err };
    let shown = is_shown.then(|| watch(&built, seeds.start, (&show, args), &mut inquirer, out)).transpose()?;
    let mut subject = built.subject("cluster");
    if let Some((outcome, ..)) = shown.as_ref().filter(|_| !twice && execution.ledger.is_none()) {
        // Only these two options need another run of the seed.
        subject.worker = Box::new(|_| Ok(Box::new(|_| Ok(Some(outcome.clone()))) as Worker<'_>));
    }
    let (about, preface) = (&subject.about.clone(), Default::default());
    let printer =
        Printer { about, reports: &execution.reports, preface, is_quiet: false, shows_run: is_shown, environment };
    let (summary, ended) = execution.search((subject, seeds.clone(), *twice), &printer, out, inquirer.err)?;
    let summaries = std::slice::from_ref(&summary);
    let junit = execution.reports.write_junit("cluster", summaries);
    let mut accounts = match &shown {
        Some((.., accounts)) => accounts.clone(),
        None => inquirer.explain_search(&built, (&summary, &ended), args.quiet, &args.questions)?,
    };
    let is_told = is_text && summary.seeds == 1 && summary.first().is_none_or(|seed| seed == seeds.start);
    match &shown {
        Some((_, time, _)) if is_told => {
            printer.single(&summary, (seeds.start, &status(&name, summary.is_well(), *time)), out)?;
        }
        Some(_) => printer.summary(&summary, "", out)?,
        None => printer.explained((&summary, &accounts), "", out)?,
    }
    let ended = if let Err(Error::Aborted(abort)) = ended { return Err(abort.into()) } else { ended };
    tell_variables(&built, &summary, &mut notes(is_text, out))?;
    let shrink = |file: &PathBuf| shrink(&built, (summary.first(), &mut accounts), (file, is_text), &mut inquirer, out);
    let shrunk = args.shrink.as_ref().map_or(Ok(()), shrink);
    let saved = files.save(&built, (chosen(&summary), &accounts), &mut notes(is_text, out));
    let kept = keep(&built, &summary, &args.options, out);
    let shared = if args.share { share(&built, chosen(&summary), is_text, out) } else { Ok(()) };
    files::all_written([ended, junit, shrunk, saved, kept, shared, out.finish()])?;
    Ok(code_of(summaries))
}

/// Runs a seed, and prints what happens; if it is quiet, only after a failure. Returns its outcome, its time in nanoseconds, and its
/// account.
fn watch(
    built: &Built,
    seed: u64,
    (show, args): (&Show, &Args),
    inquirer: &mut Inquirer<'_>,
    out: &mut dyn Write,
) -> Result<(Outcome, u64, Vec<Explained>), Error> {
    let (header, environment, mut held) = (built.header(seed), inquirer.environment, Vec::new());
    let mut watch = Watch::new(&header, show, environment, if args.quiet { &mut held } else { &mut *out });
    watch.title(&header)?;
    let run = (&header, &*header.bytes());
    let (record, turns) = with_engine!(built.nodes.engine()?, |engine| watch.live(engine, run, Keep::Nothing))?;
    let seen = watch.end(&record)?;
    let report = seen.report(&header, &record, turns);
    if !report.is_well() {
        out.write_all(&held)?;
    }
    let accounts = explain(&report, (show, &args.questions), inquirer)?;
    if show.format == Format::Json {
        seen.write_json(&report.json(&accounts).into(), out)?;
    } else {
        tell((&report, &accounts), show, environment, out)?;
        writeln!(out, "{FAINT}digest      {FAINT:#}{}", report.digest)?;
    }
    Ok((report.outcome(), report.sim_us * 1_000, accounts))
}

/// Saves the files of all machines at the first failure.
fn keep(built: &Built, summary: &crate::Summary, options: &Options, out: &mut dyn Write) -> Result<(), Error> {
    let last = |seed| summary.failures.get(&seed).and_then(|failures| failures.first()?.event).unwrap_or(u64::MAX);
    let written = |seed| Ok(built.nodes.files(&built.header(seed), last(seed))?);
    kept::save(options.keep.as_deref(), summary.first(), &written, options.is_text(), out)
}

/// Reduces the failing run of a seed, and writes each better result to a file. The account of the seed gets the needed faults.
fn shrink(
    built: &Built,
    (seed, accounts): (Option<u64>, &mut [Explained]),
    (file, is_text): (&Path, bool),
    inquirer: &mut Inquirer<'_>,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let name = file.to_string_lossy();
    let Some(seed) = seed else {
        return Ok(writeln!(notes(is_text, out), "no seed failed, so {name} was not written")?);
    };
    let write = |shrunk: &Shrunk| {
        let mut shrunk = shrunk.clone();
        shrunk.plan.scenario.place_programs(file.parent().unwrap_or(Path::new("")))?;
        files::write_new(
            "--shrink",
            file,
            told(&shrunk, &format!("Reduced from seed {seed} of {}", built.name)).as_bytes(),
        )
    };
    // The last write reports an error. A pipe gets only that one.
    let save = &mut |better: &Shrunk| drop((!files::is_device(file)).then(|| write(better)));
    let Some(Reduced { shrunk, is_interrupted, explained, .. }) =
        Reduced::find(inquirer, &built.header(seed), (None, None), save)?
    else {
        let why = if super::interrupts::received().is_some() {
            "interrupted".into()
        } else {
            format!("seed {seed} violates no property")
        };
        return Ok(writeln!(notes(is_text, out), "{why}, so {name} was not written")?);
    };
    write(&shrunk)?;
    let (out, needed) = (&mut notes(is_text, out), explained.as_ref().and_then(|one| one.account.needed.as_ref()));
    if let Some(original) = accounts.iter_mut().find(|one| one.seed == seed) {
        original.account.needed = needed.map(|needed| format!("in the shrunk run: {needed}"));
    }
    if let Some(explained) = &explained {
        explained.tell("Account of the shrunk run", inquirer.environment, out)?;
        writeln!(out)?;
    }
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
