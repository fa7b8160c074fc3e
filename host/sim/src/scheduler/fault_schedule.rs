//! Random faults, as steps. They are drawn from the seed before the run, so each can be printed, kept or removed separately.

mod aimed;
mod bursts;
mod changes;
mod requests;

pub use aimed::after_line;

use super::healed_majority::damaged;
use super::swarm::mix;
use bursts::Burst;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::units::{Ratio, Span};
use raftbox_event::{Endpoint, Micros, NodeId};
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, CrashPoint, Damage, Jump, Later, Mail, Name, Step, Syncs, Target, When};
use raftbox_scenario::{FaultKind, Recurring, Scenario};
use std::collections::BTreeMap;
use std::ops::Range;

/// The key of the draws for the first state of the clocks.
const CLOCK_START: u64 = 6;

/// A random crash within a turn follows an effect whose number is below this limit. Most turns have few effects.
const EFFECTS_MAX: u64 = 4;

/// The longest time between a boot and a repeated crash.
const AGAIN_MAX: u64 = 300_000;

/// All faults of a scenario for a seed, and the state in which its clocks start.
#[must_use]
pub fn draw(scenario: &Scenario, seed: u64) -> Vec<Step> {
    schedule(scenario, seed, seed).steps
}

/// The faults of a seed that begin up to a time, and the later ones of another seed. Each fault keeps its end.
pub(super) fn spliced(scenario: &Scenario, seed: u64, other: u64, at: Micros) -> Vec<Step> {
    let part = |own: u64, is_wanted: &dyn Fn(Micros) -> bool| {
        let Schedule { steps, starts, .. } = schedule(scenario, own, seed);
        Vec::from_iter(steps.into_iter().zip(starts).filter(|(_, start)| is_wanted(*start)).map(|(step, _)| step))
    };
    [part(seed, &|start| start <= at), part(other, &|start| start > at)].concat()
}

/// How often each kind of fault is drawn in a plan, by the key that it has in a scenario.
#[must_use]
pub fn count(plan: &Plan) -> BTreeMap<&'static str, u64> {
    let mut scenario = plan.scenario.clone();
    scenario.faults.leave_out_switched_off();
    let every = scenario.faults.every().into_iter().map(|(kind, _)| (kind.word(), 0));
    let mut counts: BTreeMap<_, _> = every.collect();
    let mixed = mix(&plan.scenario, plan.seed);
    for (kind, _) in schedule(&mixed, plan.seed, plan.seed).faults {
        *counts.entry(kind.word()).or_default() += 1;
    }
    counts
}

/// For each random fault, the step that does the harm (its *onset*), as an index into the random steps.
#[derive(Debug, Default)]
pub struct Onsets {
    /// The onsets of each kind of fault.
    pub kinds: BTreeMap<FaultKind, Vec<usize>>,
    /// The crashes that follow a restart at once.
    pub again: Vec<usize>,
    /// The number of bursts with more than one kind.
    pub bursts: usize,
}

/// Returns the onsets in a plan.
#[must_use]
pub fn onsets(plan: &Plan) -> Onsets {
    let mixed = mix(&plan.scenario, plan.seed);
    let Schedule { faults, steps: all, bursts, .. } = schedule(&mixed, plan.seed, plan.seed);
    let mut onsets = Onsets { bursts: bursts.into_iter().filter(Burst::has_two_kinds).count(), ..Onsets::default() };
    for (kind, mut steps) in faults {
        if matches!(kind, FaultKind::Crash) {
            let again = steps.clone().skip(1).filter(|place| matches!(all[*place].act, Act::Crash(..)));
            onsets.again.extend(again);
        }
        // The earlier steps only prepare these faults.
        let onset = match kind {
            FaultKind::Replace if mixed.has_programs() => {
                steps.rfind(|place| matches!(all[*place].act, Act::Operate(_)))
            }
            FaultKind::After | FaultKind::Rare | FaultKind::Replace => steps.nth(1),
            FaultKind::Wipe | FaultKind::Swap => steps.last(),
            _ => steps.next(),
        };
        onsets.kinds.entry(kind).or_default().extend(onset);
    }
    onsets
}

