//! A committed entry is on the disks of a quorum, and all nodes commit the same entries (paper, 5.3 and 5.4). That is
//! why committed entries survive crashes.
//!
//! An entry is judged when a node first notes it as committed, by that node's configuration. A copy counts if the disk
//! has the same entry with the same log before it, whether the node is up or down.

use super::model::{Clash, Model, Seen, Transition};
use super::tree::Id;
use super::verdict::{Finding, Verdict};

/// Judges commits by the durable copies.
#[derive(Clone, Debug, Default)]
pub(super) struct CommitIsDurable {
    pub(super) finding: Finding,
    /// Whether any node has noted a durable entry.
    told: bool,
    committed: bool,
    /// The first commit whose voters are unknown.
    without_configuration: Option<String>,
}

impl CommitIsDurable {
    pub(super) fn observe(&mut self, seen: &Seen, model: &Model) {
        match seen.transition {
            Transition::Durable if !self.told => {
                self.told = true;
                self.finding.confirm();
            }
            Transition::Committed { clash: Some(clash), .. } => self.disagree(seen, model, clash),
            Transition::Committed { index, id, new: true, .. } => {
                self.committed = true;
                self.committed(seen, model, index, id);
            }
            _ => {}
        }
    }

    fn disagree(&mut self, seen: &Seen, model: &Model, Clash { mine, theirs, by }: Clash) {
        self.finding.violated(seen, || {
            let (mine, theirs) = (model.tree.name(mine), model.tree.name(theirs));
            format!(
                "S{} committed {mine}, but S{by} had committed {theirs}{} at that index (5.4)",
                seen.node,
                if mine == theirs { " with different content" } else { "" }
            )
        });
    }

    fn committed(&mut self, seen: &Seen, model: &Model, index: u64, id: Id) {
        let committer = seen.node;
        let voters = &model.node(committer).configuration;
        if !voters.is_known() {
            let missing = || format!("the configuration in which S{committer} committed index {index}");
            self.without_configuration.get_or_insert_with(missing);
            return;
        }
        let copies = |node| model.find(node).is_some_and(|voter| voter.has_durable(index, id));
        // If a log is unknown, so are its copies.
        if voters.is_quorum(copies) || model.gap.is_some() {
            return;
        }
        let what = || {
            let (name, those) = (model.tree.name(id), voters.those(copies));
            format!(
                "S{committer} committed {name} with durable copies on {those}, not a quorum of {voters} \
                 (5.3)"
            )
        };
        if self.told {
            self.finding.violated(seen, what);
        } else {
            self.finding.doubted(seen, what);
        }
    }

    pub(super) fn verdict(&self, model: &Model) -> Verdict {
        let missing = if !self.committed {
            Some("a commit")
        } else if !self.told {
            Some("a durable entry")
        } else {
            self.without_configuration.as_deref().or(model.gap.as_deref())
        };
        self.finding.verdict(missing)
    }
}
