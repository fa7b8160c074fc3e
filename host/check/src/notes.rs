//! The notes of a node can be decoded, and do not contradict each other. Otherwise the other verdicts could not be trusted.
//!
//! Only this checker reports contradictions; the others ignore invalid notes.
//!
//! - Inconclusive without: a note

use super::finding::Finding;
use super::model::{Model, NodeStep, NoteError, Transition};
use super::{Missing, Status};

pub(super) const NAME: &str = "notes";
pub(super) const CLAIM: &str = "Each node's notes are consistent";

/// Reports invalid and contradictory notes.
#[derive(Clone, Debug, Default)]
pub(super) struct Notes {
    pub(super) finding: Finding,
}

impl Notes {
    pub(super) fn observe(&mut self, step: &NodeStep, _model: &Model) {
        self.finding.examined +=
            usize::from(!matches!(step.transition, Transition::Booted | Transition::Down | Transition::Trapped));
        let node = step.node;
        match step.error {
            // `term-monotonic` reports a term that falls.
            None | Some(NoteError::NoRecovered | NoteError::TermFell { .. }) => {}
            Some(error) => {
                self.finding.violated(|| step.breach(NAME, format!("S{node} {}", describe(error))).entry(entry(error)));
            }
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing = if self.finding.examined > 0 { model.gap.clone() } else { Some(Missing::any("note")) };
        self.finding.status(missing)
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
fn entry(error: NoteError) -> Option<u64> {
    match error {
        NoteError::RecoveredUnknown { last: (index, _) }
        | NoteError::SnapshotUnknown { index, .. }
        | NoteError::AppendBeyond { index, .. }
        | NoteError::TruncateBeyond { from: index, .. } => Some(index),
        _ => None,
    }
}
