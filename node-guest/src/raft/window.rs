//! Flow control: the *window* limits the bytes that a leader has in flight to one follower.
//!
//! Appends, snapshot chunks and heartbeats queue on the same link. If a leader sends more than the link carries, its
//! heartbeats arrive late, and the follower starts an election.
//!
//! The leader does not know the bandwidth, so it times its heartbeats. A heartbeat has a number, its *round*, which the
//! reply echoes. The *queueing delay* is the round-trip time minus the shortest one so far. A delay above the heartbeat
//! interval halves the window, and a delay of at most half the interval doubles it. A window that is mostly unused
//! stays as it is. With an interval of 50 ms, and a shortest round trip of 10 ms:
//!
//! ```text
//! round trip   queueing delay   window
//!    26 ms         16 ms        16 KiB -> 32 KiB
//!    42 ms         32 ms        stays at 32 KiB
//!    90 ms         80 ms        32 KiB -> 16 KiB
//! ```
//!
//! So a transfer adapts to a slow link, and needs no timeout.

use super::Micros;

/// The window before the first measurement.
const INITIAL_BYTES: u64 = 16 * 1024;
const MIN_BYTES: u64 = 1024;
const MAX_BYTES: u64 = 1024 * 1024;

/// The limit for the bytes in flight to one follower, and the measurements that adjust it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Window {
    bytes: u64,
    /// Whether at least half of the window was in flight since the last measurement or loss.
    was_used: bool,
    /// The shortest time that a heartbeat and its answer took.
    min_round_trip: Micros,
    /// The heartbeat that is being timed. There is one at a time.
    timed_heartbeat: Option<Heartbeat>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Heartbeat {
    round: u64,
    sent_at: Micros,
}

impl Default for Window {
    fn default() -> Self {
        Self { bytes: INITIAL_BYTES, was_used: false, min_round_trip: Micros::MAX, timed_heartbeat: None }
    }
}

impl Window {
    /// Returns the number of bytes that may be in flight.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns the size limit of one message. It is half of the window, so that the link stays busy while a reply
    /// returns.
    pub(super) fn message_bytes(&self) -> u64 {
        self.bytes / 2
    }

    /// Records the total number of bytes in flight, after the leader has sent a message.
    pub(super) fn record_inflight(&mut self, bytes: u64) {
        self.was_used |= bytes >= self.bytes / 2;
    }

    /// Starts to time this heartbeat, unless an earlier one is still being timed.
    pub(super) fn on_heartbeat_sent(&mut self, round: u64, now: Micros) {
        self.timed_heartbeat.get_or_insert(Heartbeat { round, sent_at: now });
    }

    /// Adjusts the window if this reply echoes the round of the timed heartbeat. `interval` is the heartbeat interval.
    pub(super) fn on_reply(&mut self, round: u64, now: Micros, interval: Micros) {
        let Some(heartbeat) = self.timed_heartbeat.take_if(|heartbeat| heartbeat.round <= round) else { return };
        if heartbeat.round < round {
            // The timed heartbeat or its reply was lost, so there is nothing to measure.
            return;
        }

        let round_trip = now.saturating_sub(heartbeat.sent_at);
        self.min_round_trip = self.min_round_trip.min(round_trip);
        let queueing_delay = round_trip - self.min_round_trip;

        // The delay says nothing about the size of a window that was mostly unused.
        if !std::mem::take(&mut self.was_used) {
            return;
        }

        if queueing_delay > interval {
            // The smallest window is not the cause of the delay: the latency of the link itself has grown.
            if self.bytes == MIN_BYTES {
                self.min_round_trip = round_trip;
            }
            self.bytes = (self.bytes / 2).max(MIN_BYTES);
        } else if queueing_delay <= interval / 2 {
            self.bytes = (self.bytes * 2).min(MAX_BYTES);
        }
    }

    /// Halves a window that was in use, because an overloaded link may have dropped the message.
    pub(super) fn on_loss(&mut self) {
        if std::mem::take(&mut self.was_used) {
            self.bytes = (self.bytes / 2).max(MIN_BYTES);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERVAL: Micros = 50_000;

    /// Has a full window under way behind which each heartbeat waits, on a link of so many bytes a second, and returns the window
    /// after so many heartbeats.
    fn adapted(window: &mut Window, latency: Micros, bandwidth: u64, heartbeats: u64) -> u64 {
        for _ in 0..heartbeats {
            window.record_inflight(window.bytes());
            let round = window.timed_heartbeat.map_or(1, |heartbeat| heartbeat.round + 1);
            window.on_heartbeat_sent(round, 0);
            window.on_reply(round, latency + window.bytes() * 1_000_000 / bandwidth, INTERVAL);
        }
        window.bytes()
    }

    fn idle(latency: Micros) -> Window {
        let mut window = Window::default();
        window.on_heartbeat_sent(1, 0);
        window.on_reply(1, latency, INTERVAL);
        window
    }

    #[test]
    fn a_window_becomes_what_the_link_carries_between_two_heartbeats() {
        for latency in [500, 40_000, 300_000] {
            for bandwidth in [64 << 10, 256 << 10, 1 << 20, 10 << 20] {
                let window = adapted(&mut idle(latency), latency, bandwidth, 20);
                let waits = window * 1_000_000 / bandwidth;
                assert!((INTERVAL / 4..=INTERVAL).contains(&waits), "{bandwidth} a second: {window}, {waits}");
            }
            assert_eq!(adapted(&mut idle(latency), latency, 1 << 40, 20), MAX_BYTES);
            assert_eq!(adapted(&mut idle(latency), latency, 100, 1), INITIAL_BYTES / 2);
        }
    }

    #[test]
    fn a_window_that_is_not_in_use_stays() {
        let mut window = idle(500);
        window.record_inflight(INITIAL_BYTES / 2 - 1);
        for (round, took) in [(2, 400_000), (3, 500)] {
            window.on_heartbeat_sent(round, 0);
            window.on_reply(round, took, INTERVAL);
        }
        assert_eq!(window.bytes(), INITIAL_BYTES);
    }

    #[test]
    fn only_the_answer_to_the_heartbeat_itself_is_measured() {
        let mut window = idle(500);
        window.record_inflight(INITIAL_BYTES);
        window.on_heartbeat_sent(5, 0);
        window.on_reply(4, 300_000, INTERVAL);
        assert_eq!(window.timed_heartbeat, Some(Heartbeat { round: 5, sent_at: 0 }));
        window.on_reply(6, 300_000, INTERVAL);
        assert_eq!((window.timed_heartbeat, window.bytes()), (None, INITIAL_BYTES));
    }

    #[test]
    fn a_way_that_becomes_longer_is_not_taken_for_a_full_one() {
        let mut window = idle(500);
        adapted(&mut window, 500, 1 << 40, 20);
        assert_eq!(adapted(&mut window, 200_000, 1 << 40, 11), MIN_BYTES);
        assert_eq!(adapted(&mut window, 200_000, 1 << 40, 20), MAX_BYTES);
    }
}
