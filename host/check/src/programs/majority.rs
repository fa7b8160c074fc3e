//! Demands progress during the faults: if nothing changes for a long time, and a majority is connected, an operation must succeed.

use super::history::entry_type;
use super::{LIVENESS, is_entry};
use crate::facts::QuietTime;
use crate::history::entry::EntryType;
use crate::{Breach, BreachKind};
use raftbox_event::units::seconds;
use raftbox_event::{Cause, DiskFault, Effect, Endpoint, Event, Micros, NodeId, Operation, is_client, names};
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::Roster;
use raftbox_observe::{EventRef, Observed};
use std::collections::{BTreeMap, BTreeSet};

/// An operation that succeeds this long after a change of the members has brought that change to a majority.
const SPREAD: Micros = 1_000_000;

#[derive(Clone, Debug, Default)]
pub(super) struct Majority {
    /// The time in which it must answer.
    patience: Micros,
    /// The Raft group of each server.
    group_of: Vec<usize>,
    /// Whether each server that has started works.
    servers: BTreeMap<NodeId, bool>,
    /// The servers that a fault of their disk may still hinder.
    hindered: BTreeSet<NodeId>,
    cuts: BTreeSet<(Endpoint, Endpoint)>,
    /// The members that a majority can still believe in, each with the time at which they were replaced.
    rosters: Vec<(Roster, Option<Micros>)>,
    last_success: Option<Micros>,
    /// The time of the last change, and the last event.
    changed: Micros,
    last: EventRef,
    breach: Option<Breach>,
}

impl Majority {
    pub(super) fn new(patience: Micros, group_of: Vec<usize>) -> Self {
        Self { patience, group_of, rosters: vec![(Roster::default(), None)], ..Self::default() }
    }

    pub(super) fn breach(&self) -> Option<&Breach> {
        self.breach.as_ref()
    }

    /// Returns the time since the last change, if a majority was connected for so long that it must have a leader.
    pub(super) fn quiet_time(&self) -> Option<QuietTime> {
        if self.last.at - self.changed <= self.patience {
            return None;
        }

        let majority = self.connected()?;
        // A server that reaches only a part of this majority can lead too.
        let is_cut_off = |node: NodeId| {
            majority.iter().all(|other| self.cuts.contains(&(Endpoint::Node(node), Endpoint::Node(*other))))
        };
        let working = self.servers.iter().filter(|(_, works)| **works).map(|(node, _)| *node);
        Some(QuietTime {
            since: self.changed,
            end: self.last,
            servers: working.filter(|node| !is_cut_off(*node)).collect(),
            is_long: true,
            is_final: false,
        })
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>, roster: &Roster) {
        self.last = observed.moment();
        let node = observed.event.node().unwrap_or_default();
        match *observed.event {
            Event::Effect(Effect::Printed { line, .. }) => {
                return self.printed(observed, &String::from_utf8_lossy(line));
            }
            Event::Cause(Cause::Link { from, to, up: true }) => drop(self.cuts.remove(&(from, to))),
            Event::Cause(Cause::Link { from, to, up: false }) => drop(self.cuts.insert((from, to))),
            _ if is_client(node) => return,
            Event::Cause(Cause::Disk { fault: DiskFault::BackedUp, .. }) => return,
            Event::Cause(Cause::Disk { fault: DiskFault::Swapped { with }, .. }) => self.hindered.extend([node, with]),
            Event::Cause(Cause::Boot { .. } | Cause::Resume { .. }) => drop(self.servers.insert(node, true)),
            Event::Cause(
                Cause::Crash { .. } | Cause::Pause { .. } | Cause::Terminate { .. } | Cause::Decide { .. },
            )
            | Event::Effect(Effect::Exited { .. } | Effect::Trapped { .. }) => drop(self.servers.insert(node, false)),
            Event::Cause(Cause::Disk { .. } | Cause::Synced { status: ..0, .. }) => drop(self.hindered.insert(node)),
            Event::Cause(Cause::Clock { .. }) => {}
            _ if let Some((_, operation)) = Operation::of(observed.event) => match operation {
                Operation::Installs { .. } => drop(self.hindered.remove(&node)),
                _ if operation.is_change() => {
                    // A change at the start gives the first members, so no server believes in earlier ones.
                    if observed.at == 0 {
                        self.rosters.clear();
                    }
                    for (_, until) in &mut self.rosters {
                        until.get_or_insert(observed.at);
                    }
                    self.rosters.push((*roster, None));
                }
                _ => return,
            },
            _ => return,
        }
        self.changed = observed.at;
    }

