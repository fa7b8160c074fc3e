//! Builds the Go or Rust tests of the last failure again, for `debug` and `keep`.

use crate::Error;
use crate::cli::results::last_failure::LastFailure;
use crate::compilers::find_go;
use crate::environment::Environment;
use crate::subject::{GoTests, Subject};
use crate::test::build::{build_cargo_test_for_debugger, build_cargo_tests, build_go_package};
use crate::test::{Binary, Compiled, Runner};
use raftbox_toolchain::debug::Variant;
use raftbox_tools::error::wrong;
use std::io;
use std::path::Path;

/// The test program that has the last failure.
pub(crate) struct LastTest<'a> {
    pub(crate) runner: Box<Runner>,
    pub(crate) seed: u64,
    /// The test that fails in this seed: that of the last failure, or else another one.
    pub(crate) test: Option<String>,
    /// The builds that the debugger can try.
    pub(crate) variants: Vec<Variant>,
    pub(crate) build: BuildTest<'a>,
}

impl<'a> LastTest<'a> {
    /// Builds the programs of a failure, and runs its seed or another one. Returns `None` if they have no sources.
    pub(crate) fn build(
        failure: &LastFailure,
        other_seed: Option<u64>,
        environment: &'a Environment,
    ) -> Result<Option<Self>, Error> {
        let tests = match &failure.runs.subject {
            Subject::Go(tests) => build_go_tests(tests, environment)?,
            Subject::Cargo(words) => Some(build_rust_tests(words.clone(), environment)?),
            _ => None,
        };
        let Some(BuiltTests { binaries, variants, build }) = tests else { return Ok(None) };
        let seed = other_seed.unwrap_or(failure.runs.seed_range().start);
        let scheduling = &failure.runs.changes.scheduling;

        // `cargo test` can have several programs. If none has this failure any more, the one with another failure is
        // next best.
        let mut candidates = Vec::new();
        for binary in binaries {
            if let Compiled::Tests(runner) =
                binary.compile(failure.runs.subject.clone(), scheduling.clone(), environment)?
            {
                let failed = runner.failed_tests(seed)?;
                let test = failed.iter().find(|test| **test == failure.property).or(failed.first()).cloned();
                candidates.push((test, runner));
            }
        }

        // Prefer the program with the original failure, and then one with any failure. `false` sorts first.
        let best =
            candidates.into_iter().min_by_key(|(test, _)| (test.as_ref() != Some(&failure.property), test.is_none()));
        let (test, runner) = best.ok_or_else(|| wrong(format!("`{}` runs no test", failure.runs)))?;
        Ok(Some(Self { runner, seed, test, variants, build }))
    }
}

/// A function that builds the named test program for the debugger. Its last argument has the values of `--in`.
pub(crate) type BuildTest<'a> =
    Box<dyn Fn(&str, Variant, &[String]) -> Result<raftbox_toolchain::debug::DebugBuild, Error> + 'a>;

/// The programs of a command that repeats a seed of tests.
struct BuiltTests<'a> {
    binaries: Vec<Binary>,
    variants: Vec<Variant>,
    build: BuildTest<'a>,
}

fn build_go_tests<'a>(tests: &GoTests, environment: &'a Environment) -> Result<Option<BuiltTests<'a>>, Error> {
    let no_output = &mut io::sink();
    let flags = tests.flags()?;
    let go = find_go(&flags, environment, no_output)?;

    // The command of a failure names one package.
    let Some(package) = go.packages(&flags).map_err(|failure| wrong(failure.0))?.pop() else { return Ok(None) };
    let (binary, _) = build_go_package(&go, &flags, &package, environment, no_output)?;
    Ok(Some(BuiltTests {
        binaries: vec![binary],
        variants: vec![Variant::Unoptimised, Variant::Optimised],
        build: Box::new(move |_, variant, included| {
            // `true` builds the tests of the package, and not its program.
            go.build_for_debugger(&package, &flags, true, variant, included).map_err(|failure| Error::Build(failure.0))
        }),
    }))
}

fn build_rust_tests(cargo_words: Vec<String>, environment: &Environment) -> Result<BuiltTests<'_>, Error> {
    Ok(BuiltTests {
        binaries: build_cargo_tests(Path::new("."), &cargo_words, environment, &mut io::sink())?,
        // Tests are not optimised, unless the user asks for that.
        variants: vec![Variant::Unoptimised, Variant::LinesOnly],
        build: Box::new(move |name, variant, _| {
            build_cargo_test_for_debugger(&cargo_words, name, variant, environment)
        }),
    })
}
