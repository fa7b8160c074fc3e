//! The term of a running node never falls (paper, figure 2). `durable-state-monotonic` compares terms across a restart.
//!
//! The model compares the terms, because a rule sees only the state after a step. This rule reports the model's result.
//!
//! ```text
//! S2 is a follower in term 5.
//! A delayed message of term 4 arrives, and S2 adopts that term.      <- violation
//! ```
//!
//! - For servers: The term of a running server never falls. raftbox does not compare terms across a restart.
//! - Servers need: `log.term`

use super::finding::Finding;
use super::model::{Model, NodeStep, NoteError};
use super::{Clue, Status, Wording};

pub(super) const NAME: &str = "term-monotonic";
pub(super) const CLAIM: &str = "The term of a running server never falls";

/// Reports a node that goes back to an earlier term.
#[derive(Clone, Debug, Default)]
pub(super) struct TermMonotonic {
    pub(super) finding: Finding,
}

impl TermMonotonic {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        self.finding.examined = model.compared_terms;
        let Some(NoteError::TermFell { from, to, since }) = step.error else { return };
        self.finding.record_violation(|| {
            let node = step.node;
            let sentence = format!("S{node} went back from term {from} to term {to}");
            let breach = step.breach(NAME, sentence).term(from).term_change(from, to).section("figure 2");

            // If the terms come from a server's output, the evidence is the two printed lines.
            match model.tree.wording {
                Wording::Logs => breach.clues(&[Clue::Printed(node, since), Clue::Printed(node, step.event)]),
                Wording::Guest | Wording::Lab | Wording::Facts => breach.clues(&[Clue::Vote(node)]),
            }
        });
    }

    pub(super) fn status(&self, _: &Model) -> Status {
        self.finding.status(None)
    }
}
