//! A picture of the cluster after an event: nodes, the ends of their logs, clients, links, and messages in flight.
//!
//! It is plain data, and JSON for the page that draws it. All times are those of the run. The [film](super::film)
//! decides how fast they pass on the screen.

mod flights;
mod programs;

use super::client::{Operations, Outcome};
use super::message::Shape;
use super::node::{Changed, Members, Vote};
use super::{Recording, View};
use crate::phrases::clock;
use raftbox_abi::note::Role;
use raftbox_event::sorted::Set;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{ClientId, Endpoint, MessageName, Micros, NodeId};
use raftbox_observe::nodes::{self, State};
use serde::{Serialize, Serializer};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The number of log places in a picture: the last ones, the same for all nodes.
const PLACES: u64 = 5;
/// The maximum number of clients.
const CLIENTS_MAX: usize = 8;
/// A disk is slow if a sync takes longer than this.
const SLOW: Micros = 20_000;
/// The drift of a clock that a picture mentions, in parts per million. Scenarios with faults give every clock a small
/// one.
const WRONG: u32 = 50_000;
/// The note of the server that the account of a failure blames. `picture.js` knows it too, and the stage marks that server.
const SUSPECT: &str = "suspect";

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
    /// The first log place in the picture.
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

/// The membership of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Member {
    /// It votes.
    Voter,
    /// It gets the log, but has no vote.
    Learner,
    /// It is not a member.
    Spare,
}

/// A node.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Node {
    /// Its number.
    pub id: NodeId,
    /// Whether it runs.
    #[serde(serialize_with = "state")]
    pub state: State,
    /// The words for that: its term, or why it does nothing.
    pub status: String,
    /// Its role, if it is known.
    #[serde(serialize_with = "role")]
    pub role: Option<Role>,
    /// Its membership.
    pub member: Member,
    /// Its term.
    pub term: u64,
    /// The votes or pre-votes of a candidate, and the number that it needs.
    pub votes: (usize, usize),
    /// The start and the end of its timer.
    pub timer: Option<(Micros, Micros)>,
    /// The end of its log.
    pub log: Vec<Entry>,
    /// The last changes of role, log and commit index.
    #[serde(serialize_with = "changed")]
    pub changed: Changed,
    /// A short note about a problem or a lease.
    pub note: String,
    /// More lines about a program.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub more: Vec<String>,
    /// The node that it voted for.
    #[serde(skip)]
    pub vote: String,
    /// The last index of its log.
    pub last: u64,
    /// The last index on its disk.
    pub durable: u64,
    /// Its commit index.
    pub commit: u64,
    /// The last index that it has applied.
    #[serde(skip)]
    pub applied: u64,
    /// The drift of its clock, in parts per million.
    #[serde(skip)]
    pub ppm: i32,
}

/// An entry of a log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Entry {
    /// Its index.
    pub index: u64,
    /// Its term.
    pub term: u64,
    /// Its short label.
    pub text: String,
    /// The number of voters that the leader knows to have it, up to a majority; 0 after its commit.
    pub copies: usize,
}

/// A client, drawn next to the node that gets its requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Client {
    /// Its number.
    pub id: ClientId,
    /// The node that gets its requests.
    pub node: NodeId,
    /// The node before that, and the time of the change.
    pub moved: (NodeId, Micros),
    /// Whether it waits for an answer.
    pub waits: bool,
    /// The operation that it waits for, or the outcome of the last one.
    pub words: String,
}

/// The reason why a message is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Loss {
    /// The link is cut.
    Cut,
    /// The receiver is down.
    Down,
    /// The network loses it.
    Lost,
}

/// A message in flight, or one that has just arrived.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Flight {
    /// Its name.
    #[serde(serialize_with = "display")]
    pub name: MessageName,
    /// The sender.
    #[serde(serialize_with = "display")]
    pub from: Endpoint,
    /// The receiver.
    #[serde(serialize_with = "display")]
    pub to: Endpoint,
    /// Its kind.
    #[serde(serialize_with = "shape")]
    pub shape: Shape,
    /// The short label of its content; empty if it has nothing new.
    pub text: String,
    /// Whether it grants or rejects something.
    pub grants: Option<bool>,
    /// Its term; 0 if it has none.
    pub term: u64,
    /// Whether it is in flight.
    pub flies: bool,
    /// The time of its start.
    pub sent: Micros,
    /// The time of its arrival or loss, if that is known.
    pub ends: Option<Micros>,
    /// The reason why it is lost, if it is.
    pub lost: Option<Loss>,
    /// Whether a copy has already arrived.
    pub again: bool,
    /// Whether another copy will arrive later.
    #[serde(skip)]
    pub more: bool,
    /// Whether a later message on its link has arrived.
    pub overtaken: bool,
    /// Its content.
    #[serde(skip)]
    pub words: Arc<str>,
}

