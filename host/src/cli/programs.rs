//! `test PROGRAM`: runs a WASI command under one seed or many.
//!
//! This file also has [`Options`], the flags of all commands that run programs. A seed draws the *schedule* of a
//! program: the order of its threads, their interruptions, and the timing of its clock. A flag can fix each part.
//! A [`Session`] runs the seeds, as it does for `go test` and `cargo test`.

use super::batch::Batch;
use super::deferred::DeferredErrors;
use super::schedules::Shrink;
use super::seeds::Execution;
use super::session::Session;
use super::test::OwnFlags;
use super::{EXIT_CODES, Environment, Error, parse_quantity, parse_range, wrong};
use crate::environment::{quoted, spaced};
use crate::test::{Scheduling, build};
use crate::tool::Tool;
use clap::{ValueEnum, ValueHint};
use raftbox_event::units::Span;
use raftbox_programs::Order;
use raftbox_programs::interrupt::Choice;
use raftbox_scenario::schedule::{Overrides, Variations};
use std::io::Write;
use std::ops::Range;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Examples:
  raftbox test
      run the kept files of the project in this folder, and then search
  raftbox test --seeds 0..1000
      the same with more seeds
  raftbox test --fresh-seeds --seeds 0..1000000 --budget 1h
      search for an hour, with other seeds each time
  raftbox test cluster.toml members.toml
      test several cluster files
  raftbox test raftbox-kept
      run only the kept files
  raftbox test chaos
      run a built-in scenario, with the guest in this folder if there is one
  raftbox test app.wasm
      run a program once, on the usual schedule
  raftbox test app.wasm --seeds 0..1000
      run it under 1000 seeds, and print every failure
  raftbox test app.wasm --seeds 17 -- -v
      run it under seed 17, with an argument
  raftbox test queue.pack --seeds 0..1000
      run the tests that `raftbox go test --pack` has built

raftbox prints each command that `test` stands for, and takes all its flags.
In the folder of a project, `raftbox help test` lists them.";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(super) struct Args {
    /// Cluster files, kept files, scenarios, folders of guests or clusters, modules for `wasm32-wasip1`, or packs [default: the project in this folder]
    #[arg(value_name = "FILES", value_hint = ValueHint::FilePath)]
    pub(super) program: Option<PathBuf>,
    /// Arguments of the program
    #[arg(last = true, value_name = "ARGS")]
    args: Vec<String>,
    /// Folder that the program sees as its root; the program cannot change it
    #[arg(long, value_name = "FOLDER", default_value = ".", value_hint = ValueHint::DirPath, help_heading = "Run options")]
    dir: PathBuf,
    /// Variable of the program's environment; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = super::parse_setting, help_heading = "Run options")]
    env: Vec<(String, String)>,
    #[command(flatten)]
    pub(super) options: Options,
    #[command(flatten)]
    own_flags: OwnFlags,
    #[command(flatten)]
    shrink: Shrink,
    // The flags of clusters parse, so that the error can say why they do not apply.
    #[arg(long = "for", aliases = ["nodes", "without", "history", "out", "html"], hide = true)]
    of_clusters: Vec<String>,
}

/// The order in which ready goroutines run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum GoroutineOrder {
    Queue,
    Shuffled,
}

