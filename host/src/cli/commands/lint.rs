//! `lint`: checks whether a WebAssembly module can run as a *guest*, a Raft node written for raftbox.
//!
//! Like `run --guest`, it gives the module the memory of one node, its *arena*.

use crate::Error;
use crate::cli::arguments::lint::Args;
use crate::cli::exit_code;
use crate::cluster::guests::{admit, read_guest};
use crate::environment::Environment;
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::sha256;
use raftbox_tools::error::wrong;
use std::io::Write;

/// Runs the command, and returns its exit code.
pub(crate) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let file = &args.guest;
    let arena = args.arena;

    let bytes = read_guest(file, environment)?;
    let scenario = Scenario { arena, ..Scenario::default() };
    // The message begins with the key `arena`, which the dashes turn into the flag.
    scenario.check().map_err(|mistake| wrong(format!("--{}", mistake.what)))?;
    let admitted = admit(&bytes, arena.0, &file.display().to_string())?;

    writeln!(out, "{} can run as a guest", file.display())?;
    writeln!(out, "sha256     {}", sha256(&bytes))?;
    writeln!(out, "{admitted}")?;
    Ok(exit_code::SUCCESS)
}
