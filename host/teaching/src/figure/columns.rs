//! Chooses the columns for the logs in a figure, which has one row for each server.
//!
//! In short logs, each index has a column. In long logs, only the important indexes do, and each gap between them is
//! folded into one column. The entries at the start that only register the sessions of clients are always folded.
//!
//! ```text
//! 40 entries; the logs differ from 31 on, and one of them ends at 35
//! 1–30  31  32–34  35  36–38  39  40
//! ```

use super::model::{Column, EntryState};
use super::scene::Scene;
use raftbox_abi::note::EntryKind;
use raftbox_event::NodeId;
use raftbox_observe::nodes::Log;
use raftbox_scenario::teaching::Detail;
use std::collections::BTreeSet;

/// The most indexes that all get a column.
const SHORT_LOG_MAX: u64 = 12;
/// The number of indexes that get a column of their own if the logs are longer.
const CHOSEN_MAX: usize = 6;
/// The most indexes that are searched for a conflict.
const SEARCHED_MAX: u64 = 10_000;

/// Returns the columns for the logs of some servers. `compared` has the indexes that the figure's decision compares.
///
/// The columns also have room for the entries that were deleted since the state `before`.
pub(super) fn choose(
    now: &Scene<'_>,
    before: &Scene<'_>,
    servers: &[NodeId],
    compared: impl Iterator<Item = u64>,
) -> Vec<Column> {
    let logs = Vec::from_iter(servers.iter().map(|id| now.log(*id)));
    let last = servers.iter().map(|id| now.log(*id).last().max(before.log(*id).last())).max().unwrap_or(0);
    let conflict = logs.iter().flat_map(|one| logs.iter().filter_map(|other| first_conflict(one, other))).min();

    // A lesson can name the index to mark, and the first index to show.
    let marked = match now.parts.entry {
        None if now.parts.has(Detail::Conflict) => conflict,
        named => named,
    };
    let last_folded = match now.parts.from {
        Some(first_shown) => first_shown - 1,
        None => last_session_index(now, servers),
    };
    let last_folded = last_folded.min(last);
    let unfolded = last_folded + 1..=last;
    if last - last_folded <= SHORT_LOG_MAX {
        return with_gaps(&Vec::from_iter(unfolded), last, marked);
    }

    // List the indexes from the most important to the least.
    let mut wanted = Vec::from_iter(marked);
    wanted.extend(compared);
    wanted.push(last);
    wanted.extend(servers.iter().filter_map(|id| first_conflict(now.log(*id), before.log(*id))));
    wanted.extend(conflict);
    wanted.extend(logs.iter().map(|log| log.last()));
    wanted.extend(logs.iter().map(|log| log.first() - 1));
    let focus = marked.unwrap_or(last);
    wanted.extend([focus.saturating_sub(1), focus.saturating_add(1)]);

    let mut chosen = BTreeSet::new();
    for index in wanted {
        if chosen.len() < CHOSEN_MAX && unfolded.contains(&index) {
            chosen.insert(index);
        }
    }
    with_gaps(&Vec::from_iter(chosen), last, marked)
}

/// Returns a column for each of these ascending indexes, and one for each gap between them up to the last index.
pub(super) fn with_gaps(indexes: &[u64], last: u64, marked: Option<u64>) -> Vec<Column> {
    let mut columns = Vec::new();
    let mut next = 1;
    for &index in indexes {
        if next < index {
            columns.push(Column { first: next, last: index - 1, marked: false });
        }
        columns.push(Column { first: index, last: index, marked: marked == Some(index) });
        next = index.saturating_add(1);
    }
    if next <= last {
        columns.push(Column { first: next, last, marked: false });
    }
    columns
}

/// Returns the last of the committed entries at the start of these servers' logs that only register sessions; 0 if
/// there is none. No-op entries can stand between them.
pub(super) fn last_session_index(scene: &Scene<'_>, servers: &[NodeId]) -> u64 {
    let entries = &scene.recording.tables().entries;
    let with_entries = Vec::from_iter(servers.iter().copied().filter(|id| scene.log(*id).last() > 0));
    let shortest = with_entries.iter().map(|id| scene.log(*id).last()).min().unwrap_or(0);

    let mut last_session = 0;
    for index in 1..=shortest.min(scene.view.commit) {
        let term = entries.newest(index, u64::MAX).unwrap_or(0);
        let has_other_entry = |id: &NodeId| scene.log(*id).first() <= index && scene.log(*id).term(index) != term;
        if with_entries.iter().any(has_other_entry) {
            break;
        }

        let is_session = scene.entry(with_entries[0], index, term).state == EntryState::Folded;
        if is_session {
            last_session = index;
        } else if entries.get(index, term).is_none_or(|entry| entry.kind != EntryKind::Noop) {
            break;
        }
    }
    last_session
}

/// Returns the first index at which two logs have entries of different terms.
fn first_conflict(one: &Log, other: &Log) -> Option<u64> {
    let last = one.last().min(other.last());
    let first = one.first().max(other.first()).max(last.saturating_sub(SEARCHED_MAX));
    (first..=last).find(|index| one.term(*index) != other.term(*index))
}
