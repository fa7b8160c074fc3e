//! The virtual clock of a program, and how it differs from the true time.
//! A *read* moves the clock by a random step, so that code takes time. A *peek* shows a time, and does not move the clock.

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
const PEEKS: Nanos = Nanos::new(256);
/// The time by which long steps can exceed their share of the time, before reads use short steps.
const BURST: Nanos = Nanos::from_millis(20);
/// A drift is given in parts per million.
const MILLION: i128 = 1_000_000;

/// Limits a kind of delay to a quarter of the time: each delay uses up the budget for four times its length.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DelayBudget {
    /// The time until which the delays so far have used up the budget.
    paid: Nanos,
}

impl DelayBudget {
    const PARTS: u64 = 4;

    /// Whether the delays exceed their share by more than `burst`.
    pub(crate) fn is_spent(self, now: Nanos, burst: Nanos) -> bool {
        self.paid > now.saturating_add(burst.saturating_mul(Self::PARTS))
    }

    pub(crate) fn spend(&mut self, now: Nanos, delay: Nanos) {
        self.paid = self.paid.max(now).saturating_add(delay.saturating_mul(Self::PARTS));
    }
}

/// How far the clocks of a machine are from the true time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Skew {
    /// The true time from which the drift counts.
    since: Nanos,
    /// How far all clocks were ahead at that time.
    ahead: i64,
    /// How much faster the clocks run, in parts per million.
    drift: i32,
    /// How far the date is ahead of that.
    date: i64,
}

impl Skew {
    fn ahead(&self, now: Nanos) -> i64 {
        let passed = i128::from(now.saturating_sub(self.since).as_nanos());
        self.ahead + i64::try_from(passed * i128::from(self.drift) / MILLION).unwrap_or_default()
    }

    /// Creates a skew in which only the date is ahead. It has no drift, because the simulator has applied that already.
    pub(crate) fn of_date(ahead: i64) -> Self {
        Self { date: ahead, ..Self::default() }
    }

    /// Lets the date jump, and sets the drift from now on.
    pub(crate) fn set(&mut self, now: Nanos, jump: i64, drift: i32) {
        *self = Self { since: now, ahead: self.ahead(now), drift, date: self.date.saturating_add(jump) };
    }

    /// Returns what a clock shows.
    pub(crate) fn reading(&self, clock: u32, now: Nanos) -> Nanos {
        let date = if clock == WALL { self.date } else { 0 };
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
    /// Whether the program peeks. Each read then moves the clock by at least `PEEKS`, past all times that peeks have shown.
    pub(crate) has_peeks: bool,
    /// The time of the last peek.
    peek: Nanos,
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
            peek: Nanos::ZERO,
            long_steps: DelayBudget::default(),
            steps,
            sleeps,
        }
    }

    /// Draws the remaining steps with another seed.
    pub(crate) fn reseed(&mut self, seed: u64) {
        let Self { steps, sleeps, .. } = Self::new(self.now, self.skew, seed);
        (self.steps, self.sleeps) = (steps, sleeps);
    }

    /// Returns a time, and does not move the clock. Each peek shows 1 ns more than the last one, unless it `is_free`, as a logger's is.
    /// Returns `None` once peeks are `PEEKS` ahead: the program probably waits in a loop, and must read the clock.
    pub(crate) fn peek(&mut self, is_free: bool) -> Option<Nanos> {
        let next = self.now.max(self.peek + Nanos::new(u64::from(!is_free)));
        if !is_free {
            self.peek = Some(next).filter(|next| *next < self.now + PEEKS)?;
        }
        Some(next)
    }

    /// Reads the clock, which moves it by less than `step`.
    fn read(&mut self, step: Nanos) -> Nanos {
        self.reads += 1;
        let least = if self.has_peeks { PEEKS } else { Nanos::ZERO };
        self.now += least + self.steps.duration_below(step.saturating_sub(least));
        assert!(!self.has_peeks || self.now > self.peek, "the clock never shows an earlier time than a peek did");
        self.now
    }

    /// Does the same with a `long` step, or with a `short` one if the long ones have had their share of the time.
    pub(crate) fn read_within_budget(&mut self, long: Nanos, short: Nanos) -> Nanos {
        let before = self.now;
        if self.long_steps.is_spent(before, BURST) {
            return self.read(short);
        }
        let step = self.read(long) - before;
        self.long_steps.spend(before, step);
        self.now
    }

    /// Sleeps until a time, and less than `late` longer.
    pub(crate) fn sleep(&mut self, until: Nanos, late: Nanos) {
        if until > self.now {
            self.now = until.saturating_add(self.sleeps.duration_below(late));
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
        let after = |peeks: u64| {
            let mut clock = Clock { has_peeks: true, ..Clock::new(START, Skew::default(), 1) };
            let all: Vec<_> = (0..peeks).flat_map(|_| [clock.peek(false), clock.peek(true)]).collect();
            (all, clock.read(Nanos::new(2_000)), clock.peek(false))
        };
        let (none, all, more) = (after(0), after(PEEKS.as_nanos()), after(PEEKS.as_nanos() + 1));
        assert_eq!(all.0[..4], [START, START, START + Nanos::new(1), START + Nanos::new(1)].map(Some));
        assert!((none.1, none.2) == (all.1, all.2) && all.2 > *all.0.last().unwrap());
        assert_eq!(more.0.iter().filter(|peek| peek.is_none()).count(), 1, "a loop must let time pass");
    }

    #[test]
    fn an_alarm_rings_when_the_clock_of_the_machine_says_so() {
        let mut clock = Clock::new(START, Skew::default(), 1);
        clock.skew.set(clock.now, 0, 1_000_000 / 4);
        assert_eq!(clock.alarm(1, Nanos::new(1_250_000), false), START + Nanos::new(1_000_000));
        clock.now += Nanos::new(400_000);
        let wanted = START + Nanos::new(1_250_000);
        assert_eq!(clock.alarm(1, wanted, true), START + Nanos::new(1_000_000));
        assert_eq!(clock.alarm(1, START, true), clock.now, "it is in the past");
        assert_eq!(clock.alarm(1, NEVER, false), NEVER, "it never rings");
    }
}
