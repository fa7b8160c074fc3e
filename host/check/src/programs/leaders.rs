//! Judges the roles in the logs of servers: a term has one leader, and a server leads after the faults.

use super::disks::Disks;
use super::replicas::of_group;
use super::{ELECTION_SAFETY, LIVENESS};
use crate::election_safety::Winners;
use crate::{Breach, BreachKind, Missing, Ruling, Status};
use raftbox_event::units::seconds;
use raftbox_event::{Micros, NodeId, place_of};
use raftbox_observe::logs::{Logs, Reported};
use raftbox_observe::{EventRef, Observed};
use std::collections::BTreeMap;
use std::ops::Range;

/// A Raft group: its servers by the cluster file, and its name in their logs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Group {
    servers: Option<usize>,
    name: String,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Leaders {
    pub(super) logs: Logs,
    /// The group of each server, by the cluster file.
    pub(super) group_of: Vec<usize>,
    groups: BTreeMap<Group, Winners>,
    second_leader: Option<Breach>,
    /// Whether a log has named a role.
    pub(super) has_roles: bool,
    /// Whether a line about a role has named a term.
    pub(super) has_terms: bool,
    /// For each of these groups with roles, whether a server has led it after the faults.
    recovered: BTreeMap<Option<usize>, bool>,
}

impl Leaders {
    pub(super) fn new(group_of: Vec<usize>, logs: Logs) -> Self {
        Self { logs, group_of, ..Self::default() }
    }

    /// Processes the next event, and returns its meaning in the log.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, calm: Option<&Range<Micros>>) -> Option<Reported> {
        let reported = self.logs.observe(observed.event);
        if let Some(Reported { node, server, is_only, .. }) = reported {
            self.has_roles |= server.role.is_some();
            self.has_terms |= server.term > 0;
            if server.role.is_some() {
                self.recovered.entry(self.group_of.get(place_of(node)).copied()).or_default();
            }
            if is_only {
                self.leads(observed.moment(), node, server.term);
            }
        }
        if calm.is_some_and(|calm| observed.at > calm.start) {
            self.recovered.extend(self.logs.leaders().map(|node| (self.group_of.get(place_of(node)).copied(), true)));
        }
        reported
    }

    fn leads(&mut self, now: EventRef, node: NodeId, term: u64) {
        let group = Group { servers: self.group_of.get(place_of(node)).copied(), name: self.logs.group(node).into() };
        let source = format!("{}, as their logs say", of_group(&group.name));
        if let Some(breach) = self.groups.entry(group).or_default().elect(now, node, term, &source) {
            self.second_leader.get_or_insert(breach);
        }
    }

    /// Whether each term had one leader, if the logs name any.
    pub(super) fn election_safety(&self, disks: &Disks) -> Option<Ruling> {
        let breach = self.second_leader.clone().map(|breach| disks.qualify(breach));
        (!self.groups.is_empty()).then(|| Ruling::new(ELECTION_SAFETY, breach.into()))
    }

    /// Whether a server has led after the faults, if logs name roles and the run lasted long enough to tell.
    pub(super) fn recovery(&self, now: EventRef, calm: &Range<Micros>, all_servers_run: bool) -> Option<Status> {
        if !self.has_roles {
            let why = "no line of a server matches `log.leader`";
            return self.logs.has_leader_rule().then(|| Status::Unknown(why.into()));
        }
        if self.recovered.values().all(|has_led| *has_led) {
            return Some(Status::Held);
        }
        if !all_servers_run {
            return Some(Status::Unobserved(Missing::any("leader after the faults")));
        }
        (now.at >= calm.end).then(|| {
            let time = seconds(now.at - calm.start);
            let group = if self.recovered.len() > 1 { " one of the groups" } else { "" };
            let what = format!("no server has led{group} in the {time} after the faults, as their logs say");
            Breach::new(LIVENESS, now, what).kind(BreachKind::Standstill).into()
        })
    }
}
