//! The number of an event: its position in its run, from 0.
//!
//! Times, terms and log indices are plain `u64`. An event number has its own type, so the compiler refuses to mix it
//! with them. Many events share one time, so only their numbers tell which came first.
//!
//! Call [`EventNumber::new`] and [`EventNumber::get`] only for a stored or printed number, or to compare a number with
//! a count of events.

use serde::{Deserialize, Serialize};
use std::fmt;

/// The position of an event in its run, from 0. It prints and serializes as the bare number.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct EventNumber(u64);

impl EventNumber {
    /// The number of the first event of a run.
    pub const FIRST: Self = Self(0);
    /// A number after all events of any run. It ends a range that is open.
    pub const MAX: Self = Self(u64::MAX);

    /// Wraps a bare number.
    #[inline]
    #[must_use]
    pub const fn new(number: u64) -> Self {
        Self(number)
    }

    /// Returns the bare number, which is also the count of the earlier events.
    #[inline]
    #[must_use]
    pub const fn get(self) -> u64 {
        self.0
    }

    /// Returns the number of the following event.
    #[inline]
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// Pairs each event of a run with its number. `events` must begin with the first event of the run.
    #[inline]
    pub fn enumerate<T>(events: impl IntoIterator<Item = T>) -> impl Iterator<Item = (Self, T)> {
        (0..).map(Self).zip(events)
    }
}

impl fmt::Display for EventNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

impl fmt::Debug for EventNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0, f)
    }
}
