//! The notes of a node can be decoded, and do not contradict each other. Otherwise the other verdicts could not be trusted.
//!
//! Only this checker reports contradictions; the others ignore invalid notes.
//!
//! - Inconclusive without: a note

use super::finding::Finding;
use super::model::{Model, Odd, Seen, Transition};
use super::{Missing, Status};

pub(super) const NAME: &str = "notes";
pub(super) const CLAIM: &str = "Each node's notes are consistent";

/// Reports invalid and contradictory notes.
#[derive(Clone, Debug, Default)]
pub(super) struct Notes {
    pub(super) finding: Finding,
    told: bool,
}

impl Notes {
    pub(super) fn observe(&mut self, seen: &Seen, _model: &Model) {
        self.told |= !matches!(seen.transition, Transition::Booted | Transition::Down | Transition::Trapped);
        let node = seen.node;
        match seen.odd {
            // `term-monotonic` reports a term that falls.
            None | Some(Odd::NoRecovered | Odd::TermFell { .. }) => {}
            Some(odd) => {
                self.finding.violated(|| seen.breach(NAME, format!("S{node} {}", describe(odd))).entry(entry(odd)));
            }
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing = if self.told { model.gap.clone() } else { Some(Missing::any("note")) };
        self.finding.status(missing)
    }
}

/// Describes the mistake in a note, as the rest of a sentence that begins with the node's name.
fn describe(odd: Odd) -> String {
    match odd {
        Odd::Undecoded { kind } => format!("wrote an invalid note of kind {kind}"),
        Odd::WhileDown => "wrote a note while it was down".to_owned(),
        Odd::NoRecovered => "did not note its recovered state".to_owned(),
        Odd::RecoveredAgain => "noted two different recovered states in one boot".to_owned(),
        Odd::RecoveredUnknown { last: (index, term) } => {
            format!("recovered a log that ends with {index}@{term}, an entry that no node appended")
        }
        Odd::SnapshotUnknown { index, term } => {
            format!("has a snapshot up to {index}@{term}, which is not part of its log")
        }
        Odd::AppendBeyond { index, last } => {
            format!("appended an entry at index {index} to a log that ends at {last}")
        }
        Odd::TruncateBeyond { from, last } => {
            format!("truncated its log from index {from} on, but it ends at {last}")
        }
        Odd::DurableBeyond { durable, last } => {
            format!("noted its log as durable up to {durable}, but it ends at {last}")
        }
        Odd::CommitBeyond { commit, last } => {
            format!("noted a commit up to {commit}, but its log ends at {last}")
        }
        Odd::TermFell { .. } => "lowered its term".to_owned(),
    }
}

/// Returns the index of the entry that a wrong note is about.
fn entry(odd: Odd) -> Option<u64> {
    match odd {
        Odd::RecoveredUnknown { last: (index, _) }
        | Odd::SnapshotUnknown { index, .. }
        | Odd::AppendBeyond { index, .. }
        | Odd::TruncateBeyond { from: index, .. } => Some(index),
        _ => None,
    }
}
