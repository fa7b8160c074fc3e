//! The cost of a round in schedule 4, which guesses whether a loop waits for the time to pass.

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

/// The time that a round adds to the debt of its process.
pub(crate) struct GuessedCost {
    pub(crate) nanos: u64,
    /// The debt up to which the loop is not paused.
    pub(crate) free: u64,
    /// Whether the loop probably waits.
    pub(crate) waits: bool,
}

/// The nanoseconds that a thread pauses after a slice of time without a wait.
pub(crate) const SLICE_PAUSE: u64 = 1_000_000;

/// The instructions of all rounds so far.
#[derive(Debug, Default)]
pub(crate) struct Guess(u64);

impl Guess {
    /// Returns `None` during the first `free_work` instructions.
    pub(crate) fn cost(
        &mut self,
        until_event: u64,
        reads_clock: bool,
        work: u64,
        free_work: u64,
    ) -> Option<GuessedCost> {
        self.0 += work;
        if self.0 < free_work {
            return None;
        }
        let is_long = self.0 > LONG && free_work == 0;
        let (soon, tight) = if is_long { (LATER, u64::MAX) } else { (SOON, TIGHT) };
        let waits = until_event <= soon || reads_clock && work < tight;
        let nanos = work.min(ROUND_MAX) * if waits { COST } else { COST_OF_CALCULATION } / PER;
        Some(GuessedCost { nanos, free: FREE, waits })
    }
}
