//! When members change, each quorum of the new configuration shares a node with each quorum of the previous one
//! (thesis, 4.1 and 4.3). This is not checked if both together have more than 16 voters.
//!
//! ```text
//! Index 5 is committed with the voters S1 to S3.      {S1, S2} is a quorum
//! Index 6 is committed with the voters S1 to S5.      {S3, S4, S5} is a quorum      <- violation
//! ```
//!
//! A commit belongs to the configuration of the node that reports it first. Commits are compared in the order of the
//! log, since an old leader may report a commit late. A commit that contradicts an earlier one is not compared here:
//! `commit-is-durable` reports it.
//!
//! - Inconclusive without: a commit

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::quorum::Configuration;
use super::{Missing, Status};
use crate::Clue;

pub(super) const NAME: &str = "configuration-safety";
pub(super) const CLAIM: &str = "Majorities before and after a membership change overlap";

/// Compares each configuration that commits an entry with its neighbours in the log.
#[derive(Clone, Debug, Default)]
pub(super) struct ConfigurationSafety {
    pub(super) finding: Finding,
    /// The configurations that committed entries, each with its first index, in the order of the log. Neighbours
    /// differ.
    configurations: Vec<(u64, Configuration)>,
    /// The first commit whose voters are unknown.
    without_configuration: Option<Missing>,
}

impl ConfigurationSafety {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let Transition::Committed { index, is_first: true, .. } = step.transition else { return };
        self.finding.examined += 1;
        let configuration = &model.node(step.node).configuration;
        if !configuration.is_known() {
            let missing = || Missing::The(format!("configuration in which S{} committed index {index}", step.node));
            self.without_configuration.get_or_insert_with(missing);
            return;
        }
        self.check_configuration(step, index, configuration);
    }

    /// Records that a configuration commits entries from an index on, and compares it with its neighbours.
    pub(super) fn check_configuration(&mut self, step: &NodeStep, index: u64, configuration: &Configuration) {
        let position = self.configurations.partition_point(|(first_index, _)| *first_index <= index);
        let previous = self.configurations[..position].last();
        let next = self.configurations.get(position);
        if previous.is_some_and(|(_, previous)| previous == configuration) {
            return;
        }

        for (neighbour_index, neighbour) in previous.into_iter().chain(next) {
            let Some((neighbour_quorum, quorum)) = neighbour.disjoint_quorums(configuration) else { continue };
            self.finding.record_violation(|| {
                let sentence = format!(
                    "S{} committed index {index} in the configuration {configuration}, and index {neighbour_index} was \
                     committed in {neighbour}: their quorums {quorum}, and {neighbour_quorum}, share no node",
                    step.node
                );
                step.breach(NAME, sentence)
                    .involving(configuration.voters())
                    .involving(neighbour.voters())
                    .entry(index)
                    .clues(&[Clue::Members(step.node)])
                    .section("thesis, 4.1")
            });
        }

        self.configurations.insert(position, (index, configuration.clone()));
    }

    pub(super) fn status(&self, _model: &Model) -> Status {
        self.finding.status(self.finding.missing_evidence("commit").or(self.without_configuration.clone()))
    }
}
