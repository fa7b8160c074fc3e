//! A leader never overwrites or deletes entries of its log; it only appends new ones (Leader Append-Only; paper, 5.3).
//!
//! A leader that learns of a later term is a follower, and may then remove entries. Not every node notes that step at once. So a
//! removal counts only when the node goes on in the term that it led: when it appends or commits another entry.
//!
//! - Inconclusive without: a leader

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::{Missing, Status};
use crate::Clue;
use raftbox_event::NodeId;

pub(super) const NAME: &str = "leader-append-only";
pub(super) const CLAIM: &str = "A leader never removes entries from its log";

/// Reports leaders that remove entries from their own logs.
#[derive(Clone, Debug, Default)]
pub(super) struct LeaderAppendOnly {
    pub(super) finding: Finding,
    /// A node that removed entries, and the term that it led as far as its notes show.
    suspect: Option<(NodeId, u64)>,
}

impl LeaderAppendOnly {
    /// Whether the next transitions decide if a removal was a violation.
    pub(super) fn has_suspect(&self) -> bool {
        self.suspect.is_some()
    }

    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let leads = model.node(step.node).leads();
        if let Some((_, term)) = self.suspect.filter(|(node, _)| *node == step.node) {
            if leads != Some(term) {
                self.suspect = None;
                self.finding.dismiss();
            } else if matches!(step.transition, Transition::Appended { .. } | Transition::Committed { .. }) {
                self.suspect = None;
                self.finding.confirm();
            }
        }
        self.finding.examined += usize::from(leads.is_some() && matches!(step.transition, Transition::Appended { .. }));
        let (how, removed) = match step.transition {
            Transition::Truncated(removed) => ("deleted", removed),
            Transition::Appended { replaced: Some(removed), .. } => ("overwrote", removed),
            Transition::Installed { removed: Some(removed), .. } => ("installed a snapshot over", removed),
            _ => return,
        };
        let (Some(term), None) = (leads, self.suspect) else { return };
        let id = step.node;
        let breach = || {
            let what = format!("S{id} {how} {removed} of its log while it led term {term}");
            step.breach(NAME, what)
                .wrong_step(true)
                .entry((removed.from == removed.last).then_some(removed.from))
                .term(term)
                .clues(&[Clue::Election(id, term), Clue::Entry(id, removed.from)])
                .section("Leader Append-Only, 5.3")
        };
        if matches!(step.transition, Transition::Appended { .. }) {
            self.finding.violated(breach);
        } else {
            self.suspect = Some((id, term));
            self.finding.doubted(breach);
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing = model.leaderships.is_empty().then(|| Missing::any("leader"));
        self.finding.status(missing.or(model.gap.clone()))
    }
}
