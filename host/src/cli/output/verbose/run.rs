//! Prints the end of one run with `--verbose`: the table of nodes, the verdicts and the statistics.
//!
//! `run` and `replay` print the verdicts, then the *accounts* that explain the failures, and then the statistics.
//!
//! A *ruling* is the result of one property. A *guest* is a Raft node written for raftbox. Most properties need its
//! *notes*, in which it reports its state. A *program* is an ordinary server.

use crate::Error;
use crate::cli::arguments::output_options::OutputOptions;
use crate::cli::output::hints::missing_note_hint;
use crate::cli::output::paint::{
    BAD, BOLD, DOUBT, FAINT, GOOD, format_thousands, per_second, print_marked, term, wrap,
};
use crate::cli::output::{remarks, scope, state};
use crate::cli::results::account::SeedAccount;
use crate::cli::results::report::Report;
use crate::environment::Environment;
use raftbox_check::{Breach, Ruling, Status, TRAP, is_seen_by_clients};
use raftbox_event::EventNumber;
use raftbox_explain::event_lines::printable;
use raftbox_explain::timeline::{Tally, seconds};
use raftbox_observe::nodes::{Node, State as Power};
use std::io::{self, Write};

const HEADINGS: [&str; 11] =
    ["node", "role", "term", "vote", "leader", "log", "durable", "commit", "applied", "boots", "crashes"];

/// Prints the part of the verbose text before the accounts.
pub(crate) fn print_verdicts(
    report: &Report<'_>,
    output: &OutputOptions,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    // raftbox does not know the terms and logs of programs, so they get no table.
    if !output.quiet && !report.header.plan.scenario.has_programs() {
        print_node_table(report, environment, out)?;
    }

    print_properties(report, environment.width, out)?;
    scope::print_acceptance(&report.failures(), environment, out)?;
    remarks::print_expectations(report, environment, out)?;
    scope::print_limits(&report.scope, &|gap| report.is_relevant(gap), environment, out)?;
    remarks::print_errors(report, environment, out)?;
    for state in &report.states {
        state::print(state, environment, out)?;
    }
    Ok(())
}

fn print_node_table(report: &Report<'_>, environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
    let nodes = report.summary.timeline.nodes();
    let rows = Vec::from_iter(nodes.iter().map(|(number, node)| table_row(number, node)));

    let mut widths = HEADINGS.map(str::len);
    for row in &rows {
        for (width, cell) in widths.iter_mut().zip(row) {
            *width = cell.len().max(*width);
        }
    }

    // A narrow terminal gets one space between the columns instead of two.
    let full_width = widths.iter().sum::<usize>() + 2 * (widths.len() - 1);
    let separator = if environment.width.is_some_and(|width| width < full_width) { " " } else { "  " };
    let format_row = |cells: &[String]| {
        let padded = cells.iter().zip(widths).map(|(cell, width)| format!("{cell:<width$}"));
        Vec::from_iter(padded).join(separator).trim_end().to_owned()
    };

    writeln!(out, "\n{BOLD}{}{BOLD:#}", format_row(&HEADINGS.map(String::from)))?;
    for ((_, node), row) in nodes.iter().zip(&rows) {
        let style = if node.state.is_up() { term(node.term) } else { BAD };
        writeln!(out, "{style}{}{style:#}", format_row(row))?;
    }
    Ok(())
}

/// Returns the row of a node in the table.
fn table_row(number: u32, node: &Node) -> [String; HEADINGS.len()] {
    // Nodes count from 1, so 0 stands for no vote or no leader.
    let name = |node: u32| if node == 0 { "-".to_owned() } else { format!("S{node}") };
    let role = node.role.map_or("-", raftbox_abi::note::Role::word);
    let log = match (node.log.first(), node.log.last()) {
        (first, last) if last < first => "empty".into(),
        (first, last) => format!("{first}..{last}"),
    };
    [
        name(number),
        match node.state {
            Power::Up => role.into(),
            Power::Paused => format!("{role}, paused"),
            Power::Down | Power::Halted | Power::Trapped => node.state.word().into(),
        },
        node.term.to_string(),
        name(node.vote()),
        name(node.leader),
        log,
        node.durable.to_string(),
        node.commit.to_string(),
        node.applied.to_string(),
        node.boots.to_string(),
        node.crashes.to_string(),
    ]
}

