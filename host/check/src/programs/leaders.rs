//! Follows the roles that servers print in their logs, and judges whether each Raft group has a leader after the
//! faults.
//!
//! The *settle window* is the time after the faults in which the cluster must recover. Groups are known in two ways:
//! the cluster file assigns each server to one, and a line of a log can name one, if a server runs several.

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
    has_recovered: BTreeMap<Option<usize>, bool>,
    /// The groups, by their names in the logs, that have had a leader after the faults. It is `None` until then.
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
            self.has_terms |= server.term > 0;
            if server.role.is_some() {
                self.has_roles = true;
                self.has_recovered.entry(groups.group_of(node)).or_default();
            }
            groups.record_leader(observed.moment(), node, server.term, &self.logs);
        }

        let is_after_faults = settle_window.is_some_and(|window| observed.at > window.start);
        if is_after_faults {
            for node in self.logs.leaders() {
                self.has_recovered.insert(groups.group_of(node), true);
            }

            // A leader from before the end of the faults counts too.
            let current_leaders = || self.logs.groups_with(Role::Leader).map(str::to_owned).collect();
            let led_groups = self.led_groups.get_or_insert_with(current_leaders);
            if let Some(Reported { node, server, .. }) = reported
                && server.role == Some(Role::Leader)
            {
                led_groups.insert(self.logs.group(node).to_owned());
            }
        }
        reported
    }

    /// Whether the logs name roles in a group of the cluster file, and none of its servers leads now.
    pub(super) fn lacks_leader(&self, groups: &Groups) -> bool {
        let is_led = |group: &Option<usize>| self.logs.leaders().any(|node| groups.group_of(node) == *group);
        !self.has_recovered.keys().all(is_led)
    }

    /// Returns the name of a group that has a candidate, and has had no leader after the faults.
    fn leaderless_group(&self) -> Option<&str> {
        // Only the user's own rules name groups for certain: the name of a logger can be that of its node.
        let names_groups = self.logs.rule_usage().any(|(key, rule, _)| key == "leader" && rule.contains("{group}"));
        if !names_groups {
            return None;
        }
        let led_groups = self.led_groups.as_ref()?;
        self.logs.groups_with(Role::Candidate).find(|group| !group.is_empty() && !led_groups.contains(*group))
    }

    /// Judges whether a server has led after the faults. Returns `None` if the logs are not meant to name roles, or if
    /// the run was too short to tell.
    pub(super) fn recovery_status(
        &self,
        now: EventRef,
        settle_window: &Range<Micros>,
        all_servers_run: bool,
    ) -> Option<Status> {
        if !self.has_roles {
            if self.logs.has_leader_rule() {
                return Some(Status::Unknown("no line of a server matches `log.leader`".into()));
            }
            return None;
        }

        let leaderless = self.leaderless_group();
        if self.has_recovered.values().all(|has_recovered| *has_recovered) && leaderless.is_none() {
            return Some(Status::Held);
        }
        if !all_servers_run {
            return Some(Status::Unobserved(Missing::any("leader after the faults")));
        }
        if now.at < settle_window.end {
            return None;
        }

        let waited = seconds(now.at - settle_window.start);
        let group = match leaderless {
            Some(name) => format!(" the group {}", printable(name)),
            None if self.has_recovered.len() > 1 => " one of the groups".into(),
            None => String::new(),
        };
        let sentence = format!("no server has led{group} in the {waited} after the faults, as their logs say");
        Some(Breach::new(LIVENESS, now, sentence).kind(BreachKind::Standstill).into())
    }
}
