//! The `raftbox` command line. It parses the arguments, runs a subcommand, and returns an exit code.
//!
//! Tests call [`main_with`] in their own process. It writes styled text, so a caller whose writer is not a terminal
//! must remove the styles. The binary uses `anstream` for this, which also respects `NO_COLOR`.
//!
//! The files of this module read arguments and print. Each subcommand has one with its name, and these help them:
//!
//! | file | contents |
//! |---|---|
//! | `watch`, `events`, `state` | print the timeline, the events and the states of nodes of one run |
//! | `report` | prints the result of one run, as text or as JSON |
//! | `json` | the fields of runs and searches in JSON |
//! | `account`, `kept`, `waiting` | print the account of a failure, save the files that it wrote, and show progress |
//! | `plan` | links of runs, and warnings about a plan |
//! | `search` | runs the seeds of a cluster, for `hunt` and `cluster` |
//! | `harm` | continues failing runs until a client sees harm |
//! | `seeds` | the options and the progress of a search |
//! | `findings`, `junit` | print the failures and the result of a search |
//! | `programs` | `test`, and the loop over test programs for `go` and `cargo` |
//! | `schedules`, `lanes` | print the interruptions that a failing test needs |
//! | `tool_flags` | separates the flags of raftbox from those of Go and cargo |
//! | `outputs` | refuses two flags that would write the same file |
//! | `interrupts` | handles Ctrl-C and other signals |
//! | `paint`, `deferred` | colours, line lengths, and an output that may fail |

mod account;
mod bug_report;
mod cache;
mod cargo;
mod check;
mod cluster;
mod completions;
mod conformance;
mod course;
mod deferred;
mod events;
mod findings;
mod go;
mod harm;
mod hunt;
mod interrupts;
mod json;
mod junit;
mod kept;
mod lanes;
mod lesson;
mod lint;
mod merge;
mod new;
mod outputs;
mod paint;
mod plan;
mod programs;
mod replay;
mod report;
mod run;
mod scenarios;
mod schedules;
mod scope;
mod search;
mod seeds;
pub mod serve;
mod shrink;
mod site;
mod state;
mod tool_flags;
mod waiting;
mod watch;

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
use events::Filter;
use raftbox_event::units::{Size, Span};
use raftbox_scenario::{GUIDE, Scenario};
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::ffi::OsString;
use std::io::{self, Write};
use std::ops::Range;
use std::path::PathBuf;
use std::str::FromStr;

/// The exit codes of the command.
mod code {
    pub(super) const WELL: u8 = 0;
    pub(super) const VIOLATED: u8 = 1;
    pub(super) const INPUT: u8 = 2;
    pub(super) const ABORTED: u8 = 3;
}

const STYLES: Styles = Styles::styled()
    .header(AnsiColor::White.on_default().bold())
    .usage(AnsiColor::White.on_default().bold())
    .literal(AnsiColor::Cyan.on_default())
    .placeholder(AnsiColor::Yellow.on_default());

const EXIT_CODES: &str = "\
Exit codes:
  0  a pass: nothing failed, and the run met the expectations of its scenario
  1  a property was violated, an expectation was not met, two runs differ, or a test failed or did not compile
  2  the input is invalid, or a guest or a server did not build; the message says where, and how to fix it
  3  no result: a fault, a check or a test never happened, a property could not be judged, seeds are missing, memory or time ran out, or a file could not be written
  101  a bug in raftbox; the seed gets no result, and no JUnit report is written
  130, 143  interrupted by Ctrl-C or by a signal to terminate, before anything failed";

/// The first commands of each guide. `--help` prints them before the list of commands.
const USES: &str = "\
Your Raft (docs/your-raft.md):
  raftbox new my-raft                           create a crate with a Raft node, and its test
  raftbox hunt chaos --guest my-raft            check Raft's properties under random faults
  raftbox hunt deep --guest my-raft             search for bugs that need an exact schedule
