//! The commit index of a running node never falls, and its committed entries stay in its log (paper, figure 2). The index is
//! volatile, so it may be lower after a restart.
//!
//! - Inconclusive without: a commit

use super::finding::Finding;
use super::model::{Model, NodeStep, Removed, Transition};
use super::{Missing, Status};
use crate::Clue;

pub(super) const NAME: &str = "commit-monotonic";
pub(super) const CLAIM: &str = "A running node never takes back a commit";

/// Compares commit indexes with earlier ones.
#[derive(Clone, Debug, Default)]
pub(super) struct CommitMonotonic {
    pub(super) finding: Finding,
}

impl CommitMonotonic {
    pub(super) fn observe(&mut self, step: &NodeStep, _model: &Model) {
        let node = step.node;
        match step.transition {
            Transition::Committed { index, before, .. } => {
                self.finding.examined += 1;
                if index < before {
                    self.finding.violated(|| {
                        let what = format!("S{node} lowered its commit index from {before} to {index} within a boot");
                        step.breach(NAME, what)
                            .wrong_step(true)
                            .clues(&[Clue::Commit(node, before)])
                            .section("figure 2")
                    });
                }
            }
            Transition::Truncated(removed)
            | Transition::Appended { replaced: Some(removed), .. }
            | Transition::Installed { removed: Some(removed), .. } => {
                let Removed { from, commit, .. } = removed;
                if from <= commit {
                    self.finding.violated(|| {
                        let what = format!(
                            "S{node} removed the entries from index {from} on, but its commit index \
                             was {commit}"
                        );
                        step.breach(NAME, what)
                            .entry(from)
                            .clues(&[Clue::Entry(node, from), Clue::Commit(node, from)])
                            .section("figure 2")
                    });
                }
            }
            _ => {}
        }
    }

    pub(super) fn status(&self, _model: &Model) -> Status {
        self.finding.status((self.finding.examined == 0).then(|| Missing::any("commit")))
    }
}
