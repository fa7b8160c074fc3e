//! Prints the state of each *guest*, a Raft node written for raftbox, at the end of a run.

use crate::cli::output::paint::{BAD, BOLD, term};
use crate::cli::results::report::Report;
use crate::environment::Environment;
use raftbox_observe::nodes::{Node, State as Power};
use std::io::{self, Write};

const HEADINGS: [&str; 11] =
    ["node", "role", "term", "vote", "leader", "log", "durable", "commit", "applied", "boots", "crashes"];

pub(super) fn print(report: &Report<'_>, environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
    let nodes = report.summary.story.nodes();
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
