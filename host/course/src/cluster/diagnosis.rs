//! Explains why a student's Raft has made no progress, in a test that has failed without a wrong step.
//!
//! A diagnosis is no verdict: the course's tester has failed the test already, for example with `failed to reach
//! agreement`. It states a fact from the time before, such as "S1, the leader, has sent nothing to S3 for 4.2 s". The
//! search has this order:
//!
//! 1. a server holds its lock while it waits, which explains all other symptoms,
//! 2. a leader needs too many requests to repair a log,
//! 3. a connected majority has no stable leader, or else an entry is not applied, not committed or not sent,
//! 4. otherwise, the last state of each server.
//!
//! The counts come from `progress`. A [`Duty`] is a step that any Raft should take, such as a heartbeat, and
//! `raftbox_check` has the sentence about a missed one. The result is an *account*, the explanation for the student.
//!
//! raftbox can also run a test with faults of its own. If the servers do not agree after those, `stuck` names the
//! server that has applied the fewest commands.

use super::LabCluster;
use super::progress::{
    Backtracking, BeforeFaults, KnownCommit, LONG_WAIT, LeaderSilence, LockedCalls, ProgressStats, TESTER_TIMEOUT,
};
use crate::record::SourcePlace;
use crate::rules::{ApplyChecks, Level};
use raftbox_abi::note::Role;
use raftbox_check::duties::{Duty, MANY_ELECTIONS, MissedDuty};
use raftbox_check::programs::LIVENESS;
use raftbox_check::{Breach, BreachKind};
use raftbox_event::units::seconds;
use raftbox_event::{Micros, NodeId};
use raftbox_explain::failure::{FailureAccount, LabHints};

const RULE: &str = "A connected majority elects a leader and commits new entries";
/// The least number of rejections in a row that is a diagnosis.
const MANY_REJECTIONS: u64 = 12;

/// A reason why a cluster makes no progress.
struct StallReason {
    /// The built-in lesson about it, or the empty text.
    lesson: &'static str,
    /// The server to blame.
    id: NodeId,
    /// The code to look at. Without it, the account names the server's last call.
    place: Option<SourcePlace>,
    text: String,
}

impl From<MissedDuty> for StallReason {
    fn from(missed: MissedDuty) -> Self {
        Self { lesson: missed.duty.lesson(), id: missed.node, place: None, text: missed.to_string() }
    }
}

impl LabCluster {
    /// Restarts the counts of progress, because a fault or the tester's cleanup begins. After a time without faults, it
    /// first saves the diagnosis of that time.
    pub(super) fn restart_progress_stats(&mut self) {
        let now = self.journal.now;
        if !self.progress.may_be_in_cleanup(now) {
            self.progress.before_faults =
                Some(BeforeFaults { event: self.journal.last_event(), diagnosis: self.diagnose(now) });
        }
        self.progress.restart(now);
    }

    /// Returns the diagnosis at the end of a failed test.
    pub(super) fn final_diagnosis(&self, now: Micros) -> Option<FailureAccount> {
        match self.progress.before_cleanup(now, self.is_over) {
            Some(before) if self.stuck.is_none() => before.diagnosis.clone(),
            _ => self.diagnose(now),
        }
    }

    fn diagnose(&self, now: Micros) -> Option<FailureAccount> {
        let mut reasons = self.stall_reasons(now).into_iter();
        let StallReason { lesson, id, place, text } = reasons.next()?;
        let mut violation = text;
        for further in reasons {
            violation += &format!(". Also, {}", further.text);
        }
        let breach = Breach::new(LIVENESS, self.journal.last_event(), violation).by(id).kind(BreachKind::Standstill);
        let mut evidence = Vec::from_iter(self.journal.suspicious_step(id, &[]).cloned());
        if self.stuck.is_some() {
            evidence.extend(self.ids().filter_map(|id| self.journal.last_line(id)).cloned());
        }

        let place = place.or_else(|| self.server(id).last_call_place.clone()).unwrap_or_default();
        let hints = LabHints::new(&place, "", lesson);
        Some(FailureAccount::of_lines(breach, RULE, self.journal.choose_lines(id, &evidence), Some(hints)))
    }

    /// Returns the reasons, the main one first.
    fn stall_reasons(&self, now: Micros) -> Vec<StallReason> {
        let running = || self.ids().filter(|id| self.server(*id).is_up);
        // A server that waits for its lock causes all the other symptoms, so this reason stands alone.
        if let Some(reason) = running().find_map(|id| self.lock_reason(now, id)) {
            return vec![reason];
        }

        let mut reasons = Vec::from_iter(self.backtracking_reason(now));
        let running_peers = |id| self.reachable_from(id).filter(|peer| self.server(*peer).is_up).count();
        let majority = Vec::from_iter(running().filter(|id| running_peers(*id) > self.servers.len() / 2));
        // Progress is due only if a majority has been connected for a while.
        if !majority.is_empty() && now >= self.progress.since + LONG_WAIT && self.level > Level::Nothing {
            // Entries need a stable leader, so a problem of elections comes first.
            match self.election_reason(now, &majority) {
                Some(reason) => reasons.push(reason),
                None => reasons.extend(self.entry_reason(now, &majority)),
            }
        }

        if reasons.is_empty() {
            reasons.extend(self.last_states());
        }
        reasons
    }

