//! `cargo test`: builds the tests of Rust packages with the user's cargo, and runs them.

use super::batch::Batch;
use super::deferred::DeferredErrors;
use super::programs::Options;
use super::schedules::Shrink;
use super::session::Session;
use super::{EXIT_CODES, Environment, Error, code, output_if, tool_flags};
use crate::environment::spaced;
use crate::test::build::{build_cargo_test_for_debugger, build_cargo_tests};
use crate::tool::Tool;
use raftbox_toolchain::debug::Variant;
use std::io::Write;
use std::path::Path;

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
pub(super) struct Args {
    /// `test`, with flags of `cargo test`; see `raftbox cargo test --help`
    #[arg(value_name = "ARGS", trailing_var_arg = true, allow_hyphen_values = true)]
    words: Vec<String>,
    #[arg(from_global)]
    verbose: bool,
}

/// Run Rust tests under a seed: the same seed always gives the same run
#[derive(clap::Parser, Debug)]
#[command(name = "raftbox cargo test", after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"), max_term_width = 100)]
#[command(mut_arg("verbose", |flag| flag.short(None)))]
pub(super) struct Test {
    /// Part of the names of tests, and flags of `cargo test`
    #[arg(value_name = "TESTNAME")]
    #[allow(dead_code, reason = "only the help shows it")]
    names: Vec<String>,
    /// Build the tests, but do not run them
    #[arg(long, help_heading = "Run options")]
    no_run: bool,
    #[command(flatten)]
    pub(super) options: Options,
    #[command(flatten)]
    shrink: Shrink,
}

/// Always returns `None`. It remains for callers of release 0.1.2, in which cargo called `raftbox` in place of rustc.
#[doc(hidden)]
#[must_use]
pub fn wrap_rustc() -> Option<i32> {
    None
}

/// Runs the tests of Rust packages.
pub(super) fn run(
    args: &Args,
    batch: &Batch,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let Some((Test { mut options, no_run, shrink, .. }, words)) = tool_flags::parse(&args.words, out)? else {
        return Ok(code::SUCCESS);
    };
    options.execution.reports.verbose |= args.verbose;
    options.join(batch);

    let mut session = Session::new(Tool::CargoTest, &options, &shrink, environment, err)?;
    let cargo_words = words.clone();
    let build_again =
        move |name: &str| build_cargo_test_for_debugger(&cargo_words, name, Variant::LinesOnly, environment);
    session.coverage.build_again = Some(Box::new(build_again));

    let is_text = options.is_text();
    let built = build_cargo_tests(Path::new("."), &words, environment, &mut output_if(is_text, out));
    let command = ["cargo test".into(), spaced(&words)];
    let binaries = match built {
        Ok(_) if no_run && options.execution.pack.is_none() => return Ok(code::SUCCESS),
        Err(Error::Build(messages)) => {
            session.report_failed_build("cargo test", &command, messages, out)?;
            Vec::new()
        }
        built => built?,
    };
    session.run_all(binaries, &command, out, err)?;
    session.finish(out)
}
