//! Explains a violation about votes, elections, leases or changes of the members.
//!
//! A checker leaves *clues*, such as "the election of S2 in term 3". Each method `trace_…` handles one kind. It
//! searches the *notes*, in which nodes report their steps of Raft, and adds the *turns* with those notes to the
//! [`ClueTracer`]. A turn is one run of a node after one input. It becomes one line of the explanation, and a *remark*
//! adds a clause to that line.
//!
//! An [`Action`] is a note or a send, with the node's state before it. The note `HardState` says that a term and a vote
//! are on disk, where the vote 0 is none. `7@2` is the entry 7 with the term 2.

use super::clue_tracer::ClueTracer;
use super::turns::{Action, StateBefore};
use crate::phrases::node_names;
use raftbox_abi::note::{Body, Role};
use raftbox_event::{EventNumber, NodeId};

/// The most messages to a candidate that are shown.
const MESSAGES_MAX: usize = 3;
/// The most changes of the members that are shown.
const MEMBER_CHANGES_MAX: usize = 2;

impl<'t> ClueTracer<'t> {
    /// Returns the last note in which a node takes a role in a term.
    fn find_role_change(&self, node: NodeId, role: Role, term: u64) -> Option<&'t Action<'t>> {
        let has_role = |body: &Body| match *body {
            Body::Role { role: new_role, term: new_term, .. } => new_role == role && new_term == term,
            _ => false,
        };
        let had_role = |action: &Action<'_>| action.before.role == Some(role) && action.before.term == term;
        let (action, _) = self.turns.notes(node).rfind(|(action, body)| has_role(body) && !had_role(action))?;
        Some(action)
    }

    /// Returns the first note of each node that has saved a vote for a candidate in a term, before it was elected.
    fn find_votes(&self, candidate: NodeId, term: u64) -> Vec<&'t Action<'t>> {
        let election = self.find_role_change(candidate, Role::Leader, term);
        let elected = election.map_or(EventNumber::MAX, |election| election.moment.number());
        let saved_vote = Body::HardState { term, vote: candidate };

        let mut votes = Vec::new();
        for (voter, _) in self.turns.nodes.iter() {
            if let Some((vote, _)) = self.turns.notes(voter).find(|(_, body)| **body == saved_vote)
                && vote.moment.number() < elected
            {
                votes.push(vote);
            }
        }
        votes
    }

    /// Adds the last change of a node's term or vote. If it has forgotten one, adds the turns that saved and lost it.
    pub(super) fn trace_vote(&mut self, node: NodeId) {
        let mut changes = Vec::new();
        for (action, body) in self.turns.notes(node) {
            if let Body::HardState { term, vote } | Body::Recovered { term, vote, .. } = *body {
                changes.push((action, term, vote));
            }
        }
        changes.dedup_by_key(|(_, term, vote)| (*term, *vote));
        let Some(&(last, last_term, _)) = changes.last() else { return };
        self.add(last);

        // A term must never fall, and a vote must not change within its term.
        for &[(saved, term, vote), (next, next_term, _)] in changes.array_windows().rev() {
            let is_lost = next_term < term || (next_term == term && vote != 0);
            // A loss in a term that is over does not explain the last state.
            if is_lost && term >= last_term {
                self.add(saved);
                self.add(next).remark(match vote {
                    0 => format!("it loses term {term}"),
                    _ => format!("it loses its vote for S{vote} in term {term}"),
                });
                return;
            }
        }
    }

    /// Adds the turn in which a node became a candidate.
    pub(super) fn trace_campaign(&mut self, node: NodeId, term: u64) {
        if let Some(campaign) = self.find_role_change(node, Role::Candidate, term) {
            let (last_index, last_term) = campaign.before.last;
            self.add(campaign).remark(format!("its log ends with {last_index}@{last_term}"));
        }
    }

