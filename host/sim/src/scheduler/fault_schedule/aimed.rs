//! Draws the faults of programs that have a target: the leader (`leader`), a majority (`blackout`), all links but those of one
//! server (`bridge`), or the moment after a printed line (`after`) or after a rare action (`rare`).

use super::{EFFECTS_MAX, FaultKind, Schedule};
use raftbox_event::draw::Draw;
use raftbox_event::units::{Ratio, Span};
use raftbox_event::{Micros, NodeId};
use raftbox_scenario::fact::Fact;
use raftbox_scenario::step::{Act, CrashPoint, Step, Target, When};
use raftbox_scenario::{AfterLines, Faults, Recurring};

const HALF: Ratio = Ratio { times: 1, of: 2 };

/// Returns the moment at which a server prints a line.
#[must_use]
pub fn after_line(node: NodeId, line: &str) -> Option<When> {
    format!("S{node} prints {line}").parse().ok().map(When::Once)
}

impl Schedule<'_> {
    pub(super) fn aimed(&mut self) {
        let Faults { blackout, bridge, leader, after, rare, .. } = self.scenario.faults.clone();
        let mut each = |kind, fault: Option<Recurring>, steps: fn(&mut Self, [Micros; 2], &mut Draw)| {
            let Some(Recurring { every, lasts }) = fault else { return };
            self.recur(kind, every, |schedule, at, draw| steps(schedule, [at, at + draw.within(lasts.range())], draw));
        };
        each(FaultKind::Blackout, blackout, Self::blackout);
        each(FaultKind::Bridge, bridge, Self::bridge);
        each(FaultKind::Leader, leader, Self::leader);
        each(FaultKind::Rare, rare, Self::rare);
        if let Some(after) = after {
            self.recur(FaultKind::After, after.every, |schedule, at, draw| schedule.after(at, &after, draw));
        }
    }

    /// Returns the servers that the scenario exempts from neither of these kinds of fault.
    fn exposed(&self, kinds: [FaultKind; 2]) -> Vec<NodeId> {
        (1..=self.scenario.nodes).filter(|node| !kinds.iter().any(|kind| self.scenario.spares(*node, *kind))).collect()
    }

    /// Crashes the node after half of the `rot` faults. A program reads from the page cache, so it sees the damage only after a crash.
    pub(super) fn empty_cache(&mut self, at: Micros, node: Target, draw: &mut Draw) {
        let can_crash = matches!(node, Target::Node(number) if !self.scenario.spares(number, FaultKind::Crash));
        if self.scenario.has_programs() && self.scenario.faults.crash.is_some() && can_crash && draw.happens(HALF) {
            self.step(at + 1, Act::Crash(node, None));
            self.end(at + 2, Act::Restart(node, None));
        }
    }

    fn blackout(&mut self, [at, end]: [Micros; 2], draw: &mut Draw) {
        let mut nodes = self.exposed([FaultKind::Blackout, FaultKind::Crash]);
        for _ in 0..draw.below(nodes.len().div_ceil(2).max(1) as u64) {
            nodes.remove(usize::try_from(draw.below(nodes.len() as u64)).expect("there are few nodes"));
        }
        for node in nodes.into_iter().map(Target::Node) {
            self.step(at, Act::Crash(node, None));
            // The machines come back one by one.
            self.end(at + (end - at) * (4 + draw.below(5)) / 8, Act::Restart(node, None));
        }
    }

    fn bridge(&mut self, [at, end]: [Micros; 2], draw: &mut Draw) {
        let (_, mut one) = self.one_and_others(self.number(draw));
        let turns = usize::try_from(draw.below(one.len().max(1) as u64)).expect("there are few nodes");
        one.rotate_left(turns);
        let other = one.split_off(one.len() / 2);
        for (from, to) in [(&one, &other), (&other, &one)].into_iter().filter(|_| !one.is_empty()) {
            self.step(at, Act::Cut(from.clone(), to.clone()));
            self.end(end, Act::Heal(from.clone(), to.clone()));
        }
    }

    /// The leader is not known before the run. So the fault ends by restarting or resuming all servers, or by healing all links.
    fn leader(&mut self, [at, end]: [Micros; 2], draw: &mut Draw) {
        let can = |kind| self.exposed([FaultKind::Leader, kind]).len() == self.scenario.nodes as usize;
        let all = (1..=self.scenario.nodes).map(Target::Node);
        let (fault, ends) = match draw.below(3) {
            0 if can(FaultKind::Crash) => {
                (Act::Crash(Target::Leader, None), all.map(|node| Act::Restart(node, None)).collect())
            }
            1 if can(FaultKind::Pause) => (Act::Pause(Target::Leader), all.map(Act::Resume).collect()),
            _ => (Act::Isolate(Target::Leader, 0), vec![Act::Heal(Vec::new(), Vec::new())]),
        };
        self.step(at, fault);
        ends.into_iter().for_each(|act| self.end(end, act));
    }

    fn rare(&mut self, [at, end]: [Micros; 2], draw: &mut Draw) {
        let number = self.number(draw);
        if !self.exposed([FaultKind::Rare, FaultKind::Crash]).contains(&number) {
            return;
        }
        let (node, (own, _)) = (Target::Node(number), self.one_and_others(number));
        // A step starts to wait for its fact when the previous step has run. So this no-op starts the wait at `at`.
        self.step(at, Act::Heal(own.clone(), own));
        self.steps.push(Step { when: When::Once(Fact::of_rare_moment(number)), act: Act::Crash(node, None) });
        self.steps.push(Step { when: When::Then(Span(end - at)), act: Act::Restart(node, None) });
    }

    fn after(&mut self, at: Micros, AfterLines { lasts, lines, .. }: &AfterLines, draw: &mut Draw) {
        let (number, lasts) = (self.number(draw), Span(draw.within(lasts.range())));
        let line = &lines[usize::try_from(draw.below(lines.len() as u64)).expect("there are few lines")];
        let Some(when) = after_line(number, line) else { return };
        let (node, can) = (Target::Node(number), |kind| !self.scenario.spares(number, kind));
        let effect = CrashPoint::Nth(u32::try_from(draw.below(EFFECTS_MAX)).expect("it is below the bound"));
        let (fault, end) = match draw.below(3) {
            0 if can(FaultKind::Crash) => {
                (Act::Crash(node, draw.happens(HALF).then_some(effect)), Act::Restart(node, None))
            }
            1 if can(FaultKind::Pause) => (Act::Pause(node), Act::Resume(node)),
            _ => (Act::Isolate(node, 0), Act::Heal(Vec::new(), Vec::new())),
        };
        // A step starts to wait for its fact when the previous step has run. So this step starts the wait at `at`.
        self.step(at, Act::Resume(node));
        self.steps.extend([Step { when, act: fault }, Step { when: When::Then(lasts), act: end }]);
    }
}
