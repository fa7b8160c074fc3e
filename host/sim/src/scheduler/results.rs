//! Passes each event of a run to the parts of the scheduler that it concerns.
//!
//! An event is a *cause*, which the world has applied, or an *effect* of a node. The parts update their state with it,
//! and schedule its results: a sent message is delivered or lost, a sync completes, an alarm rings.
//!
//! A *step* is one act of the scenario, of a random fault or of a person, such as "hold this message". It can wait for
//! a *condition* about the cluster, such as "S1 leads". A *large step* takes several rounds of messages. The *audit* is
//! the last phase of a run, in which a client reads every key.
//!
//! This code runs for every event. So the most frequent ones take a short path: messages, alarms, and *notes*, which
//! are a node's reports of its own state.

use super::Scheduler;
use raftbox_event::{
    Cause, Decision, DiskEncounter, Effect, Event, FailedLookup, MessageName, Micros, NodeId, SyncedBytes,
};
use raftbox_observe::Observed;

impl Scheduler {
    /// Schedules the results of an event. The caller leaves out a cause that the world has ignored.
    #[inline]
    pub fn observe(&mut self, observed: &Observed<'_>) {
        if self.large_steps.observes_events() {
            self.large_steps.observe(observed, &mut self.timeline);
        }

        match *observed.event {
            // Of all notes, only these concern a disk.
            Event::Effect(ref note) if SyncedBytes::of(note).is_some() || DiskEncounter::of(note).is_some() => {
                return self.observe_less_frequent(observed);
            }
            Event::Effect(ref note) if let Some(lookup) = FailedLookup::of(note) => {
                self.nodes.observe_error(lookup.node);
            }
            Event::Effect(Effect::Note { .. }) | Event::Cause(Cause::Deliver { .. } | Cause::Wake { .. }) => {}
            Event::Effect(Effect::Sent { message, bytes, .. }) => self.observe_send(observed.at, message, bytes.len()),
            Event::Effect(Effect::WakeAt { node, alarm, at: local_time }) => {
                self.nodes.observe_alarm(observed.at, node, alarm, local_time, &mut self.timeline);
            }
            _ => return self.observe_less_frequent(observed),
        }

        if self.step_list.quantities().is_some() {
            self.update_quantities_and_programs(observed);
        }
    }

    /// Observes the events of disks, clients and faults.
    fn observe_less_frequent(&mut self, observed: &Observed<'_>) {
        self.disks.track_writes(observed.event);
        match observed.event {
            Event::Cause(cause) => self.observe_cause(observed.at, cause),
            Event::Effect(effect) => self.observe_effect(observed.at, effect),
        }

        // An expected reply is a condition, so the quantities must see the event first.
        if self.step_list.quantities().is_some() {
            self.update_quantities_and_programs(observed);
        }
        if let Some(client) = observed.event.client() {
            self.step_list.track_request(client, self.workload.step_of(client));
        }
    }

    /// Updates the quantities that a scenario's conditions ask for. A run of programs always has them.
    #[inline(never)]
    fn update_quantities_and_programs(&mut self, observed: &Observed<'_>) {
        let targets = self.targets();
        // Healing must not change the conditions that the scenario expects.
        if !self.is_healed {
            self.step_list.update_quantities(observed, targets);
        }
        self.programs.observe(observed, targets, &mut self.step_list, &mut self.timeline);

        if !self.programs.awaits_setup() && self.step_list.begin_faults_if_ready(observed.at, &mut self.timeline) {
            self.programs.announce_faults(&self.step_list, &mut self.timeline);
        }
    }

    #[inline]
    fn observe_cause(&mut self, at: Micros, cause: &Cause) {
        let queue = self.timeline.queue_mut();
        match *cause {
            Cause::Boot { node, .. } => {
                self.nodes.observe_boot(node);
                self.disks.observe_boot(node);
            }
            Cause::Crash { node } => self.observe_down(at, node),
            Cause::Decide { node, decision: Decision::Crash, .. } => {
                self.nodes.observe_crash_point(node);
                self.observe_down(at, node);
            }
            Cause::Pause { node } => self.nodes.observe_pause(node),
            Cause::Resume { node } => self.nodes.observe_resume(at, node, self.messages.network_mut(), queue),
            Cause::Clock { node, jump, ppm } => self.nodes.observe_clock(at, node, jump, ppm),
            // The operator, a simulated administrator, kills its own program when a request times out. That is no
            // fault.
            Cause::Signal { node, .. } if !self.programs.is_operator(node) => self.nodes.observe_signal(node),

            Cause::Decide { node, decision: Decision::Failed { .. }, .. } => self.nodes.observe_error(node),
            Cause::Synced { node, status, .. } if status != 0 => self.nodes.observe_error(node),
            Cause::Link { from, to, up } => self.messages.network_mut().set(from, to, up),

            Cause::Request { client, operation, attempt, .. } => {
                self.workload.observe_request(at, client, operation, attempt, queue);
            }
            Cause::ClientTimeout { client, last, .. } => {
                self.workload.observe_timeout(at, client, last, queue);
                self.start_audit_if_ready();
            }
            _ => {}
        }
    }

    #[inline]
    fn observe_effect(&mut self, at: Micros, effect: &Effect<'_>) {
        match *effect {
            Effect::Received { client, operation, body } => {
                let keys_read_before = self.workload.audited();
                self.workload.observe_reply(at, client, operation, body, self.timeline.queue_mut());
                if self.workload.audited() > keys_read_before {
                    self.ending.observe_read(at);
                }
                self.start_audit_if_ready();
                self.finish_audit_if_complete();
            }
            Effect::Sync { node, sync, .. } | Effect::SyncFile { node, sync, .. } => {
                if let Some(postponed_step) = self.disks.observe_sync(at, node, sync, &self.nodes, &mut self.timeline) {
                    self.perform(postponed_step);
                }
            }
            Effect::Halted { node, .. } | Effect::Trapped { node } => self.observe_down(at, node),
            Effect::Exited { node, code } => {
                self.nodes.observe_exit(node);
                self.programs.observe_exit(at, node, code, &self.nodes, &mut self.timeline);
            }
            Effect::Note { node, .. }
                if let Some(call) = DiskEncounter::of(effect).and_then(DiskEncounter::failed_call) =>
            {
                self.nodes.observe_error(node);
                self.disks.observe_failed_call(node, call);
            }

            // `observe` has handled them.
            Effect::Sent { .. } | Effect::WakeAt { .. } => {}
            Effect::Write { .. }
            | Effect::Truncate { .. }
            | Effect::Note { .. }
            | Effect::Moot { .. }
            | Effect::Printed { .. }
            | Effect::Connection { .. } => {}
        }
    }

    fn observe_down(&mut self, at: Micros, node: NodeId) {
        self.nodes.observe_down(at, node, self.messages.network_mut(), &mut self.timeline);
        self.disks.observe_down(node);
    }

    fn observe_send(&mut self, at: Micros, message: MessageName, size: usize) {
        self.ending.observe_send(at, message.to, size);
        if self.large_steps.is_holding() {
            self.large_steps.hold_message(message, size);
        } else {
            self.messages.send(at, message, size, &self.nodes, &mut self.timeline);
            self.apply_earlier_steps_to(message);
        }
    }
}
