//! The arguments of `raftbox go test`, which `commands/go.rs` runs.
//!
//! The command line mixes the flags of raftbox with those of `go test`. So [`Args`] takes all words, and [`Test`] later
//! parses those of raftbox. `clap` turns the doc comments into the text of `--help`.
//!
//! A *tap* is code that raftbox adds to a Raft library, to check the rules of Raft.

use super::course::Course;
use super::help_texts::EXIT_CODES;
use super::program_options::{Options, ShrinkFlags};
use super::request::Request;
use super::tool_flags;
use crate::Error;
use crate::subject::{GoTests, Subject, join_tool_words};
use std::io::Write;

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
    /// Only gives an error. Without it, Go would pass the flag on to the tests.
    #[arg(long, hide = true, value_name = "N", value_parser = refuse_schedule)]
    #[allow(dead_code, reason = "it never has a value")]
    schedule: Option<u8>,
    /// Do not check the rules of Raft inside hashicorp/raft, etcd's raft and dragonboat
    #[arg(long, conflicts_with = "strict_raft", help_heading = "Run options")]
    no_tap: bool,
    #[command(flatten)]
    pub(crate) shrink: ShrinkFlags,
    #[command(flatten)]
    pub(crate) course: Course,
}

impl Test {
    /// Returns the request for some tests. The flags add to those that they have, and so do the words for Go.
    pub(crate) fn into_request(self, tests: &GoTests, go_words: &[String]) -> Request {
        let tests = GoTests {
            words: join_tool_words(&tests.words, go_words),
            no_tap: tests.no_tap || self.no_tap,
            no_watch: tests.no_watch || self.course.no_watch,
        };

        let mut request = self.options.into_request(Subject::Go(tests));
        request.runs.changes.scheduling.fault_steps = self.course.fault_steps();
        request.outputs.shrink = self.shrink;
        request.outputs.paths.html = self.course.html;
        request.outputs.bug_report = self.course.bug_report;
        request
    }
}

fn refuse_schedule(_version: &str) -> Result<u8, &'static str> {
    Err(
        "this flag was removed; run the command without it. A seed from before raftbox 0.1.7 can give another run now, \
        so search again with --seeds if it passes",
    )
}

/// Parses the words after `go`. Returns `None` after it has printed the help.
pub(crate) fn parse(args: &Args, out: &mut dyn Write) -> Result<Option<Request>, Error> {
    let Some((test, go_words)) = tool_flags::parse::<Test>(&args.words, out)? else { return Ok(None) };
    let mut request = test.into_request(&GoTests::new(Vec::new()), &go_words);
    request.execution.reports.verbose |= args.verbose;
    Ok(Some(request))
}
