//! Follows the roles in the logs of servers, and judges whether a server leads after the faults.

use super::LIVENESS;
use super::groups::Groups;
use crate::{Breach, BreachKind, Missing, Status};
use raftbox_event::Micros;
use raftbox_event::units::seconds;
use raftbox_observe::logs::{Logs, Reported};
use raftbox_observe::{EventRef, Observed};
use std::collections::BTreeMap;
use std::ops::Range;

#[derive(Clone, Debug, Default)]
pub(super) struct Leaders {
    pub(super) logs: Logs,
    /// Whether a log has named a role.
    pub(super) has_roles: bool,
    /// Whether a line about a role has named a term.
    pub(super) has_terms: bool,
    /// For each group of the cluster file that has roles, whether a server has led it after the faults.
    recovered: BTreeMap<Option<usize>, bool>,
}

impl Leaders {
    pub(super) fn new(logs: Logs) -> Self {
        Self { logs, ..Self::default() }
    }

    /// Processes the next event, and returns its meaning in the log.
    pub(super) fn observe(
        &mut self,
        observed: &Observed<'_>,
        calm: Option<&Range<Micros>>,
        groups: &mut Groups,
    ) -> Option<Reported> {
        let reported = self.logs.observe(observed.event);
        if let Some(Reported { node, server, .. }) = reported {
            self.has_roles |= server.role.is_some();
            self.has_terms |= server.term > 0;
            if server.role.is_some() {
                self.recovered.entry(groups.of(node)).or_default();
            }
            groups.leads(observed.moment(), node, server.term, &self.logs);
        }
        if calm.is_some_and(|calm| observed.at > calm.start) {
            self.recovered.extend(self.logs.leaders().map(|node| (groups.of(node), true)));
        }
        reported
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
