//! Parses a command line, and runs its subcommand.
//!
//! Some commands stand for other ones: a bare `raftbox` is `raftbox run`, and `run` with a range of seeds is `hunt`. A
//! [`Batch`] joins the reports of the commands that one `raftbox test` stands for.

use super::arguments::collisions;
use super::arguments::command_line::{Cli, Command};
use super::arguments::run::{Args as RunArgs, Seeds};
use super::batch::Batch;
use super::commands::nested::Dispatch;
use super::commands::{
    cache, cargo, check, cluster, completions, conformance, debug, diff, edits, go, help, hunt, init, keep, lesson,
    lint, merge, new, repeat, replay, run, scenarios, serve, show, shrink, site, test, test_program, workshop,
};
use super::exit_code;
use super::output::deferred::DeferredErrors;
use super::output::{frame, hints};
use super::words::Words;
use super::work::last_failure;
use crate::Error;
use crate::environment::Environment;
use clap::error::ErrorKind;
use std::io::Write;

/// Runs a command line, and returns its exit code.
pub(crate) fn execute(
    words: &Words,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    if words.has_verb("test") {
        return test::run(words.without_verb(), &Dispatcher, environment, out, err);
    }
    execute_in_batch(words, &Batch::default(), environment, out, err)
}

/// Runs a command line, alone or as one of the commands that `raftbox test` stands for. Here the subcommand `test` runs
/// a single test program, and is not expanded again.
fn execute_in_batch(
    words: &Words,
    batch: &Batch,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let flags = &words.without_verb();
    match collisions::parse::<Cli>(words.arguments()) {
        Ok(Cli { command: Some(command), .. }) => run_command(command, flags, batch, environment, out, err),
        Ok(Cli { command: None, .. }) => {
            let exit_code = execute(&Words::new(&["run"]).with(flags), environment, out, err)?;
            if exit_code == exit_code::SUCCESS {
                frame::print_next(&frame::AFTER_TOUR, out)?;
            }
            Ok(exit_code)
        }
        Err(help) if !help.use_stderr() => {
            write!(out, "{}", help.render().ansi())?;
            Ok(exit_code::SUCCESS)
        }
        Err(error) => {
            // `replay` without a file repeats the command of the last failure, and passes its flags to that command. So
            // a flag that `replay` does not know is not yet an error.
            let has_argument = flags.clone().take_arguments() != Words::default();
            let has_foreign_flag = error.kind() == ErrorKind::UnknownArgument && !has_argument;
            if has_foreign_flag
                && words.has_verb("replay")
                && let Ok(failure) = last_failure::recall(environment)
            {
                return repeat::run(&failure, flags, &Dispatcher, environment, out, err);
            }
            drop(write!(err, "{}", error.render().ansi()));
            Ok(exit_code::INVALID_INPUT)
        }
    }
}

/// Runs the command lines that other commands stand for.
struct Dispatcher;

impl Dispatch for Dispatcher {
    fn execute(
        &self,
        words: &Words,
        environment: &Environment,
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<u8, Error> {
        execute(words, environment, out, err)
    }

    fn execute_in_batch(
        &self,
        words: &Words,
        batch: &Batch,
        environment: &Environment,
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<u8, Error> {
        execute_in_batch(words, batch, environment, out, err)
    }
}

/// Runs a subcommand. `flags` has the other words of its command line.
fn run_command(
    command: Command,
    flags: &Words,
    batch: &Batch,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    match command {
        Command::Run(args) => run_seeds(&args, flags, environment, out, err),
        Command::Replay(args) => replay::run(&args, flags, &Dispatcher, environment, out, err),
        Command::Diff(args) => diff::run(&args, environment, out),
        Command::Hunt(mut args) => {
            args.flags.options.join(batch);
            hunt::run(&args, environment, out, err)
        }
        Command::Merge(args) => merge::run(&args, environment, out, err),
        Command::Conformance(args) => conformance::run(&args, environment, out, err),
        Command::Shrink(args) => shrink::run(&args, flags, &Dispatcher, environment, out, err),
        Command::Keep(args) => keep::run(&args, environment, out, err),
        Command::Check(args) => check::run(&args, environment, out),
        Command::Test(mut args) => {
            args.options.join(batch);
            test_program::run(&args, environment, out, err)
        }
        Command::Show(args) => show::run(&args, &Dispatcher, environment, out, err),
        Command::Debug(args) => debug::run(&args, environment, out, err),
        Command::Help(args) => help::run(&args, environment, out),
        Command::Cargo(args) => cargo::run(&args, batch, environment, out, err),
        Command::Go(args) => go::run(&args, batch, environment, out, err),
        Command::Cluster(mut args) => {
            args.flags.options.join(batch);
            cluster::run(&args, environment, out, err)
        }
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

/// Runs the subcommand `run`. With a range of seeds, it runs `hunt` instead.
fn run_seeds(
    args: &RunArgs,
    flags: &Words,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    if args.seed == Some(Seeds::Many) {
        // The two commands have different default scenarios, so `hunt` must be given that of `run` explicitly.
        let names_scenario = flags.0.iter().any(|word| *word == *args.scenario);
        let hunt = if names_scenario { Words::new(&["hunt"]) } else { Words::new(&["hunt", &args.scenario]) };
        return Dispatcher.execute_in_place(&hunt.with(flags), environment, out, err);
    }

    let exit_code = run::run(args, environment, out, err)?;
    if let Some(Seeds::One(seed)) = args.seed
        && flags.has_flag("--seeds")
        && let Some(note) = hints::only_seed_note(seed)
    {
        writeln!(err, "note: {note}")?;
    }
    Ok(exit_code)
}
