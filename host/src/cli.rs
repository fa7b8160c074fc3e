//! The `raftbox` command line. It parses the arguments, runs a subcommand, and returns an exit code.
//!
//! Tests call [`main_with`] in their own process. It writes styled text, so a caller whose writer is not a terminal
//! must remove the styles. The binary uses `anstream` for this, which also respects `NO_COLOR`.
//!
//! | file | contents |
//! |---|---|
//! | `run` | `run` |
//! | `watch` | prints the timeline or the events of a run, live or in a replay |
//! | `events` | selects events, and prints them as lines or as JSON |
//! | `plan` | builds the plan of a run from a scenario and the arguments, or from a link |
//! | `replay` | `replay` and `diff` |
//! | `check` | `check`: checks histories |
//! | `shrink` | `shrink`: reduces a failing run |
//! | `hunt` | `hunt`: runs many seeds |
//! | `conformance` | `conformance`: runs a node in all known situations |
//! | `seeds` | runs seeds on all cores, for `hunt` and for programs |
//! | `book`, `junit` | the ledger and the JUnit report of these seeds |
//! | `programs` | `test`: runs a WASI command |
//! | `go` | `go test`: builds and runs Go tests |
//! | `cargo` | `cargo test`: builds and runs Rust tests |
//! | `schedules` | `--shrink` of tests, and the coverage of interruptions |
//! | `tool_flags` | separates the flags of raftbox from those of Go and cargo |
//! | `cluster` | `cluster`: runs programs on a simulated network |
//! | `findings` | prints the failures of a hunt while it runs |
//! | `interrupts` | handles Ctrl-C and other signals |
//! | `completions` | `completions`: prints a script for shells |
//! | `lesson` | `lesson`: explains a situation |
//! | `html` | `run --html`: writes the page and a run as one document |
//! | `scenarios` | `scenarios`: lists the built-in scenarios, or prints one |
//! | `guest` | finds, checks and compiles guests; `lint` |
//! | `crates` | builds a guest from the folder of its crate |
//! | `new` | `new`: creates a crate with a Raft node |
//! | `files` | reads and writes files |
//! | `cache` | `cache`: shows and empties the cache, and keeps it small |
//! | `report` | prints the table of nodes, the verdicts and the statistics, as text or as JSON |
//! | `state` | the state of nodes, in the words of their guest |
//! | `paint` | colours and line lengths |
//! | `error` | the reasons why a command fails, and their exit codes |
//! | [`serve`] | `serve`: serves the page on this machine only |
//! | `page_data` | writes the scenarios, lessons and guests that the page loads |
//! | `site` | finds the page and the broken nodes, which are packed into the command or built in a checkout |
//!
//! Only this module reads wall time. The command prints it, and no run depends on it.

mod book;
mod cache;
mod cargo;
mod check;
mod cluster;
mod completions;
mod conformance;
mod crates;
mod error;
mod events;
mod files;
mod findings;
mod go;
mod guest;
mod html;
mod hunt;
mod interrupts;
mod junit;
mod lesson;
mod new;
#[doc(hidden)]
pub mod page_data;
mod paint;
mod plan;
mod programs;
mod replay;
mod report;
mod run;
mod scenarios;
mod schedules;
mod seeds;
pub mod serve;
mod shrink;
mod site;
mod state;
mod tool_flags;
mod watch;

pub use cargo::wrap_rustc;
pub use interrupts::{Signal, interrupt, signal};

use crate::event::units::{Size, Span};
use crate::scenario::{GUIDE, Scenario};
use clap::builder::styling::{AnsiColor, Styles};
use clap::{Args, Parser, Subcommand, ValueEnum, ValueHint};
use error::{CliError, refuses_settings, wrong};
use events::Filter;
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
  0  success
  1  a property was violated, or two runs differ
  2  the input is invalid; the message says where, and how to fix it
  3  no result: not enough memory, a call into a node that does not return, or an output that cannot be written
  130, 143  interrupted by Ctrl-C or by a signal to terminate, before anything failed";

const EXAMPLES: &str = "\
Examples:
  raftbox                                  watch the tour: elections, a partition, a crash
  raftbox run chaos --seed 7               random faults; the same seed gives the same run
  raftbox hunt chaos --seeds 0..1000       run 1000 seeds, and print every failure
  raftbox run chaos --seed 7 --out 7.run   save the run
  raftbox replay 7.run                     run it again, and compare every event
  raftbox run tour --events | less         print every event, one per line
  raftbox lesson figure-8                  explain a situation, and run it
  raftbox run figure-8:by-count            run the same situation with a broken node
  raftbox new my-raft                      create a crate with a Raft node of your own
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

