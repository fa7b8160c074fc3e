//! The cost of a round in the saved runs of release 0.1.4, which guessed whether a loop waits for the time to pass.

/// The nanoseconds that [`PER`] instructions cost if the loop probably waits, and those for other loops.
const COST: u64 = 32;
const COST_OF_CALCULATION: u64 = 1;
const PER: u64 = 4;
/// A loop probably waits for a timer that is due within this time.
const SOON: u64 = 2_000_000_000;
/// So does one that reads the clock after fewer instructions.
const TIGHT: u64 = 10_000;
/// So does one that has run this many instructions, if it reads the clock or a timer is due within this time.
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
    pub(crate) fn cost(&mut self, until_event: u64, reads_clock: bool, work: u64) -> GuessedCost {
        self.0 += work;
        let (soon, tight) = if self.0 > LONG { (LATER, u64::MAX) } else { (SOON, TIGHT) };
        let waits = until_event <= soon || reads_clock && work < tight;
        let nanos = work.min(ROUND_MAX) * if waits { COST } else { COST_OF_CALCULATION } / PER;
        GuessedCost { nanos, free: FREE, waits }
    }
}
