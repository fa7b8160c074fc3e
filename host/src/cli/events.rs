//! `--events`: prints the events of a run as lines or as JSON, all of them or a selection. It prints each event when it
//! happens, so a long run needs no more memory than a short one.

use super::paint::{self, FAINT};
use super::{Environment, parse_quantity, parse_range};
use raftbox_event::units::Span;
use raftbox_event::{Cause, Effect, Endpoint, Event, EventNumber, Input, MessageName, NodeId};
use raftbox_explain::event_lines::Line;
use raftbox_explain::view::lane;
use raftbox_observe::Observed;
use raftbox_scenario::step::Name;
use serde_json::json;
use std::io::{self, Write};
use std::ops::Range;

/// The events to print. Each of these flags implies `--events`.
#[derive(clap::Args, Clone, Debug, Default)]
pub(super) struct Filter {
    /// Print only the events and messages of this node or client, such as S3 or C1, and then the node's state; can be repeated
    #[arg(long, value_name = "NAME", value_parser = name, conflicts_with = "quiet", help_heading = "Event filters")]
    node: Vec<Endpoint>,
    /// Print only events from this time on: 2s
    #[arg(long, value_name = "TIME", value_parser = parse_quantity::<Span>, conflicts_with = "quiet", help_heading = "Event filters")]
    from: Option<Span>,
    /// Print only events up to this time: 3s
    #[arg(long, value_name = "TIME", value_parser = parse_quantity::<Span>, conflicts_with = "quiet", help_heading = "Event filters")]
    to: Option<Span>,
    /// Print only events with these numbers: 120..140, or 120
    #[arg(long, value_name = "A..B", value_parser = parse_range, conflicts_with = "quiet", help_heading = "Event filters")]
    event: Option<Range<u64>>,
}

pub(super) fn name(text: &str) -> Result<Endpoint, String> {
    let name = text.parse::<Name>().map(|name| name.0);
    name.map_err(|_| "expected a node or a client, for example S3 or C1; --nodes sets the number of nodes".into())
}

impl Filter {
    /// Whether the user set any filter.
    pub(super) fn is_given(&self) -> bool {
        !self.node.is_empty() || self.from.is_some() || self.to.is_some() || self.event.is_some()
    }

    /// Whether the filter selects an event.
    pub(super) fn takes(&self, observed: &Observed<'_>) -> bool {
        self.is_in_range(observed)
            && (self.node.is_empty() || self.node.iter().any(|name| concerns(observed.event, *name)))
    }

    /// Whether the filter selects the lines that a node logs right after an event.
    pub(super) fn takes_lines(&self, observed: &Observed<'_>, node: NodeId) -> bool {
        self.is_in_range(observed) && (self.node.is_empty() || self.node.contains(&Endpoint::of_node(node)))
    }

    /// Whether the time and the number of an event are selected.
    pub(super) fn is_in_range(&self, observed: &Observed<'_>) -> bool {
        self.from.is_none_or(|from| from.0 <= observed.at)
            && self.to.is_none_or(|to| observed.at <= to.0)
            && self.event.as_ref().is_none_or(|numbers| numbers.contains(&observed.index))
    }

    /// Returns the nodes that the user named.
    pub(super) fn nodes(&self) -> Vec<NodeId> {
        let node = |name: &Endpoint| match name {
            Endpoint::Node(node) => Some(*node),
            Endpoint::Client(_) => None,
        };
        self.node.iter().filter_map(node).collect()
    }
}

/// Whether an event concerns this node or client, or one of its messages or links.
fn concerns(event: &Event<'_>, name: Endpoint) -> bool {
    match event {
        Event::Cause(Cause::Deliver { message, .. } | Cause::Lose { message, .. })
        | Event::Effect(Effect::Sent { message, .. }) => {
            let MessageName { from, to, .. } = message;
            [from, to].contains(&&name)
        }
        Event::Cause(Cause::Link { from, to, .. }) => [from, to].contains(&&name),
        _ if let Some(Input::Request { to, .. }) = event.input()
            && name == Endpoint::Node(to) =>
        {
            true
        }
        _ => lane(event) == Some(name),
    }
}

/// Writes an event as a line that starts with its number.
pub(super) fn print(
    number: EventNumber,
    line: &Line,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let style = paint::tone(line.tone);
    let room = environment.width.map(|width| width.saturating_sub(10));
    writeln!(out, "{FAINT}{number:>8}{FAINT:#}  {style}{}{style:#}", paint::cut(&line.to_string(), room))
}

/// The events of a run as the first value of a JSON object. The other values follow when the run has ended.
#[derive(Debug, Default)]
pub(super) struct List {
    events: u64,
}

impl List {
    /// Writes an event.
    pub(super) fn add(&mut self, number: EventNumber, line: &Line, out: &mut dyn Write) -> io::Result<()> {
        let Line { at, who, what, detail, .. } = line;
        let event = json!({ "event": number, "at_us": at, "who": who, "what": what, "detail": detail });
        out.write_all(if self.events == 0 { b"{\n  \"event_list\": [\n    " } else { b",\n    " })?;
        self.events += 1;
        write!(out, "{event}")
    }

    /// Writes the other values after the events, and closes the object.
    pub(super) fn end(&self, rest: &serde_json::Value, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(if self.events == 0 { b"{\n  \"event_list\": [" } else { b"\n  " })?;
        let rest = format!("{rest:#}");
        writeln!(out, "],{}", rest.strip_prefix('{').unwrap_or(&rest))
    }
}
