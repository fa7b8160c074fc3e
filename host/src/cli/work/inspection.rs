//! Asks nodes for their state at one point of a run: at a violation, or after the events that the user has selected.
//!
//! A node can describe only its current state. So the run starts again, and stops at that point. A *step* is one input
//! with the events that it causes.

use crate::cli::results::report::NodeState;
use raftbox_event::trace::Keep;
use raftbox_event::{Cause, Decoder, EventNumber, Micros, NodeId};
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::simulation::{Simulation, world_after};
use raftbox_sim::world::turn::Turn;
use raftbox_sim::world::{State as Power, World};
use std::rc::Rc;

/// The nodes whose state a user may want, and a point in the run.
#[derive(Clone, Debug)]
pub(crate) struct InspectionPoint {
    /// The nodes to ask.
    pub(crate) nodes: Vec<NodeId>,
    /// The number of steps up to this point.
    pub(crate) steps: usize,
    /// The last event before this point.
    pub(crate) event: EventNumber,
    /// The simulated time that is printed with the states.
    pub(crate) at: Micros,
}

impl InspectionPoint {
    /// Returns the node and the point of the first violation, if the last step of the run caused it. A node that is
    /// down has no state, so its point is before that step.
    pub(crate) fn of_violation<E: Engine<Turn>>(simulation: &mut Simulation<E>, steps: usize) -> Option<Self> {
        let record = simulation.record();
        let violation = record.checkers.first_breach()?;
        let event_count = record.trace.events();
        let violating_event = violation.event;
        let at = violation.at;

        // The bytes of the last step have the violating event, which names its node.
        let world = simulation.world();
        let step = world.step();
        let first_event_of_step = event_count - step.ends().len() as u64;
        let index_in_step = usize::try_from(violating_event.get().checked_sub(first_event_of_step)?).ok()?;
        let (_, event) = Decoder::new(step.bytes(), 0).nth(index_in_step)?.ok()?;
        let node = event.node()?;

        let nodes = vec![node];
        if world.state(node) == Power::Down {
            Some(Self { nodes, steps: steps - 1, event: EventNumber::new(first_event_of_step.saturating_sub(1)), at })
        } else {
            Some(Self { nodes, steps, event: EventNumber::new(event_count - 1), at })
        }
    }

    /// Runs the scenario and its seed up to this point again, and returns the states of the nodes.
    pub(crate) fn inspect_in_plan<E: Engine<Turn>>(
        &self,
        engine: Rc<E>,
        header: &Header,
        identity: &[u8],
    ) -> Result<Vec<NodeState>, Abort> {
        let mut simulation = Simulation::start_as(engine, header, identity, Keep::Nothing)?;
        for _ in 0..self.steps {
            simulation.step(|_| ())?;
        }
        Ok(self.states(simulation.world()))
    }

    /// Replays recorded inputs up to this point, and returns the states of the nodes.
    pub(crate) fn inspect_in_replay<E: Engine<Turn>>(
        &self,
        engine: Rc<E>,
        header: &Header,
        causes: &[(Micros, Cause)],
    ) -> Result<Vec<NodeState>, Abort> {
        Ok(self.states(&mut world_after(engine, header, causes, self.steps)?))
    }

    fn states<E: Engine<Turn>>(&self, world: &mut World<E>) -> Vec<NodeState> {
        let mut states = Vec::new();
        for &node in &self.nodes {
            if let Some(text) = world.inspect(node)
                && !text.trim().is_empty()
            {
                states.push(NodeState { node, event: self.event, at: self.at, text });
            }
        }
        states
    }
}
