//! The figure: a row for each server with its role, term, vote and log, as in the Raft paper. It marks the changes since an earlier
//! moment, and shows the evidence of one decision. The page draws it, and the command prints it.
//!
//! | file | concept |
//! |---|---|
//! | `columns` | the indexes that have a column of their own |
//! | `content` | the labels of entries |
//! | `rows` | the state of the servers and of the network |
//! | `clients` | the requests of clients, and their answers |
//! | `exchange` | the messages of a span, with their fates and replies |
//! | `evidence` | the reasons of a decision |
//! | `judge` | the decisions that break a rule |
//! | `rpc` | the paper's name of a message |
//! | `live` | the rows of a run that plays |
//! | `text` | the figure as a table, and in sentences |
//! | `failure` | a figure for each line of an account |

mod clients;
mod columns;
mod content;
mod evidence;
mod exchange;
mod failure;
mod judge;
mod live;
mod rows;
mod rpc;
mod text;

pub(crate) use exchange::begins_step;
pub use failure::of_failure;
pub use judge::objections;
pub use rpc::RpcLabel;

use crate::view::{Recording, View};
use raftbox_check::Breach;
use raftbox_event::{Micros, NodeId};
use raftbox_scenario::teaching::FigureParts;
use serde::Serialize;
use std::borrow::Cow;
use std::cell::OnceCell;
use std::ops::{Not, Range};

/// The most rows of a figure before equal ones are folded.
const ROWS_MAX: usize = 7;

/// The state of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Figure {
    /// The requests of clients.
    pub requests: Vec<Request>,
    /// The columns of the logs.
    pub columns: Vec<Column>,
    /// The servers.
    pub rows: Vec<Row>,
    /// The messages that the evidence is about.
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

/// A value, and whether it has just changed.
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

/// One index of the logs, or several that are folded into one block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Column {
    /// The first index.
    pub first: u64,
    /// The last index.
    pub last: u64,
    /// Whether the beat is about it.
    #[serde(skip_serializing_if = "Not::not")]
    pub marked: bool,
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
    /// More of its state.
    pub details: Vec<Marked<Vec<Token>>>,
    /// Its part of the evidence.
    pub note: Vec<Token>,
    /// Whether the network is split below it.
    pub split: Marked<bool>,
    /// The reason why it stands out.
    pub flag: Option<Flag>,
}

/// The reason why a row stands out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Flag {
    /// It takes the step that an account marks.
    Wrong,
    /// It is the first difference from the run without a rule.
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
    /// It is a committed session, or the last of several entries in one column.
    Folded,
}

/// A part of a note.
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
    /// The number of events before the state with which it is compared.
    pub before: u64,
    /// The events in which it looks for evidence. It shows the state after them.
    pub events: Range<u64>,
    /// The time. It can be later than the last event.
    pub at: Micros,
}

/// A state of a run, with the subject of its figure.
struct Scene<'a> {
    recording: &'a Recording,
    subject: &'a FigureParts,
    view: Cow<'a, View>,
    /// The steps of the run that break a rule.
    breaches: &'a [Breach],
    /// Whether each frame needs a new figure. Then there is no time to search the run for an unsaved vote, or for a change of members.
    is_live: bool,
    /// The number of events that have happened.
    events: u64,
    at: Micros,
    appended: OnceCell<content::Appended>,
}

impl<'a> Scene<'a> {
    fn new(recording: &'a Recording, subject: &'a FigureParts, events: u64, at: Option<Micros>) -> Self {
        let scene = Self::of_view(recording, subject, Cow::Owned(recording.before(events)));
        Self { at: at.unwrap_or(scene.at), ..scene }
    }

    fn of_view(recording: &'a Recording, subject: &'a FigureParts, view: Cow<'a, View>) -> Self {
        let (events, at) = (view.after.map_or(0, |moment| moment.event + 1), view.at());
        Self { recording, subject, view, breaches: &[], is_live: false, events, at, appended: OnceCell::new() }
    }
}

