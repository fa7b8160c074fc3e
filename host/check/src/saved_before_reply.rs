//! A node sends a vote or an acknowledgement only after it has synced that vote or those entries to its disk (paper,
//! figure 2). A leader may send its own entries while it still writes them (thesis, 10.2.1).
//!
//! The rule compares each reply, as it leaves, with the node's durable state. So it needs no crash to find the mistake.
//!
//! ```text
//! The log of S2 is durable up to index 5. S2 appends entry 6, and starts a sync.
//! S2 acknowledges index 6 before the sync has ended.                                  <- violation
//! ```

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::{Clue, Sight, Status};
use raftbox_event::NodeId;

pub(super) const NAME: &str = "saved-before-reply";
pub(super) const CLAIM: &str = "A server saves its state before it replies";
const SECTION: &str = "figure 2, persistent state";

/// Compares replies with the durable state.
#[derive(Clone, Debug, Default)]
pub(super) struct SavedBeforeReply {
    pub(super) finding: Finding,
}

impl SavedBeforeReply {
    #[inline]
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            // A node sends no vote to itself. This transition means that the node acts as the leader.
            Transition::GrantsVote { candidate, term } if candidate == step.node => {
                self.check_leader_term(step, model, term);
            }
            Transition::GrantsVote { candidate, term } => self.check_vote(step, model, candidate, term),
            Transition::Acknowledges { term, index } => self.check_acknowledgement(step, model, term, index),
            _ => {}
        }
    }

    /// Checks that a leader has saved its term. Otherwise it could win that term again after a crash, and create other
    /// entries in it.
    fn check_leader_term(&mut self, step: &NodeStep, model: &Model, term: u64) {
        if model.node(step.node).hard_state.term < term {
            self.finding.record_violation(|| {
                let sentence = format!("S{} led term {term} before it had saved that term", step.node);
                step.breach(NAME, sentence)
                    .term(term)
                    .clues(&[Clue::Vote(step.node), Clue::Election(step.node, term)])
                    .section(SECTION)
            });
        }
    }

    fn check_vote(&mut self, step: &NodeStep, model: &Model, candidate: NodeId, term: u64) {
        let id = step.node;
        let node = model.node(id);
        self.finding.examined += 1;

        // A second vote in the same term also counts as saved, because the rule `one-durable-vote` reports it.
        let is_first_saved_vote = node.voted_for(term) == Some(candidate);
        let is_last_saved_vote = node.hard_state.term == term && node.hard_state.vote == candidate;
        // A node that has saved a later term never votes in this one again.
        let has_left_term = node.hard_state.term > term;
        if is_first_saved_vote || is_last_saved_vote || has_left_term {
            return;
        }

        self.finding.record_violation(|| {
            let sentence = format!("S{id} sent S{candidate} its vote in term {term} before it had saved that vote");
            step.breach(NAME, sentence).involving([candidate]).term(term).clues(&[Clue::Vote(id)]).section(SECTION)
        });
    }

    #[inline]
    fn check_acknowledgement(&mut self, step: &NodeStep, model: &Model, term: u64, index: u64) {
        let id = step.node;
        let node = model.node(id);

        // Index 0 promises no entry.
        if index == 0 {
            return;
        }
        // While the reply waited for its sync, a later leader or a snapshot can have replaced the entry.
        if node.term > term || index < node.installed {
            return;
        }
        self.finding.examined += 1;

        let is_durable_index_known = node.is_log_known && model.sight.covers(Sight::DURABLE);
        if node.hard_state.term < term {
            self.finding.record_violation(|| {
                let sentence = format!("S{id} acknowledged entries in term {term} before it had saved that term");
                step.breach(NAME, sentence).term(term).clues(&[Clue::Vote(id)]).section(SECTION)
            });
        } else if is_durable_index_known && index > node.durable {
            self.finding.record_violation(|| {
                let sentence =
                    format!("S{id} acknowledged index {index}, but it had saved its log only up to {}", node.durable);
                step.breach(NAME, sentence)
                    .entry(index)
                    .clues(&[Clue::Entry(id, index), Clue::Sync(id)])
                    .section(SECTION)
            });
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(model.unknown_log.clone())
    }
}
