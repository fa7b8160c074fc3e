//! Joins the evidence that a cluster of programs makes progress: its leaders, and the operations of its clients.

use super::majority::Majority;
use super::{LIVENESS, Programs};
use crate::facts::QuietTime;
use crate::{Ruling, Status};

impl Programs {
    /// Returns the times in which each Raft group must have a leader: a long one before the end of the faults, and the one after it.
    pub(super) fn quiet_times(&self) -> Vec<QuietTime> {
        let mut times = Vec::from_iter(self.majority.as_ref().and_then(Majority::quiet_time));
        if let Some(window) = self.settle_window.as_ref().filter(|window| self.last_event.at > window.start) {
            let is_long = self.last_event.at >= window.end && self.exits.all_members_run(&self.members.roster);
            times.push(QuietTime {
                since: window.start,
                end: self.last_event,
                servers: self.running_servers(),
                is_long,
                is_final: true,
            });
        }
        times
    }

    /// Each part of the recovery must be shown, so the worst result counts.
    pub(crate) fn liveness_ruling(&self) -> Option<Ruling> {
        let all_members_run = self.exits.all_members_run(&self.members.roster);
        let mut statuses = Vec::new();

        // Only a cluster whose logs name roles is known to be Raft, and must make progress with a majority.
        if self.leaders.has_roles && self.clients.tries_all_servers {
            statuses.extend(self.majority.as_ref().and_then(Majority::breach).cloned().map(Status::from));
        }
        statuses.extend(
            self.settle_window
                .as_ref()
                .and_then(|window| self.leaders.recovery(self.last_event, window, all_members_run)),
        );

        let mut examined = Vec::new();
        for of_group in &self.judged_facts().leader_rulings {
            statuses.push(of_group.status.clone());
            examined.extend(of_group.examined.iter().cloned());
        }
        if let Some(window) = self.settle_window.as_ref().filter(|_| !self.clients.has_built_in) {
            statuses.extend(self.recovery.failure(self.last_event, window, all_members_run));
        }

        let status = statuses.into_iter().min_by_key(|status| match status {
            Status::Violated(_) => 0,
            Status::Unknown(_) => 1,
            Status::Unobserved(_) => 2,
            Status::Held => 3,
        })?;
        let ruling = Ruling { property: LIVENESS, status, examined };
        // Without facts, the logs have shown one recovery.
        Some(if ruling.examined.is_empty() { ruling.after_examining(1) } else { ruling })
    }
}
