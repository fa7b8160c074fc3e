//! Bursts: two or three faults of different kinds at nearly the same time.
//!
//! Many bugs need a second fault while a node still handles the first one, for example within an election timeout or within a
//! sync. Faults that are drawn on their own are seconds apart. So a burst adds faults of the kinds that a seed has. It changes
//! no other fault.

use super::{FaultKind, Schedule};
use raftbox_abi::hash;
use raftbox_event::Micros;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::units::Ratio;
use raftbox_scenario::FaultTrait;

#[derive(Clone, Copy)]
pub(super) struct Burst {
    /// Its number, from 0.
    number: u64,
    /// When it begins.
    at: Micros,
    /// The most time between its faults.
    within: Micros,
    /// The kinds of its faults.
    kinds: [Option<FaultKind>; 3],
}

impl Burst {
    pub(super) fn has_two_kinds(&self) -> bool {
        self.kinds[1].is_some()
    }
}

/// The share of bursts that have a third fault.
const HALF: Ratio = Ratio { times: 1, of: 2 };

impl Schedule<'_> {
    /// Draws the bursts, before all other faults.
    pub(super) fn bursts(&mut self) {
        let Some(burst) = &self.scenario.faults.burst else { return };
        let fits = |kind: &FaultKind| match kind {
            // The steps of `replace` wait for each other, and take longer than a burst.
            FaultKind::Burst | FaultKind::Replace => false,
            _ if kind.is(FaultTrait::Lasting) => !self.damaged.is_empty(),
            _ => !kind.is(FaultTrait::OfPrograms),
        };
        let kinds = Vec::from_iter(self.scenario.faults.clone().every().into_iter().map(|(kind, _)| kind).filter(fits));
        let mut number = 0;
        self.recur(FaultKind::Burst, burst.every, |schedule, at, draw| {
            let count = 2 + usize::from(draw.happens(HALF));
            // Between all of `within` and 1/64 of it: about an election timeout, or about a sync.
            let within = burst.within.0 >> (2 * draw.below(4));
            let mut order = kinds.clone();
            // Each kind draws its own sort key, so adding or removing a kind does not reorder the others.
            let seed = schedule.seed;
            order.shared_sort_by_key(|kind| {
                Draw::new(seed, Concern::Burst, [1 + number, hash(kind.word().as_bytes()), 0]).number()
            });
            let mut order = order.into_iter().take(count);
            let kinds = [order.next(), order.next(), order.next()];
            schedule.bursts.push(Burst { number, at, within, kinds });
            number += 1;
        });
    }

    /// The faults of a kind that belong to bursts: when each happens, and its draw.
    pub(super) fn in_bursts(&self, kind: FaultKind) -> Vec<(Micros, Draw)> {
        let has = |burst: &&Burst| burst.kinds.contains(&Some(kind));
        let fault = |burst: &Burst| {
            let mut draw = Draw::new(self.seed, Concern::Burst, [1 + burst.number, kind as u64, 1]);
            (burst.at + draw.below(burst.within + 1), draw)
        };
        self.bursts.iter().filter(has).map(fault).filter(|(at, _)| *at < self.until()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::{count, draw};
    use raftbox_event::units::Span;
    use raftbox_scenario::Scenario;
    use raftbox_scenario::plan::Plan;
    use raftbox_scenario::step::{Act, Step, When};

    const TEXT: &str = "for = \"60s\"\n[faults]\npause = { every = \"50s\", lasts = \"1s\" }\n\
                        crash = { every = \"50s\", lasts = \"1s\" }\n[faults.burst]\nevery = \"5s\"\nwithin = \"200ms\"\n";

    /// The times at which pauses and crashes begin.
    fn begins(steps: &[Step]) -> Vec<u64> {
        let begins = |step: &Step| match (&step.when, &step.act) {
            (When::At(Span(at)), Act::Pause(_) | Act::Crash(..)) => Some(*at),
            _ => None,
        };
        let mut times: Vec<u64> = steps.iter().filter_map(begins).collect();
        times.sort_unstable();
        times
    }

    #[test]
    fn a_burst_adds_faults_that_are_close_together_and_changes_no_other() {
        let with = Scenario::read("a", TEXT, None).unwrap();
        let mut without = with.clone();
        without.faults.burst = None;
        let (mut close, mut closest) = (0, u64::MAX);
        for seed in 0..20 {
            let (more, fewer) = (draw(&with, seed), draw(&without, seed));
            assert!(fewer.iter().all(|step| more.contains(step)), "seed {seed}");
            let gaps: Vec<u64> = begins(&more).windows(2).map(|pair| pair[1] - pair[0]).collect();
            close += gaps.iter().filter(|gap| **gap <= 200_000).count();
            closest = closest.min(gaps.into_iter().min().unwrap());
            let counts = count(&Plan { scenario: with.clone(), seed, interventions: Vec::new() });
            assert!((8..=15).contains(&counts["burst"]), "{counts:?}");
        }
        assert!(close >= 20 * 8, "{close}");
        assert!(closest < 1_000, "some are within a sync: {closest}");
    }
}
