//! The `raftbox` command line. It parses the arguments, runs a subcommand, and returns an exit code.
//!
//! Tests call [`main_with`] in their own process. It writes styled text, so a caller whose writer is not a terminal
//! must remove the styles. The binary uses `anstream` for this, which also respects `NO_COLOR`.
//!
//! This file declares the subcommands and their shared flags for `clap`, so many of its doc comments are the text of
//! `--help`. A *search* runs many seeds of the same code. `raftbox hunt chaos` reaches its search in this way:
//!
//! ```text
//! main_with
//!   dispatch::execute              parses the words
//!     hunt::hunt                   reads the scenario
//!       ClusterSearch::run         builds the nodes; afterwards explains the failures and writes files
//!         Execution::search        configures the library's Search, and shows its progress
//! ```
//!
//! The flags use these terms. A *guest* is a Raft node written for raftbox, and a *program* is an ordinary server or
//! test. A *plan* is a scenario with a seed. The *account* of a failure lists the few events that led to it.
//!
//! The files of this module read arguments and print. Each subcommand has one with its name, and these help them:
//!
//! | file | contents |
//! |---|---|
//! | `dispatch`, `words` | run a command line, also one that another command stands for |
//! | `project`, `batch` | find the code that a bare `test` runs, and join the results of its commands |
//! | `last_failure` | remembers the failure that a bare `show`, `shrink`, `keep` or `replay` takes |
//! | `last_test` | builds its Go or Rust tests again |
//! | `cached_accounts` | keeps its account for `show` |
//! | `last_events` | keeps its events, and compares them with those after an edit |
//! | `brief` | prints a run or a search without `--verbose` |
//! | `watch`, `events`, `state` | print the timeline, the events and the states of nodes of one run |
//! | `report` | prints the result of one run, as text or as JSON |
//! | `json` | the fields of runs and searches in JSON |
//! | `account`, `saved_files`, `waiting` | print the account of a failure, save the files that it wrote, and show progress |
//! | `plan`, `script_link` | links of runs, and warnings about a plan |
//! | `run_files` | writes the files of one run: `--out`, `--history`, `--html` and `--perfetto` |
//! | `difference` | finds and prints the first event in which two runs differ |
//! | `search_flags`, `search` | the flags of `hunt` and `cluster`, and their search of a cluster |
//! | `measure`, `comparison` | print the measurements of a search, and run one search for each value of a setting |
//! | `cover`, `cover_tests` | print and write the lines that ran, and sum them over test programs |
//! | `harm` | continues failing runs until a client sees harm |
//! | `seeds` | the options and the progress of a search |
//! | `cost` | the note on the cost of a seed |
//! | `findings`, `junit`, `annotation` | print the failures and the result of a search, for people and for CI |
//! | `scope`, `conclusion` | print the limits of a result, and choose the exit code |
//! | `programs` | `test` of a module, and the flags of all commands that run programs |
//! | `session` | the loop over test programs, for `test`, `go` and `cargo` |
//! | `schedules`, `lanes` | print the interruptions that a failing test needs |
//! | `tool_flags` | separates the flags of raftbox from those of Go and cargo |
//! | `outputs` | refuses two flags that would write the same file |
//! | `interrupts` | handles Ctrl-C and other signals |
//! | `paint`, `deferred` | colours, line lengths, and an output that may fail |

mod account;
mod annotation;
mod batch;
mod brief;
mod bug_report;
mod cache;
mod cached_accounts;
mod cargo;
mod check;
mod cluster;
mod comparison;
mod completions;
mod conclusion;
mod conformance;
mod cost;
mod course;
mod cover;
mod cover_tests;
mod debug;
mod deferred;
mod diff;
mod difference;
mod dispatch;
mod edits;
mod events;
mod findings;
mod go;
mod harm;
mod help;
mod hunt;
mod init;
mod interrupts;
mod json;
mod junit;
mod keep;
mod lanes;
mod last_events;
mod last_failure;
mod last_test;
mod lesson;
mod lint;
mod measure;
mod merge;
mod new;
mod outputs;
pub(crate) mod paint;
mod plan;
mod programs;
mod project;
mod replay;
mod report;
mod run;
mod run_files;
mod saved_files;
mod scenarios;
mod schedules;
pub(crate) mod scope;
mod script_link;
mod search;
mod search_flags;
mod seeds;
pub mod serve;
mod session;
mod show;
mod shrink;
mod site;
mod state;
mod test;
mod tool_flags;
mod waiting;
mod watch;
mod words;
mod workshop;

