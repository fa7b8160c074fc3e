//! A leader stays in office while nothing is broken (paper, 5.2). A script fails if, in one such period, two leaders
//! are deposed by election timeouts that no delay explains. Other guests only get a warning.
//!
//! A slow network or disk can depose a correct leader. So a timeout is needless only if the leader's last message has
//! arrived, and the leader waits for no sync. Then only a timer can be wrong: the leader's or the follower's.
//!
//! A *guest* is a Raft node written for raftbox, and a *script* is a guest in JavaScript.
//!
//! ```text
//! 0.20 s   S1 wins term 1, and sends heartbeats.
//! 0.38 s   S2 has got all of them, but has not reset its timer. It campaigns, and wins term 2.
//! 0.55 s   S3 does the same.                                                                   <- violation
//! ```
//!
//! A single timeout passes, because it can race with the end of an election.
//!
//! - Inconclusive without: a leader

use super::calm::Calm;
use super::finding::Finding;
use super::model::Model;
use super::{Breach, Clue, Ruling};
use raftbox_abi::note::{Body, Note, Role};
use raftbox_event::{Effect, Event, Micros, NodeId};
use raftbox_observe::Observed;

pub(super) const NAME: &str = "stable-leader";
pub(super) const CLAIM: &str = "Without faults, a leader stays";

/// The times that a scenario asks its nodes to use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    /// The time between two heartbeats.
    pub heartbeat: Micros,
    /// The shortest election timeout.
    pub election_min: Micros,
}

impl Default for Timing {
    /// The times of a script in a scenario without these settings.
    fn default() -> Self {
        Self { heartbeat: 50_000, election_min: 150_000 }
    }
}

#[derive(Clone, Copy, Debug)]
struct Election {
    leader: NodeId,
    term: u64,
    at: Micros,
}

/// Finds needless timeouts.
#[derive(Clone, Debug, Default)]
pub(super) struct StableLeader {
    pub(super) finding: Finding,
    pub(super) timing: Timing,
    /// Whether a timer, and not a message, has woken the node that runs now. A campaign after a message can be a
    /// transfer of the leadership.
    pub(super) is_alarm_turn: bool,
    /// The election of the highest term.
    current: Option<Election>,
    /// The last election whose term had a needless timeout.
    deposed: Option<Election>,
}

impl StableLeader {
    /// Processes an event. `model` is the state of the cluster before it. `calm` tracks faults, messages and syncs.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, model: &Model, calm: &Calm) {
        let Event::Effect(Effect::Note { node, .. }) = *observed.event else { return };
        let Some(&Note { group: 0, body: Body::Role { role, term, .. } }) = observed.note else { return };
        match role {
            Role::Leader if self.current.is_none_or(|current| current.term < term) => {
                self.finding.examined += 1;
                self.current = Some(Election { leader: node, term, at: observed.at });
            }
            Role::Candidate | Role::PreCandidate if self.is_alarm_turn => self.on_timeout(observed, node, model, calm),
            _ => {}
        }
    }

    fn on_timeout(&mut self, observed: &Observed<'_>, node: NodeId, model: &Model, calm: &Calm) {
        let Some(current) = self.current else { return };
        let is_calm_since = |election: Election| calm.last_disturbance() < election.at;
        let settings_allow_a_leader = self.timing.heartbeat < self.timing.election_min;
        if !settings_allow_a_leader
            || !is_calm_since(current)
            || calm.has_active_fault(observed.at)
            || !is_needless(node, current, model, calm)
        {
            return;
        }

        let Some(earlier) = self.deposed.replace(current) else { return };
        if earlier.term == current.term || !is_calm_since(earlier) {
            return;
        }
        self.finding.record_violation(|| {
            let Election { leader, term, .. } = current;
            let sentence = format!(
                "leaders keep changing without any fault: S{node} began an election while S{leader} led term {term}"
            );
            Breach::new(NAME, observed.moment(), sentence)
                .by(node)
                .involving([leader])
                .term(term)
                .clues(&[Clue::Election(leader, term), Clue::Election(earlier.leader, earlier.term)])
                .section("5.2")
        });
    }

    pub(super) fn ruling(&self) -> Ruling {
        let status = self.finding.status(self.finding.missing_evidence("leader"));
        Ruling::new(NAME, status).after_examining(self.finding.examined)
    }
}

/// Whether a node that times out has a leader, and no delay keeps that leader's messages from it.
fn is_needless(id: NodeId, Election { leader, term, at }: Election, model: &Model, calm: &Calm) -> bool {
    let (Some(node), Some(leader_state)) = (model.find_node(id), model.find_node(leader)) else { return false };
    if leader_state.leader_term() != Some(term) || !leader_state.configuration.contains(id) || node.term != term {
        return false;
    }
    if id == leader {
        return true;
    }

    let had_reason_to_reset_timer = node.voted_for(term) == Some(leader) || calm.last_send(leader, id) >= at;
    had_reason_to_reset_timer && calm.has_last_message_arrived(leader, id) && !calm.is_syncing(leader)
}
