//! Chooses the columns of a figure. Each index has one, but sessions at the start of the logs and the unimportant parts of long logs are folded.

use super::model::{Column, EntryState};
use super::scene::Scene;
use raftbox_abi::note::EntryKind;
use raftbox_event::NodeId;
use raftbox_observe::nodes::Log;
use raftbox_scenario::teaching::Detail;
use std::collections::BTreeSet;

/// The most indexes that all get a column.
const ALL: u64 = 12;
/// The number of indexes of longer logs that get one.
const CHOSEN: usize = 6;
/// The most indexes that are searched for a difference.
const SEARCHED: u64 = 10_000;

impl Scene<'_> {
    /// Returns the last index of the committed sessions at the start of some servers' logs. Empty entries can stand between them.
    pub(super) fn sessions(&self, ids: &[NodeId]) -> u64 {
        let (entries, mut last) = (&self.recording.tables().entries, 0);
        let holders = Vec::from_iter(ids.iter().copied().filter(|id| self.log(*id).last() > 0));
        let shortest = holders.iter().map(|id| self.log(*id).last()).min().unwrap_or(0);
        for index in 1..=shortest.min(self.view.commit) {
            let term = entries.newest(index, u64::MAX).unwrap_or(0);
            if holders.iter().any(|id| self.log(*id).first() <= index && self.log(*id).term(index) != term) {
                break;
            } else if self.entry(holders[0], index, term).state == EntryState::Folded {
                last = index;
            } else if entries.get(index, term).is_none_or(|entry| entry.kind != EntryKind::Noop) {
                break;
            }
        }
        last
    }
}

/// Returns the first index at which two logs have entries of different terms.
fn conflict(one: &Log, other: &Log) -> Option<u64> {
    let last = one.last().min(other.last());
    let first = one.first().max(other.first()).max(last.saturating_sub(SEARCHED));
    (first..=last).find(|index| one.term(*index) != other.term(*index))
}

/// Returns the columns for the logs of some servers. `compared` has the indexes that a decision compares.
pub(super) fn of(
    now: &Scene<'_>,
    before: &Scene<'_>,
    ids: &[NodeId],
    compared: impl Iterator<Item = u64>,
) -> Vec<Column> {
    let logs = Vec::from_iter(ids.iter().map(|id| now.log(*id)));
    let last = ids.iter().map(|id| now.log(*id).last().max(before.log(*id).last())).max().unwrap_or(0);
    let differs = logs.iter().flat_map(|one| logs.iter().filter_map(|other| conflict(one, other))).min();
    let marked = match now.parts.entry {
        None if now.parts.has(Detail::Conflict) => differs,
        named => named,
    };
    let folded = now.parts.from.map_or_else(|| now.sessions(ids), |from| from - 1).min(last);
    let mut single = BTreeSet::new();
    if last - folded <= ALL {
        single.extend(folded + 1..=last);
    } else {
        let replaced = ids.iter().filter_map(|id| conflict(now.log(*id), before.log(*id)));
        let ends = logs.iter().map(|log| log.last());
        let snapshots = logs.iter().map(|log| log.first() - 1);
        // The most important indexes come first.
        let wanted = marked.into_iter().chain(compared).chain([last]).chain(replaced).chain(differs);
        let near = marked.unwrap_or(last);
        for index in wanted.chain(ends).chain(snapshots).chain([near.saturating_sub(1), near.saturating_add(1)]) {
            if single.len() < CHOSEN && (folded + 1..=last).contains(&index) {
                single.insert(index);
            }
        }
    }
    around(&Vec::from_iter(single), last, marked)
}

/// Returns a column for each of these rising indexes, and one for each gap between them up to the last index.
pub(super) fn around(single: &[u64], last: u64, marked: Option<u64>) -> Vec<Column> {
    let (mut columns, mut next) = (Vec::new(), 1);
    for &index in single {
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