/// Draws the faults of a seed. `first_seed` chooses the nodes that may be damaged permanently.
fn schedule(scenario: &Scenario, seed: u64, first_seed: u64) -> Schedule<'_> {
    let (bursts, steps, starts, faults) = Default::default();
    let mut schedule =
        Schedule { scenario, seed, damaged: damaged(scenario, first_seed), bursts, steps, starts, faults };
    schedule.bursts();
    schedule.clocks();
    schedule.nodes();
    schedule.cut_links();
    schedule.slow_links();
    schedule.disks();
    schedule.clock_faults();
    schedule.fatal_disk_faults();
    if !scenario.has_programs() {
        schedule.requests();
    } else if !cfg!(target_family = "wasm") {
        // A browser runs no programs.
        schedule.signals();
        schedule.aimed();
        schedule.changes();
    }
    schedule.starts.resize(schedule.steps.len(), 0);
    schedule
}

/// Draws a drift of at most `most` parts per million, fast or slow.
fn drift(draw: &mut Draw, most: u32) -> i32 {
    let drawn = draw.below(2 * u64::from(most) + 1);
    i32::try_from(i64::try_from(drawn).expect("drift is small") - i64::from(most)).expect("drift is small")
}

struct Schedule<'a> {
    scenario: &'a Scenario,
    seed: u64,
    /// The nodes that may be damaged permanently.
    damaged: Vec<NodeId>,
    bursts: Vec<Burst>,
    steps: Vec<Step>,
    /// The time at which the fault of each step begins.
    starts: Vec<Micros>,
    /// Each fault with the range of its steps in `steps`.
    faults: Vec<(FaultKind, Range<usize>)>,
}

