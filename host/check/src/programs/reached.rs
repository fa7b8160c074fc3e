//! Counts what a cluster of programs has done. A run that passes has tested only that.

use super::exits::KILLED;
use super::history::word;
use raftbox_abi::note::Role;
use raftbox_event::{Cause, Change, Decision, Effect, Event, Input, NodeId, Operation, SERVERS_MAX, Signal, printable};
use raftbox_observe::facts::{self, RaftFact};
use raftbox_observe::logs::Reported;
use raftbox_observe::logs::progress::Report;
use std::collections::{BTreeMap, BTreeSet};

/// The most names. A broken history could have a new one in each line.
const NAMES_MAX: usize = 32;

#[derive(Clone, Debug, Default)]
pub(super) struct Reached {
    counts: BTreeMap<String, u64>,
    started: BTreeSet<NodeId>,
    /// The servers that lead.
    leaders: BTreeSet<NodeId>,
    /// The servers that have got SIGTERM since their start.
    terminating: BTreeSet<NodeId>,
    last_elected: Option<NodeId>,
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
    pub(super) fn observe(&mut self, event: &Event<'_>, reported: Option<&Reported>, report: Option<&Report>) {
        self.snapshots += u64::from(report == Some(&Report::Snapshot));
        self.install_facts += u64::from(
            RaftFact::of(event).is_some_and(|(_, fact)| matches!(fact.change, facts::Change::Install { .. })),
        );
        if let Some(Reported { node, server, .. }) = reported {
            if server.role != Some(Role::Leader) {
                self.leaders.remove(node);
            } else if self.leaders.insert(*node) {
                self.changes += u64::from(self.last_elected.replace(*node).is_some());
            }
        }
        self.count_kills(event);
        match *event {
            Event::Cause(Cause::Boot { node: node @ ..=SERVERS_MAX, .. }) if !self.started.insert(node) => {
                self.leaders.remove(&node);
                self.add("recoveries", true);
            }
            Event::Cause(Cause::Decide { decision: Decision::Chance { .. }, .. }) => self.add("failpoints fired", true),
            _ if let Some((node, operation)) = Operation::of(event) => self.count_operator(node, operation),
            _ => {}
        }
    }

    fn count_kills(&mut self, event: &Event<'_>) {
        let Some(node) = event.node() else { return };
        match event {
            Event::Cause(cause) => match cause.input() {
                Input::Signal { signal: Signal::Terminate, .. } => _ = self.terminating.insert(node),
                Input::Boot { .. } => _ = self.terminating.remove(&node),
                _ => {}
            },
            Event::Effect(Effect::Exited { code: KILLED, .. }) if self.terminating.remove(&node) => {
                self.add("shutdowns that needed SIGKILL", true);
            }
            Event::Effect(_) => {}
        }
    }

    fn count_operator(&mut self, node: NodeId, operation: Operation<'_>) {
        let name = |change| match change {
            Change::Add => "voters added",
            Change::AddLearner => "learners added",
            Change::Promote => "learners promoted",
            Change::Demote => "voters demoted",
            Change::Remove => "members removed",
        };
        match operation {
            Operation::Confirms(change) => self.add(name(change), true),
            Operation::Installs { .. } if self.started.remove(&node) => {
                self.leaders.remove(&node);
                self.add("machines reinstalled", true);
            }
            Operation::Moves => self.add("addresses changed", true),
            Operation::Upgrades(_) => self.add("servers upgraded", true),
            _ => {}
        }
    }

    /// Counts an entry of the history.
    pub(super) fn operation(&mut self, entry: &str) {
        if let Some(f) = word(entry, "f") {
            self.add(&format!("{f} operations"), word(entry, "type") == Some("ok"));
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
