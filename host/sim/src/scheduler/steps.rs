//! Passes each step to the part of the scheduler that performs it.
//!
//! A *step* is one instruction of a scenario, of a random fault or of a person, such as "crash the leader at 2 s". Its
//! *act* puts *causes*, the inputs of the simulated world, on the timeline, or it changes a later event. If there is
//! nothing to act on, the part returns the reason, and the step's author gets a remark. A new verb needs an arm in
//! [`Scheduler::dispatch`].
//!
//! A *large step*, such as "S2 becomes the leader", takes many events. Meanwhile it *holds* the cluster: messages,
//! alarms and clients wait for it. `dispatch` only queues such a step, and [`Scheduler::advance_large_steps`] drives
//! it.
//!
//! Random faults happen in the first part of a run, the *fault window*. Then the cluster is *healed*, and a last client
//! reads every key (the *audit*). *Programs* are ordinary servers, as opposed to Rafts that are written for raftbox.

use super::large_steps::{Context, Directive};
use super::programs::ServerControl;
use super::remarks::Origin;
use super::step_list::{Position, StepId, StepResult, Targets, require};
use super::{Scheduler, links};
use raftbox_event::crash_point::CrashPoint;
use raftbox_event::{Endpoint, MessageName, NodeId, Signal};
use raftbox_observe::members::NodeSet;
use raftbox_scenario::condition::Quantities;
use raftbox_scenario::step::{Act, Mail, Survive, Target};
use std::borrow::Cow;
use std::collections::VecDeque;

impl Scheduler {
    /// Performs a step whose moment has come, and records its result.
    pub(super) fn perform(&mut self, step: StepId) {
        let act = self.step_list.step(step).act.clone();
        self.step_list.mark_performed(step);
        if !self.is_healed {
            self.large_steps.start_chain_if_needed(step, &self.step_list);
        }
        self.schedule_next_step(Position::After(step));

        // After the fault window only a person may break something. The cluster then gets more time to recover.
        if self.is_healed {
            if self.step_list.origin(step) != Origin::Intervention {
                self.step_list.report_skipped(step, "the fault window had ended");
                return;
            }
            for at in self.ending.extend(self.timeline.now()) {
                self.schedule_end_check(at);
            }
        }

        let result = self.resolve_roles(&act).and_then(|act| self.dispatch(step, &act));
        // A large step has its result only when it ends.
        if !matches!(act, Act::Large(_)) {
            self.record_result(step, result);
        }
        self.start_audit_if_ready();
    }

    /// Performs a step so that its actions run before those that are already on the timeline. The next waiting step
    /// then sees their results.
    pub(super) fn perform_urgently(&mut self, step: StepId) {
        let earlier_actions = self.timeline.replace_ready(VecDeque::new());
        self.perform(step);
        self.urgent_actions = self.timeline.replace_ready(earlier_actions);
    }

    /// Schedules the step that waits for this position, unless the large steps will take it when they have ended.
    pub(super) fn schedule_next_step(&mut self, position: Position) {
        if !self.large_steps.continues_from(position) {
            self.step_list.schedule_next_step(position, &mut self.timeline);
        }
    }

    fn record_result(&mut self, step: StepId, result: StepResult) {
        match result {
            Ok(()) => self.large_steps.count_if_walked(step, &self.step_list),
            Err(reason) => self.step_list.report_ignored(step, &reason),
        }
    }

