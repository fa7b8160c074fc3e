//! `cargo test`: builds the tests of Rust packages with the user's cargo, and runs them under one seed or many.
//!
//! A [`Session`] runs the seeds of each test program, as it does for `go test`.

use super::session::Session;
use crate::Error;
use crate::cli::arguments::cargo::{Args, Test};
use crate::cli::arguments::tool_flags;
use crate::cli::batch::Batch;
use crate::cli::exit_code;
use crate::cli::output::deferred::{DeferredErrors, output_if};
use crate::environment::{Environment, spaced};
use crate::test::build::{build_cargo_test_for_debugger, build_cargo_tests};
use crate::tool::Tool;
use raftbox_toolchain::debug::Variant;
use std::io::Write;
use std::path::Path;

/// Runs the tests of Rust packages.
pub(crate) fn run(
    args: &Args,
    batch: &Batch,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let Some((Test { mut options, no_run, shrink, .. }, words)) = tool_flags::parse(&args.words, out)? else {
        // The parser has printed the help.
        return Ok(exit_code::SUCCESS);
    };
    options.execution.reports.verbose |= args.verbose;
    options.join(batch);

    let mut session = Session::new(Tool::CargoTest, &options, &shrink, environment, err)?;

    // `--cover` needs a second build, with line tables.
    let cargo_words = words.clone();
    let build_again =
        move |name: &str| build_cargo_test_for_debugger(&cargo_words, name, Variant::LinesOnly, environment);
    session.coverage.build_again = Some(Box::new(build_again));

    let is_text = options.is_text();
    let built = build_cargo_tests(Path::new("."), &words, environment, &mut output_if(is_text, out));

    // The command that repeats a seed has these words before that seed and after it.
    let command = ["cargo test".into(), spaced(&words)];
    let binaries = match built {
        Ok(_) if no_run && options.execution.pack.is_none() => return Ok(exit_code::SUCCESS),
        Err(Error::Build(messages)) => {
            session.report_failed_build("cargo test", &command, messages, out)?;
            Vec::new()
        }
        built => built?,
    };
    session.run_all(binaries, &command, out, err)?;
    session.finish(out)
}

/// Always returns `None`. It remains for callers of release 0.1.2, in which cargo called `raftbox` in place of rustc.
#[doc(hidden)]
#[must_use]
pub fn wrap_rustc() -> Option<i32> {
    None
}
