//! A vote or an acknowledgement leaves a node only after it is durable (paper, figure 2). A leader may send its entries while it
//! writes them (thesis, 10.2.1).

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
            Transition::GrantsVote { candidate, term } if candidate == step.node => self.lead(step, model, term),
            Transition::GrantsVote { candidate, term } => self.vote(step, model, candidate, term),
            Transition::Acknowledges { term, index } => self.acknowledgement(step, model, term, index),
            _ => {}
        }
    }

    /// Checks that a leader has saved its term. Otherwise it could win that term again after a crash, and create other entries in it.
    fn lead(&mut self, step: &NodeStep, model: &Model, term: u64) {
        if model.node(step.node).hard.term < term {
            self.finding.violated(|| {
                let what = format!("S{} led term {term} before it had saved that term", step.node);
                step.breach(NAME, what)
                    .term(term)
                    .clues(&[Clue::Vote(step.node), Clue::Election(step.node, term)])
                    .section(SECTION)
            });
        }
    }

    fn vote(&mut self, step: &NodeStep, model: &Model, candidate: NodeId, term: u64) {
        let (id, node) = (step.node, model.node(step.node));
        self.finding.examined += 1;
        // A second vote in a term is saved too, and breaks another rule.
        let is_saved = node.voted(term) == Some(candidate) || (node.hard.term, node.hard.vote) == (term, candidate);
        // A node that has saved a later term never votes in this one again.
        if is_saved || node.hard.term > term {
            return;
        }
        self.finding.violated(|| {
            let what = format!("S{id} sent S{candidate} its vote in term {term} before it had saved that vote");
            step.breach(NAME, what).with([candidate]).term(term).clues(&[Clue::Vote(id)]).section(SECTION)
        });
    }

    #[inline]
    fn acknowledgement(&mut self, step: &NodeStep, model: &Model, term: u64, index: u64) {
        let (id, node) = (step.node, model.node(step.node));
        // While the reply waited for its sync, a later leader or a snapshot can have replaced the entry.
        if index == 0 || node.term > term || index < node.installed {
            return;
        }
        self.finding.examined += 1;
        if node.hard.term < term {
            self.finding.violated(|| {
                let what = format!("S{id} acknowledged entries in term {term} before it had saved that term");
                step.breach(NAME, what).term(term).clues(&[Clue::Vote(id)]).section(SECTION)
            });
        } else if index > node.durable && node.known && model.sight.covers(Sight::DURABLE) {
            self.finding.violated(|| {
                let what =
                    format!("S{id} acknowledged index {index}, but it had saved its log only up to {}", node.durable);
                step.breach(NAME, what).entry(index).clues(&[Clue::Entry(id, index), Clue::Sync(id)]).section(SECTION)
            });
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(model.gap.clone())
    }
}