/// Deterministic Raft sandbox: each node is a WebAssembly guest, and the same seed always gives the same run.
///
/// Without a command, raftbox runs the scenario `tour`.
#[derive(Parser, Debug)]
#[command(name = "raftbox", version, styles = STYLES, max_term_width = 100)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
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
    Cluster(cluster::Args),
    /// Create a crate with a small Raft node of your own, and its test
    New(new::Args),
    /// Check whether a module can run as a guest, and list every problem
    #[command(after_help = EXIT_CODES)]
    Lint(Lint),
    /// Serve the page, to watch runs in a browser
    #[command(after_help = format!("{SERVE_EXAMPLES}\n\n{EXIT_CODES}"))]
    Serve(Serve),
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
    /// Built-in scenario (see `raftbox scenarios`) or path of a .toml file; add :VARIANT to run a variant
    #[arg(default_value = "tour")]
    scenario: String,

    /// Seed of all random choices; the same seed gives the same run [default: the seed in the scenario, or 1]
    #[arg(long, value_name = "N", value_parser = seed, allow_negative_numbers = true, help_heading = "Run options")]
    seed: Option<u64>,
    #[command(flatten)]
    what: What,

    /// Run a shared link: its text, or an address that ends with it
    #[arg(long, value_name = "LINK", conflicts_with_all = ["scenario", "seed", "nodes", "profile", "duration", "set", "without", "arena", "old"], help_heading = "Run options")]
    link: Option<String>,
    /// Run the plan of the link with the current node, and print the first event that differs
    #[arg(long, requires = "link", conflicts_with_all = ["guest", "causes_only", "plan_only"], help_heading = "Run options")]
    current: bool,

    /// Save the run to a file, for replay and diff
    #[arg(long, value_name = "RUN", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    out: Option<PathBuf>,
    /// Save only the causes; a replay computes the effects again
    #[arg(long, requires = "out", help_heading = "Files to write")]
    causes_only: bool,
    /// Save only the plan and the digest
    #[arg(long, requires = "out", conflicts_with = "causes_only", help_heading = "Files to write")]
    plan_only: bool,

    /// Write the requests and replies of all clients in Jepsen's format (EDN), for `raftbox check` and other checkers
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    history: Option<PathBuf>,
    /// Write the run and the page as one HTML file, which works in any browser without a network
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    html: Option<PathBuf>,

    /// Print a link to this run
    #[arg(long, help_heading = "Output")]
    share: bool,
    #[command(flatten)]
    show: Show,
}

/// The options that determine a run, in addition to the scenario and the seed.
#[derive(Args, Debug, Default)]
struct What {
    /// Number of nodes, 1 to 9 [default: from the scenario]
    #[arg(long, value_name = "N", value_parser = whole, allow_negative_numbers = true, help_heading = "Run options")]
    nodes: Option<u32>,
    /// Profile with the defaults for all values that the scenario does not set: calm, lossy or chaos
    #[arg(long, value_name = "NAME", help_heading = "Run options")]
    profile: Option<String>,
    /// Virtual time in which faults happen and clients send requests: 500ms, 20s, 5m
    #[arg(long = "for", value_name = "DURATION", value_parser = quantity::<Span>, help_heading = "Run options")]
    duration: Option<Span>,
    /// Setting for every node, such as election_min=300ms or pre_vote=false; can be repeated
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

#[derive(Args, Debug)]
struct Show {
    /// Print every event with its number, one per line, instead of the timeline
    #[arg(long, conflicts_with = "quiet", help_heading = "Output")]
    events: bool,
    /// Omit the timeline and the table of nodes
    #[arg(long, short, help_heading = "Output")]
    quiet: bool,
    /// Output format: text, or one JSON object
    #[arg(long, value_enum, default_value_t = Format::Text, value_name = "FORMAT", help_heading = "Output")]
    format: Format,
    #[command(flatten)]
    filter: Filter,
}

impl Show {
    /// Whether the command prints events instead of the timeline.
    fn lists_events(&self) -> bool {
        self.events || self.filter.is_given()
    }

    /// Whether the command prints the timeline.
    fn has_timeline(&self) -> bool {
        self.has_text() && !self.lists_events()
    }

