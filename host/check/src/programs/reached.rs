//! Counts what the output of programs shows: the operations of clients, changes of leader, and installed snapshots.

use super::history::{entry_type, word};
use crate::history::entry::EntryType;
use raftbox_abi::note::Role;
use raftbox_event::{Event, Input, NodeId, Operation, printable};
use raftbox_observe::facts::{self, RaftFact};
use raftbox_observe::logs::progress::Report;
use raftbox_observe::logs::{Logs, Meaning, Reported};
use std::collections::{BTreeMap, BTreeSet};

/// The most names. A broken history could have a new one in each line.
const NAMES_MAX: usize = 32;

#[derive(Clone, Debug, Default)]
pub(super) struct Reached {
    counts: BTreeMap<String, u64>,
    /// The servers that lead, each with its group.
    leaders: BTreeSet<(NodeId, String)>,
    /// The groups that have had a leader.
    led_groups: BTreeSet<String>,
    /// Whether a fact has given the commit index of a server.
    pub(super) has_commit_facts: bool,
    changes: u64,
    /// Whether the client's default request to delete has succeeded, if the client has tried it.
    pub(super) can_delete: Option<bool>,
    /// The installed snapshots by the logs, and by the facts. A server can report one in both ways.
    snapshots: u64,
    install_facts: u64,
}

impl Reached {
    /// Makes a name known, and counts it once or not at all.
    pub(super) fn add(&mut self, name: &str, count: bool) {
        if self.counts.len() < NAMES_MAX || self.counts.contains_key(name) {
            *self.counts.entry(printable(name).into_owned()).or_default() += u64::from(count);
        }
    }

    /// Processes the next event, with its meaning in the log.
    pub(super) fn observe(
        &mut self,
        event: &Event<'_>,
        reported: Option<&Reported>,
        report: Option<&Report>,
        logs: &Logs,
    ) {
        self.snapshots += u64::from(report == Some(&Report::Snapshot));
        self.install_facts += u64::from(
            RaftFact::of(event).is_some_and(|(_, fact)| matches!(fact.change, facts::Change::Install { .. })),
        );
        if let Some(Reported { node, server, meaning, .. }) = reported {
            self.has_commit_facts |= *meaning == Meaning::Commit && facts::text(event).is_some();
            // With one group, a name in the log can be that of the server.
            let group = if logs.has_several_groups() { logs.group(*node) } else { "" };
            if server.role != Some(Role::Leader) {
                self.leaders.remove(&(*node, group.into()));
            } else if self.leaders.insert((*node, group.into())) {
                self.changes += u64::from(!self.led_groups.insert(group.into()));
            }
        }
        if let Some(Input::Boot { node, .. } | Input::Operate { node, operation: Operation::Installs { .. } }) =
            event.input()
        {
            self.leaders.retain(|(server, _)| *server != node);
        }
    }

    /// Counts an entry of the history.
    pub(super) fn operation(&mut self, entry: &str) {
        if let Some(f) = word(entry, "f").or_else(|| word(entry, "op")) {
            self.add(&format!("{f} operations"), entry_type(entry) == Some(EntryType::Ok));
        }
    }

    /// Returns the counts. Only Raft servers can have leaders and snapshots.
    pub(super) fn counts(&self, is_raft: bool) -> BTreeMap<String, u64> {
        let raft =
            [("changes of leader", self.changes), ("snapshots installed", self.snapshots.max(self.install_facts))];
        let raft =
            raft.into_iter().filter(|(_, count)| is_raft || *count > 0).map(|(name, count)| (name.to_owned(), count));
        self.counts.clone().into_iter().chain(raft).collect()
    }
}
