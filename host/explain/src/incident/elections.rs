//! Finds the incidents of elections: campaigns, defeats, new leaders, and leaders that step down.
//!
//! A node reports its new role without a reason. This file infers the reason from the input that has begun the node's
//! *turn*, its whole reaction to that input. A campaign with a pre-vote has these steps:
//!
//! ```text
//! role of S2      incident
//! pre-candidate   Campaigns, for the next term
//! candidate       none: the same campaign continues, and the count of its votes begins
//! leader          Leads, with the start of the campaign and its votes
//! ```

use super::detector::NodeStates;
use super::votes::Candidacy;
use super::{IncidentKind, Lifecycle};
use raftbox_abi::note::rpc::{Rpc, RpcNote};
use raftbox_abi::note::{Body, Refusal, Role};
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Effect, Endpoint, MessageName, Micros, NodeId};
use raftbox_observe::members::NodeSet;
use raftbox_observe::nodes::{Node, State};

/// The maximum time between a clock jump and the alarm that it causes, in microseconds.
const WAKES_WITHIN: Micros = 1_000;

/// A node's attempt to be elected. It begins with its pre-vote, if it has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Campaign {
    /// The term that the node wants to lead.
    pub term: u64,
    /// The time of its first request.
    pub started_at: Micros,
    /// The number of the node's attempts since it last knew a leader, with this one.
    pub attempt: u32,
}

/// The reason why a node asks for votes or pre-votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CampaignReason {
    /// It knows no leader.
    NoLeader,
    /// This leader has told the node to take over (thesis, 3.10).
    Transfer(NodeId),
    /// The node's election timer has run out while it followed this leader.
    Timeout(NodeId),
}

/// The reason why a leader steps down. It reports only the first two, and its new role shows the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepDownReason {
    /// It hears no majority.
    NoMajority,
    /// Its disk does not answer.
    StalledDisk,
    /// It discovers a newer term.
    NewerTerm,
    /// It stays in its term, as a learner.
    LosesVote,
    /// It stays in its term, as a follower without a leader.
    Resigns,
    /// It stays in its term and still names a leader, or it returns to an earlier term.
    Irregular,
}

impl StepDownReason {
    /// `led_term` is the term that the node has led. The other arguments are its new state; `leader` is 0 for none.
    fn infer(led_term: u64, role: Role, term: u64, leader: NodeId) -> Self {
        if term > led_term {
            Self::NewerTerm
        } else if term == led_term && role == Role::Learner {
            Self::LosesVote
        } else if term == led_term && leader == 0 {
            Self::Resigns
        } else {
            Self::Irregular
        }
    }
}

/// The input that has begun the current turn.
#[derive(Clone, Copy, Debug, Default)]
enum TurnInput {
    Alarm,
    Message {
        from: NodeId,
    },
    #[default]
    Other,
}

/// The part of one node in the elections, since its boot.
#[derive(Clone, Debug, Default)]
struct Participant {
    alarm_set_at: Option<Micros>,
    /// The start of the timer that has rung last.
    rung_timer_set_at: Option<Micros>,
    /// Its last campaign, if it has known no leader since.
    campaign: Option<Campaign>,
    /// Its votes, while it is a candidate.
    candidacy: Option<Candidacy>,
    /// The reason that it has reported for its next step down.
    step_down_reason: Option<StepDownReason>,
}

/// Follows the elections of a run. In all methods, `before` has the state before the event.
#[derive(Clone, Debug, Default)]
pub(super) struct Elections {
    nodes: Map<NodeId, Participant>,
    turn_input: TurnInput,
    /// The last node whose clock was set ahead, and the time.
    last_clock_jump: Option<(NodeId, Micros)>,
    /// The time at which the leader of the cluster went down.
    leaderless_since: Option<Micros>,
}

impl Elections {
    /// Returns the last campaign of a node, if it has known no leader since.
    pub(super) fn campaign(&self, node: NodeId) -> Option<Campaign> {
        self.nodes.get(&node)?.campaign
    }

    fn candidacy(&mut self, candidate: NodeId) -> Option<&mut Candidacy> {
        self.nodes.get_mut(&candidate)?.candidacy.as_mut()
    }

    fn candidacy_in_term(&mut self, candidate: NodeId, term: u64) -> Option<&mut Candidacy> {
        self.candidacy(candidate).filter(|candidacy| candidacy.term == term)
    }

