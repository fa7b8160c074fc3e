//! Follows clues about votes, elections, leases and changes of the members.

use super::clue_tracer::ClueTracer;
use super::turns::{Action, StateBefore};
use crate::phrases::node_names;
use raftbox_abi::note::{Body, Role};
use raftbox_event::{EventNumber, NodeId};

/// The most messages to a candidate that an account has.
const MESSAGES_MAX: usize = 3;

impl<'t> ClueTracer<'t> {
    /// Returns the last note in which a node takes a role in a term.
    fn role(&self, node: NodeId, role: Role, term: u64) -> Option<&'t Action<'t>> {
        let is_it = |body: &Body| matches!(*body, Body::Role { role: is, term: of, .. } if (is, of) == (role, term));
        let is_new = |action: &Action<'_>| (action.before.role, action.before.term) != (Some(role), term);
        Some(self.turns.notes(node).rfind(|(action, body)| is_it(body) && is_new(action))?.0)
    }

    /// Returns the first note of each node that has saved a vote for a candidate in a term, before it was elected.
    fn votes(&self, candidate: NodeId, term: u64) -> Vec<&'t Action<'t>> {
        let elected =
            self.role(candidate, Role::Leader, term).map_or(EventNumber::MAX, |elected| elected.moment.number());
        let vote =
            |(node, _)| self.turns.notes(node).find(|(_, body)| **body == Body::HardState { term, vote: candidate });
        let votes = self.turns.nodes.iter().filter_map(vote).map(|(action, _)| action);
        votes.filter(|vote| vote.moment.number() < elected).collect()
    }

    /// Adds the last change of a node's term or vote. If the node has forgotten one, also adds the steps that saved and lost it.
    pub(super) fn trace_vote(&mut self, node: NodeId) {
        let mut all = Vec::from_iter(self.turns.notes(node).filter_map(|(action, body)| match *body {
            Body::HardState { term, vote } | Body::Recovered { term, vote, .. } => Some((action, term, vote)),
            _ => None,
        }));
        all.dedup_by_key(|(_, term, vote)| (*term, *vote));
        let Some(&(last, last_term, _)) = all.last() else { return };
        self.add(last);
        for &[(saved, term, vote), (next, next_term, _)] in all.array_windows().rev() {
            let is_lost = next_term < term || next_term == term && vote != 0;
            // A loss in a term that is over does not explain the last state.
            if is_lost && term >= last_term {
                self.add(saved);
                return self.add(next).remark(match vote {
                    0 => format!("it loses term {term}"),
                    _ => format!("it loses its vote for S{vote} in term {term}"),
                });
            }
        }
    }

    /// Adds the step in which a node became a candidate.
    pub(super) fn trace_campaign(&mut self, node: NodeId, term: u64) {
        if let Some(began) = self.role(node, Role::Candidate, term) {
            let (index, term) = began.before.last;
            self.add(began).remark(format!("its log ends with {index}@{term}"));
        }
    }

    /// Adds the step in which a node was elected, and each vote that came from a newer log than its own.
    pub(super) fn trace_election(&mut self, node: NodeId, term: u64) {
        let Some(elected) = self.role(node, Role::Leader, term) else { return };
        let (votes, (last, of)) = (self.votes(node, term), elected.before.last);
        let step = self.add(elected);
        if !votes.is_empty() {
            step.remark(format!("{} had saved a vote for it", node_names(votes.iter().map(|vote| &vote.node))));
        }
        // The election restriction (paper, 5.4.1).
        for vote in votes {
            let (own, own_term) = vote.before.last;
            if (own_term, own) > (of, last) {
                let remark = format!("its log ends with {own}@{own_term}, and that of S{node} with {last}@{of}");
                self.add(vote).remark(remark);
            }
        }
    }

    /// The count of votes is inside the candidate. So this adds the messages that it got from the nodes without a vote.
    pub(super) fn trace_missing_votes(&mut self, node: NodeId, term: u64) {
        let Some(elected) = self.role(node, Role::Leader, term) else { return };
        let Some(began) = self.role(node, Role::Candidate, term) else { return };
        self.add(began);
        let (turns, votes) = (self.turns, self.votes(node, term));
        let own = (began.turn + 1..=elected.turn).rev().filter(|turn| turns.all[*turn].node == node);
        let has_voted = |send: &Action<'_>| votes.iter().any(|vote| vote.node == send.node);
        let odd = own.filter_map(|turn| Some((turn, turns.sender(turn)?)));
        for (turn, send) in odd.filter(|(turn, send)| !has_voted(send) || turns.is_repeated(*turn)).take(MESSAGES_MAX) {
            let step = self.add_turn(turn);
            if !has_voted(send) {
                step.remark(format!("S{} had saved no vote for it", send.node));
                self.add_to(turns.deciding_turn(send.turn, node), send);
            }
        }
    }

    /// Adds the last two changes of the members that a node knows, as their leaders have made them.
    pub(super) fn trace_members(&mut self, node: NodeId) {
        let turns = self.turns;
        let mut known =
            Vec::from_iter(turns.notes(node).filter(|(_, body)| matches!(body, Body::Config { index: 1.., .. })));
        known.dedup_by_key(|(_, body)| *body);
        for (own, body) in known.into_iter().rev().take(2) {
            let is_first = |action: &&Action<'_>| action.note() == Some(body) && action.before.leads();
            let Some(first) = turns.actions.iter().find(is_first) else {
                self.add(own);
                continue;
            };
            let StateBefore { term, commit, term_there, .. } = first.before;
            self.add(first).remark(format!("it leads term {term}, and has committed up to {commit}@{term_there}"));
        }
    }

    /// Adds the last lease of a node, and the election of the leader that came while the lease was valid.
    pub(super) fn trace_lease(&mut self, node: NodeId) {
        let turns = self.turns;
        let Some((lease, _)) = turns.notes(node).rfind(|(_, body)| matches!(body, Body::Lease { until: 1.. })) else {
            return;
        };
        self.add(lease);
        let Some(elected) = turns.actions.last() else { return };
        let Some(&Body::Role { role: Role::Leader, term, .. }) = elected.note() else { return };
        let leader = elected.node;
        if let Some(began) = self.role(leader, Role::Candidate, term) {
            self.add(began);
            // A campaign that begins with the holder's message is a leadership transfer.
            if let Some(send) = turns.sender(began.turn).filter(|send| send.node == node) {
                self.add(send);
            }
        }
        // A voter that restarts can forget whom it has confirmed.
        for vote in self.votes(leader, term) {
            self.add(vote);
            if let Some(boot) =
                turns.last_boot(vote.node, vote.turn).filter(|boot| turns.last_boot(vote.node, *boot).is_some())
            {
                self.add_turn(boot);
            }
        }
    }
}
