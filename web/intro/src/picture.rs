//! One frame of the introduction to Raft, as the JSON that the page's script draws.
//!
//! A [`Picture`] has one cluster, or a correct and a broken one side by side. The *reader* of the page is a client, and
//! writes a word. Some chapters also have another client. The script depends on the names of all fields.

use crate::cluster::{Cluster, Flight, Kind, OTHER, Receipt};
use crate::computer::Computer;
use crate::tale::{Act, Tale};
use raftbox_abi::note::Role;
use raftbox_event::{Endpoint, Micros, NodeId};
use raftbox_sim::engine::Engine;
use raftbox_sim::world::turn::Turn;
use serde::Serialize;

/// The most writes of the reader that a node shows. The first can stand for all older ones, as in "4 older".
const WRITES_MAX: usize = 3;

/// A node.
#[derive(Clone, Debug, Serialize)]
pub struct Node {
    id: NodeId,
    up: bool,
    /// `leader`, `candidate` or `follower`. It is empty while the node is down.
    role: &'static str,
    term: u64,
    votes: usize,
    /// The rest of its election timeout, in thousandths.
    left: u64,
    /// The last writes on its disk, in order.
    log: Vec<Entry>,
}

/// A write in the log of a node.
#[derive(Clone, Debug, Serialize)]
pub struct Entry {
    /// The kind of write. `here` is the reader's current write. `replaced` is a stale copy of it from another term: the
    /// write was sent again, and the newer entry will overwrite this one. `other` is an earlier write of the reader, or
    /// that of the other client.
    write: &'static str,
    /// The text to show for an `other` write. The other two kinds have none.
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
    /// The sender, or 0 for a client.
    from: NodeId,
    /// The receiver, or 0 for a client.
    to: NodeId,
    /// Its kind: `ask` or `done` for a client, `copy` or `beat` for AppendEntries with or without a write, `ok` for the
    /// reply to those, `vote` for RequestVote, and `yes` or `no` for its reply.
    what: &'static str,
    /// Whether it belongs to the other client.
    other: bool,
    /// The part of its way that it has travelled, in thousandths.
    part: u64,
    /// Whether a partition will drop it.
    cut: bool,
}

/// A cluster.
#[derive(Clone, Debug, Serialize)]
pub struct World {
    nodes: Vec<Node>,
    messages: Vec<Message>,
    /// The nodes on one side of the partition.
    side: Vec<NodeId>,
    /// The number of nodes with the reader's write.
    copies: usize,
    /// The state of the reader's request: `hand`, `asked` or `done`.
    receipt: Receipt,
    /// The word of that request.
    word: String,
    /// The word of the other client.
    other: &'static str,
    /// Whether the write was confirmed, and is now lost.
    lost: bool,
    /// Whether the write was confirmed, and is now safe.
    kept: bool,
    /// Whether leaders show their terms, because a partition can lead to two of them.
    numbered: bool,
    /// The name of the cluster, if there are two.
    name: Option<String>,
}

/// A whole frame.
#[derive(Clone, Debug, Serialize)]
pub struct Picture {
    worlds: Vec<World>,
    /// The caption: a fact, and its meaning.
    say: (String, String),
    /// The buttons.
    acts: Vec<Act>,
    /// The name of the chapter's outcome, once it is visible.
    answer: Option<&'static str>,
    /// Whether time waits for the reader.
    held: bool,
    /// Whether the reader may crash nodes, cut links and drop messages.
    free: bool,
}

/// Returns how much of a time span has passed, in thousandths.
fn progress(begins: Micros, now: Micros, ends: Micros) -> u64 {
    let elapsed = now.saturating_sub(begins);
    let length = ends.saturating_sub(begins).max(1);
    (elapsed * 1_000 / length).min(1_000)
}

/// Returns the clients' writes on a node's disk, the oldest first.
fn shown_log<E: Engine<Turn>>(cluster: &Cluster<E>, node: &Computer) -> Vec<Entry> {
    let entry = |index, write, word| Entry { write, word, term: node.term_of(index), committed: index <= node.commit };

    // Collect the reader's writes, the newest first.
    let mut log = Vec::new();
    let current_index = cluster.find_write(node).map(|(index, _)| index);
    if let Some(index) = current_index {
        log.push(entry(index, if cluster.has_word(node) { "here" } else { "replaced" }, None));
    }
    for (hash, word) in cluster.words.iter().rev().skip(1) {
        if let Some((index, _)) = node.find(*hash) {
            log.push(entry(index, "other", Some(word.clone())));
        }
    }

    // Replace the oldest writes by one item that counts them. It gets the index 0, and so has no term.
    if log.len() > WRITES_MAX {
        let older = log.split_off(WRITES_MAX - 1).len();
        log.push(entry(0, "other", Some(format!("{older} older"))));
    }
    log.reverse();

    if let Some(index) = cluster.find_other_write(node) {
        let is_last = current_index.is_none_or(|current_index| current_index < index);
        log.insert(if is_last { log.len() } else { 0 }, entry(index, "other", Some(cluster.scene.other.into())));
    }
    log
}

impl Node {
    fn of<E: Engine<Turn>>(cluster: &Cluster<E>, node: &Computer) -> Self {
        let role = match node.role {
            _ if !node.is_up => "",
            Role::Leader => "leader",
            Role::Candidate => "candidate",
            _ => "follower",
        };
        let left = match node.timeout {
            Some((begins, ends)) if node.is_up && !node.leads() => 1_000 - progress(begins, cluster.now, ends),
            _ => 0,
        };
        let log = shown_log(cluster, node);
        Self { id: node.node, up: node.is_up, role, term: node.term, votes: node.votes.len(), left, log }
    }
}

impl Message {
    /// Returns `None` for a message that is not visible.
    fn of(flight: &Flight, now: Micros) -> Option<Self> {
        if now < flight.leaves {
            return None;
        }
        let what = match flight.kind {
            Kind::Refusal => return None,
            Kind::Request => "ask",
            Kind::Done => "done",
            Kind::Append { has_write: true, .. } => "copy",
            Kind::Append { .. } => "beat",
            Kind::AppendReply => "ok",
            Kind::Vote => "vote",
            Kind::Voted(true) => "yes",
            Kind::Voted(false) => "no",
        };

        let id = |endpoint| if let Endpoint::Node(node) = endpoint { node } else { 0 };
        let involves_other = [flight.name.from, flight.name.to].contains(&Endpoint::Client(OTHER));
        Some(Self {
            name: flight.name.to_string(),
            from: id(flight.name.from),
            to: id(flight.name.to),
            what,
            other: involves_other || matches!(flight.kind, Kind::Append { is_other: true, .. }),
            part: progress(flight.leaves, now, flight.arrives),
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
        let name = |index: usize| {
            // In one chapter the reader decides a node's vote, and `tale.vote` is then `Some(true)` for "yes". Cluster
            // 0 shows the outcome of "no", and cluster 1 that of "yes". Mark the one that the reader chose.
            let suffix = if tale.vote == Some(index == 1) { ", like you" } else { "" };
            names.map(|names| format!("{}{suffix}", names[index]))
        };
        let worlds = tale.clusters.iter().enumerate().map(|(index, cluster)| World::of(cluster, name(index)));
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