pub use crate::environment::Environment;
pub use interrupts::{Signal, interrupt, signal};
#[doc(hidden)]
pub use {crate::environment::Environment as Surroundings, crate::site::page_data, cargo::wrap_rustc};

use crate::Error;
use crate::cluster::Changes;
use crate::site::address::SiteAddress;
use clap::builder::styling::{AnsiColor, Styles};
use clap::{Args, CommandFactory as _, Parser, Subcommand, ValueEnum, ValueHint};
use deferred::DeferredErrors;
use dispatch::{execute, execute_in_place};
use events::Filter;
use raftbox_event::units::{Size, Span};
use raftbox_scenario::Scenario;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::ffi::OsString;
use std::io::{self, Write};
use std::ops::Range;
use std::path::PathBuf;
use std::str::FromStr;
use words::Words;

/// The exit codes of the command. `EXIT_CODES` below explains them.
mod code {
    pub(super) const SUCCESS: u8 = 0;
    pub(super) const FAILURE: u8 = 1;
    pub(super) const INVALID_INPUT: u8 = 2;
    pub(super) const NO_RESULT: u8 = 3;
}

const STYLES: Styles = Styles::styled()
    .header(AnsiColor::White.on_default().bold())
    .usage(AnsiColor::White.on_default().bold())
    .literal(AnsiColor::Cyan.on_default())
    .placeholder(AnsiColor::Yellow.on_default());

const EXIT_CODES: &str = "\
Exit codes:
  0  a pass: nothing failed, and the run met the expectations of its scenario
  1  a property was violated, an expectation was not met, two runs differ, or a
     test failed or did not compile
  2  the input is invalid, or a guest or a server did not build; the message
     says where, and how to fix it
  3  no result: a fault, a check or a test never happened, a property could not
     be judged, seeds are missing, memory or time ran out, or a file could not
     be written
  101  a bug in raftbox; the seed gets no result, and no JUnit report is written
  130, 143  interrupted by Ctrl-C or by a signal to terminate, before anything
            failed";

/// The help of `--verbose`, which can stand before or after its command.
const VERBOSE: &str = "Print whole stories, all stacks and counts, each failing seed";

const EXAMPLES: &str = "\
Examples:
  raftbox
      watch the tour: elections, a partition, a crash
  raftbox run chaos --seed 7
      random faults; the same seed gives the same run
  raftbox hunt chaos --seeds 0..1000
      run 1000 seeds, and print every failure
  raftbox run chaos --seed 7 --out 7.run
      save the run
  raftbox replay 7.run
      run it again, and compare every event
  raftbox run tour --events | less
      print every event, one per line
  raftbox run figure-8:by-count
      run a situation with a broken node
  raftbox run cluster.toml
      run your own servers
  raftbox run calm --guest my-raft
      run your own node instead of the built-in one
  raftbox run rolling-upgrade --guest new.wasm --old old.wasm
      restart each node with a new build, and then go back";

const SERVE_EXAMPLES: &str = "\
Examples:
  raftbox serve
      serve the page at http://127.0.0.1:8000/
  raftbox run chaos --seed 7 --out 7.run
  raftbox serve 7.run
      open that run in the page
  raftbox serve cluster.toml
      run a cluster of your own programs in the page
  raftbox serve --port 0
      use any free port";

const SCENARIOS_EXAMPLES: &str = "\
Examples:
  raftbox scenarios
      list the built-in scenarios
  raftbox scenarios figure-8 > mine.toml
      start your own scenario from a built-in one
  raftbox scenarios --guide | less
      read how to write a scenario, with an example of every step";

