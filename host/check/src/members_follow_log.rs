//! A node uses the configuration of members that its log or snapshot has (thesis, 4.1). A change of members may take
//! effect either when it is appended or when it is applied.
//!
//! ```text
//! S2 appends entry 8, which adds S4, and uses the members S1 to S4.
//! A new leader overwrites entry 8, but S2 keeps these members.           <- violation
//! ```
//!
//! In most Rafts a change counts when it is appended, so the last one in the log is in force. In others it counts when
//! it is applied. The rule learns the first style when any node uses an uncommitted change. Until then, it accepts each
//! change from the last applied one on.
//!
//! The members of an entry are those of the first node that reports them for it. A Raft may refuse a change when it
//! applies it. No node reports members for such an entry, so a node that may have it in force is not judged.
//!
//! A node can report its log and its members in any order within a *turn*, which is one call into the node.

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::quorum::Configuration;
use super::tree::{EntryId, ROOT};
use super::{Clue, Status};

pub(super) const NAME: &str = "members-follow-log";
pub(super) const CLAIM: &str = "A server uses the members of its log or snapshot";

/// Compares the members of a node with its log, after each turn that changes either.
#[derive(Clone, Debug, Default)]
pub(super) struct MembersFollowLog {
    pub(super) finding: Finding,
    /// The members that nodes with an empty log have used. A node that joins later can start with other members than
    /// the first nodes did.
    initial_members: Vec<Configuration>,
    /// Whether changes count when they are appended.
    pub(super) changes_count_when_appended: bool,
    /// Whether the logs from before the run can have changes that only some nodes know.
    pub(super) has_old_changes: bool,
}

impl MembersFollowLog {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let node = model.node(step.node);
        let tree = &model.tree;
        let used = &node.configuration;
        if !matches!(step.transition, Transition::TurnEnded) || !node.is_log_known || !used.is_known() {
            return;
        }

        // Learn the initial members, and when changes count in this Raft.
        if node.last_entry() == ROOT && !self.initial_members.contains(used) {
            self.initial_members.push(used.clone());
        }
        let last_change = tree.last_config_entry(node.last_entry());
        self.changes_count_when_appended |= uses_uncommitted_change(model, used, last_change);

        // If no entry has the kind `Config`, the nodes may store their changes as ordinary commands.
        if !tree.has_config_entries() {
            return;
        }
        self.finding.examined += 1;

        // Go back through the changes in the node's log, until one has its members or must be in force.
        let mut change = last_change;
        while change != ROOT {
            let index = tree.index(change);
            let must_be_in_force = self.changes_count_when_appended || index <= node.applied;
            let may_be_in_force = must_be_in_force || index <= node.commit;
            match model.configuration_of(change) {
                Some(members) if members == used => return,
                Some(members) if must_be_in_force => return self.report(step, model, change, members),
                None if may_be_in_force => return,
                _ => change = tree.config_entry_before(change),
            }
        }

        // No change is in force, so the node must use initial members.
        if !self.has_old_changes
            && !self.initial_members.contains(used)
            && let Some(founders) = self.initial_members.first().cloned()
        {
            self.report(step, model, ROOT, &founders);
        }
    }

    /// Judges the members that a node names after its start. Unlike at other times, an empty list does not mean that
    /// they are unknown.
    pub(super) fn check_start(&mut self, step: &NodeStep, model: &Model) {
        let node = model.node(step.node);
        let last = model.tree.last_config_entry(node.last_entry());
        if let Some(members) = model.configuration_of(last)
            && *members != node.configuration
        {
            self.report(step, model, last, members);
        }
    }

    /// Reports that a node does not use the `expected` members of an entry. The root stands for the initial members.
    fn report(&mut self, step: &NodeStep, model: &Model, entry: EntryId, expected: &Configuration) {
        self.finding.record_violation(|| {
            let id = step.node;
            let used = &model.node(id).configuration;
            let used_text = if used.is_known() {
                format!("the members {}", used.describe_with_learners())
            } else {
                "no members".into()
            };
            let expected_text = expected.describe_with_learners();

            let mut sentence = format!("S{id} uses {used_text}, but its log or snapshot has {expected_text}");
            let mut index = None;
            if entry != ROOT {
                sentence += &format!(", from {}", model.tree.entry_name(entry));
                index = Some(model.tree.index(entry));
            }
            step.breach(NAME, sentence)
                .involving(used.voters())
                .involving(expected.nodes())
                .entry(index)
                .clues(&[Clue::Members(id)])
                .section("thesis, 4.1")
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(model.unknown_log.clone())
    }
}

/// Whether a node's members are those of an uncommitted entry, and differ from the members before it.
fn uses_uncommitted_change(model: &Model, used: &Configuration, entry: EntryId) -> bool {
    if model.tree.index(entry) <= model.highest_commit() {
        return false;
    }
    let before = model.configuration_of(model.tree.config_entry_before(entry));
    model.configuration_of(entry) == Some(used) && before.is_some_and(|before| before != used)
}
