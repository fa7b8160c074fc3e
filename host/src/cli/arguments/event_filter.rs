//! The flags that select the events which `--events` prints: by node, by time, or by number.
//!
//! For example, `--node S2 --from 3s --to 4s` selects the events of S2 in one second, with the messages to and from it.

use super::values::{parse_quantity, parse_range};
use raftbox_event::units::Span;
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, NodeId};
use raftbox_explain::view::lane;
use raftbox_observe::Observed;
use raftbox_scenario::step::Name;
use std::ops::Range;

/// The events to print. Each of these flags implies `--events`.
#[derive(clap::Args, Clone, Debug, Default)]
pub(crate) struct Filter {
    /// Print only the events and messages of this node or client, such as S3 or C1; can be repeated. For a guest, also
    /// print its state
    #[arg(long, value_name = "NAME", value_parser = parse_endpoint, conflicts_with = "quiet", help_heading = "Event filters")]
    node: Vec<Endpoint>,
    /// Print only events from this time on: 2s
    #[arg(long, value_name = "TIME", value_parser = parse_quantity::<Span>, conflicts_with = "quiet", help_heading = "Event filters")]
    from: Option<Span>,
    /// Print only events up to this time: 3s
    #[arg(long, value_name = "TIME", value_parser = parse_quantity::<Span>, conflicts_with = "quiet", help_heading = "Event filters")]
    to: Option<Span>,
    /// Print only events with these numbers: 120..140, or 120
    #[arg(long, value_name = "A..B", value_parser = parse_range, conflicts_with = "quiet", help_heading = "Event filters")]
    pub(crate) event: Option<Range<u64>>,
}

pub(crate) fn parse_endpoint(text: &str) -> Result<Endpoint, String> {
    let name = text.parse::<Name>().map(|name| name.0);
    name.map_err(|_| "expected a node or a client, for example S3 or C1; --nodes sets the number of nodes".into())
}

impl Filter {
    /// Whether the user set any filter.
    pub(crate) fn is_given(&self) -> bool {
        !self.node.is_empty() || self.from.is_some() || self.to.is_some() || self.event.is_some()
    }

    /// Whether the filter selects an event.
    pub(crate) fn selects(&self, observed: &Observed<'_>) -> bool {
        self.is_in_range(observed)
            && (self.node.is_empty() || self.node.iter().any(|name| concerns(observed.event, *name)))
    }

    /// Whether the filter selects the lines that a node logs right after an event.
    pub(crate) fn selects_log_of(&self, observed: &Observed<'_>, node: NodeId) -> bool {
        self.is_in_range(observed) && (self.node.is_empty() || self.node.contains(&Endpoint::of_node(node)))
    }

    /// Whether the time and the number of an event are selected.
    pub(crate) fn is_in_range(&self, observed: &Observed<'_>) -> bool {
        self.from.is_none_or(|from| from.0 <= observed.at)
            && self.to.is_none_or(|to| observed.at <= to.0)
            && self.event.as_ref().is_none_or(|numbers| numbers.contains(&observed.index))
    }

    /// Returns the nodes that the user named.
    pub(crate) fn nodes(&self) -> Vec<NodeId> {
        let mut nodes = Vec::new();
        for endpoint in &self.node {
            if let Endpoint::Node(node) = endpoint {
                nodes.push(*node);
            }
        }
        nodes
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
        _ if let Some(&Cause::Request { to, .. }) = event.cause()
            && name == Endpoint::Node(to) =>
        {
            true
        }
        _ => lane(event) == Some(name),
    }
}