fn display<T: std::fmt::Display, S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(value)
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn state<S: Serializer>(state: &State, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(state.word())
}

#[allow(clippy::trivially_copy_pass_by_ref, clippy::ref_option, reason = "serde passes a reference")]
fn role<S: Serializer>(role: &Option<Role>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(role.map_or("", Role::word))
}

fn changed<S: Serializer>(changed: &Changed, serializer: S) -> Result<S::Ok, S::Error> {
    (changed.role, changed.log, changed.commit).serialize(serializer)
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn shape<S: Serializer>(shape: &Shape, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(match shape {
        Shape::PreVote => "prevote",
        Shape::Vote => "vote",
        Shape::PreVoteReply | Shape::VoteReply => "answer",
        Shape::Heartbeat => "beat",
        Shape::Append(_) => "append",
        Shape::AppendReply => "ack",
        Shape::Snapshot => "snapshot",
        Shape::TimeoutNow => "lead",
        Shape::Request => "ask",
        Shape::Reply => "reply",
        Shape::Other => "other",
        Shape::Data | Shape::Connection | Shape::Quiet => "data",
    })
}

impl Node {
    /// Whether it is up and the leader.
    #[must_use]
    pub fn leads(&self) -> bool {
        self.role == Some(Role::Leader) && self.state.is_up()
    }

    /// Its role as a word, or its state if it has none.
    #[must_use]
    pub fn word(&self) -> &'static str {
        match (self.state, self.role) {
            (State::Up, Some(role)) => role.word(),
            (state, _) => state.word(),
        }
    }
}

impl Flight {
    /// Its name, its content and its fate.
    #[must_use]
    pub fn told(&self) -> String {
        let (name, words) = (self.name, &self.words);
        let besides = [
            (self.lost.is_some(), "; it will be lost"),
            (self.again, "; a copy has already arrived"),
            (self.more, "; another copy will arrive"),
        ];
        let besides: String = besides.iter().filter(|(is, _)| *is).map(|(_, words)| *words).collect();
        format!("{name}: {words}{besides}")
    }
}

impl Picture {
    /// The picture of a state. It includes messages that arrived after `since`.
    #[must_use]
    pub fn new(recording: &Recording, view: &View, since: Micros) -> Self {
        let longest = view.nodes().filter(|(id, _)| view.is_up(*id)).map(|(_, node)| node.noted.log.last()).max();
        let first = (longest.unwrap_or(0) + 2).saturating_sub(PLACES).max(1);
        let members = view.newest_members();
        let cuts = view.cuts.iter().filter_map(|link| match link {
            (Endpoint::Node(from), Endpoint::Node(to)) => Some((from, to)),
            _ => None,
        });
        let mut picture = Self {
            programs: false,
            events: view.after.map_or(0, |moment| moment.event + 1),
            at: view.at(),
            first,
            nodes: view.shown().map(|(id, _)| node(recording, view, id, first, members)).collect(),
            clients: clients(&recording.tables().operations, view),
            sides: sides(view).unwrap_or_default(),
            cuts: cuts.collect(),
            flights: flights::flights(recording, view, since),
        };
        if let Some(programs) = &recording.tables().programs {
            programs::draw(&mut picture, programs, recording, view);
        }
        picture
    }
}

/// The sides of a clean partition of all nodes.
pub(crate) fn sides(view: &View) -> Option<Vec<Vec<NodeId>>> {
    let all: Set<NodeId> = view.shown().map(|(id, _)| id).collect();
    let nodes = |side: &BTreeSet<Endpoint>| {
        let node = |end: &Endpoint| {
            if let Endpoint::Node(node) = end { Some(*node).filter(|node| all.contains(node)) } else { None }
        };
        side.iter().filter_map(node).collect::<Vec<_>>()
    };
    let sides: Vec<Vec<NodeId>> = view.cuts.groups()?.iter().map(nodes).filter(|side| !side.is_empty()).collect();
    let covered: Set<NodeId> = sides.iter().flatten().copied().collect();
    (sides.len() > 1 && covered == all).then_some(sides)
}

