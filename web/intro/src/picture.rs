//! All that the page shows, as JSON. Times are seconds of the film.

use crate::cluster::{Cluster, Flight, Kind, OTHER, Receipt};
use crate::computer::Computer;
use crate::tale::{Act, Tale};
use raftbox_abi::note::Role;
use raftbox_event::{Endpoint, Micros, NodeId};
use raftbox_sim::engine::Engine;
use raftbox_sim::world::turn::Turn;
use serde::Serialize;

/// The most blocks in a node. The first one can stand for all older writes, and then has no term.
const WRITES: usize = 3;

/// A node.
#[derive(Clone, Debug, Serialize)]
pub struct Node {
    id: NodeId,
    up: bool,
    role: &'static str,
    term: u64,
    votes: usize,
    /// How much of its timeout is left, in thousandths.
    left: u64,
    /// The last writes on its disk, in order.
    log: Vec<Entry>,
}

/// A write in the log of a node.
#[derive(Clone, Debug, Serialize)]
pub struct Entry {
    /// The reader's write is `here`, or `replaced` by the leader's log. Each `other` one has its word.
    write: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    word: Option<String>,
    term: u64,
    /// Whether this node has committed it.
    committed: bool,
}

/// A message.
#[derive(Clone, Debug, Serialize)]
pub struct Message {
    name: String,
    /// The sender and the receiver; 0 is the reader.
    from: NodeId,
    to: NodeId,
    what: &'static str,
    /// Whether it belongs to the other client.
    other: bool,
    /// How far it is, in thousandths.
    part: u64,
    cut: bool,
}

/// A cluster.
#[derive(Clone, Debug, Serialize)]
pub struct World {
    nodes: Vec<Node>,
    messages: Vec<Message>,
    side: Vec<NodeId>,
    copies: usize,
    /// The state of the reader's request: `hand`, `asked` or `done`.
    receipt: Receipt,
    /// The word of that request.
    word: String,
    /// The word of the other client.
    other: &'static str,
    lost: bool,
    kept: bool,
    /// Whether the crowns show their terms, because the network was cut.
    numbered: bool,
    /// The name of the cluster, if there are two.
    name: Option<String>,
}

/// All that the page shows.
#[derive(Clone, Debug, Serialize)]
pub struct Picture {
    worlds: Vec<World>,
    say: (String, String),
    acts: Vec<Act>,
    /// The answer that the picture has shown.
    answer: Option<&'static str>,
    held: bool,
    /// Whether nodes, links and messages can be touched.
    free: bool,
}

/// A part of a time span in thousandths.
fn part(begins: Micros, now: Micros, ends: Micros) -> u64 {
    let done = now.saturating_sub(begins) * 1_000;
    (done / ends.saturating_sub(begins).max(1)).min(1_000)
}

impl Node {
    fn of<E: Engine<Turn>>(cluster: &Cluster<E>, node: &Computer) -> Self {
        let ring = if node.is_up && !node.leads() { node.ring } else { None };
        let entry =
            |index, write, word| Entry { write, word, term: node.term_of(index), committed: index <= node.commit };
        let own = cluster.word_of(node).map(|(index, _)| index);
        let earlier = cluster
            .words
            .iter()
            .rev()
            .skip(1)
            .filter_map(|(hash, word)| Some(entry(node.find(*hash)?.0, "other", Some(word.clone()))));
        let mut log = Vec::from_iter(
            own.map(|index| entry(index, if cluster.has_word(node) { "here" } else { "replaced" }, None)),
        );
        let mut earlier = Vec::from_iter(earlier);
        if log.len() + earlier.len() > WRITES {
            let older = earlier.split_off(WRITES - 1 - log.len()).len();
            earlier.push(entry(0, "other", Some(format!("{older} older"))));
        }
        for write in earlier {
            log.insert(0, write);
        }
        if let Some(index) = cluster.other_of(node) {
            log.insert(
                if own < Some(index) { log.len() } else { 0 },
                entry(index, "other", Some(cluster.scene.other.into())),
            );
        }
        let role = match node.role {
            _ if !node.is_up => "",
            Role::Leader => "leader",
            Role::Candidate => "candidate",
            _ => "follower",
        };
        let left = ring.map_or(0, |(begins, ends)| 1_000 - part(begins, cluster.now, ends));
        Self { id: node.node, up: node.is_up, role, term: node.term, votes: node.votes.len(), left, log }
    }
}

impl Message {
    fn of(flight: &Flight, now: Micros) -> Option<Self> {
        let what = match flight.kind {
            Kind::Refusal => return None,
            Kind::Ask => "ask",
            Kind::Done => "done",
            Kind::Append { is_bright: true, .. } => "copy",
            Kind::Append { .. } => "beat",
            Kind::Answer => "ok",
            Kind::Vote => "vote",
            Kind::Voted(true) => "yes",
            Kind::Voted(false) => "no",
        };
        let id = |end| if let Endpoint::Node(node) = end { node } else { 0 };
        let (from, to) = (id(flight.name.from), id(flight.name.to));
        let is_shown = now >= flight.leaves;
        is_shown.then(|| Self {
            name: flight.name.to_string(),
            from,
            to,
            what,
            other: matches!(flight.kind, Kind::Append { is_other: true, .. })
                || [flight.name.from, flight.name.to].contains(&Endpoint::Client(OTHER)),
            part: part(flight.leaves, now, flight.arrives),
            cut: flight.is_cut,
        })
    }
}

impl World {
    fn of<E: Engine<Turn>>(cluster: &Cluster<E>, name: Option<String>) -> Self {
        let lost = cluster.is_lost();
        Self {
            nodes: cluster.nodes.iter().map(|node| Node::of(cluster, node)).collect(),
            messages: cluster.flights.iter().filter_map(|flight| Message::of(flight, cluster.now)).collect(),
            side: cluster.side.clone(),
            copies: cluster.copies(),
            receipt: cluster.receipt,
            word: cluster.words.last().map(|(_, word)| word.clone()).unwrap_or_default(),
            other: cluster.scene.other,
            lost,
            numbered: cluster.cuts > 0,
            kept: !lost && cluster.receipt == Receipt::Done && cluster.is_safe && cluster.leader().is_some(),
            name,
        }
    }
}

impl Picture {
    /// The picture of a chapter.
    #[must_use]
    pub fn of<E: Engine<Turn>>(tale: &Tale<E>) -> Self {
        let names = if tale.clusters.len() == 2 { tale.chapter.names() } else { None };
        let name = |place: usize| {
            let is_own = tale.vote == Some(place == 1);
            names.map(|names| format!("{}{}", names[place], if is_own { ", like you" } else { "" }))
        };
        let worlds = tale.clusters.iter().enumerate().map(|(place, cluster)| World::of(cluster, name(place)));
        Self {
            worlds: worlds.collect(),
            say: tale.sentence(),
            acts: tale.acts(),
            answer: tale.answer(),
            held: tale.is_held,
            free: tale.chapter.is_free() && tale.clusters.len() == 1,
        }
    }
}
