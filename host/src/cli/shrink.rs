//! `shrink`: reduces a failing run to as few steps, nodes and clients as possible.

use super::account::{Explainer, SeedAccount};
use super::deferred::DeferredErrors;
use super::json::Line;
use super::last_failure::{FailureKind, LastFailure, PASSES_NOW};
use super::paint::{BAD, BOLD, FAINT, wrap};
use super::seeds::Jobs;
use super::waiting::Waiting;
use super::words::Words;
use super::{EXIT_CODES, Environment, Error, code, files, interrupts, output_if, plan, wrong};
use crate::Summary;
use crate::cluster::{Built, Nodes, with_engine};
use crate::environment::quoted;
use clap::ValueHint;
use raftbox_event::printable;
use raftbox_event::trace::Keep;
use raftbox_scenario::SHRUNK_MARK;
use raftbox_scenario::plan::Header;
use raftbox_scenario::release;
use raftbox_tools::hunt::judge;
use raftbox_tools::search::examples;
use raftbox_tools::shrink::{Shrunk, shrunk_header, told};
use raftbox_tools::steps::{self, Row};
use serde_json::json;
use std::io::Write;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Examples:
  raftbox shrink                           reduce the last failure in this folder
  raftbox run chaos --seed 7 --guest my-node.wasm --out 7.run
  raftbox shrink 7.run --guest my-node.wasm --out small.run
  raftbox serve small.run                  watch the result
  raftbox shrink 7.run > small.toml        save a scenario with the same violation: raftbox run ./small.toml
  raftbox shrink 7.run --property liveness

The output is a scenario file that includes the seed. With --out, raftbox also writes a run file.";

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
    if_passing: &'a str,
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
        if_passing: PASSES_NOW,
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
    let nodes = &Nodes::recorded(path, &file, args.guest.as_deref(), environment)?;

    // The guest can come from the run file instead of --guest.
    let is_own = nodes.guests().is_some_and(|guests| guests.foreign().any(|(name, _)| name.is_none()));
    let guest = args.guest.as_deref().or((is_own && release::of(header).is_none()).then(|| Path::new("GUEST.wasm")));

    let if_passing = &format!("{}: this run violates nothing, so there is nothing to shrink", path.display());
    let original = Original { nodes, header, property: args.property.as_deref(), guest, if_passing };
    shrink_run(&original, args, environment, out, err)
}

fn shrink_run(
    original: &Original<'_>,
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let &Original { nodes, header, property, guest, if_passing } = original;
    if let Some(file) = &args.out {
        files::check_out(file)?;
    }
    if let Some(property) = &args.property {
        check_property(property, nodes, header)?;
    }

    let explainer = &mut Explainer { nodes, threads: args.jobs.threads(), environment, err };
    let Some(reduced) = ShrunkRun::find(explainer, header, property, guest, &mut |_| ())? else {
        return interrupts::received().map(super::Signal::code).ok_or_else(|| wrong(if_passing));
    };

    reduced.print(out)?;
    if let Some(file) = &args.out {
        files::write_run(file, &nodes.record(&shrunk_header(header, reduced.shrunk.plan), Keep::All)?)?;
        let serve = format!("raftbox serve {}", quoted(&file.to_string_lossy()));
        writeln!(out, "\n{FAINT}# The run is saved in {}; `{serve}` shows it.{FAINT:#}", file.display())?;
    }
    Ok(code::FAILURE)
}

/// Returns an error if the run does not violate a property.
fn check_property(property: &str, nodes: &Nodes, header: &Header) -> Result<(), Error> {
    let rulings = nodes.run(header, &header.bytes(), &nodes.disk(), Keep::Nothing)?.rulings();
    let mut violated: Vec<&str> =
        rulings.iter().filter(|ruling| ruling.is_violated()).map(|ruling| ruling.property).collect();
    violated.dedup();
    if violated.contains(&property) {
        return Ok(());
    }
    let what = if rulings.iter().any(|ruling| ruling.property == property) {
        "this run does not violate this property"
    } else {
        "there is no such property"
    };
    let violated = if violated.is_empty() { "no property".to_owned() } else { violated.join(", ") };
    Err(wrong(format!("--property {property}: {what}; the run violates {violated}")))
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
            Self::Output => print_each(built, summary, is_text, explainer, out),
            Self::File(file) => {
                write_one(built, summary.first(), accounts, file, explainer, &mut output_if(is_text, out))
            }
        }
    }
}

