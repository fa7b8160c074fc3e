//! While nothing is broken and a quorum is up, an election ends within 10 election timeouts, or within 10 s if that is
//! longer (paper, 5.2).
//!
//! The checker does not know a node's election timeout. It takes the longest *alarm* (timer) that any node has set
//! since the last leader. The 10 s are for nodes that count short ticks, and never set a long alarm.
//!
//! ```text
//!  2 s   The leader crashes. The other nodes set alarms of at most 0.3 s, so the limit is 10 s.
//!  5 s   A message is lost. Each fault starts the time again.
//! 15 s   The candidates still split their votes in each term.      <- violation
//! ```
//!
//! - Inconclusive without: a leader

use super::calm::Calm;
use super::finding::Finding;
use super::model::Model;
use super::{Breach, BreachKind, Status};
use raftbox_abi::note::{Body, Role};
use raftbox_event::units::seconds;
use raftbox_event::{Cause, Decision, Effect, Event, Micros, NodeId};
use raftbox_observe::Observed;

pub(super) const NAME: &str = "election-ends";
pub(super) const CLAIM: &str = "Without faults, elections end in time";

/// The time that an election may always take, however short the election timeouts are.
const TIME_LIMIT_MIN: Micros = 10_000_000;

/// How many election timeouts an election may take.
const TIMEOUTS_PER_ELECTION: u64 = 10;

/// The smallest alarm that can be an election timeout, and not a tick.
const ELECTION_TIMEOUT_MIN: Micros = 100_000;

/// The messages that a candidate waits for, one after the other: a pre-vote and a vote, each with its answer.
const MESSAGES_PER_ELECTION: u64 = 4;

/// The deadline with which a node cancels its alarm.
const NO_ALARM: u64 = u64::MAX;

/// Measures the periods without a leader.
#[derive(Clone, Debug, Default)]
pub(super) struct ElectionEnds {
    pub(super) finding: Finding,
    /// `None` while there is a leader.
    leaderless_since: Option<Micros>,
    /// The longest alarm that a node has set since then.
    longest_alarm: Micros,
    /// The longest alarm in earlier periods without a leader.
    longest_earlier_alarm: Micros,
    /// Whether any node has reported its role. Otherwise a leader would be unknown.
    has_role_notes: bool,
}

impl ElectionEnds {
    pub(super) fn new() -> Self {
        Self { leaderless_since: Some(0), ..Self::default() }
    }

    /// Processes an event. `model` is the one after it.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, model: &Model) {
        let at = observed.at;
        match observed.event {
            Event::Effect(Effect::Note { .. }) => {
                let Some(Body::Role { role, .. }) = observed.note.map(|note| &note.body) else { return };
                self.has_role_notes = true;
                if *role == Role::Leader {
                    self.finding.examined += 1;
                }
                self.update_leaderless_period(at, model);
            }
            Event::Effect(Effect::WakeAt { node, at: deadline, .. }) => self.on_alarm(at, *node, *deadline, model),
            Event::Effect(Effect::Halted { .. } | Effect::Trapped { .. })
            | Event::Cause(Cause::Crash { .. } | Cause::Decide { decision: Decision::Crash, .. }) => {
                self.update_leaderless_period(at, model);
            }
            _ => {}
        }
    }

    /// Records that a node sets its alarm to a deadline on its own clock.
    #[inline]
    pub(super) fn on_alarm(&mut self, at: Micros, node: NodeId, local_deadline: u64, model: &Model) {
        if self.leaderless_since.is_some() && local_deadline != NO_ALARM {
            let local_time = model.find_node(node).map_or(0, |node| node.clock.local(at));
            self.longest_alarm = self.longest_alarm.max(local_deadline.saturating_sub(local_time));
        }
    }

    fn update_leaderless_period(&mut self, at: Micros, model: &Model) {
        if model.leader().is_some() {
            self.leaderless_since = None;
            self.longest_earlier_alarm = self.longest_earlier_alarm.max(self.longest_alarm);
            self.longest_alarm = 0;
        } else {
            self.leaderless_since.get_or_insert(at);
        }
    }

    /// Checks the time limit after an event of any kind.
    #[inline]
    pub(super) fn check_deadline(&mut self, observed: &Observed<'_>, model: &Model, calm: &Calm) {
        let Some(leaderless_since) = self.leaderless_since else { return };
        if !self.has_role_notes {
            return;
        }

        let start = leaderless_since.max(calm.last_disturbance());
        let is_overdue =
            observed.at >= start + TIME_LIMIT_MIN && observed.at >= start + TIMEOUTS_PER_ELECTION * self.longest_alarm;
        if is_overdue && !self.finding.is_violated() {
            self.judge_overdue_election(observed, start, model, calm);
        }
    }

    /// Reports an election that has lasted since `start`, unless the nodes have a reason to fail.
    #[cold]
    fn judge_overdue_election(&mut self, observed: &Observed<'_>, start: Micros, model: &Model, calm: &Calm) {
        let Some(members) = model.committed_members() else { return };
        let is_up = |node: NodeId| calm.is_up(node);
        if calm.has_active_fault(observed.at) || !members.is_quorum(is_up) {
            return;
        }

        // A node counts votes by the last configuration in its log, committed or not. Each of those needs a quorum too.
        if model.nodes().any(|(id, node)| is_up(id) && !node.configuration.is_quorum(is_up)) {
            return;
        }

        self.finding.record_violation(|| {
            let duration = seconds(observed.at - start);
            let names = members.voter_names(is_up);
            let sentence = format!("no leader was elected for {duration}, without any fault and with {names} up");
            let running = members.voters().filter(|node| is_up(*node));
            Breach::new(NAME, observed.moment(), sentence)
                .kind(BreachKind::Standstill)
                .involving(running)
                .section("5.2")
        });
    }

    /// Explains why elections fail, if the nodes' election timeouts are too short for the network. Nodes that count
    /// short ticks set no such alarm, so nothing is known of them.
    pub(super) fn describe_slow_network(&self, calm: &Calm) -> Option<String> {
        let latency = calm.lowest_latency();
        let timeout = self.longest_earlier_alarm.max(self.longest_alarm);
        if timeout < ELECTION_TIMEOUT_MIN || MESSAGES_PER_ELECTION * latency <= timeout {
            return None;
        }
        Some(format!(
            "each message takes {} or longer, and no election timeout is longer than {}",
            seconds(latency),
            seconds(timeout)
        ))
    }

    pub(super) fn status(&self) -> Status {
        self.finding.status(self.finding.missing_evidence("leader"))
    }
}
