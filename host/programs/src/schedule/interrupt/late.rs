//! Draws where a goroutine or thread is *late*: it sleeps for up to some milliseconds, as on a busy machine.
//!
//! The interrupter asks here at each *point*, the use of a lock, a channel or the like. An ordinary interruption only
//! lets the other ready goroutines go first. During a delay, timers, syncs and messages go on too.
//!
//! Too many delays would make correct programs time out. So a seed delays only some call sites, each of them has a
//! cooldown, and all delays together take at most a quarter of the time.

use super::PointId;
use crate::clock::DelayBudget;
use crate::nanos::Nanos;
use crate::random::{Purpose, RandomStream};
use std::collections::BTreeMap;

/// After a delay at a call site, that site has no other one until this many times the delay has passed.
const COOLDOWN_FACTOR: u64 = 16;
/// The number of longest delays that a program can have in a row.
const BURST: u64 = 2;
/// The shortest delay.
const SHORTEST: Nanos = Nanos::new(1);

#[derive(Debug, Default)]
pub(super) struct Late {
    /// The longest delay.
    max_delay: Nanos,
    seed: u64,
    /// One of this many call sites can be late.
    one_site_in: u64,
    /// The time until which each call site gets no new delay.
    cooldowns: BTreeMap<u64, Nanos>,
    budget: DelayBudget,
}

impl Late {
    pub(super) fn new(max_delay: Nanos, seed: u64) -> Self {
        let mut late = Self { max_delay, ..Self::default() };
        late.reseed(seed);
        late
    }

    pub(super) fn reseed(&mut self, seed: u64) {
        self.seed = seed;
        // 2, 8 or 32.
        self.one_site_in = 2 << (2 * RandomStream::keyed(seed, Purpose::Late, [0; 3]).below(3));
    }

    /// Returns the delay that a point would have. The result depends on no earlier draw.
    pub(super) fn draw(&self, (task, point_number): PointId, site: u64, now: Nanos) -> Option<Nanos> {
        if self.max_delay == Nanos::ZERO || self.budget.is_spent(now, self.max_delay.saturating_mul(BURST)) {
            return None;
        }
        let is_chosen_site = RandomStream::keyed(self.seed, Purpose::Late, [0, site, 0]).below(self.one_site_in) == 0;
        if !is_chosen_site || self.cooldowns.get(&site).is_some_and(|until| now < *until) {
            return None;
        }

        // Half of the visits are late. The limit is halved up to three times, so that short delays are frequent too.
        let mut rng = RandomStream::keyed(self.seed, Purpose::Late, [1, task, point_number]);
        let limit = self.max_delay >> rng.below(4);
        if rng.below(2) != 0 {
            return None;
        }
        Some(SHORTEST + rng.duration_below(limit.max(SHORTEST)))
    }

    /// Counts a delay against the budget, and starts the cooldown of its call site.
    pub(super) fn spend(&mut self, site: u64, now: Nanos, delay: Nanos) {
        assert!((SHORTEST..=self.max_delay).contains(&delay), "a goroutine is not later than its schedule allows");
        self.cooldowns.insert(site, now.saturating_add(delay.saturating_mul(COOLDOWN_FACTOR)));
        self.budget.spend(now, delay);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_program_is_late_for_about_a_quarter_of_the_time_at_most() {
        let total = |max_delay, seed| {
            let mut late = Late::new(Nanos::new(max_delay), seed);
            let mut total = 0;
            for now in 0..20_000 {
                let Some(delay) = late.draw((1, now), now % 997, Nanos::new(now)) else { continue };
                assert!(delay.as_nanos() <= max_delay);
                late.spend(now % 997, Nanos::new(now), delay);
                total += delay.as_nanos();
            }
            total
        };
        // A quarter of the 20,000 ns is 5,000 ns. The bound leaves room for a burst of delays.
        assert!((0..8).all(|seed| (1..5_100).contains(&total(20, seed)) && total(0, seed) == 0));
    }
}
