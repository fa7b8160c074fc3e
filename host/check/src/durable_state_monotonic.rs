//! A node never loses a term, a vote or an entry that was durable, also not in a restart (paper, figure 2).
//!
//! The rule compares each state that a node stores or recovers with the last one that it has reported as durable.
//!
//! ```text
//! S2 reports that its log is durable up to entry 7, and crashes.
//! S2 starts, and recovers a log up to entry 6.                        <- violation
//! ```
//!
//! Some nodes store the leader of a term in place of their vote. That is no second vote: the leader is elected already.
//!
//! - Inconclusive without: a durable term

use super::Status;
use super::finding::{Finding, missing_unless};
use super::model::{HardState, HardStateChange, Model, NO_VOTE, NodeStep, Transition};
use super::tree::EntryId;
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
        match step.transition {
            Transition::HardState { change } => self.check_hard_state(step, change),
            Transition::Recovered { change, lost, .. } => {
                self.check_hard_state(step, change);
                if let Some(lost) = lost {
                    self.report_lost_entry(step, model, lost);
                }
            }
            _ => {}
        }
    }

    /// Checks that the term has not fallen, and that a vote has not changed within its term.
    fn check_hard_state(&mut self, step: &NodeStep, change: HardStateChange) {
        let before = change.before;
        let after = change.after;
        self.has_durable_terms = true;
        if before.term > 0 {
            self.finding.examined += 1;
        }

        let had_voted_in_term = after.term == before.term && before.vote != NO_VOTE;
        let has_changed_vote = had_voted_in_term && after.vote != before.vote && !change.names_leader;
        if after.term >= before.term && !has_changed_vote {
            return;
        }

        self.finding.record_violation(|| {
            let is_recovery = matches!(step.transition, Transition::Recovered { .. });
            let verb = if is_recovery { "recovered" } else { "stored" };
            let sentence = format!("S{} {verb} {}, but {} was durable", step.node, describe(after), describe(before));
            let candidates = [after.vote, before.vote].into_iter().filter(|vote| *vote != NO_VOTE);
            step.breach(NAME, sentence)
                .wrong_step(has_changed_vote && !is_recovery)
                .involving(candidates)
                .term(after.term)
                .term_change(before.term, after.term)
                .clues(&[Clue::Vote(step.node)])
                .section("figure 2")
        });
    }

    fn report_lost_entry(&mut self, step: &NodeStep, model: &Model, lost: EntryId) {
        self.finding.record_violation(|| {
            let log = model.tree.log_name(model.node(step.node).last_entry());
            let name = model.tree.entry_name(lost);
            let index = model.tree.index(lost);
            step.breach(NAME, format!("S{} recovered {log}, without {name}, which was durable", step.node))
                .entry(index)
                .clues(&[Clue::Entry(step.node, index)])
                .section("figure 2")
        });
    }

    /// Reports a server that starts with a `log` which does not continue its `snapshot`. `facts` detects this.
    pub(super) fn report_returned_entries(&mut self, step: &NodeStep, model: &Model, log: EntryId, snapshot: EntryId) {
        self.finding.record_violation(|| {
            let sentence = format!(
                "S{} recovered {}, but it had removed those entries: they conflict with its snapshot up to {}",
                step.node,
                model.tree.log_name(log),
                model.tree.entry_name(snapshot)
            );
            step.breach(NAME, sentence)
                .wrong_step(true)
                .entry(model.tree.index(log))
                .clues(&[Clue::ReturnedEntries])
                .section("figure 13, step 7")
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status_needing_logs(model, missing_unless(self.has_durable_terms, "durable term"))
    }
}

fn describe(HardState { term, vote }: HardState) -> String {
    if vote == NO_VOTE { format!("term {term} without a vote") } else { format!("term {term} with a vote for S{vote}") }
}
