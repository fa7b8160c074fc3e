//! When members change, each quorum of the new configuration shares a node with each quorum of the previous one (thesis, 4.1 and
//! 4.3). This is not checked if both together have more than 16 voters.
//!
//! A commit belongs to the configuration of the node that notes it first. Commits are compared in the order of the log,
//! since an old leader may note a commit late. A commit that contradicts an earlier one is not compared here:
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
    decided: Vec<(u64, Configuration)>,
    /// The first commit whose voters are unknown.
    without_configuration: Option<Missing>,
}

impl ConfigurationSafety {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let Transition::Committed { index, new: true, .. } = step.transition else { return };
        self.finding.examined += 1;
        let configuration = &model.node(step.node).configuration;
        if !configuration.is_known() {
            let missing = || Missing::The(format!("configuration in which S{} committed index {index}", step.node));
            self.without_configuration.get_or_insert_with(missing);
            return;
        }
        self.decide(step, index, configuration);
    }

    /// Records that a configuration decides from an index on, and compares it with its neighbours.
    pub(super) fn decide(&mut self, step: &NodeStep, index: u64, configuration: &Configuration) {
        let place = self.decided.partition_point(|(from, _)| *from <= index);
        let (before, after) = self.decided.split_at(place);
        if before.last().is_some_and(|(_, other)| other == configuration) {
            return;
        }
        for (from, other) in before.last().into_iter().chain(after.first()) {
            if let Some((some, others)) = other.apart_from(configuration) {
                self.finding.violated(|| {
                    let what = format!(
                        "S{} committed index {index} in the configuration {configuration}, and index {from} was \
                         committed in {other}: their quorums {others}, and {some}, share no node",
                        step.node
                    );
                    step.breach(NAME, what)
                        .with(configuration.voters())
                        .with(other.voters())
                        .entry(index)
                        .clues(&[Clue::Members(step.node)])
                        .section("thesis, 4.1")
                });
            }
        }
        self.decided.insert(place, (index, configuration.clone()));
    }

    pub(super) fn status(&self, _: &Model) -> Status {
        let missing =
            if self.finding.examined > 0 { self.without_configuration.clone() } else { Some(Missing::any("commit")) };
        self.finding.status(missing)
    }
}