Your servers, in Go or Rust (docs/your-servers.md):
  raftbox new my-etcd --servers etcd            create an example of a cluster file
  raftbox cluster cluster.toml --seeds 0..200   check exits, leaders and linearizability
Your tests (docs/your-tests.md):
  raftbox go test ./... --seeds 0..1000         run Go tests under 1000 schedules
  raftbox cargo test --seeds 0..1000            the same for Rust tests, with threads or tokio
The Raft lab of a course (docs/lab.md):
  raftbox go test                               run its tests, and show the first wrong step
The page (docs/page.md):
  raftbox serve                                 watch a cluster in the browser, and break it
  raftbox lesson figure-8                       print a lesson of the lecture in the terminal";

/// The same guides in a line each, for the end of `raftbox` without arguments.
const NEXT: &str = "\
Where to go next, with the guides in raftbox's repository:
  test your Raft      raftbox new my-raft                    docs/your-raft.md
  test your servers   raftbox new my-etcd --servers etcd     docs/your-servers.md
  run your tests      raftbox go test, raftbox cargo test    docs/your-tests.md
  check a Raft lab    raftbox go test                        docs/lab.md
  open the page       raftbox serve                          docs/page.md
`raftbox --help` lists all commands.";

/// Returns the layout of `raftbox --help`. It is that of clap, with [`USES`] after the usage.
fn help_template() -> String {
    ["{about-with-newline}\n{usage-heading} {usage}", USES, "{all-args}{after-help}"].join("\n\n")
}

const EXAMPLES: &str = "\
Examples:
  raftbox                                  watch the tour: elections, a partition, a crash
  raftbox run chaos --seed 7               random faults; the same seed gives the same run
  raftbox hunt chaos --seeds 0..1000       run 1000 seeds, and print every failure
  raftbox run chaos --seed 7 --out 7.run   save the run
  raftbox replay 7.run                     run it again, and compare every event
  raftbox run tour --events | less         print every event, one per line
  raftbox run figure-8:by-count            run a situation with a broken node
  raftbox run cluster.toml                 run your own servers
  raftbox run calm --guest my-raft         run your own node instead of the built-in one
  raftbox run rolling-upgrade --guest new.wasm --old old.wasm
                                           restart each node with a new build, and then go back";

const SERVE_EXAMPLES: &str = "\
Examples:
  raftbox serve                            serve the page at http://127.0.0.1:8000/
  raftbox run chaos --seed 7 --out 7.run
  raftbox serve 7.run                      open that run in the page
  raftbox serve cluster.toml               run a cluster of your own programs in the page
  raftbox serve --port 0                   use any free port";

const SCENARIOS_EXAMPLES: &str = "\
Examples:
  raftbox scenarios                        list the built-in scenarios
  raftbox scenarios figure-8 > mine.toml   start your own scenario from a built-in one
  raftbox scenarios --guide | less         read how to write a scenario, with an example of every step";

