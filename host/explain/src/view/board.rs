//! The board: the subject of a released lesson's step as a table. Only users' programs need it; the command and the page show the figure.

use super::band::Fault;
use super::client::{Operation, Outcome};
use super::node::{Members, Node, Vote};
use super::{Recording, View};
use crate::phrases::node_names;
use raftbox_abi::note::Role;
use raftbox_event::{ClientId, NodeId, printable};
use raftbox_observe::nodes::State;
use raftbox_scenario::lesson::Focus;
use serde::Serialize;
use std::fmt;

/// The most indexes of a board.
const COLUMNS: u64 = 12;
/// The number of indexes around a marked one, if the logs have more than [`COLUMNS`].
const AROUND: (u64, u64) = (2, 3);
/// The most indexes in which a board looks for a conflict.
const SEARCHED: u64 = 10_000;
/// The most keys of a node that a board shows, and the most letters of a value.
const DATA: (usize, usize) = (3, 16);

/// A clock that is wrong by fewer parts per million is not worth a note.
const CLOCK_PPM: i32 = 10_000;

/// A table of the nodes, and a list of clients.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Board {
    /// The indexes of the logs.
    pub indexes: Vec<u64>,
    /// The index that the step is about.
    pub marked: Option<u64>,
    /// The titles of the other columns.
    pub heads: Vec<&'static str>,
    /// The nodes.
    pub rows: Vec<Row>,
    /// The clients.
    pub clients: Vec<Request>,
}

/// A node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Row {
    /// Its number.
    pub id: NodeId,
    /// Its role, or the reason why it does nothing.
    pub role: &'static str,
    /// Whether it runs.
    pub up: bool,
    /// Its term.
    pub term: u64,
    /// Its entry at each index.
    pub cells: Vec<Option<Cell>>,
    /// Its text in each other column.
    pub texts: Vec<String>,
}

/// An entry of a log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Cell {
    /// Its term, or 0 if a snapshot has replaced it.
    pub term: u64,
    /// Its short label.
    pub label: String,
    /// Whether the node knows that it is committed.
    pub committed: bool,
}

/// The last request of a client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Request {
    /// The client.
    pub id: ClientId,
    /// The operation, and the node that got it.
    pub asks: String,
    /// The answer, or the words for its absence.
    pub answer: String,
    /// Whether the operation has succeeded.
    pub done: bool,
}

impl Board {
    /// Returns the board of a state.
    #[must_use]
    pub fn new(recording: &Recording, view: &View, focus: &Focus) -> Self {
        let marked = focus.entry.or_else(|| focus.conflict.then(|| conflict(view)).flatten());
        let last = view.shown().map(|(_, node)| node.noted.log.last()).max().unwrap_or(0).max(marked.unwrap_or(0));
        let range = match marked {
            _ if !focus.logs => 1..1,
            Some(marked) if last > COLUMNS => {
                marked.saturating_sub(AROUND.0).max(1)..last.min(marked.saturating_add(AROUND.1)).saturating_add(1)
            }
            _ => last.saturating_sub(COLUMNS) + 1..last.saturating_add(1),
        };
        let event = view.after.map_or(0, |moment| moment.event);
        let has_faults = view.shown().any(|(id, _)| fault(recording, id, event).is_some());
        let heads = [("vote", focus.votes), ("data", focus.data), ("its voters", focus.members), ("fault", has_faults)];
        let row = |(id, node): (NodeId, &Node)| {
            let texts = [
                focus.votes.then(|| vote(recording, id, node, event)),
                focus.data.then(|| data(node)),
                focus.members.then(|| node.members.as_ref().map(members).unwrap_or_default()),
                has_faults.then(|| fault(recording, id, event).unwrap_or_default().into()),
            ];
            let (noted, is_wiped) = (&node.noted, recording.tables().bands.is_wiped(id, event));
            let role = match (noted.state, noted.role) {
                (State::Up, Some(Role::Learner)) if is_outside(id, node) => {
                    if noted.log.last() == 0 {
                        "not reached"
                    } else {
                        "removed"
                    }
                }
                (State::Up, Some(role)) => role.word(),
                _ if is_wiped => "disk erased",
                (State::Down, _) => "crashed",
                (State::Trapped, _) => "failed",
                (state, _) => state.word(),
            };
            let cells = range.clone().map(|index| cell(recording, node, index).filter(|_| !is_wiped)).collect();
            Row {
                id,
                role,
                up: noted.state.is_up(),
                term: noted.term,
                cells,
                texts: texts.into_iter().flatten().collect(),
            }
        };
        let operations = &recording.tables().operations;
        let clients =
            operations.clients().map(|(id, _)| id).filter(|id| focus.all_clients || focus.clients.contains(id));
        Self {
            indexes: range.clone().collect(),
            marked,
            heads: heads.into_iter().filter(|(_, is_shown)| *is_shown).map(|(head, _)| head).collect(),
            rows: view.shown().map(row).collect(),
            clients: clients.filter_map(|id| Some(request(operations.current(id, event)?, event))).collect(),
        }
    }
}

/// Returns the first index at which two logs have entries of different terms, or else the first committed one that the leader lacks.
fn conflict(view: &View) -> Option<u64> {
    let logs = || view.shown().map(|(_, node)| &node.noted.log);
    let last = logs().map(raftbox_observe::nodes::Log::last).max()?;
    let lacks = || Some(view.node(view.leader()?)?.noted.log.last() + 1).filter(|next| *next <= view.commit);
    let differs = (last.saturating_sub(SEARCHED) + 1..=last).find(|index| {
        let mut terms = logs().filter(|log| log.first() <= *index).map(|log| log.term(*index)).filter(|term| *term > 0);
        terms.next().is_some_and(|first| terms.any(|term| term != first))
    });
    differs.or_else(lacks)
}

