//! The random fault `sites` for *programs*, the ordinary servers on simulated machines.
//!
//! A *failpoint*, or *site*, is a place in a program's code that asks the host whether something should go wrong there.
//! The world's injector decides whether it fires. This file switches that on for the time of the random faults. It also
//! kills the server after some of the failpoints that fire, and restarts it soon.

use crate::scheduler::queue::Item;
use crate::scheduler::timeline::Timeline;
use crate::world::injector::{Injection, Sites};
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::units::Ratio;
use raftbox_event::{Cause, Decision, Event, Micros, NodeId, Signal};
use raftbox_observe::Observed;
use raftbox_scenario::{FaultKind, Scenario};

/// The share of fired failpoints that kill.
const KILL_RATE: Ratio = Ratio { times: 1, of: 3 };
/// The longest time until a killed server starts again.
const DOWNTIME_MAX: Micros = 300_000;

#[derive(Clone, Debug)]
pub(super) struct Failpoints {
    seed: u64,
    /// The remaining settings for the injector, as a stack: the last one applies next. Each has its time, which counts
    /// from the start of the faults.
    pending_settings: Vec<(Micros, Sites)>,
    /// The servers that the scenario does not exempt from kills.
    killable_servers: Vec<NodeId>,
}

impl Failpoints {
    /// Returns `None` if the scenario lacks this fault.
    pub(super) fn new(scenario: &Scenario, seed: u64) -> Option<Self> {
        let faults = &scenario.faults;
        let rates = faults.sites.as_ref()?;
        let switched_on = Sites { seed, active: rates.active, fires: rates.fires };

        // An `until` of 0 means no limit. The failpoints are then switched off when all faults are repaired.
        let mut pending_settings = Vec::new();
        if faults.until.0 > 0 {
            pending_settings.push((faults.until.0, Sites { active: Ratio::NEVER, ..switched_on }));
        }
        pending_settings.push((faults.from.0, switched_on));

        let killable_servers = (1..=scenario.nodes).filter(|node| scenario.allows(*node, FaultKind::Kill)).collect();
        Some(Self { seed, pending_settings, killable_servers })
    }

    pub(super) fn reseed(&mut self, seed: u64) {
        self.seed = seed;
    }

    /// Processes an event of the fault window.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, start_of_faults: Micros, timeline: &mut Timeline) {
        // A setting has no item in the queue. It follows the first event at or after its time.
        if let Some((_, setting)) = self.pending_settings.pop_if(|(at, _)| start_of_faults + *at <= observed.at) {
            timeline.inject(Injection::Sites(setting));
        }

        // This event records that a failpoint has fired.
        if let Event::Cause(Cause::Decide { node, decision: Decision::Chance { site }, .. }) = *observed.event {
            let mut draw = Draw::new(self.seed, Concern::Site, [site.into(), node.into(), observed.at]);
            if draw.happens(KILL_RATE) && self.killable_servers.contains(&node) {
                timeline.apply(Signal::Kill.to(node));
                timeline.schedule(observed.at + 1 + draw.below(DOWNTIME_MAX), Item::Boot(node));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failpoint_kills_no_server_if_kills_are_off() {
        let killable_servers = |keys: &str| {
            let servers = "nodes = 3\nprogram.go = '.'\nclient.protocol = 'http'";
            let text = format!("{servers}\nfaults.sites = {{ active = '1/8', fires = '1/3' }}\n{keys}");
            Failpoints::new(&Scenario::read("a", &text, None).unwrap(), 0).unwrap().killable_servers
        };
        assert_eq!(killable_servers(""), [1, 2, 3]);
        for keys in ["faults.kill = false", "faults.without = ['kill']", "program.without = ['kill']"] {
            assert!(killable_servers(keys).is_empty(), "{keys}");
        }
    }
}
