//! The flags of all commands that run *programs*: ordinary servers or tests, built for the simulated machine.
//!
//! A seed draws the *schedule* of a program: the order of its threads, their interruptions, and the timing of its
//! clock. A flag can fix each part.

use super::execution::Execution;
use super::request::Request;
use super::values::{parse_quantity, parse_range};
use crate::cli::results::runs::Runs;
use crate::subject::Subject;
use crate::test::Scheduling;
use clap::{ValueEnum, ValueHint};
use raftbox_event::units::Span;
use raftbox_programs::Order;
use raftbox_programs::interrupt::Choice;
use raftbox_scenario::schedule::{Overrides, Variations};
use std::ops::Range;
use std::path::PathBuf;

/// The order in which ready goroutines run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum GoroutineOrder {
    Queue,
    Shuffled,
}

/// The options of all commands that run programs.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct Options {
    /// Seeds to run: 0..1000 is a thousand seeds, 7 is one. Seed 0 has the usual schedule. For a project,
    /// `raftbox test` runs 20 to 200 seeds by default; otherwise the default is seed 0
    #[arg(long, alias = "seed", value_name = "A..B", value_parser = parse_range, help_heading = "Run options")]
    pub(crate) seeds: Option<Range<u64>>,
    /// Fail a test whose nodes break a rule of Raft, instead of printing a warning
    #[arg(long, help_heading = "Run options")]
    pub(crate) strict_raft: bool,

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
    /// Where goroutines or threads are interrupted: none, a rate such as 1/5, priorities, sites or pairs [default: from
    /// the seed]
    #[arg(long, value_name = "HOW", help_heading = "Schedule")]
    pub(crate) interrupt: Option<Choice>,
    /// Unusual choices to make: none, or a list of listings, ports, wakeups, weak-cas, clock, segments and
    /// tiny-segments [default: from the seed]
    #[arg(long, value_name = "KINDS", help_heading = "Schedule")]
    vary: Option<Variations>,

    /// Save the files that the first failing seed wrote, in a new folder below this one
    #[arg(long, value_name = "FOLDER", value_hint = ValueHint::DirPath, help_heading = "Files to write")]
    pub(crate) save_files: Option<PathBuf>,

    #[command(flatten)]
    pub(crate) execution: Execution,
}

impl Options {
    /// Returns the request that has only these flags.
    pub(crate) fn into_request(self, subject: Subject) -> Request {
        let mut request = Request::new(Runs::new(subject));
        request.runs.changes.scheduling = self.scheduling();
        request.runs.seeds = self.seeds;
        request.execution = self.execution;
        request.outputs.save_files = self.save_files;
        request
    }

    /// Returns the parts of the schedule that the user has chosen.
    fn scheduling(&self) -> Scheduling {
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

#[derive(clap::Args, Clone, Debug, Default)]
pub(crate) struct ShrinkFlags {
    /// Reduce the first failure to the fewest interruptions, and print the steps around them
    #[arg(long, help_heading = "Output")]
    pub(crate) shrink: bool,
    /// Shrink the first failure, and draw its steps in this file
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) svg: Option<PathBuf>,
}

impl ShrinkFlags {
    pub(crate) fn is_wanted(&self) -> bool {
        self.shrink || self.svg.is_some()
    }
}