    /// Returns the leader with the highest term among some servers.
    fn newest_leader(&self, ids: impl Iterator<Item = NodeId>) -> Option<NodeId> {
        ids.filter(|id| self.server(*id).role == Role::Leader).max_by_key(|id| self.server(*id).term)
    }

    /// Describes each server, if raftbox's own faults have ended without an agreement.
    fn last_states(&self) -> Option<StallReason> {
        let (id, applied) = self.stuck?;
        let state = |id: NodeId| {
            let server = self.server(id);
            let state = format!("S{id} is {} in term {}", server.role.word(), server.term);
            if self.level == Level::Logs {
                format!("{state}, and its log probably {}", server.log.as_log())
            } else {
                state
            }
        };
        let states = Vec::from_iter(self.ids().map(state)).join("; ");
        let text = format!(
            "S{id} has applied nothing after index {applied}, and raftbox cannot identify the wrong step. {states}"
        );
        let place = self.newest_leader(self.ids()).and_then(|leader| self.server(leader).last_call_place.clone());
        Some(StallReason { lesson: "", id, place, text })
    }

    /// Finds a server that holds its lock while it waits, or whose handlers do not return.
    fn lock_reason(&self, now: Micros, id: NodeId) -> Option<StallReason> {
        let server = self.server(id);
        let reason = |place: &SourcePlace, text: String| {
            Some(StallReason { lesson: "", id, place: Some(place.clone()), text: format!("S{id} {text}") })
        };

        if let Some(LockedCalls { time, place, lock }) = self.locked_calls(now, id)
            && time >= LONG_WAIT / 2
        {
            return reason(
                &place,
                format!("holds its lock during calls, for {} in all; it takes the lock at {lock}", seconds(time)),
            );
        }

        for send in server.service.sends.values() {
            if let Some(lock) = &send.lock
                && now >= send.at + LONG_WAIT
            {
                let time = seconds(now - send.at);
                return reason(
                    &send.place,
                    format!("has held its lock for {time} during a send on applyCh; it took the lock at {lock}"),
                );
            }
        }

        let longest = server.handlers.values().map(|handler| now - handler.at).max()?;
        if longest < LONG_WAIT {
            return None;
        }
        let waits = format!("has not answered a request for {}", seconds(longest));
        match &server.locked_at {
            Some(lock) => reason(lock, format!("{waits}; its lock was taken at {lock}, and is still held")),
            None => reason(&server.handlers.values().next()?.place, format!("{waits}, although its lock is free")),
        }
    }

    /// Returns the time for which a server has held its lock in calls: in those that have returned, and in the oldest
    /// open one.
    fn locked_calls(&self, now: Micros, id: NodeId) -> Option<LockedCalls> {
        let returned = self.progress.locked_calls.get(&id);
        let sent =
            self.calls.pending.values().filter(|call| call.request.from == id && call.boot == self.server(id).boots);
        let open = sent.filter(|call| !call.has_returned && call.lock.is_some());
        let Some(oldest) = open.min_by_key(|call| call.at) else { return returned.cloned() };
        let time = now - oldest.at + returned.map_or(0, |calls| calls.time);
        Some(LockedCalls { time, place: oldest.request.place.clone(), lock: oldest.lock.clone()? })
    }

    /// Finds a leader that needs too many requests to repair the log of a follower.
    fn backtracking_reason(&self, now: Micros) -> Option<StallReason> {
        if self.level < Level::Logs {
            return None;
        }

        let is_slow = |search: &Backtracking| {
            search.rejections.count >= MANY_REJECTIONS && search.latest >= search.began + LONG_WAIT
        };
        let is_recent = |search: &Backtracking| now < search.latest + TESTER_TIMEOUT / 2;
        let slow = self.progress.backtracking.iter().filter(|(_, search)| is_slow(search) && is_recent(search));
        let (&(id, term, follower), search) =
            slow.max_by_key(|(_, search)| (search.rejections.count, search.rejections.steps()))?;

        let Backtracking { rejections, snapshots, .. } = *search;
        let waited = search.latest - search.began;
        let missed = MissedDuty { peer: follower, term, waited, rejections, ..MissedDuty::new(Duty::Retry, id) };

        // Many snapshots between the rejections point to the snapshots, and not to a slow search.
        if let Some(last) = &search.last_snapshot
            && snapshots >= rejections.count / 4
        {
            let knows_logs = true;
            let how =
                format!("they alternate with {snapshots} snapshots, and the last one was {}", last.text(knows_logs));
            let text = missed.describe_rejections(&how);
            return Some(StallReason { lesson: "snapshot-sent", id, place: Some(last.place.clone()), text });
        }
        Some(StallReason { place: Some(search.place.clone()), ..missed.into() })
    }

