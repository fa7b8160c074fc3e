//! Schedules the results of events: a sent message is delivered or lost, a sync completes, an alarm rings.

use super::queue::Item;
use super::{NodeTracker, Scheduler};
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::{Cause, Decision, Effect, Event, Input, MessageName, Micros, NodeId, SyncedBytes};
use raftbox_observe::{Observed, unsynced};
use raftbox_scenario::step::{Sync, Target};

impl Scheduler {
    /// Schedules the results of an event. The caller leaves out the steps whose cause was ignored.
    #[inline]
    pub fn observe(&mut self, observed: &Observed<'_>) {
        let at = observed.at;
        if self.large.follows_nodes {
            self.follow_large(observed);
        }
        match *observed.event {
            Event::Effect(ref note) if SyncedBytes::of(note).is_some() => return self.observe_other(observed),
            Event::Effect(Effect::Note { .. }) | Event::Cause(Cause::Deliver { .. } | Cause::Wake { .. }) => {}
            Event::Effect(Effect::Sent { message, bytes, .. }) => self.schedule_message(at, message, bytes),
            Event::Effect(Effect::WakeAt { node, alarm, at: local }) => self.schedule_alarm(at, node, alarm, local),
            _ => return self.observe_other(observed),
        }
        if self.script.facts().is_some() {
            self.update_facts(observed);
        }
    }

    /// Observes the less frequent events: those of disks, clients and faults.
    fn observe_other(&mut self, observed: &Observed<'_>) {
        unsynced::follow(&mut self.nodes, |node| &mut node.disk, observed.event);
        match observed.event {
            Event::Cause(cause) => self.observe_cause(observed.at, cause),
            Event::Effect(effect) => self.observe_effect(observed.at, effect),
        }
        if self.script.facts().is_some() {
            self.update_facts(observed);
        }
        if let Some(client) = observed.event.client() {
            self.script.settle(client, self.workload.step_of(client));
        }
    }

    #[inline(never)]
    fn update_facts(&mut self, observed: &Observed<'_>) {
        let targets = [self.target(Target::Leader), self.target(Target::Crashed)];
        self.script.observe(observed, self.healed, targets);
        if !cfg!(target_family = "wasm") {
            self.starts.observe(observed, targets, &mut self.queue);
            self.replicas.iter_mut().for_each(|replicas| replicas.observe(observed));
            self.follow_failpoints(observed);
            self.follow_operator(observed);
        }
        if !self.starts.awaits_setup() && self.script.faults_begin(observed.at) {
            self.announce_faults();
            let times = self.script.times().into_iter().filter(|(at, number, _)| self.script.is_deferred(*at, *number));
            times.for_each(|(at, number, hash)| self.queue.push(observed.at + at, Item::Step(number, hash)));
        }
    }

    fn schedule_message(&mut self, at: Micros, message: MessageName, bytes: &[u8]) {
        self.ending.observe_send(at, message.to, bytes.len());
        if self.large.is_holding {
            self.large.hold(message, bytes.len());
        } else {
            self.transmit(at, message, bytes.len());
        }
    }

    /// Gives a message to the network.
    #[inline]
    pub(super) fn transmit(&mut self, at: Micros, message: MessageName, bytes: usize) {
        let bytes = u32::try_from(bytes).expect("a message is at most 1 MiB");
        if let Some(alteration) = self.network.send(at, message, bytes, &mut self.queue) {
            self.corrupt(message, alteration);
        }
        if !self.message_overrides.is_idle() {
            self.apply_overrides(message);
        }
    }

    /// Schedules the alarm with this number, for the time `local` on the node's clock.
    fn schedule_alarm(&mut self, at: Micros, node: NodeId, alarm: u64, local: u64) {
        let NodeTracker { boot, clock, .. } = *self.node(node);
        let due = clock.rings(at, local).map(|rings| self.queue.due(rings, Item::Wake(node, boot, alarm)));
        self.set_alarm(node, due.map(|due| (local, due)));
        self.restore_clock(node);
    }

