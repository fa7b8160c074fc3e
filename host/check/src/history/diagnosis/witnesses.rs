//! The servers behind the answers of a history, with their restarts, snapshots and terms.
//!
//! All times are those of the history. A change at time 7 has happened after entry 7, and before entry 8.

use crate::history::Operation;
use raftbox_event::NodeId;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The origin of one answer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Witness {
    /// The server whose packet has brought the answer.
    pub(crate) server: NodeId,
    /// The sender of the last packet before that reply, if it is a server.
    pub(crate) prompted_by: Option<NodeId>,
    /// The time of the last packet from another server before that reply. It is `None` if there was none at all.
    pub(crate) heard_peer_at: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    Starts,
    /// A snapshot from which the server later starts has the state of this time.
    TakesSnapshot,
    InstallsSnapshot,
    Leads {
        term: u64,
    },
    StopsLeading,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Witnesses {
    /// For each entry of the history, from time 1 on.
    pub(crate) by_entry: Vec<Option<Witness>>,
    /// The changes of each kind are in the order of their times.
    pub(crate) changes: Vec<(u64, NodeId, Change)>,
    /// The requests of the failed compare-and-sets whose replies have reported another value.
    pub(crate) mismatches: BTreeSet<u64>,
    /// The time of the result of each request. A failed operation does not have it.
    pub(crate) results: BTreeMap<u64, u64>,
    pub(crate) faults_end: u64,
    /// Set if reads may be stale until that time.
    pub(crate) final_reads_after: Option<u64>,
}

impl Witnesses {
    /// Makes room for a further entry after the first `count` ones.
    pub(crate) fn insert_entry(&mut self, count: usize) {
        self.by_entry.insert(count, None);
        let heard_at = self.by_entry.iter_mut().flatten().filter_map(|witness| witness.heard_peer_at.as_mut());
        for time in heard_at.chain(self.changes.iter_mut().map(|(time, ..)| time)) {
            *time += u64::from(*time >= count as u64);
        }
    }

    pub(super) fn of(&self, operation: &Operation) -> Option<Witness> {
        let index = usize::try_from(*self.results.get(&operation.asked)?).ok()?.checked_sub(1)?;
        *self.by_entry.get(index)?
    }

    pub(super) fn server_of(&self, operation: &Operation) -> Option<NodeId> {
        Some(self.of(operation)?.server)
    }

    pub(super) fn is_mismatch(&self, failed: &Operation) -> bool {
        self.mismatches.contains(&failed.asked)
    }

    /// Whether the server of an operation took itself for the leader at its request.
    pub(super) fn went_to_leader(&self, operation: &Operation) -> bool {
        self.server_of(operation).is_some_and(|server| self.leadership(server, operation.asked).is_some())
    }

    /// Whether the server of an operation led at its request, and a later term had a leader before its answer.
    pub(super) fn was_deposed_during(&self, operation: &Operation) -> bool {
        let leadership = self.server_of(operation).and_then(|server| self.leadership(server, operation.asked));
        leadership.is_some_and(|(_, term)| self.has_later_leader(term, operation.returned_at()))
    }

    /// Whether a term after this one has had a leader before an entry.
    pub(super) fn has_later_leader(&self, term: u64, before: u64) -> bool {
        self.elections().any(|(time, other)| time < before && other > term)
    }

    /// Returns the time of the first such change of a server in a period.
    pub(super) fn first(&self, server: NodeId, wanted: Change, period: &Range<u64>) -> Option<u64> {
        let mut matches = self.changes.iter().filter(|(_, node, change)| (*node, *change) == (server, wanted));
        matches.find_map(|(time, ..)| period.contains(time).then_some(*time))
    }

    /// Returns the time of its election and its term, if a server takes itself for the leader before an entry.
    pub(super) fn leadership(&self, server: NodeId, before: u64) -> Option<(u64, u64)> {
        let earlier = self.changes.iter().filter(|(time, node, _)| *node == server && *time < before);
        let mut roles = earlier.filter(|(.., change)| matches!(change, Change::Leads { .. } | Change::StopsLeading));
        match roles.next_back()? {
            (time, _, Change::Leads { term }) => Some((*time, *term)),
            _ => None,
        }
    }

    /// Returns the time and the term of each election.
    pub(super) fn elections(&self) -> impl Iterator<Item = (u64, u64)> {
        self.changes.iter().filter_map(|(time, _, change)| match change {
            Change::Leads { term } => Some((*time, *term)),
            _ => None,
        })
    }
}
