//! Performs steps about nodes, clocks, links and clients.
//!
//! A step becomes causes, which are applied before anything else, or it changes a later event. If there is nothing to act on, its
//! author gets a remark. Steps about messages, syncs, disks and elections have files of their own.

use super::queue::Item;
use super::script::{Number, Origin, no_alarm};
use super::{Action, Scheduler};
use crate::world::injector::Injection;
use raftbox_event::crash_point::CrashPoint;
use raftbox_event::{Cause, Endpoint, NodeId, Signal};
use raftbox_scenario::step::{Act, Ask, Name, Survive, Target, isolated, separated};

/// Whether a step did something, or the reason why not.
pub(super) type Done = Result<(), String>;

impl Scheduler {
    pub(super) fn perform(&mut self, number: Number) {
        let act = self.script.take(number).act.clone();
        self.chain(number, &act);
        self.schedule_next_step(Some(number));
        if self.healed && self.script.origin(number) != Origin::Intervention {
            // The fault window is over: nothing breaks after it.
            self.script.skip(number, "the fault window had ended");
            return;
        }
        if self.healed {
            self.extend_run();
        }
        self.performing = number;
        let done = self.act(&act);
        if !matches!(act, Act::Large(_)) {
            self.finish_step(number, done);
        }
        self.audit();
    }

    /// Schedules the step after `taken`, if it waits for its predecessor. With `None`, does so for the first step.
    pub(super) fn schedule_next_step(&mut self, taken: Option<Number>) {
        if !self.large.continues(taken)
            && let Some((wait, number, hash)) = self.script.next(taken)
        {
            self.queue.push(self.now + wait, Item::Step(number, hash));
        }
    }

    fn act(&mut self, act: &Act) -> Done {
        let target = if let Act::Operate(task) = act { task.target() } else { act.target() };
        if self.programs.is_some() && target == Some(Target::Leader) && self.leader().is_none() {
            return Err("no server has logged that it leads; `log.leader` names such a line".into());
        }
        match act {
            Act::Terminate(target) => self.signal(self.target(*target), Signal::Terminate),
            Act::Crash(target, moment) => self.crash(self.target(*target), *moment),
            Act::Restart(target, survive) => self.restart(self.target(*target), *survive),
            Act::Pause(target) => self.pause(self.target(*target)),
            Act::Resume(target) => self.resume_node(self.target(*target)),
            Act::Cut(from, to) => changes(self.links(from, to, false), "these links are already cut"),
            Act::Heal(from, to) if from.is_empty() && to.is_empty() => {
                changes(self.heal_links(|_, _| true), "no link is cut")
            }
            Act::Heal(from, to) => changes(self.links(from, to, true), "none of these links is cut"),
            Act::Partition(groups) => self.partition(groups),
            Act::Isolate(target, with) => self.isolate(self.target(*target), *with),
            Act::Clock(target, jump, ppm) => {
                let node = self.target(*target);
                self.node(node).waits = None;
                self.apply(Cause::Clock { node, jump: jump.0, ppm: *ppm });
                Ok(())
            }
            Act::Timeout(target) => self.time_out(self.target(*target)),
            Act::Elect(target) => self.elect(self.target(*target)),
            Act::SplitVote(targets) => self.split_vote(targets),
            Act::Disk(target, damage) => self.damage(self.target(*target), *damage),
            Act::Kill(target) => self.signal(self.target(*target), Signal::Kill),
            Act::Expect(fact) => {
                self.script.expect(self.performing, fact);
                Ok(())
            }
            Act::Large(step) => {
                self.queue_large(*step);
                Ok(())
            }
            Act::Hold(messages) => self.hold(messages),
            Act::Release(from, to) => self.release(from, to),
            Act::Deliver(name) => self.deliver(*name),
            Act::Drop(name) => self.lose(*name),
            Act::Delay(messages, later) => self.delay(messages, *later),
            Act::Duplicate(name, later) => self.duplicate(*name, *later),
            Act::Alter(name, alteration) => self.alter(*name, *alteration),
            Act::Stall(syncs) => self.stall(*syncs),
            Act::Complete(syncs) => self.complete(*syncs),
            Act::Fail(syncs) => self.fail(*syncs),
            Act::Operate(_) => self.operate(act),
            Act::Request(..) if self.programs.is_some() => self.operate(act),
            Act::Request(client, ask, target) => {
                if let Some(answer) = act.expects() {
                    self.script.awaits(self.performing, *client, answer);
                }
                self.request(*client, ask, target.map(|target| self.target(target)));
                Ok(())
            }
        }
    }

    /// The leader as the clients know it, or as the logs of programs report it.
    pub(super) fn leader(&self) -> Option<NodeId> {
        if self.programs.is_some() { self.facts()?.elected() } else { self.workload.leader() }
    }

    pub(super) fn target(&self, target: Target) -> NodeId {
        match target {
            Target::Node(node) => node,
            Target::Leader => self.leader().unwrap_or(1),
            Target::Crashed => self.crashed.unwrap_or(1),
        }
    }

    /// Resolves each target to a node.
    pub(super) fn targets(&self, targets: &[Target]) -> Vec<NodeId> {
        targets.iter().map(|target| self.target(*target)).collect()
    }

    /// Checks that a node is up. The error is the reason to ignore the step.
    pub(super) fn is_up(&mut self, node: NodeId) -> Done {
        if self.node(node).up { Ok(()) } else { Err(format!("S{node} is down")) }
    }

