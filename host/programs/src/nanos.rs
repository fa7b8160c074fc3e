//! The unit of time of the simulated machine.
//!
//! The machine counts nanoseconds, as WASI does. The simulator, its events and its scenarios count [`Micros`]. A time
//! is a plain number only at an edge: in a system call, in stored settings, and on its way to the simulator.

use raftbox_event::Micros;
use std::ops::{Add, AddAssign, Div, Mul, Shr, Sub};

/// A duration in nanoseconds, or a time as the duration since 1970. Its operators overflow as those of `u64` do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Nanos(u64);

const NANOS_PER_MICRO: u64 = 1_000;

impl Nanos {
    /// No time.
    pub const ZERO: Self = Self(0);
    /// The longest duration.
    pub const MAX: Self = Self(u64::MAX);

    /// Takes a number of nanoseconds.
    #[inline]
    pub const fn new(nanos: u64) -> Self {
        Self(nanos)
    }

    /// Converts microseconds.
    #[inline]
    pub const fn from_micros(micros: Micros) -> Self {
        Self(micros * NANOS_PER_MICRO)
    }

    /// Converts microseconds, up to [`Self::MAX`].
    #[inline]
    pub const fn saturating_from_micros(micros: Micros) -> Self {
        Self(micros.saturating_mul(NANOS_PER_MICRO))
    }

    /// Converts milliseconds.
    #[inline]
    pub const fn from_millis(millis: u64) -> Self {
        Self(millis * 1_000_000)
    }

    /// Converts seconds.
    #[inline]
    pub const fn from_secs(seconds: u64) -> Self {
        Self(seconds * 1_000_000_000)
    }

    /// Returns the number of nanoseconds.
    #[inline]
    pub const fn as_nanos(self) -> u64 {
        self.0
    }

    /// Returns the microseconds, rounded down.
    #[inline]
    pub const fn as_micros(self) -> Micros {
        self.0 / NANOS_PER_MICRO
    }

    /// Returns the microseconds, rounded up.
    #[inline]
    pub const fn as_micros_ceil(self) -> Micros {
        self.0.div_ceil(NANOS_PER_MICRO)
    }

    /// Adds, up to [`Self::MAX`].
    #[inline]
    pub const fn saturating_add(self, other: Self) -> Self {
        Self(self.0.saturating_add(other.0))
    }

    /// Subtracts, down to zero.
    #[inline]
    pub const fn saturating_sub(self, other: Self) -> Self {
        Self(self.0.saturating_sub(other.0))
    }

    /// Returns the distance between two times.
    #[inline]
    pub const fn abs_diff(self, other: Self) -> Self {
        Self(self.0.abs_diff(other.0))
    }

    /// Moves a time in either direction, within the range of the type.
    #[inline]
    pub const fn saturating_add_signed(self, nanos: i64) -> Self {
        Self(self.0.saturating_add_signed(nanos))
    }

    /// Multiplies, up to [`Self::MAX`].
    #[inline]
    pub const fn saturating_mul(self, factor: u64) -> Self {
        Self(self.0.saturating_mul(factor))
    }
}

impl Add for Nanos {
    type Output = Self;

    #[inline]
    fn add(self, other: Self) -> Self {
        Self(self.0 + other.0)
    }
}

impl AddAssign for Nanos {
    #[inline]
    fn add_assign(&mut self, other: Self) {
        self.0 += other.0;
    }
}

impl Sub for Nanos {
    type Output = Self;

    #[inline]
    fn sub(self, other: Self) -> Self {
        Self(self.0 - other.0)
    }
}

impl Mul<u64> for Nanos {
    type Output = Self;

    #[inline]
    fn mul(self, other: u64) -> Self {
        Self(self.0 * other)
    }
}

impl Mul<Nanos> for u64 {
    type Output = Nanos;

    #[inline]
    fn mul(self, other: Nanos) -> Nanos {
        Nanos(self * other.0)
    }
}

impl Div<u64> for Nanos {
    type Output = Self;

    #[inline]
    fn div(self, other: u64) -> Self {
        Self(self.0 / other)
    }
}

impl Shr<u64> for Nanos {
    type Output = Self;

    #[inline]
    fn shr(self, other: u64) -> Self {
        Self(self.0 >> other)
    }
}
