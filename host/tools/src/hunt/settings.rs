//! Checks whether nodes accept the settings of a scenario. A guest halts at its first boot if it does not know a
//! setting, and then every seed would fail.

use raftbox_event::trace::Keep;
use raftbox_event::{Effect, Event, NodeId};
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use std::collections::BTreeMap;
use std::rc::Rc;

/// Boots the nodes of a plan. If every node halts at once, it returns the reason of the first one.
///
/// # Errors
/// If the engine failed.
pub fn refused<E: Engine<Turn>>(engine: Rc<E>, header: &Header) -> Result<Option<String>, Abort> {
    let mut simulation = Simulation::start(engine, header, Keep::Nothing)?;
    let mut halted: BTreeMap<NodeId, String> = BTreeMap::new();
    let mut goes_on = true;
    // All nodes boot at time 0.
    while goes_on && simulation.record().trace.at() == 0 {
        goes_on = simulation.step(|observed| {
            if let Event::Effect(Effect::Halted { node, reason, .. }) = observed.event {
                halted.entry(*node).or_insert_with(|| String::from_utf8_lossy(reason).into_owned());
            }
        })?;
    }
    let all = halted.len() == header.plan.scenario.nodes as usize;
    Ok(halted.into_values().next().filter(|_| all))
}
