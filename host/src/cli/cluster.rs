//! `cluster`: runs programs of people as a cluster, with one seed or many.
//!
//! | file | contents |
//! |---|---|
//! | `source` | builds a program from its source |
//! | `live` | runs a cluster again for the page |
//! | `programs` | the programs of a cluster, also in run files |
//! | `released` | repeats saved runs of release 0.1.1 |

mod live;
mod programs;
mod released;
mod source;

pub(super) use live::Live;
pub(super) use programs::{Servers, describes, refuse};
pub(super) use released::replay;

use super::events::Filter;
use super::go::failed_tests as test_failures;
use super::paint::{FAINT, quoted};
use super::programs::{Options, Ran, Unit};
use super::watch::Watch;
use super::{CliError, EXIT_CODES, Environment, Format, Show, files, html, interrupts, site, wrong};
use crate::check::Verdict;
use crate::check::programs::{PROGRAMS, Programs};
use crate::event::trace::Keep;
use crate::event::{Effect, Event, SERVERS_MAX};
use crate::observe::Observed;
use crate::scenario::Scenario;
use crate::scenario::expectation::Expectation;
use crate::scenario::judgement::EXPECTATION;
use crate::scenario::plan::{Header, Plan};
use crate::sim::engine::Abort;
use crate::sim::scheduler::swarm::FAULTS_OF_GUESTS;
use crate::sim::simulation::{Record, Simulation};
use crate::tools::hunt::tally::Tally;
use crate::tools::run_file::RunFile;
use crate::tools::share_link::{self, Broken};
use crate::tools::shrink::{Failure, shrink_until, told};
use clap::ValueHint;
use raftbox_programs::{Disk, Ending, Outcome as Run};
use serde_json::{Value, json};
use source::Built;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Mutex;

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
    /// File that describes the cluster
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(super) file: PathBuf,
    /// Write the first failing run to this file, with as few faults and nodes as possible
    #[arg(long, value_name = "TOML", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(super) shrink: Option<PathBuf>,
    /// Save the first failing run to this file, for `raftbox replay`; with a single seed, save it in any case
    #[arg(long, value_name = "RUN", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(super) out: Option<PathBuf>,
    /// Write a web page with the first failing run to this file, to watch it in a browser; with a single seed, write it in any case
    #[arg(long, value_name = "HTML", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(super) html: Option<PathBuf>,
    /// Print a link with the events of the first failing run, or of a single seed, if the run is small
    #[arg(long, help_heading = "Output")]
    pub(super) share: bool,
    /// Print every event of a single run with its number, one per line, instead of the timeline
    #[arg(long, conflicts_with = "quiet", help_heading = "Output")]
    pub(super) events: bool,
    /// Print only the result of a single run, unless it fails
    #[arg(long, short, help_heading = "Output")]
    pub(super) quiet: bool,
    #[command(flatten)]
    pub(super) filter: Filter,
    #[command(flatten)]
    pub(super) options: Options,
}

/// A cluster whose programs are built.
struct Prepared<'a> {
    scenario: Scenario,
    servers: Servers,
    environment: &'a Environment,
    /// Counts the steps that did nothing in runs that are not shown.
    tally: Mutex<Tally>,
}

