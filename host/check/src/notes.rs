//! The notes of a node can be decoded, and do not contradict each other. Otherwise the other verdicts could not be
//! trusted.
//!
//! In a *note*, a node reports a change of its state. The model finds the contradictions as it applies the notes. Only
//! this rule reports them; the others ignore invalid notes.
//!
//! ```text
//! S1 notes that it has appended the entries 1 to 4.
//! S1 notes the commit index 6.                          <- violation
//! ```
//!
//! - Inconclusive without: a note

use super::Status;
use super::finding::Finding;
use super::model::{Model, NodeStep, NoteError, Transition};

pub(super) const NAME: &str = "notes";
pub(super) const CLAIM: &str = "Each node's notes are consistent";

/// Reports invalid and contradictory notes.
#[derive(Clone, Debug, Default)]
pub(super) struct Notes {
    pub(super) finding: Finding,
}

impl Notes {
    pub(super) fn observe(&mut self, step: &NodeStep, _model: &Model) {
        let is_start_or_stop = matches!(step.transition, Transition::Booted | Transition::Down | Transition::Trapped);
        if !is_start_or_stop {
            self.finding.examined += 1;
        }

        match step.error {
            // A node need not note its recovered state; its log is unknown then. `term-monotonic` reports a lower term.
            None | Some(NoteError::NoRecovered | NoteError::TermFell { .. }) => {}
            Some(error) => self.finding.record_violation(|| {
                let sentence = format!("S{} {}", step.node, describe(error));
                step.breach(NAME, sentence).entry(entry_index(error))
            }),
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status_needing_logs(model, self.finding.missing_evidence("note"))
    }
}

/// Describes the mistake in a note, as the rest of a sentence that begins with the node's name.
fn describe(error: NoteError) -> String {
    match error {
        NoteError::Undecoded { kind } => format!("wrote an invalid note of kind {kind}"),
        NoteError::WhileDown => "wrote a note while it was down".to_owned(),
        NoteError::NoRecovered => "did not note its recovered state".to_owned(),
        NoteError::RecoveredAgain => "noted two different recovered states in one boot".to_owned(),
        NoteError::RecoveredUnknown { last: (index, term) } => {
            format!("recovered a log that ends with {index}@{term}, an entry that no node appended")
        }
        NoteError::SnapshotUnknown { index, term } => {
            format!("has a snapshot up to {index}@{term}, which is not part of its log")
        }
        NoteError::AppendBeyond { index, last } => {
            format!("appended an entry at index {index} to a log that ends at {last}")
        }
        NoteError::TruncateBeyond { from, last } => {
            format!("truncated its log from index {from} on, but it ends at {last}")
        }
        NoteError::DurableBeyond { durable, last } => {
            format!("noted its log as durable up to {durable}, but it ends at {last}")
        }
        NoteError::CommitBeyond { commit, last } => {
            format!("noted a commit up to {commit}, but its log ends at {last}")
        }
        NoteError::TermFell { .. } => "lowered its term".to_owned(),
    }
}

/// Returns the index of the entry that a wrong note is about.
fn entry_index(error: NoteError) -> Option<u64> {
    match error {
        NoteError::RecoveredUnknown { last: (index, _) }
        | NoteError::SnapshotUnknown { index, .. }
        | NoteError::AppendBeyond { index, .. }
        | NoteError::TruncateBeyond { from: index, .. } => Some(index),
        _ => None,
    }
}
