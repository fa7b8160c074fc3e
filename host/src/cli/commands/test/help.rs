//! The help of `test`. It has the flags that apply to the project.
//!
//! For example, in the folder of a Go module it has the flags of `raftbox go test`. A *guest* is a Raft node written
//! for raftbox.

use super::target::Target;
use crate::Error;
use crate::cli::arguments::command_line::Cli;
use crate::cli::arguments::subject_flags;
use crate::cli::arguments::test::OwnFlags;
use crate::cli::exit_code;
use crate::cli::work::project::DefaultSearch;
use crate::subject::Subject;
use clap::{Arg, Args as _, Command, CommandFactory as _};
use std::io::Write;
use std::ops::Range;

/// The flags of a search of clusters that guests refuse, beside those of the schedule.
const ONLY_FOR_PROGRAMS: [&str; 3] = ["harm", "save_files", "strict_raft"];

/// Prints the help for the first of some targets.
pub(super) fn print(targets: &[Target], is_long: bool, out: &mut dyn Write) -> Result<u8, Error> {
    let mut all = Cli::command();
    all.build();
    let general = all.find_subcommand("test").expect("`test` is a command");

    // Without a project, the help has the flags of a module.
    let search = targets.first().and_then(|target| target.searches.first());
    let mut command = search.and_then(|search| for_search(general, search)).unwrap_or_else(|| general.clone());

    let help = if is_long { command.render_long_help() } else { command.render_help() };
    write!(out, "{}", help.ansi())?;
    Ok(exit_code::SUCCESS)
}

/// Returns the definition of `test` with the flags of one of its searches.
fn for_search(general: &Command, search: &DefaultSearch) -> Option<Command> {
    let subject = match search.runs.subject {
        Subject::Go(_) => "Go tests, which also take the flags of `go test`",
        Subject::Cargo(_) => "Rust tests, which also take the flags of `cargo test`",
        Subject::Cluster(_) => "a cluster of servers",
        Subject::Scenario(_) => "Raft guests",
        Subject::Module(_) | Subject::Link { .. } => return None,
    };
    let definition = subject_flags::add_flags(&search.runs.subject, Command::new("raftbox test"));

    let has_guests = matches!(search.runs.subject, Subject::Scenario(_));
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
fn with_default_of(search: &DefaultSearch, flag: Arg) -> Arg {
    let Some(Range { start, end }) = &search.seeds else { return flag };
    flag.hide_default_value(true)
        .help(format!("Seeds to run: 0..1000 is a thousand seeds, 7 is one [default: {start}..{end}]"))
}
