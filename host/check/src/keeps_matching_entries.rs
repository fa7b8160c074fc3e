//! A node keeps the durable entries that match its leader's log, because the leader may have counted them for a commit
//! (paper, figures 2 and 13). A truncation or an installed snapshot may remove an entry only if a leader of the node's
//! term, or of a later term, lacks that entry.
//!
//! ```text
//! S2 has saved the entries 1 to 6 of its leader.
//! A delayed AppendEntries with the entries 3 and 4 arrives, and S2 cuts its log after 4.      <- violation
//! ```
//!
//! A node can remove entries and append them again in one *turn*, which is one call into the node. So the rule stores
//! the removal, and judges the log at the end of the turn. The ID of an entry stands for the whole log up to it.

use super::finding::Finding;
use super::model::{Model, NodeStep, RemovedEntries, Transition};
use super::tree::EntryId;
use super::{Clue, Status};

pub(super) const NAME: &str = "keeps-matching-entries";
pub(super) const CLAIM: &str = "A server removes only entries that conflict with its leader's";

/// Judges removals.
#[derive(Clone, Debug, Default)]
pub(super) struct KeepsMatchingEntries {
    pub(super) finding: Finding,
    /// The first removal of durable entries in this turn, and the durable log before it.
    removal: Option<(NodeStep, EntryId)>,
}

impl KeepsMatchingEntries {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            Transition::Truncated(RemovedEntries { durable_log: Some(log), .. })
            | Transition::Installed { removed: Some(RemovedEntries { durable_log: Some(log), .. }), .. } => {
                self.removal.get_or_insert((*step, log));
            }
            // A crash has cut the turn short, perhaps before the node could append the entries again.
            Transition::Down | Transition::Trapped => self.removal = None,
            Transition::TurnEnded if let Some((removal, log)) = self.removal.take() => {
                self.check_removal(&removal, log, model);
            }
            _ => {}
        }
    }

    fn check_removal(&mut self, step: &NodeStep, old_durable_log: EntryId, model: &Model) {
        let id = step.node;
        let node = model.node(id);
        let tree = &model.tree;
        self.finding.examined += 1;

        // Only a proper prefix of the old log can be wrong. Otherwise the node has all entries again, or conflicting
        // ones have replaced them.
        let is_proper_prefix =
            node.last_entry() != old_durable_log && tree.starts_with(old_durable_log, node.last_entry());
        if !is_proper_prefix || model.unknown_log.is_some() {
            return;
        }

        // A leader that lacks the first lost entry lacks the later ones too, and justifies the whole removal.
        let first_lost = tree.prefix_up_to(old_durable_log, node.last_index() + 1);
        if model.leaderships_since(node.term).any(|leader| !tree.starts_with(leader.latest_log, first_lost)) {
            return;
        }

        self.finding.record_violation(|| {
            let (action, section) = match step.transition {
                Transition::Installed { .. } => ("installed a snapshot", "figure 13, step 6"),
                _ => ("truncated its log", "figure 2, AppendEntries, step 3"),
            };
            let name = tree.entry_name(first_lost);
            let (index, term) = tree.index_and_term(first_lost);
            let sentence =
                format!("S{id} {action} and lost the durable entry {name}, which conflicts with no leader's log");
            step.breach(NAME, sentence).entry(index).clues(&[Clue::Origin(index, term)]).section(section)
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(model.unknown_log.clone())
    }
}
