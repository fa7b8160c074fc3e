//! Makes the figure of a run while it plays. Its columns are the newest entries, and each place where a log ends or leaves the committed one.

use super::columns;
use super::model::{Column, Figure, Row, Token};
use super::scene::Scene;
use crate::view::label::writes_word;
use crate::view::picture::sides;
use crate::view::{Recording, View};
use raftbox_event::NodeId;
use raftbox_scenario::teaching::{Detail, FigureParts};
use std::borrow::Cow;

/// The most columns.
const COLUMNS: usize = 8;
/// The number of entries before the commit index that get a column, if there is room.
const RECENT: u64 = 3;
/// A word that a reader has written keeps its column until its client has asked for this number of other operations.
const PINNED: usize = 30;

impl Scene<'_> {
    /// Returns the first index from which a server's log conflicts with the committed entries.
    fn first_conflict(&self, id: NodeId) -> Option<u64> {
        let (_, furthest) = self.view.nodes().max_by_key(|(_, node)| node.noted.commit)?;
        let (log, committed) = (self.log(id), &furthest.noted);
        let last = log.last().min(committed.commit);
        let differs = |index: &u64| ![0, log.term(*index)].contains(&committed.log.term(*index));
        (log.first()..=last).rev().take_while(differs).last()
    }

    /// Returns the indexes of the words that people have written lately, each client's newest first.
    fn words_written(&self) -> Vec<u64> {
        let (tables, mut indexes) = (self.recording.tables(), Vec::new());
        for (client, operations) in tables.operations.clients() {
            let asked = operations.partition_point(|operation| operation.asked.event < self.events);
            for number in operations[..asked].iter().rev().take(PINNED).map(|operation| operation.number) {
                if tables.entries.command(client, number).as_ref().is_some_and(writes_word) {
                    indexes
                        .extend(tables.entries.request_of(client, number).and_then(|request| Some(request.entry?.0)));
                }
            }
        }
        indexes
    }

    /// Returns the columns of the most important indexes.
    fn live_columns(&self, ids: &[NodeId]) -> Vec<Column> {
        let last = ids.iter().map(|id| self.log(*id).last()).max().unwrap_or(0);
        let (commit, first) = (self.view.commit.min(last), self.sessions(ids) + 1);
        let mut wanted = vec![last, commit, commit + 1, commit + 2];
        wanted.extend(ids.iter().filter_map(|id| self.first_conflict(*id)));
        wanted.extend(self.words_written());
        wanted.extend(ids.iter().map(|id| self.log(*id).last()));
        wanted.extend((commit.saturating_sub(RECENT)..commit).rev());
        let mut single = Vec::new();
        for index in wanted {
            if (first..=last).contains(&index)
                && let Err(place) = single.binary_search(&index)
            {
                single.insert(place, index);
                if columns::around(&single, last, None).len() > COLUMNS {
                    single.remove(place);
                }
            }
        }
        columns::around(&single, last, None)
    }

    /// Compares a log with the committed one. One missing entry is usual, because a leader does not wait for all followers.
    fn lag(&self, id: NodeId) -> Option<Token> {
        let last = self.log(id).last();
        match (self.first_conflict(id), self.view.commit.saturating_sub(last)) {
            _ if self.is_wiped(id) => None,
            (Some(_), _) if self.recording.tables().has_bugs => Some(Token::Fault("conflicts with a commit".into())),
            (Some(first), _) => Some(Token::Fault(format!("{} to be replaced", last + 1 - first))),
            (None, lacks @ 2..) => Some(Token::Text(format!("lacks {lacks} entries"))),
            (None, _) => None,
        }
    }
}

impl Figure {
    /// Returns the rows of a state, without evidence. The servers of each side of a split stand together.
    #[must_use]
    pub fn live(recording: &Recording, view: &View) -> Self {
        // A lab notes no disks.
        let has_disks = recording.last().nodes().any(|(_, node)| node.noted.durable > 0);
        let parts =
            FigureParts { details: if has_disks { vec![Detail::Disks] } else { Vec::new() }, ..FigureParts::default() };
        let scene = Scene { is_live: true, ..Scene::of_view(recording, &parts, Cow::Borrowed(view)) };
        let ids = Vec::from_iter(view.shown().map(|(id, _)| id));
        let mut figure = Self { columns: scene.live_columns(&ids), ..Self::default() };
        for side in sides(view).unwrap_or_else(|| vec![ids]) {
            if let Some(above) = figure.rows.last_mut() {
                above.split.is = true;
            }
            for id in side {
                let row = scene.plain_row(id, &figure.columns);
                figure.rows.push(Row { note: Vec::from_iter(scene.lag(id)), ..row });
            }
        }
        figure.spoken = figure.sentences();
        figure
    }
}
