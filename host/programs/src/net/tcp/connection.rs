//! One TCP connection of a machine, from the first `SYN` until both ends know that it is over.
//!
//! Calls only note what the connection must send. [`Connection::take_segments`] builds the segments at the end of a turn, so that one
//! segment does the work of several. A *place* is an offset in the stream: the `SYN` has place 0, and the first byte place 1.

mod sending;

use super::incoming::Incoming;
use super::options::{Options, SocketOption};
use super::outgoing::Outgoing;
use super::segment::{ACK, END, PROBE, RESET, SYN, Segment};
use super::timers::{ACKNOWLEDGE, MILLISECOND, Pace};
use super::{ConnectionEvent, Route};
use crate::errno::{Errno, SyscallResult};
use crate::nanos::Nanos;

/// How far a connection is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Stage {
    /// This end has sent a `SYN`.
    #[default]
    Dialling,
    /// This end has answered a `SYN`.
    Answering,
    Open,
    /// Nothing arrives any more, and nothing can be sent.
    Over,
}

/// One end of a connection.
#[derive(Debug, Default)]
pub(super) struct Connection {
    pub(super) route: Route,
    pub(super) stage: Stage,
    /// Whether both ends are on this machine. Then nothing is lost, and no timer is needed.
    pub(super) is_local: bool,
    pub(super) is_dialled: bool,
    /// Whether the program has closed the socket, or has not accepted it yet.
    pub(super) is_released: bool,
    options: Options,
    outgoing: Outgoing,
    incoming: Incoming,
    /// Whether the connection was ever open.
    was_open: bool,
    /// The error that the program has not heard of.
    failure: Option<Errno>,
    /// The changes since its machine last asked.
    pub(super) event: Option<ConnectionEvent>,
    /// Whether the program has closed its reading direction.
    has_stopped_reading: bool,
    /// Whether the other end closed first.
    is_passive: bool,

    /// The place of a reset that has overtaken the bytes before it.
    reset_at: Option<u64>,
    /// Whether a reset is to be sent.
    must_reset: bool,
    /// Whether the other end waits for an acknowledgement.
    must_answer: bool,
    /// Whether to ask the other end for an answer.
    must_probe: bool,
    /// The number of unconfirmed bytes to send again.
    repeats: Option<u64>,
    /// Everything before this place was sent before the last timeout. It is sent again step by step.
    lost_until: u64,
    /// The place and the time of the last retransmission for a gap that the other end has reported.
    repaired: u64,
    repaired_at: Nanos,

    pace: Pace,
    repeat_at: Option<Nanos>,
    /// Since when the other end has confirmed nothing.
    silent_since: Option<Nanos>,
    /// When bytes that have arrived are acknowledged at the latest.
    acknowledge_at: Option<Nanos>,
    /// When the other end hears of a gap. Most gaps close soon, because a segment has overtaken another one.
    gap_at: Option<Nanos>,
    /// The place up to which everything has been acknowledged.
    acknowledged: u64,
    /// When the other end last gave a sign of life.
    heard: Nanos,
    /// The probes since then, and the time of the latest one.
    probes: u32,
    probed: Nanos,
    /// The clock of the other end at that sign of life.
    peer_clock: u32,
}

