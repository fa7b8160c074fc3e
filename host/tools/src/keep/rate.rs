//! Computes how many seeds a regression test needs, so that it misses its bug less than once in 100 runs.
//!
//! `raftbox keep` writes such a test, a *kept file*. It first measures how often the scenario that it has chosen, its
//! *candidate*, fails. That [`Rate`] gives the number of seeds.

/// A file misses its bug in less than one of this many runs.
const RUNS_PER_MISS: u128 = 100;
/// The fewest failures that show a rate. Fewer could be luck.
const FAILURES_MIN: u64 = 3;
/// The number of seeds of a file whose rate is unknown: that of a default search of servers.
pub(super) const UNMEASURED_SEEDS: u64 = 20;
/// The fixed-point number that stands for a chance of 1.
const CERTAIN: u128 = 1 << 64;

/// How often a candidate has failed in fresh seeds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rate {
    /// The number of seeds that have failed like the original run.
    pub failures: u64,
    /// The number of seeds that ran, from seed 0 on.
    pub runs: u64,
    /// The lowest seed that has failed.
    pub first_failing_seed: Option<u64>,
}

impl Rate {
    /// Returns the number of seeds for a kept file, or `None` if the failures are too few to tell.
    ///
    /// The true rate is unknown, and 6 failures in 6 runs do not make it 1. So this uses Laplace's rule of succession:
    /// after `p` passes in `n` runs, the next run passes with the chance `(p + 1) / (n + 2)`. For 6 failures in 6 runs,
    /// three more seeds all pass with the chance 1/8 × 2/9 × 3/10, which is 1 in 120.
    #[must_use]
    pub fn seeds_needed(&self) -> Option<u64> {
        let first_failing_seed = self.first_failing_seed.filter(|_| self.failures >= FAILURES_MIN)?;
        let passes = self.runs - self.failures;

        let mut seeds = 0;
        let mut chance_to_miss = CERTAIN;
        while chance_to_miss * RUNS_PER_MISS >= CERTAIN {
            chance_to_miss = (chance_to_miss * u128::from(passes + seeds + 1)).div_ceil((self.runs + seeds + 2).into());
            seeds += 1;
        }

        // The file must include a seed that is known to fail, so that it certainly fails until the bug is fixed.
        Some(seeds.max(first_failing_seed + 1))
    }

    /// Returns the number of seeds for a file whose measurement has ended too early for [`Self::seeds_needed`]. Returns
    /// `None` if all those seeds have run, and none has failed.
    #[must_use]
    pub fn seeds_if_unmeasured(&self) -> Option<u64> {
        match self.first_failing_seed {
            Some(seed) => Some(UNMEASURED_SEEDS.max(seed + 1)),
            None => (self.runs < UNMEASURED_SEEDS).then_some(UNMEASURED_SEEDS),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::draw::{Concern, Draw};

    fn seeds(failures: u64, runs: u64) -> Option<u64> {
        Rate { failures, runs, first_failing_seed: Some(0) }.seeds_needed()
    }

    #[test]
    fn a_rarer_failure_needs_more_seeds_and_two_failures_show_nothing() {
        assert_eq!([seeds(6, 6), seeds(6, 12), seeds(6, 300), seeds(2, 2)], [Some(3), Some(10), Some(278), None]);
        assert_eq!(Rate { failures: 6, runs: 16, first_failing_seed: Some(30) }.seeds_needed(), Some(31));
    }

    #[test]
    fn an_unmeasured_file_has_the_failing_seed_and_is_never_known_to_pass() {
        let seeds = |runs, first_failing_seed: Option<u64>| {
            Rate { failures: first_failing_seed.is_some().into(), runs, first_failing_seed }.seeds_if_unmeasured()
        };
        assert_eq!([seeds(0, None), seeds(19, None), seeds(20, None)], [Some(20), Some(20), None]);
        assert_eq!([seeds(5, Some(3)), seeds(50, Some(40))], [Some(20), Some(41)]);
    }

    #[test]
    fn files_miss_bugs_of_all_rates_less_than_once_in_100_runs() {
        // Each attempt measures a bug that fails 1% to 100% of the seeds, up to its 6th failure. It then runs as many
        // seeds as that rate asks for. Fewer than 200 of the 20,000 attempts may miss the bug.
        let mut draw = Draw::new(1, Concern::Swarm, [0; 3]);
        let mut misses = 0;
        for attempt in 0..20_000 {
            let percent = 1 + attempt % 100;
            let mut fails = || draw.below(100) < percent;
            let runs = (0..6).map(|_| (1..).find(|_| fails()).unwrap()).sum();
            misses += u64::from(!(0..seeds(6, runs).unwrap()).any(|_| fails()));
        }
        assert!((1..200).contains(&misses), "{misses}");
    }
}
