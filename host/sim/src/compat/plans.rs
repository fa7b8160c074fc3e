//! The functions of earlier releases that take scenarios and plans in their
//! [stored](raftbox_scenario::compat::stored) form, which users' code builds and run files keep.
//!
//! raftbox itself works with newer types. Each function here converts its arguments with `load`, and calls the current
//! function. A *plan* is a scenario with a seed and a person's interventions. A *header* is a plan with the hashes of
//! the nodes' modules. The *identity* of a run is its header as bytes, and is the first input of the run's digest.

use super::quirks::Quirks;
use crate::engine::{Abort, Engine};
use crate::scheduler::{Scheduler, fault_schedule, healed_majority};
use crate::simulation::{self, Record, Simulation};
use crate::world::World;
use crate::world::turn::{LogLine, Turn};
use raftbox_event::trace::Keep;
use raftbox_event::{Cause, Micros, NodeId};
use raftbox_observe::Observed;
use raftbox_scenario::compat::stored::{Header, Plan, Scenario, Step, store_steps};
use std::collections::BTreeMap;
use std::rc::Rc;

impl Scheduler {
    /// Creates the scheduler of a plan, and schedules the boots of all nodes, the first client requests and the steps.
    ///
    /// # Panics
    /// If there are 2³² steps or more.
    #[must_use]
    pub fn new(plan: &Plan) -> Self {
        Self::for_plan(&plan.load(), Quirks::NONE)
    }

    /// The scheduler of release 0.1.0, for its links.
    #[must_use]
    pub fn of_0_1_0(plan: &Plan) -> Self {
        Self::for_plan(&plan.load(), Quirks::V0_1_0)
    }

    /// The scheduler of release 0.1.1, for its links.
    #[must_use]
    pub fn of_0_1_1(plan: &Plan) -> Self {
        Self::for_plan(&plan.load(), Quirks::V0_1_1)
    }

    /// The scheduler of release 0.1.2, for its links.
    #[must_use]
    pub fn of_0_1_2(plan: &Plan) -> Self {
        Self::for_plan(&plan.load(), Quirks::V0_1_2)
    }
}

impl Record {
    /// Creates an empty record.
    #[must_use]
    pub fn new(header: &Header, keep: Keep) -> Self {
        Self::with_identity(&header.load(), &header.bytes(), keep)
    }
}

impl<E: Engine<Turn>> Simulation<E> {
    /// A run of a header's plan, before its first event.
    ///
    /// # Errors
    /// If the engine has no room for its nodes.
    pub fn new(engine: Rc<E>, header: &Header, keep: Keep) -> Result<Self, Abort> {
        Self::start(engine, &header.load(), keep)
    }

    /// Like [`new`](Self::new), but with the run's recorded identity, so that the digest matches the recorded one.
    ///
    /// # Errors
    /// If the engine has no room for its nodes.
    pub fn with_identity(engine: Rc<E>, header: &Header, identity: &[u8], keep: Keep) -> Result<Self, Abort> {
        Self::start_as(engine, &header.load(), identity, keep)
    }
}

/// Runs the recorded inputs (*causes*) of a run again, in a fresh world, with no scheduler. Returns the record and the
/// number of calls into nodes.
///
/// # Errors
/// If the engine failed.
pub fn replay<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    causes: &[(Micros, Cause)],
    keep: Keep,
    see: impl FnMut(&Observed<'_>),
) -> Result<(Record, u64), Abort> {
    replay_with_identity(engine, (header, &header.bytes()), causes, keep, see)
}

/// Like [`replay`], but with the run's recorded identity, so that the digest matches the recorded one.
///
/// # Errors
/// If the engine failed.
pub fn replay_with_identity<E: Engine<Turn>>(
    engine: Rc<E>,
    run: (&Header, &[u8]),
    causes: &[(Micros, Cause)],
    keep: Keep,
    mut see: impl FnMut(&Observed<'_>),
) -> Result<(Record, u64), Abort> {
    replay_with_log(engine, run, causes, keep, |observed, _| see(observed))
}

/// Like [`replay_with_identity`], but also passes the lines that guests logged right after each event.
///
/// # Errors
/// If the engine failed.
pub fn replay_with_log<E: Engine<Turn>>(
    engine: Rc<E>,
    (header, identity): (&Header, &[u8]),
    causes: &[(Micros, Cause)],
    keep: Keep,
    see: impl FnMut(&Observed<'_>, &[LogLine]),
) -> Result<(Record, u64), Abort> {
    simulation::replay(engine, &header.load(), identity, causes, keep, see)
}

/// Returns the world after the first `steps` steps of recorded causes.
///
/// # Errors
/// If the engine failed.
pub fn world_after<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    causes: &[(Micros, Cause)],
    steps: usize,
) -> Result<World<E>, Abort> {
    simulation::world_after(engine, &header.load(), causes, steps)
}

/// All faults of a scenario for a seed, and the state in which its clocks start.
#[must_use]
pub fn draw(scenario: &Scenario, seed: u64) -> Vec<Step> {
    store_steps(&fault_schedule::draw(&scenario.load(), seed))
}

/// How often each kind of fault is drawn in a plan, by the key that it has in a scenario.
#[must_use]
pub fn count(plan: &Plan) -> BTreeMap<&'static str, u64> {
    fault_schedule::count(&plan.load())
}

/// The nodes that may be damaged permanently. There are none if random faults change the members, because the majority
/// is then unknown in advance.
#[must_use]
pub fn damaged(scenario: &Scenario, seed: u64) -> Vec<NodeId> {
    healed_majority::damaged(&scenario.load(), seed)
}

/// Whether a random fault, a step or an intervention requests a membership change.
#[must_use]
pub fn members_change(plan: &Plan) -> bool {
    healed_majority::members_change(&plan.load())
}

/// The nodes that are healed when the fault window ends: all, or only a majority if the scenario sets `core`. If the
/// members change, the majority is unknown in advance, so all nodes are healed.
#[must_use]
pub fn core(plan: &Plan) -> Vec<NodeId> {
    healed_majority::core(&plan.load())
}
