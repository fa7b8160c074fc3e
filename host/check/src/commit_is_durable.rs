//! A committed entry is on the disks of a quorum, and all nodes commit the same entries (paper, 5.3 and 5.4). That is
//! why committed entries survive crashes.
//!
//! An entry is judged when a node first notes it as committed, by that node's configuration. A copy counts if the disk
//! has the same entry with the same log before it, whether the node is up or down.
//!
//! - Inconclusive without: a commit, a durable entry

use super::finding::Finding;
use super::model::{Clash, Model, NodeStep, Transition};
use super::tree::Id;
use super::{Missing, Sight, Status};
use crate::Clue;

pub(super) const NAME: &str = "commit-is-durable";
pub(super) const CLAIM: &str = "A committed entry is on the disks of a majority";

/// Judges commits by the durable copies.
#[derive(Clone, Debug, Default)]
pub(super) struct CommitIsDurable {
    pub(super) finding: Finding,
    /// Whether any node has noted a durable entry.
    has_durable_notes: bool,
    /// The first commit whose voters are unknown.
    without_configuration: Option<Missing>,
}

impl CommitIsDurable {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            Transition::Durable if !self.has_durable_notes => {
                self.has_durable_notes = true;
                self.finding.confirm();
            }
            Transition::Committed { clash: Some(clash), .. } => self.disagree(step, model, clash),
            Transition::Committed { index, id, new: true, .. } => {
                self.finding.examined += 1;
                self.committed(step, model, index, id);
            }
            _ => {}
        }
    }

    fn disagree(&mut self, step: &NodeStep, model: &Model, Clash { mine, theirs, by }: Clash) {
        self.finding.violated(|| {
            let index = model.tree.index(mine);
            let (mine, theirs) = (model.tree.name(mine), model.tree.name(theirs));
            let what = format!(
                "S{} committed {mine}, but S{by} had committed {theirs}{} at that index",
                step.node,
                if mine == theirs { " with different content" } else { "" }
            );
            step.breach(NAME, what)
                .with([by])
                .entry(index)
                .clues(&[Clue::Entry(step.node, index), Clue::Entry(by, index), Clue::Commit(by, index)])
                .clues(&model.other_members(step.node, by))
                .section("5.4")
        });
    }

    fn committed(&mut self, step: &NodeStep, model: &Model, index: u64, id: Id) {
        let committer = step.node;
        let voters = &model.node(committer).configuration;
        if !voters.is_known() {
            let missing = || Missing::The(format!("configuration in which S{committer} committed index {index}"));
            self.without_configuration.get_or_insert_with(missing);
            return;
        }
        let copies = |node| model.find(node).is_some_and(|voter| voter.has_durable(index, id));
        // If a log is unknown, so are its copies.
        if voters.is_quorum(copies) || model.gap.is_some() {
            return;
        }
        let breach = || {
            let (name, those) = (model.tree.name(id), voters.those(copies));
            let copies = model.tree.wording.choose("durable copies", "copies");
            let what = format!("S{committer} committed {name} with {copies} on {those}, not a quorum of {voters}");
            // Without the rules on replies, a follower can have acknowledged an entry that it lacks.
            step.breach(NAME, what)
                .wrong_step(model.sight.covers(Sight::SENDS))
                .with(voters.voters())
                .entry(index)
                .clues(&[Clue::Copies(index, model.tree.entry(id).term), Clue::Commit(committer, index)])
                .section("5.3")
        };
        if self.has_durable_notes {
            self.finding.violated(breach);
        } else {
            self.finding.doubted(breach);
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing = if self.finding.examined == 0 {
            Some(Missing::any("commit"))
        } else if !self.has_durable_notes {
            Some(Missing::any("durable entry"))
        } else {
            self.without_configuration.clone().or(model.gap.clone())
        };
        self.finding.status(missing)
    }
}
