//! Collects the results of the checkers of programs: one *ruling* for each property that was on.
//!
//! Most checkers decide alone. This file handles the cases in which one result depends on another, so that one bug is
//! not reported twice.
//!
//! *Facts* are lines in which a server reports the steps of its Raft, such as votes and commits. An *excuse* is a
//! reason why a failure does not count, such as a disk fault. The *settle window* is the time after the faults in which
//! the cluster must recover. A `Breach` is a violation.

use super::history::Run;
use super::{JudgedHistory, LIVENESS, LOG_RULES, MEMBER_CATCHES_UP, PROGRAMS, Programs};
use crate::excuse::{ExcuseReason, Excuses};
use crate::facts::{self, JudgedFacts, RescueKind};
use crate::{Breach, Caveat, Excuse, Missing, Ruling, Status, add_ruling};
use raftbox_event::{Endpoint, NodeId, SERVERS_MAX};
use raftbox_observe::members::NodeSet;

/// Whether a violation says that the clients get no successes: during the faults, or by their exit after them.
fn is_lack_of_progress(breach: &Breach) -> bool {
    let is_client = matches!(breach.culprit, Some(Endpoint::Client(_)));
    breach.property == LIVENESS || (breach.property == PROGRAMS && is_client)
}

impl Programs {
    /// Judges the printed history, if there is one. This search can take long.
    #[must_use]
    pub fn judge_history(&self) -> Option<JudgedHistory> {
        // A replica with a wrong state is reported already. Its stale answers must not count as a second violation.
        let has_diverged = self.replicas.ruling(&self.disks).is_some_and(|ruling| ruling.is_violated());
        let some_may_lag = has_diverged || self.server_that_may_lag().is_some() || self.has_late_leader();
        self.history.judge(&Run { disks: &self.disks, clients: &self.clients, facts: &self.facts, some_may_lag })
    }

    /// The ruling on each property, with that on the `history` last. Each different failure of a program has its own.
    #[must_use]
    pub fn rulings(&self, history: Option<&JudgedHistory>) -> Vec<Ruling> {
        let mut rulings = self.exit_rulings();
        rulings.extend(self.election_safety_ruling());
        rulings.extend(self.liveness_ruling());
        rulings.extend(self.assertions.ruling());
        // A wrong answer in the history can also make the client's own checks fail, so they are left out then.
        if !history.is_some_and(|history| history.ruling.is_violated()) {
            rulings.extend(self.client_checks.rulings());
        }
        rulings.extend(self.replicas.ruling(&self.disks));
        rulings.extend(self.groups.term_monotonic());

        // Facts and logs can judge the same property. `add_ruling` merges such rulings.
        for mut ruling in self.judged_facts().rulings.iter().cloned() {
            if let Status::Violated(breach) = ruling.status {
                let breach = self.disks.with_data_loss_caveat(*breach);
                ruling.status = self.disks.with_posix_caveat(breach).into();
            }
            add_ruling(&mut rulings, ruling);
        }

        rulings.extend(self.catch_up_ruling(&mut self.excuses.clone()));
        if let Some(settle_window) = &self.settle_window {
            let running_at_end = if self.exits.have_ended_well() { Some(self.running_servers()) } else { None };
            rulings.extend(self.members.rulings(self.last_event, settle_window, running_at_end));
        }
        rulings.extend(self.resources.ruling());
        rulings.extend(self.log_rules_ruling());
        rulings.extend(self.rescue_ruling());
        rulings.extend(history.into_iter().flat_map(JudgedHistory::rulings));

        // A lock that the client has left to a forgotten owner blocks all its later operations.
        if history.is_some_and(|history| history.may_have_forgotten_owner) {
            rulings.retain(|ruling| !ruling.breach().is_some_and(is_lack_of_progress));
        }
        for ruling in &mut rulings {
            self.unsupported_calls.withdraw_if_caused_by_sync(ruling);
        }
        if !self.excuses.need_no_evidence {
            let election = self.startup.election();
            self.unsupported_calls.withdraw_if_caused_by_refusal(&mut rulings, self.last_event.at, election);
        }
        self.machine_limits.withdraw_later_violations(&mut rulings);
        for ruling in &mut rulings {
            if let Status::Violated(breach) = &mut ruling.status {
                let bug = self.facts.library_bug(breach);
                breach.caveats.extend(bug.map(Caveat::LibraryBug));
            }
        }
        rulings
    }

    /// The failures of programs, in order.
    pub fn exit_failures(&self) -> &[Breach] {
        &self.exits.failures
    }

    /// The rulings on how the programs have ended. There is at least one.
    pub(crate) fn exit_rulings(&self) -> Vec<Ruling> {
        self.exits.rulings()
    }

    /// The ruling on Election Safety by the logs, if they name leaders with their terms.
    pub(crate) fn election_safety_ruling(&self) -> Option<Ruling> {
        self.groups.election_safety(&self.leaders.logs, &self.disks)
    }

    /// Returns a ruling only if a log rule has met an unreadable value, or has matched no line.
    pub(crate) fn log_rules_ruling(&self) -> Option<Ruling> {
        if let Some(error) = &self.log_rule_error {
            return Some(Ruling::new(LOG_RULES, Status::Unknown(error.clone())));
        }

        let keys: Vec<String> = self.unmatched_log_rules().map(|key| format!("`log.{key}`")).collect();
        if keys.is_empty() {
            return None;
        }
        let missing = Missing::Any(format!("line that matches {}", keys.join(" or ")));
        Some(Ruling::new(LOG_RULES, Status::Unobserved(missing)))
    }

