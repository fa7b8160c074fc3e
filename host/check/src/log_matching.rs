//! Logs that have an entry with the same index and term are identical up to that entry (Log Matching; paper, 5.3).
//!
//! The model keeps all logs in one tree. A log breaks the rule when it adds a tree node whose index and term another
//! tree node has already.
//!
//! - Inconclusive without: an appended entry

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::tree::Id;
use super::{Missing, Status};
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
        let (how, clash) = match step.transition {
            Transition::Appended { clash, .. } => {
                self.finding.examined += 1;
                ("appended", clash)
            }
            Transition::Recovered { clash, .. } => ("recovered a log up to", clash),
            Transition::Installed { clash, .. } => ("installed a snapshot up to", clash),
            _ => return,
        };
        if let Some(clash) = clash {
            let mine = match step.transition {
                Transition::Appended { id, .. } => Some(id),
                _ => None,
            };
            self.finding.violated(|| {
                let (name, (index, term)) = (model.tree.name(clash), model.tree.end(clash));
                let why = describe(model, mine, clash);
                let what = format!("S{} {how} {name} with {why}", step.node);
                step.breach(NAME, what)
                    .entry(index)
                    .clues(&[Clue::Origin(index, term), Clue::Entry(step.node, index.saturating_sub(1))])
                    .section("Log Matching, 5.3")
            });
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing = (self.finding.examined == 0).then(|| Missing::any("appended entry"));
        self.finding.status(missing.or(model.gap.clone()))
    }
}

/// The difference. Of some logs only a hash is known.
fn describe(model: &Model, mine: Option<Id>, theirs: Id) -> &'static str {
    match mine.map(|mine| (model.tree.entry(mine), model.tree.entry(theirs))) {
        Some((mine, theirs)) if mine.kind != theirs.kind => "a different kind of content than another log",
        Some((mine, theirs)) if mine.hash != theirs.hash => "a different command than another log",
        Some(_) => "different entries before it than another log",
        None => "a hash that matches no known log",
    }
}
