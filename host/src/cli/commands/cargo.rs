//! `cargo test`: builds the tests of Rust packages with the user's cargo, and runs them under one seed or many.
//!
//! A [`Session`] runs the seeds of each test program, as it does for `go test`.

use super::session::Session;
use crate::Error;
use crate::cli::arguments::request::Request;
use crate::cli::exit_code;
use crate::cli::output::deferred::{DeferredErrors, output_if};
use crate::environment::Environment;
use crate::test::build::{build_cargo_test_for_debugger, build_cargo_tests};
use crate::tool::Tool;
use raftbox_toolchain::debug::Variant;
use std::io::Write;
use std::path::Path;

/// Runs the tests of Rust packages.
pub(crate) fn run(
    words: &[String],
    request: &Request,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let mut session = Session::new(Tool::CargoTest, request, environment, err)?;

    // `--cover` needs a second build, with line tables.
    let cargo_words = words.to_vec();
    let build_again =
        move |name: &str| build_cargo_test_for_debugger(&cargo_words, name, Variant::LinesOnly, environment);
    session.coverage.build_again = Some(Box::new(build_again));

    let is_text = request.is_text();
    let built = build_cargo_tests(Path::new("."), words, environment, &mut output_if(is_text, out));

    let subject = &request.runs.subject;
    let binaries = match built {
        Ok(_) if request.outputs.no_run && request.execution.pack.is_none() => return Ok(exit_code::SUCCESS),
        Err(Error::Build(messages)) => {
            session.report_failed_build("cargo test", subject, messages, out)?;
            Vec::new()
        }
        built => built?,
    };
    session.run_all(binaries, subject, out, err)?;
    session.finish(out)
}