impl Connection {
    /// Creates an end that dials, or one that answers a `SYN`. `start` is its first sequence number.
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
            stage: if syn.is_some() { Stage::Answering } else { Stage::Dialling },
            is_local,
            is_dialled: syn.is_none(),
            is_released: syn.is_some(),
            options,
            outgoing: Outgoing::new(start, is_local),
            incoming: Incoming::new(syn.map_or(0, |syn| syn.sequence)),
            acknowledged: 1,
            heard: now,
            probed: now,
            peer_clock: syn.map_or(0, |syn| syn.clock),
            ..Self::default()
        };
        connection.apply_sizes();
        connection
    }

    fn apply_sizes(&mut self) {
        if let Some(bytes) = self.options.read_buffer {
            self.incoming.set_capacity(bytes);
        }
        if let Some(bytes) = self.options.write_buffer {
            self.outgoing.set_capacity(bytes);
        }
    }

    pub(super) fn set(&mut self, option: SocketOption) {
        self.options.set(option);
        self.apply_sizes();
    }

    /// Ends the connection with an error for the program.
    pub(super) fn fail(&mut self, failure: Errno) {
        self.stage = Stage::Over;
        self.failure = Some(failure);
        self.event = Some(ConnectionEvent::Failed(failure));
    }

    /// Ends the connection, and the other end learns of it.
    pub(super) fn abort(&mut self) {
        self.must_reset |= matches!(self.stage, Stage::Answering | Stage::Open);
        self.stage = Stage::Over;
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
        self.stage == Stage::Over || self.has_stopped_reading || self.incoming.has_ended()
    }

    pub(super) fn is_readable(&self) -> bool {
        self.has_hung_up() || !self.incoming.unread.is_empty()
    }

    pub(super) fn is_writable(&self) -> bool {
        match self.stage {
            Stage::Dialling | Stage::Answering => false,
            Stage::Open => self.outgoing.ends || self.outgoing.has_room(),
            Stage::Over => true,
        }
    }

    /// Returns up to `most` unread bytes, if there are some.
    pub(super) fn peek(&self, most: usize) -> Option<Vec<u8>> {
        (!self.incoming.unread.is_empty()).then(|| self.incoming.unread.iter().take(most).copied().collect())
    }

    pub(super) fn read(&mut self, most: usize, now: Nanos) -> SyscallResult<Vec<u8>> {
        if !self.incoming.unread.is_empty() {
            let bytes = self.incoming.read(most, self.pace.round_trip(), now);
            self.must_answer |= self.stage == Stage::Open && self.incoming.has_reopened();
            return Ok(bytes);
        }
        if self.incoming.has_ended() {
            return Ok(Vec::new());
        }
        match self.failure.take() {
            Some(failure) => Err(failure.into()),
            None if self.has_stopped_reading || self.stage == Stage::Over => Ok(Vec::new()),
            None => Err(Errno::Again.into()),
        }
    }

    pub(super) fn write(&mut self, bytes: &[u8]) -> SyscallResult<usize> {
        if let Some(failure) = self.failure.take() {
            return Err(failure.into());
        }
        if self.outgoing.ends || self.stage == Stage::Over {
            return Err(Errno::BrokenPipe.into());
        }
        let count = if self.stage == Stage::Open { self.outgoing.write(bytes) } else { 0 };
        if count == 0 && !bytes.is_empty() { Err(Errno::Again.into()) } else { Ok(count) }
    }

    fn finish(&mut self) {
        if !self.outgoing.ends {
            self.outgoing.ends = true;
            self.is_passive = self.incoming.has_ended();
        }
    }

    pub(super) fn shut_down(&mut self, reading: bool, writing: bool) -> SyscallResult {
        if self.stage != Stage::Open {
            return Err(Errno::NotConnected.into());
        }
        self.has_stopped_reading |= reading;
        if writing {
            self.finish();
        }
        Ok(())
    }

    /// The program closes the socket. What it has written is still sent, unless it has not read everything.
    pub(super) fn close(&mut self) {
        self.is_released = true;
        self.has_stopped_reading = true;
        if self.stage != Stage::Open || self.options.resets || !self.incoming.unread.is_empty() {
            self.abort();
        } else {
            self.finish();
        }
    }

    /// Takes a segment of the other end. Returns whether it is answered with a reset.
    pub(super) fn receive(&mut self, segment: &Segment, now: Nanos) -> bool {
        match self.stage {
            Stage::Dialling => self.receive_answer(segment, now),
            Stage::Answering | Stage::Open => self.receive_more(segment, now),
            Stage::Over => !segment.has(RESET),
        }
    }

    fn receive_answer(&mut self, segment: &Segment, now: Nanos) -> bool {
        if segment.has(ACK) && segment.expected.wrapping_sub(self.outgoing.start) != 1 {
            return !segment.has(RESET);
        }
        if segment.has(RESET) && segment.has(ACK) {
            self.fail(Errno::Refused);
        } else if segment.has(SYN) && segment.has(ACK) && !segment.has(RESET) {
            self.incoming.start = segment.sequence;
            self.open(segment, now);
            self.must_answer = true;
        }
        false
    }

    fn open(&mut self, segment: &Segment, now: Nanos) {
        assert!(!self.was_open, "a connection opens once");
        (self.stage, self.was_open) = (Stage::Open, true);
        self.event = self.is_dialled.then_some(ConnectionEvent::Connected);
        self.hear(segment, now);
        self.confirm(segment, 1, now);
    }

    /// The other end has given a sign of life.
    fn hear(&mut self, segment: &Segment, now: Nanos) {
        (self.heard, self.probes) = (now, 0);
        self.peer_clock = segment.clock;
    }

    fn receive_more(&mut self, segment: &Segment, now: Nanos) -> bool {
        let place = segment.sequence.wrapping_sub(self.incoming.start);
        let needs_answer = segment.length() > 0 || segment.has(PROBE);
        if segment.has(RESET) {
            self.receive_reset(segment, place, now);
            return false;
        }
        if place > self.incoming.next + self.incoming.window() + 1 {
            self.must_answer |= needs_answer;
            return false;
        }
        if segment.has(SYN) {
            if self.stage == Stage::Answering {
                self.repeats = Some(0);
            } else {
                self.must_answer = true;
            }
            return false;
        }
        let confirmed = segment.expected.wrapping_sub(self.outgoing.start);
        if !segment.has(ACK) || confirmed == 0 || confirmed > self.outgoing.next {
            self.must_answer |= needs_answer;
            return false;
        }
        if self.stage == Stage::Answering {
            self.open(segment, now);
        } else {
            self.hear(segment, now);
            self.confirm(segment, confirmed, now);
        }
        if segment.length() == 0 {
            self.must_answer |= needs_answer;
            return false;
        }
        let is_new = place + segment.bytes.len() as u64 > self.incoming.next;
        if is_new && self.has_stopped_reading && self.outgoing.ends {
            self.fail(Errno::Reset);
            return true;
        }
        self.take_bytes(segment, place, now);
        false
    }

    /// Takes a reset, with the last bytes before it. If it has overtaken other bytes, it waits for them. They can be lost,
    /// though: then an acknowledgement brings another reset, which does not wait.
    fn receive_reset(&mut self, segment: &Segment, place: u64, now: Nanos) {
        if (self.incoming.next..=self.incoming.next + self.incoming.window()).contains(&place) {
            self.incoming.insert(place, &segment.bytes, false);
            self.reset_at = Some(place + segment.bytes.len() as u64);
            self.acknowledge_at.get_or_insert(now.saturating_add(self.reordering_window()));
            self.apply_reset();
        }
    }

    fn apply_reset(&mut self) {
        if self.reset_at.is_some_and(|place| place <= self.incoming.next) {
            self.fail(if self.incoming.has_ended() { Errno::BrokenPipe } else { Errno::Reset });
        }
    }

    /// Returns how long to wait for bytes that others have overtaken.
    fn reordering_window(&self) -> Nanos {
        self.pace.round_trip().clamp(MILLISECOND, ACKNOWLEDGE)
    }

    fn take_bytes(&mut self, segment: &Segment, place: u64, now: Nanos) {
        let before = self.incoming.next;
        let had_gap = self.incoming.missing() > 0;
        let knows_gap = had_gap && self.gap_at.is_none();
        self.incoming.insert(place, &segment.bytes, segment.has(END));
        let has_advanced = self.incoming.next > before;
        if self.incoming.missing() == 0 {
            self.gap_at = None;
        } else if has_advanced || !had_gap {
            self.gap_at = Some(now.saturating_add(self.reordering_window()));
        } else {
            self.must_answer |= knows_gap;
        }
        if has_advanced {
            let unacknowledged = self.incoming.next - self.acknowledged;
            let is_much = unacknowledged > self.incoming.window() / 4;
            self.must_answer |= is_much || knows_gap || self.is_local || self.incoming.has_ended();
            self.acknowledge_at.get_or_insert(now.saturating_add(ACKNOWLEDGE));
        } else if !had_gap && self.incoming.missing() == 0 {
            // The other end has retransmitted bytes that arrived before, so it lacks their acknowledgement.
            self.must_answer = true;
        }
        self.apply_reset();
    }

    /// The other end has everything before a place.
    fn confirm(&mut self, segment: &Segment, place: u64, now: Nanos) {
        if self.outgoing.confirm(place, segment.window) {
            let round_trip = microseconds(now).wrapping_sub(segment.echo);
            if round_trip < 1 << 31 {
                self.pace.measure(Nanos::from_micros(round_trip.into()));
            }
            (self.pace.tries, self.pace.doubled) = (0, 0);
            (self.repeat_at, self.silent_since) = (None, None);
            if place < self.lost_until {
                self.repeats = Some(u64::MAX);
            }
        } else if !self.outgoing.is_in_flight() {
            self.pace.tries = 0;
            self.silent_since = None;
        }
        let is_new =
            self.repaired != self.outgoing.confirmed || now > self.repaired_at.saturating_add(self.pace.round_trip());
        if segment.missing > 0 && place == self.outgoing.confirmed && self.outgoing.is_in_flight() && is_new {
            self.repeats = Some(u64::from(segment.missing));
            (self.repaired, self.repaired_at) = (place, now);
        }
    }
}

/// Converts a time to the unit of the clock in segments, which starts again after 71 minutes.
fn microseconds(time: Nanos) -> u32 {
    u32::try_from(time.as_micros() & u64::from(u32::MAX)).unwrap_or_default()
}
