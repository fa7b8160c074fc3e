//! Draws the random faults for ordinary servers that aim at certain servers or moments.
//!
//! | kind | aim |
//! |---|---|
//! | `blackout` | a majority of the servers, or more |
//! | `bridge` | the links between two groups that one server still connects |
//! | `leader` | the server that leads at that time |
//! | `rare` | the moment after a rare action of a server |
//! | `after` | the moment after a server prints a line |
//!
//! Each fault becomes a few *steps*, like those that a person writes in a scenario. The last two kinds wait for a
//! *condition*, a statement on the run. A step starts to wait for its condition when the previous step has run. So
//! these faults begin with an extra step at their drawn time, which normally does nothing.

use super::schedule::{HALF, Schedule, heal_all_links, only, random_crash_point, random_index};
use raftbox_event::draw::Draw;
use raftbox_event::units::Span;
use raftbox_event::{Micros, NodeId};
use raftbox_scenario::condition::Condition;
use raftbox_scenario::step::{Act, Target, When};
use raftbox_scenario::{AfterLines, FaultKind, Recurring};

/// The number of other servers that stay with an isolated one.
const ALONE: u32 = 0;

/// Returns the moment at which a server prints a line.
#[must_use]
pub fn after_line(node: NodeId, line: &str) -> Option<When> {
    format!("S{node} prints {line}").parse().ok().map(When::Once)
}

impl Schedule<'_> {
    pub(super) fn draw_aimed_faults(&mut self) {
        let faults = &self.scenario.faults;
        self.recur_with_duration(FaultKind::Blackout, faults.blackout.as_ref(), Self::add_blackout);
        self.recur_with_duration(FaultKind::Bridge, faults.bridge.as_ref(), Self::add_bridge);
        self.recur_with_duration(FaultKind::Leader, faults.leader.as_ref(), Self::add_leader_fault);
        self.recur_with_duration(FaultKind::Rare, faults.rare.as_ref(), Self::add_crash_after_rare_action);
        if let Some(spec) = &faults.after {
            self.recur(FaultKind::After, spec.every, |schedule, at, draw| {
                schedule.add_fault_after_line(at, spec, draw);
            });
        }
    }

    fn recur_with_duration(
        &mut self,
        kind: FaultKind,
        spec: Option<&Recurring>,
        add_steps: fn(&mut Self, Micros, Micros, &mut Draw),
    ) {
        let Some(spec) = spec else { return };
        self.recur(kind, spec.every, |schedule, at, draw| {
            let duration = draw.within(spec.lasts.range());
            add_steps(schedule, at, duration, draw);
        });
    }

    /// Returns the servers that both of these kinds can hit.
    fn exposed_servers(&self, kinds: [FaultKind; 2]) -> Vec<NodeId> {
        (1..=self.scenario.nodes).filter(|node| kinds.iter().all(|kind| self.scenario.allows(*node, *kind))).collect()
    }

    fn add_blackout(&mut self, at: Micros, duration: Micros, draw: &mut Draw) {
        // Fewer than half of the servers keep their power.
        let mut servers = self.exposed_servers([FaultKind::Blackout, FaultKind::Crash]);
        let survivor_count = draw.below(servers.len().div_ceil(2).max(1) as u64);
        for _ in 0..survivor_count {
            servers.remove(random_index(draw, servers.len()));
        }

        // The others come back one by one, after 4/8 to 8/8 of the duration.
        for node in servers.into_iter().map(Target::Node) {
            let downtime = duration * (4 + draw.below(5)) / 8;
            self.act_at(at, Act::Crash(node, None));
            self.end_at(at + downtime, Act::Restart(node, None));
        }
    }

    fn add_bridge(&mut self, at: Micros, duration: Micros, draw: &mut Draw) {
        let bridge = self.random_node(draw);
        let mut others = self.all_except(bridge);
        let rotation = random_index(draw, others.len());
        others.rotate_left(rotation);

        let (left, right) = others.split_at(others.len() / 2);
        if !left.is_empty() {
            self.cut_during(at..at + duration, left, right);
            self.cut_during(at..at + duration, right, left);
        }
    }

    /// Crashes, pauses or isolates the leader. The leader is not known before the run. So each server must allow the
    /// fault, and the closing steps go to all of them.
    fn add_leader_fault(&mut self, at: Micros, duration: Micros, draw: &mut Draw) {
        let is_allowed = |kind| self.exposed_servers([FaultKind::Leader, kind]).len() == self.scenario.nodes as usize;
        let servers = (1..=self.scenario.nodes).map(Target::Node);
        match draw.below(3) {
            0 if is_allowed(FaultKind::Crash) => {
                self.act_at(at, Act::Crash(Target::Leader, None));
                for node in servers {
                    self.end_at(at + duration, Act::Restart(node, None));
                }
            }
            1 if is_allowed(FaultKind::Pause) => {
                self.act_at(at, Act::Pause(Target::Leader));
                for node in servers {
                    self.end_at(at + duration, Act::Resume(node));
                }
            }
            _ if self.scenario.faults.is_off(FaultKind::Partition) => {}
            _ => {
                self.act_at(at, Act::Isolate(Target::Leader, ALONE));
                self.end_at(at + duration, heal_all_links());
            }
        }
    }

    fn add_crash_after_rare_action(&mut self, at: Micros, downtime: Micros, draw: &mut Draw) {
        let node = self.random_node(draw);
        if !self.exposed_servers([FaultKind::Rare, FaultKind::Crash]).contains(&node) {
            return;
        }
        let start_waiting = Act::Heal(only(node), only(node));
        self.act_at(at, start_waiting);
        self.add_step(When::Once(Condition::of_rare_moment(node)), Act::Crash(Target::Node(node), None));
        self.add_step(When::Then(Span(downtime)), Act::Restart(Target::Node(node), None));
    }

    fn add_fault_after_line(&mut self, at: Micros, spec: &AfterLines, draw: &mut Draw) {
        let node = self.random_node(draw);
        let duration = Span(draw.within(spec.lasts.range()));
        let line = &spec.lines[random_index(draw, spec.lines.len())];
        let Some(once_printed) = after_line(node, line) else { return };

        let target = Target::Node(node);
        let point = random_crash_point(draw);
        let (harm, repair) = match draw.below(3) {
            0 if self.scenario.allows(node, FaultKind::Crash) => {
                let within_turn = if draw.happens(HALF) { Some(point) } else { None };
                (Act::Crash(target, within_turn), Act::Restart(target, None))
            }
            1 if self.scenario.allows(node, FaultKind::Pause) => (Act::Pause(target), Act::Resume(target)),
            _ if self.scenario.faults.is_off(FaultKind::Partition) => return,
            _ => (Act::Isolate(target, ALONE), heal_all_links()),
        };

        let start_waiting = Act::Resume(target);
        self.act_at(at, start_waiting);
        self.add_step(once_printed, harm);
        self.add_step(When::Then(duration), repair);
    }
}
