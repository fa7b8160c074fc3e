//! Demands progress during the faults: if nothing changes for a long time, and a majority is connected, an operation
//! must succeed.
//!
//! `Programs` passes each event of the fault window to [`Majority`]. A *change* is a fault or a repair of a server or a
//! link, or a change of the members. Each change restarts the wait, and so does each `ok` in the clients' history. Any
//! other entry of the history shows that a client still tries, and triggers the check. Nothing is demanded before the
//! first success. Only voters count: those that the servers' facts show, or else those of the cluster file.
//!
//! ```text
//! three servers, with a time limit of 10 s
//!  1 s   an operation succeeds
//!  2 s   the link between S1 and S2 is cut   the wait begins again
//! 12 s   an operation fails                  allowed: only 10 s have passed
//! 13 s   an operation fails                  violation: S1 and S3 are a connected majority
//! ```

use super::LIVENESS;
use super::history::entry_type;
use crate::facts::StablePeriod;
use crate::history::entry::EntryType;
use crate::{Breach, BreachKind};
use raftbox_event::units::seconds;
use raftbox_event::{Cause, DiskFault, Effect, Endpoint, Event, Micros, NodeId, Operation, Signal, is_client, names};
use raftbox_observe::facts::RaftNodes;
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::Roster;
use raftbox_observe::{EventRef, Observed};
use std::collections::{BTreeMap, BTreeSet};

/// An operation that succeeds this long after a change of the members has brought that change to a majority.
const MEMBERSHIP_SPREAD_TIME: Micros = 1_000_000;

/// Says that some servers, which should vote, did not. Returns `None` if there are none.
#[must_use]
pub fn describe_non_voters(servers: NodeSet) -> Option<String> {
    let list = names(servers.iter().map(Endpoint::Node));
    match servers.len() {
        0 => None,
        1 => Some(format!("{list} was not a voter yet")),
        _ => Some(format!("{list} were not voters yet")),
    }
}

/// A list of the voters and learners that a majority can still believe in.
#[derive(Clone, Debug, Default)]
struct PossibleRoster {
    roster: Roster,
    /// `None` for the newest list.
    replaced_at: Option<Micros>,
}

/// Follows which servers work and reach each other, and when the clients last succeeded.
#[derive(Clone, Debug, Default)]
pub(super) struct Majority {
    /// The time in which a connected majority must answer.
    time_limit: Micros,
    /// The Raft group of each server, from S1 on.
    server_groups: Vec<usize>,
    /// Whether each server that has started works.
    is_up: BTreeMap<NodeId, bool>,
    /// The servers that a fault of their disk may still hinder.
    faulty_disks: BTreeSet<NodeId>,
    /// The links that are down, each as its sender and its receiver.
    cut_links: BTreeSet<(Endpoint, Endpoint)>,
    /// Progress is demanded only of servers that are a majority by each of these.
    rosters: Vec<PossibleRoster>,
    last_success_at: Option<Micros>,
    last_change_at: Micros,
    last_event: EventRef,
    /// The first violation.
    breach: Option<Breach>,
    /// Describes the first standstill that would be a violation if all servers of the cluster file were voters.
    standstill_without_voters: Option<String>,
}

impl Majority {
    pub(super) fn new(time_limit: Micros, server_groups: Vec<usize>) -> Self {
        Self { time_limit, server_groups, rosters: vec![PossibleRoster::default()], ..Self::default() }
    }

    pub(super) fn breach(&self) -> Option<&Breach> {
        self.breach.as_ref()
    }

    pub(super) fn standstill_without_voters(&self) -> Option<&str> {
        self.standstill_without_voters.as_deref()
    }

    /// Makes the last event a change.
    pub(super) fn restart_wait(&mut self) {
        self.last_change_at = self.last_event.at;
    }

    /// Returns the time since the last change, if a majority was connected for so long that it must have a leader.
    pub(super) fn stable_period(&self, nodes: &RaftNodes) -> Option<StablePeriod> {
        if self.last_event.at - self.last_change_at <= self.time_limit {
            return None;
        }
        let majority = self.find_connected_majority(nodes)?;

        // A server that reaches only a part of this majority can lead too.
        let reaches_majority = |node: &NodeId| {
            majority.iter().any(|other| !self.cut_links.contains(&(Endpoint::Node(*node), Endpoint::Node(*other))))
        };
        Some(StablePeriod {
            since: self.last_change_at,
            end: self.last_event,
            servers: self.servers_up().filter(reaches_majority).collect(),
            is_long: true,
            is_final: false,
        })
    }

