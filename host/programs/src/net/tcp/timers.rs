//! The timers of a TCP connection: when it retransmits, when it probes an idle peer, and when it gives up.
//!
//! The numbers are the defaults of Linux, and Go's for keepalive. The retransmission timeout (RTO) follows RFC 6298. It
//! is the mean round trip plus a margin, and doubles with each retry. With a round trip of 2 ms, lost bytes are sent
//! again after 202 ms, then after 404 ms more, and so on.

use crate::nanos::Nanos;

pub(super) const MILLISECOND: Nanos = Nanos::from_millis(1);
pub(super) const SECOND: Nanos = Nanos::from_secs(1);

/// The time until the first retransmission, before the round trip is known.
const RTO_INITIAL: Nanos = Nanos::from_secs(1);
/// The least time until a retransmission, beyond the round trip.
const RTO_MARGIN_MIN: Nanos = Nanos::from_millis(200);
/// The most time between two retransmissions.
const RTO_MAX: Nanos = Nanos::from_secs(120);

/// The retransmissions of a `SYN` (`tcp_syn_retries`): it gives up after 127 s.
pub(super) const SYN_RETRIES: u32 = 6;
/// The retransmissions of the answer to a `SYN` (`tcp_synack_retries`).
pub(super) const SYNACK_RETRIES: u32 = 5;
/// The retransmissions of data (`tcp_retries2`): it gives up after some 15 minutes.
pub(super) const DATA_RETRIES: u32 = 15;
/// The retransmissions of data after the program has closed the connection (`tcp_orphan_retries`).
pub(super) const ORPHAN_RETRIES: u32 = 8;

/// The time for which an acknowledgement waits for data that it can travel with. Linux waits from 40 to 200 ms. This
/// value spans two heartbeats of a usual cluster, and is below [`RTO_MARGIN_MIN`], so it causes no retransmission.
pub(super) const ACK_DELAY: Nanos = Nanos::from_millis(150);
/// A closed connection is remembered for this time (`TCP_TIMEWAIT_LEN`, `tcp_fin_timeout`).
pub(super) const TIME_WAIT_DURATION: Nanos = Nanos::from_secs(60);

#[derive(Clone, Copy, Debug)]
struct RoundTrip {
    mean: Nanos,
    deviation: Nanos,
}

/// The round trip of a connection, and the retries since the other end last answered (RFC 6298).
#[derive(Debug, Default)]
pub(super) struct RetransmitTimer {
    measured: Option<RoundTrip>,
    /// The retransmissions without an answer.
    pub(super) retries: u32,
    /// How often the timeout has been doubled.
    pub(super) backoff: u32,
}

impl RetransmitTimer {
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

    /// Returns the time until the next retransmission.
    pub(super) fn timeout(&self) -> Nanos {
        let timeout =
            self.measured.map_or(RTO_INITIAL, |RoundTrip { mean, deviation }| mean + RTO_MARGIN_MIN.max(4 * deviation));
        timeout.saturating_mul(1 << self.backoff.min(20)).min(RTO_MAX)
    }

    /// Notes that the other end has acknowledged something new.
    pub(super) fn reset_backoff(&mut self) {
        self.retries = 0;
        self.backoff = 0;
    }

    /// Counts a retransmission.
    pub(super) fn count_retry(&mut self) {
        self.retries += 1;
        self.backoff += 1;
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
