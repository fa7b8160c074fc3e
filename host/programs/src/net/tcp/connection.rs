//! One end of a TCP connection, from the first `SYN` until both ends know that it is over.
//!
//! This file takes the calls of the program, and the segments of the other end. Both only note what must be sent, in
//! fields such as `must_ack`. `sending` builds the segments later, when the program waits. So one segment can carry
//! several writes and an acknowledgement.
//!
//! ```text
//! connect ──▶ SynSent ─────SYN+ACK──▶ Established ──both FINs, a reset or a timeout──▶ Closed
//! SYN ──────▶ SynReceived ─────ACK───────▲
//! ```
//!
//! A *position* is a sequence number relative to the `SYN` of its direction, so the first byte has position 1.

mod sending;

use super::incoming::Incoming;
use super::options::{Options, SocketOption};
use super::outgoing::Outgoing;
use super::segment::{ACK, FIN, PROBE, RESET, SYN, Segment};
use super::timers::{ACK_DELAY, MILLISECOND, RetransmitTimer};
use super::{ConnectionEvent, Route};
use crate::errno::{Errno, SyscallResult};
use crate::nanos::Nanos;
use raftbox_sim::stacks::StreamPosition;

/// A retransmission of this length has as many bytes as fit into a segment.
const WHOLE_SEGMENT: u64 = u64::MAX;

/// The state of a connection. The closing states of TCP follow from the `FIN`s of the two buffers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum State {
    /// This end has sent a `SYN`.
    #[default]
    SynSent,
    /// This end has answered a `SYN`.
    SynReceived,
    Established,
    /// Nothing arrives any more, and nothing can be sent.
    Closed,
}

/// One end of a connection.
#[derive(Debug, Default)]
pub(super) struct Connection {
    pub(super) route: Route,
    pub(super) state: State,
    /// Whether both ends are on this machine. Then nothing is lost, and no timer is needed.
    pub(super) is_local: bool,
    /// Whether this end has opened the connection.
    pub(super) is_outgoing: bool,
    /// Whether the program has closed the socket, or has not accepted it yet.
    pub(super) is_orphan: bool,
    options: Options,
    outgoing: Outgoing,
    incoming: Incoming,
    /// Whether the connection was ever open.
    was_open: bool,
    /// The error that the program has not been given yet.
    failure: Option<Errno>,
    /// The latest event, until the machine records it.
    pub(super) event: Option<ConnectionEvent>,
    /// Whether the program has closed its reading direction.
    has_stopped_reading: bool,
    /// Whether the other end closed first.
    is_passive_close: bool,

    /// The position of a reset that has overtaken the bytes before it.
    reset_position: Option<u64>,
    /// Whether a reset is to be sent.
    must_reset: bool,
    /// Whether the other end waits for an acknowledgement.
    must_ack: bool,
    /// Whether to ask the other end for an answer.
    must_probe: bool,
    /// The most unacknowledged bytes to send again, if a retransmission is due.
    retransmit_len: Option<u64>,
    /// The bytes before this position were in flight at the last timeout, and count as lost. Each acknowledgement below
    /// it causes the retransmission of the next segment.
    lost_until: u64,
    /// The position of the last fast retransmission, which fills a gap that the other end has reported.
    fast_retransmitted: u64,
    /// The time of that fast retransmission.
    fast_retransmit_at: Nanos,

    retransmit_timer: RetransmitTimer,
    retransmit_at: Option<Nanos>,
    /// Since when the other end has acknowledged nothing.
    silent_since: Option<Nanos>,
    /// When bytes that have arrived are acknowledged at the latest.
    delayed_ack_at: Option<Nanos>,
    /// When a gap in the received bytes is reported. Most gaps close soon, because a segment has overtaken another one.
    report_gap_at: Option<Nanos>,
    /// The position up to which this end has acknowledged everything.
    last_ack_sent: u64,
    /// When the other end last gave a sign of life.
    last_heard_at: Nanos,
    /// The number of keepalive probes since then.
    unanswered_probes: u32,
    /// The time of the latest keepalive probe.
    last_probe_at: Nanos,
    /// The timestamp in the other end's latest segment. This end echoes it, so that the other can measure a round trip.
    peer_clock: u32,
}

