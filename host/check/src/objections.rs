//! Lists all steps of a recorded run of guests that break a rule of Raft.
//!
//! The result of a run has only the first violation of each rule, but the figures of lessons need all of them. So
//! [`Objections`] runs the checkers again. After each event, it takes the violations out of the [`crate::step_rules`],
//! which are then free to report their next ones. It follows only Raft group 0.

use crate::{Breach, Checkers};
use raftbox_observe::Observed;

/// Collects each violation of a step rule, and the first one of each other rule of Raft.
pub struct Objections {
    checkers: Checkers,
    breaches: Vec<Breach>,
}

impl Objections {
    /// Creates the list for a run with these numbers of nodes and clients.
    #[must_use]
    pub fn new(nodes: u32, clients: u32) -> Self {
        Self { checkers: Checkers::new(nodes, clients), breaches: Vec::new() }
    }

    /// Judges the next event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        self.checkers.observe(observed);
        self.checkers.judge.take_wrong_steps(&mut self.breaches);
    }

    /// Returns the violations, those of the step rules first.
    #[must_use]
    pub fn finish(mut self) -> Vec<Breach> {
        self.checkers.end_turn();
        let remaining = self.checkers.judge.findings().filter_map(|(_, finding)| finding.violation());
        self.breaches.extend(remaining.cloned());
        self.breaches
    }
}