/// Runs Raft nodes, servers and tests under a seed. The same seed always gives the same run.
///
/// Without a command, raftbox runs the scenario `tour`.
#[derive(Parser, Debug)]
#[command(name = "raftbox", version, styles = STYLES, max_term_width = 100)]
#[command(help_template = help_template(), after_help = EXIT_CODES)]
struct Cli {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Run a scenario, and print what happens
    #[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
    Run(Run),
    /// Run many seeds of a scenario, and print every failure
    Hunt(hunt::Args),
    /// Print one report for the ledgers of several machines
    Merge(merge::Args),
    /// Run your node in all situations that raftbox knows, and print which of them it passes
    Conformance(conformance::Args),
    /// Explain a Raft situation: what to watch for, a question, and the run that answers it
    Lesson(lesson::Args),
    /// Reduce a failing run to as few steps, nodes and clients as possible
    Shrink(shrink::Args),
    /// Replay a run file, and compare every event
    #[command(after_help = EXIT_CODES)]
    Replay(Replay),
    /// Compare two run files, and print the first event that differs
    #[command(after_help = EXIT_CODES)]
    Diff(Diff),
    /// Check whether histories of a key/value store are linearizable
    Check(check::Args),
    /// Run a WASI command, such as a test program, under one seed or many
    Test(programs::Args),
    /// Run Go tests under one seed or many: `raftbox go test [PACKAGES] [go's flags]`
    #[command(disable_help_flag = true)]
    Go(go::Args),
    /// Run Rust tests under one seed or many: `raftbox cargo test [cargo's flags]`
    #[command(disable_help_flag = true)]
    Cargo(cargo::Args),
    /// Run your own programs as a cluster, on a simulated network with faults
    Cluster(Box<cluster::Args>),
    /// Create a crate with a small Raft node of your own, and its test
    New(new::Args),
    /// Check whether a module can run as a guest, and list every problem
    #[command(after_help = EXIT_CODES)]
    Lint(Lint),
    /// Serve the page, to watch runs in a browser
    #[command(after_help = format!("{SERVE_EXAMPLES}\n\n{EXIT_CODES}"))]
    Serve(Serve),
    /// Write the page for a static web host, with your own lessons and nodes
    Site(site::Args),
    /// List the built-in scenarios, print one of them, or print the guide to writing them
    #[command(after_help = format!("{SCENARIOS_EXAMPLES}\n\n{EXIT_CODES}"))]
    Scenarios(Scenarios),
    /// Show or empty the cache of compiled modules
    Cache(cache::Args),
    /// Print a script that completes commands, options and files in your shell
    Completions(completions::Args),
}

#[derive(Args, Debug)]
struct Run {
    /// Built-in scenario (see `raftbox scenarios`), path of a .toml file, or a pack; add :VARIANT to run a variant
    #[arg(default_value = "tour")]
    scenario: String,

    /// Seed of all random choices; the same seed gives the same run [default: the seed in the scenario, or 1; for programs 0, their usual schedule]
    #[arg(long, value_name = "N", value_parser = seed, allow_negative_numbers = true, help_heading = "Run options")]
    seed: Option<u64>,
    #[command(flatten)]
    what: What,

    /// Run a shared link of guests: its text, or an address that ends with it
    #[arg(long, value_name = "LINK", conflicts_with_all = ["scenario", "seed", "nodes", "profile", "duration", "set", "without", "arena", "old"], help_heading = "Run options")]
    link: Option<String>,
    /// Run the plan of the link with the current node, and print the first event that differs
    #[arg(long, requires = "link", conflicts_with_all = ["guest", "causes_only", "plan_only"], help_heading = "Run options")]
    current: bool,

