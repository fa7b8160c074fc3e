//! Parses a command line, and runs its subcommand.

use super::deferred::DeferredErrors;
use super::last_failure::LastFailure;
use super::paint::FAINT;
use super::words::Words;
use super::{Cli, Command, Environment, Error, Run, Scenarios, Seeds, brief, code, outputs, project};
use super::{
    cache, cargo, check, cluster, completions, conformance, debug, diff, edits, go, help, hunt, keep, lesson, lint,
    merge, new,
};
use super::{programs, replay, run, scenarios, serve, show, shrink, site, workshop};
use clap::error::ErrorKind;
use raftbox_scenario::GUIDE;
use std::io::Write;
use std::path::Path;

/// Runs a command line, and returns its exit code.
pub(super) fn execute(
    words: &Words,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    // `test` and `replay` pass their flags to the command that they stand for. So only that one can refuse a flag.
    let flags = &words.without_verb();
    let argument = words.first_argument().map(Path::new);
    if words.has_verb("test") && argument.is_some_and(project::is_project) {
        return project::test(argument, &flags.without_verb(), environment, out, err);
    }

    match outputs::parse::<Cli>(words.arguments()) {
        Ok(Cli { command: Some(command), .. }) => run_command(command, flags, environment, out, err),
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
            let has_foreign_flag = error.kind() == ErrorKind::UnknownArgument && argument.is_none();
            if has_foreign_flag && words.has_verb("test") {
                return project::test(None, flags, environment, out, err);
            }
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

/// Prints the command that the user's own one stands for, and runs it. The line goes to `err`, because `out` can be JSON.
pub(super) fn execute_in_place(
    words: &Words,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    out.flush()?;
    writeln!(err, "{FAINT}running{FAINT:#} {words}")?;
    execute(words, environment, out, err)
}

/// Runs a subcommand. `flags` has the other words of its command line.
fn run_command(
    command: Command,
    flags: &Words,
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
        Command::Hunt(args) => hunt::hunt(&args, environment, out, err),
        Command::Merge(args) => merge::run(&args, environment, out, err),
        Command::Conformance(args) => conformance::run(&args, environment, out, err),
        Command::Shrink(args) => shrink::run(&args, flags, environment, out, err),
        Command::Keep(args) => keep::run(&args, environment, out, err),
        Command::Check(args) => check::run(&args, environment, out),
        Command::Test(args) => match &args.program {
            Some(program) => programs::test(program, &args, environment, out, err),
            None => project::test(None, flags, environment, out, err),
        },
        Command::Show(args) => show::run(&args, environment, out, err),
        Command::Debug(args) => debug::run(&args, environment, out, err),
        Command::Help(args) => help::run(&args, environment, out),
        Command::Cargo(args) => cargo::run(&args, environment, out, err),
        Command::Go(args) => go::run(&args, environment, out, err),
        Command::Cluster(args) => cluster::run(&args, environment, out, err),
        Command::New(args) => new::run(&args, out),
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
