//! A truncation or an installed snapshot removes a durable entry only if a leader of the node's term, or of a later one, lacks it
//! (paper, figures 2 and 13). A leader may have counted that copy for a commit.
//!
//! A node can remove entries and append them again in one turn, so the log at the end of the turn counts.

use super::finding::Finding;
use super::model::{Model, NodeStep, Removed, Transition};
use super::tree::Id;
use super::{Clue, Status};

pub(super) const NAME: &str = "keeps-matching-entries";
pub(super) const CLAIM: &str = "A server removes only entries that conflict with its leader's";

/// Judges removals.
#[derive(Clone, Debug, Default)]
pub(super) struct KeepsMatchingEntries {
    pub(super) finding: Finding,
    /// The first removal of durable entries in this turn, and the durable log before it.
    removal: Option<(NodeStep, Id)>,
}

impl KeepsMatchingEntries {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            Transition::Truncated(Removed { durable: Some(log), .. })
            | Transition::Installed { removed: Some(Removed { durable: Some(log), .. }), .. } => {
                self.removal.get_or_insert((*step, log));
            }
            Transition::Down | Transition::Trapped => self.removal = None,
            Transition::TurnEnded if let Some((removal, log)) = self.removal.take() => self.judge(&removal, log, model),
            _ => {}
        }
    }

    fn judge(&mut self, step: &NodeStep, before: Id, model: &Model) {
        let (id, node, tree) = (step.node, model.node(step.node), &model.tree);
        self.finding.examined += 1;
        // Only a log that is now a proper prefix can be wrong. Otherwise the node has all entries again, or a conflict replaced them.
        let is_shorter = node.end() != before && tree.holds(before, node.end());
        if !is_shorter || model.gap.is_some() {
            return;
        }
        let lost = tree.up_to(before, node.last() + 1);
        let mut leaders = model.leaderships.iter().rev().take_while(|led| led.term >= node.term);
        if leaders.any(|led| !tree.holds(led.tip, lost)) {
            return;
        }
        self.finding.violated(|| {
            let (how, section) = match step.transition {
                Transition::Installed { .. } => ("installed a snapshot", "figure 13, step 6"),
                _ => ("truncated its log", "figure 2, AppendEntries, step 3"),
            };
            let (name, (index, term)) = (tree.name(lost), tree.end(lost));
            let what = format!("S{id} {how} and lost the durable entry {name}, which conflicts with no leader's log");
            step.breach(NAME, what).entry(index).clues(&[Clue::Origin(index, term)]).section(section)
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(model.gap.clone())
    }
}
