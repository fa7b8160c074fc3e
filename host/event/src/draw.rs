//! Derives the random choices of a run from its seed.
//!
//! One shared generator would be fragile: removing one message or fault would shift all later numbers. So each choice
//! gets its own generator, a [`Draw`]. Its seed is a hash of the run's seed, a [`Concern`], and a *key* of three
//! numbers that identify the choice, for example a sender, a receiver and a sequence number. Shrinking can then remove
//! a fault from a run, and all other choices stay the same.
//!
//! For a saved scenario and seed, the scheduler must make the same random choices as before. Share links and
//! `--plan-only` files hold no events, so the scheduler computes them again. Give a new random choice a draw of its
//! own, and leave the existing draws as they are.

pub use crate::units::{Range, Ratio};
use rand_core::Rng as _;
use rand_pcg::Pcg64Mcg;

/// The purpose of a draw. Two purposes never share a number. The values are part of the meaning of a seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u64)]
pub enum Concern {
    /// The fate of a message.
    Message = 1,
    /// The time that a sync takes.
    Sync = 2,
    /// The unsynced writes that survive a crash.
    Survive = 3,
    /// The operations of clients, and their times.
    Operation = 4,
    /// The schedule of faults.
    Fault = 5,
    /// The order of causes that are due at the same time.
    Tie = 6,
    /// A node's own stream of random numbers.
    Node = 7,
    /// The state of a clock at the start.
    Clock = 8,
    /// Whether a *fault point*, a rare path in a node's code, is enabled in this run, and whether it is taken.
    Site = 9,
    /// Which kinds of faults a run has, and how strong they are.
    Swarm = 10,
    /// Which nodes may be damaged permanently, and which stay unhealed after the fault window.
    Core = 11,
    /// The settings of nodes.
    Setting = 12,
    /// Faults that happen close together.
    Burst = 13,
    /// The time by which the requests of the built-in client precede a fault.
    Rush = 14,
    /// The duration of the one long fault of a run.
    LongFault = 15,
    /// The times by which the writes at cut-off servers precede a heal.
    HealWrite = 16,
}

/// One step of a strong 64-bit mixer (SplitMix64's finaliser).
#[must_use]
pub fn mix(value: u64) -> u64 {
    let mut z = value.wrapping_add(0x9e37_79b9_7f4a_7c15);
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

/// A hash of seed, concern and key; well spread, and stable for ever.
#[must_use]
#[inline]
pub fn key(seed: u64, concern: Concern, key: [u64; 3]) -> u64 {
    mix(mix(mix(mix(seed ^ mix(concern as u64)) ^ key[0]) ^ key[1]) ^ key[2])
}

/// A generator for one decision.
#[derive(Clone, Debug)]
pub struct Draw(Pcg64Mcg);

impl Draw {
    /// The generator of the decision named by seed, concern and key.
    #[must_use]
    #[inline]
    pub fn new(seed: u64, concern: Concern, name: [u64; 3]) -> Self {
        let low = key(seed, concern, name);
        Self(Pcg64Mcg::new(u128::from(mix(low)) << 64 | u128::from(low)))
    }

    /// A number uniform over all of `u64`.
    #[inline]
    pub fn number(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// A number below `bound`, and 0 if that is 0. (By multiplication; its bias is below 2⁻³² for bounds below 2³².)
    #[inline]
    pub fn below(&mut self, bound: u64) -> u64 {
        let wide = u128::from(self.number()) * u128::from(bound);
        (wide >> 64) as u64
    }

    /// A number of the closed range.
    #[inline]
    pub fn within(&mut self, range: Range) -> u64 {
        range.low + self.below((range.high - range.low).saturating_add(1))
    }

    /// Whether something that happens `ratio` of the time happens now. Always takes one number, so that what is drawn
    /// after it does not depend on the ratio.
    #[inline]
    pub fn happens(&mut self, ratio: Ratio) -> bool {
        self.below(u64::from(ratio.of)) < u64::from(ratio.times)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_name_draws_the_same_and_another_name_draws_another() {
        let draw = |seed, concern, name| Draw::new(seed, concern, name).number();
        assert_eq!(draw(1, Concern::Message, [1, 2, 3]), draw(1, Concern::Message, [1, 2, 3]));
        assert_ne!(draw(1, Concern::Message, [1, 2, 3]), draw(2, Concern::Message, [1, 2, 3]));
        assert_ne!(draw(1, Concern::Message, [1, 2, 3]), draw(1, Concern::Sync, [1, 2, 3]));
        assert_ne!(draw(1, Concern::Message, [1, 2, 3]), draw(1, Concern::Message, [1, 3, 2]));
    }

    #[test]
    fn the_meaning_of_a_seed_never_changes() {
        assert_eq!(Draw::new(7, Concern::Fault, [0, 0, 0]).number(), 1_128_258_753_222_062_820);
    }

    #[test]
    fn draws_stay_in_their_range_and_reach_its_ends() {
        let range = Range { low: 10, high: 13 };
        let mut seen = [0; 4];
        for n in 0..1000 {
            let drawn = Draw::new(0, Concern::Message, [n, 0, 0]).within(range);
            seen[usize::try_from(drawn - range.low).unwrap()] += 1;
        }
        assert!(seen.iter().all(|&times| (200..300).contains(&times)), "{seen:?}");
    }

    #[test]
    fn a_ratio_happens_as_often_as_it_says() {
        let third = Ratio { times: 1, of: 3 };
        let times = (0..3000).filter(|&n| Draw::new(0, Concern::Message, [n, 0, 0]).happens(third)).count();
        assert!((900..1100).contains(&times), "{times}");
        assert!((0..100).all(|n| !Draw::new(0, Concern::Message, [n, 0, 0]).happens(Ratio::NEVER)));
        assert!((0..100).all(|n| Draw::new(0, Concern::Message, [n, 0, 0]).happens(Ratio::ALWAYS)));
    }
}