/// Whether a node is no learner by its own list of members.
fn is_outside(id: NodeId, node: &Node) -> bool {
    node.members.as_ref().is_some_and(|members| !members.learners.contains(&id))
}

/// Returns the fault of a running node's disk or clock.
fn fault(recording: &Recording, id: NodeId, event: u64) -> Option<&'static str> {
    recording.tables().bands.at(event).find_map(|band| match band.fault {
        Fault::Stalled(node) if node == id => Some("disk hangs"),
        Fault::Clock(node, ppm) if node == id && ppm.abs() >= CLOCK_PPM => {
            Some(if ppm > 0 { "fast clock" } else { "slow clock" })
        }
        _ => None,
    })
}

fn cell(recording: &Recording, node: &Node, index: u64) -> Option<Cell> {
    let log = &node.noted.log;
    if index < log.first() {
        return Some(Cell { term: 0, label: String::new(), committed: true });
    }
    let term = Some(log.term(index)).filter(|term| *term > 0)?;
    Some(Cell { term, label: recording.tables().entries.label(index, term), committed: index <= node.noted.commit })
}

fn vote(recording: &Recording, id: NodeId, node: &Node, event: u64) -> String {
    let count = |kind: &str| match recording.tables().messages.votes(id, node, event) {
        1 => format!("has only its own {kind}"),
        votes => format!("has {votes} {kind}s"),
    };
    match (node.noted.role, node.vote()) {
        _ if !node.noted.state.is_up() => String::new(),
        (Some(Role::Candidate), _) => count("vote"),
        (Some(Role::PreCandidate), _) => count("pre-vote"),
        (_, Vote::Durable(voted)) if voted != id => format!("for S{voted}"),
        (_, Vote::Durable(_) | Vote::Pending) => "for itself".into(),
        (_, Vote::None) => "for nobody".into(),
    }
}

fn data(node: &Node) -> String {
    let Some(values) = node.machine.values().filter(|_| node.noted.state.is_up()) else { return String::new() };
    let short = |bytes: &[u8]| printable(&String::from_utf8_lossy(bytes)).chars().take(DATA.1).collect::<String>();
    let pairs: Vec<String> =
        values.take(DATA.0).map(|(key, value)| format!("{}={}", short(key), short(value))).collect();
    if pairs.is_empty() { "–".into() } else { pairs.join(" ") }
}

fn members(Members { voters, outgoing, learners, .. }: &Members) -> String {
    let list = |nodes: &[NodeId]| nodes.iter().map(|node| format!("S{node}")).collect::<Vec<_>>().join(" ");
    match (outgoing.is_empty(), learners.is_empty()) {
        (false, _) => format!("{} and {}", list(outgoing), list(voters)),
        (true, false) => format!("{}; learner {}", list(voters), node_names(learners)),
        (true, true) => list(voters),
    }
}

fn request(operation: &Operation, event: u64) -> Request {
    let last = operation.attempts(event).last();
    let answers = last.into_iter().flat_map(|attempt| &attempt.answers);
    let refusal = answers.rev().find(|answer| answer.moment.event <= event).map(|answer| answer.words.to_string());
    let (answer, done) = match operation.outcome(event) {
        Some((_, Outcome::Done(words))) => (words.to_string(), true),
        Some(_) => (refusal.unwrap_or_else(|| "no answer".into()), false),
        None => (refusal.unwrap_or_else(|| "waits".into()), false),
    };
    let asks = format!("asks S{}: {}", last.map_or(0, |attempt| attempt.to), operation.words);
    Request { id: operation.client, asks, answer, done }
}

/// A committed entry is in brackets.
impl fmt::Display for Board {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cell = |cell: &Option<Cell>| match cell {
            None => String::new(),
            Some(Cell { term: 0, .. }) => "[…]".into(),
            Some(Cell { term, label, committed }) => {
                let text = if self.indexes.len() <= 6 { format!("{term} {label}") } else { term.to_string() };
                if *committed { format!("[{text}]") } else { format!(" {text}") }
            }
        };
        let index = |index: &u64| format!("{}{index}", if self.marked == Some(*index) { '▾' } else { ' ' });
        let head = ["", "", "term"].into_iter().map(str::to_owned).chain(self.indexes.iter().map(index));
        let mut lines: Vec<Vec<String>> = vec![head.chain(self.heads.iter().map(|head| (*head).to_owned())).collect()];
        for Row { id, role, term, cells, texts, .. } in &self.rows {
            let first = [format!("S{id}"), (*role).to_owned(), term.to_string()].into_iter();
            lines.push(first.chain(cells.iter().map(cell)).chain(texts.iter().cloned()).collect());
        }
        let width = |column: usize| lines.iter().map(|line| line[column].chars().count()).max().unwrap_or(0);
        for line in &lines {
            let padded = line.iter().enumerate().map(|(column, text)| format!("{text:0$}", width(column)));
            writeln!(f, "{}", padded.collect::<Vec<_>>().join("  ").trim_end())?;
        }
        self.clients.iter().try_for_each(|Request { id, asks, answer, .. }| writeln!(f, "C{id}  {asks} → {answer}"))
    }
}