    /// Returns a ruling only if a server has switched rules of Raft off, and its file does not allow that.
    fn rescue_ruling(&self) -> Option<Ruling> {
        if self.excuses.need_no_evidence {
            return None;
        }
        let reason = self.judged_facts().rescues.iter().find_map(|rescue| match rescue.kind {
            RescueKind::SharesId { .. } => Some(format!(
                "{rescue}, so most rules of Raft are off; give each server its own ID, or another `group`"
            )),
            RescueKind::TapGivesUp(_) => {
                Some(format!("{rescue}, so most rules of Raft are off; change that, or set `tap = false` in [program]"))
            }
            _ if self.rescuers.contains(&rescue.machine) => None,
            RescueKind::RepeatsIdInGroups(_) => Some(format!(
                "{rescue}, so raftbox cannot tell its Raft groups apart, and most rules of Raft are off; \
                 give each node its own ID, or accept that with `rescue = true` in [program]"
            )),
            _ => Some(format!(
                "{rescue}. This rescue can lose committed entries, and switches most rules of Raft off; \
                 if you intend it, set `rescue = true` in [program]"
            )),
        })?;
        Some(Ruling::new(facts::NAME, Status::Unknown(reason)))
    }

    pub(super) fn judged_facts(&self) -> &JudgedFacts {
        self.judged_facts.get_or_init(|| self.facts.judge_with_stable_periods(&self.stable_periods()))
    }

    /// The failures so far that do not count.
    #[must_use]
    pub fn excuses(&self) -> Vec<Excuse> {
        // No event shows a lag, so its excuse is granted only while the ruling is made.
        let mut excuses = self.excuses.clone();
        self.catch_up_ruling(&mut excuses);
        excuses.granted
    }

    pub(super) fn running_servers(&self) -> NodeSet {
        NodeSet::first(SERVERS_MAX).filter(|node| self.exits.is_running(node))
    }

    /// The running servers that need not catch up, because their membership is unknown or has changed too late.
    #[must_use]
    pub fn unjudged_members(&self) -> NodeSet {
        let Some(settle_window) = &self.settle_window else { return NodeSet::default() };
        self.running_servers().filter(|node| {
            self.members.roster.server(node).may_be_member() && !self.members.must_catch_up(node, settle_window)
        })
    }

    /// Judges the members that must catch up. If a disk fault excuses one, the others are judged without it.
    fn catch_up_ruling(&self, excuses: &mut Excuses) -> Option<Ruling> {
        if let Some(undecided) = &self.client_checks.incomplete_state {
            return Some(undecided.clone());
        }

        let settle_window = self.settle_window.as_ref()?;
        let is_over = self.exits.have_ended_well();
        let mut judged: Vec<NodeId> =
            self.running_servers().iter().filter(|node| self.members.must_catch_up(*node, settle_window)).collect();

        loop {
            // The replies to `state` and a tap can both show a lag. A pass by one of them is enough evidence.
            let by_reports = self.replicas.catch_up_status(self.last_event, settle_window, is_over, &judged);
            let statuses = by_reports.into_iter().chain(self.tapped_catch_up_status(settle_window, &judged));
            let status = statuses.min_by_key(|status| match status {
                Status::Violated(_) => 0,
                Status::Unknown(_) => 1,
                Status::Held => 2,
                Status::Unobserved(_) => 3,
            })?;
            let Status::Violated(breach) = status else {
                return Some(Ruling::new(MEMBER_CATCHES_UP, status).after_examining(judged.len()));
            };
            match self.excuse_lag(&breach, excuses) {
                Some(excused) => judged.retain(|node| *node != excused),
                None => return Some(Ruling::new(MEMBER_CATCHES_UP, Status::Violated(breach))),
            }
        }
    }

    /// Excuses the first server of a violation whose disk explains its lag, and returns that server.
    fn excuse_lag(&self, breach: &Breach, excuses: &mut Excuses) -> Option<NodeId> {
        let suspects = match breach.culprit {
            Some(culprit) => vec![culprit],
            // Two servers have different states, and either of them may be the one that lags.
            None => breach.others.clone(),
        };
        for node in suspects.into_iter().map(Endpoint::program) {
            let reason = self.disks.excusing_fault(node).map(ExcuseReason::Lag);
            if excuses.grant(MEMBER_CATCHES_UP, node, breach.event, reason) {
                return Some(node);
            }
        }
        None
    }

    /// Returns a running server that need not be current after the faults: it has an excuse, or may be no member.
    pub(super) fn server_that_may_lag(&self) -> Option<NodeId> {
        let settle_window = self.settle_window.as_ref()?;
        let has_excuse = |node| !self.excuses.are_off && self.disks.excusing_fault(node).is_some();
        self.running_servers()
            .iter()
            .find(|node| has_excuse(*node) || !self.members.must_catch_up(*node, settle_window))
    }

    /// Whether the cluster still had no leader in the middle of the pause before the final reads. A follower cannot
    /// catch up without one, and `liveness` allows such a slow election.
    pub(super) fn has_late_leader(&self) -> bool {
        self.lacks_leader_in_pause == Some(true)
    }

    /// The standstill that would violate liveness if the logs showed that the servers are Raft.
    #[must_use]
    pub fn unjudged_standstill(&self) -> Option<&Breach> {
        if self.leaders.has_roles || !self.clients.tries_all_servers {
            return None;
        }
        self.majority.as_ref()?.breach()
    }
}
