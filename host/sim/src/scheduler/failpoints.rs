//! The fault `sites` for programs: their failpoints fire during the fault window, and some of them kill the server.

use super::Scheduler;
use super::queue::Item;
use crate::world::injector::{Injection, Sites};
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::units::Ratio;
use raftbox_event::{Cause, Decision, Event, Micros, NodeId, Signal};
use raftbox_observe::Observed;
use raftbox_scenario::{FaultKind, Scenario};

/// The share of fired failpoints that kill.
const KILLS: Ratio = Ratio { times: 1, of: 3 };
/// The longest time until a killed server starts again.
const DOWN: Micros = 300_000;

#[derive(Clone, Debug, Default)]
pub(super) struct Failpoints {
    /// The pending changes of the failpoints, the next one last: off, and on. Their times count from the start of the random faults.
    changes: Vec<(Micros, Sites)>,
    /// The servers that can be killed.
    exposed: Vec<NodeId>,
}

impl Failpoints {
    pub(super) fn new(scenario: &Scenario, sites: Sites) -> Self {
        let (from, until) = (scenario.faults.from.0, scenario.faults.until.0);
        let end = (until > 0).then_some((until, Sites { active: Ratio::NEVER, ..sites }));
        let is_exposed = |node: &NodeId| !scenario.spares(*node, FaultKind::Kill);
        Self {
            changes: end.into_iter().chain([(from, sites)]).collect(),
            exposed: (1..=scenario.nodes).filter(is_exposed).collect(),
        }
    }
}

impl Scheduler {
    /// Opens and closes the window, and decides what a failpoint does.
    pub(super) fn follow_failpoints(&mut self, observed: &Observed<'_>) {
        let Some(start) = self.script.start_of_faults().filter(|_| !self.healed) else { return };
        if let Some((_, sites)) = self.failpoints.changes.pop_if(|(at, _)| start + *at <= observed.at) {
            self.inject(Injection::Sites(sites));
        }
        if let Event::Cause(Cause::Decide { node, decision: Decision::Chance { site }, .. }) = *observed.event {
            let mut draw = Draw::new(self.seed, Concern::Site, [site.into(), node.into(), observed.at]);
            if draw.happens(KILLS) && self.failpoints.exposed.contains(&node) {
                self.apply(Signal::Kill.to(node));
                self.queue.push(observed.at + 1 + draw.below(DOWN), Item::Boot(node));
            }
        }
    }
}
