//! When a connection sends again, and when it gives up. The numbers are the defaults of Linux, and Go's for keepalive.

use crate::nanos::Nanos;

pub(super) const MILLISECOND: Nanos = Nanos::from_millis(1);
pub(super) const SECOND: Nanos = Nanos::from_secs(1);

/// The time until the first repetition, before the round trip is known.
const FIRST: Nanos = Nanos::from_secs(1);
/// The least time until a repetition, beyond the round trip.
const LEAST: Nanos = Nanos::from_millis(200);
/// The most time between two repetitions.
const MOST: Nanos = Nanos::from_secs(120);

/// The repetitions of a `SYN` (`tcp_syn_retries`): it gives up after 127 s.
pub(super) const DIAL_TRIES: u32 = 6;
/// The repetitions of the answer to a `SYN` (`tcp_synack_retries`).
pub(super) const ANSWER_TRIES: u32 = 5;
/// The repetitions of data (`tcp_retries2`): it gives up after some 15 minutes.
pub(super) const DATA_TRIES: u32 = 15;
/// The repetitions of data after the program has closed the connection (`tcp_orphan_retries`).
pub(super) const CLOSED_TRIES: u32 = 8;

/// An acknowledgement waits this time for data that it can travel with. Linux waits from 40 to 200 ms. In this time two
/// heartbeats of a usual cluster arrive, and the other end repeats nothing yet: see [`LEAST`].
pub(super) const ACKNOWLEDGE: Nanos = Nanos::from_millis(150);
/// A closed connection is remembered for this time (`TCP_TIMEWAIT_LEN`, `tcp_fin_timeout`).
pub(super) const REMEMBER: Nanos = Nanos::from_secs(60);

#[derive(Clone, Copy, Debug)]
struct RoundTrip {
    mean: Nanos,
    deviation: Nanos,
}

/// The round trip of a connection, and the tries since the other end last answered (RFC 6298).
#[derive(Debug, Default)]
pub(super) struct Pace {
    measured: Option<RoundTrip>,
    /// The repetitions without an answer.
    pub(super) tries: u32,
    /// How often the pause has been doubled.
    pub(super) doubled: u32,
}

impl Pace {
    /// Takes a measured round trip.
    pub(super) fn measure(&mut self, time: Nanos) {
        self.measured = Some(match self.measured {
            None => RoundTrip { mean: time, deviation: time / 2 },
            Some(RoundTrip { mean, deviation }) => {
                RoundTrip { mean: (7 * mean + time) / 8, deviation: (3 * deviation + mean.abs_diff(time)) / 4 }
            }
        });
    }

    /// Returns the mean round trip, or 0 if it is unknown.
    pub(super) fn round_trip(&self) -> Nanos {
        self.measured.map_or(Nanos::ZERO, |measured| measured.mean)
    }

    /// Returns the time until the next repetition.
    pub(super) fn pause(&self) -> Nanos {
        let pause = self.measured.map_or(FIRST, |RoundTrip { mean, deviation }| mean + LEAST.max(4 * deviation));
        pause.saturating_mul(1 << self.doubled.min(20)).min(MOST)
    }

    /// Counts a repetition.
    pub(super) fn count(&mut self) {
        self.tries += 1;
        self.doubled += 1;
    }
}

/// Probes that find out whether the other end still exists.
#[derive(Clone, Copy, Debug)]
pub(super) struct Keepalive {
    pub(super) is_on: bool,
    /// The time without a sign of life before the first probe.
    pub(super) idle: Nanos,
    /// The time between two probes.
    pub(super) interval: Nanos,
    /// The number of probes without an answer after which the connection is broken.
    pub(super) count: u32,
}

impl Default for Keepalive {
    /// Returns the times that Go sets. As on Linux, a program must turn keepalive on.
    fn default() -> Self {
        Self { is_on: false, idle: 15 * SECOND, interval: 15 * SECOND, count: 9 }
    }
}
