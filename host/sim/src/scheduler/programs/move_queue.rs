//! Runs the moves of a run, one at a time, in the order of their steps.
//!
//! A *move* is a sequence of faults that leads a cluster of ordinary servers into one situation, and waits for states
//! on the way. It first waits for a steady leader, and then chooses its servers (its [`Cast`]). A [`Runner`] then
//! follows its instructions. Each wait has a time limit, the move's *patience*. When the move has reached its
//! situation or has missed it, its faults are repaired. Some moves need a *lever*: an action of the servers' Raft
//! library, such as a snapshot.
//!
//! ```text
//! queued ──▶ waits for a steady cluster ──▶ runs ──▶ repairs ──▶ the next move
//!                 │ in vain, or a lever is missing
//!                 └──▶ its step is ignored
//! ```
//!
//! The move `each-leads` is special: it makes each voter the leader in turn, to show that server's data. It waits
//! until the faults have ended (the cluster is *healed*). It gets only a part of `settle`, the time that the cluster
//! has to recover, so that the clients have the rest for their final operations.

use crate::scheduler::moves::{Cast, Command, Progress, Requests, Runner, Servers};
use crate::scheduler::queue::Item;
use crate::scheduler::step_list::{StepId, StepList};
use crate::scheduler::timeline::Timeline;
use raftbox_event::{Event, MessageName, Micros, MoveStage, NodeId, Operation};
use raftbox_observe::members::NodeSet;
use raftbox_scenario::Scenario;
use raftbox_scenario::moves::{EACH_LEADS, Instruction, Move, State, Variation};
use std::collections::VecDeque;

/// `each-leads` may take `settle` divided by this. The built-in client waits for that move for the same time.
const SETTLE_DIVISOR: Micros = 4;

/// A move that has not begun.
#[derive(Clone, Copy, Debug)]
pub(in crate::scheduler) struct QueuedMove {
    pub(in crate::scheduler) step: StepId,
    pub(in crate::scheduler) what: &'static Move,
    /// The follower that its faults should aim at. For `each-leads`, it is the voter that must become the leader.
    pub(in crate::scheduler) follower: NodeId,
    pub(in crate::scheduler) patience: Micros,
    pub(in crate::scheduler) variation: Variation,
}

#[derive(Clone, Debug)]
enum Phase {
    Idle,
    AwaitsSteadyCluster(QueuedMove),
    Runs { queued: QueuedMove, leader: NodeId, runner: Box<Runner> },
}

#[derive(Clone, Debug)]
pub(super) struct MoveQueue {
    queued: VecDeque<QueuedMove>,
    phase: Phase,
    /// The time at which the patience of the current wait is over.
    deadline: Micros,
    /// The repairs of the last move that are not performed yet, with its step.
    repairs: VecDeque<(StepId, Command)>,
    requests: Requests,

    /// The time after which a move that had to wait is dropped.
    queue_closes_at: Option<Micros>,
    /// The move `each-leads`, if a step has asked for it.
    each_leads: Option<QueuedMove>,
    time_for_each_leads: Micros,
    is_healed: bool,
}

impl MoveQueue {
    pub(super) fn new(scenario: &Scenario) -> Self {
        // An `until` of 0 means no limit. If the faults wait for a condition or a setup, their end is not known yet.
        let until = scenario.faults.until.0;
        let waits_for_fact = scenario.faults.once.is_some() || scenario.setup.is_some();
        Self {
            queued: VecDeque::new(),
            phase: Phase::Idle,
            deadline: 0,
            repairs: VecDeque::new(),
            requests: Requests::new(scenario.registers_of(1)),
            queue_closes_at: if until == 0 || waits_for_fact { None } else { Some(until) },
            each_leads: None,
            time_for_each_leads: scenario.settle.0 / SETTLE_DIVISOR,
            is_healed: false,
        }
    }

    pub(super) fn add(&mut self, queued: QueuedMove, timeline: &mut Timeline) {
        if *queued.what == EACH_LEADS {
            self.each_leads = Some(queued);
        } else if matches!(self.phase, Phase::Idle) && self.queued.is_empty() {
            self.await_steady_cluster(queued, timeline);
        } else {
            self.queued.push_back(queued);
        }
    }

    pub(super) fn observe(&mut self, event: &Event<'_>) {
        if let Phase::Runs { runner, .. } = &mut self.phase {
            runner.observe(event);
        }
    }

    /// Returns the next command with the step of its move, or `None` if the moves must wait.
    pub(super) fn next_command(
        &mut self,
        servers: &Servers,
        is_held: &dyn Fn(MessageName) -> bool,
        step_list: &mut StepList,
        timeline: &mut Timeline,
    ) -> Option<(StepId, Command)> {
        loop {
            if let Some(repair) = self.repairs.pop_front() {
                return Some(repair);
            }

            let is_patience_over = timeline.now() >= self.deadline;
            match &mut self.phase {
                Phase::Idle => {
                    let queued = self.queued.pop_front()?;
                    if !self.is_healed && self.queue_closes_at.is_some_and(|end| timeline.now() >= end) {
                        step_list.report_skipped(queued.step, "earlier moves took until the random faults ended");
                    } else {
                        self.await_steady_cluster(queued, timeline);
                    }
                }
                &mut Phase::AwaitsSteadyCluster(queued) => {
                    // After the faults, a server that never comes back must not keep the others from their turn.
                    let leader = if self.is_healed { servers.leader() } else { servers.steady_leader() };
                    match leader {
                        Some(leader) => self.begin(queued, leader, servers, step_list, timeline),
                        None if is_patience_over => self.ignore(queued, "the cluster had no steady leader", step_list),
                        None => return None,
                    }
                }
                Phase::Runs { queued, runner, .. } => {
                    let queued = *queued;
                    match runner.advance(servers, &mut self.requests, is_patience_over, is_held) {
                        Progress::Command(command) => return Some((queued.step, command)),
                        Progress::WaitBegins => self.renew_patience(queued, timeline),
                        Progress::Waits => return None,
                        Progress::Reached => self.end(MoveStage::Reaches, timeline),
                        Progress::Missed => {
                            step_list.remark(queued.step, "it waited for a state in vain, and missed its situation");
                            self.end(MoveStage::Misses, timeline);
                        }
                    }
                }
            }
        }
    }

