//! Limits the instructions that a process can run without a wait, so that an endless loop ends.
//!
//! wasmtime counts instructions as *fuel*, and traps when that runs out. [`Work`] gives the limit out as fuel, in
//! portions. A wait during which time passes restores the whole limit. Its last tenth is a reserve: the clock of the
//! program then fails, so that Go ends by itself, and prints the stacks that show the loop.
//!
//! ```text
//! limit 250, portions of 100   fuel   left
//! renew()                      100    250
//! refuel(0 unused)             100    150
//! refuel(50 unused)            100    100
//! refuel(10 unused)            10     10     below the reserve of 25, so the work is exhausted
//! ```
//!
//! The used instructions are also reported to a callback, which decides when faster machine code pays.

/// The most fuel that wasmtime gets at once. Reads of the clock refill it. So a program that never reads the clock
/// counts as an endless loop after this many instructions, even with a higher limit: its own timeouts cannot work.
const PORTION_MAX: u64 = 100_000_000_000;
/// One of this many parts of the limit is a reserve, in which a program in an endless loop can still print its stacks.
const RESERVE_SHARE: u64 = 10;
/// Instructions are reported in batches of this size, because all threads of a search add them to one counter.
const REPORTED_BATCH: u64 = 10_000_000;

/// Receives the number of instructions that a process has run since the last call.
type InstructionCallback = Box<dyn Fn(u64) + Send + Sync>;

/// The instructions that a program may run before it waits.
pub(crate) struct Work {
    limit: u64,
    /// The rest of the limit, at the start of the current portion.
    left: u64,
    /// The fuel that wasmtime has been given last.
    portion: u64,
    is_exhausted: bool,
    /// The instructions that were left at the last call of `lap`, unless the program has waited since.
    left_at_lap: Option<u64>,
    callback: Option<InstructionCallback>,
    /// The instructions that the callback has not received yet.
    unreported: u64,
}

impl Work {
    pub(crate) fn new(limit: u64) -> Self {
        Self { limit, left: limit, portion: 0, is_exhausted: false, left_at_lap: None, callback: None, unreported: 0 }
    }

    pub(crate) fn report_to(&mut self, callback: InstructionCallback) {
        self.callback = Some(callback);
    }

    /// Counts the used fuel for the callback. Call it once before wasmtime gets new fuel, and at the end.
    pub(crate) fn count_used(&mut self, unused_fuel: u64) {
        self.unreported += self.portion.saturating_sub(unused_fuel);
        if self.unreported >= REPORTED_BATCH {
            self.report();
        }
    }

    fn report(&mut self) {
        let count = std::mem::take(&mut self.unreported);
        if let Some(callback) = &self.callback {
            callback(count);
        }
    }

    fn next_portion(&mut self) -> u64 {
        self.portion = self.left.min(PORTION_MAX);
        self.portion
    }

    /// Starts anew, because the program has waited. Returns the fuel for wasmtime.
    pub(crate) fn renew(&mut self) -> u64 {
        self.left = self.limit;
        self.left_at_lap = None;
        self.next_portion()
    }

    /// Subtracts the used part of the fuel. Returns the fuel for wasmtime.
    pub(crate) fn refuel(&mut self, unused_fuel: u64) -> u64 {
        self.count_used(unused_fuel);
        self.left -= self.portion.saturating_sub(unused_fuel);
        self.is_exhausted |= self.left < self.limit / RESERVE_SHARE;
        self.next_portion()
    }

    /// Returns the instructions since the last call, or 0 after a wait.
    pub(crate) fn lap(&mut self, unused_fuel: u64) -> u64 {
        let left = self.left - self.portion.saturating_sub(unused_fuel);
        self.left_at_lap.replace(left).map_or(0, |before| before - left)
    }

    /// Whether the program has reached the reserve. Its clock fails from then on, so that it ends itself and prints its
    /// stacks.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.is_exhausted
    }
}

impl Drop for Work {
    fn drop(&mut self) {
        self.report();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_is_given_in_parts_until_it_is_used() {
        let mut work = Work::new(2 * PORTION_MAX + PORTION_MAX / 2);
        assert_eq!(work.renew(), PORTION_MAX);
        assert_eq!(work.refuel(0), PORTION_MAX);
        assert_eq!((work.refuel(PORTION_MAX / 2), work.is_exhausted()), (PORTION_MAX, false));
        assert_eq!((work.refuel(PORTION_MAX / 10), work.is_exhausted()), (PORTION_MAX / 10, true));
        assert_eq!((work.renew(), work.is_exhausted()), (PORTION_MAX, true));
    }
}
