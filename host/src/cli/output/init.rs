//! Prints what `raftbox init` has found in a project, the lines that it could not fill in, and the next commands.
//!
//! A [`Draft`] has all that raftbox has learnt about the project's servers. `calm_run.rs` prints their first run.

use super::frame::print_next;
use super::paint::{DOUBT, print_marked, print_row};
use crate::environment::Environment;
use crate::init::{Draft, text};
use std::io::{self, Write};
use std::path::PathBuf;

/// A line of a new file that is marked with TODO, because raftbox cannot know its value.
pub(crate) struct MarkedLine {
    pub(crate) file: PathBuf,
    pub(crate) line: usize,
    pub(crate) text: String,
}

/// Prints the package of the server, and the source of the arguments in the new cluster file.
pub(crate) fn print_draft(
    draft: &Draft,
    cluster_file: &str,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let package = &draft.server.package;
    let mut server = format!("{} in {}", package.name, text::relative(&package.folder));
    if let Some(library) = &package.library {
        server += &format!(", on {library}");
    }
    print_row("server", &server, environment.width, out)?;

    let origin = match &draft.deployment {
        Some(deployment) if deployment.server_count == 1 => format!("the server of {}", deployment.file.display()),
        Some(deployment) => format!("the {} servers of {}", deployment.server_count, deployment.file.display()),
        None => format!(
            "examples for the arguments. If a compose file has them, remove {cluster_file}, and add --compose FILE"
        ),
    };
    print_row("wrote", &format!("{cluster_file}, with {origin}"), environment.width, out)
}

/// Warns that a long search can meet the known failures of a Raft library, if the manual has a page with those.
pub(crate) fn print_known_failures(library: &str, environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
    let Some(page) = page_of_library(library) else { return Ok(()) };
    let note = format!("{library} has known failures, which can turn the nightly job red: docs/service/{page}.md");
    print_row("note", &note, environment.width, out)
}

/// Returns the name of the manual's page on a Go module or a crate.
fn page_of_library(library: &str) -> Option<&'static str> {
    match library {
        "github.com/hashicorp/raft" => Some("hashicorp-raft"),
        "openraft" => Some("openraft"),
        "raft" => Some("raft-rs"),
        _ if library.starts_with("go.etcd.io/") => Some("etcd-raft"),
        _ if library.starts_with("github.com/lni/dragonboat") => Some("dragonboat"),
        _ => None,
    }
}

pub(crate) fn print_marked_lines(
    lines: &[MarkedLine],
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    if !lines.is_empty() {
        writeln!(out, "\nLines marked TODO:")?;
    }
    for MarkedLine { file, line, text } in lines {
        print_marked('·', DOUBT, &format!("{}:{line}: {text}", file.display()), environment.width, out)?;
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_supported_library_has_a_page() {
        for (library, page) in [
            ("github.com/hashicorp/raft", Some("hashicorp-raft")),
            ("go.etcd.io/raft/v3", Some("etcd-raft")),
            ("github.com/lni/dragonboat/v4", Some("dragonboat")),
            ("openraft", Some("openraft")),
            ("raft", Some("raft-rs")),
            ("example.org/raft", None),
        ] {
            assert_eq!(page_of_library(library), page);
        }
    }
}
