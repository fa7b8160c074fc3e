//! The virtual clock of a machine. The kernel has one, and the system calls for the time use it.
//!
//! [`Clock::now`] is the *true time* of the simulation. A program sees it through a [`Skew`], by which its date can be
//! wrong, and its clocks can run too fast or too slowly. A program gets the time in one of two ways:
//!
//! - A *read* moves the clock by a random step, so that code seems to take time.
//! - A *peek* does not move the clock, so that an added log line changes no run. Successive peeks still increase.
//!
//! ```text
//! call            returns   true time afterwards
//! read            1000      1000
//! peek            1000      1000
//! peek            1001      1000
//! logger's peek   1001      1000
//! read            1700      1700                   the step is at least 256 ns, so it passes all peeks
//! ```

use crate::nanos::Nanos;
use crate::random::{Purpose, RandomStream};

/// The time at which every run starts: 2026-01-01, 00:00 UTC.
pub const START: Nanos = Nanos::from_secs(1_767_225_600);
/// The number of the clock that tells the date. The other clocks only measure time.
pub(crate) const WALL: u32 = 0;
/// The number of the monotonic clock.
pub(crate) const MONOTONIC: u32 = 1;
/// A time that never comes.
pub const NEVER: Nanos = Nanos::MAX;
/// The time by which [peeks](Clock::peek) can be ahead of the clock.
const PEEK_LEAD_MAX: Nanos = Nanos::new(256);
/// Long steps may take a quarter of the time, plus this much. Beyond that, reads use short steps.
const LONG_STEP_BURST: Nanos = Nanos::from_millis(20);
/// A drift is given in parts per million.
const MILLION: i128 = 1_000_000;

/// Limits a kind of delay to a quarter of the time: each delay uses up the budget for four times its length.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DelayBudget {
    /// The time until which the delays so far have used up the budget.
    used_until: Nanos,
}

impl DelayBudget {
    const TIME_PER_DELAY: u64 = 4;

    /// Whether the delays exceed their share by more than `burst`.
    pub(crate) fn is_spent(self, now: Nanos, burst: Nanos) -> bool {
        self.used_until > now.saturating_add(burst.saturating_mul(Self::TIME_PER_DELAY))
    }

    pub(crate) fn spend(&mut self, now: Nanos, delay: Nanos) {
        self.used_until = self.used_until.max(now).saturating_add(delay.saturating_mul(Self::TIME_PER_DELAY));
    }
}

/// How far the clocks of a machine are from the true time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Skew {
    /// The true time from which the drift counts.
    since: Nanos,
    /// The nanoseconds by which all clocks were ahead at that time.
    ahead: i64,
    /// How much faster the clocks run, in parts per million.
    drift: i32,
    /// The further nanoseconds by which only the date is ahead.
    date_ahead: i64,
}

impl Skew {
    fn ahead(&self, now: Nanos) -> i64 {
        let passed = i128::from(now.saturating_sub(self.since).as_nanos());
        self.ahead + i64::try_from(passed * i128::from(self.drift) / MILLION).unwrap_or_default()
    }

    /// Creates a skew in which only the date is ahead, by this number of nanoseconds. It has no drift, because the
    /// simulator has applied that already.
    pub(crate) fn of_date(ahead: i64) -> Self {
        Self { date_ahead: ahead, ..Self::default() }
    }

    /// Lets the date jump, and sets the drift from now on.
    pub(crate) fn set(&mut self, now: Nanos, jump: i64, drift: i32) {
        *self = Self { since: now, ahead: self.ahead(now), drift, date_ahead: self.date_ahead.saturating_add(jump) };
    }

    /// Returns what a clock shows.
    pub(crate) fn reading(&self, clock: u32, now: Nanos) -> Nanos {
        let date = if clock == WALL { self.date_ahead } else { 0 };
        now.saturating_add_signed(self.ahead(now).saturating_add(date))
    }

    /// Returns the true time that passes while the clocks advance by `time`.
    pub(crate) fn true_duration(&self, time: Nanos) -> Nanos {
        let rate = MILLION + i128::from(self.drift);
        u64::try_from((i128::from(time.as_nanos()) * MILLION + rate - 1) / rate).map_or(Nanos::MAX, Nanos::new)
    }
}

/// The clock of a running program.
pub(crate) struct Clock {
    /// The true time.
    pub(crate) now: Nanos,
    /// The number of reads of the clock.
    pub(crate) reads: u64,
    pub(crate) skew: Skew,
    /// Whether the program peeks. Each read then moves the clock by at least `PEEK_LEAD_MAX`, past all times that peeks
    /// have shown.
    pub(crate) has_peeks: bool,
    /// The time of the last peek.
    last_peek: Nanos,
    long_steps: DelayBudget,
    steps: RandomStream,
    sleeps: RandomStream,
}

impl Clock {
    /// Creates the clock of a program that starts now.
    pub(crate) fn new(now: Nanos, skew: Skew, seed: u64) -> Self {
        let [steps, sleeps] = [Purpose::Clock, Purpose::Sleep].map(|purpose| RandomStream::new(seed, purpose));
        Self {
            now,
            reads: 0,
            skew,
            has_peeks: false,
            last_peek: Nanos::ZERO,
            long_steps: DelayBudget::default(),
            steps,
            sleeps,
        }
    }

