//! `lint`: checks whether a module can run as a guest.

use super::{Environment, Error, code, wrong};
use crate::cluster::guests::{admit, read_guest};
use raftbox_event::units::Size;
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::sha256;
use std::io::Write;
use std::path::Path;

/// Checks whether a module can run as a guest. Like `run --guest`, it gives the module as much memory as a node has.
pub(super) fn lint(file: &Path, arena: Size, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let bytes = read_guest(file, environment)?;
    let scenario = Scenario { arena, ..Scenario::default() };
    scenario.check().map_err(|mistake| wrong(format!("--{}", mistake.what)))?;
    let admitted = admit(&bytes, arena.0, &file.display().to_string())?;
    writeln!(out, "{} can run as a guest", file.display())?;
    writeln!(out, "sha256     {}", sha256(&bytes))?;
    writeln!(out, "{admitted}")?;
    Ok(code::SUCCESS)
}