impl Schedule<'_> {
    fn step(&mut self, at: Micros, act: Act) {
        self.steps.push(Step { when: When::At(Span(at)), act });
    }

    /// Ends a fault, at the latest with the fault window.
    fn end(&mut self, at: Micros, act: Act) {
        self.ends(at, [act]);
    }

    /// Ends a fault by several acts, one after the other, even if other faults end at the same time.
    fn ends<const N: usize>(&mut self, at: Micros, acts: [Act; N]) {
        let last = at.min(self.until());
        for (before, act) in (0..).zip(acts.into_iter().rev()) {
            self.step(last.saturating_sub(before), act);
        }
    }

    fn until(&self) -> Micros {
        match self.scenario.faults.until.0 {
            0 => self.scenario.duration.0,
            until => until,
        }
    }

    /// Draws times about `every` apart until the fault window ends, and then those of this kind in bursts. Each has its own draw.
    fn occurrences(&self, kind: FaultKind, every: Span) -> Vec<(Micros, Draw)> {
        let (mut all, mut at) = (Vec::new(), self.scenario.faults.from.0);
        for n in 0.. {
            let mut draw = Draw::new(self.seed, Concern::Fault, [kind as u64, n, 0]);
            at += every.0 / 2 + draw.below(every.0 + 1);
            if at >= self.until() {
                break;
            }
            all.push((at, draw));
        }
        all.extend(self.in_bursts(kind));
        all
    }

    /// Draws a fault at each of these times.
    fn recur(&mut self, kind: FaultKind, every: Span, mut fault: impl FnMut(&mut Self, Micros, &mut Draw)) {
        for (at, mut draw) in self.occurrences(kind, every) {
            self.add(kind, &mut |schedule| fault(schedule, at, &mut draw));
        }
    }

    /// Adds the steps of a fault, unless the program of its node is exempt from this kind.
    fn add(&mut self, kind: FaultKind, fault: &mut dyn FnMut(&mut Self)) {
        let before = self.steps.len();
        self.starts.resize(before, 0);
        fault(self);
        match self.steps.get(before).and_then(|step| step.act.target()) {
            Some(Target::Node(node)) if self.scenario.spares(node, kind) => self.steps.truncate(before),
            _ => self.faults.push((kind, before..self.steps.len())),
        }
        if let Some(Step { when: When::At(start), .. }) = self.steps.get(before) {
            self.starts.resize(self.steps.len(), start.0);
        }
    }

    /// Draws the faults of nodes.
    fn nodes(&mut self) {
        let faults = &self.scenario.faults;
        if let Some(crash) = &faults.crash {
            self.recur(FaultKind::Crash, crash.every, |schedule, mut at, draw| {
                let (node, lasts) = (schedule.node(draw), draw.within(crash.lasts.range()));
                let within = draw.happens(crash.within_turn);
                let effect = u32::try_from(draw.below(EFFECTS_MAX)).expect("it is below the bound");
                schedule.step(at, Act::Crash(node, within.then_some(CrashPoint::Nth(effect))));
                at += lasts;
                schedule.end(at, Act::Restart(node, None));
                while draw.happens(crash.again) {
                    at += draw.below(AGAIN_MAX);
                    if at >= schedule.until() {
                        break;
                    }
                    schedule.step(at, Act::Crash(node, None));
                    at += draw.below(AGAIN_MAX);
                    schedule.end(at, Act::Restart(node, None));
                }
            });
        }
        if let Some(pause) = &faults.pause {
            self.recur(FaultKind::Pause, pause.every, |schedule, at, draw| {
                let (node, lasts) = (schedule.node(draw), draw.within(pause.lasts.range()));
                schedule.step(at, Act::Pause(node));
                schedule.end(at + lasts, Act::Resume(node));
            });
        }
        if let Some(slow) = &faults.slow {
            self.recur(FaultKind::Slow, slow.every, |schedule, at, draw| {
                let (node, lasts) = (schedule.number(draw), draw.within(slow.lasts.range()));
                let by = Later::By(Span(draw.within(slow.by.range())));
                let (node, others) = schedule.one_and_others(node);
                for (from, to) in [(&node, &others), (&others, &node)] {
                    schedule.step(at, Act::Delay(Mail::Links(from.clone(), to.clone()), by));
                    schedule.end(at + lasts, Act::Release(from.clone(), to.clone()));
                }
            });
        }
    }

    /// Draws the signals to programs.
    fn signals(&mut self) {
        let faults = &self.scenario.faults;
        for (kind, fault) in [(FaultKind::Kill, &faults.kill), (FaultKind::Terminate, &faults.terminate)] {
            let Some(fault) = fault else { continue };
            self.recur(kind, fault.every, |schedule, at, draw| {
                let (node, lasts) = (schedule.node(draw), draw.within(fault.lasts.range()));
                let (kill, restart) = (Act::Kill(node), Act::Restart(node, None));
                if let FaultKind::Kill = kind {
                    schedule.step(at, kill);
                    schedule.end(at + lasts, restart);
                } else {
                    schedule.step(at, Act::Terminate(node));
                    schedule.ends(at + lasts, [kill, restart]);
                }
            });
        }
    }

    /// Draws the cuts of links.
    fn cut_links(&mut self) {
        let faults = &self.scenario.faults;
        if let Some(partition) = &faults.partition {
            self.recur(FaultKind::Partition, partition.every, |schedule, at, draw| {
                let lasts = draw.within(partition.lasts.range());
                let groups = schedule.split(draw, partition.groups);
                schedule.step(at, Act::Partition(groups.clone()));
                for (number, group) in groups.iter().enumerate() {
                    for other in &groups[number + 1..] {
                        schedule.end(at + lasts, Act::Heal(group.clone(), other.clone()));
                        schedule.end(at + lasts, Act::Heal(other.clone(), group.clone()));
                    }
                }
            });
        }
        let one_way = |schedule: &mut Schedule<'_>, draw: &mut Draw| schedule.pair(draw).map(|node| vec![node]);
        let deaf = |schedule: &mut Schedule<'_>, draw: &mut Draw| {
            let (node, others) = schedule.one_and_others(schedule.number(draw));
            [others, node]
        };
        let mute = |schedule: &mut Schedule<'_>, draw: &mut Draw| {
            let (node, others) = schedule.one_and_others(schedule.number(draw));
            [node, others]
        };
        self.cuts(FaultKind::OneWay, faults.one_way.as_ref(), one_way);
        self.cuts(FaultKind::Deaf, faults.deaf.as_ref(), deaf);
        self.cuts(FaultKind::Mute, faults.mute.as_ref(), mute);
        if let Some(flap) = &faults.flap {
            self.recur(FaultKind::Flap, flap.every, |schedule, mut at, draw| {
                let until = at + draw.within(flap.lasts.range());
                let [one, other] = schedule.pair(draw).map(|node| vec![node]);
                while at < until.min(schedule.until()) {
                    schedule.step(at, Act::Cut(one.clone(), other.clone()));
                    schedule.step(at, Act::Cut(other.clone(), one.clone()));
                    at += draw.within(flap.period.range());
                    schedule.end(at, Act::Heal(one.clone(), other.clone()));
                    schedule.end(at, Act::Heal(other.clone(), one.clone()));
                    at += draw.within(flap.period.range());
                }
            });
        }
    }

    /// Draws the delays of links.
    fn slow_links(&mut self) {
        let faults = &self.scenario.faults;
        if let Some(jam) = &faults.jam {
            self.recur(FaultKind::Jam, jam.every, |schedule, at, draw| {
                let lasts = draw.within(jam.lasts.range());
                let groups = schedule.split(draw, 2);
                let [one, other] = [0, 1].map(|side| groups.get(side).cloned().unwrap_or_default());
                for (from, to) in [(&one, &other), (&other, &one)] {
                    schedule.step(at, Act::Hold(Mail::Links(from.clone(), to.clone())));
                    schedule.end(at + lasts, Act::Release(from.clone(), to.clone()));
                }
            });
        }
        if let Some(clog) = &faults.clog {
            self.recur(FaultKind::Clog, clog.every, |schedule, at, draw| {
                let lasts = draw.within(clog.lasts.range());
                let by = Later::By(Span(draw.within(clog.by.range())));
                let [from, to] = schedule.pair(draw).map(|node| vec![node]);
                schedule.step(at, Act::Delay(Mail::Links(from.clone(), to.clone()), by));
                schedule.end(at + lasts, Act::Release(from, to));
            });
        }
        if let Some(swizzle) = &faults.swizzle {
            self.recur(FaultKind::Swizzle, swizzle.every, |schedule, at, draw| {
                let lasts = draw.within(swizzle.lasts.range());
                for node in 1..=schedule.scenario.nodes {
                    if draw.happens(Ratio { times: 1, of: 3 }) {
                        continue;
                    }
                    let by = Later::By(Span(draw.within(swizzle.by.range())));
                    let (begins, ends) = (draw.below(lasts / 2 + 1), lasts / 2 + draw.below(lasts / 2 + 1));
                    let (node, others) = schedule.one_and_others(node);
                    if at + begins >= schedule.until() {
                        continue;
                    }
                    schedule.step(at + begins, Act::Delay(Mail::Links(others.clone(), node.clone()), by));
                    schedule.end(at + ends, Act::Release(others, node));
                }
            });
        }
    }

    /// Draws faults that cut links in one direction and heal them later.
    fn cuts(
        &mut self,
        kind: FaultKind,
        faults: Option<&Recurring>,
        ends: impl Fn(&mut Schedule<'_>, &mut Draw) -> [Vec<Name>; 2],
    ) {
        let Some(faults) = faults else { return };
        self.recur(kind, faults.every, |schedule, at, draw| {
            let lasts = draw.within(faults.lasts.range());
            let [from, to] = ends(schedule, draw);
            schedule.step(at, Act::Cut(from.clone(), to.clone()));
            schedule.end(at + lasts, Act::Heal(from, to));
        });
    }

    /// Draws the faults of disks that a Raft node survives.
    fn disks(&mut self) {
        let faults = &self.scenario.faults;
        if let Some(stall) = &faults.stall {
            self.recur(FaultKind::Stall, stall.every, |schedule, at, draw| {
                let (node, lasts) = (schedule.node(draw), draw.within(stall.lasts.range()));
                schedule.step(at, Act::Stall(Syncs::Of(node)));
                schedule.end(at + lasts, Act::Complete(Syncs::Of(node)));
            });
        }
        let breaks = [
            (FaultKind::SyncFails, &faults.sync_fails, None),
            (FaultKind::WriteFails, &faults.write_fails, Some(Damage::FailWrite)),
            (FaultKind::Full, &faults.full, Some(Damage::Fill(true))),
        ];
        for (kind, fault, damage) in breaks {
            let Some(fault) = fault else { continue };
            self.recur(kind, fault.every, |schedule, at, draw| {
                let (node, lasts) = (schedule.node(draw), draw.within(fault.lasts.range()));
                schedule.step(at, damage.map_or(Act::Fail(Syncs::Of(node)), |damage| Act::Disk(node, damage)));
                // The node halts when it notices the failure.
                schedule.ends(at + lasts, [Act::Disk(node, Damage::Fill(false)), Act::Restart(node, None)]);
            });
        }
        if let Some(rot) = faults.rot.as_ref().filter(|_| !self.damaged.is_empty()) {
            self.recur(FaultKind::Rot, rot.every, |schedule, at, draw| {
                if let Some(node) = schedule.victim(draw) {
                    schedule.step(at, Act::Disk(node, Damage::Rot(None)));
                    schedule.empty_cache(at, node, draw);
                }
            });
        }
    }

    fn clock_faults(&mut self) {
        let Some(clock) = &self.scenario.faults.clock else { return };
        self.recur(FaultKind::Clock, clock.every, |schedule, at, draw| {
            let node = schedule.node(draw);
            let jump = i64::try_from(draw.within(clock.jump.range())).expect("a span is at most a day");
            let jump = if draw.happens(Ratio { times: 1, of: 2 }) { jump } else { -jump };
            schedule.step(at, Act::Clock(node, Jump(jump), drift(draw, clock.drift)));
        });
    }

    /// Draws the faults of disks that no Raft node promises to survive.
    fn fatal_disk_faults(&mut self) {
        if self.damaged.is_empty() {
            return;
        }
        let faults = &self.scenario.faults;
        if let Some(misdirect) = &faults.misdirect {
            self.recur(FaultKind::Misdirect, misdirect.every, |schedule, at, draw| {
                if let Some(node) = schedule.victim(draw) {
                    schedule.step(at, Act::Disk(node, Damage::Misdirect));
                }
            });
        }
        if let Some(lie) = &faults.lie {
            self.recur(FaultKind::Lie, lie.every, |schedule, at, draw| {
                let lasts = draw.within(lie.lasts.range());
                if let Some(node) = schedule.victim(draw) {
                    schedule.step(at, Act::Disk(node, Damage::Lie(true)));
                    let honest = Act::Disk(node, Damage::Lie(false));
                    schedule.ends(at + lasts, [Act::Crash(node, None), honest, Act::Restart(node, None)]);
                }
            });
        }
        if let Some(wipe) = &faults.wipe {
            self.recur(FaultKind::Wipe, wipe.every, |schedule, at, draw| {
                let lasts = draw.within(wipe.lasts.range());
                if let Some(node) = schedule.victim(draw) {
                    schedule.step(at, Act::Crash(node, None));
                    schedule.ends(at + lasts, [Act::Disk(node, Damage::Wipe), Act::Restart(node, None)]);
                }
            });
        }
        if let Some(swap) = &faults.swap {
            self.recur(FaultKind::Swap, swap.every, |schedule, at, draw| {
                let lasts = draw.within(swap.lasts.range());
                let (Some(one), Some(other)) = (schedule.victim(draw), schedule.victim(draw)) else { return };
                if one != other {
                    [one, other].into_iter().for_each(|node| schedule.step(at, Act::Crash(node, None)));
                    let swap = Act::Disk(one, Damage::Swap(other));
                    schedule.ends(at + lasts, [swap, Act::Restart(one, None), Act::Restart(other, None)]);
                }
            });
        }
    }

    fn clocks(&mut self) {
        let spec = &self.scenario.clock;
        if spec.drift == 0 && spec.ahead.high.0 == 0 {
            return;
        }
        for node in 1..=self.scenario.nodes {
            let mut draw = Draw::new(self.seed, Concern::Clock, [CLOCK_START, u64::from(node), 0]);
            let ahead = i64::try_from(draw.within(spec.ahead.range())).expect("a span is at most a day");
            let act = Act::Clock(Target::Node(node), Jump(ahead), drift(&mut draw, spec.drift));
            self.steps.push(Step { when: When::At(Span(0)), act });
        }
    }

    fn number(&self, draw: &mut Draw) -> NodeId {
        let below = draw.below(u64::from(self.scenario.nodes));
        1 + u32::try_from(below).expect("there are few nodes")
    }

    fn node(&self, draw: &mut Draw) -> Target {
        Target::Node(self.number(draw))
    }

    /// Two different nodes; the same one twice in a cluster of one.
    fn pair(&self, draw: &mut Draw) -> [Name; 2] {
        let from = self.number(draw);
        let step = 1 + u32::try_from(draw.below(u64::from(self.scenario.nodes).max(2) - 1)).expect("few nodes");
        let to = (from - 1 + step) % self.scenario.nodes + 1;
        [from, to].map(|node| Name(Endpoint::Node(node)))
    }

    /// One of the nodes that may be damaged permanently.
    fn victim(&self, draw: &mut Draw) -> Option<Target> {
        let place = draw.below(self.damaged.len() as u64);
        self.damaged.get(usize::try_from(place).expect("there are few nodes")).copied().map(Target::Node)
    }

    /// A node, and all others.
    fn one_and_others(&self, node: NodeId) -> (Vec<Name>, Vec<Name>) {
        let name = |node| Name(Endpoint::Node(node));
        (vec![name(node)], (1..=self.scenario.nodes).filter(|other| *other != node).map(name).collect())
    }

    /// Splits all nodes into two or more non-empty groups. A cluster of one node gives one group.
    fn split(&self, draw: &mut Draw, most: u32) -> Vec<Vec<Name>> {
        let nodes = self.scenario.nodes;
        let all = (1_u64 << nodes) - 1;
        let mask = 1 + draw.below(all.max(2) - 1);
        let group = |bit: u64| -> Vec<Name> {
            (0..nodes).filter(move |node| mask >> node & 1 == bit).map(|node| Name(Endpoint::Node(node + 1))).collect()
        };
        let mut groups: Vec<_> = [group(1), group(0)].into_iter().filter(|group| !group.is_empty()).collect();
        for _ in 2..most {
            let place = usize::try_from(draw.below(groups.len() as u64)).expect("there are few nodes");
            let cut = usize::try_from(draw.below(groups[place].len() as u64)).expect("there are few nodes");
            let rest = groups[place].split_off(cut);
            if groups[place].is_empty() {
                groups[place] = rest;
            } else {
                groups.push(rest);
            }
        }
        groups
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::units::Spans;

    #[test]
    fn chaos_has_every_kind_of_fault_and_ends_them_in_time() {
        let scenario = Scenario::built_in("chaos", None).unwrap();
        let mut kinds = BTreeMap::new();
        for seed in 0..20 {
            let steps = draw(&scenario, seed);
            assert_eq!(steps, draw(&scenario, seed));
            for step in steps {
                if let When::At(at) = step.when {
                    assert!(at <= scenario.faults.until && (at >= scenario.faults.from || at.0 == 0));
                }
                *kinds.entry(format!("{:?}", step.act).split('(').next().unwrap().to_owned()).or_insert(0) += 1;
            }
        }
        let expected =
            "Clock Complete Crash Cut Delay Disk Fail Heal Hold Partition Pause Release Request Restart Resume Stall";
        assert_eq!(kinds.keys().map(String::as_str).collect::<Vec<_>>().join(" "), expected);
    }

    #[test]
    fn an_added_kind_changes_no_other_fault_of_a_seed() {
        let steps = |more: &str, seed| {
            let text = format!("profile = 'chaos'\nprogram.go = '.'\n{more}");
            draw(&mix(&Scenario::read("a", &text, None).unwrap(), seed), seed)
        };
        let mut with_kills = 0;
        for seed in 0..20 {
            let (before, after) = (steps("", seed), steps("faults.kill = { every = '2s', lasts = '1s' }", seed));
            assert!(after.starts_with(&before) && before.iter().all(|step| !matches!(step.act, Act::Kill(_))));
            with_kills += usize::from(after.iter().any(|step| matches!(step.act, Act::Kill(_))));
        }
        assert!((8..20).contains(&with_kills), "a third of the seeds leave it out: {with_kills}");
    }

    #[test]
    fn a_replaced_member_is_removed_before_its_disk_is_wiped_and_is_the_same_each_time() {
        let mut scenario = Scenario::built_in("chaos", None).unwrap();
        scenario.faults.leave_out(FaultKind::Members);
        for seed in 0..20 {
            let steps = draw(&scenario, seed);
            let wiped = |step: &Step| match step.act {
                Act::Disk(Target::Node(node), Damage::Wipe) => Some(node),
                _ => None,
            };
            let mut replaced: Vec<_> = steps.iter().filter_map(wiped).collect();
            assert!(!replaced.is_empty(), "seed {seed}");
            replaced.dedup();
            assert_eq!(replaced.len(), 1, "seed {seed}");
            for (place, _) in steps.iter().enumerate().filter(|(_, step)| wiped(step).is_some()) {
                let crash = &steps[place - 1];
                assert!(matches!(crash.when, When::Once(_)) && matches!(crash.act, Act::Crash(..)), "{crash:?}");
            }
        }
        let two = Scenario { nodes: 2, ..scenario };
        assert!(draw(&two, 0).iter().all(|step| !matches!(step.act, Act::Disk(_, Damage::Wipe))));
    }

    #[test]
    fn disks_that_are_damaged_for_good_count_only_where_the_members_stay() {
        let mut scenario = Scenario::built_in("calm", None).unwrap();
        scenario.faults.until = scenario.duration;
        scenario.faults.lie = Some(Recurring { every: Span(1_000_000), lasts: Spans::micros(500_000, 3_000_000) });
        let lies = |scenario: &Scenario| {
            schedule(scenario, 1, 1).faults.iter().any(|(kind, _)| matches!(kind, FaultKind::Lie))
        };
        assert!(lies(&scenario));
        scenario.faults.members = Some(raftbox_scenario::Rare { every: Span(4_000_000) });
        assert!(!lies(&scenario));
    }

    #[test]
    fn a_split_has_two_sides_or_more() {
        for nodes in 2..=9 {
            let scenario = Scenario { nodes, ..Scenario::default() };
            let schedule = schedule(&scenario, 0, 0);
            let mut most = 0;
            for n in 0..200 {
                let mut draw = Draw::new(0, Concern::Fault, [0, n, 0]);
                let groups = schedule.split(&mut draw, 4);
                assert!(groups.len() >= 2 && groups.iter().all(|group| !group.is_empty()));
                assert_eq!(groups.iter().map(Vec::len).sum::<usize>(), nodes as usize);
                most = most.max(groups.len());
                let [from, to] = schedule.pair(&mut draw);
                assert_ne!(from, to);
            }
            assert_eq!(most, nodes.min(4) as usize);
        }
    }
}