    #[inline]
    fn observe_cause(&mut self, at: Micros, cause: &Cause) {
        match cause.input() {
            Input::Boot { node, .. } => {
                let tracker = self.node(node);
                assert!(!tracker.up || tracker.has_exited, "the scheduler saw the end of a node's last boot");
                tracker.boot += 1;
                (tracker.up, tracker.paused, tracker.syncs, tracker.answers) = (true, false, 0, 0);
                (tracker.has_exited, tracker.had_fault, tracker.is_signalled) = (false, false, false);
                self.set_alarm(node, None);
            }
            Input::Crash { node } => self.down(at, node),
            Input::Decide { node, decision: Decision::Crash, .. } => {
                self.node(node).armed = None;
                self.down(at, node);
            }
            Input::Pause { node } => {
                assert!(self.node(node).takes_turns(), "the scheduler and the world agree that a node runs");
                self.node(node).paused = true;
                self.alarms.set(self.dense(node), None);
            }
            Input::Signal { node, .. } if !self.is_operator(node) => self.signalled(node),
            Input::Resume { node } => self.resume(at, node),
            Input::Decide { node, decision: Decision::Failed { .. }, .. } => self.node(node).had_fault = true,
            Input::Synced { node, status, .. } if status != 0 => self.node(node).had_fault = true,
            Input::Clock { node, jump, ppm } => {
                // The alarms of programs follow a clock that never jumps.
                let jump = if self.programs.is_some() { 0 } else { jump };
                let tracker = self.node(node);
                tracker.clock.set(at, jump, ppm);
                tracker.ppm = ppm;
                // The alarm rings at another time now, or never.
                let (clock, alarm) = (tracker.clock, tracker.alarm);
                self.set_alarm(node, alarm.and_then(|(alarm, due)| Some((alarm, due.moved(clock.rings(at, alarm)?)))));
            }
            Input::Link { from, to, up } => self.network.set(from, to, up),
            Input::Request { client, operation, attempt, .. } => {
                self.workload.observe_request(at, client, operation, attempt, &mut self.queue);
            }
            Input::ClientTimeout { client, last, .. } => {
                self.workload.observe_timeout(at, client, last, &mut self.queue);
                self.audit();
            }
            _ => {}
        }
    }

    /// Notes that a program got a signal, so that it is restarted if it ends.
    fn signalled(&mut self, node: NodeId) {
        (self.node(node).had_fault, self.node(node).is_signalled, self.crashed) = (true, true, Some(node));
    }

    #[inline]
    fn observe_effect(&mut self, at: Micros, effect: &Effect<'_>) {
        match *effect {
            Effect::Received { client, operation, body } => {
                let before = self.workload.audited();
                self.workload.observe_reply(at, client, operation, body, &mut self.queue);
                if self.workload.audited() > before {
                    self.ending.observe_read(at);
                }
                self.audit();
                self.end_audit();
            }
            Effect::Sync { node, sync, .. } | Effect::SyncFile { node, sync, .. } => {
                let boot = self.node(node).boot;
                assert!(self.node(node).up, "the scheduler knows that a node with a new sync is up");
                assert_eq!(self.node(node).syncs, sync, "the scheduler sees each sync of a boot, in order");
                self.node(node).syncs = sync + 1;
                let key = [u64::from(node), u64::from(boot), sync];
                let takes = Draw::new(self.seed, Concern::Sync, key).within(self.disk.of(node).0.range());
                // A disk answers in order, however long each sync takes.
                let answers = (at + takes + self.node(node).slow).max(self.node(node).answers + 1);
                self.node(node).answers = answers;
                self.queue.push(answers, Item::Synced(node, boot, sync));
                if let Some(step) = self.sync_overrides.asked(Sync { node, boot, n: sync }) {
                    self.perform(step);
                }
            }
            Effect::Halted { node, .. } | Effect::Trapped { node } => self.down(at, node),
            Effect::Exited { node, code } => self.exits(at, node, code),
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
}
