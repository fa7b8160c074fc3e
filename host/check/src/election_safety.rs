//! A term has at most one leader (Election Safety; paper, 5.2).
//!
//! - Inconclusive without: a leader
//! - For servers: No two servers lead the same term in the same known Raft group.
//! - Servers need: logs that name leaders and terms

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::{Missing, Status};
use crate::Clue;

pub(super) const NAME: &str = "election-safety";
pub(super) const CLAIM: &str = "A term has at most one leader";

/// Judges whether two nodes led the same term, over all their boots.
#[derive(Clone, Debug, Default)]
pub(super) struct ElectionSafety {
    pub(super) finding: Finding,
}

impl ElectionSafety {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let Transition::Elected { term, .. } = step.transition else { return };
        self.finding.examined += 1;
        let (node, first) =
            (step.node, model.leaderships[model.leaderships.partition_point(|led| led.term < term)].node);
        if first != node {
            self.finding.violated(|| {
                step.breach(NAME, format!("S{first} and S{node} both led term {term}"))
                    .with([first])
                    .term(term)
                    .clues(&[Clue::Election(first, term), Clue::Election(node, term)])
                    .clues(&model.other_members(node, first))
                    .section("Election Safety, 5.2")
            });
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing = model.leaderships.is_empty().then(|| Missing::any("leader"));
        self.finding.status(missing)
    }
}
