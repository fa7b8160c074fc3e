//! Compares the replicas: they agree at each index, and each catches up after the faults.
//!
//! `Programs` passes each event to [`Replicas`], where [`Progress`] parses the lines. There are two sources:
//!
//! - The log rule `log.applied` finds applied indexes in the servers' logs, and can find a hash with each. Two hashes
//!   for one index violate `state-machine-safety`. For `member-catches-up`, each member must reach the *goal*: the
//!   indexes that were applied when the clients ended, or halfway through the time after the faults.
//! - Without that rule, the built-in client can ask each server for its `state`. The replies must become equal.
//!
//! A property holds only if the run has really compared two reports. Otherwise it is `Unobserved`. The *clues* of a
//! violation point to the lines that its explanation quotes.

use super::disks::Disks;
use super::settling::{Settling, leaves_time_to_settle};
use crate::member_catches_up::NAME as MEMBER_CATCHES_UP;
use crate::state_machine_safety::NAME as STATE_MACHINE_SAFETY;
use crate::{Breach, Clue, Missing, Ruling, Status};
use raftbox_event::{Cause, Event, EventNumber, Micros, NodeId, Operation, printable};
use raftbox_observe::logs::progress::{APPLIED, Goal, Lag, Progress, Report};
use raftbox_observe::{EventRef, Observed};
use std::collections::BTreeMap;
use std::ops::Range;

/// The most characters of a server's state in a violation.
const STATE_CHARS_MAX: usize = 60;

/// The first report of a hash for an index.
#[derive(Clone, Debug)]
struct FirstHash {
    node: NodeId,
    event: EventNumber,
    hash: String,
    /// The text that directly follows the hash in its line.
    after_hash: String,
}

/// The highest index that a server has applied, with the event of that line.
#[derive(Clone, Copy, Debug, Default)]
struct HighestApplied {
    index: u64,
    moment: EventRef,
}

/// The progress and the hashes that the servers have reported.
#[derive(Clone, Debug, Default)]
pub(super) struct Replicas {
    pub(super) progress: Progress,
    /// By Raft group and index.
    first_hashes: BTreeMap<(String, u64), FirstHash>,
    /// Describes the first equal hashes that may be only the starts of different ones.
    truncated_hash_warning: Option<String>,
    last_boots: BTreeMap<NodeId, EventNumber>,
    /// The event of each server's last hash that another server has too.
    last_agreements: BTreeMap<NodeId, EventNumber>,
    /// By server and Raft group.
    highest_applied: BTreeMap<(NodeId, String), HighestApplied>,
    /// The indexes that all servers must reach, once they are frozen.
    goal: Option<Goal>,
    /// The first two different hashes at one index.
    divergence: Option<Breach>,
    compared_hashes: usize,
}

/// Returns the words that name a Raft group after its term or index.
pub(super) fn group_suffix(group: &str) -> String {
    if group.is_empty() { String::new() } else { format!(" of {group}") }
}

/// Whether a reply says only that a server runs. Such replies are equal, whatever the replicas contain.
fn is_health_reply(state: &str) -> bool {
    const WORDS: [&str; 9] = ["alive", "health", "healthy", "ok", "pong", "ready", "status", "true", "up"];
    let mut words = state.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty()).peekable();
    words.peek().is_some() && words.all(|word| WORDS.iter().any(|known| known.eq_ignore_ascii_case(word)))
}

/// The status of a property that the run has not tested, because it lacks the `missing` thing.
fn unobserved(missing: &str) -> Status {
    Status::Unobserved(Missing::any(missing))
}

impl Replicas {
    pub(super) fn new(progress: Progress) -> Self {
        Self { progress, ..Self::default() }
    }

    /// Processes the next event, and returns what it reports. `settle_window` is the time after the faults.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, settle_window: Option<&Range<Micros>>) -> Option<Report> {
        if settle_window.is_some_and(|window| !leaves_time_to_settle(observed.at, window)) {
            self.freeze_goal();
        }

        if let Event::Cause(Cause::Boot { node, .. }) = *observed.event {
            self.last_boots.insert(node, observed.number());
        } else if let Some((node, Operation::Installs { .. })) = Operation::of(observed.event) {
            // The operator has put a new server on this machine.
            self.highest_applied.retain(|(server, _), _| *server != node);
        }

