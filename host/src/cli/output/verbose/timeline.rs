//! Prints the *timeline* of a run with `--verbose`: a title, and a line for each notable change, such as an election.
//!
//! `work/watch.rs` calls these functions while the run goes on.

use crate::cli::output::paint::{self, BOLD, FAINT};
use crate::cli::output::screen::ROW_INDENT;
use crate::environment::Environment;
use raftbox_explain::event_lines::printable;
use raftbox_explain::timeline::{Entry, seconds};
use raftbox_scenario::plan::Plan;
use raftbox_sim::scheduler::swarm;
use std::io::{self, Write};

/// Prints the scenario, its seed, and the faults that the seed has drawn. `subject` describes the code that runs.
pub(crate) fn print_title(
    plan: &Plan,
    subject: &str,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let Plan { scenario, seed, interventions } = plan;
    let width = environment.width;

    let nodes = if scenario.nodes == 1 { "1 node".into() } else { format!("{} nodes", scenario.nodes) };
    let profile = printable(&scenario.profile);
    let mut details = format!("{nodes}, seed {seed}, profile {profile}, for {}", scenario.duration);
    if !interventions.is_empty() {
        details += &format!(", {} interventions", interventions.len());
    }
    if !scenario.has_programs() {
        details += &format!("; testing {}", printable(subject));
    }
    writeln!(out, "{BOLD}{}{BOLD:#}: {details}", printable(&scenario.name))?;

    if !scenario.about.is_empty() {
        writeln!(out, "{}", paint::wrap(&printable(&scenario.about), 0, width))?;
    }
    let builds = scenario.builds().clauses();
    if !builds.is_empty() {
        writeln!(out, "{}", paint::wrap(&printable(&builds.join("; ")), 0, width))?;
    }
    let fault_mix = swarm::describe_mix(scenario, *seed);
    if !fault_mix.is_empty() {
        writeln!(out, "{FAINT}{}{FAINT:#}", paint::wrap(&format!("mix: {fault_mix}"), "mix: ".len(), width))?;
    }
    writeln!(out)
}

pub(crate) fn print_entry(entry: &Entry, environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
    let Entry { at, mark, tone, text, .. } = entry;
    let style = paint::tone(*tone);
    let text = paint::wrap(&printable(text), ROW_INDENT, environment.width);
    writeln!(out, "{FAINT}{:>10}{FAINT:#}  {style}{mark} {text}{style:#}", seconds(*at))
}

/// Says how many of the nodes' log lines the timeline has left out.
pub(crate) fn print_hidden_line_count(hidden_lines: u64, out: &mut dyn Write) -> io::Result<()> {
    let count = paint::format_thousands(hidden_lines);
    let noun = if hidden_lines == 1 { "log line" } else { "log lines" };
    writeln!(out, "{FAINT}{:>12}{count} more {noun}: --events prints them{FAINT:#}", "")
}