    #[command(flatten)]
    paths: run::Paths,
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
    show: Show,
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
struct What {
    /// Number of nodes, 1 to 9 [default: from the scenario]
    #[arg(long, value_name = "N", value_parser = whole, allow_negative_numbers = true, help_heading = "Run options")]
    nodes: Option<u32>,
    /// Profile with the defaults for all values that the scenario does not set, such as calm, lossy or chaos
    #[arg(long, value_name = "NAME", help_heading = "Run options")]
    profile: Option<String>,
    /// Virtual time in which faults happen and clients send requests: 500ms, 20s, 5m
    #[arg(long = "for", value_name = "DURATION", value_parser = quantity::<Span>, help_heading = "Run options")]
    duration: Option<Span>,
    /// Setting such as election_min=300ms, for each node whose version does not set it; or the value of {NAME} in a cluster file; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = setting, help_heading = "Run options")]
    set: Vec<(String, String)>,
    /// Random faults that do not happen, such as replace,rot; the others stay the same
    #[arg(long, value_name = "KINDS", value_delimiter = ',', help_heading = "Run options")]
    without: Vec<String>,
    /// Your own Raft node: a WebAssembly module, or the folder of its crate, which raftbox builds
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Run options")]
    guest: Option<PathBuf>,
    /// Older build of your node, to run beside the other one: on every second node, or as the scenario says (see
    /// `rolling-upgrade`)
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Run options")]
    old: Option<PathBuf>,
    /// Memory of each node, 1MiB to 256MiB [default: from the scenario, or 4MiB]
    #[arg(long, value_name = "SIZE", value_parser = quantity::<Size>, help_heading = "Run options")]
    arena: Option<Size>,
}

impl What {
    fn changes(&self) -> Changes {
        let Self { nodes, profile, duration, set, without, guest, old, arena } = self.clone();
        Changes { nodes, profile, duration, set, without, guest, old, arena, ..Changes::default() }
    }
}

#[derive(Args, Debug)]
struct Show {
    /// Print every event and log line, one per line, instead of the timeline and the account
    #[arg(long, conflicts_with = "quiet", help_heading = "Output")]
    events: bool,
    /// Omit the timeline, the table of nodes and the account of a failure
    #[arg(long, short, help_heading = "Output")]
    quiet: bool,
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    filter: Filter,
}

impl Show {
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
    /// Run file to replay
    #[arg(value_name = "RUN", value_hint = ValueHint::FilePath)]
    run: PathBuf,
    /// Guest that made the run, if the file does not contain it; with --current, the guest to compare with
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    guest: Option<PathBuf>,
    /// Run the same plan with the current node or programs, and print the first event that differs
    #[arg(long)]
    current: bool,
    #[command(flatten)]
    bug_report: bug_report::BugReport,
    #[command(flatten)]
    show: Show,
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
    #[arg(long, value_name = "SIZE", value_parser = quantity::<Size>, default_value_t = Scenario::default().arena)]
    arena: Size,
}

#[derive(Args, Debug)]
struct Serve {
    /// Run file to open in the page, or a scenario, a lesson, a cluster file or a pack to run there
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    run: Option<PathBuf>,
    /// Port on this machine; 0 selects a free port
    #[arg(long, default_value_t = 8000, value_name = "N", value_parser = port, allow_negative_numbers = true)]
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
}

fn seed(text: &str) -> Result<u64, String> {
    text.parse().map_err(|_| format!("expected a whole number from 0 to {}", u64::MAX))
}

fn port(text: &str) -> Result<u16, String> {
    text.parse().map_err(|_| format!("expected a whole number from 0 to {}", u16::MAX))
}

/// Parses a range of numbers, or one number.
fn number_range(text: &str) -> Result<Range<u64>, String> {
    let number = |text: &str| text.trim().parse::<u64>().ok();
    let range = match text.split_once("..") {
        None => number(text).and_then(|one| Some(one..one.checked_add(1)?)),
        Some((from, to)) => match to.strip_prefix('=') {
            Some(to) => number(from).zip(number(to).and_then(|to| to.checked_add(1))).map(|(from, to)| from..to),
            None => number(from).zip(number(to)).map(|(from, to)| from..to),
        },
    };
    let range = range.ok_or("expected a range such as 0..1000, or one whole number")?;
    if range.is_empty() { Err("the range is empty".into()) } else { Ok(range) }
}

fn whole(text: &str) -> Result<u32, String> {
    text.parse().map_err(|_| "expected a whole number".into())
}

/// Parses a time or a size.
fn quantity<T: FromStr<Err = String>>(text: &str) -> Result<T, String> {
    text.parse().map_err(|wrong| format!("it {wrong}"))
}

fn setting(text: &str) -> Result<(String, String), String> {
    let pair = text.split_once('=').map(|(name, value)| (name.trim().to_owned(), value.trim().to_owned()));
    pair.ok_or_else(|| "expected NAME=VALUE, for example election_min=300ms".into())
}

/// Returns the writer for notes and warnings. It discards them if the output is JSON, where every line must be an object.
fn notes(is_text: bool, out: &mut dyn Write) -> Box<dyn Write + '_> {
    if is_text { Box::new(out) } else { Box::new(io::sink()) }
}