    pub(super) fn on_cause(&mut self, cause: &Cause, now: Micros, before: NodeStates<'_>) {
        // `Decide` injects a fault in the middle of a turn. Each other cause ends the turn.
        if !matches!(cause, Cause::Decide { .. }) {
            self.turn_input = TurnInput::Other;
        }

        match *cause {
            Cause::Wake { node, .. } => {
                self.turn_input = TurnInput::Alarm;
                let participant = self.nodes.or_default(node);
                participant.rung_timer_set_at = participant.alarm_set_at;
            }
            Cause::Clock { node, jump: 1.., .. } => self.last_clock_jump = Some((node, now)),
            Cause::Deliver {
                message: MessageName { from: Endpoint::Node(from), to: Endpoint::Node(to), n },
                ref alterations,
                ..
            } if alterations.is_empty() => {
                self.turn_input = TurnInput::Message { from };
                if let Some(candidacy) = self.candidacy(to)
                    && before(to).is_some_and(|candidate| candidate.state == State::Up)
                {
                    candidacy.on_arrival(from, n);
                }
            }
            _ => {}
        }
    }

    pub(super) fn on_effect(&mut self, effect: &Effect<'_>, now: Micros) {
        match *effect {
            Effect::WakeAt { node, .. } => self.nodes.or_default(node).alarm_set_at = Some(now),
            Effect::Sent { message: MessageName { from: Endpoint::Node(from), to: Endpoint::Node(to), n }, .. } => {
                if let Some(candidacy) = self.candidacy(to) {
                    candidacy.on_sent(from, n);
                }
            }
            Effect::Note { node, kind, body } => {
                if let Some(RpcNote { is_sent: true, peer, rpc, .. }) = RpcNote::decode(kind, body)
                    && let Rpc::Vote { term, is_granted: true, is_pre_vote: false } = rpc
                    && let Some(candidacy) = self.candidacy_in_term(peer, term)
                {
                    candidacy.on_reply_reported(node);
                }
            }
            _ => {}
        }
    }

    pub(super) fn on_lifecycle(&mut self, node: NodeId, change: Lifecycle, now: Micros, before: NodeStates<'_>) {
        if let Lifecycle::Stops(_) = change {
            *self.nodes.or_default(node) = Participant::default();
            if newest_leader(before) == Some(node) {
                self.leaderless_since = Some(now);
            }
        }
    }

    /// Processes a step of Raft that a node reports, and adds its incidents to `found`.
    pub(super) fn on_note(
        &mut self,
        node: NodeId,
        body: &Body,
        now: Micros,
        before: NodeStates<'_>,
        found: &mut dyn FnMut(IncidentKind),
    ) {
        match *body {
            Body::HardState { term, vote } if let Some(candidacy) = self.candidacy_in_term(vote, term) => {
                if vote == node {
                    candidacy.receive(node);
                } else {
                    candidacy.on_vote_saved(node);
                }
            }
            Body::Refused { refusal: Refusal::LeadQuorumSilent { .. }, .. } => {
                self.nodes.or_default(node).step_down_reason = Some(StepDownReason::NoMajority);
            }
            Body::Refused { refusal: Refusal::LeadDiskStalled { .. }, .. } => {
                self.nodes.or_default(node).step_down_reason = Some(StepDownReason::StalledDisk);
            }
            Body::Role { role, term, leader } if let Some(old) = before(node) => match (old.role, role) {
                // A leader that changes the members notes its role again.
                (Some(Role::Leader), Role::Leader) => {}
                (_, Role::Leader) => found(self.win(node, term, now, before)),
                (Some(Role::PreCandidate), Role::Candidate) => {
                    self.nodes.or_default(node).candidacy = Some(Candidacy::new(term, now));
                }
                (_, Role::Candidate | Role::PreCandidate) => {
                    self.end_candidacy(node, found);
                    found(self.start_campaign(node, role, term, now, before));
                }
                (_, Role::Follower | Role::Learner) => {
                    self.end_candidacy(node, found);
                    found(self.follow(node, old, role, term, leader));
                }
            },
            _ => {}
        }
    }

