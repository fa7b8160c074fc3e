//! Follows the *duties* about timers, terms and votes: the steps that Raft demands of a node (paper, figure 2 and 5.2).
//!
//! An event opens a duty, and the demanded step closes it. One that stays open can explain why a run has failed:
//!
//! ```text
//! S1 becomes a candidate        opens `RequestVotes` for S1, once for each peer
//! S1 sends RequestVote to S2    closes that for S2
//! S2 gets the request           opens `AnswerVote` for S2
//! ```
//!
//! The nodes are *guests*, which are written for raftbox and report their state in *notes*. The *model* is the state
//! that these notes show. A *turn* is the handling of one event by one node. A *script* is a guest in JavaScript. Only
//! a script notes each step and message, in a known order, so some duties apply only to scripts.

use super::{Duties, Duty, MANY_ELECTIONS, MissedDuty, NO_PEER};
use crate::Sight;
use crate::model::{HardState, NO_VOTE};
use raftbox_abi::note::rpc::{Rpc, RpcNote};
use raftbox_abi::note::{Body, Note, Role};
use raftbox_event::{Effect, Event, NodeId, node_index};
use raftbox_observe::{EventRef, Observed};

/// The sender of a message, as far as it matters for the receiver's role.
#[derive(Clone, Copy)]
pub(super) enum Sender {
    /// The leader of the message's term.
    Leader,
    Other,
}

/// The state of a node in this boot that the model lacks.
#[derive(Clone, Debug, Default)]
pub(super) struct Voter {
    pub(super) has_timer: bool,
    /// The last vote that it has sent, given to itself, or found on its disk.
    pub(super) promise: HardState,
    /// The last term in which it was a candidate.
    campaign_term: Option<u64>,
    /// The message of this turn after which it must be a follower: its term, and its event.
    reason_to_follow: Option<(u64, EventRef)>,
    /// The unanswered requests of candidates whose logs are up to date, each as the duty to grant it.
    grantable_requests: Vec<MissedDuty>,
}

/// The campaigns of all nodes.
#[derive(Debug, Default)]
pub(super) struct Campaigns {
    /// The election of the current leader.
    pub(super) last_election: EventRef,
    last_campaign: EventRef,
    /// The first campaign since that election and the last fault. Its `attempts` count all of them.
    fruitless: Option<MissedDuty>,
}

impl Campaigns {
    pub(super) fn on_election(&mut self, now: EventRef) {
        *self = Self { last_election: now, last_campaign: now, fruitless: None };
    }
}

impl Duties {
    pub(super) fn voter(&mut self, node: NodeId) -> &mut Voter {
        &mut self.voters[node_index(node)]
    }

    /// Processes the note of a role, before the model does.
    pub(super) fn observe_role(&mut self, observed: &Observed<'_>) {
        let Event::Effect(Effect::Note { node, .. }) = *observed.event else { return };
        let Some(&Note { group: 0, body: Body::Role { role, term, .. } }) = observed.note else { return };
        let Some(state) = self.model.find_node(node) else { return };
        let previous = state.role;
        if previous == Some((role, term)) {
            return;
        }

        // A script with an inbox adopts a term only in a later turn.
        if role == Role::Follower {
            self.open.retain(|open| !open.missed.is(Duty::AdoptTerm, node, NO_PEER) || open.missed.term > term);
        }

        // A rule can fail at this very note, so this duty cannot wait for the end of the turn.
        let must_follow = self.voter(node).reason_to_follow.is_some_and(|(heard, _)| heard == term);
        match role {
            Role::Leader | Role::Candidate if must_follow => {
                self.open(MissedDuty { term, ..self.due_now(Duty::StepDown, node, NO_PEER) });
            }
            Role::Candidate => self.on_campaign(node, term),
            Role::PreCandidate => self.campaigns.last_campaign = self.now,
            Role::Follower => self.close(Duty::StepDown, node, NO_PEER),
            _ => {}
        }
    }