/// Prints an error, and returns its exit code.
fn report(error: &Error, err: &mut dyn Write) -> u8 {
    let (text, code) = match error {
        Error::Input(_) | Error::Build(_) => (error.to_string(), code::INPUT),
        _ => (error.to_string(), code::ABORTED),
    };
    for message in text.split(|c| c == '\n' && matches!(error, Error::File(_))) {
        drop(writeln!(err, "{0}error{0:#}: {message}", paint::ERROR));
    }
    code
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
    let cli = match outputs::parse::<Cli>(args) {
        Ok(cli) => cli,
        Err(error) => {
            let text = error.render();
            if error.use_stderr() {
                drop(write!(err, "{}", text.ansi()));
                return code::INPUT;
            }
            drop(write!(out, "{}", text.ansi()).and_then(|()| out.flush()));
            return code::WELL;
        }
    };
    interrupts::reset();
    crate::progress::log_builds();
    let out = &mut DeferredErrors::new(out);
    let done = cli.execute(environment, out, err).and_then(|code| out.finish().map(|()| code));
    if let Some(what) = cache::keep_small(environment) {
        drop(writeln!(err, "warning: {what}"));
    }
    done.unwrap_or_else(|error| report(&error, err))
}

impl Cli {
    fn execute(
        self,
        environment: &Environment,
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<u8, Error> {
        let Some(command) = self.command else {
            let ended = Self::parse_from(["raftbox", "run"]).execute(environment, out, err)?;
            if ended == code::WELL {
                writeln!(out, "\n{NEXT}")?;
            }
            return Ok(ended);
        };
        match command {
            Command::Run(run) => run::run(&run, environment, out, err),
            Command::Replay(replay) => replay::replay(&replay, environment, out),
            Command::Diff(diff) => replay::diff(&diff, environment, out),
            Command::Hunt(args) => hunt::hunt(&args, environment, out, err),
            Command::Merge(args) => merge::run(&args, environment, out, err),
            Command::Conformance(args) => conformance::run(&args, environment, out),
            Command::Shrink(args) => shrink::run(&args, environment, out, err),
            Command::Check(args) => check::run(&args, environment, out),
            Command::Test(args) => programs::test(&args, environment, out, err),
            Command::Cargo(args) => cargo::run(&args, environment, out, err),
            Command::Go(args) => go::run(&args, environment, out, err),
            Command::Cluster(args) => cluster::run(&args, environment, out, err),
            Command::New(args) => new::run(&args, out),
            Command::Lint(lint) => lint::lint(&lint.guest, lint.arena, out),
            Command::Lesson(args) => lesson::lesson(&args, environment, out),
            Command::Site(args) => site::site(&args, environment, out),
            Command::Serve(args) => serve::serve(&args, environment, out),
            Command::Cache(args) => cache::run(&args, environment, out),
            Command::Completions(args) => completions::print(&args, out),
            Command::Scenarios(Scenarios { guide: true, .. }) => {
                // The comments around the generated tables would only disturb in a terminal.
                let mut paragraphs = GUIDE.split_inclusive("\n\n").filter(|text| !text.starts_with("<!--"));
                paragraphs.try_for_each(|text| out.write_all(text.as_bytes()))?;
                Ok(code::WELL)
            }
            Command::Scenarios(Scenarios { name, .. }) => scenarios::list(name.as_deref(), environment, out),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_arguments_are_well_formed() {
        Cli::command().debug_assert();
    }

    #[test]
    fn the_help_names_the_guides_of_the_tour_before_its_commands() {
        let help = Cli::try_parse_from(["raftbox", "--help"]).unwrap_err().to_string();
        let (uses, _) = help.split_once("Commands:").unwrap();
        let guides = NEXT.split_whitespace().filter(|word| word.starts_with("docs/"));
        assert_eq!(guides.filter(|guide| uses.contains(*guide)).count(), 5, "{help}");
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