impl Connection {
    /// Creates an end that connects, or one that answers a `SYN`. `start` is its first sequence number.
    pub(super) fn new(
        route: Route,
        is_local: bool,
        syn: Option<&Segment>,
        start: u64,
        options: Options,
        now: Nanos,
    ) -> Self {
        let mut connection = Self {
            route,
            state: if syn.is_some() { State::SynReceived } else { State::SynSent },
            is_local,
            is_outgoing: syn.is_none(),
            is_orphan: syn.is_some(),
            options,
            outgoing: Outgoing::new(start, is_local),
            incoming: Incoming::new(syn.map_or(0, |syn| syn.sequence)),
            last_ack_sent: 1,
            last_heard_at: now,
            last_probe_at: now,
            peer_clock: syn.map_or(0, |syn| syn.clock),
            ..Self::default()
        };
        connection.apply_buffer_sizes();
        connection
    }

    fn apply_buffer_sizes(&mut self) {
        if let Some(bytes) = self.options.read_buffer {
            self.incoming.set_capacity(bytes);
        }
        if let Some(bytes) = self.options.write_buffer {
            self.outgoing.set_capacity(bytes);
        }
    }

    pub(super) fn set(&mut self, option: SocketOption) {
        self.options.set(option);
        self.apply_buffer_sizes();
    }

    /// Ends the connection with an error for the program.
    pub(super) fn fail(&mut self, failure: Errno) {
        self.state = State::Closed;
        self.failure = Some(failure);
        self.event = Some(ConnectionEvent::Failed(failure));
    }

    /// Ends the connection, with a reset for the other end.
    pub(super) fn abort(&mut self) {
        self.must_reset |= matches!(self.state, State::SynReceived | State::Established);
        self.state = State::Closed;
    }

    /// Returns the error of a new connection, or `Again` while it is not open.
    pub(super) fn connected(&mut self) -> SyscallResult {
        let failure = if self.was_open { self.failure.take() } else { self.failure };
        match failure {
            Some(failure) => Err(failure.into()),
            None if self.was_open => Ok(()),
            None => Err(Errno::Again.into()),
        }
    }

    pub(super) fn has_hung_up(&self) -> bool {
        self.state == State::Closed || self.has_stopped_reading || self.incoming.has_ended()
    }

    pub(super) fn is_readable(&self) -> bool {
        self.has_hung_up() || !self.incoming.unread.is_empty()
    }

    pub(super) fn is_writable(&self) -> bool {
        match self.state {
            State::SynSent | State::SynReceived => false,
            State::Established => self.outgoing.has_fin || self.outgoing.has_space(),
            State::Closed => true,
        }
    }

    /// Returns up to `max_len` unread bytes, if there are some.
    pub(super) fn peek(&self, max_len: usize) -> Option<Vec<u8>> {
        (!self.incoming.unread.is_empty()).then(|| self.incoming.unread.iter().take(max_len).copied().collect())
    }

    pub(super) fn read(&mut self, max_len: usize, now: Nanos) -> SyscallResult<Vec<u8>> {
        if !self.incoming.unread.is_empty() {
            let bytes = self.incoming.read(max_len, self.retransmit_timer.round_trip(), now);
            self.must_ack |= self.state == State::Established && self.incoming.needs_window_update();
            return Ok(bytes);
        }
        if self.incoming.has_ended() {
            return Ok(Vec::new());
        }
        match self.failure.take() {
            Some(failure) => Err(failure.into()),
            None if self.has_stopped_reading || self.state == State::Closed => Ok(Vec::new()),
            None => Err(Errno::Again.into()),
        }
    }

    /// Returns the place of the next byte that the program writes.
    pub(super) fn write_position(&self) -> StreamPosition {
        let ports = (self.route.local.port, self.route.remote.port);
        StreamPosition { ports, sequence: self.outgoing.end_sequence() }
    }

    pub(super) fn write(&mut self, bytes: &[u8]) -> SyscallResult<usize> {
        if let Some(failure) = self.failure.take() {
            return Err(failure.into());
        }
        if self.outgoing.has_fin || self.state == State::Closed {
            return Err(Errno::BrokenPipe.into());
        }
        let count = if self.state == State::Established { self.outgoing.write(bytes) } else { 0 };
        if count == 0 && !bytes.is_empty() { Err(Errno::Again.into()) } else { Ok(count) }
    }