impl Figure {
    /// Returns the figure of a moment, in a run with these [`objections`]. With `has_reader`, C1 is called "You".
    #[must_use]
    pub fn new(
        recording: &Recording,
        breaches: &[Breach],
        moment: &Moment,
        subject: &FigureParts,
        has_reader: bool,
    ) -> Self {
        let now = Scene { breaches, ..Scene::new(recording, subject, moment.events.end, Some(moment.at)) };
        let before = Scene::new(recording, subject, moment.before, None);
        let ids = Vec::from_iter(now.view.shown().map(|(id, _)| id));
        let is_wanted = |id: &NodeId| subject.servers.is_empty() || subject.servers.contains(id);
        let shown = Vec::from_iter(ids.iter().copied().filter(is_wanted));
        let mut evidence = evidence::of(&now, moment.events.start);
        evidence.arrows.retain(|arrow| shown.contains(&arrow.from) && shown.contains(&arrow.to));
        evidence.counted.retain(|id| shown.contains(id));
        let columns = columns::of(&now, &before, &shown, evidence.compared.values().map(|(index, _)| *index));
        let mut rows = rows::of(&now, &before, &shown, &columns);
        for row in &mut rows {
            let compared = evidence.compared.get(&row.ids.0);
            row.compared = compared.and_then(|(index, is_good)| {
                Some((columns.iter().position(|column| (column.first..=column.last).contains(index))?, *is_good))
            });
            row.note.splice(..0, evidence.notes.remove(&row.ids.0).unwrap_or_default());
        }
        let mut figure = Self {
            requests: clients::of(&now, &before, has_reader),
            healed: rows::has_healed(&now, &before),
            hidden: ids.len() - shown.len(),
            columns,
            rows,
            rpc: evidence.rpc.filter(|_| !evidence.arrows.is_empty()),
            arrows: evidence.arrows,
            counted: evidence.counted,
            spoken: String::new(),
        };
        figure.fold_rows();
        figure.spoken = figure.sentences();
        figure
    }

    /// Folds equal neighbours into one row, if there are many rows.
    fn fold_rows(&mut self) {
        if self.rows.len() <= ROWS_MAX {
            return;
        }
        let (arrows, counted) = (&self.arrows, &self.counted);
        let messages = |id: NodeId| {
            let senders = Vec::from_iter(arrows.iter().filter(|one| one.to == id).map(|one| (one.from, one.lost)));
            (senders, arrows.iter().any(|one| one.from == id).then_some(id), counted.contains(&id))
        };
        self.rows.dedup_by(|row, above| {
            let same = Row { ids: row.ids, split: row.split.clone(), ..above.clone() };
            let is_equal = !above.split.is && same == *row && messages(row.ids.0) == messages(above.ids.0);
            if is_equal && row.ids.0 == above.ids.1 + 1 {
                (above.ids.1, above.split) = (row.ids.1, row.split.clone());
            }
            above.ids.1 == row.ids.1
        });
    }

    /// Flags the rows that differ from those of another figure. Returns whether anything differs.
    pub fn flag_differences(&mut self, other: &Self) -> bool {
        // A row that differs only by a lost message has decided nothing.
        let decided = |row: &Row, arrows: &[Arrow]| {
            let is_lost = arrows.iter().any(|arrow| arrow.to == row.ids.0 && arrow.lost);
            Row { flag: None, compared: None, note: if is_lost { Vec::new() } else { row.note.clone() }, ..row.clone() }
        };
        let mut differs = self.requests != other.requests;
        for row in &mut self.rows {
            let theirs = other.rows.iter().find(|theirs| theirs.ids == row.ids);
            if theirs.is_none_or(|theirs| decided(row, &self.arrows) != decided(theirs, &other.arrows)) {
                (row.flag, differs) = (Some(Flag::Differs), true);
            }
        }
        differs
    }
}