/// Tests Raft nodes, servers and test suites by deterministic simulation.
///
/// The same seed always gives the same run. Without a command, raftbox runs the scenario `tour`.
#[derive(Parser, Debug)]
#[command(name = "raftbox", version, styles = STYLES, max_term_width = 100)]
#[command(after_help = help::START, after_long_help = format!("{}\n\n{EXIT_CODES}", help::USES))]
#[command(disable_help_subcommand = true)]
struct Cli {
    #[command(subcommand)]
    command: Option<Command>,
    #[arg(long, short, global = true, help = VERBOSE)]
    verbose: bool,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Create a small Raft node, or a cluster of real servers
    New(new::Args),
    /// Write the cluster file for the servers in this folder
    Init(init::Args),
    /// Test the cluster, guest, or Go or Rust tests in this folder
    Test(programs::Args),
    /// Open the picture of the last failure
    Show(show::Args),
    /// Look inside the last failure: lines, values, and who changed them
    Debug(Box<debug::Args>),
    /// Reduce the last failure, or a run file, to a few steps
    Shrink(shrink::Args),
    /// Turn the last failure into a regression test that survives edits
    Keep(keep::Args),
    /// Repeat the last failure, or a run file
    #[command(after_help = EXIT_CODES)]
    Replay(Replay),
    /// Run one seed of a scenario, and print what happens
    #[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
    Run(Run),
    /// Run many seeds of a scenario, and print each cause of failure
    Hunt(Box<hunt::Args>),
    /// Run your own servers on a simulated network with faults
    Cluster(Box<cluster::Args>),
    /// Run Go tests under many schedules: `raftbox go test`
    #[command(disable_help_flag = true)]
    Go(go::Args),
    /// Run Rust tests under many schedules: `raftbox cargo test`
    #[command(disable_help_flag = true)]
    Cargo(cargo::Args),
    /// Run your node in all situations that raftbox knows
    Conformance(conformance::Args),
    /// Check whether histories of a key/value store are linearizable
    Check(check::Args),
    /// Serve the page, to watch runs in a browser
    #[command(after_help = format!("{SERVE_EXAMPLES}\n\n{EXIT_CODES}"))]
    Serve(Serve),
    /// Explain a Raft situation with a real run
    Lesson(lesson::Args),
    /// Check Rafts in JavaScript against the stages of the workshop
    Workshop(workshop::Args),
    /// Write the page for a static web host, with your own lessons
    Site(site::Args),
    /// List or print the built-in scenarios, or their guide
    #[command(after_help = format!("{SCENARIOS_EXAMPLES}\n\n{EXIT_CODES}"))]
    Scenarios(Scenarios),
    /// Print one report for the searches of several machines
    Merge(merge::Args),
    /// Print the first event in which two run files differ
    #[command(after_help = EXIT_CODES)]
    Diff(Diff),
    /// Check whether a module can run as a guest
    #[command(after_help = EXIT_CODES)]
    Lint(Lint),
    /// List the edits of raftbox that miss a Go, a Rust or a library
    #[command(hide = true)]
    Edits(edits::Args),
    /// Show or empty the cache of compiled modules
    Cache(cache::Args),
    /// Print the script that completes commands in your shell
    Completions(completions::Args),
    /// Explain a command, a property, a fault or a term
    Help(help::Args),
}

#[derive(Args, Debug)]
struct Run {
    /// Built-in scenario (see `raftbox scenarios`), path of a .toml file, or a pack; add :VARIANT to run a variant
    #[arg(default_value = "tour")]
    scenario: String,

    /// Seed of all random choices; the same seed gives the same run. A range, such as 0..100, starts a hunt [default: the seed in the scenario, or 1; for programs 0, their usual schedule]
    #[arg(long, value_name = "N", value_parser = parse_seeds, allow_negative_numbers = true, help_heading = "Run options")]
    #[arg(alias = "seeds")]
    seed: Option<Seeds>,
    #[command(flatten)]
    run_options: RunOptions,