/// The options of all commands that run programs.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Options {
    /// Seeds to run: 0..1000 is a thousand seeds, 7 is one. Seed 0 has the usual schedule, and is the default
    #[arg(long, alias = "seed", value_name = "A..B", value_parser = parse_range, help_heading = "Run options")]
    pub(super) seeds: Option<Range<u64>>,
    /// Fail a test whose nodes break a rule of Raft, instead of printing a warning
    #[arg(long, help_heading = "Run options")]
    pub(super) strict_raft: bool,

    /// Longest time that passes at each clock read, such as 2us [default: from the seed]
    #[arg(long, value_name = "DURATION", value_parser = parse_quantity::<Span>, help_heading = "Schedule")]
    look: Option<Span>,
    /// Longest time by which a sleep is late, such as 50us [default: from the seed]
    #[arg(long, value_name = "DURATION", value_parser = parse_quantity::<Span>, help_heading = "Schedule")]
    oversleep: Option<Span>,
    /// Longest time for which a goroutine or thread stands still while time goes on [default: from the seed]
    #[arg(long, value_name = "DURATION", value_parser = parse_quantity::<Span>, help_heading = "Schedule")]
    late: Option<Span>,
    /// Longest pause of a goroutine or thread in a loop that never waits; 0s switches these pauses off [default: 10ms]
    #[arg(long, value_name = "DURATION", value_parser = parse_quantity::<Span>, help_heading = "Schedule")]
    loop_pause: Option<Span>,
    /// Order in which ready goroutines or threads run [default: from the seed]
    #[arg(long, value_enum, value_name = "ORDER", help_heading = "Schedule")]
    order: Option<GoroutineOrder>,
    /// Where goroutines or threads are interrupted: none, a rate such as 1/5, priorities, sites or pairs [default: from the seed]
    #[arg(long, value_name = "HOW", help_heading = "Schedule")]
    pub(super) interrupt: Option<Choice>,
    /// Unusual choices to make: none, or a list of listings, ports, wakeups, weak-cas, clock, segments and tiny-segments [default: from the seed]
    #[arg(long, value_name = "KINDS", help_heading = "Schedule")]
    vary: Option<Variations>,

    /// Save the files that the first failing seed wrote, in a new folder below this one
    #[arg(long, alias = "keep", value_name = "FOLDER", value_hint = ValueHint::DirPath, help_heading = "Files to write")]
    pub(super) save_files: Option<PathBuf>,

    #[command(flatten)]
    pub(super) execution: Execution,
}

impl Options {
    /// Makes the command a part of a batch.
    pub(super) fn join(&mut self, batch: &Batch) {
        self.execution.reports.batch = batch.clone();
    }

    /// Whether the output is text for people.
    pub(super) fn is_text(&self) -> bool {
        self.execution.reports.is_text()
    }

    /// Returns the seeds to run.
    pub(super) fn seed_range(&self) -> Range<u64> {
        self.seeds.clone().unwrap_or(0..1)
    }

    /// Returns the seed, if there is only one.
    pub(super) fn single_seed(&self) -> Option<u64> {
        let Range { start, end } = self.seed_range();
        if end - start == 1 { Some(start) } else { None }
    }

    /// Returns the parts of the schedule that the user has chosen.
    pub(super) fn scheduling(&self) -> Scheduling {
        let order = self.order.map(|order| match order {
            GoroutineOrder::Queue => Order::Queue,
            GoroutineOrder::Shuffled => Order::Shuffled,
        });
        Scheduling {
            overrides: Overrides {
                look: self.look,
                oversleep: self.oversleep,
                late: self.late,
                loop_pause: self.loop_pause,
                order,
                interrupt: self.interrupt.clone(),
                vary: self.vary,
            },
            fault_steps: None,
            is_strict: self.strict_raft,
        }
    }
}

/// Runs a WASI command or a pack of tests, and returns the exit code.
pub(super) fn test(
    args: &Args,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let program = args.program.as_deref().ok_or_else(|| wrong("expected a program"))?;
    if !args.of_clusters.is_empty() {
        let why = "a test runs alone until it ends, without faults or events; its seed repeats it";
        return Err(wrong(format!("--for, --nodes, --without, --history, --out and --html are for clusters: {why}")));
    }

    let mut session = Session::new(Tool::Test, &args.options, &args.shrink, environment, err)?;
    let binaries = build::read_command_or_pack(program, &args.args, &args.env, &args.dir)?;
    if !args.dir.is_dir() {
        return Err(wrong(format!("--dir {}: there is no such folder", args.dir.display())));
    }

    session.run_all(binaries, &repeat_command(program, args), out, err)?;
    session.finish(out)
}

/// Returns the command that repeats a run: its words before the seed, and those after it.
fn repeat_command(program: &Path, args: &Args) -> [String; 2] {
    let mut words = Vec::new();
    if args.dir.as_os_str() != "." {
        words.extend(["--dir".into(), args.dir.to_string_lossy().into_owned()]);
    }
    for (name, value) in &args.env {
        words.extend(["--env".into(), format!("{name}={value}")]);
    }
    if !args.args.is_empty() {
        words.push("--".into());
        words.extend(args.args.iter().cloned());
    }
    [format!("test {}", quoted(&program.to_string_lossy())), spaced(&words)]
}
