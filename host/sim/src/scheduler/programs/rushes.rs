//! Aims the requests of the built-in client at faults and elections.
//!
//! For servers with long timeouts, the client has long pauses, because requests are costly. But a request still takes
//! only milliseconds. So few faults would interrupt one, and few new leaders would get one at once. A *rush* makes up
//! for that: the client ends its pauses, and sends a few operations at its full speed.
//!
//! ```text
//! 4.980 s   rush             each worker sends a request
//! 5.000 s   S1 crashes       some of those requests are in its log, and have no reply yet
//! 7.300 s   S2 is elected
//! 7.300 s   rush             S2 gets requests before it has committed an entry
//! ```
//!
//! The times follow from the steps, so a plan with its random faults written out as steps has the same rushes.

use crate::scheduler::nodes::Nodes;
use crate::scheduler::queue::Item;
use crate::scheduler::timeline::Timeline;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::{Micros, NodeId, Operation};
use raftbox_scenario::Scenario;
use raftbox_scenario::step::{Act, Ask, Question};
use std::collections::BTreeSet;

/// A rush precedes its fault by up to this many of the slowest messages and syncs. That is about the time of a write.
const LEAD_HOPS: Micros = 3;

#[derive(Clone, Debug)]
pub(super) struct Rushes {
    seed: u64,
    /// The machines of the built-in clients.
    clients: Vec<NodeId>,
    /// The longest time from a rush to its fault.
    lead_max: Micros,
    /// The number of elections that have had their rush.
    elections: u64,
}

impl Rushes {
    /// Returns `None` if this seed's mix has no rushes, or if no client is the built-in one.
    pub(super) fn new(scenario: &Scenario, seed: u64) -> Option<Self> {
        let clients = scenario.built_in_client_machines();
        let has_rushes = scenario.faults.client_rush.first().is_some_and(|operations| *operations > 0);
        let lead_max = LEAD_HOPS * (scenario.network.latency.high.0 + scenario.disk.slowest());
        (has_rushes && !clients.is_empty()).then_some(Self { seed, clients, lead_max, elections: 0 })
    }

    /// Schedules a rush before each step that can interrupt a request. Steps with the same time share one.
    pub(super) fn schedule_before_faults<'a>(
        &self,
        steps: impl Iterator<Item = (Micros, &'a Act)>,
        timeline: &mut Timeline,
    ) {
        let fault_times: BTreeSet<Micros> = steps.filter(|(_, act)| interrupts(act)).map(|(at, _)| at).collect();
        for at in fault_times {
            let lead = 1 + Draw::new(self.seed, Concern::Rush, [at, 0, 0]).below(self.lead_max);
            timeline.schedule(at.saturating_sub(lead).max(timeline.now()), Item::Rush);
        }
    }

    /// Schedules a rush for now, if the number of won elections has grown.
    pub(super) fn follow_elections(&mut self, elections: u64, timeline: &mut Timeline) {
        if elections > self.elections {
            self.elections = elections;
            timeline.schedule(timeline.now(), Item::Rush);
        }
    }

    pub(super) fn wake_clients(&self, nodes: &Nodes, timeline: &mut Timeline) {
        for client in self.clients.iter().filter(|client| nodes[**client].is_up && !nodes[**client].has_exited) {
            timeline.apply(Operation::Rushes.on(*client));
        }
    }
}

/// Whether a step stops a server, or can cost the leader its role at once. Cuts of single links are too frequent.
fn interrupts(act: &Act) -> bool {
    matches!(
        act,
        Act::Crash(..)
            | Act::Kill(_)
            | Act::Terminate(_)
            | Act::Pause(_)
            | Act::Isolate(..)
            | Act::Partition(_)
            | Act::Request(_, Ask { what: Question::Transfer(_), .. }, _)
    )
}
