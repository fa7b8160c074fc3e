//! Finds the entries in the nodes' logs that Raft has not written during the run: old data, and changes of the members
//! that a user has forced. The rules of Raft do not hold for these.
//!
//! The input is the *facts* of one Raft group: the lines in which its nodes report their steps. `14@5` is the entry at
//! index 14 with term 5.

use super::step::{FactStep, Life};
use raftbox_abi::note::{EntryKind, Role};
use raftbox_observe::facts::Change;
use std::collections::BTreeSet;

/// The logs that the nodes of a group had before the run. No rule can judge an index up to the end of the longest one.
///
/// For example, S1 starts with a log up to 14@5, and S2 with one up to 13@5. S2 can then get 14@5 from S1, or lead and
/// replace it with 14@6. So the judge takes both logs for the same base up to 14, and compares the entries from 15 on.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct OldLogs {
    /// The index and the term at which the longest one ends.
    pub(super) end: (u64, u64),
    /// Whether some node has an entry of a later term within that length, as with 14@6.
    pub(super) diverge: bool,
}

impl OldLogs {
    pub(super) fn find(steps: &[FactStep<'_>]) -> Self {
        let mut started_ids = BTreeSet::new();
        // Each entry that any node has had so far, as its index and its term.
        let mut known_entries = BTreeSet::new();
        let mut end = (0, 0);
        let mut has_had_leader = false;
        for step in steps {
            match step.change {
                Change::Append { index, term, .. } => {
                    known_entries.insert((index, term));
                }
                Change::Role { role: Role::Leader, .. } => has_had_leader = true,
                // Nobody can have sent this snapshot, so the program imports a backup.
                Change::Install { index, term, .. } if !has_had_leader && known_entries.insert((index, term)) => {
                    end = end.max((index, term));
                }
                // The first start of a node.
                Change::Start(start) if started_ids.insert(step.life.id) => {
                    let (last_index, _) = start.last;
                    // A backup from this run ends with a known entry.
                    let is_from_this_run = !known_entries.insert(start.last);
                    // A node that bootstraps the cluster has one entry, which its start describes.
                    let is_bootstrap = last_index == 1 && start.voters.is_some();
                    if last_index > 0 && !is_from_this_run && !is_bootstrap {
                        end = end.max(start.last);
                    }
                }
                _ => {}
            }
        }

        let (end_index, end_term) = end;
        let diverge = known_entries.iter().any(|(index, term)| (1..=end_index).contains(index) && *term > end_term);
        Self { end, diverge }
    }
}

/// Returns the lives that begin with a committed change of the members that no node has appended. Only a user can
/// have written that, for example to recover from the loss of a majority.
pub(super) fn find_overrides<'a>(steps: &[FactStep<'a>]) -> Vec<Life<'a>> {
    let mut started_ids = BTreeSet::new();
    let mut known_changes = BTreeSet::new();
    let mut overrides = Vec::new();
    for step in steps {
        match step.change {
            Change::Append { index, term, kind: EntryKind::Config, .. } => {
                known_changes.insert((index, term));
            }
            Change::Start(start) => {
                let is_first_start = started_ids.insert(step.life.id);
                if is_first_start {
                    known_changes.insert(start.last);
                } else if start.ends_with_committed_change && known_changes.insert(start.last) {
                    overrides.push(step.life);
                }
            }
            _ => {}
        }
    }
    overrides
}
