//! Makes goroutines *late*: delays them at a point for milliseconds, while timers, syncs and messages go on, as on a busy machine.

use super::PointId;
use crate::clock::DelayBudget;
use crate::nanos::Nanos;
use crate::random::{Purpose, RandomStream};
use std::collections::BTreeMap;

/// After a delay at a call site, that site has no other one until this many times the delay has passed.
const SITE_SHARE: u64 = 16;
/// The number of longest delays that a program can have in a row.
const BURST: u64 = 2;
/// The shortest delay.
const SHORTEST: Nanos = Nanos::new(1);

#[derive(Debug, Default)]
pub(super) struct Late {
    /// The longest delay.
    most: Nanos,
    seed: u64,
    /// One of this many call sites can be late.
    sites: u64,
    /// The time until which each call site gets no new delay.
    cooldowns: BTreeMap<u64, Nanos>,
    all_sites: DelayBudget,
}

impl Late {
    pub(super) fn new(most: Nanos, seed: u64) -> Self {
        let mut late = Self { most, ..Self::default() };
        late.reseed(seed);
        late
    }

    pub(super) fn reseed(&mut self, seed: u64) {
        self.seed = seed;
        self.sites = 2 << (2 * RandomStream::keyed(seed, Purpose::Late, [0; 3]).below(3));
    }

    /// Returns the delay that a point would have. Each seed has its own call sites: half of them, an eighth, or fewer.
    pub(super) fn draw(&self, (task, number): PointId, site: u64, now: Nanos) -> Option<Nanos> {
        let rng = |key| RandomStream::keyed(self.seed, Purpose::Late, key);
        if self.most == Nanos::ZERO
            || self.all_sites.is_spent(now, self.most.saturating_mul(BURST))
            || rng([0, site, 0]).below(self.sites) != 0
            || self.cooldowns.get(&site).is_some_and(|until| now < *until)
        {
            return None;
        }
        let mut own = rng([1, task, number]);
        let most = self.most >> own.below(4);
        (own.below(2) == 0).then(|| SHORTEST + own.duration_below(most.max(SHORTEST)))
    }

    /// A goroutine is late at a call site.
    pub(super) fn spend(&mut self, site: u64, now: Nanos, delay: Nanos) {
        assert!((SHORTEST..=self.most).contains(&delay), "a goroutine is not later than its schedule allows");
        self.cooldowns.insert(site, now.saturating_add(delay.saturating_mul(SITE_SHARE)));
        self.all_sites.spend(now, delay);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_program_is_late_for_about_a_quarter_of_the_time_at_most() {
        let total = |most, seed| {
            let (mut late, mut total) = (Late::new(Nanos::new(most), seed), 0);
            for now in 0..20_000 {
                let Some(delay) = late.draw((1, now), now % 997, Nanos::new(now)) else { continue };
                assert!(delay.as_nanos() <= most);
                late.spend(now % 997, Nanos::new(now), delay);
                total += delay.as_nanos();
            }
            total
        };
        assert!((0..8).all(|seed| (1..5_100).contains(&total(20, seed)) && total(0, seed) == 0));
    }
}
