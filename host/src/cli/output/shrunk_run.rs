//! Prints a shrunk run: as a scenario file, or as JSON.
//!
//! The *account* of a run lists the few events that lead to its violation. A *walk* is a run of random *large steps*,
//! such as "S2 times out until it leads". Each one is printed with the logs of the nodes after it.

use super::json::Line;
use super::paint::{FAINT, wrap};
use crate::Error;
use crate::cli::deadline::EarlyEnd;
use crate::cli::results::account::SeedAccount;
use crate::cli::results::shrunk_run::ShrunkRun;
use crate::environment::quoted;
use raftbox_event::printable;
use raftbox_tools::shrink::{Shrunk, told};
use serde_json::json;
use std::io::{self, Write};
use std::path::Path;

/// Prints the result as a scenario file. All other lines are comments, so the user can redirect the output.
pub(crate) fn print_scenario(shrunk_run: &ShrunkRun, out: &mut dyn Write) -> Result<(), Error> {
    if let Some(early_end) = shrunk_run.early_end {
        writeln!(out, "{FAINT}# Note: {}.{FAINT:#}", describe_early_end(early_end))?;
    }
    writeln!(out, "{FAINT}# {}; {} runs.{FAINT:#}", describe_size(&shrunk_run.shrunk), shrunk_run.shrunk.runs)?;
    let command = format!("raftbox run ./FILE.toml{}", shrunk_run.guest_flag);
    writeln!(out, "{FAINT}# To see the violation, save this as FILE.toml: {command}{FAINT:#}")?;
    if let Some(release) = shrunk_run.release {
        let note = format!("The node of raftbox {release} made this run; the current node may not have this bug.");
        writeln!(out, "{FAINT}# {note}{FAINT:#}")?;
    }

    if let Some(SeedAccount { account, .. }) = &shrunk_run.seed_account {
        writeln!(out, "{FAINT}#{FAINT:#}")?;
        for line in account.to_string().lines() {
            writeln!(out, "{FAINT}#{FAINT:#}{line}")?;
        }
        writeln!(out, "{FAINT}#{FAINT:#}")?;
    }

    // The steps are not wrapped, because only the first part of a wrapped line would be a TOML comment.
    for line in step_lines(shrunk_run) {
        writeln!(out, "{FAINT}#{FAINT:#} {line}")?;
    }
    Ok(out.write_all(to_toml(shrunk_run).as_bytes())?)
}

/// Prints the scenario file of a walk, below its steps.
pub(crate) fn print_file_of_walk(shrunk_run: &ShrunkRun, out: &mut dyn Write) -> io::Result<()> {
    let command = format!("raftbox run ./FILE.toml{}", shrunk_run.guest_flag);
    writeln!(out, "\n{FAINT}# Save this as FILE.toml, and run it: {command}{FAINT:#}")?;
    writeln!(out, "{}", to_toml(shrunk_run))
}

/// Returns the numbered large steps, each with the nodes and the violations after it.
fn step_lines(shrunk_run: &ShrunkRun) -> Vec<String> {
    let mut lines = Vec::new();
    for (number, row) in (1..).zip(&shrunk_run.rows) {
        lines.push(format!("{number:>2}. {}", wrap(&printable(&row.sentence()), 4, None)));
        for node in row.lines() {
            lines.push(format!("      {node}"));
        }
        for violation in row.violation_lines() {
            lines.push(format!("    {}", wrap(&printable(&violation), 6, None)));
        }
    }
    lines
}

/// Prints how far a run was shrunk, and the command that runs its cluster file.
pub(crate) fn print_saved_cluster(
    shrunk: &Shrunk,
    early_end: Option<EarlyEnd>,
    file: &Path,
    out: &mut dyn Write,
) -> io::Result<()> {
    let mut result = format!("{} steps shrunk to {} in {} runs", shrunk.before, shrunk.len(), shrunk.runs);
    if let Some(early_end) = early_end {
        result += &format!(", then {early_end}");
    }
    writeln!(out, "{result}: raftbox test {} --seeds {}", quoted(&file.to_string_lossy()), shrunk.plan.seed)
}

/// Returns the result as a line of JSON.
pub(crate) fn json(shrunk_run: &ShrunkRun) -> Line {
    Line::ShrunkRun {
        shrunk: shrunk_run.shrunk.property.clone(),
        seed: shrunk_run.seed,
        steps: shrunk_run.shrunk.len(),
        before: shrunk_run.shrunk.before,
        runs: shrunk_run.shrunk.runs,
        interrupted: shrunk_run.early_end.is_some(),
        toml: to_toml(shrunk_run),
        accounts: Vec::from_iter(shrunk_run.seed_account.clone()),
        rows: shrunk_run.rows.iter().map(|row| json!({ "step": row.sentence(), "nodes": row.lines() })).collect(),
    }
}

/// Returns the result as a scenario file.
fn to_toml(shrunk_run: &ShrunkRun) -> String {
    told(&shrunk_run.shrunk, &format!("Shrunk from {}, seed {}.", shrunk_run.scenario_name, shrunk_run.seed))
}

/// Says what is known about the result of shrinking that has ended early.
pub(crate) fn describe_early_end(early_end: EarlyEnd) -> String {
    format!("{early_end}, so this is the best result so far. It still fails, but may not need all its steps")
}

/// Returns a text such as `4 steps of 60, 3 nodes, 1 client`.
pub(crate) fn describe_size(shrunk: &Shrunk) -> String {
    let scenario = &shrunk.plan.scenario;
    let client_count = if scenario.has_programs() { scenario.client_programs() } else { scenario.clients.count };
    let has_random_requests = shrunk.makes_up() && !scenario.has_programs();

    let steps = format_count(shrunk.len(), "step");
    let nodes = format_count(scenario.nodes as usize, "node");
    let clients = format_count(client_count as usize, "client");
    let requests = if has_random_requests { " with random requests" } else { "" };
    format!("{steps} of {}, {nodes}, {clients}{requests}", shrunk.before)
}

fn format_count(count: usize, noun: &str) -> String {
    if count == 1 { format!("1 {noun}") } else { format!("{count} {noun}s") }
}
