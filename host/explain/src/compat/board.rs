//! The *board*: the nodes as a table, with the columns that a step of a lesson asks for in its [`Focus`].
//!
//! Only callers of the released API need it. The `raftbox` command and the web page draw their own figure instead. As
//! text, a board is:
//!
//! ```text
//!               term   1        2
//! S1  leader    2     [1 x=9]   2 y=1
//! S2  follower  2     [1 x=9]
//! C1  asks S1: put y "1" → waits
//! ```
//!
//! A cell has the term and the label of an entry, in brackets if the node knows it to be committed. A [`View`] is the
//! state after one event, and the field `noted` of a node has what that node has reported.

use crate::phrases::node_names;
use crate::view::band::Fault;
use crate::view::client::{Operation, Outcome};
use crate::view::node::{Members, Node, Vote};
use crate::view::{Recording, View};
use raftbox_abi::note::Role;
use raftbox_event::{ClientId, NodeId, printable};
use raftbox_observe::nodes::State;
use raftbox_scenario::compat::lesson::Focus;
use serde::Serialize;
use std::fmt;
use std::ops::Range;

/// The most indexes of a board.
const INDEXES_MAX: u64 = 12;
/// The number of indexes before and after a marked one, if the logs are longer than that.
const BEFORE_MARKED: u64 = 2;
const AFTER_MARKED: u64 = 3;
/// The most indexes in which a board looks for a conflict.
const SEARCHED_INDEXES_MAX: u64 = 10_000;
/// The most keys of a node that a board shows.
const KEYS_MAX: usize = 3;
/// The most letters of a key, and of a value.
const LETTERS_MAX: usize = 16;
/// With more indexes, the text of a board has no labels in its cells.
const LABELLED_INDEXES_MAX: usize = 6;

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
        let marked = if focus.entry.is_none() && focus.conflict { conflict(view) } else { focus.entry };
        // Without logs, the range of indexes is empty.
        let indexes = if focus.logs { indexes(view, marked) } else { 1..1 };
        let event = view.last_event();

        let mut board = Self { indexes: indexes.clone().collect(), marked, ..Self::default() };
        for (id, node) in view.shown() {
            let is_wiped = recording.tables().bands.is_wiped(id, event);
            let cells = indexes.clone().map(|index| if is_wiped { None } else { cell(recording, node, index) });
            board.rows.push(Row {
                id,
                role: role(id, node, is_wiped),
                up: node.noted.state.is_up(),
                term: node.noted.term,
                cells: cells.collect(),
                texts: Vec::new(),
            });
        }

        if focus.votes {
            board.add_column("vote", view, |id, node| vote(recording, id, node, event));
        }
        if focus.data {
            board.add_column("data", view, |_, node| data(node));
        }
        if focus.members {
            board.add_column("its voters", view, |_, node| node.members.as_ref().map(members).unwrap_or_default());
        }
        if view.shown().any(|(id, _)| fault(recording, id, event).is_some()) {
            board.add_column("fault", view, |id, _| fault(recording, id, event).unwrap_or_default().into());
        }

        let operations = &recording.tables().operations;
        for (id, _) in operations.clients().filter(|(id, _)| focus.all_clients || focus.clients.contains(id)) {
            board.clients.extend(operations.current(id, event).map(|operation| request(operation, event)));
        }
        board
    }

    fn add_column(&mut self, head: &'static str, view: &View, text: impl Fn(NodeId, &Node) -> String) {
        self.heads.push(head);
        for (row, (id, node)) in self.rows.iter_mut().zip(view.shown()) {
            row.texts.push(text(id, node));
        }
    }
}

/// Returns the indexes to show: the last ones, or those around the marked one if the logs are long.
fn indexes(view: &View, marked: Option<u64>) -> Range<u64> {
    let last = view.shown().map(|(_, node)| node.noted.log.last()).chain(marked).max().unwrap_or(0);
    let Some(marked) = marked else { return last.saturating_sub(INDEXES_MAX) + 1..last.saturating_add(1) };
    if last <= INDEXES_MAX {
        return 1..last + 1;
    }
    marked.saturating_sub(BEFORE_MARKED).max(1)..last.min(marked.saturating_add(AFTER_MARKED)).saturating_add(1)
}