/// Prints the verdict on each property. Only problems get lines of their own, and the others share a list.
fn print_properties(report: &Report<'_>, width: Option<usize>, out: &mut dyn Write) -> io::Result<()> {
    let missing_notes = if report.header.plan.scenario.has_programs() { &[] } else { report.summary.notes.lacking() };

    let mut held = Vec::new();
    let mut unexamined = Vec::new();
    let mut waiting_for_notes = 0;
    let mut problems = Vec::new();
    for ruling in &report.rulings {
        let lacks_note = missing_notes.iter().any(|need| need.properties.contains(&ruling.property));
        match ruling.status {
            Status::Held if ruling.is_judged() => held.push(ruling.property),
            Status::Held => unexamined.push(ruling.property),
            Status::Unobserved(_) if lacks_note => waiting_for_notes += 1,
            _ => problems.push(ruling),
        }
    }

    // The violations come first, in the order of their events. One bug breaks many rules, so most of the later
    // ones are only named.
    problems.sort_by_key(|ruling| ruling.breach().map_or(EventNumber::MAX, |breach| breach.event));
    let first_property = problems.first().map(|ruling| ruling.property);
    let mut violated_later = Vec::new();
    writeln!(out)?;
    for ruling in problems {
        if !ruling.is_violated() || first_property == Some(ruling.property) || matters_on_its_own(report, ruling) {
            print_ruling(ruling, width, out)?;
        } else {
            violated_later.push(ruling.property);
        }
    }

    if !violated_later.is_empty() {
        print_marked('✗', BAD, &format!("violated later: {}", violated_later.join(", ")), width, out)?;
    }
    if !held.is_empty() {
        let noun = if held.len() == 1 { "property" } else { "properties" };
        print_marked('✓', GOOD, &format!("{} {noun} held: {}", held.len(), held.join(", ")), width, out)?;
    }
    if !unexamined.is_empty() {
        let sentence = format!("nothing to examine: {}", unexamined.join(", "));
        writeln!(out, "{FAINT}· {}{FAINT:#}", wrap(&sentence, 2, width))?;
    }
    if waiting_for_notes > 0
        && let Some(hint) = missing_note_hint(missing_notes, Some(waiting_for_notes))
    {
        print_marked('·', DOUBT, &hint, width, out)?;
    }
    Ok(())
}

/// Whether a violation is printed in full even after another one.
fn matters_on_its_own(report: &Report<'_>, ruling: &Ruling) -> bool {
    let scenario = &report.header.plan.scenario;
    let is_expected = scenario.expected_violations().iter().any(|expected| expected == ruling.property);
    let is_from_program_output = scenario.has_programs() && !ruling.breach().is_some_and(Breach::is_from_facts);
    is_expected || is_from_program_output || is_seen_by_clients(ruling.property) || ruling.property == TRAP
}

/// Prints the result of one property with its reason.
fn print_ruling(ruling: &Ruling, width: Option<usize>, out: &mut dyn Write) -> io::Result<()> {
    const NAME_WIDTH: usize = 25;
    /// The columns of the mark and the name, with their spaces.
    const INDENT: usize = NAME_WIDTH + 4;

    let inconclusive = || format!("inconclusive: {}", ruling.inconclusive().unwrap_or_default());
    let (mark, style, sentence) = match &ruling.status {
        Status::Held => ('✓', GOOD, String::new()),
        Status::Violated(breach) => {
            ('✗', BAD, format!("violated at {} by event {}: {breach}", seconds(breach.at), breach.event))
        }
        Status::Unobserved(_) => ('·', FAINT, inconclusive()),
        Status::Unknown(_) => ('?', DOUBT, inconclusive()),
    };
    let sentence = wrap(&printable(&sentence), INDENT, width);
    writeln!(out, "{style}{mark} {:<NAME_WIDTH$}{style:#}  {sentence}", ruling.property)
}

/// Prints the part of the verbose text between the accounts and the digest. Only guests have statistics.
pub(crate) fn print_statistics(
    report: &Report<'_>,
    accounts: &[SeedAccount],
    out: &mut dyn Write,
) -> Result<(), Error> {
    if report.header.plan.scenario.has_programs() {
        if !accounts.is_empty() {
            writeln!(out)?;
        }
        return Ok(());
    }

    let Tally { acknowledged, failed, unknown } = report.summary.timeline.tally();
    let acknowledged = format_thousands(acknowledged);
    let mut operations = format!("{acknowledged} acknowledged, {failed} failed, {unknown} unknown");
    if unknown > 0 {
        operations += " (no reply in time; they may have taken effect or not)";
    }

    let simulated_us = report.record.trace.at();
    let turns = format_thousands(report.turns);
    let events = format_thousands(report.record.trace.events());
    let size = format!("{turns} turns, {events} events, {} simulated", seconds(simulated_us));
    let speed = format!(
        "{} wall time, {} turns/s, {} simulated seconds per second",
        seconds(report.wall_us),
        format_thousands(per_second(report.turns, report.wall_us)),
        format_thousands(per_second(simulated_us, report.wall_us) / 1_000_000)
    );

    writeln!(out)?;
    for (label, text) in [("operations", operations), ("run", size), ("speed", speed)] {
        writeln!(out, "{FAINT}{label:<12}{FAINT:#}{text}")?;
    }
    Ok(())
}
