//! A picture of the cluster after an event: nodes, the ends of their logs, clients, links, and messages in flight.
//!
//! It is plain data, and JSON for the page that draws it. All times are those of the run. The film
//! decides how fast they pass on the screen.
//!
//! A [`View`] is the state after the event, and the [`Recording`] has the whole run. The nodes are Raft modules that
//! report their state, or else *programs*, ordinary servers that only print.

mod clients;
mod flights;
mod nodes;
mod programs;

pub use clients::{Client, outcome_words};
pub use flights::{Flight, Loss};
pub use nodes::{Entry, Member, Node};

use super::{Recording, View};
use raftbox_event::{Endpoint, Micros, NodeId};
use serde::Serialize;

/// A picture of the cluster after an event.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Picture {
    /// Whether the nodes are programs, without roles, terms and logs.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub programs: bool,
    /// The number of events so far.
    pub events: u64,
    /// The time of the last one.
    pub at: Micros,
    /// The first log index in the picture.
    pub first: u64,
    /// The nodes.
    pub nodes: Vec<Node>,
    /// The clients that have sent a request.
    pub clients: Vec<Client>,
    /// The sides of a clean partition; empty if there is none.
    pub sides: Vec<Vec<NodeId>>,
    /// The cut links between nodes, each with its direction.
    pub cuts: Vec<(NodeId, NodeId)>,
    /// Messages in flight, and some that have just arrived.
    pub flights: Vec<Flight>,
}

impl Picture {
    /// The picture of a state. It includes messages that arrived after `since`.
    #[must_use]
    pub fn new(recording: &Recording, view: &View, since: Micros) -> Self {
        // All logs show the same few indexes. The last one stays free for the next entry.
        let last_index = view.nodes().filter(|(id, _)| view.is_up(*id)).map(|(_, node)| node.noted.log.last()).max();
        let next_index = last_index.unwrap_or(0) + 1;
        let first = (next_index + 1).saturating_sub(nodes::INDEXES_SHOWN).max(1);

        let cuts = view.cuts.iter().filter_map(|link| match link {
            (Endpoint::Node(from), Endpoint::Node(to)) => Some((from, to)),
            _ => None,
        });
        let mut picture = Self {
            programs: false,
            events: view.event_count(),
            at: view.at(),
            first,
            nodes: view.shown().map(|(id, _)| nodes::draw(recording, view, id, first)).collect(),
            clients: clients::draw(&recording.tables().operations, view),
            sides: sides(view).unwrap_or_default(),
            cuts: cuts.collect(),
            flights: flights::draw(recording, view, since),
        };

        if let Some(programs) = &recording.tables().programs {
            picture.programs = true;
            for node in &mut picture.nodes {
                programs::redraw_server(node, programs, recording, view);
            }
            picture.clients = programs::clients(programs, recording, view);
        }
        picture
    }
}

/// Returns the sides of the network, if the cut links split all nodes into groups that cannot reach each other.
#[must_use]
pub fn sides(view: &View) -> Option<Vec<Vec<NodeId>>> {
    let shown = Vec::from_iter(view.shown().map(|(id, _)| id));
    let mut sides: Vec<Vec<NodeId>> = Vec::new();
    for group in view.cuts.groups()? {
        sides.push(shown.iter().copied().filter(|id| group.contains(&Endpoint::Node(*id))).collect());
    }
    sides.retain(|side| !side.is_empty());
    // A node on no side still reaches all others.
    if sides.len() > 1 && sides.concat().len() == shown.len() { Some(sides) } else { None }
}