    fn crash(&mut self, node: NodeId, moment: Option<CrashPoint>) -> Done {
        // A node that was never booted may yet crash in its first turn.
        if moment.is_none() || self.node(node).boot > 0 || self.is_off(node) {
            self.is_up(node)?;
        }
        match moment {
            Some(moment) => {
                self.report_missed_crash(node);
                self.node(node).armed = Some((self.performing, moment));
                self.inject(Injection::Crash(node, moment));
            }
            None => self.apply(Cause::Crash { node }),
        }
        Ok(())
    }

    /// Cancels a pending crash within a turn.
    pub(super) fn disarm(&mut self, node: NodeId) {
        self.report_missed_crash(node);
        self.inject(Injection::NoCrash(node));
    }

    fn report_missed_crash(&mut self, node: NodeId) {
        if let Some((step, moment)) = self.node(node).armed.take() {
            self.script.ignore(step, &format!("no turn of S{node} reached {}", moment.in_words()));
        }
    }

    fn restart(&mut self, node: NodeId, survive: Option<Survive>) -> Done {
        if self.programs.is_some() && self.node(node).boot == 0 {
            return Err(format!("S{node} has not started yet"));
        }
        if self.is_off(node) {
            return Err(format!("the operator has shut S{node} down"));
        }
        self.disarm(node);
        let Some(cause) = self.boot(node, survive) else { return Err(format!("S{node} is up")) };
        self.apply(cause);
        Ok(())
    }

    fn signal(&mut self, node: NodeId, signal: Signal) -> Done {
        self.is_up(node)?;
        if self.node(node).paused || self.node(node).has_exited {
            return Err(format!("S{node} is not running"));
        }
        self.apply(signal.to(node));
        Ok(())
    }

    fn pause(&mut self, node: NodeId) -> Done {
        self.is_up(node)?;
        if self.node(node).paused {
            return Err(format!("S{node} is already paused"));
        }
        self.apply(Cause::Pause { node });
        Ok(())
    }

    fn resume_node(&mut self, node: NodeId) -> Done {
        if !self.node(node).paused {
            return Err(format!("S{node} is not paused"));
        }
        self.apply(Cause::Resume { node });
        Ok(())
    }

    /// Cuts or heals the links from `from` to `to`. Returns whether any link changed.
    pub(super) fn links(&mut self, from: &[Name], to: &[Name], up: bool) -> bool {
        let mut changed = false;
        for from in from {
            for to in to {
                if from != to && self.network.is_up(from.0, to.0) != up {
                    self.apply(Cause::Link { from: from.0, to: to.0, up });
                    changed = true;
                }
            }
        }
        changed
    }

    /// Heals the cut links for which `heals` returns `true`. Returns whether there were any.
    pub(super) fn heal_links(&mut self, heals: impl Fn(Endpoint, Endpoint) -> bool) -> bool {
        let mut cuts = self.network.cuts();
        cuts.retain(|(from, to)| heals(*from, *to));
        for (from, to) in &cuts {
            self.apply(Cause::Link { from: *from, to: *to, up: true });
        }
        !cuts.is_empty()
    }

    /// Cuts the links between these groups. Returns whether one of them was up.
    fn separate(&mut self, groups: &[Vec<Name>]) -> bool {
        separated(groups).fold(false, |changed, (from, to)| self.links(from, to, false) || changed)
    }

    fn partition(&mut self, groups: &[Vec<Name>]) -> Done {
        changes(self.separate(groups), "these groups are already separated")
    }

    fn isolate(&mut self, first: NodeId, with: u32) -> Done {
        let groups = isolated(first, with, self.servers);
        changes(!groups[1].is_empty(), "no node is left on the other side")?;
        changes(self.separate(&groups), "these nodes are already separated")
    }

    /// Advances a node's clock to its alarm.
    pub(super) fn time_out(&mut self, node: NodeId) -> Done {
        let now = self.now;
        let tracker = self.node(node);
        let Some((alarm, _)) = tracker.alarm else {
            self.is_up(node)?;
            return Err(no_alarm(node));
        };
        let ahead = i128::from(alarm) - i128::from(tracker.clock.local(now));
        let (jump, ppm) = (i64::try_from(ahead).unwrap_or(0), tracker.ppm);
        self.apply(Cause::Clock { node, jump, ppm });
        Ok(())
    }

    fn request(&mut self, client: u32, ask: &Ask, node: Option<NodeId>) {
        self.workload.want(client, self.performing, ask.clone(), node);
        let cause = self.workload.ask_now(client);
        self.ready.extend(cause.map(Action::Apply));
    }

    /// At the end of the run, adds remarks for steps that never took effect or are still in effect.
    pub(super) fn close(&mut self) {
        self.dismiss_operator();
        for step in self.script.untaken() {
            let why = self.script.waited_for(step);
            self.script.skip(step, &why);
        }
        (1..=self.servers).for_each(|node| self.report_missed_crash(node));
        for step in self.message_overrides.ahead() {
            self.script.ignore(step, "no such message was sent");
        }
        for step in self.sync_overrides.unmet() {
            self.script.ignore(step, "no such sync was started");
        }
        for step in self.workload.unasked() {
            self.script.ignore(step, "the client still waited for the reply to an earlier request");
        }
        for step in self.message_overrides.holders().into_iter().chain(self.sync_overrides.holders()) {
            self.script.remark(step, "still in effect when the run ended");
        }
    }
}

/// The result of a step that changes something, or else does nothing for the reason `otherwise`.
fn changes(changed: bool, otherwise: &str) -> Done {
    if changed { Ok(()) } else { Err(otherwise.into()) }
}
