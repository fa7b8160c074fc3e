//! Functions on scenarios and plans as earlier releases exported them, so that users' code keeps compiling.
//!
//! They take [stored](raftbox_scenario::compat::stored) scenarios and plans, whose types never change. Each one loads
//! its arguments into the current types, and calls the current function.
//!
//! A *plan* is a scenario with a seed. A *header* adds the *guests*, the WebAssembly modules that its nodes run.

use super::failures::Outcome;
use crate::hunt::ledger::{self, Before};
use crate::hunt::tally::Tally;
use crate::hunt::{self, Difference, settings};
use raftbox_observe::Observed;
use raftbox_scenario::Mistake;
use raftbox_scenario::compat::stored::{Header, Plan, Scenario};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::scheduler::script::Remark;
use raftbox_sim::world::turn::Turn;
use std::rc::Rc;
use std::sync::atomic::AtomicBool;

/// Runs the plan of a header to its end, and checks every property.
///
/// # Errors
/// If the engine failed.
pub fn judge<E: Engine<Turn>>(engine: Rc<E>, header: &Header) -> Result<Outcome, Abort> {
    hunt::judge(engine, &header.load()).map(hunt::Outcome::store)
}

/// Does the same as [`judge`], but ends the run without a result as soon as `interrupted` is true.
///
/// # Errors
/// If the engine failed.
pub fn judge_until<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    interrupted: &AtomicBool,
) -> Result<Option<Outcome>, Abort> {
    Ok(hunt::judge_until(engine, &header.load(), interrupted)?.map(hunt::Outcome::store))
}

/// Does the same as [`judge_until`], and passes each event to `observe`.
///
/// # Errors
/// If the engine failed.
pub fn judge_and_observe<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    interrupted: &AtomicBool,
    observe: impl FnMut(&Observed<'_>),
) -> Result<Option<Outcome>, Abort> {
    Ok(hunt::judge_and_observe(engine, &header.load(), interrupted, observe)?.map(hunt::Outcome::store))
}

/// Runs the plan of a header twice in parallel, and compares every event. It also compares the memory of the guests at
/// intervals and at the end. The runs differ if a guest reads its environment, or keeps state over a restart.
///
/// # Errors
/// If an engine failed.
pub fn twice<E: Engine<Turn>>(engines: [Rc<E>; 2], header: &Header) -> Result<Option<Difference>, Abort> {
    Ok(hunt::twice_until(engines, &header.load(), &AtomicBool::new(false))?.err())
}

/// Does the same as [`judge`], and also runs the plan [`twice`].
///
/// # Errors
/// If an engine failed.
pub fn judge_twice<E: Engine<Turn>>(engines: &[Rc<E>; 2], header: &Header) -> Result<Outcome, Abort> {
    Ok(judge_twice_until(engines, header, &AtomicBool::new(false))?.expect("nobody interrupts it"))
}

/// Does the same as [`judge_twice`], but ends the runs without a result as soon as `interrupted` is true.
///
/// # Errors
/// If an engine failed.
pub fn judge_twice_until<E: Engine<Turn>>(
    engines: &[Rc<E>; 2],
    header: &Header,
    interrupted: &AtomicBool,
) -> Result<Option<Outcome>, Abort> {
    Ok(hunt::judge_twice_until(engines, &header.load(), interrupted)?.map(hunt::Outcome::store))
}

/// Returns the name of the run of a header. It does not depend on the seed.
#[must_use]
pub fn name(header: &Header) -> String {
    ledger::name(&header.load())
}

/// Boots the nodes of a plan. If every node halts at once, it returns the reason of the first one.
///
/// # Errors
/// If the engine failed.
pub fn refused<E: Engine<Turn>>(engine: Rc<E>, header: &Header) -> Result<Option<String>, Abort> {
    settings::refused(engine, &header.load())
}

/// Returns a scenario of this module, a built-in one, or a variant of either.
///
/// # Errors
/// If the scenario, variant or profile does not exist.
pub fn scenario(full_name: &str, profile: Option<&str>) -> Result<Scenario, Mistake> {
    Ok(crate::conformance::scenario(full_name, profile)?.store())
}

impl Before {
    /// Reads the earlier results for the run of a header from a ledger of any format. If the scenario has changed since
    /// an earlier release, the seeds that passed there run again, and the seeds that failed there are known.
    ///
    /// # Errors
    /// The number, from 1, of the first line that is not an entry.
    pub fn read(text: &str, header: &Header) -> Result<Self, usize> {
        Self::read_for_header(text, &header.load())
    }
}

impl Tally {
    /// Creates the counts of a plan before its first event.
    #[must_use]
    pub fn of(plan: &Plan) -> Self {
        Self::for_plan(&plan.load())
    }

    /// Counts a completed run with the remarks about its steps.
    pub fn finish(&mut self, remarks: &[Remark]) {
        self.count_run(&Vec::from_iter(remarks.iter().filter(|remark| remark.is_ignored()).cloned()));
    }
}