    /// Calls the part that performs an act.
    fn dispatch(&mut self, step: StepId, act: &Act) -> StepResult {
        if named_message(act).is_some_and(|name| self.messages.postpone_if_unsent(name, step)) {
            return Ok(());
        }

        let targets = Targets { follower: self.follower(), ..self.targets() };
        let node = |target: &Target| targets.resolve(*target);
        let Self { timeline, step_list, nodes, messages, disks, workload, elections, large_steps, programs, .. } = self;
        let network = messages.network();
        match act {
            // Nodes.
            Act::Crash(target, None) => nodes.crash(node(target), timeline)?,
            Act::Crash(target, Some(point)) => self.crash_within_turn(node(target), *point, step)?,
            Act::Restart(target, survive) => self.restart(node(target), *survive)?,
            Act::Pause(target) => nodes.pause(node(target), timeline)?,
            Act::Resume(target) => nodes.resume(node(target), timeline)?,
            Act::Terminate(target) => nodes.send_signal(node(target), Signal::Terminate, timeline)?,
            Act::Kill(target) => nodes.send_signal(node(target), Signal::Kill, timeline)?,

            // Clocks and elections.
            Act::Clock(target, jump, ppm) => nodes.set_clock(node(target), jump.0, *ppm, timeline),
            Act::Timeout(target) => nodes.time_out(node(target), timeline)?,
            Act::Elect(target) => elections.elect(node(target), nodes, timeline)?,
            Act::SplitVote(candidates) => {
                let candidates = Vec::from_iter(candidates.iter().map(node));
                elections.split_vote(
                    &candidates,
                    |node| large_steps.raft().members(node),
                    nodes,
                    messages,
                    timeline,
                )?;
            }

            // Links.
            Act::Cut(from, to) => require(links::cut(from, to, network, timeline), "these links are already cut")?,
            Act::Heal(from, to) => links::heal(from, to, network, timeline)?,
            Act::Partition(groups) => links::partition(groups, network, timeline)?,
            Act::Isolate(target, with) => links::isolate(node(target), *with, nodes.server_count(), network, timeline)?,
            Act::Resolve(target, resolution) => programs.lookups.set(node(target), *resolution, timeline)?,

            // Messages.
            Act::Hold(selection) => messages.hold(selection, step, nodes, timeline)?,
            Act::Release(from, to) => messages.release(from, to, nodes, timeline)?,
            Act::Deliver(name) => messages.deliver(*name, nodes, timeline)?,
            Act::Drop(name) => messages.lose(*name, nodes, timeline)?,
            Act::Delay(selection, later) => messages.delay(selection, *later, nodes, timeline)?,
            Act::Duplicate(name, later) => messages.duplicate(*name, *later, nodes, timeline)?,
            Act::Alter(name, alteration) => messages.alter(*name, *alteration, nodes, timeline)?,

            // Disks.
            Act::Disk(target, damage) => {
                disks.damage(node(target), *damage, targets, programs.rot_files(), nodes, timeline)?;
            }
            Act::Stall(syncs) => disks.stall(*syncs, step, targets, nodes, timeline)?,
            Act::Complete(syncs) => disks.complete(*syncs, step, targets, nodes, timeline)?,
            Act::Fail(syncs) => disks.fail(*syncs, step, targets, nodes, timeline)?,
            Act::FailCall(target, call, nth) => disks.fail_call(node(target), *call, *nth, timeline),

            // Requests. In a cluster of programs, they go to the simulated administrator (the operator), to a server's
            // Raft library (a lever), or to the built-in client.
            _ if let Some(control) = programs.server_control_mut().filter(|_| ServerControl::performs(act)) => {
                control.perform(step, act, targets, nodes, timeline)?;
            }
            Act::Pull(..) | Act::Move { .. } => return Err("only programs take this step".into()),
            Act::Request(client, request, target) if !nodes.are_programs() => {
                if let Some(reply) = act.expects() {
                    step_list.expect_reply(step, *client, reply);
                }
                workload.want(*client, step, request.clone(), target.as_ref().map(node));
                if let Some(cause) = workload.ask_now(*client) {
                    timeline.apply(cause);
                }
            }
            Act::Request(..) | Act::Operate(_) => programs.assign_to_operator(step, act, targets, timeline)?,

            Act::Expect(condition) => step_list.check_condition(step, condition),
            Act::Large(large) => large_steps.enqueue(step, *large),
        }
        Ok(())
    }

    /// Returns the nodes that steps call `leader` and `crashed` at this moment. Both are S1 until they are known.
    ///
    /// This runs for each event, so it leaves out the follower, which only [`Self::dispatch`] needs.
    pub(super) fn targets(&self) -> Targets {
        let leader = if self.nodes.are_programs() { self.step_list.logged_leader() } else { self.workload.leader() };
        Targets { leader: leader.unwrap_or(1), follower: 1, crashed: self.nodes.last_crashed().unwrap_or(1) }
    }

    fn follower(&self) -> NodeId {
        self.step_list.quantities().map_or(1, Quantities::follower)
    }