    /// Processes the next event. `roster` has the members after it.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, roster: &Roster) {
        self.last_event = observed.moment();
        if self.apply_change(observed, roster) {
            self.restart_wait();
        }
    }

    /// Updates the links, servers and members. Returns whether the event is a change.
    fn apply_change(&mut self, observed: &Observed<'_>, roster: &Roster) -> bool {
        let node = observed.event.node().unwrap_or_default();
        match *observed.event {
            Event::Cause(Cause::Link { from, to, up: true }) => {
                self.cut_links.remove(&(from, to));
            }
            Event::Cause(Cause::Link { from, to, up: false }) => {
                self.cut_links.insert((from, to));
            }
            _ if is_client(node) => return false,

            Event::Cause(Cause::Boot { .. } | Cause::Resume { .. }) => {
                self.is_up.insert(node, true);
            }
            // `Decide` injects a fault into a call of the server, such as a crash or a failed write.
            Event::Cause(
                Cause::Crash { .. }
                | Cause::Pause { .. }
                | Cause::Signal { signal: Signal::Terminate, .. }
                | Cause::Decide { .. },
            )
            | Event::Effect(Effect::Exited { .. } | Effect::Trapped { .. }) => {
                self.is_up.insert(node, false);
            }
            // A fault of a clock only restarts the wait.
            Event::Cause(Cause::Clock { .. }) => {}

            Event::Cause(Cause::Disk { fault: DiskFault::BackedUp, .. }) => return false,
            Event::Cause(Cause::Disk { fault: DiskFault::Swapped { with }, .. }) => {
                self.faulty_disks.extend([node, with]);
            }
            Event::Cause(Cause::Disk { .. } | Cause::Synced { status: ..0, .. }) => {
                self.faulty_disks.insert(node);
            }

            // The operator installs a new server, or changes the members.
            _ => match Operation::of(observed.event) {
                Some((_, Operation::Installs { .. })) => {
                    self.faulty_disks.remove(&node);
                }
                Some((_, operation)) if operation.is_change() => self.add_roster(observed.at, roster),
                _ => return false,
            },
        }
        true
    }

    fn add_roster(&mut self, now: Micros, roster: &Roster) {
        // A change at the start gives the first members, so no server believes in earlier ones.
        if now == 0 {
            self.rosters.clear();
        }
        for earlier in &mut self.rosters {
            earlier.replaced_at.get_or_insert(now);
        }
        self.rosters.push(PossibleRoster { roster: *roster, replaced_at: None });
    }

    /// Processes the entry of the history that the last event has printed.
    pub(super) fn add_entry(&mut self, entry: &str, nodes: &RaftNodes) {
        let Some(kind) = entry_type(entry) else { return };

        let now = self.last_event.at;
        if kind == EntryType::Ok {
            self.last_success_at = Some(now);
            self.rosters.retain(|roster| roster.replaced_at.is_none_or(|at| now < at + MEMBERSHIP_SPREAD_TIME));
            return;
        }

        let Some(last_success_at) = self.last_success_at else { return };
        let waited = now - last_success_at.max(self.last_change_at);
        if waited <= self.time_limit || self.breach.is_some() {
            return;
        }

        let standstill = format!("no operation has succeeded for {}", seconds(waited));
        if let Some(majority) = self.find_connected_majority(nodes) {
            let servers = names(majority.iter().copied().map(Endpoint::Node));
            let sentence = format!("{standstill}, although {servers} are a connected majority");
            let breach = Breach::new(LIVENESS, self.last_event, sentence);
            self.breach = Some(breach.kind(BreachKind::Standstill).involving(majority));
        } else if self.standstill_without_voters.is_none()
            && let Some(servers) = self.find_connected_majority(&RaftNodes::default())
        {
            let is_non_voter = |node: &NodeId| nodes.voters(*node).is_some_and(|voters| !voters.has(*node));
            let remark = describe_non_voters(servers.into_iter().filter(is_non_voter).collect());
            self.standstill_without_voters = remark.map(|remark| format!("{standstill}, but {remark}"));
        }
    }

    fn servers_up(&self) -> impl Iterator<Item = NodeId> {
        self.is_up.iter().filter(|(_, is_up)| **is_up).map(|(node, _)| *node)
    }

    /// Returns a majority of healthy servers with all links between them and to the clients.
    fn find_connected_majority(&self, nodes: &RaftNodes) -> Option<Vec<NodeId>> {
        let healthy: Vec<NodeId> = self.servers_up().filter(|node| !self.faulty_disks.contains(node)).collect();

        // There are at most nine servers, so try each subset. Each bit of `mask` selects one server.
        for mask in 0..(1_u32 << healthy.len()) {
            let selected = (0..healthy.len()).filter(|index| mask & (1 << index) != 0);
            let subset: Vec<NodeId> = selected.map(|index| healthy[index]).collect();
            if self.are_connected(&subset) && self.is_majority(&subset, nodes) {
                return Some(subset);
            }
        }
        None
    }

    /// Whether no link is cut among these servers and the clients.
    fn are_connected(&self, servers: &[NodeId]) -> bool {
        let is_needed = |end: &Endpoint| is_client(end.program()) || servers.contains(&end.program());
        !self.cut_links.iter().any(|(from, to)| is_needed(from) && is_needed(to))
    }

    /// Whether these servers are a majority of each Raft group, since an operation can need any group.
    fn is_majority(&self, servers: &[NodeId], nodes: &RaftNodes) -> bool {
        let servers: NodeSet = servers.iter().copied().collect();
        (1..).zip(&self.server_groups).all(|(server, group)| {
            let mut machines = self.machines_in_use(*group);
            if let Some(voters) = nodes.voters(server) {
                if !nodes.has_quorum(server, servers) {
                    return false;
                }
                machines = machines & voters;
            }
            self.rosters.iter().all(|possible| possible.roster.is_majority(machines, servers))
        })
    }

    /// The machines of a group on which a server has started, or the operator has installed one.
    fn machines_in_use(&self, group: usize) -> NodeSet {
        let is_installed = |node| self.rosters.iter().any(|possible| possible.roster.server(node).installs > 0);
        let machines = (1..).zip(&self.server_groups).filter(|(_, other)| **other == group).map(|(node, _)| node);
        machines.filter(|node| self.is_up.contains_key(node) || is_installed(*node)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::SERVERS_MAX;

    /// Whether this run is a violation, with three servers and a time limit of 10: an operation succeeds at time 1, the
    /// links `cuts` go down at time 2, and the next operation ends at the time `at` with the type `result`.
    fn fails(cuts: &[(NodeId, NodeId)], at: Micros, result: &str) -> bool {
        let entries = ["ok", result].map(|kind| format!(r#"{{"process": 0, "type": "{kind}", "f": "read"}}"#));
        let [first, last] = [0, 1]
            .map(|place| Event::Effect(Effect::Printed { node: SERVERS_MAX + 1, line: entries[place].as_bytes() }));
        let boots = (1..=3).map(|node| (0, Event::Cause(Cause::Boot { node, survivors: Vec::new() })));
        let cut = |&(from, to): &(NodeId, NodeId)| Cause::Link {
            from: Endpoint::Node(from),
            to: Endpoint::Node(to),
            up: false,
        };
        let mut majority = Majority::new(10, vec![0; 3]);
        for (at, event) in
            boots.chain([(1, first)]).chain(cuts.iter().map(|link| (2, Event::Cause(cut(link))))).chain([(at, last)])
        {
            majority.observe(&Observed { index: at, at, event: &event, note: None }, &Roster::default());
            if let Event::Effect(Effect::Printed { line, .. }) = event {
                majority.add_entry(str::from_utf8(line).unwrap(), &RaftNodes::default());
            }
        }
        majority.breach().is_some()
    }

    #[test]
    fn each_group_needs_its_own_majority() {
        let mut majority = Majority::new(10, vec![0, 0, 0, 1]);
        majority.is_up.extend((1..=4).map(|node| (node, true)));
        let nodes = RaftNodes::default();
        assert!(majority.is_majority(&[1, 2, 4], &nodes) && !majority.is_majority(&[1, 2, 3], &nodes));
    }

    #[test]
    fn only_a_connected_majority_must_answer() {
        assert!(fails(&[(1, 2), (2, 1)], 13, "fail"));
        assert!(!fails(&[(1, 2), (2, 1)], 12, "fail") && !fails(&[(1, 2), (2, 1)], 13, "ok"));
        // Each pair of servers has a cut link, so no majority is connected.
        assert!(!fails(&[(1, 2), (2, 3), (3, 1)], 13, "fail"));
    }
}