    fn await_steady_cluster(&mut self, queued: QueuedMove, timeline: &mut Timeline) {
        self.phase = Phase::AwaitsSteadyCluster(queued);
        self.renew_patience(queued, timeline);
    }

    /// Sets the deadline of a wait. After the faults, all waits share one.
    fn renew_patience(&mut self, queued: QueuedMove, timeline: &mut Timeline) {
        if !self.is_healed {
            self.deadline = timeline.now() + queued.patience;
            self.wake_at_deadline(timeline);
        }
    }

    /// Makes sure that the scheduler stops at the deadline.
    fn wake_at_deadline(&self, timeline: &mut Timeline) {
        timeline.schedule(self.deadline, Item::MoveDeadline);
    }

    fn ignore(&mut self, queued: QueuedMove, reason: &str, step_list: &mut StepList) {
        step_list.report_ignored(queued.step, reason);
        self.phase = Phase::Idle;
        // The other turns of `each-leads` would fare no better.
        self.queued.retain(|other| other.step != queued.step);
    }

    fn begin(
        &mut self,
        queued: QueuedMove,
        leader: NodeId,
        servers: &Servers,
        step_list: &mut StepList,
        timeline: &mut Timeline,
    ) {
        let followers = servers.voters() - NodeSet::only(leader);
        let keeps_preferred = followers.has(queued.follower) || self.is_healed;
        let chosen = if keeps_preferred { Some(queued.follower) } else { followers.after(leader) };
        let Some(chosen) = chosen else {
            return self.ignore(queued, "the cluster has no follower", step_list);
        };

        let has_lever = |lever| servers.machine(leader).levers.has(lever);
        if !queued.what.levers().all(has_lever) {
            return self.ignore(queued, "the Raft library lacks a lever for it", step_list);
        }
        let awaits_applying = queued
            .what
            .instructions()
            .any(|next| matches!(next, Instruction::Await(State::Applies(_) | State::AppliesMore(_))));
        if awaits_applying && !servers.reports_applying() {
            return self.ignore(queued, "the servers report no fact `apply`", step_list);
        }

        timeline.apply(Operation::Move(MoveStage::Begins, queued.what.name.to_owned()).on(leader));
        let cast = Cast::new(servers, leader, NodeSet::only(chosen));
        let runner = Runner::new(queued.what.instructions(), cast, queued.variation);
        self.phase = Phase::Runs { queued, leader, runner: Box::new(runner) };
    }

    /// Ends the move that runs, if there is one.
    fn end(&mut self, stage: MoveStage, timeline: &mut Timeline) {
        let Phase::Runs { queued, leader, runner } = std::mem::replace(&mut self.phase, Phase::Idle) else { return };
        timeline.apply(Operation::Move(stage, queued.what.name.to_owned()).on(leader));
        self.repairs.extend(runner.into_repairs().map(|repair| (queued.step, repair)));

        if self.is_healed && timeline.now() >= self.deadline {
            self.queued.clear();
        }
    }

    /// Ends all moves, and queues a turn of `each-leads` for each voter.
    pub(super) fn end_fault_window(&mut self, servers: &Servers, step_list: &mut StepList, timeline: &mut Timeline) {
        if let Phase::AwaitsSteadyCluster(queued) = self.phase {
            self.queued.push_front(queued);
        }
        for queued in self.queued.drain(..) {
            step_list.report_skipped(queued.step, "the fault window ended before the move began");
        }

        // Healing repairs the faults, so their repairs are dropped. But only the move's own repair lets the clients
        // write again.
        self.end(MoveStage::Misses, timeline);
        self.repairs.retain(|(_, repair)| matches!(repair, Command::HoldClients(_)));
        self.is_healed = true;

        let Some(each_leads) = self.each_leads.take() else { return };
        self.deadline = timeline.now() + self.time_for_each_leads;
        self.wake_at_deadline(timeline);

        // The leader comes first, because it needs no transfer.
        let voters = servers.voters();
        let first = servers.leader().unwrap_or(1);
        let (earlier, later): (Vec<_>, Vec<_>) = voters.iter().partition(|voter| *voter < first);
        self.queued.extend(later.into_iter().chain(earlier).map(|follower| QueuedMove { follower, ..each_leads }));
    }

    /// Whether the clients must wait with their final operations, because a turn of `each-leads` is still to come.
    pub(super) fn has_pending_each_leads(&self) -> bool {
        self.is_healed && !(self.queued.is_empty() && matches!(self.phase, Phase::Idle))
    }
}
