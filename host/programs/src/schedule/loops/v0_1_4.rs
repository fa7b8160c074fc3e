//! The cost of a round in schedule 4, which guesses whether a loop waits for the time to pass.

use super::{Cost, Round};

/// The nanoseconds that [`PER`] instructions cost if the loop probably waits, and those for other loops.
const COST: u64 = 32;
const COST_OF_CALCULATION: u64 = 1;
const PER: u64 = 4;
/// A loop probably waits for a timer that is due within this time.
const SOON: u64 = 2_000_000_000;
/// So does one that reads the clock after fewer instructions.
const TIGHT: u64 = 10_000;
/// So does one that has run this many instructions, if it reads the clock or a timer is due within this time. That never holds in a
/// run with free work.
const LONG: u64 = 300_000_000;
const LATER: u64 = 60_000_000_000;
/// The debt up to which a loop is not paused, in nanoseconds.
const FREE: u64 = 300_000_000;
/// The most instructions that count for one round.
const ROUND_MAX: u64 = 4_000_000;

/// The instructions of all rounds so far.
#[derive(Debug, Default)]
pub(super) struct Guess(u64);

impl Guess {
    /// Returns `None` during the first `free_work` instructions.
    pub(super) fn cost(&mut self, round: Round, work: u64, free_work: u64) -> Option<Cost> {
        self.0 += work;
        if self.0 < free_work {
            return None;
        }
        let is_long = self.0 > LONG && free_work == 0;
        let (soon, tight) = if is_long { (LATER, u64::MAX) } else { (SOON, TIGHT) };
        let waits = round.until_event <= soon || round.reads_clock && work < tight;
        let nanos = work.min(ROUND_MAX) * if waits { COST } else { COST_OF_CALCULATION } / PER;
        Some(Cost { nanos, free: FREE, is_reported: waits })
    }
}
