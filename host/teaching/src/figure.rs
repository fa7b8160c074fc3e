//! Makes figures: pictures of a cluster as in the Raft paper, with a row for each server's role, term, vote and log.
//!
//! Lessons and the explanations of failures have a figure for each step. The web page draws it. As text, it is:
//!
//! ```text
//! C1: write x=9 to S1 → waiting…  on 2 of 3 servers
//!               term  vote  1        2
//! S1  leader    1     S1    [1 x=1]  (1 x=9)
//! S2  follower  1     S1    [1 x=1]  (1 x=9)*  ← S1: previous entry matches ✓
//! S3  crashed   1     –     [1 x=1]
//! ```
//!
//! A figure marks the changes since an earlier moment, here with `*`. It also explains one *decision*, such as a vote
//! or the check of an append, with the messages that led to it and the values that the server compared.
//!
//! | file | concept |
//! |---|---|
//! | `model` | a figure as data |
//! | `scene` | the state of a run from which a figure is made |
//! | `columns` | the indexes that have a column of their own |
//! | `content` | the labels of entries |
//! | `rows` | the state of the servers and of the network |
//! | `clients` | the requests of clients, and their answers |
//! | `exchange` | the messages between servers, with their arrivals and replies |
//! | `decision` | the reasons of a decision |
//! | `judge` | the decisions that break a rule |
//! | `rpc` | the paper's name of a message |
//! | `live` | the figure of a run that plays |
//! | `text` | the figure as a table, and in sentences |
//! | `failure` | a figure for each step that has led to a failure |
//!
//! In the example, `[1 x=1]` is a committed entry of term 1, and `(1 x=9)` is one that is only stored.

mod clients;
mod columns;
mod content;
mod decision;
mod exchange;
mod failure;
mod judge;
mod live;
mod model;
mod rows;
mod rpc;
mod scene;
mod text;

pub(crate) use exchange::begins_step;
pub use failure::of_failure;
pub use judge::objections;
pub use model::{
    Arrow, Column, Entry, EntryState, Figure, Flag, Marked, Moment, Request, Row, RpcLabel, Snapshot, Token,
};

use raftbox_check::Breach;
use raftbox_event::NodeId;
use raftbox_explain::view::Recording;
use raftbox_scenario::teaching::FigureParts;
use scene::Scene;

/// The most rows of a figure before equal ones are folded.
const ROWS_MAX: usize = 7;

impl Figure {
    /// Returns the figure of a moment.
    ///
    /// `breaches` has the steps that break a rule, from [`objections`]. `parts` says what the figure should show. With
    /// `has_reader`, C1 stands for the person who follows a lesson, and is called "You".
    #[must_use]
    pub fn new(
        recording: &Recording,
        breaches: &[Breach],
        moment: &Moment,
        parts: &FigureParts,
        has_reader: bool,
    ) -> Self {
        let now = Scene { breaches, ..Scene::new(recording, parts, moment.events.end, Some(moment.at)) };
        let before = Scene::new(recording, parts, moment.before, None);
        let servers = Vec::from_iter(now.view.shown().map(|(id, _)| id));
        let shown = Vec::from_iter(servers.iter().copied().filter(|id| now.shows(*id)));

        // The decision comes first, because the entries that it compares need columns.
        let mut decision = decision::explain(&now, moment.events.start);
        decision.arrows.retain(|arrow| shown.contains(&arrow.from) && shown.contains(&arrow.to));
        decision.counted.retain(|id| shown.contains(id));
        let columns = columns::choose(&now, &before, &shown, decision.compared.values().map(|(index, _)| *index));

        let mut rows = rows::build(&now, &before, &shown, &columns);
        for row in &mut rows {
            let id = row.first_server();
            if let Some((index, is_good)) = decision.compared.get(&id) {
                let column = columns.iter().position(|column| (column.first..=column.last).contains(index));
                row.compared = column.map(|column| (column, *is_good));
            }
            // The note of the decision goes before that about deleted entries.
            row.note.splice(..0, decision.notes.remove(&id).unwrap_or_default());
        }

        let mut figure = Self {
            requests: clients::describe_requests(&now, &before, has_reader),
            healed: rows::has_healed(&now, &before),
            hidden: servers.len() - shown.len(),
            columns,
            rows,
            rpc: if decision.arrows.is_empty() { None } else { decision.rpc },
            arrows: decision.arrows,
            counted: decision.counted,
            spoken: String::new(),
        };
        figure.fold_rows();
        figure.spoken = figure.sentences();
        figure
    }

    /// Folds equal neighbours into one row, such as "S4–S7", if there are many rows.
    fn fold_rows(&mut self) {
        if self.rows.len() <= ROWS_MAX {
            return;
        }
        let Self { rows, arrows, counted, .. } = self;
        let incoming = |id: NodeId| {
            Vec::from_iter(arrows.iter().filter(|arrow| arrow.to == id).map(|arrow| (arrow.from, arrow.lost)))
        };
        let sends = |id: NodeId| arrows.iter().any(|arrow| arrow.from == id);

        rows.dedup_by(|row, above| {
            let id = row.first_server();
            let other = above.first_server();
            let is_neighbour = id == above.last_server() + 1 && !above.split.is;
            let has_same_state = *row == Row { ids: row.ids, split: row.split.clone(), ..above.clone() };
            let has_same_part = incoming(id) == incoming(other) && counted.contains(&id) == counted.contains(&other);

            // An arrow must start at a row of its own.
            let folds = is_neighbour && has_same_state && has_same_part && !sends(id) && !sends(other);
            if folds {
                above.ids = (other, row.last_server());
                above.split = row.split.clone();
            }
            folds
        });
    }

    /// Flags the rows that differ from those of another figure. Returns whether anything differs.
    pub fn flag_differences(&mut self, other: &Self) -> bool {
        let mut differs = self.requests != other.requests;
        for row in &mut self.rows {
            let theirs = other.rows.iter().find(|theirs| theirs.ids == row.ids);
            if theirs.is_none_or(|theirs| comparable(row, &self.arrows) != comparable(theirs, &other.arrows)) {
                row.flag = Some(Flag::Differs);
                differs = true;
            }
        }
        differs
    }
}

/// Returns a row without the parts that are no difference between two runs.
fn comparable(row: &Row, arrows: &[Arrow]) -> Row {
    // A server whose message is lost has decided nothing, so its note does not count.
    let is_message_lost = arrows.iter().any(|arrow| arrow.to == row.first_server() && arrow.lost);
    let note = if is_message_lost { Vec::new() } else { row.note.clone() };
    Row { flag: None, compared: None, note, ..row.clone() }
}
