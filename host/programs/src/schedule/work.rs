//! The limit for the work of a program that never waits. The engine counts instructions as fuel.

/// The most fuel that the engine gets at once. Reads of the clock refill it. So a program that never reads the clock counts as an
/// endless loop after this many instructions, even with a higher limit: its own timeouts cannot work.
const PART: u64 = 100_000_000_000;
/// One of this many parts of the limit is a reserve, in which a program in an endless loop can still print its stacks.
const RESERVE: u64 = 10;
/// Instructions are reported in batches of this size, because all threads of a search add them to one counter.
const REPORTED_BATCH: u64 = 10_000_000;

/// Receives the number of instructions that a process has run since the last call.
type Meter = Box<dyn Fn(u64) + Send + Sync>;

/// The instructions that a program may run before it waits.
pub(crate) struct Work {
    most: u64,
    left: u64,
    /// The fuel that the engine has.
    part: u64,
    is_exhausted: bool,
    /// The instructions that were left at the last call of `lap`, unless the program has waited since.
    lap: Option<u64>,
    meter: Option<Meter>,
    /// The instructions that the meter has not received yet.
    unreported: u64,
}

impl Work {
    pub(crate) fn new(most: u64) -> Self {
        Self { most, left: most, part: 0, is_exhausted: false, lap: None, meter: None, unreported: 0 }
    }

    pub(crate) fn report_to(&mut self, meter: Meter) {
        self.meter = Some(meter);
    }

    /// Counts the used fuel for the meter. Call it once before the engine gets new fuel, and at the end.
    pub(crate) fn count_used(&mut self, unused: u64) {
        self.unreported += self.part.saturating_sub(unused);
        if self.unreported >= REPORTED_BATCH {
            self.report();
        }
    }

    fn report(&mut self) {
        let count = std::mem::take(&mut self.unreported);
        if let Some(meter) = &self.meter {
            meter(count);
        }
    }

    fn next_part(&mut self) -> u64 {
        self.part = self.left.min(PART);
        self.part
    }

    /// Starts anew, because the program has waited. Returns the fuel for the engine.
    pub(crate) fn renew(&mut self) -> u64 {
        (self.left, self.lap) = (self.most, None);
        self.next_part()
    }

    /// Subtracts the used part of the fuel. Returns the fuel for the engine.
    pub(crate) fn refuel(&mut self, unused: u64) -> u64 {
        self.count_used(unused);
        self.left -= self.part.saturating_sub(unused);
        self.is_exhausted |= self.left < self.most / RESERVE;
        self.next_part()
    }

    /// Returns the instructions since the last call, or 0 after a wait.
    pub(crate) fn lap(&mut self, unused: u64) -> u64 {
        let left = self.left - self.part.saturating_sub(unused);
        self.lap.replace(left).map_or(0, |before| before - left)
    }

    /// Whether the program has reached the reserve. Its clock fails from then on, so that it ends itself and prints its stacks.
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
        let mut work = Work::new(2 * PART + PART / 2);
        assert_eq!(work.renew(), PART);
        assert_eq!(work.refuel(0), PART);
        assert_eq!((work.refuel(PART / 2), work.is_exhausted()), (PART, false));
        assert_eq!((work.refuel(PART / 10), work.is_exhausted()), (PART / 10, true));
        assert_eq!((work.renew(), work.is_exhausted()), (PART, true));
    }
}
