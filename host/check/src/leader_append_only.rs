//! A leader never overwrites or deletes entries of its log; it only appends new ones (Leader Append-Only; paper, 5.3).
//!
//! A leader that learns of a later term is a follower, and may then remove entries. Not every node reports its new role
//! at once. So a removal only makes the node a suspect. It counts when the node goes on in the term that it led: when
//! it appends or commits another entry.
//!
//! ```text
//! S1 leads term 2, and deletes entry 5.     S1 is a suspect
//! S1 appends an entry of term 2.            <- violation; an entry of term 3 would have cleared S1
//! ```
//!
//! - Inconclusive without: a leader

use super::Status;
use super::finding::{Finding, missing_leader};
use super::model::{Model, NodeStep, Transition};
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
        let id = step.node;
        let leader_term = model.node(id).leader_term();
        let is_append = matches!(step.transition, Transition::Appended { .. });

        // This step can decide on an earlier removal.
        if let Some((suspect, suspect_term)) = self.suspect
            && suspect == id
        {
            if leader_term != Some(suspect_term) {
                self.suspect = None;
                self.finding.dismiss_provisional();
            } else if is_append || matches!(step.transition, Transition::Committed { .. }) {
                self.suspect = None;
                self.finding.confirm_provisional();
            }
        }

        let Some(term) = leader_term else { return };
        if is_append {
            self.finding.examined += 1;
        }
        let (verb, removed) = match step.transition {
            Transition::Truncated(removed) => ("deleted", removed),
            Transition::Appended { replaced: Some(removed), .. } => ("overwrote", removed),
            Transition::Installed { removed: Some(removed), .. } => ("installed a snapshot over", removed),
            _ => return,
        };
        // A finding has room for one provisional violation.
        if self.has_suspect() {
            return;
        }

        let breach = || {
            let single_entry = if removed.from == removed.last { Some(removed.from) } else { None };
            step.breach(NAME, format!("S{id} {verb} {removed} of its log while it led term {term}"))
                .wrong_step(true)
                .entry(single_entry)
                .term(term)
                .clues(&[Clue::Election(id, term), Clue::Entry(id, removed.from)])
                .section("Leader Append-Only, 5.3")
        };
        // An overwrite both removes and appends, so it confirms itself.
        if is_append {
            self.finding.record_violation(breach);
        } else {
            self.suspect = Some((id, term));
            self.finding.record_provisional(breach);
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status_needing_logs(model, missing_leader(model))
    }
}