    fn on_campaign(&mut self, node: NodeId, term: u64) {
        self.voter(node).campaign_term = Some(term);
        self.voter(node).promise = HardState { term, vote: node };
        self.close(Duty::BecomeCandidate, node, NO_PEER);

        let state = self.model.node(node);
        let peers = Vec::from_iter(state.configuration.voters().filter(|voter| *voter != node));

        // Other guests, and a script without peers, may note their vote before their role.
        if self.is_script() && !peers.is_empty() {
            self.set_open(term == state.term, self.due_now(Duty::NewTerm, node, NO_PEER));
            self.open(MissedDuty { term, ..self.due_now(Duty::OwnVote, node, NO_PEER) });
        }
        for peer in peers {
            // A guest that is no script may have sent its request already, before the note of its role.
            if self.is_script() || self.calm.last_send(node, peer) < self.now.at {
                self.open(self.due_now(Duty::RequestVotes, node, peer));
            }
        }

        let first = self.fruitless_campaigns().unwrap_or_else(|| self.due_now(Duty::EndSplitVotes, node, NO_PEER));
        self.campaigns.fruitless = Some(MissedDuty { attempts: first.attempts + 1, ..first });
        self.campaigns.last_campaign = self.now;
    }

    fn fruitless_campaigns(&self) -> Option<MissedDuty> {
        self.campaigns.fruitless.filter(|first| first.moment.at >= self.calm.last_disturbance())
    }

    /// Records that a node handles a message of a term. Only a script surely notes its reaction in the same turn.
    pub(super) fn on_message_term(&mut self, node: NodeId, term: u64, sender: Sender) {
        let own_term = self.model.node(node).term;
        let must_follow = match sender {
            Sender::Leader => term >= own_term,
            Sender::Other => term > own_term,
        };
        if self.is_script() && must_follow {
            self.voter(node).reason_to_follow = Some((term, self.now));
        }
    }

    /// Processes the note of a request for a vote, or of its reply. Pre-votes bind no node.
    pub(super) fn on_vote_note(&mut self, node: NodeId, RpcNote { is_sent, peer, rpc, .. }: RpcNote) {
        match rpc {
            Rpc::RequestVote { term, is_pre_vote: false, .. } if is_sent => {
                self.close(Duty::RequestVotes, node, peer);
                if self.is_script() && self.voter(node).campaign_term < Some(term) {
                    self.open(MissedDuty { term, ..self.due_now(Duty::BecomeCandidate, node, NO_PEER) });
                }
            }
            Rpc::RequestVote { term, last, is_pre_vote: false } => self.on_vote_request(node, peer, term, last),
            Rpc::Vote { term, is_granted, is_pre_vote: false } if is_sent => self.on_vote(node, peer, term, is_granted),
            Rpc::Vote { term, is_pre_vote: false, .. } => self.on_message_term(node, term, Sender::Other),
            _ => {}
        }
    }

    fn on_vote_request(&mut self, node: NodeId, candidate: NodeId, term: u64, (last_index, last_term): (u64, u64)) {
        // A node may ignore an old request, one of a stranger, and any while it has a leader (thesis, 4.2.3).
        let state = self.model.node(node);
        if term < state.term || !state.configuration.contains(candidate) {
            return;
        }

        // Without notes about its log, that log is only known to be empty before the first leader.
        let (own_index, own_term) = self.model.tree.index_and_term(state.last_entry());
        let is_log_noted =
            self.is_script() || self.model.sight.covers(Sight::APPEND) || self.model.leaderships.is_empty();
        let is_grantable = is_log_noted && state.is_log_known && (last_term, last_index) >= (own_term, own_index);

        self.on_message_term(node, term, Sender::Other);
        if self.working_leader().is_some() {
            return;
        }
        self.open(self.due_now(Duty::AnswerVote, node, candidate));

        let grant = MissedDuty { term, ..self.due_now(Duty::GrantVote, node, candidate) };
        let requests = &mut self.voter(node).grantable_requests;
        requests.retain(|request| request.peer != candidate);
        if is_grantable {
            requests.push(grant);
        }
    }

