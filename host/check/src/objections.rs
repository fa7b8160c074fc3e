//! All steps of a recorded run of guests that break a rule of Raft. The result of a run has only the first violation of each rule.

use crate::{Breach, Checkers};
use raftbox_observe::Observed;

/// Collects each violation of a step rule, and the first one of each other rule of Raft.
pub struct Objections {
    checkers: Checkers,
    all: Vec<Breach>,
}

impl Objections {
    /// Creates the list for a run with these numbers of nodes and clients.
    #[must_use]
    pub fn new(nodes: u32, clients: u32) -> Self {
        Self { checkers: Checkers::new(nodes, clients), all: Vec::new() }
    }

    /// Judges the next event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        self.checkers.observe(observed);
        self.checkers.judge.take_wrong_steps(&mut self.all);
    }

    /// Returns the violations, those of the step rules first.
    #[must_use]
    pub fn finish(mut self) -> Vec<Breach> {
        self.checkers.end_turn();
        let others = self.checkers.judge.findings().filter_map(|(_, finding)| finding.violation());
        self.all.extend(others.map(|kept| kept.breach.clone()));
        self.all
    }
}
