//! Prints the result of `raftbox new`: the folder that it has created, and the first commands to run there.

use super::paint::FAINT;
use crate::environment::quoted;
use std::io::{self, Write};
use std::path::Path;

/// The columns of the commands for a cluster.
const CLUSTER_COMMAND_WIDTH: usize = 30;
/// The columns of the commands for a Raft node, which have more flags.
const NODE_COMMAND_WIDTH: usize = 40;

pub(crate) fn print_cluster(folder: &Path, out: &mut dyn Write) -> io::Result<()> {
    let commands = [
        ("raftbox test", "run them under 20 seeds"),
        ("raftbox test members.toml", "also change the members"),
        ("raftbox serve cluster.toml", "watch a run in the browser"),
    ];
    print_created(folder, "a cluster of three servers and a client", out)?;
    print_commands(&commands, CLUSTER_COMMAND_WIDTH, out)
}

pub(crate) fn print_tutorial(folder: &Path, out: &mut dyn Write) -> io::Result<()> {
    print_created(folder, "a key/value service on hashicorp/raft, with one bug", out)?;
    print_commands(&[("raftbox init", "write its cluster file")], CLUSTER_COMMAND_WIDTH, out)
}

pub(crate) fn print_script(folder: &Path, out: &mut dyn Write) -> io::Result<()> {
    let commands =
        [("raftbox test", "run the script under many seeds"), ("raftbox run calm --guest raft.js", "watch one run")];
    print_created(folder, "with a whole Raft in raft.js", out)?;
    print_commands(&commands, NODE_COMMAND_WIDTH, out)
}

pub(crate) fn print_crate(folder: &Path, out: &mut dyn Write) -> io::Result<()> {
    let commands = [
        ("raftbox test", "run the node under many seeds"),
        ("raftbox run chaos --seed 7 --guest .", "build the node, and watch one run"),
    ];
    print_created(folder, "a crate with a small Raft node", out)?;
    print_commands(&commands, NODE_COMMAND_WIDTH, out)
}

fn print_created(folder: &Path, description: &str, out: &mut dyn Write) -> io::Result<()> {
    let folder = quoted(&folder.display().to_string());
    writeln!(out, "created {folder}, {description}\n\n  cd {folder}")
}

fn print_commands(commands: &[(&str, &str)], width: usize, out: &mut dyn Write) -> io::Result<()> {
    for (command, purpose) in commands {
        writeln!(out, "  {command:<width$} {FAINT}{purpose}{FAINT:#}")?;
    }
    Ok(())
}
