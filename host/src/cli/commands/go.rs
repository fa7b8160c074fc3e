//! `go test`: builds the tests of Go packages with the user's Go, and runs them.
//!
//! A [`Session`] runs the seeds of each package as soon as it is built.

use super::session::Session;
use crate::Error;
use crate::cli::arguments::request::Request;
use crate::cli::output::cover::CoverFile;
use crate::cli::output::deferred::{DeferredErrors, output_if};
use crate::cli::output::json;
use crate::cli::work::course;
use crate::cli::work::cover_tests::BuildAgain;
use crate::compilers::find_go;
use crate::environment::Environment;
use crate::subject::{GoTests, Subject};
use crate::test::build::build_go_package;
use crate::tool::Tool;
use raftbox_toolchain::debug::Variant;
use raftbox_toolchain::go::flags::Flags;
use raftbox_toolchain::go::{Package, Toolchain, Uncompiled};
use raftbox_tools::error::wrong;
use std::io::Write;
use std::rc::Rc;

const BENCHMARK_WARNING: &str =
    "warning: time is virtual here, so the times of benchmarks mean nothing; run `go test -bench` for them";

/// Runs the command, and returns its exit code.
pub(crate) fn run(
    tests: &GoTests,
    request: &Request,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let flags = tests.flags()?;
    let is_text = request.is_text();

    // The same seed always gives the same run, so `-count N` stands for N seeds.
    let mut request = request.clone();
    if request.runs.seeds.is_none()
        && let Some(count) = flags.count
    {
        request.runs.seeds = Some(0..count.max(1));
    }

    // Refuse wrong flags, and warn of doubtful ones, before the first build.
    let mut session = Session::new(Tool::GoTest, &request, environment, err)?;
    course::check_files(&request.outputs, environment)?;
    let counts_all_packages = session.coverage.is_wanted;
    session.coverage.is_wanted |= flags.wants_coverage;
    if let Some(file) = &flags.cover_profile {
        let path = flags.folder.as_ref().map_or_else(|| file.clone(), |folder| folder.join(file));
        session.coverage.add_file(CoverFile::go_profile(&path)?);
    }
    if request.runs.changes.scheduling.is_strict && !flags.has_taps() {
        return Err(wrong("--strict-raft needs the taps, which --no-tap leaves out"));
    }
    if is_text && flags.repeats_tests() && request.runs.seeds.as_ref().is_some_and(|seeds| !seeds.contains(&0)) {
        writeln!(out, "note: -count runs the tests twice only in seed 0, which --seeds leaves out")?;
    }
    if is_text && flags.has_benchmarks {
        writeln!(out, "{BENCHMARK_WARNING}")?;
    }

    let go = Rc::new(find_go(&flags, environment, &mut output_if(is_text, out))?);
    let mut packages = go.packages(&flags).map_err(|failure| wrong(failure.0))?.into_iter().peekable();
    while let Some(package) = packages.next() {
        session.next_program = packages.peek().map(|next| next.path.clone());
        if session.received_signal().is_some() {
            break;
        }

        let subject = subject_to_repeat(tests, &flags, &package);
        let build_result = build_go_package(&go, &flags, &package, environment, &mut output_if(is_text, out));
        match build_result {
            Ok((binary, uncompiled)) => {
                if !is_text && let Some(Uncompiled { files, reason }) = uncompiled {
                    json::Line::LeftOut { program: package.path.clone(), left_out: files, reason }.print(out)?;
                }
                session.coverage.build_again = Some(build_for_coverage(&go, &flags, &package, counts_all_packages));
                session.run(binary, &subject, out, err)?;
            }
            // As in `go test`, the other packages still run.
            Err(Error::Build(messages)) => session.report_failed_build(&package.path, &subject, messages, out)?,
            Err(error) => return Err(error),
        }
    }
    session.finish(out)
}

/// Returns the function that builds the tests of a package with line tables. As in Go, `-cover` counts only that
/// package.
fn build_for_coverage(
    go: &Rc<Toolchain>,
    flags: &Flags,
    package: &Package,
    counts_all_packages: bool,
) -> BuildAgain<'static> {
    let go = Rc::clone(go);
    let flags = flags.clone();
    let package = package.clone();
    Box::new(move |_name| {
        // `true` builds the tests of the package.
        let build = go.build_for_debugger(&package, &flags, true, Variant::LinesOnly, &[]);
        let mut build = build.map_err(|failure| Error::Build(failure.0))?;
        for other in &mut build.packages {
            other.is_own &= counts_all_packages || other.folder == package.folder;
        }
        Ok(build)
    })
}

/// Returns the tests of one package, for the command that repeats a seed.
fn subject_to_repeat(tests: &GoTests, flags: &Flags, package: &Package) -> Subject {
    let mut words = package.patterns();
    if flags.repeats_tests() {
        words.push("-count=2".into());
    }
    words.extend_from_slice(&flags.words);
    Subject::Go(GoTests { words, ..*tests })
}
