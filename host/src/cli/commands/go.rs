//! `go test`: builds the tests of Go packages with the user's Go, and runs them.
//!
//! A [`Session`] runs the seeds of each package as soon as it is built.
//!
//! The *schedule* is the set of rules by which a seed orders and interrupts goroutines. It has versions, so that a
//! command from an earlier release still gives the same run. A *tap* is code that reports from inside a Raft library,
//! for the rules of Raft.

use super::session::Session;
use crate::Error;
use crate::cli::arguments::go::{Args, Test};
use crate::cli::arguments::tool_flags;
use crate::cli::batch::Batch;
use crate::cli::exit_code;
use crate::cli::output::cover::CoverFile;
use crate::cli::output::deferred::{DeferredErrors, output_if};
use crate::cli::output::json;
use crate::cli::work::course;
use crate::cli::work::cover_tests::BuildAgain;
use crate::compilers::find_go;
use crate::environment::{Environment, spaced};
use crate::test::build::build_go_package;
use crate::tool::Tool;
use raftbox_toolchain::compat::Quirks;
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
    args: &Args,
    batch: &Batch,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let Some((own_flags, go_words)) = tool_flags::parse::<Test>(&args.words, out)? else {
        // The parser has printed the help.
        return Ok(exit_code::SUCCESS);
    };
    let flags = own_flags.go_flags(go_words)?;
    let Test { mut options, schedule, shrink, course, .. } = own_flags;
    options.execution.reports.verbose |= args.verbose;
    options.join(batch);
    let is_text = options.is_text();

    // The same seed always gives the same run, so `-count N` stands for N seeds.
    if options.seeds.is_none()
        && let Some(count) = flags.count
    {
        options.seeds = Some(0..count.max(1));
    }

    // Refuse wrong flags, and warn of doubtful ones, before the first build.
    let mut session = Session::new(Tool::GoTest, &options, &shrink, environment, err)?;
    course::check_files(&course, environment)?;
    session.course = course;
    let counts_all_packages = session.coverage.is_wanted;
    session.coverage.is_wanted |= flags.wants_coverage;
    if let Some(file) = &flags.cover_profile {
        let path = flags.folder.as_ref().map_or_else(|| file.clone(), |folder| folder.join(file));
        session.coverage.add_file(CoverFile::go_profile(&path)?);
    }
    if Quirks::for_tests(schedule).no_interruptions && (options.interrupt.is_some() || shrink.is_wanted()) {
        return Err(wrong("--schedule 1 has no interruptions; --interrupt and --shrink need a later one"));
    }
    if options.strict_raft && !flags.has_taps() {
        return Err(wrong(format!("--schedule {schedule} has no taps; --strict-raft needs schedule 3 or a later one")));
    }
    if is_text && flags.repeats_tests() && options.seeds.as_ref().is_some_and(|seeds| !seeds.contains(&0)) {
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

        // The command that repeats a seed: its words before the seed, and those after it.
        let command = [format!("go test{}", spaced(&package.patterns())), flags_to_repeat(&flags, schedule)];
        let build_result = build_go_package(&go, &flags, &package, environment, &mut output_if(is_text, out));
        match build_result {
            Ok((binary, uncompiled)) => {
                if !is_text && let Some(Uncompiled { files, reason }) = uncompiled {
                    json::Line::LeftOut { program: package.path.clone(), left_out: files, reason }.print(out)?;
                }
                session.coverage.build_again = Some(build_for_coverage(&go, &flags, &package, counts_all_packages));
                session.run(binary, &command, out, err)?;
            }
            // As in `go test`, the other packages still run.
            Err(Error::Build(messages)) => session.report_failed_build(&package.path, &command, messages, out)?,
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
        let build = go.build_for_debugger(&package, &flags, true, Variant::LinesOnly);
        let mut build = build.map_err(|failure| Error::Build(failure.0))?;
        for other in &mut build.packages {
            other.is_own &= counts_all_packages || other.folder == package.folder;
        }
        Ok(build)
    })
}

/// Returns the flags of the command that repeats a seed. With the schedule, it gives the same run in later releases.
fn flags_to_repeat(flags: &Flags, schedule: u8) -> String {
    let mut words = format!(" --schedule {schedule}");
    if flags.is_unwatched {
        words += " --no-watch";
    }
    if flags.tap == Some(false) {
        words += " --no-tap";
    }
    if flags.repeats_tests() {
        words += " -count=2";
    }
    words + &spaced(&flags.words)
}