    /// Run a shared link of guests: its text, or an address that ends with it
    #[arg(long, value_name = "LINK", conflicts_with_all = ["scenario", "seed", "nodes", "profile", "duration", "set", "without", "arena", "old"], help_heading = "Run options")]
    link: Option<String>,
    /// Run the plan of the link with the current node, and print the first event that differs
    #[arg(long, requires = "link", conflicts_with_all = ["guest", "causes_only", "plan_only"], help_heading = "Run options")]
    current: bool,

    #[command(flatten)]
    paths: run_files::OutputPaths,
    /// With --out, save only the causes; a replay computes the effects again
    #[arg(long, requires = "out", help_heading = "Files to write")]
    causes_only: bool,
    /// With --out, save only the plan and the digest
    #[arg(long, requires = "out", conflicts_with = "causes_only", help_heading = "Files to write")]
    plan_only: bool,

    #[command(flatten)]
    bug_report: bug_report::BugReport,

    #[command(flatten)]
    sharing: Sharing,
    #[command(flatten)]
    questions: account::Questions,
    #[command(flatten)]
    output: OutputOptions,
}

/// The value of `--seed` in `run`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Seeds {
    One(u64),
    /// A range, which `hunt` runs.
    Many,
}

#[derive(Args, Debug, Default)]
struct Sharing {
    /// Print a link to the run. Most runs of programs are too long for one, and a run with an old guest has none
    #[arg(long, help_heading = "Output")]
    share: bool,
    /// Address of a site from `raftbox site`; the link then opens the run there
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url, requires = "share", help_heading = "Output")]
    site: Option<SiteAddress>,
}

/// The options that determine a run, in addition to the scenario and the seed.
#[derive(Args, Clone, Debug, Default)]
struct RunOptions {
    /// Number of nodes, 1 to 9 [default: from the scenario]
    #[arg(long, value_name = "N", value_parser = parse_whole_number, allow_negative_numbers = true, help_heading = "Run options")]
    nodes: Option<u32>,
    /// Profile with the defaults for all values that the scenario does not set, such as calm, lossy or chaos
    #[arg(long, value_name = "NAME", help_heading = "Run options")]
    profile: Option<String>,
    /// Virtual time in which faults happen and clients send requests: 500ms, 20s, 5m
    #[arg(long = "for", value_name = "DURATION", value_parser = parse_quantity::<Span>, help_heading = "Run options")]
    duration: Option<Span>,
    /// Setting such as election_min=300ms, for each node whose version does not set it; the value of {NAME} in a cluster file; or a key such as network.loss=1/100; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_setting, help_heading = "Run options")]
    set: Vec<(String, String)>,
    /// Random faults that do not happen, such as replace,rot; the others stay the same, except in bursts
    #[arg(long, value_name = "KINDS", value_delimiter = ',', help_heading = "Run options")]
    without: Vec<String>,
    /// Your own Raft node: a script (.js), a WebAssembly module, or the folder of its crate, which raftbox builds
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Run options")]
    guest: Option<PathBuf>,
    /// Older build of your node, to run beside the other one: on every second node, or as the scenario says (see
    /// `rolling-upgrade`)
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Run options")]
    old: Option<PathBuf>,
    /// Memory of each node, 1MiB to 256MiB [default: from the scenario, or 4MiB]
    #[arg(long, value_name = "SIZE", value_parser = parse_quantity::<Size>, help_heading = "Run options")]
    arena: Option<Size>,
}

impl RunOptions {
    /// Returns the changes that these options make to a scenario.
    fn changes(&self) -> Changes {
        let Self { nodes, profile, duration, set, without, guest, old, arena } = self.clone();
        Changes { nodes, profile, duration, set, without, guest, old, arena, ..Changes::default() }
    }
}

/// The options that choose how much of a single run is printed.
#[derive(Args, Debug)]
struct OutputOptions {
    /// Print every event and log line, one per line, instead of the timeline and the account
    #[arg(long, conflicts_with = "quiet", help_heading = "Output")]
    events: bool,
    /// Omit the timeline, the table of nodes and the account of a failure
    #[arg(long, short, help_heading = "Output")]
    quiet: bool,
    #[arg(long, short, help = VERBOSE, help_heading = "Output")]
    verbose: bool,
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    filter: Filter,
}

