//! A node has at most one durable vote in a term, over all its restarts (paper, 5.2 and figure 2).
//!
//! If a crash loses a vote before it is durable, the node never sent it, so it may vote for another candidate. And some nodes store
//! the leader of a term in place of their vote. That elects nobody, because the leader is elected already.
//!
//! - Inconclusive without: a durable vote

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::{Missing, Status};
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
        self.finding.examined += usize::from(change.now.vote != 0);
        if let Some(other) = change.other {
            let (node, now) = (step.node, change.now);
            self.finding.violated(|| {
                let voted = model.tree.wording.choose("had durable votes", "voted");
                let what = format!("S{node} {voted} for S{other} and for S{} in term {}", now.vote, now.term);
                step.breach(NAME, what)
                    .wrong_step(true)
                    .with([other, now.vote])
                    .term(now.term)
                    .clues(&[Clue::Vote(node)])
                    .section("one vote per term; 5.2")
            });
        }
    }

    /// Reports a node that saves its term again, without the vote that it has given in it.
    pub(super) fn report_cleared(&mut self, step: &NodeStep, term: u64, candidate: NodeId) {
        self.finding.violated(|| {
            let what =
                format!("S{} cleared its vote for S{candidate} within term {term}, so it can vote again", step.node);
            let breach = step.breach(NAME, what).wrong_step(true).with([candidate]).term(term);
            breach.clues(&[Clue::Vote(step.node)]).section("one vote per term; 5.2")
        });
    }

    pub(super) fn status(&self, _model: &Model) -> Status {
        self.finding.status((self.finding.examined == 0).then(|| Missing::any("durable vote")))
    }
}