    /// Adds the turn in which a node was elected, and each vote that came from a newer log than its own.
    pub(super) fn trace_election(&mut self, node: NodeId, term: u64) {
        let Some(election) = self.find_role_change(node, Role::Leader, term) else { return };
        let votes = self.find_votes(node, term);
        let traced = self.add(election);
        if !votes.is_empty() {
            traced.remark(format!("{} had saved a vote for it", node_names(votes.iter().map(|vote| &vote.node))));
        }

        // These votes break the election restriction (paper, 5.4.1).
        let (last_index, last_term) = election.before.last;
        for vote in votes {
            let (voter_index, voter_term) = vote.before.last;
            if (voter_term, voter_index) > (last_term, last_index) {
                self.add(vote).remark(format!(
                    "its log ends with {voter_index}@{voter_term}, and that of S{node} with {last_index}@{last_term}"
                ));
            }
        }
    }

    /// Explains an election with too few votes.
    ///
    /// No note shows which messages the candidate has counted. So this adds those that it must not count: duplicates,
    /// and those from nodes that have saved no vote.
    pub(super) fn trace_missing_votes(&mut self, node: NodeId, term: u64) {
        let Some(election) = self.find_role_change(node, Role::Leader, term) else { return };
        let Some(campaign) = self.find_role_change(node, Role::Candidate, term) else { return };
        self.add(campaign);

        let turns = self.turns;
        let votes = self.find_votes(node, term);
        let is_from_voter = |send: &Action<'_>| votes.iter().any(|vote| vote.node == send.node);
        let turns_as_candidate = (campaign.turn + 1..=election.turn).rev().filter(|turn| turns.all[*turn].node == node);
        let arrivals = turns_as_candidate.filter_map(|turn| Some((turn, turns.sender(turn)?)));
        let invalid = arrivals.filter(|(turn, send)| !is_from_voter(send) || turns.is_repeated(*turn));

        for (turn, send) in invalid.take(MESSAGES_MAX) {
            let traced = self.add_turn(turn);
            if !is_from_voter(send) {
                traced.remark(format!("S{} had saved no vote for it", send.node));
                self.add_to(turns.deciding_turn(send.turn, node), send);
            }
        }
    }

    /// Adds the last changes of the members that a node knows, as their leaders have made them.
    pub(super) fn trace_members(&mut self, node: NodeId) {
        let turns = self.turns;
        let mut changes =
            Vec::from_iter(turns.notes(node).filter(|(_, body)| matches!(body, Body::Config { index: 1.., .. })));
        changes.dedup_by_key(|(_, body)| *body);

        for (own_note, config) in changes.into_iter().rev().take(MEMBER_CHANGES_MAX) {
            let is_by_leader = |action: &&Action<'_>| action.note() == Some(config) && action.before.leads();
            let Some(leader_note) = turns.actions.iter().find(is_by_leader) else {
                self.add(own_note);
                continue;
            };
            let StateBefore { term, commit, term_at_index, .. } = leader_note.before;
            self.add(leader_note)
                .remark(format!("it leads term {term}, and has committed up to {commit}@{term_at_index}"));
        }
    }

    /// Adds the last lease of a node, and the election of the leader that came while the lease was valid.
    pub(super) fn trace_lease(&mut self, node: NodeId) {
        let turns = self.turns;
        let Some((lease, _)) = turns.notes(node).rfind(|(_, body)| matches!(body, Body::Lease { until: 1.. })) else {
            return;
        };
        self.add(lease);

        // The last action shows the violation.
        let Some(election) = turns.actions.last() else { return };
        let Some(&Body::Role { role: Role::Leader, term, .. }) = election.note() else { return };
        if let Some(campaign) = self.find_role_change(election.node, Role::Candidate, term) {
            self.add(campaign);
            // A campaign that begins with the holder's message is a leadership transfer.
            if let Some(send) = turns.sender(campaign.turn).filter(|send| send.node == node) {
                self.add(send);
            }
        }

        // A voter that restarts can forget that it has confirmed the lease. Its first start does not count.
        for vote in self.find_votes(election.node, term) {
            self.add(vote);
            if let Some(boot) = turns.last_boot(vote.node, vote.turn)
                && turns.last_boot(vote.node, boot).is_some()
            {
                self.add_turn(boot);
            }
        }
    }
}
