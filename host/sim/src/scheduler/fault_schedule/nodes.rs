//! Draws the random faults of single nodes: crashes, pauses, signals and bad clocks.
//!
//! Each method reads the settings of its kind from the scenario, and adds the steps of each occurrence to the schedule.
//! A *step* is one instruction with its time, such as "at 1.4 s pause S3". A *turn* is one call into a node.

use super::schedule::{HALF, Schedule, random_crash_point};
use raftbox_event::Micros;
use raftbox_event::draw::{Concern, Draw};
use raftbox_scenario::FaultKind;
use raftbox_scenario::step::{Act, Jump, Target};

/// The key of the draws for the first state of the clocks.
const INITIAL_CLOCK_KEY: u64 = 6;

/// The longest time from a boot to a repeated crash, and from that to the next boot.
const REPEAT_GAP_MAX: Micros = 300_000;

impl Schedule<'_> {
    /// A node crashes, between two turns or in the middle of one, and restarts.
    pub(super) fn draw_crashes(&mut self) {
        let Some(spec) = &self.scenario.faults.crash else { return };
        self.recur(FaultKind::Crash, spec.every, |schedule, mut at, draw| {
            let node = schedule.random_target(draw);
            let downtime = draw.within(spec.lasts.range());
            let is_within_turn = draw.happens(spec.within_turn);
            let point = random_crash_point(draw);
            schedule.act_at(at, Act::Crash(node, if is_within_turn { Some(point) } else { None }));
            at += downtime;
            schedule.end_at(at, Act::Restart(node, None));

            // It may crash again while it recovers.
            while draw.happens(spec.again) {
                at += draw.below(REPEAT_GAP_MAX);
                if at >= schedule.window_end() {
                    break;
                }
                schedule.act_at(at, Act::Crash(node, None));
                at += draw.below(REPEAT_GAP_MAX);
                schedule.end_at(at, Act::Restart(node, None));
            }
        });
    }

    /// A node takes no turns for a while.
    pub(super) fn draw_pauses(&mut self) {
        let Some(spec) = &self.scenario.faults.pause else { return };
        self.recur(FaultKind::Pause, spec.every, |schedule, at, draw| {
            let node = schedule.random_target(draw);
            let duration = draw.within(spec.lasts.range());
            schedule.act_at(at, Act::Pause(node));
            schedule.end_at(at + duration, Act::Resume(node));
        });
    }

    /// A program gets SIGKILL or SIGTERM, and is restarted.
    pub(super) fn draw_signals(&mut self) {
        let faults = &self.scenario.faults;
        for (kind, spec) in [(FaultKind::Kill, &faults.kill), (FaultKind::Terminate, &faults.terminate)] {
            let Some(spec) = spec else { continue };
            self.recur(kind, spec.every, |schedule, at, draw| {
                let node = schedule.random_target(draw);
                let downtime = draw.within(spec.lasts.range());
                if kind == FaultKind::Kill {
                    schedule.act_at(at, Act::Kill(node));
                    schedule.end_at(at + downtime, Act::Restart(node, None));
                } else {
                    // A program that has not exited by the time of its restart is killed.
                    schedule.act_at(at, Act::Terminate(node));
                    schedule.end_in_order(at + downtime, [Act::Kill(node), Act::Restart(node, None)]);
                }
            });
        }
    }

    /// Gives each clock an offset and a drift at time 0. These steps belong to no fault.
    pub(super) fn draw_initial_clocks(&mut self) {
        let spec = &self.scenario.clock;
        if spec.drift == 0 && spec.ahead.high.0 == 0 {
            return;
        }
        for node in 1..=self.scenario.nodes {
            let mut draw = Draw::new(self.seed, Concern::Clock, [INITIAL_CLOCK_KEY, u64::from(node), 0]);
            let offset = i64::try_from(draw.within(spec.ahead.range())).expect("a span is at most a day");
            self.act_at(0, Act::Clock(Target::Node(node), Jump(offset), random_drift(&mut draw, spec.drift)));
        }
    }

    /// A clock jumps forward or backward, and gets a new drift.
    pub(super) fn draw_clock_jumps(&mut self) {
        let Some(spec) = &self.scenario.faults.clock else { return };
        self.recur(FaultKind::Clock, spec.every, |schedule, at, draw| {
            let node = schedule.random_target(draw);
            let distance = i64::try_from(draw.within(spec.jump.range())).expect("a span is at most a day");
            let jump = if draw.happens(HALF) { distance } else { -distance };
            schedule.act_at(at, Act::Clock(node, Jump(jump), random_drift(draw, spec.drift)));
        });
    }
}

/// Draws a drift of at most `ppm_max` parts per million, fast or slow.
fn random_drift(draw: &mut Draw, ppm_max: u32) -> i32 {
    let above_slowest = draw.below(2 * u64::from(ppm_max) + 1);
    i32::try_from(i128::from(above_slowest) - i128::from(ppm_max)).expect("drift is small")
}
