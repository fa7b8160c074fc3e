//! Judges the property `liveness` for a cluster of real servers.
//!
//! It joins four kinds of evidence: successes of a connected majority during the faults, leaders in the servers' logs,
//! leaders in the *facts* that their Raft nodes report, and the operations of the user's client after the faults. The
//! *settle window* is the time after the faults in which the cluster must recover.

use super::majority::{Majority, describe_non_voters};
use super::{LIVENESS, Programs};
use crate::facts::StablePeriod;
use crate::{Ruling, Status};
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::Server;

impl Programs {
    /// Returns the periods in which each Raft group must have a leader: a long one without a change before the end of
    /// the faults, and the settle window.
    pub(super) fn stable_periods(&self) -> Vec<StablePeriod> {
        let mut periods =
            Vec::from_iter(self.majority.as_ref().and_then(|majority| majority.stable_period(&self.raft_nodes)));
        if let Some(window) = self.settle_window.as_ref().filter(|window| self.last_event.at > window.start) {
            let is_long = self.last_event.at >= window.end && self.exits.all_members_run(&self.members.roster);
            periods.push(StablePeriod {
                since: window.start,
                end: self.last_event,
                servers: self.running_servers(),
                is_long,
                is_final: true,
            });
        }
        periods
    }

    /// The servers that the cluster file takes for voters, and the facts do not.
    fn missing_voters(&self) -> NodeSet {
        let expected = self.members.roster.those(self.members.operating.group, Server::votes);
        self.raft_nodes.missing_voters(expected).unwrap_or_default()
    }

    /// Each part of the recovery must be shown, so the worst result counts.
    pub(crate) fn liveness_ruling(&self) -> Option<Ruling> {
        let all_members_run = self.exits.all_members_run(&self.members.roster);
        let mut statuses = Vec::new();

        // Only a cluster whose logs name roles is known to be Raft, and must make progress with a majority.
        if self.leaders.has_roles && self.clients.tries_all_servers {
            statuses.extend(self.majority.as_ref().and_then(Majority::breach).cloned().map(Status::from));
        }
        if let Some(window) = &self.settle_window {
            statuses.extend(self.leaders.recovery_status(self.last_event, window, all_members_run));
        }

        let mut examined = Vec::new();
        for group_ruling in &self.judged_facts().leader_rulings {
            statuses.push(group_ruling.status.clone());
            examined.extend(group_ruling.examined.iter().cloned());
        }

        // Only the user's own client needs this check. The built-in one demands a success by itself.
        if let Some(window) = self.settle_window.as_ref().filter(|_| !self.clients.has_built_in) {
            statuses.extend(self.recovery.failure(self.last_event, window, all_members_run));
        }

        let mut status = statuses.into_iter().min_by_key(|status| match status {
            Status::Violated(_) => 0,
            Status::Unknown(_) => 1,
            Status::Unobserved(_) => 2,
            Status::Held => 3,
        })?;
        if let Status::Violated(breach) = &mut status
            && breach.at >= self.clients.faults_end
            && let Some(remark) = describe_non_voters(self.missing_voters())
        {
            breach.sentence = format!("{}; {remark}", breach.sentence);
        }

        let ruling = Ruling { property: LIVENESS, status, examined };
        // Without facts, the logs have shown one recovery.
        Some(if ruling.examined.is_empty() { ruling.after_examining(1) } else { ruling })
    }
}
