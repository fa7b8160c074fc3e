//! Draws the random faults of disks.
//!
//! Stalls and reported errors can hit any node. A fault that loses data only hits a *victim*: one of the nodes that may
//! be damaged permanently, by default a minority. Some seeds have none.
//!
//! Each method reads the settings of its kind from the scenario, and adds the steps of each occurrence to the schedule.

use super::schedule::{HALF, Schedule, random_call_number, random_index};
use raftbox_event::draw::Draw;
use raftbox_event::units::Ratio;
use raftbox_event::{FileCall, NodeId};
use raftbox_scenario::step::{Act, Damage, Syncs, Target};
use raftbox_scenario::{FaultKind, Recurring};

/// The share of failing reads and opens that begin with a restart of their server.
const RESTARTS_FOR_CALL: Ratio = Ratio { times: 3, of: 4 };

impl Schedule<'_> {
    /// A disk completes no sync for a while.
    pub(super) fn draw_stalls(&mut self) {
        let Some(spec) = &self.scenario.faults.stall else { return };
        self.recur(FaultKind::Stall, spec.every, |schedule, at, draw| {
            let node = schedule.random_target(draw);
            let duration = draw.within(spec.lasts.range());
            schedule.act_at(at, Act::Stall(Syncs::Of(node)));
            schedule.end_at(at + duration, Act::Complete(Syncs::Of(node)));
        });
    }

    /// A sync fails, a write fails, or a disk is full.
    pub(super) fn draw_disk_errors(&mut self) {
        let faults = &self.scenario.faults;
        self.draw_errors(FaultKind::SyncFails, faults.sync_fails.as_ref(), |node| Act::Fail(Syncs::Of(node)));
        self.draw_errors(FaultKind::WriteFails, faults.write_fails.as_ref(), |node| Act::Disk(node, Damage::FailWrite));
        self.draw_errors(FaultKind::Full, faults.full.as_ref(), |node| Act::Disk(node, Damage::Fill(true)));
    }

    fn draw_errors(&mut self, kind: FaultKind, spec: Option<&Recurring>, break_disk: fn(Target) -> Act) {
        let Some(spec) = spec else { return };
        self.recur(kind, spec.every, |schedule, at, draw| {
            let node = schedule.random_target(draw);
            let duration = draw.within(spec.lasts.range());
            schedule.act_at(at, break_disk(node));

            // The node halts when it notices the failure, so it needs a restart.
            let make_room = Act::Disk(node, Damage::Fill(false));
            schedule.end_in_order(at + duration, [make_room, Act::Restart(node, None)]);
        });
    }

    /// A read or an `open` of a program fails.
    pub(super) fn draw_failing_calls(&mut self) {
        let scenario = self.scenario;
        let faults = &scenario.faults;
        for (call, spec) in [(FileCall::Read, &faults.read_fails), (FileCall::Open, &faults.open_fails)] {
            let Some(spec) = spec else { continue };
            self.recur(FaultKind::of_call(call), spec.every, |schedule, at, draw| {
                let victim = schedule.random_node(draw);
                let node = Target::Node(victim);
                schedule.act_at(at, Act::FailCall(node, call, random_call_number(draw)));

                // Most servers read their files only when they start.
                let may_kill =
                    [FaultKind::Crash, FaultKind::Kill].into_iter().all(|kind| scenario.allows(victim, kind));
                if may_kill && draw.happens(RESTARTS_FOR_CALL) {
                    schedule.act_at(at + 1, Act::Kill(node));
                    schedule.end_at(at + 2, Act::Restart(node, None));
                }
                // The server may stop at the error, so it gets a restart. The microsecond offsets keep the steps in
                // order.
                schedule.end_at(at + 3 + draw.within(spec.lasts.range()), Act::Restart(node, None));
            });
        }
    }

    /// A durable byte changes. The step chooses it when it runs, among the bytes whose corruption the node can detect.
    pub(super) fn draw_rot(&mut self) {
        let scenario = self.scenario;
        let Some(spec) = &scenario.faults.rot else { return };
        if self.damageable.is_empty() {
            return;
        }

        self.recur(FaultKind::Rot, spec.every, |schedule, at, draw| {
            let victim = schedule.random_victim(draw);
            let node = Target::Node(victim);
            schedule.act_at(at, Act::Disk(node, Damage::Rot(None)));

            // A program reads from the page cache, so it sees the damage only after a crash.
            let may_crash = scenario.faults.crash.is_some() && !scenario.spares(victim, FaultKind::Crash);
            if scenario.has_programs() && may_crash && draw.happens(HALF) {
                schedule.act_at(at + 1, Act::Crash(node, None));
                schedule.end_at(at + 2, Act::Restart(node, None));
            }
        });
    }

    /// Draws the faults of disks that no Raft node promises to survive.
    pub(super) fn draw_fatal_disk_faults(&mut self) {
        if !self.damageable.is_empty() {
            self.draw_misdirected_writes();
            self.draw_lies();
            self.draw_wipes();
            self.draw_swaps();
        }
    }

    /// A write goes to the wrong offset.
    fn draw_misdirected_writes(&mut self) {
        let Some(spec) = &self.scenario.faults.misdirect else { return };
        self.recur(FaultKind::Misdirect, spec.every, |schedule, at, draw| {
            let node = Target::Node(schedule.random_victim(draw));
            schedule.act_at(at, Act::Disk(node, Damage::Misdirect));
        });
    }

    /// A disk confirms syncs without making anything durable. A crash at the end reveals that.
    fn draw_lies(&mut self) {
        let Some(spec) = &self.scenario.faults.lie else { return };
        self.recur(FaultKind::Lie, spec.every, |schedule, at, draw| {
            let duration = draw.within(spec.lasts.range());
            let node = Target::Node(schedule.random_victim(draw));
            let stop_lying = Act::Disk(node, Damage::Lie(false));
            schedule.act_at(at, Act::Disk(node, Damage::Lie(true)));
            schedule.end_in_order(at + duration, [Act::Crash(node, None), stop_lying, Act::Restart(node, None)]);
        });
    }

    /// A node crashes, and restarts with an empty disk.
    fn draw_wipes(&mut self) {
        let Some(spec) = &self.scenario.faults.wipe else { return };
        self.recur(FaultKind::Wipe, spec.every, |schedule, at, draw| {
            let downtime = draw.within(spec.lasts.range());
            let node = Target::Node(schedule.random_victim(draw));
            schedule.act_at(at, Act::Crash(node, None));
            schedule.end_in_order(at + downtime, [Act::Disk(node, Damage::Wipe), Act::Restart(node, None)]);
        });
    }

    /// Two nodes crash, and each restarts with the disk of the other.
    fn draw_swaps(&mut self) {
        let Some(spec) = &self.scenario.faults.swap else { return };
        self.recur(FaultKind::Swap, spec.every, |schedule, at, draw| {
            let downtime = draw.within(spec.lasts.range());
            let first = Target::Node(schedule.random_victim(draw));
            let second = Target::Node(schedule.random_victim(draw));
            if first == second {
                return;
            }

            schedule.act_at(at, Act::Crash(first, None));
            schedule.act_at(at, Act::Crash(second, None));
            let swap = Act::Disk(first, Damage::Swap(second));
            schedule.end_in_order(at + downtime, [swap, Act::Restart(first, None), Act::Restart(second, None)]);
        });
    }

    /// Draws a victim. The caller has checked that there is one.
    fn random_victim(&self, draw: &mut Draw) -> NodeId {
        self.damageable[random_index(draw, self.damageable.len())]
    }
}
