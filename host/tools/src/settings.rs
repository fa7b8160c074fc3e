//! Checks whether nodes accept the settings of a scenario. A *guest*, the WebAssembly module of a node, halts at its
//! first boot if it does not know a setting, and then every seed would fail.

use raftbox_event::trace::Keep;
use raftbox_event::{Effect, Event, NodeId};
use raftbox_scenario::plan::Header;
use raftbox_scenario::{WALK_SWITCHES, swarm};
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
    let mut halt_reasons: BTreeMap<NodeId, String> = BTreeMap::new();
    let mut goes_on = true;

    // All nodes boot at time 0, except the spare nodes that later steps add to the cluster.
    while goes_on && simulation.record().trace.at() == 0 {
        goes_on = simulation.step(|observed| {
            if let Event::Effect(Effect::Halted { node, reason, .. }) = observed.event {
                halt_reasons.entry(*node).or_insert_with(|| String::from_utf8_lossy(reason).into_owned());
            }
        })?;
    }

    let scenario = swarm::mix(&header.plan.scenario, header.plan.seed);
    let booted_count = match scenario.voters {
        Some(voters) if scenario.has_large_steps() => voters,
        _ => scenario.nodes,
    };
    if halt_reasons.len() != booted_count as usize {
        return Ok(None);
    }
    Ok(halt_reasons.into_values().next())
}

/// Removes the values that the nodes refuse from the settings that a walk draws. Returns each as `key = value`, with
/// the reason of the nodes.
///
/// A *walk* is a scenario of random large steps, such as "S2 wins an election". It picks on/off settings at random,
/// even those that a guest has not declared. A guest halts if it does not know one.
///
/// # Errors
/// If the engine failed.
pub fn leave_out_refused<E: Engine<Turn>>(engine: &Rc<E>, header: &mut Header) -> Result<Vec<(String, String)>, Abort> {
    let mut left_out = Vec::new();

    // If the nodes halt without any drawn setting, those are not the reason.
    let mut probe = header.clone();
    probe.plan.scenario.draw.clear();
    if !header.plan.scenario.faults.walk || refused(Rc::clone(engine), &probe)?.is_some() {
        return Ok(left_out);
    }

    // Each value gets a boot of its own.
    for (key, values) in header.plan.scenario.draw.iter_mut().filter(|(key, _)| WALK_SWITCHES.contains(&key.as_str())) {
        for value in std::mem::take(values) {
            probe.plan.scenario.draw = BTreeMap::from([(key.clone(), vec![value.clone()])]);
            match refused(Rc::clone(engine), &probe)? {
                Some(reason) => left_out.push((format!("{key} = {value}"), reason)),
                None => values.push(value),
            }
        }
    }
    Ok(left_out)
}
