//! Finds the variables and the latest log lines of each server at a moment of a run, for the workshop's debugger.
//!
//! The recorded events do not contain them, so a second simulation runs up to the moment that the user views. To go
//! back, it restores an earlier checkpoint.

use raftbox_event::{Micros, NodeId, abridged, printable};
use raftbox_sim::engine::{Abort, Node};
use raftbox_sim::simulation::{SavedState, Simulation};
use raftbox_sim::world::turn::Turn;
use raftbox_web_engine::engine::{Browser, BrowserNode};
use serde_json::{Value, json};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

/// The number of events between two checkpoints.
const CHECKPOINT_EVENTS: u64 = 20_000;
/// The most log lines, and the most variables, that the page gets for one server.
const LINES_MAX: usize = 100;
/// The most characters of such a line.
const LINE_LENGTH_MAX: usize = 500;

#[derive(Clone)]
struct OutputLine {
    event: u64,
    at: Micros,
    text: Rc<str>,
}

/// The end of a server's log.
#[derive(Clone, Default)]
struct Output {
    latest: VecDeque<OutputLine>,
    /// The number of earlier lines that were dropped.
    omitted: u64,
}

struct Checkpoint {
    events: u64,
    state: SavedState<<BrowserNode as Node<Turn>>::Image>,
    outputs: BTreeMap<NodeId, Output>,
}

/// A simulation that can move in both directions.
pub(crate) struct Probe {
    simulation: Simulation<Browser>,
    outputs: BTreeMap<NodeId, Output>,
    /// In the order of their events.
    checkpoints: Vec<Checkpoint>,
}

impl Probe {
    /// Takes a simulation before its first event.
    pub(crate) fn new(simulation: Simulation<Browser>) -> Self {
        Self { simulation, outputs: BTreeMap::new(), checkpoints: Vec::new() }
    }

    fn events(&self) -> u64 {
        self.simulation.record().trace.events()
    }

    /// Simulates at most one step towards a number of events, which must end a step. Returns whether it did.
    pub(crate) fn approach(&mut self, target: u64) -> Result<bool, Abort> {
        // Restore the last checkpoint before the target, unless the simulation is between the two already.
        if let Some(nearest) = self.checkpoints.iter().rfind(|checkpoint| checkpoint.events <= target)
            && !(nearest.events..=target).contains(&self.events())
        {
            self.simulation.restore(&nearest.state);
            self.outputs.clone_from(&nearest.outputs);
        }

        let events = self.events();
        if events >= target {
            return Ok(false);
        }
        if self.checkpoints.last().is_none_or(|last| events >= last.events + CHECKPOINT_EVENTS) {
            self.checkpoints.push(Checkpoint { events, state: self.simulation.save(), outputs: self.outputs.clone() });
        }

        self.simulation.step_with_log(|observed, lines| {
            for line in lines {
                let output = self.outputs.entry(line.node).or_default();
                let text = for_page(&line.line).into();
                output.latest.push_back(OutputLine { event: observed.index, at: observed.at, text });
                if output.latest.len() > LINES_MAX {
                    output.latest.pop_front();
                    output.omitted += 1;
                }
            }
        })
    }

    /// Returns the state of a server. Its variables are `null` while it is down.
    pub(crate) fn server(&mut self, id: NodeId) -> Value {
        let description = self.simulation.world().inspect(id);
        let variables = description.as_ref().map(|text| Vec::from_iter(text.lines().take(LINES_MAX).map(for_page)));
        let omitted_variables = description.map_or(0, |text| text.lines().skip(LINES_MAX).count());

        let output = self.outputs.entry(id).or_default();
        let lines = output.latest.iter().map(|line| json!({ "event": line.event, "at": line.at, "text": *line.text }));
        json!({
            "id": id,
            "variables": variables,
            "omittedVariables": omitted_variables,
            "lines": Value::from_iter(lines),
            "omittedLines": output.omitted,
        })
    }
}

/// Makes a guest's text short and printable.
pub(crate) fn for_page(text: &str) -> String {
    printable(&abridged(text, LINE_LENGTH_MAX)).into()
}
