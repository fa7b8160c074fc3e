//! The figure: a row for each server with its role, term, vote and log, as in the Raft paper. The page draws it, and the command prints it.
//!
//! A figure marks the changes since an earlier moment. It also explains one *decision*, such as a vote, with the messages that led to
//! it and the values that the server compared.
//!
//! | file | concept |
//! |---|---|
//! | `model` | a figure as data |
//! | `scene` | the state of a run from which a figure is made |
//! | `columns` | the indexes that have a column of their own |
//! | `content` | the labels of entries |
//! | `rows` | the state of the servers and of the network |
//! | `clients` | the requests of clients, and their answers |
//! | `exchange` | the messages of a span, with their fates and replies |
//! | `decision` | the reasons of a decision |
//! | `judge` | the decisions that break a rule |
//! | `rpc` | the paper's name of a message |
//! | `live` | the rows of a run that plays |
//! | `text` | the figure as a table, and in sentences |
//! | `failure` | a figure for each line of an account |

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

use crate::view::Recording;
use raftbox_check::Breach;
use raftbox_event::NodeId;
use raftbox_scenario::teaching::FigureParts;
use scene::Scene;

/// The most rows of a figure before equal ones are folded.
const ROWS_MAX: usize = 7;

impl Figure {
    /// Returns the figure of a moment, in a run with these [`objections`]. With `has_reader`, C1 is called "You".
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
        let ids = Vec::from_iter(now.view.shown().map(|(id, _)| id));
        let shown = Vec::from_iter(ids.iter().copied().filter(|id| now.shows(*id)));
        let mut decision = decision::explain(&now, moment.events.start);
        decision.arrows.retain(|arrow| shown.contains(&arrow.from) && shown.contains(&arrow.to));
        decision.counted.retain(|id| shown.contains(id));
        let columns = columns::of(&now, &before, &shown, decision.compared.values().map(|(index, _)| *index));
        let mut rows = rows::of(&now, &before, &shown, &columns);
        for row in &mut rows {
            if let Some((index, is_good)) = decision.compared.get(&row.ids.0) {
                let column = columns.iter().position(|column| (column.first..=column.last).contains(index));
                row.compared = column.map(|column| (column, *is_good));
            }
            row.note.splice(..0, decision.notes.remove(&row.ids.0).unwrap_or_default());
        }
        let mut figure = Self {
            requests: clients::of(&now, &before, has_reader),
            healed: rows::has_healed(&now, &before),
            hidden: ids.len() - shown.len(),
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

    /// Folds equal neighbours into one row, if there are many rows.
    fn fold_rows(&mut self) {
        if self.rows.len() <= ROWS_MAX {
            return;
        }
        let (arrows, counted) = (&self.arrows, &self.counted);
        let senders =
            |id: NodeId| Vec::from_iter(arrows.iter().filter(|one| one.to == id).map(|one| (one.from, one.lost)));
        // An arrow must start at a row of its own.
        let sends = |id: NodeId| arrows.iter().any(|one| one.from == id);
        self.rows.dedup_by(|row, above| {
            let (id, other) = (row.ids.0, above.ids.0);
            let is_neighbour = id == above.ids.1 + 1 && !above.split.is;
            let has_same_state = *row == Row { ids: row.ids, split: row.split.clone(), ..above.clone() };
            let has_same_part = senders(id) == senders(other) && counted.contains(&id) == counted.contains(&other);
            let folds = is_neighbour && has_same_state && has_same_part && !sends(id) && !sends(other);
            if folds {
                (above.ids.1, above.split) = (row.ids.1, row.split.clone());
            }
            folds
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
