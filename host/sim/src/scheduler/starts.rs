//! Starts programs: late, after `[setup]`, and again after an exit. Ends the run when its clients have ended.

use super::Scheduler;
use super::queue::{Item, Queue};
use raftbox_check::programs::STABLE;
use raftbox_event::{Micros, NodeId, is_client};
use raftbox_observe::Observed;
use raftbox_scenario::Scenario;
use raftbox_scenario::fact::Facts;
use raftbox_scenario::step::When;

/// The programs that do not start at once, and those that start again.
#[derive(Clone, Debug, Default)]
pub(super) struct Starts {
    /// The machines that wait for a fact or for the setup.
    waiting: Vec<(NodeId, Option<When>)>,
    /// The facts for which machines wait. The script's own facts do not serve, because they freeze after the fault window.
    facts: Option<Box<Facts>>,
    /// The machine of the setup, until that has ended.
    setup: Option<NodeId>,
    /// The servers that start again after an exit, each with its pause.
    restarts: Vec<(NodeId, Micros)>,
    /// The time until which a restarted server must run to show that it stays up.
    unproven_until: Micros,
    /// Whether the run has clients, so that it goes on after the fault window.
    settles: bool,
}

impl Starts {
    /// Schedules the first starts of a cluster of programs.
    pub(super) fn new(scenario: &Scenario, queue: &mut Queue) -> Self {
        let machines = scenario.machines().filter(|node| Some(*node) != scenario.operator_machine());
        let waiting: Vec<_> = machines.map(|node| (node, scenario.start_of(node))).collect();
        let awaited =
            waiting.iter().filter_map(|(_, when)| if let Some(When::Once(fact)) = when { Some(fact) } else { None });
        let facts = Some(Box::new(Facts::new(scenario.nodes).reading(awaited).with_logs(Some(scenario.logs()))));
        let restarts = (1..=scenario.nodes).filter_map(|node| Some((node, scenario.restart_of(node)?.0))).collect();
        let mut starts = Self {
            waiting,
            facts,
            setup: scenario.setup_machine(),
            restarts,
            unproven_until: 0,
            settles: scenario.client_programs() > 0,
        };
        // Steps at the start, such as those that set the clocks, come before the programs.
        starts.release(1, queue);
        starts
    }

    /// Whether the random faults still wait for the setup.
    pub(super) fn awaits_setup(&self) -> bool {
        self.setup.is_some()
    }

    /// Returns the time until which the run must go on, to show whether the restarted servers stay up.
    pub(super) fn proven(&self) -> Micros {
        if self.settles && !self.awaits_setup() { self.unproven_until } else { 0 }
    }

    /// Schedules the machines that need not wait any more.
    fn release(&mut self, now: Micros, queue: &mut Queue) {
        let Self { waiting, facts: Some(facts), setup, .. } = self else { return };
        waiting.retain(|(node, when)| {
            let at = match when {
                _ if is_client(*node) && setup.is_some_and(|setup| setup != *node) => return true,
                Some(When::Once(fact)) if !fact.ask(facts).1 => return true,
                Some(When::At(at)) => at.0.max(now),
                _ => now,
            };
            queue.push(at, Item::Boot(*node));
            false
        });
        if waiting.is_empty() {
            self.facts = None;
        }
    }

    /// Processes an event, with the nodes that facts call `leader` and `crashed`.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, [leader, crashed]: [NodeId; 2], queue: &mut Queue) {
        let Some(facts) = &mut self.facts else { return };
        facts.observe(observed);
        facts.decide(facts.elected().unwrap_or(leader), crashed);
        self.release(observed.at, queue);
    }
}

impl Scheduler {
    /// Handles a program that exited by itself.
    pub(super) fn exits(&mut self, at: Micros, node: NodeId, code: u32) {
        self.node(node).has_exited = true;
        if self.is_operator(node) || self.roster().server(node).is_removed() {
            return;
        }
        let pause = self.starts.restarts.iter().find(|(server, _)| *server == node).map(|(_, pause)| *pause);
        // The fault that sent a signal decides how long the server stays down.
        if let Some(pause) = pause.filter(|_| !self.node(node).is_signalled) {
            self.queue.push(at + pause, Item::Boot(node));
            self.starts.unproven_until = self.starts.unproven_until.max(at + pause + STABLE);
        }
        let is_last = if self.starts.setup == Some(node) {
            self.starts.setup.take_if(|_| code == 0).is_none()
        } else {
            let clients = self.programs.as_mut().filter(|clients| is_client(node) && **clients > 0);
            clients.is_some_and(|clients| {
                *clients -= 1;
                *clients == 0
            })
        };
        if is_last {
            self.queue.push(at, Item::End);
        }
    }
}
