//! A node has at most one durable vote in a term, over all its boots (paper, 5.2 and figure 2).
//!
//! If a crash loses a vote before it is durable, the node never sent it, so it may vote for another candidate. And some nodes store
//! the leader of a term in place of their vote. That elects nobody, because the leader is elected already.

use super::model::{Model, Seen, Transition};
use super::verdict::{Finding, Verdict};

/// Reports a node that voted twice.
#[derive(Clone, Debug, Default)]
pub(super) struct OneDurableVote {
    pub(super) finding: Finding,
    voted: bool,
}

impl OneDurableVote {
    pub(super) fn observe(&mut self, seen: &Seen, _model: &Model) {
        let (Transition::HardState { change } | Transition::Recovered { change, .. }) = seen.transition else {
            return;
        };
        self.voted |= change.now.vote != 0;
        if let Some(other) = change.other {
            let (node, now) = (seen.node, change.now);
            self.finding.violated(seen, || {
                format!(
                    "S{node} had durable votes for S{other} and for S{} in term {} (one vote per term; \
                     5.2)",
                    now.vote, now.term
                )
            });
        }
    }

    pub(super) fn verdict(&self, _model: &Model) -> Verdict {
        self.finding.verdict((!self.voted).then_some("a durable vote"))
    }
}
