//! Performs the steps about single nodes: crashes, pauses, signals and changes of clocks.
//!
//! A *step* is one instruction of a scenario, or a part of a random fault. Each method checks that its step has
//! something to act on, and puts causes on the timeline. A node changes only when the world has applied them. An error
//! is the reason why the step does nothing, for its author.
//!
//! A *cause* is an input of the simulated world, a *turn* is one call into a node, and an *alarm* is a node's timer.

use super::Nodes;
use crate::scheduler::step_list::{StepId, StepList, StepResult};
use crate::scheduler::timeline::Timeline;
use crate::world::injector::Injection;
use raftbox_event::clock::Clock;
use raftbox_event::crash_point::CrashPoint;
use raftbox_event::{Cause, Micros, NodeId, Signal};

/// The factor by which a drift of [`Clock::PPM_MIN`] slows a clock.
const SLOWDOWN: Micros = 1_000;

impl Nodes {
    pub(crate) fn require_up(&self, node: NodeId) -> StepResult {
        if self[node].is_up { Ok(()) } else { Err(format!("S{node} is down")) }
    }

    pub(crate) fn require_alarm(&self, node: NodeId) -> StepResult {
        if self[node].alarm.is_some() { Ok(()) } else { Err(format!("S{node} has set no alarm")) }
    }

    pub(crate) fn crash(&self, node: NodeId, timeline: &mut Timeline) -> StepResult {
        self.require_up(node)?;
        timeline.apply(Cause::Crash { node });
        Ok(())
    }

    pub(crate) fn crash_if_up(&self, node: NodeId, timeline: &mut Timeline) {
        if self[node].is_up {
            timeline.apply(Cause::Crash { node });
        }
    }

    /// Makes a node crash in the middle of the next turn that reaches `point`. That replaces any pending crash.
    pub(crate) fn set_pending_crash(
        &mut self,
        node: NodeId,
        point: CrashPoint,
        step: StepId,
        step_list: &mut StepList,
        timeline: &mut Timeline,
    ) {
        self.report_missed_crash(node, step_list);
        self.nodes[node].pending_crash = Some((step, point));
        timeline.inject(Injection::Crash(node, point));
    }

    pub(crate) fn cancel_pending_crash(&mut self, node: NodeId, step_list: &mut StepList, timeline: &mut Timeline) {
        self.report_missed_crash(node, step_list);
        timeline.inject(Injection::NoCrash(node));
    }

    /// Forgets the pending crash of a node, if it has one, and reports its step as ignored.
    pub(crate) fn report_missed_crash(&mut self, node: NodeId, step_list: &mut StepList) {
        if let Some((step, point)) = self.nodes[node].pending_crash.take() {
            step_list.report_ignored(step, &format!("no turn of S{node} reached {}", point.in_words()));
        }
    }

    pub(crate) fn has_pending_crash(&self) -> bool {
        self.iter().any(|node| node.pending_crash.is_some())
    }

    pub(crate) fn send_signal(&self, node: NodeId, signal: Signal, timeline: &mut Timeline) -> StepResult {
        self.require_up(node)?;
        if self[node].is_paused || self[node].has_exited {
            return Err(format!("S{node} is not running"));
        }
        timeline.apply(signal.to(node));
        Ok(())
    }

    pub(crate) fn pause(&self, node: NodeId, timeline: &mut Timeline) -> StepResult {
        self.require_up(node)?;
        if self[node].is_paused {
            return Err(format!("S{node} is already paused"));
        }
        timeline.apply(Cause::Pause { node });
        Ok(())
    }

    pub(crate) fn resume(&self, node: NodeId, timeline: &mut Timeline) -> StepResult {
        if !self[node].is_paused {
            return Err(format!("S{node} is not paused"));
        }
        timeline.apply(Cause::Resume { node });
        Ok(())
    }

    /// Makes a clock jump, and gives it a lasting drift.
    pub(crate) fn set_clock(&mut self, node: NodeId, jump: i64, ppm: i32, timeline: &mut Timeline) {
        self.forget_drift_to_restore(node);
        timeline.apply(Cause::Clock { node, jump, ppm });
    }

    /// Advances a node's clock to its alarm.
    pub(crate) fn time_out(&self, node: NodeId, timeline: &mut Timeline) -> StepResult {
        let Some(jump) = self.jump_to_alarm(node, timeline.now(), 0) else {
            self.require_up(node)?;
            return self.require_alarm(node);
        };
        timeline.apply(Cause::Clock { node, jump, ppm: self[node].drift_ppm });
        Ok(())
    }

    /// Makes a node's alarm ring after `delay`. Meanwhile its clock shows that the alarm is almost due.
    ///
    /// The clock jumps to just before the alarm, and then runs slowly until the node sets its alarm again or goes down.
    ///
    /// ```text
    /// The clock shows 100 ms, the alarm is set for 300 ms, and `delay` is 80 ms.
    /// The clock jumps to 299.92 ms. Its remaining 0.08 ms take 80 ms.
    /// ```
    pub(crate) fn postpone_alarm(&mut self, node: NodeId, delay: Micros, timeline: &mut Timeline) {
        let Some(jump) = self.jump_to_alarm(node, timeline.now(), delay.div_ceil(SLOWDOWN)) else { return };
        let state = &mut self.nodes[node];
        state.drift_to_restore.get_or_insert(state.drift_ppm);
        timeline.apply(Cause::Clock { node, jump, ppm: Clock::PPM_MIN });
    }

    /// Returns the jump that brings a node's clock to `margin` before its alarm, if it has one.
    fn jump_to_alarm(&self, node: NodeId, now: Micros, margin: Micros) -> Option<i64> {
        let state = &self[node];
        let jump = i128::from(state.alarm?.local_time) - i128::from(state.clock.local(now)) - i128::from(margin);
        Some(i64::try_from(jump).unwrap_or(0))
    }

    /// Keeps the end of [`postpone_alarm`](Self::postpone_alarm) from bringing an earlier drift back.
    pub(crate) fn forget_drift_to_restore(&mut self, node: NodeId) {
        self.nodes[node].drift_to_restore = None;
    }

    pub(crate) fn end_drift_and_pause(&self, node: NodeId, timeline: &mut Timeline) {
        if self[node].drift_ppm != 0 {
            timeline.apply(Cause::Clock { node, jump: 0, ppm: 0 });
        }
        if self[node].is_paused {
            timeline.apply(Cause::Resume { node });
        }
    }
}
