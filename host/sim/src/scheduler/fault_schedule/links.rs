//! Draws the random faults of links: cuts, which lose messages, and holds and delays, which only make them late.
//!
//! A *link* is one direction between two nodes. A step names links by two groups: their senders and their receivers.
//! Each method reads the settings of its kind from the scenario, and adds the steps of each occurrence to the schedule.

use super::schedule::{Schedule, only};
use raftbox_event::Micros;
use raftbox_event::draw::Draw;
use raftbox_event::units::{Ratio, Span};
use raftbox_scenario::step::{Act, Later, Mail, Name};
use raftbox_scenario::{FaultKind, Recurring};
use std::ops::Range;

/// The share of the nodes that a swizzle leaves alone.
const SPARED_BY_SWIZZLE: Ratio = Ratio { times: 1, of: 3 };

impl Schedule<'_> {
    /// The nodes fall into groups that cannot reach each other.
    pub(super) fn draw_partitions(&mut self) {
        let Some(spec) = &self.scenario.faults.partition else { return };
        self.recur(FaultKind::Partition, spec.every, |schedule, at, draw| {
            let ends_at = at + draw.within(spec.lasts.range());
            let groups = schedule.random_groups(draw, spec.groups);
            schedule.act_at(at, Act::Partition(groups.clone()));

            // Heal only the links between these groups. The cuts of other faults within a group stay.
            for (index, group) in groups.iter().enumerate() {
                for other_group in &groups[index + 1..] {
                    schedule.heal_both_ways(ends_at, group, other_group);
                }
            }
        });
    }

    /// One link is cut, or all links to a node (`deaf`), or all links from a node (`mute`).
    pub(super) fn draw_one_way_cuts(&mut self) {
        let faults = &self.scenario.faults;
        self.draw_cuts(FaultKind::OneWay, faults.one_way.as_ref(), Self::random_pair);
        self.draw_cuts(FaultKind::Deaf, faults.deaf.as_ref(), |schedule, draw| {
            let node = schedule.random_node(draw);
            [schedule.all_except(node), only(node)]
        });
        self.draw_cuts(FaultKind::Mute, faults.mute.as_ref(), |schedule, draw| {
            let node = schedule.random_node(draw);
            [only(node), schedule.all_except(node)]
        });
    }

    fn draw_cuts(
        &mut self,
        kind: FaultKind,
        spec: Option<&Recurring>,
        draw_ends: fn(&Self, &mut Draw) -> [Vec<Name>; 2],
    ) {
        let Some(spec) = spec else { return };
        self.recur(kind, spec.every, |schedule, at, draw| {
            let duration = draw.within(spec.lasts.range());
            let [senders, receivers] = draw_ends(schedule, draw);
            schedule.cut_during(at..at + duration, &senders, &receivers);
        });
    }

    /// The connection between two nodes goes down and up again and again.
    pub(super) fn draw_flaps(&mut self) {
        let Some(spec) = &self.scenario.faults.flap else { return };
        self.recur(FaultKind::Flap, spec.every, |schedule, mut at, draw| {
            let ends_at = at + draw.within(spec.lasts.range());
            let [left, right] = schedule.random_pair(draw);
            while at < ends_at.min(schedule.window_end()) {
                schedule.act_at(at, Act::Cut(left.clone(), right.clone()));
                schedule.act_at(at, Act::Cut(right.clone(), left.clone()));
                at += draw.within(spec.period.range());

                schedule.heal_both_ways(at, &left, &right);
                at += draw.within(spec.period.range());
            }
        });
    }

    /// All messages from and to one node are delayed.
    pub(super) fn draw_slow_nodes(&mut self) {
        let Some(spec) = &self.scenario.faults.slow else { return };
        self.recur(FaultKind::Slow, spec.every, |schedule, at, draw| {
            let node = schedule.random_node(draw);
            let ends_at = at + draw.within(spec.lasts.range());
            let delay = draw.within(spec.by.range());
            schedule.delay_during(at..ends_at, delay, only(node), schedule.all_except(node));
            schedule.delay_during(at..ends_at, delay, schedule.all_except(node), only(node));
        });
    }

    /// The messages between two groups are held, and then arrive all at once.
    pub(super) fn draw_jams(&mut self) {
        let Some(spec) = &self.scenario.faults.jam else { return };
        self.recur(FaultKind::Jam, spec.every, |schedule, at, draw| {
            let ends_at = at + draw.within(spec.lasts.range());
            let mut groups = schedule.random_groups(draw, 2).into_iter();
            let left = groups.next().unwrap_or_default();
            let right = groups.next().unwrap_or_default();

            for (senders, receivers) in [(&left, &right), (&right, &left)] {
                schedule.act_at(at, Act::Hold(Mail::Links(senders.clone(), receivers.clone())));
                schedule.end_at(ends_at, Act::Release(senders.clone(), receivers.clone()));
            }
        });
    }

    /// The messages on one link are delayed.
    pub(super) fn draw_clogs(&mut self) {
        let Some(spec) = &self.scenario.faults.clog else { return };
        self.recur(FaultKind::Clog, spec.every, |schedule, at, draw| {
            let ends_at = at + draw.within(spec.lasts.range());
            let delay = draw.within(spec.by.range());
            let [sender, receiver] = schedule.random_pair(draw);
            schedule.delay_during(at..ends_at, delay, sender, receiver);
        });
    }

    /// The messages to most nodes are delayed. Each delay begins in the first half, and ends in the second.
    pub(super) fn draw_swizzles(&mut self) {
        let Some(spec) = &self.scenario.faults.swizzle else { return };
        self.recur(FaultKind::Swizzle, spec.every, |schedule, at, draw| {
            let half = draw.within(spec.lasts.range()) / 2;
            for node in 1..=schedule.scenario.nodes {
                if draw.happens(SPARED_BY_SWIZZLE) {
                    continue;
                }
                let delay = draw.within(spec.by.range());
                let begins_at = at + draw.below(half + 1);
                let ends_at = at + half + draw.below(half + 1);
                if begins_at < schedule.window_end() {
                    schedule.delay_during(begins_at..ends_at, delay, schedule.all_except(node), only(node));
                }
            }
        });
    }

    pub(super) fn cut_during(&mut self, period: Range<Micros>, senders: &[Name], receivers: &[Name]) {
        self.act_at(period.start, Act::Cut(senders.to_vec(), receivers.to_vec()));
        self.end_at(period.end, Act::Heal(senders.to_vec(), receivers.to_vec()));
    }

    fn delay_during(&mut self, period: Range<Micros>, delay: Micros, senders: Vec<Name>, receivers: Vec<Name>) {
        self.act_at(period.start, Act::Delay(Mail::Links(senders.clone(), receivers.clone()), Later::By(Span(delay))));
        self.end_at(period.end, Act::Release(senders, receivers));
    }

    fn heal_both_ways(&mut self, at: Micros, left: &[Name], right: &[Name]) {
        self.end_at(at, Act::Heal(left.to_vec(), right.to_vec()));
        self.end_at(at, Act::Heal(right.to_vec(), left.to_vec()));
    }
}
