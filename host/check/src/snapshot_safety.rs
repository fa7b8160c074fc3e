//! A snapshot equals the log that it replaces (thesis, 5.1). It covers only entries that the node has applied, and
//! equal logs give equal snapshots.
//!
//! A node reports a snapshot with a hash of the log up to its end, and a hash of its state. So a wrong or incomplete
//! state is found as soon as there are two snapshots of the same log. Snapshots that a leader sent count as well.
//!
//! ```text
//! S1 takes a snapshot up to entry 20.
//! S2 installs it without its last chunk, so its state has another hash.      <- violation
//! ```
//!
//! - Inconclusive without: a commit

use super::Status;
use super::finding::{Finding, missing_commit};
use super::model::{Model, NodeStep, SnapshotImage, Transition};
use super::tree::EntryId;
use crate::Clue;
use raftbox_event::NodeId;
use raftbox_event::sorted::Map;

pub(super) const NAME: &str = "snapshot-safety";
pub(super) const CLAIM: &str = "Snapshots of the same log have the same state";

/// Compares snapshots with logs, and with each other.
#[derive(Clone, Debug, Default)]
pub(super) struct SnapshotSafety {
    pub(super) finding: Finding,
    /// The hash of the state for each log that has a snapshot, and the first node that noted it.
    states: Map<EntryId, (u64, NodeId)>,
}

impl SnapshotSafety {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            Transition::Snapshot { .. } => self.check_saved_snapshot(step, model),
            Transition::Installed { image: Some(image), .. } => self.check_state(step, model, image),
            _ => {}
        }
    }

    /// Checks that a node's durable snapshot covers only applied entries of its own log.
    fn check_saved_snapshot(&mut self, step: &NodeStep, model: &Model) {
        let Transition::Snapshot { index, term, image, entry_in_log, applied } = step.transition else { return };
        let id = step.node;
        if index > applied {
            return self.finding.record_violation(|| {
                let sentence =
                    format!("S{id} has a snapshot up to {index}@{term}, but has applied only up to {applied}");
                step.breach(NAME, sentence).entry(index).clues(&[Clue::Applied(id, applied)]).section("thesis, 5.1")
            });
        }

        // The rule `notes` reports a snapshot beyond the end of the log.
        let Some(entry_in_log) = entry_in_log else { return };

        // The ID of an entry stands for the whole log up to it.
        match image {
            Some(image) if image.log == entry_in_log => self.check_state(step, model, image),
            _ => self.finding.record_violation(|| {
                let log = model.tree.log_name(entry_in_log);
                let sentence = format!("S{id} has a snapshot up to {index}@{term} that is not of its own log, {log}");
                step.breach(NAME, sentence).entry(index).clues(&[Clue::Entry(id, index)]).section("thesis, 5.1")
            }),
        }
    }

    /// Checks that a snapshot has the same state as the first snapshot of its log.
    fn check_state(&mut self, step: &NodeStep, model: &Model, SnapshotImage { log, state }: SnapshotImage) {
        self.finding.examined += 1;
        let id = step.node;
        let Some(&(first_state, other)) = self.states.get(&log) else {
            self.states.insert(log, (state, id));
            return;
        };
        if first_state == state {
            return;
        }

        self.finding.record_violation(|| {
            let name = model.tree.entry_name(log);
            let index = model.tree.index(log);
            step.breach(NAME, format!("S{id} has a snapshot up to {name} with a different state than that of S{other}"))
                .involving([other])
                .entry(index)
                .clues(&[Clue::Applied(other, index), Clue::State(other, index), Clue::State(id, index)])
                .section("thesis, 5.1")
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status_needing_logs(model, missing_commit(model))
    }
}
