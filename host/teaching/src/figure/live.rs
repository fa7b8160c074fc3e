//! Makes the figure that the web page shows while a run plays: a row for each server, with its role, term, vote and
//! log.
//!
//! Each frame needs a new one, so it marks no changes and explains no decision. Long logs do not fit. Only the
//! important indexes get a column of their own: the newest entries, and each index where a log ends or leaves the
//! committed one.

use super::model::{Column, Figure, Row, Token};
use super::scene::Scene;
use super::{columns, rows};
use raftbox_event::NodeId;
use raftbox_explain::view::label::writes_word;
use raftbox_explain::view::picture::sides;
use raftbox_explain::view::{Recording, View};
use raftbox_scenario::teaching::{Detail, FigureParts};
use std::borrow::Cow;

const COLUMNS_MAX: usize = 8;
/// The number of entries before the commit index that get a column, if there is room.
const RECENT_ENTRIES: u64 = 3;
/// A write that the user has typed keeps its column while it is among this many last operations of its client.
const RECENT_OPERATIONS: usize = 30;

impl Figure {
    /// Returns the figure of one state of a run. The servers of each side of a split stand together.
    #[must_use]
    pub fn live(recording: &Recording, view: &View) -> Self {
        // The Raft lab of a course does not report what is on its disks.
        let has_disks = recording.last().nodes().any(|(_, node)| node.noted.durable > 0);
        let details = if has_disks { vec![Detail::Disks] } else { Vec::new() };
        let parts = FigureParts { details, ..FigureParts::default() };
        let scene = Scene { is_live: true, ..Scene::of_view(recording, &parts, Cow::Borrowed(view)) };

        let servers = Vec::from_iter(view.shown().map(|(id, _)| id));
        let mut figure = Self { columns: choose_columns(&scene, &servers), ..Self::default() };
        for side in sides(view).unwrap_or_else(|| vec![servers]) {
            if let Some(above) = figure.rows.last_mut() {
                above.split.is = true;
            }
            for id in side {
                let row = rows::basic_row(&scene, id, &figure.columns);
                figure.rows.push(Row { note: Vec::from_iter(describe_lag(&scene, id)), ..row });
            }
        }
        figure.spoken = figure.sentences();
        figure
    }
}

fn choose_columns(scene: &Scene<'_>, servers: &[NodeId]) -> Vec<Column> {
    let first = columns::last_session_index(scene, servers) + 1;
    let last = servers.iter().map(|id| scene.log(*id).last()).max().unwrap_or(0);
    let commit = scene.view.commit.min(last);

    // List the indexes from the most important to the least.
    let mut wanted = vec![last, commit, commit + 1, commit + 2];
    wanted.extend(servers.iter().filter_map(|id| first_conflict_with_commits(scene, *id)));
    wanted.extend(typed_writes(scene));
    wanted.extend(servers.iter().map(|id| scene.log(*id).last()));
    wanted.extend((commit.saturating_sub(RECENT_ENTRIES)..commit).rev());

    // An index can add two columns, because it cuts a gap in two. So try it, and take it back if they do not fit.
    let mut chosen = Vec::new();
    for index in wanted {
        if (first..=last).contains(&index)
            && let Err(position) = chosen.binary_search(&index)
        {
            chosen.insert(position, index);
            if columns::with_gaps(&chosen, last, None).len() > COLUMNS_MAX {
                chosen.remove(position);
            }
        }
    }
    columns::with_gaps(&chosen, last, None)
}

/// Returns the first index from which a server's log conflicts with the committed entries.
fn first_conflict_with_commits(scene: &Scene<'_>, id: NodeId) -> Option<u64> {
    let (_, best_informed) = scene.view.nodes().max_by_key(|(_, node)| node.noted.commit)?;
    let log = scene.log(id);
    let conflicts = |index: &u64| {
        let committed_term = best_informed.noted.log.term(*index);
        committed_term != 0 && committed_term != log.term(*index)
    };
    let last = log.last().min(best_informed.noted.commit);
    (log.first()..=last).rev().take_while(conflicts).last()
}

/// Returns the indexes of the recent writes that the user has typed, each client's newest first. They are recognised by
/// their values: only people write words.
fn typed_writes(scene: &Scene<'_>) -> Vec<u64> {
    let tables = scene.recording.tables();
    let mut indexes = Vec::new();
    for (client, operations) in tables.operations.clients() {
        let begun = operations.partition_point(|operation| operation.asked.event < scene.events);
        for operation in operations[..begun].iter().rev().take(RECENT_OPERATIONS) {
            if tables.entries.command(client, operation.number).as_ref().is_some_and(writes_word)
                && let Some(request) = tables.entries.request_of(client, operation.number)
                && let Some((index, _)) = request.entry
            {
                indexes.push(index);
            }
        }
    }
    indexes
}

/// Compares a server's log with the committed entries.
fn describe_lag(scene: &Scene<'_>, id: NodeId) -> Option<Token> {
    if scene.is_wiped(id) {
        return None;
    }
    let last = scene.log(id).last();
    match first_conflict_with_commits(scene, id) {
        // With a bug, the conflicting entries may never be replaced.
        Some(_) if scene.recording.tables().has_bugs => Some(Token::Fault("conflicts with a commit".into())),
        Some(first) => Some(Token::Fault(format!("{} to be replaced", last + 1 - first))),
        None => {
            // One missing entry is usual, because a leader does not wait for all followers.
            let missing = scene.view.commit.saturating_sub(last);
            if missing > 1 { Some(Token::Text(format!("lacks {missing} entries"))) } else { None }
        }
    }
}
