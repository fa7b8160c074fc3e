//! The arguments of `raftbox cargo test`, which `commands/cargo.rs` runs.
//!
//! The command line mixes the flags of raftbox with those of `cargo test`. So [`Args`] takes all words, and [`Test`]
//! later parses those of raftbox. `clap` turns the doc comments into the text of `--help`.

use super::help_texts::EXIT_CODES;
use super::program_options::{Options, ShrinkFlags};
use super::request::Request;
use super::tool_flags;
use crate::Error;
use crate::subject::{Subject, join_tool_words};
use std::io::Write;

const EXAMPLES: &str = "\
Examples:
  raftbox cargo test
      run all tests once, on the usual schedule
  raftbox cargo test --seeds 0..1000
      run them under 1000 seeds
  raftbox cargo test -p queue pop -- --exact
      the flags of `cargo test` work as usual

Doc tests do not run. The exit code is 1 if a test fails or does not compile,
and 3 if no test runs.";

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// `test`, with flags of `cargo test`; see `raftbox cargo test --help`
    #[arg(value_name = "ARGS", trailing_var_arg = true, allow_hyphen_values = true)]
    pub(crate) words: Vec<String>,
    #[arg(from_global)]
    pub(crate) verbose: bool,
}

/// Run Rust tests under a seed: the same seed always gives the same run
#[derive(clap::Parser, Debug)]
#[command(name = "raftbox cargo test", after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"), max_term_width = 100)]
#[command(mut_arg("verbose", |flag| flag.short(None)))]
pub(crate) struct Test {
    /// Part of the names of tests, and flags of `cargo test`
    #[arg(value_name = "TESTNAME")]
    #[allow(dead_code, reason = "only the help shows it")]
    names: Vec<String>,
    /// Build the tests, but do not run them
    #[arg(long, help_heading = "Run options")]
    pub(crate) no_run: bool,
    #[command(flatten)]
    pub(crate) options: Options,
    #[command(flatten)]
    pub(crate) shrink: ShrinkFlags,
}

impl Test {
    /// Returns the request for the tests of some words for cargo. `more_words` add to those.
    pub(crate) fn into_request(self, words: &[String], more_words: &[String]) -> Request {
        let mut request = self.options.into_request(Subject::Cargo(join_tool_words(words, more_words)));
        request.outputs.shrink = self.shrink;
        request.outputs.no_run = self.no_run;
        request
    }
}

/// Parses the words after `cargo`. Returns `None` after it has printed the help.
pub(crate) fn parse(args: &Args, out: &mut dyn Write) -> Result<Option<Request>, Error> {
    let Some((test, cargo_words)) = tool_flags::parse::<Test>(&args.words, out)? else { return Ok(None) };
    let mut request = test.into_request(&[], &cargo_words);
    request.execution.reports.verbose |= args.verbose;
    Ok(Some(request))
}
