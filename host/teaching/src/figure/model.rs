//! A figure as data: the picture of a cluster that lessons and the explanations of failures show.
//!
//! A figure has a row for each server, with its role, term, vote and log. It marks what has changed since an earlier
//! moment. It can also explain one *decision*, such as a vote, with arrows for the messages and a note beside each row.
//!
//! The web page gets a figure as JSON, so `web/static/figure-layout.js` repeats these types.

use raftbox_event::{Micros, NodeId};
use serde::Serialize;
use std::ops::{Not, Range};

/// The vote of a server that has not voted.
pub(super) const NO_VOTE: &str = "–";

/// The state of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Figure {
    /// The requests of clients.
    pub requests: Vec<Request>,
    /// The columns of the logs.
    pub columns: Vec<Column>,
    /// The servers.
    pub rows: Vec<Row>,
    /// The messages that led to the decision.
    pub arrows: Vec<Arrow>,
    /// The name of those messages.
    pub rpc: Option<RpcLabel>,
    /// The servers whose copies a leader counts.
    pub counted: Vec<NodeId>,
    /// Whether the last cut link has just healed.
    #[serde(skip_serializing_if = "Not::not")]
    pub healed: bool,
    /// The number of servers that have no row.
    pub hidden: usize,
    /// All of it in sentences, for a screen reader.
    pub spoken: String,
}

/// A value, and whether it differs from the earlier state with which the figure is compared.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Marked<T> {
    /// The value.
    pub is: T,
    /// Whether it has just changed.
    #[serde(skip_serializing_if = "Not::not")]
    pub new: bool,
}

impl<T> From<T> for Marked<T> {
    fn from(is: T) -> Self {
        Self { is, new: false }
    }
}

impl<T: PartialEq> Marked<T> {
    /// Marks it if it differs from its earlier value.
    pub(super) fn compare(&mut self, before: &Self) {
        self.new = self.is != before.is;
    }
}

/// One index of the logs, or several that are folded into one block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Column {
    /// The first index.
    pub first: u64,
    /// The last index.
    pub last: u64,
    /// Whether this step of the lesson is about it.
    #[serde(skip_serializing_if = "Not::not")]
    pub marked: bool,
}

impl Column {
    /// Whether it has only one index.
    pub(super) fn is_single(self) -> bool {
        self.first == self.last
    }
}

/// A server, or neighbours with equal states.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Row {
    /// The numbers of its first and its last server.
    pub ids: (NodeId, NodeId),
    /// Its role, or the reason why it has none.
    pub role: Marked<&'static str>,
    /// Whether it is down.
    #[serde(skip_serializing_if = "Not::not")]
    pub down: bool,
    /// Its term.
    pub term: Marked<u64>,
    /// Its vote. One that is not on disk can be in brackets.
    pub vote: Marked<String>,
    /// Its snapshot.
    pub snapshot: Marked<Option<Snapshot>>,
    /// Its entry in each column.
    pub cells: Vec<Marked<Option<Entry>>>,
    /// The column that a decision compares, and whether the result is good.
    pub compared: Option<(usize, bool)>,
    /// More of its state, such as its timer or a fault of its disk.
    pub details: Vec<Marked<Vec<Token>>>,
    /// Its part in the decision.
    pub note: Vec<Token>,
    /// Whether the network is split below it.
    pub split: Marked<bool>,
    /// The reason why it stands out.
    pub flag: Option<Flag>,
}

impl Row {
    pub(super) fn first_server(&self) -> NodeId {
        self.ids.0
    }

    pub(super) fn last_server(&self) -> NodeId {
        self.ids.1
    }
}

/// The reason why a row stands out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Flag {
    /// Its server has taken the step that the explanation of a failure blames.
    Wrong,
    /// It is the first difference between two runs that a lesson compares: with and without a rule of Raft.
    Differs,
}

/// A snapshot in place of the first entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Snapshot {
    /// The number of columns that it covers.
    pub columns: usize,
    /// Its last index.
    pub index: u64,
    /// The term of that entry.
    pub term: u64,
}

/// An entry of a log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Entry {
    /// Its term.
    pub term: u64,
    /// Its content in a word.
    pub label: String,
    /// Its state on this server.
    pub state: EntryState,
}

impl Entry {
    /// Returns the grey block that ends with an entry of this term.
    pub(super) fn folded(term: u64) -> Self {
        Self { term, label: String::new(), state: EntryState::Folded }
    }
}

/// The state of an entry on a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum EntryState {
    /// It is not on disk yet.
    Memory,
    /// It is in the log.
    Stored,
    /// The server knows that it is committed.
    Committed,
    /// It is committed, but not on the disk of this server.
    Unsaved,
    /// The server has just deleted it.
    Deleted,
    /// It does not matter: it only registers a session, or is the last of several entries in one column.
    Folded,
}

/// A part of a note or a detail: some words, or a small drawing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Token {
    /// Words.
    Text(String),
    /// A good result.
    Good(String),
    /// A bad result.
    Bad(String),
    /// A fault.
    Fault(String),
    /// An entry.
    Entry(Entry),
    /// The voters and the learners of a configuration.
    Members(Vec<NodeId>, Vec<NodeId>),
    /// The time that a timer has left, in percent of the longest timeout.
    Timer(u64),
}

/// A message between two servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Arrow {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// Whether it is lost.
    #[serde(skip_serializing_if = "Not::not")]
    pub lost: bool,
}

/// The request of a client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Request {
    /// The name of the client.
    pub name: String,
    /// The operation, and the server that got it.
    pub asks: Marked<String>,
    /// The answer, or the words for its absence.
    pub answer: Marked<Token>,
    /// The number of copies of a write, or a warning.
    pub fate: Marked<Option<Token>>,
}

/// The moment of a figure.
#[derive(Clone, Debug)]
pub struct Moment {
    /// The figure marks the changes since the state after this many events.
    pub before: u64,
    /// The events in which it looks for a decision. It shows the state after them.
    pub events: Range<u64>,
    /// The time. It can be later than the last event.
    pub at: Micros,
}

/// The label of some arrows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RpcLabel {
    /// The name of the call.
    pub name: &'static str,
    /// The arguments that all of them share, each with its value. The most important ones come first.
    pub arguments: Vec<String>,
}