impl Prepared<'_> {
    fn plan(&self, seed: u64) -> Plan {
        Plan { scenario: self.scenario.clone(), seed, interventions: Vec::new() }
    }

    fn header(&self, seed: u64) -> Header {
        Header::by(self.plan(seed), self.servers.sha256())
    }

    /// Runs a seed. The output is that of a single run, or the digest.
    fn run(&self, seed: u64, show: Option<&Show>) -> Result<Ran, Abort> {
        let (header, engine) = (self.header(seed), Rc::new(self.servers.engine(&Disk::default())));
        let mut output = Vec::new();
        let (record, turns, verdicts, tests, expectations) = if let Some(show) = show {
            self.watch(engine, &header, show, &mut output).map_err(CliError::into_abort)?
        } else {
            let mut simulation = Simulation::new(engine, &header, Keep::Nothing)?;
            let mut tests = String::new();
            let mut see = |observed: &Observed<'_>| {
                if self.servers.is_tested {
                    keep_output(observed.event, &mut tests);
                }
            };
            while simulation.step(&mut see)? {}
            let mut tally = Tally::default();
            tally.finish(simulation.remarks());
            self.tally.lock().expect("no thread fails with it").merge(&tally);
            let record = simulation.record().clone();
            output.extend(record.trace.digest().to_string().into_bytes());
            let (verdicts, expectations) = (record.verdicts(), simulation.expectations());
            (record, simulation.world().turns(), verdicts, tests, expectations)
        };
        let mut failures = failures(&header, &record, &verdicts, &tests);
        let unmet = expectations.iter().filter(|expectation| !expectation.is_met());
        failures.extend(unmet.map(|unmet| (EXPECTATION.to_owned(), unmet.to_string())));
        let (ending, time) = (Ending::Exit(u32::from(!failures.is_empty())), record.trace.at() * 1_000);
        let run = Run::new(ending, output, time, turns);
        Ok(Ran { run, failures })
    }

    /// Runs a seed, and prints what happens.
    fn watch(
        &self,
        engine: Rc<crate::sim::engine::programs::Programs>,
        header: &Header,
        show: &Show,
        out: &mut Vec<u8>,
    ) -> Result<(Record, u64, Verdicts, String, Vec<Expectation>), CliError> {
        let mut watch = Watch::new(header, show, self.environment, out);
        watch.title(header)?;
        let (record, turns) = watch.live(engine, (header, &header.bytes()), Keep::All)?;
        let seen = watch.end(&record)?;
        let report = seen.report(header, &record, turns);
        if show.format == Format::Json {
            seen.write_json(&report.json().into(), out)?;
        } else {
            report.verdicts(self.environment, out)?;
            writeln!(out, "{FAINT}digest      {FAINT:#}{}", report.digest)?;
        }
        let (verdicts, tests) = (report.verdicts.to_vec(), output_of_tests(header, &record));
        let expectations = report.expectations.unwrap_or_default().to_vec();
        Ok((record, turns, verdicts, tests, expectations))
    }

    /// Writes the wanted files of a run: the page, and the run file with the programs and what they read from `disk`.
    fn save(&self, run: RunFile, disk: &Disk, wanted: &Wanted<'_>, out: &mut dyn Write) -> Result<(), CliError> {
        let seed = run.head.header.plan.seed;
        if let Some((file, page)) = &wanted.html {
            let document = html::document_of(page, &run.head.header, [("given.run".to_owned(), run.write())])?;
            files::write_new("--html", file, document.as_bytes())?;
            writeln!(out, "saved seed {seed} as a page: {}", file.display())?;
        }
        if let Some(file) = wanted.run {
            let size = files::write_run(file, &run.with_guests(self.servers.packed(disk)?))?;
            writeln!(out, "saved seed {seed}, {} KiB: raftbox replay {}", size >> 10, quoted(&file.to_string_lossy()))?;
        }
        Ok(())
    }

    /// Reduces the failing run of a seed, and writes it to a file.
    fn shrink(&self, seed: u64, file: &Path, original: &Path, out: &mut dyn Write) -> Result<(), CliError> {
        let (header, engine) = (self.header(seed), Rc::new(self.servers.engine(&Disk::default())));
        let found = shrink_until(engine, None, &header, None, &mut |_, _| (), interrupts::ends_search());
        let mut shrunk = match found {
            Ok(Some(shrunk)) => shrunk,
            Ok(None) => return Ok(writeln!(out, "interrupted, so {} was not written", file.display())?),
            Err(Failure::Nothing) => {
                let what = "The test of seed {seed} fails without a violated property, so it cannot be shrunk.";
                return Ok(writeln!(out, "{}", what.replace("{seed}", &seed.to_string()))?);
            }
            Err(Failure::Aborted(abort)) => return Err(abort.into()),
        };
        let scenario = &mut shrunk.plan.scenario;
        scenario.place_programs(file.parent().unwrap_or(Path::new("")))?;
        let text = told(&shrunk, &format!("Reduced from seed {seed} of {}", original.display()));
        files::write_new("--shrink", file, text.as_bytes())?;
        let (before, steps, runs) = (shrunk.before, shrunk.len(), shrunk.runs);
        let rest = if interrupts::received().is_some() { ", then interrupted" } else { "" };
        writeln!(
            out,
            "{before} steps shrunk to {steps} in {runs} runs{rest}: raftbox cluster {}",
            quoted(&file.to_string_lossy())
        )?;
        Ok(())
    }
}