    fn queue_fin(&mut self) {
        if !self.outgoing.has_fin {
            self.outgoing.has_fin = true;
            self.is_passive_close = self.incoming.has_ended();
        }
    }

    pub(super) fn shut_down(&mut self, reading: bool, writing: bool) -> SyscallResult {
        if self.state != State::Established {
            return Err(Errno::NotConnected.into());
        }
        self.has_stopped_reading |= reading;
        if writing {
            self.queue_fin();
        }
        Ok(())
    }

    /// Closes the socket for the program. Its written bytes are still sent, but unread ones cause a reset.
    pub(super) fn close(&mut self) {
        self.is_orphan = true;
        self.has_stopped_reading = true;
        if self.state != State::Established || self.options.resets_on_close || !self.incoming.unread.is_empty() {
            self.abort();
        } else {
            self.queue_fin();
        }
    }

    /// Takes a segment of the other end. Returns whether the caller must answer it with a reset.
    pub(super) fn receive(&mut self, segment: &Segment, now: Nanos) -> bool {
        match self.state {
            State::SynSent => self.receive_in_syn_sent(segment, now),
            State::SynReceived | State::Established => self.receive_after_syn(segment, now),
            State::Closed => !segment.has(RESET),
        }
    }

    /// Takes the answer to this end's `SYN`. Returns the same as [`Self::receive`].
    fn receive_in_syn_sent(&mut self, segment: &Segment, now: Nanos) -> bool {
        // An acknowledgement of anything but the `SYN` belongs to an earlier connection.
        if segment.has(ACK) && segment.expected.wrapping_sub(self.outgoing.start) != 1 {
            return !segment.has(RESET);
        }
        if segment.has(RESET) && segment.has(ACK) {
            self.fail(Errno::Refused);
        } else if segment.has(SYN) && segment.has(ACK) && !segment.has(RESET) {
            self.incoming.start = segment.sequence;
            self.establish(segment, now);
            self.must_ack = true;
        }
        false
    }

    fn establish(&mut self, segment: &Segment, now: Nanos) {
        assert!(!self.was_open, "a connection opens once");
        self.state = State::Established;
        self.was_open = true;
        self.event = self.is_outgoing.then_some(ConnectionEvent::Connected);
        self.note_sign_of_life(segment, now);
        // Position 1 acknowledges only the `SYN`.
        self.receive_ack(segment, 1, now);
    }

    fn note_sign_of_life(&mut self, segment: &Segment, now: Nanos) {
        self.last_heard_at = now;
        self.unanswered_probes = 0;
        self.peer_clock = segment.clock;
    }

    /// Takes a segment once the other end's `SYN` is known. Returns the same as [`Self::receive`].
    fn receive_after_syn(&mut self, segment: &Segment, now: Nanos) -> bool {
        let position = segment.sequence.wrapping_sub(self.incoming.start);
        let wants_ack = segment.length() > 0 || segment.has(PROBE);
        if segment.has(RESET) {
            self.receive_reset(segment, position, now);
            return false;
        }

        // Drop a segment beyond the window.
        if position > self.incoming.next + self.incoming.window() + 1 {
            self.must_ack |= wants_ack;
            return false;
        }

        // A repeated `SYN` shows that the answer to the first one was lost.
        if segment.has(SYN) {
            if self.state == State::SynReceived {
                // Send the `SYN+ACK` again, which has no bytes.
                self.retransmit_len = Some(0);
            } else {
                self.must_ack = true;
            }
            return false;
        }

        // Each other segment must acknowledge at least the `SYN`, and at most the sent bytes.
        let acked = segment.expected.wrapping_sub(self.outgoing.start);
        if !segment.has(ACK) || acked == 0 || acked > self.outgoing.next {
            self.must_ack |= wants_ack;
            return false;
        }
        if self.state == State::SynReceived {
            self.establish(segment, now);
        } else {
            self.note_sign_of_life(segment, now);
            self.receive_ack(segment, acked, now);
        }
        if segment.length() == 0 {
            self.must_ack |= wants_ack;
            return false;
        }

        // New bytes for a socket that is closed in both directions cause a reset.
        let has_new_bytes = position + segment.bytes.len() as u64 > self.incoming.next;
        if has_new_bytes && self.has_stopped_reading && self.outgoing.has_fin {
            self.fail(Errno::Reset);
            return true;
        }
        self.receive_data(segment, position, now);
        false
    }

