//! Parses the flags of `test` and of a bare `replay`. The subject decides which flags exist.
//!
//! For example, Go tests take `--no-tap` and each flag of `go test`, and a cluster file takes `--nodes`.

use super::collisions::{self, refusal};
use super::request::Request;
use super::test::OwnFlags;
use super::{cargo, cluster, go, hunt, module, run, tool_flags};
use crate::Error;
use crate::cli::results::runs::Runs;
use crate::subject::Subject;
use clap::builder::{ArgPredicate, Resettable};
use clap::{ArgGroup, ArgMatches, Args as _, Command, FromArgMatches};
use std::ffi::OsString;

/// Adds the flags of a subject to a command.
pub(crate) fn add_flags(subject: &Subject, command: Command) -> Command {
    let command = match subject {
        Subject::Scenario(_) | Subject::Link { .. } => hunt::Flags::augment_args(command),
        Subject::Cluster(_) => cluster::Flags::augment_args(command),
        Subject::Module(_) => module::Flags::augment_args(command),
        Subject::Go(_) => go::Test::augment_args(command),
        Subject::Cargo(_) => cargo::Test::augment_args(command),
    };
    allow_repeated_verbose(command)
}

/// `--verbose` can stand before the subcommand, behind it, or in both places.
fn allow_repeated_verbose(command: Command) -> Command {
    command.mut_arg("verbose", |flag| flag.overrides_with("verbose"))
}

/// Parses the flags of `test` for one of its searches. They override the flags that `runs` has already.
pub(crate) fn parse_test(runs: Runs, flags: &[OsString]) -> Result<(Request, OwnFlags), Error> {
    // `--artifacts` has a JUnit report too, with another default form.
    let command = OwnFlags::augment_args(add_flags(&runs.subject, Command::new("raftbox test")))
        .group(ArgGroup::new("junit_files").args(["junit", "artifacts"]).multiple(true))
        .mut_arg("junit_by", |flag| {
            flag.requires(Resettable::Reset).requires("junit_files").default_value_ifs([
                ("junit", ArgPredicate::IsPresent, "property"),
                ("artifacts", ArgPredicate::IsPresent, "cause"),
            ])
        });
    let (request, matches) = parse_with(command, runs, flags)?;
    Ok((request, typed(&matches)?))
}

/// Parses the flags of a search. They override the flags that `runs` has already.
pub(crate) fn parse(name: &'static str, runs: Runs, flags: &[OsString]) -> Result<Request, Error> {
    let command = add_flags(&runs.subject, Command::new(name));
    Ok(parse_with(command, runs, flags)?.0)
}

/// Parses the flags of `run`, which a bare `replay` takes for the run of a scenario or of a link.
pub(crate) fn parse_run(flags: &[OsString]) -> Result<run::Args, Error> {
    let command = allow_repeated_verbose(run::Args::augment_args(Command::new("raftbox replay")));
    let matches = collisions::matches(command.no_binary_name(true), flags).map_err(|error| refusal(&error))?;
    typed(&matches)
}

fn parse_with(command: Command, runs: Runs, flags: &[OsString]) -> Result<(Request, ArgMatches), Error> {
    let (own_words, tool_words) = if runs.subject.has_test_sources() {
        tool_flags::divide(&command, flags)?
    } else {
        (flags.to_vec(), Vec::new())
    };
    let matches = collisions::matches(command.no_binary_name(true), own_words).map_err(|error| refusal(&error))?;

    let mut request = match runs.subject {
        Subject::Go(tests) => typed::<go::Test>(&matches)?.into_request(&tests, &tool_words),
        Subject::Cargo(words) => typed::<cargo::Test>(&matches)?.into_request(&words, &tool_words),
        Subject::Module(module) => typed::<module::Flags>(&matches)?.into_request(module)?,
        subject @ Subject::Cluster(_) => typed::<cluster::Flags>(&matches)?.into_request(subject),
        subject => typed::<hunt::Flags>(&matches)?.into_request(subject),
    };
    request.runs.changes = runs.changes.overridden_by(request.runs.changes);
    if !request.has_seeds() {
        request.runs.seeds = runs.seeds;
    }
    Ok((request, matches))
}

fn typed<T: FromArgMatches>(matches: &ArgMatches) -> Result<T, Error> {
    T::from_arg_matches(matches).map_err(|error| refusal(&error))
}
