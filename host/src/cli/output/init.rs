//! Prints what `raftbox init` has found in a project, the lines that it could not fill in, and the next commands.
//!
//! A [`Draft`] has all that raftbox has learnt about the project's servers. `calm_run.rs` prints their first run.

use super::frame::print_next;
use super::paint::{DOUBT, print_marked, print_row};
use crate::environment::Environment;
use crate::init::calm_run::CalmRun;
use crate::init::new_file::NewFile;
use crate::init::{Draft, Servers, text};
use raftbox_event::names;
use std::io::{self, Write};

/// Prints the package of the server, and the source of the arguments in the new cluster file.
pub(crate) fn print_draft(
    draft: &Draft,
    cluster_file: &str,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let package = &draft.server.package;
    let mut server = format!("{} in {}", package.name, text::relative(&package.folder));
    match &package.libraries[..] {
        [] => {}
        [library] => server += &format!(", on {library}"),
        libraries => server += &format!(", which links {}", names(libraries)),
    }
    print_row("server", &server, environment.width, out)?;

    let hint = format!("If a compose file has the servers, remove {cluster_file}, and add --compose FILE");
    let origin = match &draft.servers {
        Servers::Compose(it) if it.server_count == 1 => format!("the server of {}", it.file.display()),
        Servers::Compose(it) => format!("the {} servers of {}", it.server_count, it.file.display()),
        Servers::Dockerfile { .. } => format!("the command of the Dockerfile. {hint}"),
        Servers::Unknown => format!("examples for the arguments. {hint}"),
    };
    print_row("wrote", &format!("{cluster_file}, with {origin}"), environment.width, out)
}

/// Warns that a search can meet the known failures of the Raft libraries that have run.
pub(crate) fn print_known_failures(run: &CalmRun, environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
    for library in run.taps.iter().filter_map(|tap| library_of_tap(tap)) {
        let note = format!(
            "{library} has known failures, which can fail any job until you accept them: docs/ci/setup.md#known-failures"
        );
        writeln!(out)?;
        print_row("note", &note, environment.width, out)?;
    }
    Ok(())
}

/// Returns the name of the library that has a tap.
pub(super) fn library_of_tap(tap: &str) -> Option<&'static str> {
    match tap {
        "hashicorp" => Some("hashicorp/raft"),
        "etcd" => Some("etcd's raft"),
        "dragonboat" => Some("dragonboat"),
        "openraft" => Some("openraft"),
        "raft-rs" => Some("raft-rs"),
        _ => None,
    }
}

/// Prints the lines of new files that are marked with TODO, because raftbox cannot know their values.
pub(crate) fn print_marked_lines(files: &[NewFile], environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
    if files.iter().any(|file| !file.questions.is_empty()) {
        writeln!(out, "\nLines marked TODO:")?;
    }
    for file in files {
        for (line, text) in &file.questions {
            print_marked('·', DOUBT, &format!("{}:{line}: {text}", file.path.display()), environment.width, out)?;
        }
    }
    Ok(())
}

/// Prints the last lines. `is_ready` says whether the servers have run without a problem.
pub(crate) fn print_next_commands(is_ready: bool, out: &mut dyn Write) -> io::Result<()> {
    let mut commands = Vec::new();
    if !is_ready {
        commands.push(("raftbox init", "repeats this report after your edits"));
        commands.push(("raftbox test --profile calm --seeds 0 --events", "prints all their output"));
    }
    commands.push(("raftbox test", "runs the servers under faults"));

    writeln!(out)?;
    print_next(&commands, out)
}