    /// Whether the command prints more text than the result.
    fn has_text(&self) -> bool {
        self.format == Format::Text && !self.quiet
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Format {
    Text,
    Json,
}

#[derive(Args, Debug)]
struct Replay {
    /// Run file to replay. A run of `raftbox cluster` allows only the options --quiet and --format
    #[arg(value_name = "RUN", value_hint = ValueHint::FilePath)]
    run: PathBuf,
    /// Guest that made the run, if the file does not contain it; with --current, the guest to compare with
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    guest: Option<PathBuf>,
    /// Run the same plan with the current node, and print the first event that differs
    #[arg(long)]
    current: bool,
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
    /// Run file to open in the page, or the file of a cluster of programs to run there
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    run: Option<PathBuf>,
    /// Port on this machine; 0 selects a free port
    #[arg(long, default_value_t = 8000, value_name = "N", value_parser = port, allow_negative_numbers = true)]
    port: u16,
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

/// The name of this type in release 0.1.0.
pub use self::Environment as Surroundings;

/// The environment in which the command runs.
#[derive(Clone, Debug, Default)]
pub struct Environment {
    /// The number of columns of the terminal. `None` if the output is not a terminal; then lines can have any length.
    pub width: Option<usize>,
    /// The folder for compiled modules.
    pub cache: Option<PathBuf>,
    /// The checkout that contains the page to serve.
    pub checkout: Option<PathBuf>,
    /// Whether the command may show a progress bar on the error output.
    pub progress: bool,
}

impl Environment {
    /// Returns the terminal and the cache folder of this process, and the checkout in which it was started or built.
    #[must_use]
    pub fn of_this_process() -> Self {
        use etcetera::BaseStrategy as _;
        let width = terminal_size::terminal_size_of(io::stdout()).map(|(width, _)| usize::from(width.0));
        let cache = etcetera::choose_base_strategy().ok().map(|user| user.cache_dir().join("raftbox"));
        let folders = [std::env::current_dir(), std::env::current_exe()];
        let checkout = folders.iter().flatten().find_map(|folder| site::checkout(folder));
        let progress = io::IsTerminal::is_terminal(&io::stderr());
        Self { width, cache, checkout, progress }
    }
}

/// Runs the command with these arguments, and returns its exit code. The first argument is the name of the command.
pub fn main_with(
    args: impl IntoIterator<Item = impl Into<OsString> + Clone>,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> u8 {
    let cli = match Cli::try_parse_from(args) {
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
    let done = cli.execute(environment, out, err).and_then(|code| Ok(out.flush().map(|()| code)?));
    if let Some(what) = cache::keep_small(environment) {
        drop(writeln!(err, "warning: {what}"));
    }
    done.unwrap_or_else(|error| error.report(err))
}

impl Cli {
    fn execute(self, environment: &Environment, out: &mut dyn Write, err: &mut dyn Write) -> Result<u8, CliError> {
        match self.command {
            None => match Self::parse_from(["raftbox", "run"]).command {
                Some(Command::Run(run)) => run::run(&run, environment, out),
                _ => unreachable!("`raftbox run` is the command run"),
            },
            Some(Command::Run(run)) if cluster::describes(&run.scenario) => {
                cluster::run(&run::of_programs(&run)?, environment, out, err)
            }
            Some(Command::Run(run)) => run::run(&run, environment, out),
            Some(Command::Replay(replay)) => replay::replay(&replay, environment, out),
            Some(Command::Diff(diff)) => replay::diff(&diff, environment, out),
            Some(Command::Hunt(args)) => hunt::hunt(&args, environment, out, err),
            Some(Command::Conformance(args)) => conformance::run(&args, environment, out),
            Some(Command::Shrink(args)) => shrink::run(&args, environment, out),
            Some(Command::Check(args)) => check::run(&args, environment, out),
            Some(Command::Test(args)) => programs::test(&args, environment, out, err),
            Some(Command::Cargo(args)) => cargo::run(&args, environment, out, err),
            Some(Command::Go(args)) => go::run(&args, environment, out, err),
            Some(Command::Cluster(args)) => cluster::run(&args, environment, out, err),
            Some(Command::New(args)) => new::run(&args, out),
            Some(Command::Lint(lint)) => guest::lint(&lint.guest, lint.arena, out),
            Some(Command::Lesson(args)) => lesson::lesson(&args, environment, out),
            Some(Command::Serve(args)) => serve::serve(&args, environment, out),
            Some(Command::Cache(args)) => cache::run(&args, environment, out),
            Some(Command::Completions(args)) => completions::print(&args, out),
            Some(Command::Scenarios(Scenarios { guide: true, .. })) => {
                out.write_all(GUIDE.as_bytes())?;
                Ok(code::WELL)
            }
            Some(Command::Scenarios(Scenarios { name, .. })) => scenarios::list(name.as_deref(), environment, out),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_arguments_are_well_formed() {
        use clap::CommandFactory as _;
        Cli::command().debug_assert();
    }
}
