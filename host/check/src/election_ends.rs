//! While nothing is broken and a quorum is up, an election ends within 10 election timeouts, or within 10 s if that is longer
//! (paper, 5.2).
//!
//! The checker takes the longest alarm that a node set in this time for the election timeout. The 10 s are for guests that count
//! short ticks.
//!
//! - Inconclusive without: a leader

use super::calm::Calm;
use super::finding::Finding;
use super::model::Model;
use super::{Breach, BreachKind, Missing, Status};
use raftbox_abi::note::{Body, Role};
use raftbox_event::units::seconds;
use raftbox_event::{Cause, Decision, Effect, Event, Micros, NodeId};
use raftbox_observe::Observed;

pub(super) const NAME: &str = "election-ends";
pub(super) const CLAIM: &str = "Without faults, elections end in time";

/// The time that an election may always take, however short the election timeouts are.
const LEAST: Micros = 10_000_000;

/// How many election timeouts an election may take.
const TIMEOUTS: Micros = 10;

/// The smallest alarm that can be an election timeout, and not a tick.
const TIMEOUT_LEAST: Micros = 100_000;

/// The messages that a candidate waits for, one after the other: a pre-vote and a vote, each with its answer.
const ROUNDS: Micros = 4;

/// Measures times without a leader.
#[derive(Clone, Debug, Default)]
pub(super) struct ElectionEnds {
    pub(super) finding: Finding,
    /// Since when there is no leader; `None` if there is one.
    leaderless: Option<Micros>,
    /// The longest alarm that a node has set since then.
    alarm: Micros,
    /// The longest alarm in earlier times without a leader.
    timeout: Micros,
    /// Whether any node noted its role. Without such notes, a leader would be unknown.
    has_roles: bool,
}

impl ElectionEnds {
    pub(super) fn new() -> Self {
        Self { leaderless: Some(0), ..Self::default() }
    }

    /// Processes an event. `model` is the one after it.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, model: &Model) {
        let at = observed.at;
        match observed.event {
            Event::Effect(Effect::Note { .. }) => {
                if let Some(Body::Role { role, .. }) = observed.note.map(|note| &note.body) {
                    self.has_roles = true;
                    self.finding.examined += usize::from(*role == Role::Leader);
                    self.follow_leader(at, model);
                }
            }
            Event::Effect(Effect::WakeAt { node, at: local, .. }) => self.alarm(at, *node, *local, model),
            Event::Effect(Effect::Halted { .. } | Effect::Trapped { .. })
            | Event::Cause(Cause::Crash { .. } | Cause::Decide { decision: Decision::Crash, .. }) => {
                self.follow_leader(at, model);
            }
            _ => {}
        }
    }

    /// A node sets its alarm to the time `local` on its clock.
    #[inline]
    pub(super) fn alarm(&mut self, at: Micros, node: NodeId, local: u64, model: &Model) {
        if self.leaderless.is_some() && local != u64::MAX {
            let now = model.find(node).map_or(0, |node| node.clock.local(at));
            self.alarm = self.alarm.max(local.saturating_sub(now));
        }
    }

    /// Checks the time limit after an event of any kind.
    #[inline]
    pub(super) fn check(&mut self, observed: &Observed<'_>, model: &Model, calm: &Calm) {
        let Some(since) = self.leaderless else { return };
        let (at, since) = (observed.at, since.max(calm.since()));
        if self.has_roles && at >= since + LEAST && at >= since + TIMEOUTS * self.alarm && !self.finding.is_violated() {
            self.judge(observed, since, model, calm);
        }
    }

    fn follow_leader(&mut self, at: Micros, model: &Model) {
        if model.leader().is_some() {
            self.timeout = self.timeout.max(self.alarm);
            (self.leaderless, self.alarm) = (None, 0);
        } else {
            self.leaderless.get_or_insert(at);
        }
    }

    #[cold]
    fn judge(&mut self, observed: &Observed<'_>, since: Micros, model: &Model, calm: &Calm) {
        let Some(members) = model.members() else { return };
        let up = |node: NodeId| calm.is_up(node);
        // A node counts votes by the last configuration in its log, committed or not.
        let mut configurations = (1..).map_while(|id| Some((id, &model.find(id)?.configuration)));
        let can_elect = configurations.all(|(id, configuration)| !up(id) || configuration.is_quorum(up));
        if calm.is_now(observed.at) && members.is_quorum(up) && can_elect {
            self.finding.violated(|| {
                let running = members.voters().filter(|node| up(*node));
                let (time, up) = (seconds(observed.at - since), members.those(up));
                let what = format!("no leader was elected for {time}, without any fault and with {up} up");
                Breach::new(NAME, observed.moment(), what).kind(BreachKind::Standstill).with(running).section("5.2")
            });
        }
    }

    /// Why elections fail: the nodes' election timeouts are too short for the network. Guests that count short ticks
    /// set no such alarm, so nothing is known of them.
    pub(super) fn too_slow(&self, calm: &Calm) -> Option<String> {
        let (latency, timeout) = (calm.latency(), self.timeout.max(self.alarm));
        let is_slow = timeout >= TIMEOUT_LEAST && ROUNDS * latency > timeout;
        is_slow.then(|| {
            let (latency, timeout) = (seconds(latency), seconds(timeout));
            format!("each message takes {latency} or longer, and no election timeout is longer than {timeout}")
        })
    }

    pub(super) fn status(&self) -> Status {
        self.finding.status((self.finding.examined == 0).then(|| Missing::any("leader")))
    }
}
