//! Judges the roles in the logs of servers: a term has one leader, and a server leads after the faults.

use super::disks::Disks;
use super::replicas::of_group;
use super::{ELECTION_SAFETY, LIVENESS};
use crate::election_safety::Winners;
use crate::{Breach, BreachKind, Ruling, Status};
use raftbox_event::units::seconds;
use raftbox_event::{Micros, NodeId, place_of};
use raftbox_observe::logs::{Logs, Reported};
use raftbox_observe::{EventRef, Observed};
use std::collections::BTreeMap;
use std::ops::Range;

/// A Raft group. Servers that began with different programs share none.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Group {
    program: Option<usize>,
    name: String,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Leaders {
    pub(super) logs: Logs,
    /// The program with which each server began.
    programs: Vec<usize>,
    groups: BTreeMap<Group, Winners>,
    second_leader: Option<Breach>,
    /// Whether a log has named a role.
    pub(super) has_roles: bool,
    /// Whether a server has led after the faults.
    has_recovered: bool,
}

impl Leaders {
    pub(super) fn new(programs: Vec<usize>, logs: Logs) -> Self {
        Self { logs, programs, ..Self::default() }
    }

    /// Processes the next event, and returns its meaning in the log.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, calm: Option<&Range<Micros>>) -> Option<Reported> {
        let reported = self.logs.observe(observed.event);
        if let Some(Reported { node, server, is_only, .. }) = reported {
            self.has_roles |= server.role.is_some();
            if is_only {
                self.leads(observed.moment(), node, server.term);
            }
        }
        self.has_recovered |= calm.is_some_and(|calm| observed.at > calm.start) && self.logs.has_leader();
        reported
    }

    fn leads(&mut self, now: EventRef, node: NodeId, term: u64) {
        let group = Group { program: self.programs.get(place_of(node)).copied(), name: self.logs.group(node).into() };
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
        if self.has_recovered {
            return Some(Status::Held);
        }
        (all_servers_run && now.at >= calm.end).then(|| {
            let time = seconds(now.at - calm.start);
            let what = format!("no server has led in the {time} after the faults, as their logs say");
            Breach::new(LIVENESS, now, what).kind(BreachKind::Standstill).into()
        })
    }
}
