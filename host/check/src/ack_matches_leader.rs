//! A follower acknowledges an index only if its log equals the leader's up to there (paper, 5.3). The leader counts
//! that copy for its commits.
//!
//! ```text
//! leader S1     1@1 2@1 3@3      (3@3 means index 3 and term 3)
//! follower S2   1@1 2@1 3@2      answers a heartbeat for index 2 with its last index, 3      <- violation
//! ```
//!
//! The rule gets each change of a node as a *step*, together with the *model*: the state of all nodes, as their reports
//! show it. The model keeps all logs in one tree.

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::{Clue, Status};

pub(super) const NAME: &str = "ack-matches-leader";
pub(super) const CLAIM: &str = "A follower acknowledges only entries of its leader";

/// Compares each acknowledgement with both logs.
#[derive(Clone, Debug, Default)]
pub(super) struct AckMatchesLeader {
    pub(super) finding: Finding,
}

impl AckMatchesLeader {
    #[inline]
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let (Transition::Acknowledges { term, index } | Transition::DecidesToAcknowledge { term, index }) =
            step.transition
        else {
            return;
        };
        let Some(leadership) = model.leadership(term) else { return };
        let follower = model.node(step.node);
        let leader = model.node(leadership.node);

        // In a later term, either log can have changed since the follower decided on its reply.
        let are_in_term = follower.term == term && leader.leader_term() == Some(term);
        // No rule judges the entries from before the run. `base` is the last index of those.
        let are_entries_known = follower.is_log_known && leader.is_log_known && index > model.tree.base();
        if !are_in_term || !are_entries_known {
            return;
        }
        self.finding.examined += 1;

        // The ID of an entry stands for the whole log up to it.
        let follower_entry = follower.entry_at(index);
        let leader_entry = leader.entry_at(index);
        if follower_entry.is_some() && follower_entry == leader_entry {
            return;
        }

        self.finding.record_violation(|| {
            let describe = |entry| match entry {
                Some(entry) => model.tree.entry_name(entry),
                None => "no entry".to_owned(),
            };
            let sentence = format!(
                "S{} acknowledged index {index}, where it has {}, and its leader S{} has {}",
                step.node,
                describe(follower_entry),
                leadership.node,
                describe(leader_entry)
            );
            let clues = [Clue::Entry(step.node, index), Clue::Entry(leadership.node, index)];
            step.breach(NAME, sentence).involving([leadership.node]).entry(index).clues(&clues).section("5.3")
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(model.unknown_log.clone())
    }
}