        let (node, report) = self.progress.observe(observed.event)?;
        if let Report::Applied { group, index, hash, after_hash } = &report {
            let highest = self.highest_applied.entry((node, group.clone())).or_default();
            if *index > highest.index {
                *highest = HighestApplied { index: *index, moment: observed.moment() };
            }
            if let Some(hash) = hash {
                self.compare_hash(observed.moment(), node, group, *index, hash, after_hash);
            }
        }
        Some(report)
    }

    /// Sets the goal to the indexes applied so far, unless it is set. Later entries need not reach all servers.
    pub(super) fn freeze_goal(&mut self) {
        self.goal.get_or_insert_with(|| self.progress.goal());
    }

    /// Compares a hash with the first one of its index. The first one is compared with itself, without an effect.
    fn compare_hash(&mut self, now: EventRef, node: NodeId, group: &str, index: u64, hash: &str, after_hash: &str) {
        let first = self.first_hashes.entry((group.to_owned(), index)).or_insert_with(|| FirstHash {
            node,
            event: now.number(),
            hash: hash.into(),
            after_hash: after_hash.into(),
        });
        let is_equal = first.hash == hash;
        let is_other_server = first.node != node;

        // If the lines differ right after the hash, the rule may read only the start of it.
        if is_equal && first.after_hash != after_hash && self.truncated_hash_warning.is_none() {
            let first_report = format!("S{} prints {}{}", first.node, first.hash, first.after_hash);
            let both = format!("{first_report} and S{node} prints {hash}{after_hash} for index {index}");
            let advice = "print the hash as one word, or add the character after it to `log.applied`";
            self.truncated_hash_warning =
                Some(printable(&format!("{both}, but the hash ends after {hash}; {advice}")).into());
        }

        // A process that repeats its own hash is no evidence.
        if is_other_server || self.last_boots.get(&node).is_some_and(|boot| *boot > first.event) {
            self.compared_hashes += 1;
        }
        if is_equal && is_other_server {
            for (server, event) in [(first.node, first.event), (node, now.number())] {
                let last_agreement = self.last_agreements.entry(server).or_insert(event);
                *last_agreement = event.max(*last_agreement);
            }
        }

        if !is_equal && self.divergence.is_none() {
            let other = if is_other_server { format!("S{}", first.node) } else { "earlier it".into() };
            let sentence = format!(
                "S{node} applied index {index}{} with the hash {hash}, but {other} had {}",
                group_suffix(group),
                first.hash
            );
            let mut clues = vec![Clue::Printed(first.node, first.event), Clue::Printed(node, now.number())];
            for server in [first.node, node] {
                if let Some(event) = self.last_agreements.get(&server) {
                    clues.push(Clue::Confirmed(server, *event));
                }
            }
            let breach = Breach::new(STATE_MACHINE_SAFETY, now, sentence).by(node).involving([first.node]);
            self.divergence = Some(breach.entry(index).clues(&clues));
        }
    }

    /// Returns the ruling on `state-machine-safety`, if the logs have hashes.
    pub(super) fn ruling(&self, disks: &Disks) -> Option<Ruling> {
        let sample = &self.first_hashes.values().next()?.hash;
        // If all indexes have the same hash, the log rule probably takes a fixed word of the line for the hash.
        let is_constant = self.first_hashes.len() > 1 && self.first_hashes.values().all(|first| first.hash == *sample);

        let status = if let Some(breach) = &self.divergence {
            disks.with_data_loss_caveat(breach.clone()).into()
        } else if let Some(warning) = &self.truncated_hash_warning {
            Status::Unknown(warning.clone())
        } else if is_constant {
            unobserved(&format!("other hash than {sample:?}"))
        } else if self.compared_hashes == 0 {
            unobserved("index with hashes of two servers")
        } else {
            Status::Held
        };
        Some(Ruling::new(STATE_MACHINE_SAFETY, status).after_examining(self.compared_hashes))
    }

    /// Judges whether each `judged` server has caught up. Returns `None` if no server has reported its progress.
    pub(super) fn catch_up_status(
        &self,
        now: EventRef,
        settle_window: &Range<Micros>,
        is_run_over: bool,
        judged: &[NodeId],
    ) -> Option<Status> {
        if self.progress.goal().is_empty() && self.progress.states().is_empty() {
            return None;
        }

        let settling = Settling { now, window: settle_window };
        let has_applied_rule = self.progress.has_rule(APPLIED);
        let breach = if has_applied_rule {
            self.find_lag(settling, judged)
        } else {
            self.find_different_states(settling, judged)
        };
        if let Some(breach) = breach {
            // A run waits for the replicas, but idle ones cause no events.
            // So a run that is over has waited long enough.
            let has_waited = now.at >= settle_window.end || (has_applied_rule && is_run_over);
            return Some(if has_waited { breach.into() } else { unobserved("end of the time to catch up") });
        }

        // No server is behind. That is a pass only if the reports could have shown a lag.
        if is_run_over && let Some(node) = judged.iter().find(|node| self.progress.is_silent(**node)) {
            let advice = "give its table that rule if it is a replica, or else a `group` of its own";
            return Some(Status::Unknown(format!("no line of S{node} matches `log.applied`; {advice}")));
        }
        let status = if !has_applied_rule && self.progress.states().values().all(|state| is_health_reply(state)) {
            unobserved("reply to `state` with data of the store")
        } else if judged.iter().any(|node| self.is_compared(*node)) {
            Status::Held
        } else if judged.iter().any(|node| self.has_reported(*node)) {
            unobserved("report of a second replica")
        } else {
            unobserved("running replica after the faults")
        };
        Some(status)
    }

    /// Whether a server has reported progress that can be judged.
    fn has_reported(&self, node: NodeId) -> bool {
        if self.progress.has_rule(APPLIED) {
            let has_goal = self.goal.as_ref().is_some_and(|goal| !goal.is_empty());
            has_goal && self.highest_applied.keys().any(|(server, _)| *server == node)
        } else {
            self.progress.states().contains_key(&node)
        }
    }

    /// Whether a server has reported, and one of its peers too, if it has any. A single report agrees with itself.
    fn is_compared(&self, node: NodeId) -> bool {
        let mut peers = self.progress.peers(node).peekable();
        self.has_reported(node) && (peers.peek().is_none() || peers.any(|peer| self.has_reported(peer)))
    }

    /// Finds a judged server that has not applied all entries of the goal.
    fn find_lag(&self, settling: Settling<'_>, judged: &[NodeId]) -> Option<Breach> {
        let lags = Vec::from_iter(self.progress.lags(self.goal.as_ref()?));
        let Lag { node, group, has: applied, wanted } = lags.iter().find(|lag| judged.contains(&lag.node))?;

        // If only one server is ahead, that one can be the wrong one. So the violation names it too.
        let is_lagging = |server: NodeId| lags.iter().any(|lag| lag.node == server && lag.group == *group);
        let members = self.progress.members().iter().copied();
        let peers_ahead: Vec<NodeId> =
            members.filter(|other| self.progress.are_peers(*node, *other) && !is_lagging(*other)).collect();
        let only_peer_ahead = if let [peer] = peers_ahead[..] { Some(peer) } else { None };

        let extent = match applied {
            None | Some(0) => "nothing".into(),
            Some(index) => format!("only up to index {index}"),
        };
        let others = match only_peer_ahead {
            Some(peer) => format!("S{peer} alone"),
            None => "others".into(),
        };
        let problem = format!("S{node} has applied {extent}{}, and {others} up to {wanted}", group_suffix(group));

        let mut clues = Vec::new();
        for server in std::iter::once(*node).chain(only_peer_ahead) {
            if let Some(highest) = self.highest_applied.get(&(server, group.clone())) {
                clues.push(Clue::Printed(server, highest.moment.number()));
            }
        }
        Some(
            settling
                .breach(MEMBER_CATCHES_UP, &problem)
                .by(*node)
                .involving(only_peer_ahead)
                .entry(*applied)
                .clues(&clues),
        )
    }

    /// Finds two judged peers that reply with different states. A missing reply differs from any other.
    fn find_different_states(&self, settling: Settling<'_>, judged: &[NodeId]) -> Option<Breach> {
        let states = self.progress.states();
        let members = || self.progress.members().iter().copied().filter(|node| judged.contains(node));
        let mut pairs = members().flat_map(|first| members().map(move |second| (first, second)));
        let (first, second) = pairs.find(|(a, b)| self.progress.are_peers(*a, *b) && states.get(a) != states.get(b))?;

        let problem = format!("the states differ: {}, and {}", self.describe_state(second), self.describe_state(first));
        let mut breach = settling.breach(MEMBER_CATCHES_UP, &problem).involving([second, first]);
        for node in [second, first] {
            if let Some(reply) = self.abridged_state(node) {
                breach = breach.with_mentions_in(&reply);
            }
        }
        Some(breach)
    }

    fn describe_state(&self, node: NodeId) -> String {
        match self.abridged_state(node) {
            Some(reply) => format!("S{node} answers {reply:?}"),
            None => format!("S{node} has not answered"),
        }
    }

    fn abridged_state(&self, node: NodeId) -> Option<String> {
        let state = self.progress.states().get(&node)?;
        Some(printable(state).chars().take(STATE_CHARS_MAX).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::{Effect, SERVERS_MAX};
    use raftbox_observe::client_line::ClientLine;

    /// Returns the properties that some `lines` violate. Each is a time, a machine and its text; an empty text is a
    /// restart. The faults end at 10, the goal is frozen halfway through the time from 10 to 20, and the last line ends
    /// the run. S1 and S2 are judged. `has_rules` sets the log rule `applied {index} {hash}`.
    fn violated(has_rules: bool, lines: &[(Micros, NodeId, &str)]) -> Vec<&'static str> {
        let rules = vec![(APPLIED, "applied {index} {hash}".into())];
        let mut replicas =
            Replicas::new(Progress::new(if has_rules { rules } else { Vec::new() }, true, vec![1, 2, 3]));
        for &(at, node, line) in lines {
            let event = match line {
                "" => Event::Cause(Cause::Boot { node, survivors: Vec::new() }),
                _ => Event::Effect(Effect::Printed { node, line: line.as_bytes() }),
            };
            replicas.observe(&Observed { index: at, at, event: &event, note: None }, Some(&(10..20)));
        }
        let now = EventRef { event: 0, at: lines[lines.len() - 1].0 };
        let mut rulings = Vec::from_iter(replicas.ruling(&Disks::default()));
        rulings.extend(
            replicas
                .catch_up_status(now, &(10..20), false, &[1, 2])
                .map(|status| Ruling::new(MEMBER_CATCHES_UP, status)),
        );
        assert!(!rulings.is_empty());
        rulings.into_iter().filter(Ruling::is_violated).map(|ruling| ruling.property).collect()
    }

    #[test]
    fn replicas_agree_at_each_index_also_after_a_restart() {
        for (last, is_violated) in [((2, "applied 1 a"), false), ((2, "applied 1 b"), true), ((1, "applied 1 b"), true)]
        {
            let found = violated(true, &[(1, 1, "applied 1 a"), (2, 1, ""), (3, last.0, last.1)]);
            assert_eq!(found == [STATE_MACHINE_SAFETY], is_violated, "{last:?}");
        }
    }

    #[test]
    fn a_reply_about_health_is_no_state() {
        assert_eq!(["OK", r#"{"status": "up"}"#, "ok 7f", "[]"].map(is_health_reply), [true, true, false, false]);
    }

    #[test]
    fn a_running_server_catches_up_with_the_entries_that_it_had_time_for() {
        let after =
            |applied, end| violated(true, &[(1, 2, "applied 1 a"), (applied, 1, "applied 2 b"), (end, 1, "hello")]);
        assert_eq!(after(14, 20), [MEMBER_CATCHES_UP]);
        // An entry from time 16 is not part of the goal. And at time 19, S2 still has time to catch up.
        assert!(after(16, 20).is_empty() && after(14, 19).is_empty());
    }

    #[test]
    fn a_server_that_reports_less_after_a_restart_must_catch_up_again() {
        let after = |line| {
            let restart = [(1, 1, "applied 2 b"), (2, 2, "applied 2 b"), (3, 2, ""), (4, 2, line), (20, 1, "hello")];
            violated(true, &restart)
        };
        assert_eq!(after("applied 1 a"), [MEMBER_CATCHES_UP]);
        assert!(after("applied 2 b").is_empty() && after("silent").is_empty());
    }

    #[test]
    fn replies_without_a_rule_must_become_equal() {
        let (client, [a1, a2, b2]) = (
            SERVERS_MAX + 1,
            [(1, "a"), (2, "a"), (2, "b")]
                .map(|(server, state)| ClientLine::State { server, state: state.into() }.to_string()),
        );
        assert_eq!(violated(false, &[(11, client, &a1), (20, client, &b2)]), [MEMBER_CATCHES_UP]);
        assert!(violated(false, &[(11, client, &a1), (12, client, &b2), (20, client, &a2)]).is_empty());
    }
}
