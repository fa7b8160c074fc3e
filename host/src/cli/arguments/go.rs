//! The arguments of `raftbox go test`, which `commands/go.rs` runs.
//!
//! The command line mixes the flags of raftbox with those of `go test`. So [`Args`] takes all words, and [`Test`] later
//! parses those of raftbox. `clap` turns the doc comments into the text of `--help`.
//!
//! The *schedule* is the set of rules by which a seed orders and interrupts goroutines. A *tap* is code that raftbox
//! adds to a Raft library, to check the rules of Raft.

use super::course::Course;
use super::help_texts::EXIT_CODES;
use super::program_options::{Options, ShrinkFlags};
use crate::Error;
use raftbox_toolchain::go::flags::Flags;
use raftbox_toolchain::go::{SCHEDULE, default_flags};
use raftbox_tools::error::wrong;

const EXAMPLES: &str = "\
Examples:
  raftbox go test ./...
      run all tests once, on the usual schedule
  raftbox go test ./queue --seeds 0..1000
      run the tests of a package under 1000 seeds
  raftbox go test ./queue --seeds 0..1000 --shrink
      also print the steps that lead to the first failure
  raftbox go test ./queue -run TestPop -v
      the flags of `go test` work as usual
  raftbox go test --faults --seeds 0..200
      in the Raft lab of a course: run raftbox's own faults

`-count N` runs N seeds, and seed 0 also runs the tests twice in one process.
The exit code is 1 if a test fails or does not compile, and 3 if no test runs.";

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// `test`, with packages and flags of `go test`; see `raftbox go test --help`
    #[arg(value_name = "ARGS", trailing_var_arg = true, allow_hyphen_values = true)]
    pub(crate) words: Vec<String>,
    #[arg(from_global)]
    pub(crate) verbose: bool,
}

/// Run Go tests under a seed: the same seed always gives the same run
#[derive(clap::Parser, Debug)]
#[command(name = "raftbox go test", after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"), max_term_width = 100)]
#[command(mut_arg("verbose", |flag| flag.short(None)))]
pub(crate) struct Test {
    /// Packages, and flags of `go test`
    #[arg(value_name = "PACKAGES")]
    #[allow(dead_code, reason = "only the help shows it")]
    pub(crate) packages: Vec<String>,
    #[command(flatten)]
    pub(crate) options: Options,
    /// Version of the schedule: 6 is that of raftbox 0.1.6, and so on down to 1
    #[arg(long, value_name = "VERSION", default_value_t = SCHEDULE, help_heading = "Schedule")]
    #[arg(value_parser = clap::value_parser!(u8).range(1..=i64::from(SCHEDULE)))]
    pub(crate) schedule: u8,
    /// Do not check the rules of Raft inside hashicorp/raft, etcd's raft and dragonboat
    #[arg(long, conflicts_with = "strict_raft", help_heading = "Run options")]
    no_tap: bool,
    #[command(flatten)]
    pub(crate) shrink: ShrinkFlags,
    #[command(flatten)]
    pub(crate) course: Course,
}

impl Test {
    /// Returns the flags of the build and of the tests. `go_words` are the words that are no flags of raftbox.
    pub(crate) fn go_flags(&self, go_words: Vec<String>) -> Result<Flags, Error> {
        let default_words = default_flags().map_err(|failure| wrong(failure.to_string()))?;
        let mut flags = Flags::split(&[default_words, go_words].concat()).map_err(wrong)?;
        flags.is_unwatched = self.course.no_watch;
        flags.schedule = Some(self.schedule);
        flags.tap = if self.no_tap { Some(false) } else { None };
        Ok(flags)
    }
}
