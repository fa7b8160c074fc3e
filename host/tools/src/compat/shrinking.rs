//! The functions of the shrinker as earlier releases exported them. The shrinker reduces a failing plan to few steps.
//!
//! These take and return [stored](raftbox_scenario::compat::stored) plans, whose types never change. Each one loads its
//! arguments, calls the function of the same name in `open`, the current shrinker, and stores the result.
//!
//! A *plan* is a scenario with a seed, and a *header* adds the *guests*, the modules that its nodes run. The optional
//! `reference` runs a correct guest. If that passes the original plan, it must also pass each smaller one.

use crate::shrink::{self as open, ShrinkError};
use raftbox_scenario::compat::stored::{Header, Plan};
use raftbox_sim::engine::Engine;
use raftbox_sim::world::turn::Turn;
use std::rc::Rc;
use std::sync::atomic::AtomicBool;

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
    fn load(&self) -> open::Shrunk {
        let Self { plan, property, what, before, runs } = self.clone();
        open::Shrunk { plan: plan.load(), property, what, before, runs }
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
/// violation. It calls `progress` after each run, with the number of runs and the number of steps in the plan.
///
/// # Errors
/// If the plan violates no property, or an engine failed.
pub fn shrink<E: Engine<Turn>>(
    engine: Rc<E>,
    reference: Option<Rc<E>>,
    header: &Header,
    property: Option<&str>,
    progress: &mut dyn FnMut(u64, usize),
) -> Result<Shrunk, ShrinkError> {
    Ok(shrink_until(engine, reference, header, property, progress, &AtomicBool::new(false))?
        .expect("nobody interrupts it"))
}

/// Does the same as [`shrink()`], but returns the best result so far as soon as `interrupted` is true. Returns `None`
/// if there is none yet.
///
/// # Errors
/// If the plan violates no property, or an engine failed.
pub fn shrink_until<E: Engine<Turn>>(
    engine: Rc<E>,
    reference: Option<Rc<E>>,
    header: &Header,
    property: Option<&str>,
    progress: &mut dyn FnMut(u64, usize),
    interrupted: &AtomicBool,
) -> Result<Option<Shrunk>, ShrinkError> {
    let found = open::shrink_until(engine, reference, &header.load(), property, progress, interrupted)?;
    Ok(found.map(|open::Shrunk { plan, property, what, before, runs }| Shrunk {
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
    let guests = open::shrunk_header(&header.load(), plan.load()).guests;
    Header { abi: header.abi, guests, plan }
}

/// Returns the plan with all random faults and interventions as steps of its scenario. The run stays the same, unless
/// two of these steps have the same time. The initial clocks stay as they are. The expectations are removed, because a
/// smaller run need not meet them.
#[must_use]
pub fn materialized(plan: &Plan) -> Plan {
    open::materialized(&plan.load()).store()
}

/// Returns a scenario file that reproduces the violation. It has the seed, all differences from a calm scenario, and
/// the steps. A comment at the top describes the violation.
///
/// # Panics
/// Never: every field has a TOML form.
#[must_use]
pub fn told(shrunk: &Shrunk, title: &str) -> String {
    open::told(&shrunk.load(), title)
}