impl OutputOptions {
    /// Whether the command prints the short form of a run.
    fn is_brief(&self) -> bool {
        self.format.is_text() && !self.verbose && !self.lists_events()
    }

    /// Whether the command prints events instead of the timeline.
    fn lists_events(&self) -> bool {
        self.events || self.filter.is_given()
    }

    /// Whether the command prints the account of a failure.
    fn has_account(&self) -> bool {
        !self.quiet && !self.lists_events()
    }

    /// Whether the command prints the timeline.
    fn has_timeline(&self) -> bool {
        self.has_text() && !self.lists_events()
    }

    /// Whether the command prints more text than the result.
    fn has_text(&self) -> bool {
        self.format.is_text() && !self.quiet
    }
}

#[derive(Args, Clone, Copy, Debug)]
struct Format {
    /// Output format: text for people, or JSON for scripts
    #[arg(long, value_enum, default_value_t = FormatName::Text, value_name = "FORMAT", help_heading = "Output")]
    format: FormatName,
}

impl Format {
    fn is_text(self) -> bool {
        self.format == FormatName::Text
    }

    fn is_json(self) -> bool {
        self.format == FormatName::Json
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum FormatName {
    Text,
    Json,
}

#[derive(Args, Debug)]
struct Replay {
    /// Run file to replay, and to compare event by event [default: the seed of the last failure in this folder, with your current code]
    #[arg(value_name = "RUN", value_hint = ValueHint::FilePath)]
    run: Option<PathBuf>,
    /// Guest that made the run, if the file does not contain it; with --current, the guest to compare with
    #[arg(long, requires = "run", value_name = "FILE", value_hint = ValueHint::FilePath)]
    guest: Option<PathBuf>,
    /// Run the same plan with the current node or programs, and print the first event that differs
    #[arg(long, requires = "run")]
    current: bool,
    #[command(flatten)]
    bug_report: bug_report::BugReport,
    #[command(flatten)]
    output: OutputOptions,
}

#[derive(Args, Debug)]
struct Diff {
    /// First run file
    #[arg(value_name = "A", value_hint = ValueHint::FilePath)]
    first: PathBuf,
    /// Second run file
    #[arg(value_name = "B", value_hint = ValueHint::FilePath)]
    second: PathBuf,
    /// Guest for run files without effects, which raftbox must run again
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    guest: Option<PathBuf>,
}

#[derive(Args, Debug)]
struct Lint {
    /// WebAssembly module to check, or the folder of its crate
    #[arg(value_name = "GUEST", value_hint = ValueHint::FilePath)]
    guest: PathBuf,
    /// Memory of each node, like `arena` in a scenario and `raftbox run --arena`
    #[arg(long, value_name = "SIZE", value_parser = parse_quantity::<Size>, default_value_t = Scenario::default().arena)]
    arena: Size,
}

#[derive(Args, Debug)]
struct Serve {
    /// Run file to open in the page, or a scenario, a lesson, a cluster file or a pack to run there
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    run: Option<PathBuf>,
    /// Port on this machine; 0 selects a free port
    #[arg(long, default_value_t = 8000, value_name = "N", value_parser = parse_port, allow_negative_numbers = true)]
    port: u16,
    #[command(flatten)]
    questions: account::Questions,
}

#[derive(Args, Debug)]
struct Scenarios {
    /// Scenario to print
    name: Option<String>,
    /// Print the guide to writing scenarios: every key, step and fact, with examples
    #[arg(long, conflicts_with = "name")]
    guide: bool,
    /// Print the JSON Schema of scenarios and cluster files, for your editor
    #[arg(long, conflicts_with_all = ["name", "guide"])]
    schema: bool,
}

fn parse_seeds(text: &str) -> Result<Seeds, String> {
    if text.contains("..") {
        // `hunt` parses the range again, so this only checks it.
        parse_range(text)?;
        return Ok(Seeds::Many);
    }
    text.parse().map(Seeds::One).map_err(|_| format!("expected a whole number from 0 to {}", u64::MAX))
}

fn parse_port(text: &str) -> Result<u16, String> {
    text.parse().map_err(|_| format!("expected a whole number from 0 to {}", u16::MAX))
}

/// Parses `3..5`, `3..=4` or one number. The range must not be empty.
fn parse_range(text: &str) -> Result<Range<u64>, String> {
    let range = parse_bounds(text).ok_or("expected a range such as 0..1000, or one whole number")?;
    if range.is_empty() { Err("the range is empty".into()) } else { Ok(range) }
}

fn parse_bounds(text: &str) -> Option<Range<u64>> {
    let parse_number = |text: &str| text.trim().parse::<u64>().ok();
    let Some((start, end)) = text.split_once("..") else {
        let number = parse_number(text)?;
        return Some(number..number.checked_add(1)?);
    };

    let end = match end.strip_prefix('=') {
        Some(last) => parse_number(last)?.checked_add(1)?,
        None => parse_number(end)?,
    };
    Some(parse_number(start)?..end)
}

fn parse_whole_number(text: &str) -> Result<u32, String> {
    text.parse().map_err(|_| "expected a whole number".into())
}

/// Parses a time or a size. The errors of these types are sentences without a subject.
fn parse_quantity<T: FromStr<Err = String>>(text: &str) -> Result<T, String> {
    text.parse().map_err(|predicate| format!("it {predicate}"))
}

fn parse_setting(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE, for example election_min=300ms")?;
    Ok((name.trim().to_owned(), value.trim().to_owned()))
}

/// Returns `out` if the condition holds, and otherwise a writer that discards everything.
///
/// Most callers use it to keep notes and warnings out of JSON, where every line must be an object.
fn output_if(condition: bool, out: &mut dyn Write) -> Box<dyn Write + '_> {
    if condition { Box::new(out) } else { Box::new(io::sink()) }
}

/// Prints an error, and returns its exit code.
fn report_error(error: &Error, err: &mut dyn Write) -> u8 {
    let text = error.to_string();
    let messages = match error {
        // This error has one line for each file that could not be written.
        Error::File(_) => text.split('\n').collect(),
        _ => vec![text.as_str()],
    };
    for message in messages {
        drop(writeln!(err, "{0}error{0:#}: {message}", paint::ERROR));
    }

    match error {
        Error::Input(_) | Error::Build(_) => code::INVALID_INPUT,
        _ => code::NO_RESULT,
    }
}

/// Returns the definition of each command, from which a test generates the tables of docs/commands.md.
#[doc(hidden)]
#[must_use]
pub fn definitions() -> Vec<clap::Command> {
    // The flags of these two commands are parsed later, apart from those of Go and cargo.
    let complete = |command: &clap::Command| match command.get_name() {
        "go" => go::Test::command().name("go test"),
        "cargo" => cargo::Test::command().name("cargo test"),
        _ => command.clone(),
    };
    Cli::command().get_subcommands().map(complete).collect()
}

/// Runs the command with these arguments, and returns its exit code. The first argument is the name of the command.
pub fn main_with(
    args: impl IntoIterator<Item = impl Into<OsString> + Clone>,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> u8 {
    let words = Words(args.into_iter().skip(1).map(Into::into).collect());
    interrupts::reset();
    crate::progress::log_builds();

    // A failed write to `out` must not keep the command from writing its files, so its error comes at the end.
    let out = &mut DeferredErrors::new(out);
    let result = execute(&words, environment, out, err).and_then(|exit_code| out.finish().map(|()| exit_code));

    if let Some(warning) = cache::keep_small(environment) {
        drop(writeln!(err, "warning: {warning}"));
    }
    result.unwrap_or_else(|error| report_error(&error, err))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_arguments_are_well_formed() {
        Cli::command().debug_assert();
    }

    #[test]
    fn a_cluster_parses_the_flags_of_guests_and_does_not_list_them() {
        let help = Cli::try_parse_from(["raftbox", "cluster", "--help"]).unwrap_err().to_string();
        for flag in ["--guest", "--old", "--arena"] {
            assert!(!help.contains(flag), "{help}");
            Cli::try_parse_from(["raftbox", "cluster", "cluster.toml", flag, "4MiB"]).unwrap();
        }
    }
}