    /// Adds the defeat of a node, if it is a candidate.
    fn end_candidacy(&mut self, node: NodeId, found: &mut dyn FnMut(IncidentKind)) {
        if let Some(Candidacy { term, received, .. }) = self.nodes.or_default(node).candidacy.take() {
            found(IncidentKind::Loses { term, votes: received });
        }
    }

    fn start_campaign(
        &mut self,
        node: NodeId,
        role: Role,
        noted_term: u64,
        now: Micros,
        before: NodeStates<'_>,
    ) -> IncidentKind {
        // A pre-candidate stays in its old term.
        let is_pre_vote = role == Role::PreCandidate;
        let term = if is_pre_vote { noted_term.saturating_add(1) } else { noted_term };

        let participant = self.nodes.or_default(node);
        let attempt = participant.campaign.map_or(0, |last| last.attempt).saturating_add(1);
        let campaign = Campaign { term, started_at: now, attempt };
        participant.campaign = Some(campaign);
        if !is_pre_vote {
            participant.candidacy = Some(Candidacy::new(term, now));
        }

        // No event says that a leader has asked for the election. But otherwise its message would restart the timer.
        let leader = before(node).map_or(0, |old| old.leader);
        let reason = match self.turn_input {
            _ if leader == 0 => CampaignReason::NoLeader,
            TurnInput::Message { from } if from == leader => CampaignReason::Transfer(leader),
            _ => CampaignReason::Timeout(leader),
        };
        let timer_set_at = match self.turn_input {
            TurnInput::Alarm => participant.rung_timer_set_at.unwrap_or(now),
            TurnInput::Message { .. } | TurnInput::Other => now,
        };

        let has_jumped = self.last_clock_jump.is_some_and(|(owner, at)| owner == node && now - at <= WAKES_WITHIN);
        let is_forced = has_jumped && before(leader).is_some_and(|leader| leader.state.is_up());
        IncidentKind::Campaigns { campaign, is_pre_vote, reason, timer_set_at, is_forced }
    }

    fn win(&mut self, node: NodeId, term: u64, now: Micros, before: NodeStates<'_>) -> IncidentKind {
        let participant = self.nodes.or_default(node);
        let (candidate_since, votes) = match participant.candidacy.take() {
            Some(candidacy) => (candidacy.since, candidacy.received),
            None => (now, NodeSet::EMPTY),
        };
        IncidentKind::Leads {
            term,
            started_at: participant.campaign.take().map_or(now, |campaign| campaign.started_at),
            candidate_since,
            votes,
            rival: newest_leader(before),
            leaderless_for: self.leaderless_since.take().map(|since| now.saturating_sub(since)),
        }
    }

    /// A node becomes a follower or a learner. `leader` is 0 if it knows none.
    fn follow(&mut self, node: NodeId, old: &Node, role: Role, term: u64, leader: NodeId) -> IncidentKind {
        let participant = self.nodes.or_default(node);
        if leader != 0 {
            participant.campaign = None;
        }
        if old.role != Some(Role::Leader) {
            return IncidentKind::Follows { term, leader };
        }

        let inferred = StepDownReason::infer(old.term, role, term, leader);
        let reason = participant.step_down_reason.take().unwrap_or(inferred);
        IncidentKind::StepsDown { reason, loses_vote: inferred == StepDownReason::LosesVote, term, leader }
    }
}

/// Returns the running leader of the highest term.
fn newest_leader(nodes: NodeStates<'_>) -> Option<NodeId> {
    let all = (1..).map_while(|id| Some((id, nodes(id)?)));
    let leaders = all.filter(|(_, node)| node.role == Some(Role::Leader) && node.state.is_up());
    leaders.max_by_key(|(_, node)| node.term).map(|(id, _)| id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_term_counts_before_the_new_role() {
        assert_eq!(StepDownReason::infer(3, Role::Learner, 4, 0), StepDownReason::NewerTerm);
        assert_eq!(StepDownReason::infer(3, Role::Learner, 3, 0), StepDownReason::LosesVote);
        assert_eq!(StepDownReason::infer(3, Role::Follower, 3, 0), StepDownReason::Resigns);
        assert_eq!(StepDownReason::infer(3, Role::Follower, 3, 2), StepDownReason::Irregular);
        assert_eq!(StepDownReason::infer(3, Role::Learner, 2, 0), StepDownReason::Irregular);
    }
}