/// Shrinks the first run that violates each property, and prints the result.
fn print_each(
    built: &Built,
    summary: &Summary,
    is_text: bool,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<(), Error> {
    // If the scenario names its modules, the shrunk scenario names them too, so its command needs no `--guest`.
    let guest = built.changes.guest.as_deref().filter(|_| built.scenario.modules().next().is_none());
    for (seed, property) in examples::to_shrink(summary).into_iter().take_while(|_| interrupts::received().is_none()) {
        match ShrunkRun::find(explainer, &built.header(seed), Some(property), guest, &mut |_| ())? {
            Some(reduced) if is_text => writeln!(out).map_err(Error::from).and_then(|()| reduced.print(out))?,
            Some(reduced) => reduced.json().print(out)?,
            None => {}
        }
    }
    Ok(())
}

/// Shrinks the walk of a seed that violates a property, and prints it. Returns the result, with its account.
pub(super) fn print_walk(
    built: &Built,
    walk: (u64, &str),
    is_text: bool,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<Option<(Header, Option<SeedAccount>)>, Error> {
    let Some(reduced) = ShrunkRun::of_walk(built, walk, explainer)? else { return Ok(None) };
    match (is_text, reduced.rows.is_empty()) {
        (true, false) => reduced.print_steps(explainer.environment, out)?,
        (true, true) => reduced.print(out)?,
        (false, _) => reduced.json().print(out)?,
    }
    Ok(Some(reduced.into_example(built)))
}

/// Writes a run of programs as a cluster file, which finds them from its own folder.
pub(super) fn write_cluster(flag: &str, file: &Path, mut run: Shrunk, title: &str) -> Result<(), Error> {
    run.plan.scenario.place_programs(file.parent().unwrap_or(Path::new("")))?;
    files::write_new(flag, file, told(&run, title).as_bytes()).map(drop)
}

/// Reduces the failing run of a seed, and writes each better result to a file. The account of the seed gets the needed faults.
fn write_one(
    built: &Built,
    seed: Option<u64>,
    accounts: &mut [SeedAccount],
    file: &Path,
    explainer: &mut Explainer<'_>,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let name = file.to_string_lossy();
    let Some(seed) = seed else {
        return Ok(writeln!(out, "no seed failed, so {name} was not written")?);
    };
    let title = format!("Reduced from seed {seed} of {}", built.name);
    let write = |shrunk: &Shrunk| write_cluster("--shrink", file, shrunk.clone(), &title);
    // Only the final write below reports errors. A pipe or a device cannot be overwritten, so it gets only that write.
    let save = &mut |better: &Shrunk| drop((!files::is_device(file)).then(|| write(better)));
    let Some(ShrunkRun { shrunk, is_interrupted, seed_account, .. }) =
        ShrunkRun::find(explainer, &built.header(seed), None, None, save)?
    else {
        let why = if interrupts::received().is_some() {
            "interrupted".into()
        } else {
            format!("seed {seed} violates no property")
        };
        return Ok(writeln!(out, "{why}, so {name} was not written")?);
    };
    write(&shrunk)?;
    let needed = seed_account.as_ref().and_then(|one| one.account.needed.as_ref());
    if let Some(original) = accounts.iter_mut().find(|one| one.seed == seed) {
        original.account.needed = needed.map(|needed| format!("in the shrunk run: {needed}"));
    }
    if let Some(seed_account) = &seed_account {
        seed_account.print("Account of the shrunk run", explainer.environment, out)?;
        writeln!(out)?;
    }
    let (before, steps, runs) = (shrunk.before, shrunk.len(), shrunk.runs);
    let rest = if is_interrupted { ", then interrupted" } else { "" };
    Ok(writeln!(out, "{before} steps shrunk to {steps} in {runs} runs{rest}: raftbox cluster {}", quoted(&name))?)
}

/// A reduced run, with everything that its text says.
pub(super) struct ShrunkRun {
    pub(super) shrunk: Shrunk,
    /// The seed of the original run.
    pub(super) seed: u64,
    /// The name of the original scenario.
    name: String,
    /// The flag that selects the guest, with a leading space, or nothing.
    guest: String,
    /// The release that made the run, if it is an earlier one.
    release: Option<&'static str>,
    /// Whether an interrupt ended the search early.
    is_interrupted: bool,
    /// The account of the result, with the faults that it needs.
    pub(super) seed_account: Option<SeedAccount>,
    /// Its large steps with the logs after each.
    pub(super) rows: Vec<Row>,
}

impl ShrunkRun {
    /// Shrinks the walk of a seed that violates a property.
    pub(super) fn of_walk(
        built: &Built,
        (seed, property): (u64, &str),
        explainer: &mut Explainer<'_>,
    ) -> Result<Option<Self>, Error> {
        Self::find(explainer, &built.header(seed), Some(property), built.changes.guest.as_deref(), &mut |_| ())
    }

    /// Returns the result with its account, for the files of a search.
    pub(super) fn into_example(self, built: &Built) -> (Header, Option<SeedAccount>) {
        (shrunk_header(&built.header(self.seed), self.shrunk.plan), self.seed_account)
    }

    /// Shrinks a run, and keeps its violation of `property`, or its first one. `guest` is only for the printed command. `save` gets each
    /// better result. Returns `None` if the run violates nothing, or a signal came before any result.
    fn find(
        explainer: &mut Explainer<'_>,
        header: &Header,
        property: Option<&str>,
        guest: Option<&Path>,
        save: &mut dyn FnMut(&Shrunk),
    ) -> Result<Option<Self>, Error> {
        let (&mut Explainer { nodes, threads, environment, .. }, ends) = (&mut *explainer, interrupts::stop_flag());
        let mut waiting = Waiting::new(environment, explainer.err);
        let progress = &mut |best: &Shrunk, is_new: bool| {
            if is_new {
                save(best);
            }
            waiting.update(|| format!("shrinking: {} runs, {}", best.runs, size(best)));
        };
        let shrunk = nodes.shrink(header, property, environment, threads, progress, ends)?;
        drop(waiting);
        let Some(shrunk) = shrunk else { return Ok(None) };
        let is_interrupted = interrupts::received().is_some();
        let rows = match shrunk.is_row() && !is_interrupted {
            true => with_engine!(nodes.engine()?, |engine| steps::follow(
                engine,
                &shrunk_header(header, shrunk.plan.clone())
            ))?,
            false => Vec::new(),
        };
        Ok(Some(Self {
            rows,
            seed_account: if is_interrupted { None } else { explain(explainer, header, &shrunk)? },
            shrunk,
            seed: header.plan.seed,
            name: printable(&header.plan.scenario.name).into(),
            guest: guest.map(|guest| format!(" --guest {}", quoted(&guest.to_string_lossy()))).unwrap_or_default(),
            release: plan::earlier(release::of(header)),
            is_interrupted,
        }))
    }

    /// Returns the result as a scenario file.
    fn text(&self) -> String {
        told(&self.shrunk, &format!("Shrunk from {}, seed {}.", self.name, self.seed))
    }

    /// Prints the result as a scenario file.
    fn print(&self, out: &mut dyn Write) -> Result<(), Error> {
        if self.is_interrupted {
            writeln!(out, "{FAINT}# Interrupted: this is the best result so far.{FAINT:#}")?;
        }
        writeln!(out, "{FAINT}# {}; {} runs.{FAINT:#}", size(&self.shrunk), self.shrunk.runs)?;
        let command = format!("raftbox run ./FILE.toml{}", self.guest);
        writeln!(out, "{FAINT}# To see the violation, save this as FILE.toml: {command}{FAINT:#}")?;
        if let Some(release) = self.release {
            writeln!(
                out,
                "{FAINT}# The node of raftbox {release} made this run; the current node may not have this bug.{FAINT:#}"
            )?;
        }
        if let Some(SeedAccount { account, .. }) = &self.seed_account {
            writeln!(out, "{FAINT}#{FAINT:#}")?;
            account.to_string().lines().try_for_each(|line| writeln!(out, "{FAINT}#{FAINT:#}{line}"))?;
            writeln!(out, "{FAINT}#{FAINT:#}")?;
        }
        for line in self.rows.iter().zip(1..).flat_map(|(row, number)| listed(row, number, None)) {
            writeln!(out, "{FAINT}#{FAINT:#} {line}")?;
        }
        Ok(out.write_all(self.text().as_bytes())?)
    }

    /// Prints the large steps for people, and then the file.
    fn print_steps(&self, environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
        let (Shrunk { plan, property, what, before, .. }, width) = (&self.shrunk, environment.width);
        writeln!(out, "\n{BOLD}Seed {}, shrunk from {before} steps to {}{BOLD:#}", self.seed, self.shrunk.len())?;
        let settings = plan.scenario.node.iter().map(|(key, value)| format!("{key} = {value}"));
        let settings =
            Vec::from_iter([format!("{} nodes", plan.scenario.nodes)].into_iter().chain(settings)).join(", ");
        writeln!(out, "{FAINT}{}{FAINT:#}\n", wrap(&printable(&format!("{settings}. {}", steps::LEGEND)), 0, width))?;
        for line in self.rows.iter().zip(1..).flat_map(|(row, number)| listed(row, number, width)) {
            writeln!(out, "{line}")?;
        }
        for line in self.seed_account.iter().flat_map(|one| &one.account.chain).filter(|line| line.is_wrong()) {
            writeln!(out, "{BAD}{} {}{BAD:#}", line.mark, wrap(&line.text, 2, width))?;
            line.source
                .iter()
                .try_for_each(|source| writeln!(out, "  {FAINT}{}{FAINT:#}", wrap(&source.text, 2, width)))?;
        }
        writeln!(out, "{BAD}✗{BAD:#} {}\n", wrap(&printable(&format!("{property}: {what}")), 2, width))?;
        writeln!(out, "{FAINT}# Save this as FILE.toml, and run it: raftbox run ./FILE.toml{}{FAINT:#}", self.guest)?;
        Ok(writeln!(out, "{}", self.text())?)
    }

    /// Returns the result as a line of JSON.
    fn json(&self) -> Line {
        Line::ShrunkRun {
            shrunk: self.shrunk.property.clone(),
            seed: self.seed,
            steps: self.shrunk.len(),
            before: self.shrunk.before,
            runs: self.shrunk.runs,
            interrupted: self.is_interrupted,
            toml: self.text(),
            accounts: Vec::from_iter(self.seed_account.clone()),
            rows: self.rows.iter().map(|row| json!({ "step": row.sentence(), "nodes": row.lines() })).collect(),
        }
    }
}

/// Returns the lines of a large step.
fn listed(row: &Row, number: usize, width: Option<usize>) -> Vec<String> {
    let nodes = row.lines().into_iter().map(|line| format!("      {line}"));
    let violations = row.violation_lines().map(|line| format!("    {}", wrap(&printable(&line), 6, width)));
    [format!("{number:>2}. {}", wrap(&printable(&row.sentence()), 4, width))]
        .into_iter()
        .chain(nodes)
        .chain(violations)
        .collect()
}

/// Returns the account of a result, with the faults that it needs.
fn explain(explainer: &Explainer<'_>, header: &Header, shrunk: &Shrunk) -> Result<Option<SeedAccount>, Error> {
    let (nodes, header) = (explainer.nodes, &shrunk_header(header, shrunk.plan.clone()));
    let failures = with_engine!(nodes.engine()?, |engine| judge(engine, header))?.failures;
    let mut breaches = failures.iter().filter_map(|failure| failure.breach.as_ref());
    let Some(breach) = breaches.find(|breach| breach.property == shrunk.property) else { return Ok(None) };
    let Some(account) = nodes.account(header, breach, &failures, explainer.environment)? else { return Ok(None) };
    let mut seed_account = SeedAccount::new(header, account);
    let faults = match shrunk.is_row() {
        true => Some(format!("{} of its {} steps; this is the shrunk run", shrunk.len(), shrunk.before)),
        false => nodes.needed(header, explainer.threads, interrupts::stop_flag())?.map(|needed| needed.words()),
    };
    seed_account.account.needed = nodes.try_usual_choices(header, faults, interrupts::stop_flag())?;
    Ok(Some(seed_account))
}

/// Describes the size of the result.
fn size(shrunk: &Shrunk) -> String {
    let format_count = |count: usize, what: &str| format!("{count} {what}{}", if count == 1 { "" } else { "s" });
    let scenario = &shrunk.plan.scenario;
    let clients = if scenario.has_programs() { scenario.client_programs() } else { scenario.clients.count };
    let (nodes, clients) = (format_count(scenario.nodes as usize, "node"), format_count(clients as usize, "client"));
    let asking = if shrunk.makes_up() && !scenario.has_programs() { " with random requests" } else { "" };
    format!("{} of {}, {nodes}, {clients}{asking}", format_count(shrunk.len(), "step"), shrunk.before)
}
