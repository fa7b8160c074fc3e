//! Durable state stays: the term never falls, the vote of a term does not change, and a restart finds every entry that
//! was noted as durable (paper, figure 2: term, vote and log are persistent state).
//!
//! Some nodes store the leader of a term in place of their vote. That is no second vote, because the leader is elected already.

use super::model::{HardState, Model, Seen, Transition};
use super::verdict::{Finding, Verdict};

/// Compares durable terms, votes and logs with earlier ones.
#[derive(Clone, Debug, Default)]
pub(super) struct DurableStateMonotonic {
    pub(super) finding: Finding,
    told: bool,
}

impl DurableStateMonotonic {
    pub(super) fn observe(&mut self, seen: &Seen, model: &Model) {
        let (verb, change, lost) = match seen.transition {
            Transition::HardState { change } => ("stored", change, None),
            Transition::Recovered { change, lost, .. } => ("recovered", change, lost),
            _ => return,
        };
        self.told = true;
        let (node, before, now) = (seen.node, change.before, change.now);
        let changed = now.term == before.term && before.vote != 0 && now.vote != before.vote && !change.follows;
        if now.term < before.term || changed {
            self.finding.violated(seen, || {
                let (now, before) = (describe(now), describe(before));
                format!("S{node} {verb} {now}, but {before} was durable (figure 2)")
            });
        }
        if let Some(lost) = lost {
            self.finding.violated(seen, || {
                let log = model.tree.log_name(model.node(node).end());
                let lost = model.tree.name(lost);
                format!("S{node} recovered {log}, without {lost}, which was durable (figure 2)")
            });
        }
    }

    pub(super) fn verdict(&self, model: &Model) -> Verdict {
        let missing = (!self.told).then_some("a durable term");
        self.finding.verdict(missing.or(model.gap.as_deref()))
    }
}

fn describe(HardState { term, vote }: HardState) -> String {
    if vote == 0 { format!("term {term} without a vote") } else { format!("term {term} with a vote for S{vote}") }
}
