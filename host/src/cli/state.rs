//! The state of nodes as text, in the words of their guest (`inspect`): before a violation, or after the selected events.

use super::paint::{BOLD, FAINT, cut};
use super::{Environment, Error};
use raftbox_event::trace::Keep;
use raftbox_event::{Cause, Decoder, EventNumber, Micros, NodeId};
use raftbox_explain::event_lines::printable;
use raftbox_explain::timeline::seconds;
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::simulation::{Simulation, world_after};
use raftbox_sim::world::turn::Turn;
use raftbox_sim::world::{State as Power, World};
use serde_json::{Value, json};
use std::io::Write;
use std::rc::Rc;

/// The most lines of a state that are printed.
const LINES_MAX: usize = 40;

/// The nodes whose state a user may want, and a point in the run.
#[derive(Clone, Debug)]
pub(super) struct InspectionPoint {
    pub(super) nodes: Vec<NodeId>,
    /// The number of steps up to this point.
    pub(super) steps: usize,
    /// The last event before this point, and its time.
    pub(super) event: EventNumber,
    pub(super) at: Micros,
}

impl InspectionPoint {
    /// Returns the node and the point of the first violation, if the last step of the run caused it. A node that is
    /// down has no state, so its point is before that step.
    pub(super) fn of_violation<E: Engine<Turn>>(simulation: &mut Simulation<E>, steps: usize) -> Option<Self> {
        let record = simulation.record();
        let violation = record.checkers.first_breach()?;
        let (events, at) = (record.trace.events(), violation.at);
        let (event, world) = (violation.event, simulation.world());
        let step = world.step();
        let first = events - step.ends().len() as u64;
        let index_in_step = usize::try_from(event.get().checked_sub(first)?).ok()?;
        let node = Decoder::new(step.bytes(), 0).nth(index_in_step)?.ok()?.1.node()?;
        let nodes = vec![node];
        if world.state(node) == Power::Down {
            Some(Self { nodes, steps: steps - 1, event: EventNumber::new(first.saturating_sub(1)), at })
        } else {
            Some(Self { nodes, steps, event: EventNumber::new(events - 1), at })
        }
    }

    /// Runs the plan up to this point again, and returns the states of the nodes.
    pub(super) fn inspect_in_plan<E: Engine<Turn>>(
        &self,
        engine: Rc<E>,
        header: &Header,
        identity: &[u8],
    ) -> Result<Vec<State>, Abort> {
        let mut simulation = Simulation::start_as(engine, header, identity, Keep::Nothing)?;
        for _ in 0..self.steps {
            simulation.step(|_| ())?;
        }
        Ok(self.states(simulation.world()))
    }

    /// Replays recorded causes up to this point, and returns the states of the nodes.
    pub(super) fn inspect_in_replay<E: Engine<Turn>>(
        &self,
        engine: Rc<E>,
        header: &Header,
        causes: &[(Micros, Cause)],
    ) -> Result<Vec<State>, Abort> {
        Ok(self.states(&mut world_after(engine, header, causes, self.steps)?))
    }

    fn states<E: Engine<Turn>>(&self, world: &mut World<E>) -> Vec<State> {
        let state = |node: &NodeId| {
            let text = world.inspect(*node).filter(|text| !text.trim().is_empty())?;
            Some(State { node: *node, event: self.event, at: self.at, text })
        };
        self.nodes.iter().filter_map(state).collect()
    }
}

/// The state of a node after an event.
#[derive(Clone, Debug)]
pub(super) struct State {
    node: NodeId,
    event: EventNumber,
    at: Micros,
    text: String,
}

impl State {
    pub(super) fn json(&self) -> Value {
        json!({ "node": format!("S{}", self.node), "event": self.event, "at_us": self.at, "state": self.text })
    }

    pub(super) fn print(&self, environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
        let Self { node, event, at, text } = self;
        writeln!(out, "\n{BOLD}state of S{node}{BOLD:#} {FAINT}after event {event}, at {}{FAINT:#}", seconds(*at))?;
        let lines: Vec<&str> = text.lines().collect();
        for line in lines.iter().take(LINES_MAX) {
            let room = environment.width.map(|width| width.saturating_sub(2));
            writeln!(out, "  {}", cut(&printable(&line.replace('\t', "    ")), room))?;
        }
        if lines.len() > LINES_MAX {
            let more = lines.len() - LINES_MAX;
            writeln!(out, "  {FAINT}and {more} more lines; --format json has all of them{FAINT:#}")?;
        }
        Ok(())
    }
}
