//! Parses a command line, and runs its subcommand.

use super::batch::Batch;
use super::deferred::DeferredErrors;
use super::last_failure::LastFailure;
use super::paint::FAINT;
use super::words::Words;
use super::{Cli, Command, Environment, Error, Run, Scenarios, Seeds, brief, code, outputs};
use super::{
    cache, cargo, check, cluster, completions, conformance, debug, diff, edits, go, help, hunt, init, keep, lesson,
    lint, merge, new,
};
use super::{programs, replay, run, scenarios, serve, show, shrink, site, test, workshop};
use clap::error::ErrorKind;
use raftbox_scenario::GUIDE;
use std::io::{self, Write};

/// Runs a command line, and returns its exit code.
pub(super) fn execute(
    words: &Words,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    if words.has_verb("test") {
        return test::run(words.without_verb(), environment, out, err);
    }
    execute_in_batch(words, &Batch::default(), environment, out, err)
}

/// Runs a command line as a part of `raftbox test`, or alone. Here `test` stands only for the test of a program.
pub(super) fn execute_in_batch(
    words: &Words,
    batch: &Batch,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let flags = &words.without_verb();
    match outputs::parse::<Cli>(words.arguments()) {
        Ok(Cli { command: Some(command), .. }) => run_command(command, flags, batch, environment, out, err),
        Ok(Cli { command: None, .. }) => {
            let exit_code = execute(&Words::new(&["run"]).with(flags), environment, out, err)?;
            if exit_code == code::SUCCESS {
                brief::print_next(&help::AFTER_TOUR, out)?;
            }
            Ok(exit_code)
        }
        Err(help) if !help.use_stderr() => {
            write!(out, "{}", help.render().ansi())?;
            Ok(code::SUCCESS)
        }
        Err(error) => {
            // A bare `replay` passes its flags to the command that it stands for. So only that one can refuse a flag.
            let has_argument = flags.clone().take_arguments() != Words::default();
            let has_foreign_flag = error.kind() == ErrorKind::UnknownArgument && !has_argument;
            if has_foreign_flag
                && words.has_verb("replay")
                && let Ok(failure) = LastFailure::recall(environment)
            {
                return failure.repeat(flags, environment, out, err);
            }
            drop(write!(err, "{}", error.render().ansi()));
            Ok(code::INVALID_INPUT)
        }
    }
}

/// Prints a command that the user's own one stands for. The line goes to `err`, because `out` can be JSON.
pub(super) fn print_command(words: &Words, out: &mut dyn Write, err: &mut dyn Write) -> io::Result<()> {
    out.flush()?;
    writeln!(err, "{FAINT}running{FAINT:#} {words}")
}

/// Prints such a command, and runs it.
pub(super) fn execute_in_place(
    words: &Words,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    print_command(words, out, err)?;
    execute(words, environment, out, err)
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
        Command::Replay(args) => match &args.run {
            Some(file) => replay::replay(file, &args, environment, out),
            None => LastFailure::recall(environment)?.repeat(flags, environment, out, err),
        },
        Command::Diff(args) => diff::run(&args, environment, out),
        Command::Hunt(mut args) => {
            args.flags.options.join(batch);
            hunt::hunt(&args, environment, out, err)
        }
        Command::Merge(args) => merge::run(&args, environment, out, err),
        Command::Conformance(args) => conformance::run(&args, environment, out, err),
        Command::Shrink(args) => shrink::run(&args, flags, environment, out, err),
        Command::Keep(args) => keep::run(&args, environment, out, err),
        Command::Check(args) => check::run(&args, environment, out),
        Command::Test(mut args) => {
            args.options.join(batch);
            programs::test(&args, environment, out, err)
        }
        Command::Show(args) => show::run(&args, environment, out, err),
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
        Command::Lint(lint) => lint::lint(&lint.guest, lint.arena, environment, out),
        Command::Lesson(args) => lesson::lesson(&args, environment, out),
        Command::Workshop(args) => workshop::run(&args, environment, out, err),
        Command::Site(args) => site::site(&args, environment, out),
        Command::Serve(args) => serve::serve(&args, environment, out),
        Command::Edits(args) => edits::run(&args, environment, out),
        Command::Cache(args) => cache::run(&args, environment, out),
        Command::Completions(args) => completions::print(&args, out),
        Command::Scenarios(Scenarios { guide: true, .. }) => {
            // The comments around the generated tables would only disturb in a terminal.
            let mut paragraphs = GUIDE.split_inclusive("\n\n").filter(|text| !text.starts_with("<!--"));
            paragraphs.try_for_each(|text| out.write_all(text.as_bytes()))?;
            Ok(code::SUCCESS)
        }
        Command::Scenarios(Scenarios { schema: true, .. }) => scenarios::print_schema(out),
        Command::Scenarios(Scenarios { name, .. }) => scenarios::list(name.as_deref(), environment, out),
    }
}

/// Runs `run`, which leaves a range of seeds to `hunt`.
fn run_seeds(
    args: &Run,
    flags: &Words,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    if args.seed == Some(Seeds::Many) {
        // The two commands have different default scenarios.
        let names_scenario = flags.0.iter().any(|word| *word == *args.scenario);
        let hunt = if names_scenario { Words::new(&["hunt"]) } else { Words::new(&["hunt", &args.scenario]) };
        return execute_in_place(&hunt.with(flags), environment, out, err);
    }

    let exit_code = run::run(args, environment, out, err)?;
    if let Some(Seeds::One(seed)) = args.seed
        && flags.has_flag("--seeds")
        && let Some(note) = brief::search::only_seed_note(seed)
    {
        writeln!(err, "note: {note}")?;
    }
    Ok(exit_code)
}
