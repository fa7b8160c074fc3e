//! Finds the parts of the nodes' logs that Raft has not written during the run: old data, and the entries of a rescue.

use super::step::FactStep;
use raftbox_abi::note::{EntryKind, Role};
use raftbox_observe::EventRef;
use raftbox_observe::facts::Change;
use std::collections::BTreeSet;

/// The logs that the nodes of a group had before the run. No rule can judge an index up to the end of the longest one.
///
/// For example, S1 starts with a log up to 14@5, and S2 with one up to 13@5. S2 can then get 14@5 from S1, or lead and replace it with
/// 14@6. So the judge takes both logs for the same base up to 14, and compares the entries from 15 on.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct OldLogs {
    /// The index and the term at which the longest one ends.
    pub(super) end: (u64, u64),
    /// Whether some node has an entry of a later term within that length, as with 14@6.
    pub(super) diverge: bool,
}

impl OldLogs {
    pub(super) fn find(steps: &[FactStep<'_>]) -> Self {
        let mut started = BTreeSet::new();
        let mut entries = BTreeSet::new();
        let mut end = (0, 0);
        let mut has_had_leader = false;
        for step in steps {
            match step.change {
                Change::Append { index, term, .. } => drop(entries.insert((index, term))),
                Change::Role { role: Role::Leader, .. } => has_had_leader = true,
                // Nobody can have sent this snapshot, so the program imports a backup.
                Change::Install { index, term, .. } if !has_had_leader && entries.insert((index, term)) => {
                    end = end.max((index, term));
                }
                Change::Start(start) if started.insert(step.life.id) => {
                    // The start of a founder describes its only entry. And a backup from this run ends with a known one.
                    let is_founding = start.last.0 == 1 && start.voters.is_some();
                    if entries.insert(start.last) && !is_founding && start.last.0 > 0 {
                        end = end.max(start.last);
                    }
                }
                _ => {}
            }
        }
        Self { end, diverge: entries.iter().any(|(index, term)| (1..=end.0).contains(index) && *term > end.1) }
    }
}

/// Returns the restarts with a committed change of members that no node has appended. Only a user can have written that.
pub(super) fn rescues(steps: &[FactStep<'_>]) -> Vec<EventRef> {
    let mut started = BTreeSet::new();
    let mut changes = BTreeSet::new();
    let mut rescues = Vec::new();
    for step in steps {
        match step.change {
            Change::Append { index, term, kind: EntryKind::Config, .. } => drop(changes.insert((index, term))),
            Change::Start(start) => {
                let is_first = started.insert(step.life.id);
                if is_first {
                    changes.insert(start.last);
                } else if start.ends_with_committed_change && changes.insert(start.last) {
                    rescues.push(step.moment);
                }
            }
            _ => {}
        }
    }
    rescues
}
