//! The help of `test`. It has the flags of the command that `test` stands for, as far as they apply to the project.
//!
//! For example, in the folder of a Go module it has the flags of `raftbox go test`. A *guest* is a Raft node written
//! for raftbox.

use super::target::Target;
use crate::Error;
use crate::cli::arguments::command_line::Cli;
use crate::cli::arguments::test::OwnFlags;
use crate::cli::arguments::{cargo, go};
use crate::cli::exit_code;
use crate::cli::words::Words;
use clap::{Arg, Args as _, Command, CommandFactory as _};
use std::io::Write;
use std::path::PathBuf;

/// The flags of a search of clusters that guests refuse, beside those of the schedule.
const ONLY_FOR_PROGRAMS: [&str; 3] = ["harm", "save_files", "strict_raft"];

/// Prints the help for the first of some arguments, or for the project in the current folder.
pub(crate) fn print(names: &[PathBuf], is_long: bool, out: &mut dyn Write) -> Result<u8, Error> {
    let mut all = Cli::command();
    all.build();
    let general = all.find_subcommand("test").expect("`test` is a command");

    // Without a project, the help has the flags of a module.
    let targets = Target::find_all(names, &Words::default()).unwrap_or_default();
    let search = targets.first().and_then(|target| target.searches.first());
    let mut command = search.and_then(|search| for_search(general, search)).unwrap_or_else(|| general.clone());

    let help = if is_long { command.render_long_help() } else { command.render_help() };
    write!(out, "{}", help.ansi())?;
    Ok(exit_code::SUCCESS)
}

/// Returns the definition of `test` with the flags of one of its searches.
fn for_search(general: &Command, search: &Words) -> Option<Command> {
    let subcommand = |name| Cli::command().find_subcommand(name).cloned();
    let (subject, definition) = match search.0.first()?.to_str()? {
        "go" => ("Go tests, which also take the flags of `go test`", go::Test::command()),
        "cargo" => ("Rust tests, which also take the flags of `cargo test`", cargo::Test::command()),
        "cluster" => ("a cluster of servers", subcommand("cluster")?),
        "hunt" => ("Raft guests", subcommand("hunt")?),
        _ => return None,
    };

    let has_guests = search.has_verb("hunt");
    let flags = definition.get_arguments().filter(|flag| !flag.is_positional()).cloned().map(|flag| {
        let is_for_programs =
            ONLY_FOR_PROGRAMS.contains(&flag.get_id().as_str()) || flag.get_help_heading() == Some("Schedule");
        if flag.get_id() == "seeds" {
            with_default_of(search, flag)
        } else if has_guests && is_for_programs {
            flag.hide(true)
        } else {
            flag
        }
    });

    let command = OwnFlags::augment_args(Command::new("raftbox test"))
        .about(format!("{}\n\nThese are the flags for {subject}.", general.get_about()?))
        .after_help(general.get_after_help()?.clone())
        .styles(general.get_styles().clone())
        .max_term_width(100)
        .args(general.get_positionals().take(1).cloned())
        .args(flags);
    Some(command)
}

/// Describes `--seeds` with the default that `test` gives it.
fn with_default_of(search: &Words, flag: Arg) -> Arg {
    let Some(seeds) = search.clone().take_flags(&["--seeds"]).last_value() else { return flag };
    flag.hide_default_value(true)
        .help(format!("Seeds to run: 0..1000 is a thousand seeds, 7 is one [default: {seeds}]"))
}
