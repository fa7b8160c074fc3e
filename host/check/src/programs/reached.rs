//! Counts what the output of programs shows: the operations of clients, changes of leader, and installed snapshots.
//!
//! No property depends on these counts. They tell the user which situations the runs have reached: a pass says nothing
//! about snapshots if no server has installed one. `Programs` supplies the events, with what the log rules have found
//! in them. A *fact* is a line with `@raft`, in which a node reports one of its steps.

use super::history::{entry_type, string_field};
use crate::history::entry::EntryType;
use raftbox_abi::note::Role;
use raftbox_event::{Cause, Event, NodeId, Operation, printable};
use raftbox_observe::client_line::UnsentOperations;
use raftbox_observe::facts::{self, RaftFact};
use raftbox_observe::logs::progress::Report;
use raftbox_observe::logs::{Logs, Meaning, Reported};
use std::collections::{BTreeMap, BTreeSet};

/// The most names of requests. A broken history could have a new one in each line.
const NAMES_MAX: usize = 32;

/// The counts of one run.
#[derive(Clone, Debug, Default)]
pub(super) struct Reached {
    /// The number of successes of each kind of request that a client has tried.
    successes: BTreeMap<String, u64>,
    /// The servers that lead, each with the name of its Raft group.
    current_leaders: BTreeSet<(NodeId, String)>,
    /// The groups that have had a leader.
    led_groups: BTreeSet<String>,
    /// Whether a fact has given the commit index of a server.
    pub(super) has_commit_facts: bool,
    /// The elections that were won, without the first of each group.
    leader_changes: u64,
    /// Whether the client's default request to delete has succeeded, if the client has tried it.
    pub(super) can_delete: Option<bool>,
    /// The operations for which the built-in client has no request.
    pub(super) unsent: Option<UnsentOperations>,
    snapshots_in_logs: u64,
    snapshots_in_facts: u64,
}

impl Reached {
    /// Counts a request if it has succeeded. Its name is listed in any case, so that a count of 0 shows.
    pub(super) fn count_request(&mut self, name: &str, has_succeeded: bool) {
        if self.successes.len() < NAMES_MAX || self.successes.contains_key(name) {
            *self.successes.entry(printable(name).into_owned()).or_default() += u64::from(has_succeeded);
        }
    }

    /// Counts an entry of the history under the name of its operation, such as "read operations".
    pub(super) fn count_history_entry(&mut self, entry: &str) {
        if let Some(operation) = string_field(entry, "f").or_else(|| string_field(entry, "op")) {
            let has_succeeded = entry_type(entry) == Some(EntryType::Ok);
            self.count_request(&format!("{operation} operations"), has_succeeded);
        }
    }

    /// Processes the next event, with what it says about the role and the progress of a server.
    pub(super) fn observe(
        &mut self,
        event: &Event<'_>,
        role_report: Option<&Reported>,
        progress_report: Option<&Report>,
        logs: &Logs,
    ) {
        if progress_report == Some(&Report::Snapshot) {
            self.snapshots_in_logs += 1;
        }
        if RaftFact::of(event).is_some_and(|(_, fact)| matches!(fact.change, facts::Change::Install { .. })) {
            self.snapshots_in_facts += 1;
        }

        if let Some(Reported { node, server, meaning, .. }) = role_report {
            self.has_commit_facts |= *meaning == Meaning::Commit && facts::text(event).is_some();
            // With one group, a name in the log can be that of the server, so it is ignored.
            let group = if logs.has_several_groups() { logs.group(*node) } else { "" };
            self.record_role(*node, group, server.role);
        }

        // A server that restarts or is replaced stops leading without a line about that.
        if let Some(&Cause::Boot { node, .. } | &Cause::Operate { node, operation: Operation::Installs { .. } }) =
            event.cause()
        {
            self.current_leaders.retain(|(server, _)| *server != node);
        }
    }

    fn record_role(&mut self, node: NodeId, group: &str, role: Option<Role>) {
        if role != Some(Role::Leader) {
            self.current_leaders.remove(&(node, group.into()));
            return;
        }

        let is_newly_elected = self.current_leaders.insert((node, group.into()));
        if is_newly_elected {
            let is_first_leader = self.led_groups.insert(group.into());
            if !is_first_leader {
                self.leader_changes += 1;
            }
        }
    }

    /// Returns the counts. A count of 0 for leaders or snapshots is listed only if the servers are known to be Raft.
    pub(super) fn counts(&self, is_raft: bool) -> BTreeMap<String, u64> {
        // A server can report one snapshot in both ways, so the sum would be too high.
        let snapshots = self.snapshots_in_logs.max(self.snapshots_in_facts);

        let mut counts = self.successes.clone();
        for (name, count) in [("changes of leader", self.leader_changes), ("snapshots installed", snapshots)] {
            if is_raft || count > 0 {
                counts.insert(name.to_owned(), count);
            }
        }
        counts
    }
}
