//! Bursts: two or three faults of different kinds at nearly the same time.
//!
//! Many bugs need a second fault while a node still handles the first one, for example within an election timeout or
//! within a sync. Faults that are drawn on their own are seconds apart. So a burst adds occurrences to some of the
//! kinds that a seed has. It has no steps of its own, and changes no other fault.
//!
//! The schedule of faults first draws all [`Burst`]s. Each kind of fault then asks each burst for an
//! [occurrence](Burst::occurrence), and adds its usual steps at that time:
//!
//! ```text
//! burst 1: begins at 4 s, lasts 50 ms, has the kinds pause and crash
//! pause    at 4.012 s
//! crash    at 4.037 s
//! ```

use raftbox_abi::hash;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::units::{Ratio, Span};
use raftbox_event::{Micros, NodeId};
use raftbox_scenario::{FaultKind, FaultTrait, Scenario};

/// The share of bursts that have a third fault.
const THIRD_FAULT: Ratio = Ratio { times: 1, of: 2 };

pub(super) struct Burst {
    /// Its number, from 1.
    number: u64,
    begins_at: Micros,
    /// The most time between its faults.
    length: Micros,
    kinds: Vec<FaultKind>,
}

impl Burst {
    /// Returns the kinds of a scenario that can be part of a burst, given the nodes that may be damaged permanently.
    pub(super) fn eligible_kinds(scenario: &Scenario, damageable: &[NodeId]) -> Vec<FaultKind> {
        let mut kinds = Vec::from_iter(scenario.faults.clone().intervals_mut().into_iter().map(|(kind, _)| kind));
        kinds.retain(|kind| match kind {
            // The steps of `replace` wait for each other, and take longer than a burst.
            FaultKind::Burst | FaultKind::Replace => false,
            // These faults need the help of the servers' Raft library. It can lack that, and the burst would then be a
            // single fault.
            _ if kind.has_trait(FaultTrait::Lever) && scenario.has_programs() => false,
            _ if kind.has_trait(FaultTrait::Lasting) => !damageable.is_empty(),
            _ => !kind.has_trait(FaultTrait::ProgramsOnly),
        });
        kinds
    }

    pub(super) fn draw(
        seed: u64,
        number: u64,
        begins_at: Micros,
        length_max: Span,
        eligible: &[FaultKind],
        draw: &mut Draw,
    ) -> Self {
        let kind_count = if draw.happens(THIRD_FAULT) { 3 } else { 2 };
        // All of the maximum, or 1/4, 1/16 or 1/64 of it: from about an election timeout to about a sync.
        let length = length_max.0 >> (2 * draw.below(4));

        // Each kind draws its own sort key, so adding or removing a kind does not reorder the others.
        let mut kinds = eligible.to_vec();
        kinds.shared_sort_by_key(|kind| {
            Draw::new(seed, Concern::Burst, [number, hash(kind.key().as_bytes()), 0]).number()
        });
        kinds.truncate(kind_count);
        Self { number, begins_at, length, kinds }
    }

    /// Whether it has several kinds. A seed may have too few for that.
    pub(super) fn is_mixed(&self) -> bool {
        self.kinds.len() > 1
    }

    /// Returns the time and the generator of its fault of this kind, if it has one.
    pub(super) fn occurrence(&self, kind: FaultKind, seed: u64) -> Option<(Micros, Draw)> {
        if !self.kinds.contains(&kind) {
            return None;
        }
        let mut draw = Draw::new(seed, Concern::Burst, [self.number, kind as u64, 1]);
        Some((self.begins_at + draw.below(self.length + 1), draw))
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
        let mut close = 0;
        let mut closest = u64::MAX;
        for seed in 0..20 {
            let more = draw(&with, seed);
            let fewer = draw(&without, seed);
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