    fn on_vote(&mut self, node: NodeId, candidate: NodeId, term: u64, is_granted: bool) {
        self.close(Duty::AnswerVote, node, candidate);
        let voter = self.voter(node);
        if is_granted {
            // The node can have begun a later campaign while this vote waited for its sync.
            if term >= voter.promise.term {
                voter.promise = HardState { term, vote: candidate };
            }
            self.open.retain(|open| open.missed.duty != Duty::GrantVote || open.missed.node != node);
            return;
        }

        let is_vote_free = voter.promise.term < term || voter.promise == HardState { term, vote: NO_VOTE };
        let request = voter.grantable_requests.iter().find(|request| request.peer == candidate && request.term == term);
        if let Some(&grant) = request
            && is_vote_free
        {
            self.open(grant);
        }
        if let Some(fruitless) = &mut self.campaigns.fruitless {
            *fruitless.denied_votes.get_or_insert(0) += 1;
        }
    }

    /// Judges the term, the role and the timer with which a node ends its turn.
    pub(super) fn review_election_state(&mut self, node: NodeId) {
        let state = self.model.node(node);
        let own_term = state.term;
        let role = state.role.map(|(role, _)| role);
        let is_voter = state.configuration.voters().any(|voter| voter == node);
        let has_vote_of =
            |voter| voter == node || state.received_votes.iter().flatten().any(|vote| *vote == (own_term, voter));
        let has_majority = is_voter && state.configuration.is_quorum(has_vote_of);

        if let Some((term, moment)) = self.voter(node).reason_to_follow.take() {
            self.set_open(own_term < term, MissedDuty { term, moment, ..self.due_now(Duty::AdoptTerm, node, NO_PEER) });
            if own_term == term && matches!(role, Some(Role::Candidate | Role::Leader)) {
                self.open(MissedDuty { moment, ..self.due_now(Duty::StepDown, node, NO_PEER) });
            }
        }
        if role == Some(Role::Candidate) && has_majority {
            self.open(self.due_now(Duty::Lead, node, NO_PEER));
        }

        let is_role_known = self.is_script() || role.is_some();
        let lacks_timer = is_voter && is_role_known && role != Some(Role::Leader) && !self.voter(node).has_timer;
        self.set_open(lacks_timer, self.due_now(Duty::ElectionTimer, node, NO_PEER));
    }

    /// Explains a cluster without a leader in which no single node has an open duty.
    pub(super) fn explain_campaigns(&self) -> Option<MissedDuty> {
        let members = self.model.committed_members()?;
        let candidate = members.voters().find(|node| members.is_quorum(|peer| self.are_connected(*node, peer)))?;
        if self.model.leader().is_some() || !(self.is_script() || self.model.sight.covers(Sight::ROLE)) {
            return None;
        }

        if self.is_long_ago(self.campaigns.last_campaign.at.max(self.calm.last_disturbance())) {
            return Some(MissedDuty {
                moment: self.campaigns.last_campaign,
                ..MissedDuty::new(Duty::StartElection, candidate)
            });
        }

        // Votes are split only if terms have several candidates. A single one that always loses has another problem.
        let first = self.fruitless_campaigns()?;
        let terms = self.model.node(first.node).term.saturating_sub(first.term);
        // Demand an average of about two campaigns for each term. The last term can be incomplete.
        let are_split = terms >= MANY_ELECTIONS && first.attempts / 2 >= terms - 1;
        if are_split && !self.calm.has_active_fault(self.now.at) { Some(first) } else { None }
    }

    /// Explains why a node has timed out, although a term had a leader.
    pub(super) fn explain_timeout(&self, node: NodeId, term: u64) -> Option<MissedDuty> {
        let leader = self.model.leadership(term)?.node;
        if leader == node {
            return Some(MissedDuty {
                term,
                moment: self.campaigns.last_election,
                ..MissedDuty::new(Duty::StopTimer, node)
            });
        }

        // A follower that has waited for a whole timeout is right to campaign. A script can have a shorter timeout than
        // its scenario, so three missing heartbeats count too.
        let last_heard = self.exchanges[node_index(node)][node_index(leader)].last_heard;
        if self.now.at - last_heard.at < self.timing.election_min.min(self.timing.heartbeat.saturating_mul(3)) {
            return Some(MissedDuty { moment: last_heard, ..self.due_now(Duty::ResetTimer, node, leader) });
        }
        Some(self.heartbeat_duty(leader, node))
    }
}