    /// Takes a reset, which can carry the last bytes of the stream. If it has overtaken earlier bytes, it takes effect
    /// only when they arrive. If they are lost, this end's next acknowledgement provokes a second reset at the expected
    /// position, which takes effect at once.
    fn receive_reset(&mut self, segment: &Segment, position: u64, now: Nanos) {
        if (self.incoming.next..=self.incoming.next + self.incoming.window()).contains(&position) {
            self.incoming.insert(position, &segment.bytes, false);
            self.reset_position = Some(position + segment.bytes.len() as u64);
            self.delayed_ack_at.get_or_insert(now.saturating_add(self.reordering_window()));
            self.apply_reset();
        }
    }

    fn apply_reset(&mut self) {
        if self.reset_position.is_some_and(|position| position <= self.incoming.next) {
            self.fail(if self.incoming.has_ended() { Errno::BrokenPipe } else { Errno::Reset });
        }
    }

    /// Returns how long to wait for bytes that others have overtaken.
    fn reordering_window(&self) -> Nanos {
        self.retransmit_timer.round_trip().clamp(MILLISECOND, ACK_DELAY)
    }

    /// Takes the bytes and the `FIN` of a segment, and decides when to acknowledge them.
    fn receive_data(&mut self, segment: &Segment, position: u64, now: Nanos) {
        let old_next = self.incoming.next;
        let had_gap = self.incoming.gap_len() > 0;
        let is_gap_reported = had_gap && self.report_gap_at.is_none();
        self.incoming.insert(position, &segment.bytes, segment.has(FIN));
        let has_advanced = self.incoming.next > old_next;

        // A new gap is reported after a short wait. After that, each further segment gets the report at once.
        if self.incoming.gap_len() == 0 {
            self.report_gap_at = None;
        } else if has_advanced || !had_gap {
            self.report_gap_at = Some(now.saturating_add(self.reordering_window()));
        } else {
            self.must_ack |= is_gap_reported;
        }

        if has_advanced {
            let unacknowledged = self.incoming.next - self.last_ack_sent;
            let fills_window = unacknowledged > self.incoming.window() / 4;
            self.must_ack |= fills_window || is_gap_reported || self.is_local || self.incoming.has_ended();
            self.delayed_ack_at.get_or_insert(now.saturating_add(ACK_DELAY));
        } else if !had_gap && self.incoming.gap_len() == 0 {
            // The other end has retransmitted bytes that arrived before, so it lacks their acknowledgement.
            self.must_ack = true;
        }
        self.apply_reset();
    }

    /// Takes the acknowledgement of all bytes before a position.
    fn receive_ack(&mut self, segment: &Segment, position: u64, now: Nanos) {
        if self.outgoing.acknowledge(position, segment.window) {
            // Timestamps wrap around, so a difference in the upper half is negative, and no measurement.
            let round_trip = to_timestamp(now).wrapping_sub(segment.echo);
            if round_trip < 1 << 31 {
                self.retransmit_timer.measure(Nanos::from_micros(round_trip.into()));
            }
            self.retransmit_timer.reset_backoff();
            self.stop_retransmit_timer();
            if position < self.lost_until {
                self.retransmit_len = Some(WHOLE_SEGMENT);
            }
        } else if !self.outgoing.is_in_flight() {
            // The other end has answered a probe of its closed window.
            self.retransmit_timer.retries = 0;
            self.silent_since = None;
        }

        // A reported gap is filled without waiting for the timeout, but at most once in a round trip.
        let reports_gap = segment.missing > 0 && position == self.outgoing.acked && self.outgoing.is_in_flight();
        let is_new_gap = self.fast_retransmitted != self.outgoing.acked;
        let is_overdue = now > self.fast_retransmit_at.saturating_add(self.retransmit_timer.round_trip());
        if reports_gap && (is_new_gap || is_overdue) {
            self.retransmit_len = Some(u64::from(segment.missing));
            self.fast_retransmitted = position;
            self.fast_retransmit_at = now;
        }
    }

    fn stop_retransmit_timer(&mut self) {
        self.retransmit_at = None;
        self.silent_since = None;
    }
}

/// Converts a time to the unit of the clock in segments, which starts again after 71 minutes.
fn to_timestamp(time: Nanos) -> u32 {
    u32::try_from(time.as_micros() & u64::from(u32::MAX)).unwrap_or_default()
}
