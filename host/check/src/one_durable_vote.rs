//! A node has at most one durable vote in a term, over all its restarts (paper, 5.2 and figure 2).
//!
//! The model keeps each node's first durable vote in each term, and marks a different one. This rule reports it.
//!
//! ```text
//! S3 saves its vote for S1 in term 2.
//! S3 saves a vote for S2, which is only a candidate in term 2.      <- violation
//! ```
//!
//! If a crash loses a vote before it is durable, the node never sent it, so it may vote for another candidate. And some
//! nodes store the leader of a term in place of their vote. That elects nobody, because the leader is elected already.
//!
//! - Inconclusive without: a durable vote

use super::Status;
use super::finding::Finding;
use super::model::{HardState, Model, NO_VOTE, NodeStep, Transition};
use crate::Clue;
use raftbox_event::NodeId;

pub(super) const NAME: &str = "one-durable-vote";
pub(super) const CLAIM: &str = "A node votes for one candidate in a term";

/// Reports a node that voted twice.
#[derive(Clone, Debug, Default)]
pub(super) struct OneDurableVote {
    pub(super) finding: Finding,
}

impl OneDurableVote {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let (Transition::HardState { change } | Transition::Recovered { change, .. }) = step.transition else {
            return;
        };
        let HardState { term, vote } = change.after;
        if vote != NO_VOTE {
            self.finding.examined += 1;
        }
        let Some(first_vote) = change.conflicting_vote else { return };

        self.finding.record_violation(|| {
            let verb = model.tree.wording.default_or_lab("had durable votes", "voted");
            step.breach(NAME, format!("S{} {verb} for S{first_vote} and for S{vote} in term {term}", step.node))
                .wrong_step(true)
                .involving([first_vote, vote])
                .term(term)
                .clues(&[Clue::Vote(step.node)])
                .section("one vote per term; 5.2")
        });
    }

    /// Reports a server that saves its term again, without the vote that it has given in it. `facts` detects this.
    pub(super) fn report_cleared_vote(&mut self, step: &NodeStep, term: u64, candidate: NodeId) {
        self.finding.record_violation(|| {
            let id = step.node;
            let sentence = format!("S{id} cleared its vote for S{candidate} within term {term}, so it can vote again");
            step.breach(NAME, sentence)
                .wrong_step(true)
                .involving([candidate])
                .term(term)
                .clues(&[Clue::Vote(id)])
                .section("one vote per term; 5.2")
        });
    }

    pub(super) fn status(&self, _model: &Model) -> Status {
        self.finding.status(self.finding.missing_evidence("durable vote"))
    }
}
