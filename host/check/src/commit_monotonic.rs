//! The commit index of a running node never falls, and its committed entries stay in its log (paper, figure 2). The
//! index is volatile, so it may be lower after a restart.
//!
//! ```text
//! S2 has the commit index 7.
//! A delayed AppendEntries arrives with leaderCommit = 5, and S2 adopts that.      <- violation
//! ```
//!
//! - Inconclusive without: a commit

use super::Status;
use super::finding::Finding;
use super::model::{Model, NodeStep, RemovedEntries, Transition};
use crate::{Clue, Sight};
use raftbox_event::NodeId;

pub(super) const NAME: &str = "commit-monotonic";
pub(super) const CLAIM: &str = "A running node never takes back a commit";

/// Whether each leader that a node can follow has the committed entry at an index. Otherwise the node may only obey a
/// leader that should not have won, and its removal of that entry is only the consequence of that earlier mistake.
fn leaders_have_commit(model: &Model, node: NodeId, index: u64) -> bool {
    let Some(entry) = model.committed_at(index) else { return false };
    let are_logs_known = model.unknown_log.is_none() && model.sight.covers(Sight::EXACT_LOGS);
    let mut leaders = model.leaderships_since(model.node(node).term).peekable();
    are_logs_known && leaders.peek().is_some() && leaders.all(|leader| model.tree.starts_with(leader.latest_log, entry))
}

/// Compares commit indexes with earlier ones.
#[derive(Clone, Debug, Default)]
pub(super) struct CommitMonotonic {
    pub(super) finding: Finding,
}

impl CommitMonotonic {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            Transition::Committed { index, before, .. } => self.check_commit(step, before, index),
            Transition::Truncated(removed)
            | Transition::Appended { replaced: Some(removed), .. }
            | Transition::Installed { removed: Some(removed), .. } => self.check_removal(step, removed, model),
            _ => {}
        }
    }

    fn check_commit(&mut self, step: &NodeStep, before: u64, after: u64) {
        self.finding.examined += 1;
        if after >= before {
            return;
        }

        self.finding.record_violation(|| {
            let sentence = format!("S{} lowered its commit index from {before} to {after} within a boot", step.node);
            step.breach(NAME, sentence).wrong_step(true).clues(&[Clue::Commit(step.node, before)]).section("figure 2")
        });
    }

    /// Checks that a node removes only entries after its commit index.
    fn check_removal(&mut self, step: &NodeStep, RemovedEntries { from, commit, .. }: RemovedEntries, model: &Model) {
        if from > commit {
            return;
        }

        self.finding.record_violation(|| {
            let id = step.node;
            let sentence = format!("S{id} removed the entries from index {from} on, but its commit index was {commit}");
            step.breach(NAME, sentence)
                .wrong_step(matches!(step.transition, Transition::Truncated(_)) && leaders_have_commit(model, id, from))
                .entry(from)
                .clues(&[Clue::Entry(id, from), Clue::Commit(id, from)])
                .section("figure 2")
        });
    }

    pub(super) fn status(&self, _model: &Model) -> Status {
        self.finding.status(self.finding.missing_evidence("commit"))
    }
}
