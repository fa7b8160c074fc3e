//! The released functions that take [stored](raftbox_scenario::stored) scenarios and plans.

use super::failures::Outcome;
use crate::hunt::ledger::{self, Before};
use crate::hunt::tally::Tally;
use crate::hunt::{self, Difference, settings};
use crate::shrink::{self, Failure};
use raftbox_observe::Observed;
use raftbox_scenario::Mistake;
use raftbox_scenario::stored::{Header, Plan, Scenario};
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

/// Does the same as [`judge`], but ends the run without a result as soon as `ends` is true.
///
/// # Errors
/// If the engine failed.
pub fn judge_until<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    ends: &AtomicBool,
) -> Result<Option<Outcome>, Abort> {
    Ok(hunt::judge_until(engine, &header.load(), ends)?.map(hunt::Outcome::store))
}

/// Does the same as [`judge_until`], and passes each event to `observe`.
///
/// # Errors
/// If the engine failed.
pub fn judge_and_observe<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    ends: &AtomicBool,
    observe: impl FnMut(&Observed<'_>),
) -> Result<Option<Outcome>, Abort> {
    Ok(hunt::judge_and_observe(engine, &header.load(), ends, observe)?.map(hunt::Outcome::store))
}

/// Runs the plan of a header twice in parallel, and compares every event. It also compares the memory of the guests at
/// intervals and at the end. The runs differ if a guest reads its environment, or keeps state over a restart.
///
/// # Errors
/// If an engine failed.
pub fn twice<E: Engine<Turn>>(engines: [Rc<E>; 2], header: &Header) -> Result<Option<Difference>, Abort> {
    hunt::twice(engines, &header.load())
}

/// Does the same as [`judge`], and also runs the plan [`twice`].
///
/// # Errors
/// If an engine failed.
pub fn judge_twice<E: Engine<Turn>>(engines: &[Rc<E>; 2], header: &Header) -> Result<Outcome, Abort> {
    hunt::judge_twice(engines, &header.load()).map(hunt::Outcome::store)
}

/// Does the same as [`judge_twice`], but ends the runs without a result as soon as `ends` is true.
///
/// # Errors
/// If an engine failed.
pub fn judge_twice_until<E: Engine<Turn>>(
    engines: &[Rc<E>; 2],
    header: &Header,
    ends: &AtomicBool,
) -> Result<Option<Outcome>, Abort> {
    Ok(hunt::judge_twice_until(engines, &header.load(), ends)?.map(hunt::Outcome::store))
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
pub fn scenario(whole: &str, profile: Option<&str>) -> Result<Scenario, Mistake> {
    Ok(crate::conformance::scenario(whole, profile)?.store())
}

impl Before {
    /// Reads the earlier results for the run of a header from a ledger of any format. If the scenario has changed since
    /// an earlier release, the seeds that passed there run again, and the seeds that failed there are known.
    ///
    /// # Errors
    /// The number, from 1, of the first line that is not an entry.
    pub fn read(text: &str, header: &Header) -> Result<Self, usize> {
        Self::of_run(text, &header.load())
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

/// The result of [`shrink()`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shrunk {
    /// The reduced plan.
    pub plan: Plan,
    /// The property that it violates.
    pub property: String,
    /// A description of the violation.
    pub what: String,
    /// The original number of steps, including random faults and random requests.
    pub before: usize,
    /// The number of runs that the search needed.
    pub runs: u64,
}

impl Shrunk {
    fn load(&self) -> shrink::Shrunk {
        let Self { plan, property, what, before, runs } = self.clone();
        shrink::Shrunk { plan: plan.load(), property, what, before, runs }
    }

    /// Returns the number of steps in the result.
    #[must_use]
    pub fn len(&self) -> usize {
        self.plan.scenario.step.len()
    }

    /// Whether clients still send random requests, because the violation disappears without them.
    #[must_use]
    pub fn makes_up(&self) -> bool {
        self.load().makes_up()
    }

    /// Whether the result has no steps. Then the clients and the network are enough to violate the property.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// Shrinks the plan of a header, and keeps the violation of `property`. Without a property, it keeps the first
/// violation. It calls `told` after each run, with the number of runs and the number of steps in the plan.
///
/// # Errors
/// If the plan violates no property, or an engine failed.
pub fn shrink<E: Engine<Turn>>(
    engine: Rc<E>,
    reference: Option<Rc<E>>,
    header: &Header,
    property: Option<&str>,
    told: &mut dyn FnMut(u64, usize),
) -> Result<Shrunk, Failure> {
    Ok(shrink_until(engine, reference, header, property, told, &AtomicBool::new(false))?.expect("nobody ends it"))
}

/// Does the same as [`shrink()`], but returns the best result so far as soon as `ends` is true. Returns `None` if there is
/// none yet.
///
/// # Errors
/// If the plan violates no property, or an engine failed.
pub fn shrink_until<E: Engine<Turn>>(
    engine: Rc<E>,
    reference: Option<Rc<E>>,
    header: &Header,
    property: Option<&str>,
    told: &mut dyn FnMut(u64, usize),
    ends: &AtomicBool,
) -> Result<Option<Shrunk>, Failure> {
    let found = shrink::shrink_until(engine, reference, &header.load(), property, told, ends)?;
    Ok(found.map(|shrink::Shrunk { plan, property, what, before, runs }| Shrunk {
        plan: plan.store(),
        property,
        what,
        before,
        runs,
    }))
}

/// Returns the header of a smaller plan, whose nodes run the same guests or the first ones of them.
#[must_use]
pub fn shrunk_header(header: &Header, plan: Plan) -> Header {
    let guests = shrink::shrunk_header(&header.load(), plan.load()).guests;
    Header { abi: header.abi, guests, plan }
}

/// Returns the plan with all random faults and interventions as steps of its scenario. The run stays the same, unless
/// two of these steps have the same time. The initial clocks stay as they are. The expectations are removed, because a
/// smaller run need not meet them.
#[must_use]
pub fn materialized(plan: &Plan) -> Plan {
    shrink::materialized(&plan.load()).store()
}

/// Returns a scenario file that reproduces the violation. It has the seed, all differences from a calm scenario, and
/// the steps. A comment at the top describes the violation.
///
/// # Panics
/// Never: every field has a TOML form.
#[must_use]
pub fn told(shrunk: &Shrunk, title: &str) -> String {
    shrink::told(&shrunk.load(), title)
}
