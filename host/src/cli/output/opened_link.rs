//! Prints whether the run of a shared link equals the run that was shared, and which release recorded a run.

use super::paint::{BAD, DOUBT, FAINT, GOOD, format_thousands};
use crate::Error;
use crate::cli::results::opened_link::OpenedLink;
use raftbox_teaching::workshop::UNKNOWN_INTERPRETER;
use std::io::Write;

pub(crate) fn print(opened_link: &OpenedLink, out: &mut dyn Write) -> Result<(), Error> {
    let (verdict, style) = match (opened_link.same, opened_link.same_guest) {
        _ if opened_link.uses_current_node => ("(the same plan, run with the current node)", FAINT),
        _ if opened_link.unknown_interpreter => (UNKNOWN_INTERPRETER, DOUBT),
        (Some(true), _) => ("✓ this is the run that the link was made of", GOOD),
        (Some(false), true) => ("✗ differs from the shared run: this raftbox runs the plan differently", BAD),
        (Some(false), false) => {
            ("✗ differs from the shared run: another guest made it; pass that guest with --guest FILE", BAD)
        }
        (None, _) => ("(the link has no digest for a comparison)", FAINT),
    };
    writeln!(out, "{FAINT}opened      {FAINT:#}{style}{verdict}{style:#}")?;
    if let Some(event) = opened_link.cursor {
        writeln!(out, "{FAINT}cursor      {FAINT:#}event {}", format_thousands(event.get()))?;
    }
    print_release(opened_link.release, opened_link.uses_current_node, out)
}

/// Prints the release that recorded a run, if it is an earlier one.
pub(crate) fn print_release(release: Option<&str>, uses_current_node: bool, out: &mut dyn Write) -> Result<(), Error> {
    let Some(release) = release else { return Ok(()) };
    let hint =
        if uses_current_node { "" } else { "; add --current to run the same plan with the current node, and compare" };
    Ok(writeln!(out, "{FAINT}release     {FAINT:#}recorded by raftbox {release}{hint}")?)
}
