//! How the reports of nodes about their roles, terms and votes change the model.
//!
//! Such a report is a *note*. The model records each election and each durable vote, also those that break Raft. The
//! rules find a second leader or a second vote in these records, and in the returned transitions.

use super::{HardState, HardStateChange, Leadership, Model, NO_VOTE, NoteError, NoteResult, Transition};
use crate::Sight;
use raftbox_abi::note::Role;
use raftbox_event::sorted::Map;
use raftbox_event::{EventNumber, NodeId};

impl Model {
    /// Handles the note that a node has a role in a term.
    #[cold]
    pub(super) fn on_role(&mut self, event: EventNumber, id: NodeId, role: Role, term: u64) -> NoteResult {
        let node = self.node_mut(id);
        let previous_role = node.role.replace((role, term));
        let previous_term = node.term;
        node.term = previous_term.max(term);

        // The first role of a boot is not compared.
        let mut error = None;
        if previous_role.is_some() {
            self.compared_terms += 1;
            if term < previous_term {
                error = Some(NoteError::TermFell { from: previous_term, to: term, since: event });
            }
        }

        // A repeated note is no second campaign or election.
        if previous_role == Some((role, term)) {
            return (Transition::Other, error);
        }
        match role {
            Role::Candidate => (Transition::Campaigns, error),
            Role::Leader => {
                let recovery_error = self.require_recovered(id);
                let has_campaigned = previous_role == Some((Role::Candidate, term));
                let is_repeated = self.record_election(event, id, term);
                let resumes = is_repeated && !has_campaigned;
                (Transition::Elected { term, is_repeated, resumes }, error.or(recovery_error))
            }
            _ => (Transition::Other, error),
        }
    }

    /// Handles a source that sees the current term of a node, without its role.
    pub(super) fn on_term(&mut self, event: EventNumber, id: NodeId, term: u64) -> NoteResult {
        if self.node(id).term > 0 {
            self.compared_terms += 1;
        }

        let node = self.node_mut(id);
        let mut error = None;
        if term < node.term {
            error = Some(NoteError::TermFell { from: node.term, to: term, since: node.term_event });
        }
        node.term = term;
        node.term_event = event;
        (Transition::Other, error)
    }

    /// Records that a node leads a term. Returns whether it has led that term before.
    pub(super) fn record_election(&mut self, event: EventNumber, id: NodeId, term: u64) -> bool {
        let is_repeated = self.leaderships_in(term).any(|leadership| leadership.node == id);

        // Track acknowledgements if this node notes them, or if the source of the notes has promised them in advance.
        // Another node's notes prove nothing: the two can run different builds.
        let is_promised = !self.learns_sight && self.sight.covers(Sight::RECEIVES);
        let acknowledged =
            if is_promised || self.node(id).notes_acknowledgements { Some(Map::default()) } else { None };

        // A slow candidate can win its term after a later term has a leader.
        let position = self.leaderships.partition_point(|leadership| leadership.term <= term);
        let log = self.node(id).last_entry();
        let leadership = Leadership { term, node: id, log_at_election: log, latest_log: log, acknowledged, event };
        self.leaderships.insert(position, leadership);
        is_repeated
    }

    /// Records that a term and a vote of a node are durable.
    #[cold]
    pub(super) fn store_hard_state(&mut self, id: NodeId, stored: HardState) -> HardStateChange {
        let names_leader = self.leaderships_in(stored.term).any(|leadership| leadership.node == stored.vote);
        let node = self.node_mut(id);
        let before = std::mem::replace(&mut node.hard_state, stored);
        node.term = node.term.max(stored.term);

        // Keep the first vote of each term, and compare later ones with it.
        let mut conflicting_vote = None;
        if stored.vote != NO_VOTE && stored != before {
            match node.votes.binary_search_by_key(&stored.term, |vote| vote.term) {
                Ok(position) => {
                    let first_vote = node.votes[position].vote;
                    if first_vote != stored.vote && !names_leader {
                        conflicting_vote = Some(first_vote);
                    }
                }
                Err(position) => node.votes.insert(position, stored),
            }
        }
        HardStateChange { before, after: stored, conflicting_vote, names_leader }
    }
}