    fn printed(&mut self, observed: &Observed<'_>, line: &str) {
        let at = observed.at;
        let kind = if is_entry(line) { entry_type(line) } else { None };
        match (kind, self.last_success.map(|success| success.max(self.changed))) {
            (Some(EntryType::Ok), _) => {
                self.last_success = Some(at);
                self.rosters.retain(|(_, until)| until.is_none_or(|until| at < until + SPREAD));
            }
            (Some(_), Some(since)) if at - since > self.patience && self.breach.is_none() => {
                let Some(majority) = self.connected() else { return };
                let (time, all) = (seconds(at - since), names(majority.iter().copied().map(Endpoint::Node)));
                let what = format!("no operation has succeeded for {time}, although {all} are a connected majority");
                self.breach =
                    Some(Breach::new(LIVENESS, observed.moment(), what).kind(BreachKind::Standstill).with(majority));
            }
            _ => {}
        }
    }

    /// Whether these servers are a majority of each Raft group, since an operation can need any group.
    fn is_majority(&self, some: &[NodeId]) -> bool {
        self.group_of.iter().all(|group| {
            let counts = |node: &NodeId| {
                self.servers.contains_key(node) || self.rosters.iter().any(|(all, _)| all.server(*node).installs > 0)
            };
            let machines = (1..).zip(&self.group_of).filter(|(node, own)| *own == group && counts(node));
            let (machines, some) = (machines.map(|(node, _)| node).collect(), NodeSet::from_iter(some.iter().copied()));
            self.rosters.iter().all(|(roster, _)| roster.is_majority(machines, some))
        })
    }

    /// Returns a majority of working servers with all links between them and to the clients.
    fn connected(&self) -> Option<Vec<NodeId>> {
        let works = self.servers.iter().filter(|(node, works)| **works && !self.hindered.contains(node));
        let works = Vec::from_iter(works.map(|(node, _)| *node));
        let subset = |mask: u32| {
            Vec::from_iter((0..).zip(&works).filter(|(bit, _)| mask >> bit & 1 == 1).map(|(_, node)| *node))
        };
        (0..1 << works.len()).map(subset).find(|all| {
            let is_needed = |end: &Endpoint| is_client(end.program()) || all.contains(&end.program());
            self.is_majority(all) && !self.cuts.iter().any(|(from, to)| is_needed(from) && is_needed(to))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::SERVERS_MAX;

    /// Whether three servers with these cuts at the time 2 fail, if the next operation ends at a time in this way.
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
        }
        majority.breach().is_some()
    }

    #[test]
    fn each_group_needs_its_own_majority() {
        let mut majority = Majority::new(10, vec![0, 0, 0, 1]);
        majority.servers.extend((1..=4).map(|node| (node, true)));
        assert!(majority.is_majority(&[1, 2, 4]) && !majority.is_majority(&[1, 2, 3]));
    }

    #[test]
    fn only_a_connected_majority_must_answer() {
        assert!(fails(&[(1, 2), (2, 1)], 13, "fail"));
        assert!(!fails(&[(1, 2), (2, 1)], 12, "fail") && !fails(&[(1, 2), (2, 1)], 13, "ok"));
        assert!(!fails(&[(1, 2), (2, 3), (3, 1)], 13, "fail"));
    }
}
