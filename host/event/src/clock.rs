//! The clock of a node. It shows virtual time, but may jump and drift.
//!
//! Virtual time is a `u64` in microseconds. The clock of a node is a rational function of it, computed with integers,
//! so every engine and every machine gets the same value.

use crate::Micros;

const MILLION: u64 = 1_000_000;

/// A clock that showed `base_local` at `base`, and runs `ppm` parts per million faster than virtual time since then.
///
/// `local(t) = base_local + (t − base) · (10⁶ + ppm) / 10⁶`, floored, in integers wide enough not to overflow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Clock {
    base: Micros,
    base_local: u64,
    ppm: i32,
}

impl Default for Clock {
    /// A clock that shows virtual time.
    fn default() -> Self {
        Self { base: 0, base_local: 0, ppm: 0 }
    }
}

impl Clock {
    /// The slowest drift: a clock always moves forward, if only by a thousandth.
    pub const PPM_MIN: i32 = -999_000;
    /// The fastest drift: ten times as fast as virtual time.
    pub const PPM_MAX: i32 = 9_000_000;

    /// How much faster than virtual time the clock runs, in parts per million.
    #[must_use]
    pub fn ppm(&self) -> i32 {
        self.ppm
    }

    /// The time on the clock at `at`, which must not be before the clock was last set.
    #[must_use]
    #[inline]
    pub fn local(&self, at: Micros) -> u64 {
        if self.ppm == 0 {
            // Most clocks have no drift, so skip the slow division. The limit keeps `u64::MAX` free to mean never.
            return self.base_local.saturating_add(at - self.base).min(u64::MAX - 1);
        }
        let passed = scale(at - self.base, self.rate(), MILLION);
        passed.and_then(|passed| self.base_local.checked_add(passed)).unwrap_or(u64::MAX - 1)
    }

    /// Sets the clock at `at`: it jumps by `jump` (never below zero) and continues with drift `ppm`, within its bounds.
    pub fn set(&mut self, at: Micros, jump: i64, ppm: i32) {
        let local = i128::from(self.local(at)) + i128::from(jump);
        let base_local = u64::try_from(local.max(0)).unwrap_or(u64::MAX - 1);
        *self = Self { base: at, base_local, ppm: ppm.clamp(Self::PPM_MIN, Self::PPM_MAX) };
    }

    /// Returns the virtual time at which an alarm rings: the first time after `now` at which the clock shows `alarm` or
    /// more. Returns `None` for `u64::MAX`, which means never, and for times beyond the range.
    #[must_use]
    #[inline]
    pub fn rings(&self, now: Micros, alarm: u64) -> Option<Micros> {
        if alarm == u64::MAX {
            return None;
        }
        if self.ppm == 0 {
            let at = self.base.checked_add(alarm.saturating_sub(self.base_local))?;
            return Some(at.max(now + 1));
        }
        let rate = self.rate();
        // The clock must advance by `ahead` from its base. Find the least whole t with t · rate / 10⁶ ≥ ahead.
        let wait = match alarm.saturating_sub(self.base_local) {
            0 => 0,
            ahead => scale_up(ahead, MILLION, rate)?,
        };
        Some(self.base.checked_add(wait)?.max(now.saturating_add(1)))
    }

    /// How far the clock moves in a second, in microseconds. It is never 0.
    fn rate(&self) -> u64 {
        MILLION.saturating_add_signed(self.ppm.into())
    }
}

/// Returns `time · numerator / denominator`, rounded down; `None` if it is too large.
#[inline]
fn scale(time: u64, numerator: u64, denominator: u64) -> Option<u64> {
    match time.checked_mul(numerator) {
        Some(product) => Some(product / denominator),
        // A 128-bit division is slow, so it is used only after an overflow, which few runs reach.
        None => u64::try_from(u128::from(time) * u128::from(numerator) / u128::from(denominator)).ok(),
    }
}

/// The same, rounded up.
#[inline]
fn scale_up(time: u64, numerator: u64, denominator: u64) -> Option<u64> {
    match time.checked_mul(numerator) {
        Some(product) => Some(product.div_ceil(denominator)),
        None => u64::try_from((u128::from(time) * u128::from(numerator)).div_ceil(denominator.into())).ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_reads_the_worlds_time_until_it_is_set() {
        assert_eq!(Clock::default().local(1_234), 1_234);
    }

    #[test]
    fn an_alarm_rings_at_the_first_moment_at_which_the_clock_reads_it() {
        for ppm in [Clock::PPM_MIN, -500_000, -7, 0, 3, 250_000, Clock::PPM_MAX] {
            let mut clock = Clock::default();
            clock.set(1_000, 77, ppm);
            for alarm in [0, 1_077, 1_078, 1_500, 9_999, 123_457] {
                let at = clock.rings(1_000, alarm).unwrap();
                assert!(clock.local(at) >= alarm && at > 1_000, "ppm {ppm} alarm {alarm}");
                assert!(at == 1_001 || clock.local(at - 1) < alarm, "ppm {ppm} alarm {alarm} is not the first moment");
            }
        }
    }

    #[test]
    fn a_jump_moves_the_reading_and_never_below_zero() {
        let mut clock = Clock::default();
        clock.set(100, 50, 0);
        assert_eq!(clock.local(100), 150);
        clock.set(200, -1_000_000, 0);
        assert_eq!(clock.local(200), 0);
        assert_eq!(clock.local(210), 10);
    }

    #[test]
    fn no_alarm_is_due_never() {
        assert_eq!(Clock::default().rings(5, u64::MAX), None);
    }
}
