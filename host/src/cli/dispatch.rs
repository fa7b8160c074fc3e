//! Parses a command line, and runs its subcommand.
//!
//! The flags of `test` and of a bare `replay` depend on what they run. So these two first find their subject, and then
//! parse their flags. All other commands have one fixed set of flags.

use super::arguments::command_line::{Cli, Command};
use super::arguments::file_words::{self, FileWords, Shrink, is_flag};
use super::arguments::run::{Args as RunArgs, Seeds};
use super::arguments::{cargo, collisions, go, subject_flags};
use super::commands::{
    cache, check, completions, conformance, debug, diff, edits, execute, help, init, keep, lesson, lint, merge, new,
    repeat, replay, scenarios, serve, show, shrink, site, test, workshop,
};
use super::exit_code;
use super::output::deferred::DeferredErrors;
use super::output::{frame, hints};
use super::work::last_failure;
use crate::Error;
use crate::environment::Environment;
use std::ffi::OsString;
use std::io::Write;

/// Runs a command line, and returns its exit code. `words` are its words after the name of the program.
pub(crate) fn execute(
    words: &[OsString],
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    // Only switches can stand before the subcommand.
    let mut other_words = words.to_vec();
    let verb = words.iter().position(|word| !is_flag(word)).map(|index| other_words.remove(index)).unwrap_or_default();
    if verb == "test" {
        return test::run(&other_words, environment, out, err);
    }
    if verb == "replay"
        && let FileWords { files, flags, help: None } = file_words::divide(&other_words, Shrink::WithFile, &|_| false)
        && files.is_empty()
        && let Ok(failure) = last_failure::recall(environment)
    {
        return repeat::with_flags(&failure, &flags, environment, out, err);
    }

    match collisions::parse::<Cli>([&["raftbox".into()], words].concat()) {
        Ok(Cli { command: Some(Command::Run(args)), .. }) => {
            let says_seeds =
                words.iter().any(|word| word == "--seeds" || word.to_string_lossy().starts_with("--seeds="));
            run_seeds(args, says_seeds, environment, out, err)
        }
        Ok(Cli { command: Some(command), .. }) => run_command(command, environment, out, err),
        Ok(Cli { command: None, verbose }) => run_tour(verbose, environment, out, err),
        Err(help) if !help.use_stderr() => {
            write!(out, "{}", help.render().ansi())?;
            Ok(exit_code::SUCCESS)
        }
        Err(error) => {
            drop(write!(err, "{}", error.render().ansi()));
            Ok(exit_code::INVALID_INPUT)
        }
    }
}

fn run_command(
    command: Command,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    match command {
        Command::Run(_) | Command::Test(_) => unreachable!("`execute` runs these commands"),
        Command::Hunt(args) => execute::search(&args.into_request(), environment, out, err),
        Command::Cluster(args) => execute::search(&args.into_request(), environment, out, err),
        // Without a request, the parser has printed the help.
        Command::Go(args) => match go::parse(&args, out)? {
            Some(request) => execute::search(&request, environment, out, err),
            None => Ok(exit_code::SUCCESS),
        },
        Command::Cargo(args) => match cargo::parse(&args, out)? {
            Some(request) => execute::search(&request, environment, out, err),
            None => Ok(exit_code::SUCCESS),
        },
        Command::Replay(args) => replay::run(&args, environment, out),
        Command::Diff(args) => diff::run(&args, environment, out),
        Command::Merge(args) => merge::run(&args, environment, out, err),
        Command::Conformance(args) => conformance::run(&args, environment, out, err),
        Command::Shrink(args) => shrink::run(&args, environment, out, err),
        Command::Keep(args) => keep::run(&args, environment, out),
        Command::Check(args) => check::run(&args, environment, out),
        Command::Show(args) => show::run(&args, environment, out, err),
        Command::Debug(args) => debug::run(&args, environment, out, err),
        Command::Help(args) => help::run(&args, environment, out),
        Command::New(args) => new::run(&args, out),
        Command::Init(args) => init::run(&args, environment, out),
        Command::Lint(args) => lint::run(&args, environment, out),
        Command::Lesson(args) => lesson::run(&args, environment, out),
        Command::Workshop(args) => workshop::run(&args, environment, out, err),
        Command::Site(args) => site::run(&args, environment, out),
        Command::Serve(args) => serve::run(&args, environment, out),
        Command::Edits(args) => edits::run(&args, environment, out),
        Command::Cache(args) => cache::run(&args, environment, out),
        Command::Completions(args) => completions::run(&args, out),
        Command::Scenarios(args) => scenarios::run(&args, environment, out),
    }
}

/// Runs the subcommand `run`. If the user wrote `--seeds 100`, a note says that this is one seed.
fn run_seeds(
    args: RunArgs,
    says_seeds: bool,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let note = match args.seed {
        Some(Seeds::One(seed)) if says_seeds => hints::only_seed_note(seed),
        _ => None,
    };
    let exit_code = execute::run_or_search(args, environment, out, err)?;
    if let Some(note) = note {
        writeln!(err, "note: {note}")?;
    }
    Ok(exit_code)
}

/// Runs a bare `raftbox`, which is `run` with its defaults.
fn run_tour(
    is_verbose: bool,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let mut args = subject_flags::parse_run(&[])?;
    args.output.verbose = is_verbose;
    let exit_code = execute::run_or_search(args, environment, out, err)?;
    if exit_code == exit_code::SUCCESS {
        frame::print_next(&frame::AFTER_TOUR, out)?;
    }
    Ok(exit_code)
}
