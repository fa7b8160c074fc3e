//! A snapshot equals the log that it replaces (thesis, 5.1). It covers only entries that the node has applied, and equal logs give
//! equal snapshots.
//!
//! A note about a snapshot has a hash of the log up to its end, and a hash of its state. So a wrong or incomplete state
//! is found as soon as there are two snapshots of the same log. Snapshots that a leader sent count as well.
//!
//! - Inconclusive without: a commit

use super::Status;
use super::finding::{Finding, missing_commit};
use super::model::{Image, Model, NodeStep, Transition};
use super::tree::Id;
use crate::Clue;
use raftbox_event::NodeId;
use raftbox_event::sorted::Map;

pub(super) const NAME: &str = "snapshot-safety";
pub(super) const CLAIM: &str = "Snapshots of the same log have the same state";

/// Compares snapshots with logs, and with each other.
#[derive(Clone, Debug, Default)]
pub(super) struct SnapshotSafety {
    pub(super) finding: Finding,
    /// The state of each log that has a snapshot, and the first node that noted it.
    states: Map<Id, (u64, NodeId)>,
}

impl SnapshotSafety {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            Transition::Snapshot { .. } => self.taken(step, model),
            Transition::Installed { image: Some(image), .. } => self.compare(step, model, image),
            _ => {}
        }
    }

    fn taken(&mut self, step: &NodeStep, model: &Model) {
        let Transition::Snapshot { index, term, image, own, applied } = step.transition else { return };
        let node = step.node;
        if index > applied {
            return self.finding.violated(|| {
                let what = format!("S{node} has a snapshot up to {index}@{term}, but has applied only up to {applied}");
                step.breach(NAME, what).entry(index).clues(&[Clue::Applied(node, applied)]).section("thesis, 5.1")
            });
        }
        match (image, own) {
            (Some(image), Some(own)) if image.log == own => self.compare(step, model, image),
            (_, Some(own)) => self.finding.violated(|| {
                let own = model.tree.log_name(own);
                let what = format!("S{node} has a snapshot up to {index}@{term} that is not of its own log, {own}");
                step.breach(NAME, what).entry(index).clues(&[Clue::Entry(node, index)]).section("thesis, 5.1")
            }),
            // The checker `notes` reports unknown logs.
            (_, None) => {}
        }
    }

    fn compare(&mut self, step: &NodeStep, model: &Model, Image { log, state }: Image) {
        self.finding.examined += 1;
        let known = self.states.get(&log).copied();
        let (first, by) = known.unwrap_or((state, step.node));
        if known.is_none() {
            self.states.insert(log, (first, by));
        }
        if first != state {
            self.finding.violated(|| {
                let (node, name, index) = (step.node, model.tree.name(log), model.tree.index(log));
                let what = format!("S{node} has a snapshot up to {name} with a different state than that of S{by}");
                step.breach(NAME, what)
                    .with([by])
                    .entry(index)
                    .clues(&[Clue::Applied(by, index), Clue::State(by, index), Clue::State(node, index)])
                    .section("thesis, 5.1")
            });
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(missing_commit(model).or(model.gap.clone()))
    }
}
