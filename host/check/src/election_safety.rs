//! A term has at most one leader (Election Safety; paper, 5.2).
//!
//! The rule compares each new leader with the first leader of its term, also if that one is down.
//!
//! ```text
//! S1 wins term 3 with the vote of S3.
//! S3 restarts, forgets its vote, and votes for S2.
//! S2 wins term 3.                                     <- violation
//! ```
//!
//! - Inconclusive without: a leader
//! - For servers: No two servers lead the same term. raftbox compares only servers that it knows to be in the same Raft
//!   group.
//! - Servers need: logs that name leaders and terms

use super::Status;
use super::finding::{Finding, missing_leader};
use super::model::{Model, NodeStep, Transition};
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

        let new_leader = step.node;
        let first_leader = model.leaderships_in(term).next().expect("the model has this election already").node;
        if first_leader == new_leader {
            return;
        }

        self.finding.record_violation(|| {
            step.breach(NAME, format!("S{first_leader} and S{new_leader} both led term {term}"))
                .involving([first_leader])
                .term(term)
                .clues(&[Clue::Election(first_leader, term), Clue::Election(new_leader, term)])
                .clues(&model.differing_members_clues(new_leader, first_leader))
                .section("Election Safety, 5.2")
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(missing_leader(model))
    }
}
