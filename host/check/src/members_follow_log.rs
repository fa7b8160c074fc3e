//! A node uses the members of its log or snapshot (thesis, 4.1). A change may count when it is appended, or when it is applied.
//!
//! In most Rafts a change counts when it is appended, so the last one in the log is in force. In others it counts when it is applied. Until a
//! node has used an uncommitted change, each one from the last applied one on is accepted.
//!
//! The members of an entry are those of the first note that names it. A Raft may refuse a change when it applies it. No note names such an
//! entry, so a node that may have it in force is not judged.

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::quorum::Configuration;
use super::tree::{Id, ROOT};
use super::{Clue, Status};

pub(super) const NAME: &str = "members-follow-log";
pub(super) const CLAIM: &str = "A server uses the members of its log or snapshot";

/// Compares the members of a node with its log, after each turn that changes either.
#[derive(Clone, Debug, Default)]
pub(super) struct MembersFollowLog {
    pub(super) finding: Finding,
    /// The members that nodes with an empty log have used. A node that joins later can start with others than the founders.
    initial: Vec<Configuration>,
    /// Whether changes count when they are appended.
    pub(super) counts_appended: bool,
    /// Whether the logs from before the run can have changes that only some nodes know.
    pub(super) has_old_changes: bool,
}

impl MembersFollowLog {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let (node, tree) = (model.node(step.node), &model.tree);
        let own = &node.configuration;
        if !matches!(step.transition, Transition::TurnEnded) || !node.known || !own.is_known() {
            return;
        }
        if node.end() == ROOT && !self.initial.contains(own) {
            self.initial.push(own.clone());
        }
        let last = tree.last_change(node.end());
        self.counts_appended |= uses_uncommitted(model, own, last);
        self.finding.examined += usize::from(tree.has_changes());
        let mut entry = last;
        while entry != ROOT {
            let index = tree.index(entry);
            match model.configuration_of(entry) {
                Some(members) if members == own => return,
                Some(members) if self.counts_appended || index <= node.applied => {
                    return self.report(step, model, entry, members);
                }
                None if self.counts_appended || index <= node.commit.max(node.applied) => return,
                _ => entry = tree.change_before(entry),
            }
        }
        // If no entry has the kind `Config`, the guest may store its changes as ordinary commands, so its members are not judged.
        if tree.has_changes()
            && !self.has_old_changes
            && !self.initial.contains(own)
            && let Some(first) = self.initial.first().cloned()
        {
            self.report(step, model, ROOT, &first);
        }
    }

    /// Judges the members that a node names after its start. Unlike at other times, an empty list does not mean that they are unknown.
    pub(super) fn check_start(&mut self, step: &NodeStep, model: &Model) {
        let node = model.node(step.node);
        let last = model.tree.last_change(node.end());
        if let Some(members) = model.configuration_of(last)
            && *members != node.configuration
        {
            self.report(step, model, last, members);
        }
    }

    fn report(&mut self, step: &NodeStep, model: &Model, entry: Id, right: &Configuration) {
        self.finding.violated(|| {
            let (id, index) = (step.node, model.tree.index(entry));
            let [used, in_log] = [&model.node(id).configuration, right].map(Configuration::with_learners);
            let source = match entry {
                ROOT => String::new(),
                _ => format!(", from {}", model.tree.name(entry)),
            };
            let used = if model.node(id).configuration.is_known() {
                format!("the members {used}")
            } else {
                "no members".into()
            };
            let what = format!("S{id} uses {used}, but its log or snapshot has {in_log}{source}");
            let breach = step.breach(NAME, what).with(model.node(id).configuration.voters()).with(right.nodes());
            breach.entry((entry != ROOT).then_some(index)).clues(&[Clue::Members(id)]).section("thesis, 4.1")
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(model.gap.clone())
    }
}

/// Whether a node's members are those of an uncommitted entry, and differ from the members before it.
fn uses_uncommitted(model: &Model, own: &Configuration, entry: Id) -> bool {
    if model.tree.index(entry) <= model.committed_to() {
        return false;
    }
    let before = model.configuration_of(model.tree.change_before(entry));
    model.configuration_of(entry) == Some(own) && before.is_some_and(|before| before != own)
}