/// Prints the link to the run of a seed.
fn share(seed: u64, link: Result<String, Broken>, format: Format, out: &mut dyn Write) -> Result<(), CliError> {
    let link = link.map_err(|too_long| {
        wrong(format!("--share: {too_long}; use a shorter run, or share a page or a run file (--html or --out)"))
    })?;
    match format {
        Format::Json => Ok(writeln!(out, "{}", json!({ "seed": seed, "link": link }))?),
        Format::Text => Ok(writeln!(out, "{FAINT}link        {FAINT:#}{link}")?),
    }
}

/// The verdict for each property. A history takes time to judge, so they are passed on.
type Verdicts = Vec<(&'static str, Verdict)>;

/// Returns the failures of a run: names and messages. `tests` is the output of a client that is a Go test.
fn failures(
    header: &Header,
    record: &Record,
    verdicts: &[(&'static str, Verdict)],
    tests: &str,
) -> Vec<(String, String)> {
    let expect = header.plan.scenario.expect.as_ref();
    let is_expected = |property: &str| expect.is_some_and(|expect| expect.violates.iter().any(|one| one == property));
    if is_expected(PROGRAMS) {
        return Vec::new();
    }
    let programs = record.checkers.programs().map(Programs::failures).unwrap_or_default();
    let mut failures: Vec<(String, String)> =
        programs.iter().map(|failure| (failure.program.to_string(), failure.what.clone())).collect();
    let tests = test_failures(tests);
    if let (Some(place), false) = (failures.iter().position(|(name, _)| name.starts_with('C')), tests.is_empty()) {
        failures.splice(place..=place, tests);
    }
    let others = verdicts.iter().filter(|(property, _)| *property != PROGRAMS && !is_expected(property));
    failures.extend(others.filter_map(|(property, verdict)| match verdict {
        Verdict::Violated { what, .. } => Some(((*property).to_owned(), what.clone())),
        Verdict::Unknown { why } => Some(((*property).to_owned(), format!("inconclusive: {why}"))),
        Verdict::Pass | Verdict::Unobserved { .. } => None,
    }));
    failures
}

/// Returns the failures of a recorded run as JSON. Failed tests have their names if the events were recorded.
pub(super) fn failures_as_json(header: &Header, record: &Record, verdicts: &[(&'static str, Verdict)]) -> Value {
    let failures = failures(header, record, verdicts, &output_of_tests(header, record));
    failures.into_iter().map(|(name, what)| json!({ "name": name, "message": what })).collect()
}

/// Returns the recorded output of a client that is a Go test.
fn output_of_tests(header: &Header, record: &Record) -> String {
    let mut output = String::new();
    if header.plan.scenario.programs().any(|(_, program)| program.go_test.is_some()) {
        record.trace.iter().for_each(|(_, event)| keep_output(&event, &mut output));
    }
    output
}

/// Keeps the output of clients.
fn keep_output(event: &Event<'_>, output: &mut String) {
    if let Event::Effect(Effect::Printed { node, line }) = event
        && *node > SERVERS_MAX
    {
        output.push_str(&String::from_utf8_lossy(line));
        output.push('\n');
    }
}

/// The files that a user wants of a run.
struct Wanted<'a> {
    run: Option<&'a Path>,
    /// The HTML file, and the folder of the page.
    html: Option<(&'a Path, PathBuf)>,
}

impl<'a> Wanted<'a> {
    /// Checks whether the files can be written, and finds the page.
    fn check(args: &'a Args, environment: &Environment) -> Result<Self, CliError> {
        args.out.as_deref().map_or(Ok(()), files::check_out)?;
        let page = |file: &'a PathBuf| {
            files::check_new("--html", file, html::MARK, "page by raftbox")?;
            Ok::<_, CliError>((file.as_path(), site::page(environment, &mut std::io::stderr())?))
        };
        Ok(Self { run: args.out.as_deref(), html: args.html.as_ref().map(page).transpose()? })
    }

    /// The names of the files.
    fn files(&self) -> Vec<String> {
        self.run
            .into_iter()
            .chain(self.html.as_ref().map(|(file, _)| *file))
            .map(|file| file.display().to_string())
            .collect()
    }
}

/// The start of each file with a shrunk cluster.
const SHRUNK_MARK: &str = "# It violates ";

/// Runs a cluster.
pub(super) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, CliError> {
    let mut options = args.options.clone();
    options.execution.check_junit()?;
    if let Some(file) = &args.shrink {
        files::check_new("--shrink", file, SHRUNK_MARK, "shrunk cluster")?;
    }
    let wanted = Wanted::check(args, environment)?;
    let (mut scenario, seed) = programs::read(&args.file)?;
    options.set_schedule(&mut scenario);
    options.seeds = options.seeds.or_else(|| seed.map(|seed| seed..seed.saturating_add(1)));
    let servers = Servers::build(&scenario, environment, options.is_text(), out)?;
    let ignored: Vec<&str> = ignored(&scenario);
    if options.is_text() && !ignored.is_empty() {
        writeln!(out, "ignored: {}; only Raft guests have these faults", ignored.join(", "))?;
    }
    let prepared = Prepared { scenario, servers, environment, tally: Mutex::default() };
    let name = args.file.to_string_lossy();
    let command = |seed| format!("raftbox cluster {}{}", quoted(&name), options.flags(seed));
    let format = if options.is_text() { Format::Text } else { Format::Json };
    let show = Show { events: args.events, quiet: args.quiet, format, filter: args.filter.clone() };
    let is_shown = options.single().is_some() && (options.is_text() || show.lists_events());
    if show.lists_events() && !is_shown {
        return Err(wrong("--events needs a single seed, for example --seeds 17"));
    }
    let show = Some(&show).filter(|_| is_shown);
    let unit = Unit {
        name: &name,
        identity: format!("{:?} {}", prepared.scenario, prepared.servers.sha256().concat()),
        run: &|seed| prepared.run(seed, show),
        command: &command,
        is_verbose: !args.quiet,
    };
    let tested = unit.run(&options, environment, out, err)?;
    let junit = options.execution.write_junit("raftbox cluster", vec![tested.suite]);
    // In JSON output every line is an object, so it has no notes about files.
    let mut nowhere = std::io::sink();
    let notes: &mut dyn Write = if options.is_text() { out } else { &mut nowhere };
    for remark in prepared.tally.lock().expect("no thread fails with it").never_happened() {
        writeln!(notes, "warning: in every seed, {remark}")?;
    }
    if tested.first.is_some() && !prepared.servers.inherited.is_empty() {
        let names = Vec::from_iter(prepared.servers.inherited.iter().map(String::as_str)).join(", ");
        writeln!(notes, "note: the programs got {names} from your shell; other values can give other runs")?;
    }
    let unwritten = |file: &str| format!("no seed failed, so {file} was not written");
    let shrunk = match (&args.shrink, tested.first) {
        (Some(file), Some(seed)) => prepared.shrink(seed, file, &args.file, notes),
        (Some(file), None) => Ok(writeln!(notes, "{}", unwritten(&file.to_string_lossy()))?),
        (None, _) => Ok(()),
    };
    let seed = tested.first.or(options.single()).filter(|_| args.share || !wanted.files().is_empty());
    let disk = if wanted.run.is_some() { Disk::recorder() } else { Disk::default() };
    let recorded = seed.map(|seed| prepared.servers.record(prepared.plan(seed), &disk)).transpose()?;
    let link = recorded.as_ref().filter(|_| args.share).map(share_link::recorded);
    let saved = match recorded {
        Some(run) => prepared.save(run, &disk, &wanted, notes),
        None => wanted.files().iter().try_for_each(|file| Ok(writeln!(notes, "{}", unwritten(file))?)),
    };
    let shared = match seed.zip(link) {
        Some((seed, link)) => share(seed, link, format, out),
        None if args.share => Ok(writeln!(notes, "no seed failed, so there is no link")?),
        None => Ok(()),
    };
    files::all_written([tested.written, junit, shrunk, saved, shared])?;
    Ok(tested.code)
}

/// Returns the kinds of random faults in a scenario that only Raft guests can have.
fn ignored(scenario: &Scenario) -> Vec<&'static str> {
    let mut faults = scenario.faults.clone();
    faults.leave_out_switched_off();
    let sites = faults.sites.take().map(|_| "sites");
    let kinds = faults.every().into_iter().map(|(kind, _)| kind).filter(|kind| FAULTS_OF_GUESTS.contains(kind));
    kinds.chain(sites).collect()
}