fn node(recording: &Recording, view: &View, id: NodeId, first: u64, members: Option<&Members>) -> Node {
    let (node, tables) = (view.node(id).expect("it is one of the view's"), recording.tables());
    let noted = &node.noted;
    let member = match members {
        Some(members) if !members.voters.contains(&id) && !members.outgoing.contains(&id) => {
            if members.learners.contains(&id) { Member::Learner } else { Member::Spare }
        }
        _ => Member::Voter,
    };
    let event = view.after.map_or(0, |moment| moment.event);
    let need = view.voters(id).0.len() / 2 + 1;
    let is_suspect = tables.suspect.is_some_and(|(suspect, since)| suspect == id && since <= event);
    let votes = tables.messages.votes(id, node, event).min(need);
    Node {
        id,
        state: noted.state,
        status: status(noted),
        role: noted.role,
        member,
        term: noted.term,
        votes: (votes, need),
        timer: node.alarm.and_then(|alarm| Some((alarm.set, alarm.rings?))),
        log: log(recording, view, id, first, need),
        changed: node.changed,
        note: if is_suspect { SUSPECT.into() } else { remarkable(node, view.at()) },
        more: Vec::new(),
        vote: match node.vote() {
            Vote::None => String::new(),
            Vote::Durable(voted) => format!("S{voted}"),
            Vote::Pending => "itself, not on disk".to_owned(),
        },
        last: noted.log.last(),
        durable: noted.durable,
        commit: noted.commit,
        applied: noted.applied,
        ppm: node.clock.ppm(),
    }
}

/// The term of a node that runs, or why it does nothing.
fn status(noted: &nodes::Node) -> String {
    match noted.state {
        State::Up => format!("term {}", noted.term),
        State::Paused => "paused".into(),
        State::Down if noted.boots == 0 => "starting".into(),
        State::Down => "crashed".into(),
        State::Halted => "stopped".into(),
        State::Trapped => "failed".into(),
    }
}

/// The end of a node's log, from an index on.
fn log(recording: &Recording, view: &View, id: NodeId, first: u64, need: usize) -> Vec<Entry> {
    let tables = recording.tables();
    let cells = view.cells(id, &tables.entries, first..=first + PLACES - 1);
    // Only a leader knows how many voters have an entry.
    let leads = view.node(id).is_some_and(|node| node.noted.role == Some(Role::Leader));
    let open = leads && cells.iter().any(|cell| !cell.committed);
    let known = if open { tables.replications.at(view) } else { Vec::new() };
    let entry = |cell: &super::entry::Cell| {
        let have = known.iter().filter(|known| known.leader == id && known.matched >= cell.index).count();
        Entry {
            index: cell.index,
            term: cell.term,
            text: tables.entries.label(cell.index, cell.term),
            copies: if cell.committed { 0 } else { (1 + have).min(need) },
        }
    };
    cells.iter().map(entry).collect()
}

/// A short note about a problem of a node, or about its lease.
fn remarkable(node: &super::node::Node, at: Micros) -> String {
    if node.unsynced.lies {
        "its disk lies".into()
    } else if node.syncs.front().is_some_and(|sync| at.saturating_sub(sync.asked) > SLOW) {
        "disk is slow".into()
    } else if node.clock.ppm().unsigned_abs() >= WRONG {
        format!("clock {}", clock(0, node.clock.ppm()))
    } else if node.lease > node.clock.local(at) && node.noted.role == Some(Role::Leader) {
        "has a lease".into()
    } else {
        String::new()
    }
}

fn clients(operations: &Operations, view: &View) -> Vec<Client> {
    let Some(now) = view.after else { return Vec::new() };
    let mut shown: Vec<(Micros, Client)> = Vec::new();
    for (id, all) in operations.clients() {
        let asked = all.partition_point(|operation| operation.asked.event <= now.event);
        let Some(current) = asked.checked_sub(1).map(|place| &all[place]) else { continue };
        let before = asked.checked_sub(2).and_then(|place| all[place].attempts.last());
        let attempts: Vec<_> = before.into_iter().chain(current.attempts(now.event)).collect();
        let Some(last) = attempts.last() else { continue };
        let turned = attempts.windows(2).rev().find(|pair| pair[0].to != pair[1].to);
        let words = match current.outcome(now.event) {
            None => format!("waits for {}", current.words),
            Some((_, outcome)) => format!("{}: {}", current.words, outcome_words(outcome)),
        };
        let client = Client {
            id,
            node: last.to,
            moved: turned.map_or((last.to, 0), |pair| (pair[0].to, pair[1].asked.at)),
            waits: current.outcome(now.event).is_none(),
            words,
        };
        shown.push((last.asked.at, client));
    }
    // If there are too many, keep those with the last requests.
    shown.shared_sort_by_key(|(at, _)| std::cmp::Reverse(*at));
    shown.truncate(CLIENTS_MAX);
    shown.shared_sort_by_key(|(_, client)| client.id);
    shown.into_iter().map(|(_, client)| client).collect()
}

/// The outcome of an operation.
#[must_use]
pub fn outcome_words(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Done(words) => words.to_string(),
        Outcome::Failed => "failed, without effect".to_owned(),
        Outcome::Unknown => "unknown: it may have taken effect".to_owned(),
    }
}