    /// Draws the remaining steps with another seed.
    pub(crate) fn reseed(&mut self, seed: u64) {
        let Self { steps, sleeps, .. } = Self::new(self.now, self.skew, seed);
        self.steps = steps;
        self.sleeps = sleeps;
    }

    /// Returns a time, and does not move the clock. Each peek shows 1 ns more than the last one, except a logger's.
    ///
    /// Returns `None` once peeks are too far ahead: the program probably waits in a loop, and must read the clock.
    pub(crate) fn peek(&mut self, is_logger: bool) -> Option<Nanos> {
        if is_logger {
            return Some(self.now.max(self.last_peek));
        }

        let next = self.now.max(self.last_peek + Nanos::new(1));
        if next >= self.now + PEEK_LEAD_MAX {
            return None;
        }
        self.last_peek = next;
        Some(next)
    }

    /// Reads the clock, which moves it by less than `step`.
    fn read(&mut self, step: Nanos) -> Nanos {
        self.reads += 1;
        let min_step = if self.has_peeks { PEEK_LEAD_MAX } else { Nanos::ZERO };
        self.now += min_step + self.steps.duration_below(step.saturating_sub(min_step));
        assert!(!self.has_peeks || self.now > self.last_peek, "the clock never shows an earlier time than a peek did");
        self.now
    }

    /// Reads the clock with a step below `long`, or below `short` if the long steps have used up their budget.
    pub(crate) fn read_within_budget(&mut self, long: Nanos, short: Nanos) -> Nanos {
        let before = self.now;
        if self.long_steps.is_spent(before, LONG_STEP_BURST) {
            return self.read(short);
        }
        let step = self.read(long) - before;
        self.long_steps.spend(before, step);
        self.now
    }

    /// Sleeps until a time, and less than `max_oversleep` longer.
    pub(crate) fn sleep(&mut self, until: Nanos, max_oversleep: Nanos) {
        if until > self.now {
            self.now = until.saturating_add(self.sleeps.duration_below(max_oversleep));
        }
    }

    /// Returns the true time at which a clock will show `time`, or will have advanced by it if it is not absolute.
    pub(crate) fn alarm(&self, clock: u32, time: Nanos, is_absolute: bool) -> Nanos {
        if time == NEVER {
            return time;
        }
        let left = if is_absolute { time.saturating_sub(self.skew.reading(clock, self.now)) } else { time };
        self.now.saturating_add(self.skew.true_duration(left))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_jump_changes_the_date_alone_and_a_drift_changes_all_clocks() {
        let mut clock = Clock::new(START, Skew::default(), 1);
        // The date, and the monotonic time. Below, the drift of 500,000 ppm makes both run 1.5 times as fast.
        let shown = |clock: &Clock| [0, 1].map(|number| clock.skew.reading(number, clock.now).as_nanos().cast_signed());
        let start = START.as_nanos().cast_signed();
        clock.skew.set(clock.now, -5_000, 0);
        assert_eq!(shown(&clock), [start - 5_000, start]);
        clock.skew.set(clock.now, 0, 500_000);
        clock.now += Nanos::new(1_000_000);
        assert_eq!(shown(&clock), [start + 1_495_000, start + 1_500_000]);
        clock.skew.set(clock.now, 5_000, 0);
        clock.now += Nanos::new(1_000_000);
        assert_eq!(shown(&clock), [start + 2_500_000; 2]);
    }

    #[test]
    fn peeks_increase_and_change_no_later_read() {
        // Makes this number of pairs of a peek and a logger's peek. Returns their results, a read, and one more peek.
        let after = |peeks: u64| {
            let mut clock = Clock { has_peeks: true, ..Clock::new(START, Skew::default(), 1) };
            let all: Vec<_> = (0..peeks).flat_map(|_| [clock.peek(false), clock.peek(true)]).collect();
            (all, clock.read(Nanos::new(2_000)), clock.peek(false))
        };
        let none = after(0);
        let all = after(PEEK_LEAD_MAX.as_nanos());
        let more = after(PEEK_LEAD_MAX.as_nanos() + 1);
        assert_eq!(all.0[..4], [START, START, START + Nanos::new(1), START + Nanos::new(1)].map(Some));
        assert!((none.1, none.2) == (all.1, all.2) && all.2 > *all.0.last().unwrap());
        assert_eq!(more.0.iter().filter(|peek| peek.is_none()).count(), 1, "a loop must let time pass");
    }

    #[test]
    fn an_alarm_rings_when_the_clock_of_the_machine_says_so() {
        let mut clock = Clock::new(START, Skew::default(), 1);
        // The clocks run 25% too fast, so they show 1.25 ms after 1 ms. Clock 1 is the monotonic one.
        clock.skew.set(clock.now, 0, 1_000_000 / 4);
        assert_eq!(clock.alarm(1, Nanos::new(1_250_000), false), START + Nanos::new(1_000_000));
        clock.now += Nanos::new(400_000);
        let wanted = START + Nanos::new(1_250_000);
        assert_eq!(clock.alarm(1, wanted, true), START + Nanos::new(1_000_000));
        assert_eq!(clock.alarm(1, START, true), clock.now, "it is in the past");
        assert_eq!(clock.alarm(1, NEVER, false), NEVER, "it never rings");
    }
}
