//! Draws the start and the victim of the fault `long`. The seed's mix has chosen its kind, aim and duration.
//!
//! It mostly aims at the leader. raftbox may be unable to see one, so a second step then hits a random server:
//!
//! ```text
//! at 1 s                stall leader     ignored while no server is known to have led
//! once elections = 0    stall S2         waits in vain if one is
//! at 13 s               complete S1, S2 and S3
//! ```

use super::lookups::random_failure;
use super::schedule::{HALF, Schedule, heal_all_links, random_index};
use raftbox_event::Micros;
use raftbox_event::draw::Draw;
use raftbox_scenario::FaultKind;
use raftbox_scenario::condition::Condition;
use raftbox_scenario::step::{Act, Syncs, Target, When};
use std::ops::Range;

impl Schedule<'_> {
    /// Adds the shorter faults that lead up to the long one, and then that one. Each follows the end of the last.
    pub(super) fn draw_long_fault(&mut self) {
        let Some(spec) = &self.scenario.faults.long else { return };
        let Some(kind) = spec.kind() else { return };
        let mut at = self.scenario.faults.from.0;
        for (number, duration) in (0..).zip(spec.durations()) {
            let (gap, mut draw) = self.gap_before(FaultKind::Long, number, spec.every);
            at += gap;
            if at < self.window_end() {
                self.add_long_fault(kind, spec.at_leader == Some(true), at..at + duration, &mut draw);
            }
            at += duration;
        }
    }

    fn add_long_fault(&mut self, kind: FaultKind, wants_leader: bool, period: Range<Micros>, draw: &mut Draw) {
        let Range { start: at, end: ends_at } = period;
        let scenario = self.scenario;
        let victims = scenario.victims_of_long(kind);
        let Some(member) = victims.get(random_index(draw, victims.len())).copied() else { return };

        // The leader is not known before the run, so each server must allow the fault.
        let aims_at_leader = wants_leader && victims.len() == scenario.nodes as usize;
        let possible_victims = if aims_at_leader { &victims[..] } else { &[member] };

        // A container loses its name if it stops, or leaves its network.
        let may_lose_name = matches!(kind, FaultKind::Crash | FaultKind::Partition)
            && possible_victims.iter().all(|node| scenario.allows(*node, FaultKind::LookupFails));
        let lookup_failure = (may_lose_name && draw.happens(HALF)).then(|| random_failure(draw));

        self.add_fault(FaultKind::Long, &mut |schedule| {
            schedule.begin_long_fault(at, Target::Node(member), aims_at_leader, |victim| harm(kind, victim));
            if let Some(failure) = lookup_failure {
                let lose_name = |victim| Act::Resolve(victim, failure);
                schedule.begin_long_fault(at, Target::Node(member), aims_at_leader, lose_name);
                schedule.end_failing_lookups(ends_at, possible_victims);
            }
            for node in possible_victims {
                schedule.end_at(ends_at, repair(kind, Target::Node(*node)));
            }
        });
    }

    fn begin_long_fault(&mut self, at: Micros, member: Target, aims_at_leader: bool, harm: impl Fn(Target) -> Act) {
        if aims_at_leader {
            self.act_at(at, harm(Target::Leader));
            self.add_step(When::Once(Condition::of_no_election()), harm(member));
        } else {
            self.act_at(at, harm(member));
        }
    }
}

fn harm(kind: FaultKind, victim: Target) -> Act {
    match kind {
        FaultKind::Stall => Act::Stall(Syncs::Of(victim)),
        FaultKind::Partition => Act::Isolate(victim, 0),
        FaultKind::Pause => Act::Pause(victim),
        FaultKind::Crash => Act::Crash(victim, None),
        _ => unreachable!("a scenario has only these long faults"),
    }
}

fn repair(kind: FaultKind, victim: Target) -> Act {
    match kind {
        FaultKind::Stall => Act::Complete(Syncs::Of(victim)),
        FaultKind::Partition => heal_all_links(),
        FaultKind::Pause => Act::Resume(victim),
        FaultKind::Crash => Act::Restart(victim, None),
        _ => unreachable!("a scenario has only these long faults"),
    }
}
