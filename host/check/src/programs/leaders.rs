//! Follows the roles in the logs of servers, and judges whether a server leads after the faults.

use super::LIVENESS;
use super::groups::Groups;
use crate::{Breach, BreachKind, Missing, Status};
use raftbox_abi::note::Role;
use raftbox_event::units::seconds;
use raftbox_event::{Micros, printable};
use raftbox_observe::logs::{Logs, Reported};
use raftbox_observe::{EventRef, Observed};
use std::collections::{BTreeMap, BTreeSet};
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
    /// The groups, by their names in the logs, that have had a leader after the faults.
    led_groups: Option<BTreeSet<String>>,
}

impl Leaders {
    pub(super) fn new(logs: Logs) -> Self {
        Self { logs, ..Self::default() }
    }

    /// Processes the next event, and returns its meaning in the log.
    pub(super) fn observe(
        &mut self,
        observed: &Observed<'_>,
        settle_window: Option<&Range<Micros>>,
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
        if settle_window.is_some_and(|settle_window| observed.at > settle_window.start) {
            self.recovered.extend(self.logs.leaders().map(|node| (groups.of(node), true)));
            let led_groups =
                self.led_groups.get_or_insert_with(|| self.logs.groups_with(Role::Leader).map(str::to_owned).collect());
            if let Some(Reported { node, server, .. }) = reported
                && server.role == Some(Role::Leader)
            {
                led_groups.insert(self.logs.group(node).to_owned());
            }
        }
        reported
    }

    /// Returns a group that campaigns in vain. Only the user's own rules name groups for certain: a logger's name can be that of its node.
    fn leaderless_group(&self) -> Option<&str> {
        let names_groups = self.logs.rule_usage().any(|(key, rule, _)| key == "leader" && rule.contains("{group}"));
        let led_groups = self.led_groups.as_ref().filter(|_| names_groups)?;
        self.logs.groups_with(Role::Candidate).find(|group| !group.is_empty() && !led_groups.contains(*group))
    }

    /// Whether a server has led after the faults, if logs name roles and the run lasted long enough to tell.
    pub(super) fn recovery(
        &self,
        now: EventRef,
        settle_window: &Range<Micros>,
        all_servers_run: bool,
    ) -> Option<Status> {
        if !self.has_roles {
            let why = "no line of a server matches `log.leader`";
            return self.logs.has_leader_rule().then(|| Status::Unknown(why.into()));
        }
        let leaderless = self.leaderless_group();
        if self.recovered.values().all(|has_led| *has_led) && leaderless.is_none() {
            return Some(Status::Held);
        }
        if !all_servers_run {
            return Some(Status::Unobserved(Missing::any("leader after the faults")));
        }
        (now.at >= settle_window.end).then(|| {
            let time = seconds(now.at - settle_window.start);
            let group = match leaderless {
                Some(name) => format!(" the group {}", printable(name)),
                None if self.recovered.len() > 1 => " one of the groups".into(),
                None => String::new(),
            };
            let what = format!("no server has led{group} in the {time} after the faults, as their logs say");
            Breach::new(LIVENESS, now, what).kind(BreachKind::Standstill).into()
        })
    }
}
