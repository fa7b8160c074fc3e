//! Records how far each server has applied its log, and how far the cluster has committed it.
//!
//! A server that lags explains many stale answers, so the explanation of such a failure mentions it. The indexes come
//! from *facts*: steps of Raft that a server reports in a fixed text form.

use raftbox_event::{EventNumber, NodeId};
use raftbox_observe::facts::{Change, RaftFact};

/// The indexes that the facts of a run report.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// The name of the first Raft group that has reported a fact.
    group: Option<String>,
    /// With several groups, raftbox does not know which one has the key of an operation.
    has_several_groups: bool,
    /// Each new applied index of a server: the event, the server, and the index.
    applied: Vec<(EventNumber, NodeId, u64)>,
    /// Whether any server reports the entries that it applies.
    has_apply_facts: bool,
    /// Each new highest commit index of the cluster.
    committed: Vec<(EventNumber, u64)>,
}

impl Progress {
    pub(super) fn observe(&mut self, event: EventNumber, machine: NodeId, fact: &RaftFact<'_>) {
        let first_group = self.group.get_or_insert_with(|| fact.group.into());
        self.has_several_groups |= first_group != fact.group;
        self.has_apply_facts |= matches!(fact.change, Change::Apply { .. });

        match fact.change {
            Change::Start(start) => self.applied.push((event, machine, start.snapshot)),
            Change::Apply { index, .. } | Change::Install { index, .. } => self.applied.push((event, machine, index)),
            Change::Commit { index } if self.committed.last().is_none_or(|(_, highest)| index > *highest) => {
                self.committed.push((event, index));
            }
            _ => {}
        }
    }

    /// Returns a clause if a server had applied fewer entries before an event than the cluster had committed.
    pub(crate) fn describe_backlog(&self, server: NodeId, before: EventNumber) -> Option<String> {
        let (_, _, applied) = self.applied.iter().rfind(|(event, node, _)| *event < before && *node == server)?;
        let (_, committed) = self.committed.iter().rfind(|(event, _)| *event < before)?;

        let is_known = self.has_apply_facts && !self.has_several_groups;
        if !is_known || applied >= committed {
            return None;
        }
        Some(format!("S{server} had applied up to index {applied}, and {committed} was committed"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Describes the backlog of `server` after some facts. Each is a machine, its Raft group, and its step.
    fn backlog(facts: &[(NodeId, &str, Change<'_>)], server: NodeId) -> Option<String> {
        let mut progress = Progress::default();
        for (event, &(machine, group, change)) in EventNumber::enumerate(facts.iter()) {
            progress.observe(event, machine, &RaftFact { group, node: "1", change });
        }
        progress.describe_backlog(server, EventNumber::MAX)
    }

    #[test]
    fn a_server_is_behind_only_within_one_group() {
        let apply = |index| Change::Apply { index, hash: None };
        let facts = [(1, "a", Change::Commit { index: 9 }), (1, "a", apply(9)), (2, "a", apply(4))];
        assert_eq!(backlog(&facts, 2).unwrap(), "S2 had applied up to index 4, and 9 was committed");
        assert_eq!(backlog(&facts, 1), None);
        assert_eq!(backlog(&[facts[0], (2, "b", apply(4))], 2), None);
    }
}
