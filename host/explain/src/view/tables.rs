//! Tables about the whole run so far.
//!
//! Each table grows with the run. Its rows have the events at which they began and ended. So a table shows the state
//! after any event, and also what happened later. The recording of a run passes each event to [`Tables`], which passes
//! it on to each table.
//!
//! An event is a *cause*, an input such as a message that arrives, or an *effect* of a node. A cause is *moot* if the
//! simulator has ignored it, such as a message to a crashed node. A *guest* is a Raft module for raftbox's own
//! interface, and a *program* is an ordinary server.

use super::band::Bands;
use super::causality::Arrivals;
use super::client::Operations;
use super::diagram::marks::Marks;
use super::entry::Entries;
use super::message::Messages;
use super::program::Programs;
use super::replication::Replications;
use super::tally::Tallies;
use super::{Seen, View};
use crate::decision::{Decision, Decisions};
use crate::incident::{Detector, Incidents};
use raftbox_check::Breach;
use raftbox_event::sorted::Map;
use raftbox_event::{EventNumber, Micros, Moot, NodeId};
use raftbox_scenario::Scenario;

/// The tables of a run.
#[derive(Clone, Debug, Default)]
pub struct Tables {
    /// Messages, with their arrivals and losses.
    pub messages: Messages,
    /// Operations of clients and their outcomes.
    pub operations: Operations,
    /// Log entries and the clients behind them.
    pub entries: Entries,
    /// Spans of time with a fault.
    pub bands: Bands,
    /// Faults, their ends, and the changes of leaders, members and logs.
    pub incidents: Incidents,
    /// Votes, appends, commits, reads and refusals.
    pub decisions: Decisions,
    /// The violations that the checkers have found, in order.
    pub violations: Vec<Breach>,
    /// Arrivals, for causality.
    pub arrivals: Arrivals,
    /// Match and next index of each leader's followers.
    pub replications: Replications,
    /// The marks of a diagram.
    pub marks: Marks,
    /// The voters that captions count.
    pub tallies: Tallies,
    /// The programs, in a cluster of programs.
    pub programs: Option<Programs>,
    /// Whether nodes run a guest that the scenario names, such as one with a bug.
    pub has_bugs: bool,
    /// The server that is to blame for a failure, and the event of its wrong step.
    pub(super) suspect: Option<(NodeId, EventNumber)>,
    /// The reason for each ignored cause, by the number of its event.
    moots: Map<u64, Moot>,
    detector: Detector,
}

impl Tables {
    /// Empty tables for a run of this scenario.
    pub(super) fn of(scenario: &Scenario) -> Self {
        let programs = if scenario.has_programs() { Some(Programs::of(scenario)) } else { None };
        let has_bugs = scenario.guests().iter().any(Option::is_some);
        let detector = Detector::new(&scenario.disk);
        Self { messages: Messages::new(programs.is_some()), detector, programs, has_bugs, ..Self::default() }
    }

    /// The reason why the simulator ignored a cause; `None` if it did not, or if the event is no cause.
    #[must_use]
    pub fn moot(&self, event: u64) -> Option<Moot> {
        self.moots.get(&event).copied()
    }

    /// Takes the next event into account. `before` is the state before it, and `describe` turns the bytes of a message
    /// into text.
    pub(super) fn observe(
        &mut self,
        seen: &Seen<'_>,
        before: &View,
        describe: &mut dyn FnMut(&[u8]) -> Option<String>,
    ) {
        if let Some(moot) = seen.moot {
            self.moots.insert(seen.observed.index, moot);
        }

        if let Some(programs) = &mut self.programs {
            programs.observe(seen);
        }
        self.messages.observe(seen, describe);
        self.operations.observe(seen);
        self.entries.observe(seen);
        self.arrivals.observe(seen, &self.messages);
        self.replications.observe(seen, &self.messages);
        self.marks.observe(seen, before);

        if let Some(decision) = Decision::find(&seen.observed, &self.detector) {
            self.decisions.add(decision);
        }
        let noted = |node| Some(&before.node(node)?.noted);
        for incident in self.detector.observe(&seen.observed, seen.moot.is_some(), &noted) {
            self.bands.add_incident(&incident);
            self.tallies.add_incident(&incident, before);
            self.incidents.add(incident);
        }
        self.bands.observe_messages(&seen.observed);
        self.tallies.observe_append(seen, before);
    }

    /// Computes the rows that may still change, after the last event so far. `now` is its time.
    pub(super) fn update_pending(&mut self, now: Micros) {
        self.bands.update_pending(&self.detector, now);
    }
}
