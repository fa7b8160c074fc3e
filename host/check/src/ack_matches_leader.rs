//! A follower acknowledges an index only if its log equals the leader's up to there (paper, 5.3). The leader counts that copy for
//! its commits.

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::{Clue, Status};

pub(super) const NAME: &str = "ack-matches-leader";
pub(super) const CLAIM: &str = "A follower acknowledges only entries of its leader";

/// Compares each acknowledgement with both logs.
#[derive(Clone, Debug, Default)]
pub(super) struct AckMatchesLeader {
    pub(super) finding: Finding,
}

impl AckMatchesLeader {
    #[inline]
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let (Transition::Acknowledges { term, index } | Transition::Accepts { term, index }) = step.transition else {
            return;
        };
        let Some(led) = model.leadership(term) else { return };
        let (node, leader) = (model.node(step.node), model.node(led.node));
        // In a later term, either log can have changed since the follower decided on its reply.
        let are_in_term = node.term == term && leader.leads() == Some(term);
        if !are_in_term || !node.known || !leader.known || index <= model.tree.base() {
            return;
        }
        self.finding.examined += 1;
        let (own, right) = (node.at(index), leader.at(index));
        if own.is_some() && own == right {
            return;
        }
        self.finding.violated(|| {
            let [own, right] = [own, right].map(|entry| entry.map_or("no entry".into(), |id| model.tree.name(id)));
            let (id, leader) = (step.node, led.node);
            let what =
                format!("S{id} acknowledged index {index}, where it has {own}, and its leader S{leader} has {right}");
            let clues = [Clue::Entry(id, index), Clue::Entry(leader, index)];
            step.breach(NAME, what).with([leader]).entry(index).clues(&clues).section("5.3")
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(model.gap.clone())
    }
}
