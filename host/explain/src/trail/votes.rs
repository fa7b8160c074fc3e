//! The rules for votes, elections, leases and members.

use super::Follower;
use super::turns::{Action, Standing};
use crate::phrases::node_names;
use raftbox_abi::note::{Body, Role};
use raftbox_event::NodeId;

/// The most messages to a candidate that an account has.
const MESSAGES_MAX: usize = 3;

impl<'t> Follower<'t> {
    /// Returns the last note in which a node takes a role in a term.
    fn role(&self, node: NodeId, role: Role, term: u64) -> Option<&'t Action<'t>> {
        let is_it = |body: &Body| matches!(*body, Body::Role { role: is, term: of, .. } if (is, of) == (role, term));
        let is_new = |action: &Action<'_>| (action.before.role, action.before.term) != (Some(role), term);
        Some(self.turns.notes(node).rfind(|(action, body)| is_it(body) && is_new(action))?.0)
    }

    /// Returns the first note of each node that has saved a vote for a candidate in a term, before it was elected.
    fn votes(&self, candidate: NodeId, term: u64) -> Vec<&'t Action<'t>> {
        let elected = self.role(candidate, Role::Leader, term).map_or(u64::MAX, |elected| elected.moment.event);
        let vote =
            |(node, _)| self.turns.notes(node).find(|(_, body)| **body == Body::HardState { term, vote: candidate });
        self.turns
            .nodes
            .iter()
            .filter_map(vote)
            .map(|(vote, _)| vote)
            .filter(|vote| vote.moment.event < elected)
            .collect()
    }

    pub(super) fn vote(&mut self, node: NodeId) {
        let mut all = Vec::from_iter(self.turns.notes(node).filter_map(|(action, body)| match *body {
            Body::HardState { term, vote } | Body::Recovered { term, vote, .. } => Some((action, (term, vote))),
            _ => None,
        }));
        all.dedup_by_key(|(_, state)| *state);
        let loses =
            |[(_, (term, vote)), (_, now)]: &[(_, (u64, NodeId)); 2]| now.0 < *term || now.0 == *term && *vote != 0;
        let Some(&(last, (term, _))) = all.last() else { return };
        self.tell(last);
        let Some(&[(saved, before), (action, _)]) =
            all.array_windows().rfind(|pair| loses(pair) && pair[0].1.0 >= term)
        else {
            return;
        };
        self.tell(saved);
        self.tell(action).remark(match before {
            (term, 0) => format!("it loses term {term}"),
            (term, vote) => format!("it loses its vote for S{vote} in term {term}"),
        });
    }

    pub(super) fn campaign(&mut self, node: NodeId, term: u64) {
        if let Some(began) = self.role(node, Role::Candidate, term) {
            let (index, term) = began.before.last;
            self.tell(began).remark(format!("its log ends with {index}@{term}"));
        }
    }

    pub(super) fn election(&mut self, node: NodeId, term: u64) {
        let Some(elected) = self.role(node, Role::Leader, term) else { return };
        let (votes, (last, of)) = (self.votes(node, term), elected.before.last);
        let step = self.tell(elected);
        if !votes.is_empty() {
            step.remark(format!("{} had saved a vote for it", node_names(votes.iter().map(|vote| &vote.node))));
        }
        // The election restriction (paper, 5.4.1).
        for vote in votes {
            let (own, own_term) = vote.before.last;
            if (own_term, own) > (of, last) {
                let remark = format!("its log ends with {own}@{own_term}, and that of S{node} with {last}@{of}");
                self.tell(vote).remark(remark);
            }
        }
    }

    /// The count of votes is inside the candidate. So this adds the messages that it got from the nodes without a vote.
    pub(super) fn missing_votes(&mut self, node: NodeId, term: u64) {
        let Some(elected) = self.role(node, Role::Leader, term) else { return };
        let Some(began) = self.role(node, Role::Candidate, term) else { return };
        self.tell(began);
        let (turns, votes) = (self.turns, self.votes(node, term));
        let own = (began.turn + 1..=elected.turn).rev().filter(|turn| turns.all[*turn].node == node);
        let has_voted = |send: &Action<'_>| votes.iter().any(|vote| vote.node == send.node);
        let odd = own.filter_map(|turn| Some((turn, turns.sender(turn)?)));
        for (turn, send) in odd.filter(|(turn, send)| !has_voted(send) || turns.is_repeated(*turn)).take(MESSAGES_MAX) {
            let step = self.turn(turn);
            if !has_voted(send) {
                step.remark(format!("S{} had saved no vote for it", send.node));
                self.tell_in(turns.decider(send.turn, node), send);
            }
        }
    }

    /// Adds the last two changes of the members that a node knows, as their leaders have made them.
    pub(super) fn members(&mut self, node: NodeId) {
        let turns = self.turns;
        let mut known =
            Vec::from_iter(turns.notes(node).filter(|(_, body)| matches!(body, Body::Config { index: 1.., .. })));
        known.dedup_by_key(|(_, body)| *body);
        for (own, body) in known.into_iter().rev().take(2) {
            let is_first = |action: &&Action<'_>| action.note() == Some(body) && action.before.leads();
            let Some(first) = turns.actions.iter().find(is_first) else {
                self.tell(own);
                continue;
            };
            let Standing { term, commit, term_there, .. } = first.before;
            self.tell(first).remark(format!("it leads term {term}, and has committed up to {commit}@{term_there}"));
        }
    }

    pub(super) fn lease(&mut self, node: NodeId) {
        let turns = self.turns;
        let Some((lease, _)) = turns.notes(node).rfind(|(_, body)| matches!(body, Body::Lease { until: 1.. })) else {
            return;
        };
        self.tell(lease);
        let Some(&Body::Role { role: Role::Leader, term, leader: _ }) = turns.actions.last().and_then(Action::note)
        else {
            return;
        };
        let Some(leader) = turns.actions.last().map(|elected| elected.node) else { return };
        if let Some(began) = self.role(leader, Role::Candidate, term) {
            self.tell(began);
            // The holder has handed over.
            if let Some(send) = turns.sender(began.turn).filter(|send| send.node == node) {
                self.tell(send);
            }
        }
        // A voter that restarts can forget whom it has confirmed.
        for vote in self.votes(leader, term) {
            self.tell(vote);
            if let Some(boot) = turns.boot(vote.node, vote.turn).filter(|boot| turns.boot(vote.node, *boot).is_some()) {
                self.turn(boot);
            }
        }
    }
}
