//! A node never loses a term, a vote or an entry that was durable, also not in a restart (paper, figure 2).
//!
//! Some nodes store the leader of a term in place of their vote. That is no second vote, because the leader is elected already.
//!
//! - Inconclusive without: a durable term

use super::finding::Finding;
use super::model::{HardState, Model, NodeStep, Transition};
use super::tree::Id;
use super::{Missing, Status};
use crate::Clue;

pub(super) const NAME: &str = "durable-state-monotonic";
pub(super) const CLAIM: &str = "Saved terms, votes and entries survive a restart";

/// Compares durable terms, votes and logs with earlier ones.
#[derive(Clone, Debug, Default)]
pub(super) struct DurableStateMonotonic {
    pub(super) finding: Finding,
    has_durable_terms: bool,
}

impl DurableStateMonotonic {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let (verb, change, lost) = match step.transition {
            Transition::HardState { change } => ("stored", change, None),
            Transition::Recovered { change, lost, .. } => ("recovered", change, lost),
            _ => return,
        };
        self.has_durable_terms = true;
        let (node, before, now) = (step.node, change.before, change.now);
        self.finding.examined += usize::from(before.term > 0);
        let changed = now.term == before.term && before.vote != 0 && now.vote != before.vote && !change.follows;
        if now.term < before.term || changed {
            self.finding.violated(|| {
                let candidates = [now.vote, before.vote].into_iter().filter(|vote| *vote != 0);
                let (now, before) = (describe(now), describe(before));
                let what = format!("S{node} {verb} {now}, but {before} was durable");
                step.breach(NAME, what)
                    .wrong_step(changed && matches!(step.transition, Transition::HardState { .. }))
                    .with(candidates)
                    .term(change.now.term)
                    .clues(&[Clue::Vote(node)])
                    .section("figure 2")
            });
        }
        if let Some(lost) = lost {
            self.finding.violated(|| {
                let log = model.tree.log_name(model.node(node).end());
                let name = model.tree.name(lost);
                let what = format!("S{node} recovered {log}, without {name}, which was durable");
                step.breach(NAME, what)
                    .entry(model.tree.index(lost))
                    .clues(&[Clue::Entry(node, model.tree.index(lost))])
                    .section("figure 2")
            });
        }
    }

    /// Reports a node that starts with a `log` which does not continue its `snapshot`.
    pub(super) fn report_returned(&mut self, step: &NodeStep, model: &Model, log: Id, snapshot: Id) {
        self.finding.violated(|| {
            let what = format!(
                "S{} recovered {}, but it had removed those entries: they conflict with its snapshot up to {}",
                step.node,
                model.tree.log_name(log),
                model.tree.name(snapshot)
            );
            step.breach(NAME, what)
                .wrong_step(true)
                .entry(model.tree.index(log))
                .clues(&[Clue::ReturnedEntries])
                .section("figure 13, step 7")
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing = (!self.has_durable_terms).then(|| Missing::any("durable term"));
        self.finding.status(missing.or(model.gap.clone()))
    }
}

fn describe(HardState { term, vote }: HardState) -> String {
    if vote == 0 { format!("term {term} without a vote") } else { format!("term {term} with a vote for S{vote}") }
}
