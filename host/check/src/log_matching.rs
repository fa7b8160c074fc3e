//! Logs that have an entry with the same index and term are identical up to that entry (Log Matching; paper, 5.3).
//!
//! The model keeps all logs in one tree. It notices a conflict when a new log ends with the index and the term of
//! another one. This rule reports that conflict. `3@2` means index 3 and term 2:
//!
//! ```text
//! S1 has   1@1 2@2 3@2
//! S2 has   1@1 2@1       and appends 3@2 without a look at the previous entry      <- violation
//! ```
//!
//! - Inconclusive without: an appended entry

use super::Status;
use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::tree::EntryId;
use crate::Clue;

pub(super) const NAME: &str = "log-matching";
pub(super) const CLAIM: &str = "Logs that share an entry are equal up to it";

/// Compares all logs with each other.
#[derive(Clone, Debug, Default)]
pub(super) struct LogMatching {
    pub(super) finding: Finding,
}

impl LogMatching {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let (verb, conflict) = match step.transition {
            Transition::Appended { conflict, .. } => {
                self.finding.examined += 1;
                ("appended", conflict)
            }
            Transition::Recovered { conflict, .. } => ("recovered a log up to", conflict),
            Transition::Installed { conflict, .. } => ("installed a snapshot up to", conflict),
            _ => return,
        };
        let Some(other_entry) = conflict else { return };

        self.finding.record_violation(|| {
            let name = model.tree.entry_name(other_entry);
            let (index, term) = model.tree.index_and_term(other_entry);
            let difference = describe_difference(step, model, other_entry);
            step.breach(NAME, format!("S{} {verb} {name} with {difference}", step.node))
                .entry(index)
                .clues(&[Clue::Origin(index, term), Clue::Entry(step.node, index.saturating_sub(1))])
                .section("Log Matching, 5.3")
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status_needing_logs(model, self.finding.missing_evidence("appended entry"))
    }
}

/// Says how the log of a step differs from the log that ends with `other_entry`.
fn describe_difference(step: &NodeStep, model: &Model, other_entry: EntryId) -> &'static str {
    // Of a recovered log or a snapshot, only a hash is known.
    let Transition::Appended { id, .. } = step.transition else { return "a hash that matches no known log" };

    let appended = model.tree.entry(id);
    let other = model.tree.entry(other_entry);
    if appended.kind != other.kind {
        "a different kind of content than another log"
    } else if appended.hash != other.hash {
        "a different command than another log"
    } else {
        "different entries before it than another log"
    }
}
