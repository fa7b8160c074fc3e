//! The results of a run in the form of earlier releases, so that their users' code still compiles.
//!
//! A [`Verdict`] is the released result of one checked property. raftbox itself uses a [`Ruling`], and converts it
//! here. *Guests* are the Raft nodes that are written for raftbox, and *programs* are ordinary servers.

use crate::engine::Engine;
use crate::simulation::{Record, Simulation};
use crate::world::turn::Turn;
use raftbox_check::{Ruling, Verdict};
use raftbox_scenario::expectation::Expectation;

impl Record {
    /// Returns the verdict on each property. The verdict on a trap includes its reason, which the checkers do not see.
    #[must_use]
    pub fn verdicts(&self) -> Vec<(&'static str, Verdict)> {
        // Earlier releases added the reason of a trap only for guests.
        if self.checkers.programs().is_some() { self.checkers.verdicts() } else { Ruling::verdicts(&self.rulings()) }
    }
}

impl<E: Engine<Turn>> Simulation<E> {
    /// The expectations of the scenario and its steps, each with its result. They are complete when the run is over.
    #[must_use]
    pub fn expectations(&self) -> Vec<Expectation> {
        self.judge_expectations().store()
    }
}