    /// Replaces the roles in an act's lists, such as `leader`, by the servers that have them now. In a cluster of
    /// programs, an act with a role is rejected until a server has logged that it leads.
    fn resolve_roles<'a>(&self, act: &'a Act) -> Result<Cow<'a, Act>, String> {
        let target = if let Act::Operate(task) = act { task.target() } else { act.target() };
        if !self.nodes.are_programs() || (target != Some(Target::Leader) && !act.has_role()) {
            return Ok(Cow::Borrowed(act));
        }

        match self.step_list.logged_leader() {
            Some(leader) => Ok(Cow::Owned(act.with_roles(leader, self.follower()))),
            None => Err("no server has logged that it leads; `log.leader` names such a line".into()),
        }
    }

    /// Advances the *moves* of programs: sequences of faults that wait for states of the cluster. Returns whether they
    /// have made any work ready.
    #[inline(never)]
    pub(super) fn advance_moves(&mut self) -> bool {
        let Self { timeline, step_list, nodes, messages, programs, .. } = self;
        let Some(control) = programs.server_control_mut() else { return false };
        let Some((step, act)) = control.advance_moves(&|name| messages.is_held(name), nodes, step_list, timeline)
        else {
            return timeline.has_ready();
        };

        // A move ends each of its faults without checking whether that fault is still active. So an act that has no
        // effect, such as healing a link that works, is normal here, and is not reported.
        _ = self.dispatch(step, &act);
        true
    }

    fn crash_within_turn(&mut self, node: NodeId, point: CrashPoint, step: StepId) -> StepResult {
        // A node that was never booted may yet crash in its first turn.
        if self.nodes[node].has_booted() || self.programs.is_shut_down(node) {
            self.nodes.require_up(node)?;
        }
        self.nodes.set_pending_crash(node, point, step, &mut self.step_list, &mut self.timeline);
        Ok(())
    }

    fn restart(&mut self, node: NodeId, survive: Option<Survive>) -> StepResult {
        self.programs.check_restart(node, &self.nodes)?;
        self.nodes.cancel_pending_crash(node, &mut self.step_list, &mut self.timeline);
        let boot = self.disks.boot_cause(node, survive, &self.nodes).ok_or_else(|| format!("S{node} is up"))?;
        self.timeline.apply(boot);
        Ok(())
    }

    /// Applies the steps that have waited for a message which is sent now, and those that have slowed its link.
    #[inline]
    pub(super) fn apply_earlier_steps_to(&mut self, message: MessageName) {
        if self.messages.has_overrides() {
            self.messages.apply_link_delay(message, &self.nodes, &mut self.timeline);
            for step in self.messages.take_postponed_steps(message) {
                self.perform(step);
            }
        }
    }

    // Large steps.

    /// Takes the next part of a large step, or the next step. Returns `false` if a scheduled item comes first.
    #[inline(never)]
    pub(super) fn advance_large_steps(&mut self) -> bool {
        let targets = self.targets();
        let mut context = Context {
            timeline: &mut self.timeline,
            nodes: &mut self.nodes,
            disks: &self.disks,
            network: self.messages.network(),
        };
        match self.large_steps.advance(targets, &mut self.step_list, &mut self.workload, &mut context) {
            Directive::Wait => return false,
            Directive::Proceed => {}
            Directive::SendRound => self.send_round(),
            Directive::Calm(healthy_nodes) => self.calm(healthy_nodes),
            Directive::EndHold => self.end_hold(),
            Directive::Finish(step, result) => self.record_result(step, result),
            Directive::Perform(step) => self.perform(step),
        }
        true
    }

    /// Schedules the messages of a round. The large step has decided their fates, so the network draws nothing.
    fn send_round(&mut self) {
        while let Some(departure) = self.large_steps.pop_departure() {
            self.messages.network_mut().record_sent(departure.message, departure.due_at);
            self.timeline.schedule(departure.due_at, departure.item);
            self.apply_earlier_steps_to(departure.message);
        }
    }

    /// Heals all links between nodes, ends the faults of some nodes, and crashes the others.
    fn calm(&mut self, healthy_nodes: NodeSet) {
        let is_between_nodes = |from, to| matches!((from, to), (Endpoint::Node(_), Endpoint::Node(_)));
        links::heal_where(is_between_nodes, self.messages.network(), &mut self.timeline);

        for node in self.large_steps.raft().started().iter() {
            self.nodes.cancel_pending_crash(node, &mut self.step_list, &mut self.timeline);
            if healthy_nodes.has(node) {
                self.heal_node(node);
                self.disks.end_stalls(node, &mut self.nodes, &mut self.timeline);
            } else {
                self.nodes.crash_if_up(node, &mut self.timeline);
            }
        }
    }

    /// Lets the cluster run freely, if large steps hold it.
    pub(super) fn end_hold(&mut self) {
        if !self.large_steps.is_holding() {
            return;
        }
        for held in self.large_steps.end_hold(&mut self.nodes, &mut self.timeline) {
            self.messages.send(self.timeline.now(), held.name, held.size, &self.nodes, &mut self.timeline);
            self.apply_earlier_steps_to(held.name);
        }

        let raft = self.large_steps.raft();
        let last_started = raft.started().iter().last();
        self.workload.point_clients_at(raft.newest_leader().unwrap_or(1), last_started.unwrap_or(1));
    }
}

/// Returns the single message that an act is about, if it names one.
fn named_message(act: &Act) -> Option<MessageName> {
    match *act {
        Act::Hold(Mail::One(name))
        | Act::Delay(Mail::One(name), _)
        | Act::Deliver(name)
        | Act::Drop(name)
        | Act::Duplicate(name, _)
        | Act::Alter(name, _) => Some(name),
        _ => None,
    }
}
