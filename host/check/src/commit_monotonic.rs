//! Within a boot, the commit index of a node never falls, and committed entries stay in its log (paper, figure 2: the
//! commit index increases monotonically). After a restart it may be lower, since it is volatile.

use super::model::{Model, Removed, Seen, Transition};
use super::verdict::{Finding, Verdict};

/// Compares commit indexes with earlier ones.
#[derive(Clone, Debug, Default)]
pub(super) struct CommitMonotonic {
    pub(super) finding: Finding,
    committed: bool,
}

impl CommitMonotonic {
    pub(super) fn observe(&mut self, seen: &Seen, _model: &Model) {
        let node = seen.node;
        match seen.transition {
            Transition::Committed { index, before, .. } => {
                self.committed = true;
                if index < before {
                    self.finding.violated(seen, || {
                        format!(
                            "S{node} lowered its commit index from {before} to {index} within a boot \
                             (figure 2)"
                        )
                    });
                }
            }
            Transition::Truncated(removed)
            | Transition::Appended { replaced: Some(removed), .. }
            | Transition::Installed { removed: Some(removed), .. } => {
                let Removed { from, commit, .. } = removed;
                if from <= commit {
                    self.finding.violated(seen, || {
                        format!(
                            "S{node} removed the entries from index {from} on, but its commit index \
                             was {commit} (figure 2)"
                        )
                    });
                }
            }
            _ => {}
        }
    }

    pub(super) fn verdict(&self, _model: &Model) -> Verdict {
        self.finding.verdict((!self.committed).then_some("a commit"))
    }
}
