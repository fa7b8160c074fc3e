//! A leader appends a change of members only after it has committed the previous change, and old and new quorums must
//! overlap (thesis, 4.1 and 4.3). If changes take effect when they are appended, a new leader may not know of its
//! predecessor's last change. So before it adds or removes a voter, it must commit an entry of its own term, or all
//! earlier entries.
//!
//! A joint configuration does not need that commit, and neither does a change of learners.
//!
//! ```text
//! The leader S1 has the commit index 7, and appends entry 8, which adds S4.
//! Before it has committed entry 8, it appends entry 9, which adds S5.            <- violation
//! ```
//!
//! The rule waits for the end of the *turn*: the call into the node in which it has appended the change.

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::tree::{EntryId, ROOT};
use super::{Clue, Status};

pub(super) const NAME: &str = "one-change-at-a-time";
pub(super) const CLAIM: &str = "A leader changes the members one safe step at a time";

/// Judges each change that a leader appends. Its members and the leader's commit index are known at the end of the
/// turn.
#[derive(Clone, Debug, Default)]
pub(super) struct OneChangeAtATime {
    pub(super) finding: Finding,
    /// The last change that was appended in this turn: its step, and its entry.
    pending_change: Option<(NodeStep, EntryId)>,
}

impl OneChangeAtATime {
    #[inline]
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            // The entry changes the members. Its first append is that of its leader, so that step is kept.
            Transition::Appended { id, .. } if model.tree.last_config_entry(id) == id => {
                let is_first_append = self.pending_change.is_none_or(|(_, pending)| pending != id);
                if is_first_append {
                    self.pending_change = Some((*step, id));
                }
            }
            Transition::Down | Transition::Trapped => self.pending_change = None,
            Transition::TurnEnded if let Some((append, entry)) = self.pending_change.take() => {
                self.check_change(&append, entry, model);
            }
            _ => {}
        }
    }

    fn check_change(&mut self, step: &NodeStep, entry: EntryId, model: &Model) {
        let id = step.node;
        let node = model.node(id);
        let tree = &model.tree;
        let (index, term) = tree.index_and_term(entry);
        if node.leader_term() != Some(term) {
            return;
        }

        // Some leaders append the members again in the place of an empty entry. That is no change.
        let previous = tree.config_entry_before(entry);
        let old_members = model.configuration_of(previous);
        let new_members = model.configuration_of(entry);
        let has_same_members = new_members.is_some() && new_members == old_members;
        let has_same_content = previous != ROOT && tree.entry(previous).hash == tree.entry(entry).hash;
        if has_same_members || has_same_content {
            return;
        }

        self.finding.examined += 1;
        let breach = |reason: String, section| {
            let sentence = format!("S{id} appended the change {} {reason}", tree.entry_name(entry));
            step.breach(NAME, sentence).entry(index).clues(&[Clue::Commit(id, node.commit)]).section(section)
        };

        if tree.index(previous) > node.commit {
            let reason = format!("before it had committed the previous one, {}", tree.entry_name(previous));
            return self.finding.record_violation(|| breach(reason, "thesis, 4.1"));
        }

        // The other checks need the members of both entries, which are unknown until a node has used them.
        let Some(old) = old_members else { return };
        let Some(new) = new_members else { return };
        if let Some((old_quorum, new_quorum)) = old.disjoint_quorums(new) {
            let reason = format!("from {old} to {new}: their quorums {old_quorum}, and {new_quorum}, share no node");
            return self
                .finding
                .record_violation(|| breach(reason, "thesis, 4.1").involving(old.voters()).involving(new.voters()));
        }

        // A change of an earlier leader, which this one lacks, could compete with this change.
        let changes_voters_directly = !old.is_joint() && !new.is_joint() && !old.voters().eq(new.voters());
        let last_committed = node.entry_at(node.commit).map(|committed| tree.index_and_term(committed));
        let has_committed_in_term = last_committed.is_some_and(|(_, committed_term)| committed_term == term);
        let has_committed_all_earlier = node.commit + 1 >= index;
        if changes_voters_directly && !has_committed_in_term && !has_committed_all_earlier {
            let reason = format!("before it had committed an entry of its term {term}");
            self.finding.record_violation(|| breach(reason, "thesis, 4.1, as corrected in 2015").term(term));
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(model.unknown_log.clone())
    }
}
