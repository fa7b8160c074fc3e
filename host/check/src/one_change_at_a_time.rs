//! A leader appends a change of members only after it has committed the previous one, and old and new quorums overlap (thesis, 4.1
//! and 4.3). If changes count when they are appended, a new leader can miss a change of an earlier one. So it adds or removes a
//! voter only after it has committed an entry of its term, or all earlier entries.
//!
//! A joint configuration does not need that commit, and neither does a change of learners.

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::tree::{Id, ROOT};
use super::{Clue, Status};

pub(super) const NAME: &str = "one-change-at-a-time";
pub(super) const CLAIM: &str = "A leader changes the members one safe step at a time";

/// Judges each change that a leader appends. Its members and the leader's commit index are known at the end of the turn.
#[derive(Clone, Debug, Default)]
pub(super) struct OneChangeAtATime {
    pub(super) finding: Finding,
    appended: Option<(NodeStep, Id)>,
}

impl OneChangeAtATime {
    #[inline]
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            // The first append of an entry is that of its leader.
            Transition::Appended { id, .. } if model.tree.last_change(id) == id => {
                self.appended.take_if(|(_, known)| *known != id);
                self.appended.get_or_insert((*step, id));
            }
            Transition::Down | Transition::Trapped => self.appended = None,
            Transition::TurnEnded if let Some((append, entry)) = self.appended.take() => {
                self.judge(&append, entry, model);
            }
            _ => {}
        }
    }

    fn judge(&mut self, step: &NodeStep, entry: Id, model: &Model) {
        let (id, node, tree) = (step.node, model.node(step.node), &model.tree);
        let ((index, term), previous) = (tree.end(entry), tree.change_before(entry));
        let [old, new] = [previous, entry].map(|entry| model.configuration_of(entry));
        // Some leaders append the members again in the place of an empty entry.
        let repeats =
            new.is_some() && new == old || previous != ROOT && tree.entry(previous).hash == tree.entry(entry).hash;
        if node.leads() != Some(term) || repeats {
            return;
        }
        self.finding.examined += 1;
        let breach = |why: String, section| {
            let breach = step.breach(NAME, format!("S{id} appended the change {} {why}", tree.name(entry)));
            breach.entry(index).clues(&[Clue::Commit(id, node.commit)]).section(section)
        };
        if tree.index(previous) > node.commit {
            let why = format!("before it had committed the previous one, {}", tree.name(previous));
            return self.finding.violated(|| breach(why, "thesis, 4.1"));
        }
        let (Some(old), Some(new)) = (old, new) else { return };
        if let Some((some, others)) = old.apart_from(new) {
            let why = format!("from {old} to {new}: their quorums {some}, and {others}, share no node");
            return self.finding.violated(|| breach(why, "thesis, 4.1").with(old.voters()).with(new.voters()));
        }
        let changes_one_voter = !old.is_joint() && !new.is_joint() && !old.voters().eq(new.voters());
        let has_own_commit = node.at(node.commit).is_some_and(|committed| tree.end(committed).1 == term);
        if changes_one_voter && !has_own_commit && node.commit + 1 < index {
            let why = format!("before it had committed an entry of its term {term}");
            self.finding.violated(|| breach(why, "thesis, 4.1, as corrected in 2015").term(term));
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(model.gap.clone())
    }
}
