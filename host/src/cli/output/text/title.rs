//! Prints what is tested. `--verbose` adds the details from the colon on:
//!
//! ```text
//! testing the guest my-raft with chaos, seed 7: 5 nodes, profile chaos, for 10s
//! ```
//!
//! A *ledger* is a file with the result of each seed, from which a later search continues.

use crate::cli::output::frame;
use crate::cli::output::paint::{FAINT, print_row, wrap};
use crate::cli::output::screen::Verbosity;
use crate::cli::output::search_printer::SearchPrinter;
use crate::environment::Environment;
use raftbox_event::printable;
use raftbox_scenario::plan::Plan;
use raftbox_sim::scheduler::swarm;
use raftbox_tools::hunt::ledger::Before;
use raftbox_tools::search::About;
use std::io::{self, Write};

/// Prints the title of one seed. `subject` describes the code that runs, and `name` is the user's for the scenario.
pub(crate) fn print_run(
    plan: &Plan,
    subject: &str,
    name: &str,
    verbosity: Verbosity,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let Plan { scenario, seed, interventions } = plan;
    let mut title = format!("{subject} with {name}, seed {seed}");
    if verbosity == Verbosity::Short {
        return frame::print_title(&title, environment, out);
    }

    title += &format!(": {}, profile {}, for {}", count_nodes(scenario.nodes), scenario.profile, scenario.duration);
    if !interventions.is_empty() {
        title += &format!(", {} interventions", interventions.len());
    }
    frame::print_title(&title, environment, out)?;
    print_scenario(plan, environment.width, out)
}

/// Prints the description of a scenario, its builds, and the faults that the seed has drawn.
fn print_scenario(Plan { scenario, seed, .. }: &Plan, width: Option<usize>, out: &mut dyn Write) -> io::Result<()> {
    if !scenario.about.is_empty() {
        writeln!(out, "{}", wrap(&printable(&scenario.about), 0, width))?;
    }
    let builds = scenario.builds().clauses();
    if !builds.is_empty() {
        writeln!(out, "{}", wrap(&printable(&builds.join("; ")), 0, width))?;
    }
    let fault_mix = swarm::describe_mix(scenario, *seed);
    if !fault_mix.is_empty() {
        writeln!(out, "{FAINT}{}{FAINT:#}", wrap(&format!("mix: {fault_mix}"), "mix: ".len(), width))?;
    }
    writeln!(out)
}

/// Prints the title of a search, and the warnings about its settings.
pub(crate) fn print_search(
    printer: &SearchPrinter<'_>,
    earlier_results: &Before,
    out: &mut dyn Write,
) -> io::Result<()> {
    frame::print_title(&describe_search(printer), printer.environment, out)?;
    if printer.is_verbose_hunt() {
        print_earlier_results(earlier_results, printer.environment.width, out)?;
        writeln!(out)?;
    }
    write!(out, "{}", printer.warnings)?;
    out.flush()
}

fn describe_search(printer: &SearchPrinter<'_>) -> String {
    let About { name, flags, seeds, shard: (shard, shard_count), .. } = printer.about;
    let mut seeds = frame::describe_seeds(seeds);
    if *shard_count > 1 {
        seeds += &format!(", shard {shard} of {shard_count}");
    }
    let mut title = match &printer.subject {
        Some(subject) => format!("{subject} with {name}, {seeds}"),
        None => format!("{name}{flags}, {seeds}"),
    };

    if printer.is_verbose_hunt() {
        let (_, node_count) = printer.about.scenario;
        title += &format!(": {}", count_nodes(node_count));
        match printer.threads {
            None => {}
            Some(1) => title += ", on 1 thread",
            Some(threads) => title += &format!(", on {threads} threads"),
        }
    }
    title
}

fn print_earlier_results(earlier_results: &Before, width: Option<usize>, out: &mut dyn Write) -> io::Result<()> {
    if *earlier_results == Before::default() {
        return Ok(());
    }
    let passed = earlier_results.held.len();
    let failed = earlier_results.broke.len();
    print_row(
        "ledger",
        &format!("{passed} seeds passed before and are skipped; {failed} failed and run first"),
        width,
        out,
    )
}

fn count_nodes(count: u32) -> String {
    if count == 1 { "1 node".into() } else { format!("{count} nodes") }
}