    /// Finds the reason why a connected majority has no stable leader. The more specific reasons come first.
    fn election_reason(&self, now: Micros, majority: &[NodeId]) -> Option<StallReason> {
        let ProgressStats { since, elections, leaders, denied_votes, early_elections, silences, .. } = self.progress;
        let reason = |lesson, id, text| Some(StallReason { lesson, id, place: None, text });
        let newest = *majority.iter().max_by_key(|id| (self.server(**id).term, self.server(**id).role))?;
        let leader = self.newest_leader(majority.iter().copied());

        // Only a leader of the newest term must send heartbeats.
        if let Some(leader) = leader
            && self.server(newest).role == Role::Leader
        {
            let silence = |to: NodeId| now - self.progress.contacts.get(&to).map_or(since, |contact| contact.at);
            let followers = majority.iter().copied().filter(|to| *to != leader);
            if let Some(to) = followers.max_by_key(|to| silence(*to))
                && silence(to) >= LONG_WAIT
            {
                return Some(
                    MissedDuty { peer: to, waited: silence(to), ..MissedDuty::new(Duty::Heartbeat, leader) }.into(),
                );
            }
        }

        let waited = now - since;
        let many_elections = format!("{elections} elections began in {} without a fault", seconds(waited));
        // A leader has paused for too long. While a server is cut off or down, that fault explains one new leader.
        let has_needless_leader = leaders > 1 || (leaders == 1 && majority.len() == self.servers.len());
        if silences > 0 && has_needless_leader && early_elections <= 1 {
            let LeaderSilence { time, leader } = self.progress.longest_silence;
            let text =
                format!("S{leader}, a leader, stopped sending for {}, so a follower began an election", seconds(time));
            return reason("election-timeout", leader, format!("{text}; {many_elections}"));
        }

        // The election timeouts are too short.
        if let Some(timeout) = self.progress.shortest_timeout
            && early_elections > 1
        {
            let text = format!(
                "{early_elections} of them began right after a request of the leader, one after {}",
                seconds(timeout)
            );
            return reason("election-timeout", newest, format!("{many_elections}; {text}"));
        }

        // Elections have no winner, have too many winners, or never begin.
        if leader.is_none() && leaders == 0 && elections >= MANY_ELECTIONS {
            let missed = MissedDuty::new(Duty::EndSplitVotes, newest);
            return Some(MissedDuty { waited, attempts: elections, denied_votes: Some(denied_votes), ..missed }.into());
        }
        if leaders >= MANY_ELECTIONS {
            return reason("split-vote", newest, format!("{many_elections}, and the leader changed {leaders} times"));
        }
        if leader.is_none() && elections == 0 {
            return Some(MissedDuty { waited, ..MissedDuty::new(Duty::StartElection, newest) }.into());
        }
        None
    }

    /// Returns a server's commit index, if that has not changed for a long time.
    fn old_commit(&self, now: Micros, id: NodeId) -> Option<KnownCommit> {
        let commit = *self.progress.commits.get(&id)?;
        let is_old = now >= commit.since + LONG_WAIT;
        if self.level == Level::Logs && is_old { Some(commit) } else { None }
    }

    /// Finds the step at which an entry is stuck: it is not applied, not committed, or not sent.
    fn entry_reason(&self, now: Micros, majority: &[NodeId]) -> Option<StallReason> {
        for &id in majority {
            let Some(KnownCommit { index, since }) = self.old_commit(now, id) else { continue };
            let service = &self.server(id).service;
            let applied = service.known_index().unwrap_or(self.applied);
            if self.apply_checks == ApplyChecks::All && self.has_command_between(applied, index) {
                let missed =
                    MissedDuty { waited: now - since, index, reached: applied, ..MissedDuty::new(Duty::Apply, id) };
                return Some(StallReason { place: service.last_send_place.clone(), ..missed.into() });
            }
        }

        let id = self.newest_leader(majority.iter().copied())?;
        let term = self.server(id).term;
        // A leader must commit only an entry of its own term (section 5.4.2).
        let committed = self.logs.committed(term, self.servers.len());
        if let Some(KnownCommit { index, .. }) = self.old_commit(now, id)
            && committed.term == term
            && committed.index > index.max(self.applied)
            && now >= self.progress.committed_at + LONG_WAIT
        {
            let missed = MissedDuty::new(Duty::Commit, id);
            return Some(MissedDuty { index: committed.index, term, reached: index, ..missed }.into());
        }

        if let Some((at, entry)) = self.progress.first_unsent
            && entry.term == term
            && now >= at + LONG_WAIT
        {
            let text = format!("S{id} has accepted {entry} {} ago, and has not sent it", seconds(now - at));
            return Some(StallReason { lesson: Duty::SendEntries.lesson(), id, place: None, text });
        }
        None
    }
}