/// Returns the first index at which two logs have different terms, or else the first committed one that the leader
/// lacks.
fn conflict(view: &View) -> Option<u64> {
    let logs = || view.shown().map(|(_, node)| &node.noted.log);
    let last = logs().map(raftbox_observe::nodes::Log::last).max()?;
    for index in last.saturating_sub(SEARCHED_INDEXES_MAX) + 1..=last {
        let mut terms = logs().filter(|log| log.first() <= index).map(|log| log.term(index)).filter(|term| *term > 0);
        if terms.next().is_some_and(|first| terms.any(|term| term != first)) {
            return Some(index);
        }
    }

    let next = view.node(view.leader()?)?.noted.log.last() + 1;
    if next <= view.commit { Some(next) } else { None }
}

/// Returns the role of a node, or the reason why it does nothing.
fn role(id: NodeId, node: &Node, is_wiped: bool) -> &'static str {
    // A node outside the cluster notes the role of a learner, but its own list of learners lacks it.
    let is_outside = node.members.as_ref().is_some_and(|members| !members.learners.contains(&id));
    match (node.noted.state, node.noted.role) {
        (State::Up, Some(Role::Learner)) if is_outside && node.noted.log.last() == 0 => "not reached",
        (State::Up, Some(Role::Learner)) if is_outside => "removed",
        (State::Up, Some(role)) => role.word(),
        _ if is_wiped => "disk erased",
        (State::Down, _) => "crashed",
        (State::Trapped, _) => "failed",
        (state, _) => state.word(),
    }
}

/// Returns the first fault of a node's disk or clock. The released board does not show a disk that lies.
fn fault(recording: &Recording, id: NodeId, event: u64) -> Option<&'static str> {
    let faults = recording.tables().bands.at(event).map(|band| &band.fault);
    faults.filter(|fault| !matches!(fault, Fault::Lies(_))).find_map(|fault| fault.row_note(id))
}

fn cell(recording: &Recording, node: &Node, index: u64) -> Option<Cell> {
    let log = &node.noted.log;
    if index < log.first() {
        return Some(Cell { term: 0, label: String::new(), committed: true });
    }
    let term = log.term(index);
    if term == 0 {
        return None;
    }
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
    if !node.noted.state.is_up() {
        return String::new();
    }
    let Some(values) = node.machine.values() else { return String::new() };
    let short = |bytes: &[u8]| printable(&String::from_utf8_lossy(bytes)).chars().take(LETTERS_MAX).collect::<String>();
    let pairs: Vec<String> =
        values.take(KEYS_MAX).map(|(key, value)| format!("{}={}", short(key), short(value))).collect();
    if pairs.is_empty() { "–".into() } else { pairs.join(" ") }
}

fn members(Members { voters, outgoing, learners, .. }: &Members) -> String {
    let list = |nodes: &[NodeId]| nodes.iter().map(|node| format!("S{node}")).collect::<Vec<_>>().join(" ");
    if !outgoing.is_empty() {
        return format!("{} and {}", list(outgoing), list(voters));
    }
    if learners.is_empty() { list(voters) } else { format!("{}; learner {}", list(voters), node_names(learners)) }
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

/// Writes the table with aligned columns. A committed entry is in brackets.
impl fmt::Display for Board {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cell = |cell: &Option<Cell>| match cell {
            None => String::new(),
            Some(Cell { term: 0, .. }) => "[…]".into(),
            Some(Cell { term, label, committed }) => {
                let text = if self.indexes.len() <= LABELLED_INDEXES_MAX {
                    format!("{term} {label}")
                } else {
                    term.to_string()
                };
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

        for Request { id, asks, answer, .. } in &self.clients {
            writeln!(f, "C{id}  {asks} → {answer}")?;
        }
        Ok(())
    }
}
