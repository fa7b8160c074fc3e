//! A committed entry is on the disks of a quorum, and all nodes commit the same entries (paper, 5.3 and 5.4). That is
//! why committed entries survive crashes.
//!
//! An entry is judged when a node first notes (reports) it as committed, by that node's configuration. A copy counts if
//! the disk has the same entry with the same log before it, whether the node is up or down.
//!
//! ```text
//! Of three voters, S2 has entry 4 on its disk. The leader S1 has it only in memory.
//! S1 counts its own copy, and commits entry 4.                                          <- violation
//! ```
//!
//! - Inconclusive without: a commit, a durable entry

use super::finding::Finding;
use super::model::{CommitConflict, Model, NodeStep, Transition};
use super::tree::EntryId;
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
                self.finding.confirm_provisional();
            }
            Transition::Committed { conflict: Some(conflict), .. } => self.report_conflict(step, model, conflict),
            Transition::Committed { index, id, is_first: true, .. } => {
                self.finding.examined += 1;
                self.check_copies(step, model, index, id);
            }
            _ => {}
        }
    }

    /// Reports that two nodes have committed different entries at one index.
    fn report_conflict(&mut self, step: &NodeStep, model: &Model, CommitConflict { entry, earlier }: CommitConflict) {
        self.finding.record_violation(|| {
            let id = step.node;
            let other = earlier.committer;
            let index = model.tree.index(entry);
            let name = model.tree.entry_name(entry);
            let other_name = model.tree.entry_name(earlier.entry);
            let difference = if name == other_name { " with different content" } else { "" };
            let sentence =
                format!("S{id} committed {name}, but S{other} had committed {other_name}{difference} at that index");
            step.breach(NAME, sentence)
                .involving([other])
                .entry(index)
                .clues(&[Clue::Entry(id, index), Clue::Entry(other, index), Clue::Commit(other, index)])
                .clues(&model.differing_members_clues(id, other))
                .section("5.4")
        });
    }

    /// Checks that a quorum has a newly committed entry on its disks.
    fn check_copies(&mut self, step: &NodeStep, model: &Model, index: u64, entry: EntryId) {
        let committer = step.node;
        let members = &model.node(committer).configuration;
        if !members.is_known() {
            let missing = || Missing::The(format!("configuration in which S{committer} committed index {index}"));
            self.without_configuration.get_or_insert_with(missing);
            return;
        }

        // If a log is unknown, so are its copies.
        let has_copy = |voter| model.find_node(voter).is_some_and(|node| node.has_durable(index, entry));
        if members.is_quorum(has_copy) || model.unknown_log.is_some() {
            return;
        }

        let breach = || {
            let name = model.tree.entry_name(entry);
            let holders = members.voter_names(has_copy);
            let copies = model.tree.wording.default_or_lab("durable copies", "copies");
            let sentence =
                format!("S{committer} committed {name} with {copies} on {holders}, not a quorum of {members}");
            // Unless replies are judged, the mistake can be that of a follower who acknowledged an entry that it lacks.
            let are_replies_judged = model.sight.covers(Sight::SENDS);
            step.breach(NAME, sentence)
                .wrong_step(are_replies_judged)
                .involving(members.voters())
                .entry(index)
                .clues(&[Clue::Copies(index, model.tree.entry(entry).term), Clue::Commit(committer, index)])
                .section("5.3")
        };
        // Until the first note of a durable entry, the nodes may just not write such notes.
        if self.has_durable_notes {
            self.finding.record_violation(breach);
        } else {
            self.finding.record_provisional(breach);
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing = if self.finding.examined == 0 {
            Some(Missing::any("commit"))
        } else if !self.has_durable_notes {
            Some(Missing::any("durable entry"))
        } else {
            self.without_configuration.clone().or(model.unknown_log.clone())
        };
        self.finding.status(missing)
    }
}
