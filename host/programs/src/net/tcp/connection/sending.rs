//! Sends segments, and repeats lost ones.

use super::{Connection, Stage, microseconds};
use crate::errno::Errno;
use crate::nanos::Nanos;
use crate::net::tcp::outgoing::Chunk;
use crate::net::tcp::remnant::Remnant;
use crate::net::tcp::segment::{ACK, END, PROBE, RESET, SYN, Segment};
use crate::net::tcp::timers::{ANSWER_TRIES, CLOSED_TRIES, DATA_TRIES, DIAL_TRIES, REMEMBER};
use crate::random::unusual::SegmentSizes;

impl Connection {
    /// Returns when [`Connection::tick`] must be called.
    pub(in crate::net::tcp) fn next_timer(&self) -> Option<Nanos> {
        if self.stage == Stage::Over {
            return None;
        }
        [self.repeat_at, self.acknowledge_at, self.gap_at, self.probe_at()].into_iter().flatten().min()
    }

    fn probe_at(&self) -> Option<Nanos> {
        let keepalive = self.options.keepalive;
        let is_idle = !self.outgoing.is_in_flight() && !self.outgoing.is_waiting();
        let is_on = keepalive.is_on && self.stage == Stage::Open && is_idle && !self.is_local && !self.is_released;
        is_on.then(|| match self.probes {
            0 => self.heard.saturating_add(keepalive.idle),
            _ => self.probed.saturating_add(keepalive.interval),
        })
    }

    /// Does what is due.
    pub(in crate::net::tcp) fn tick(&mut self, now: Nanos) {
        let is_due = |time: Option<Nanos>| time.is_some_and(|time| time <= now);
        self.must_answer |= is_due(self.acknowledge_at) || is_due(self.gap_at);
        self.acknowledge_at.take_if(|time| *time <= now);
        self.gap_at.take_if(|time| *time <= now);
        if is_due(self.probe_at()) {
            let is_late =
                self.options.user_timeout > Nanos::ZERO && now.saturating_sub(self.heard) >= self.options.user_timeout;
            if self.probes >= self.options.keepalive.count || (is_late && self.probes > 0) {
                self.abort();
                return self.fail(Errno::TimedOut);
            }
            (self.probes, self.probed) = (self.probes + 1, now);
            self.must_probe = true;
        }
        if is_due(self.repeat_at) {
            self.repeat_at = None;
            if self.gives_up(now) {
                return self.fail(Errno::TimedOut);
            }
            self.pace.count();
            if self.outgoing.is_in_flight() {
                self.repeats = Some(u64::MAX);
                self.lost_until = self.outgoing.next;
            } else {
                self.must_probe = true;
            }
        }
    }

    fn gives_up(&self, now: Nanos) -> bool {
        let tries = match self.stage {
            Stage::Dialling => DIAL_TRIES,
            Stage::Answering => ANSWER_TRIES,
            _ if self.is_released => CLOSED_TRIES,
            _ => DATA_TRIES,
        };
        match self.options.user_timeout {
            Nanos::ZERO => self.pace.tries >= tries,
            limit => self.silent_since.is_some_and(|since| now.saturating_sub(since) >= limit),
        }
    }

    /// Creates a segment with the present state.
    fn segment(&mut self, flags: u8, place: u64, bytes: Vec<u8>, now: Nanos) -> Segment {
        let has_told_gap = self.gap_at.is_none();
        Segment {
            flags,
            from: self.route.local.port,
            to: self.route.remote.port,
            sequence: self.outgoing.start.wrapping_add(place),
            expected: self.incoming.start.wrapping_add(self.incoming.next),
            window: self.incoming.promise(),
            missing: if has_told_gap { u32::try_from(self.incoming.missing()).unwrap_or(u32::MAX) } else { 0 },
            clock: microseconds(now),
            echo: self.peer_clock.wrapping_add(microseconds(now.saturating_sub(self.heard))),
            bytes,
        }
    }

    fn data(&mut self, chunk: Chunk, now: Nanos) -> Segment {
        self.segment(if chunk.ends { ACK | END } else { ACK }, chunk.place, chunk.bytes, now)
    }

    /// Returns the segments to send.
    pub(in crate::net::tcp) fn take_segments(&mut self, now: Nanos) -> Vec<Segment> {
        let mut segments = Vec::new();
        let repeats = self.repeats.take();
        match self.stage {
            Stage::Over => {
                if std::mem::take(&mut self.must_reset) {
                    // What the program wrote before has left the machine, and the reset travels with it.
                    self.send_new(&mut segments, now);
                    let last = segments.pop();
                    let mut last = last.unwrap_or_else(|| self.segment(ACK, self.outgoing.next, Vec::new(), now));
                    last.flags |= RESET;
                    segments.push(last);
                }
                return segments;
            }
            Stage::Dialling | Stage::Answering => {
                if self.outgoing.next == 0 || repeats.is_some() {
                    self.outgoing.next = 1;
                    let flags = if self.stage == Stage::Dialling { SYN } else { SYN | ACK };
                    segments.push(self.segment(flags, 0, Vec::new(), now));
                }
            }
            Stage::Open => {
                if let Some(most) = repeats.filter(|_| self.outgoing.is_in_flight()) {
                    let chunk = self.outgoing.repeat(most);
                    segments.push(self.data(chunk, now));
                }
                self.send_new(&mut segments, now);
            }
        }
        if segments.is_empty() && (self.must_answer || self.must_probe) {
            let flags = if self.must_probe { ACK | PROBE } else { ACK };
            segments.push(self.segment(flags, self.outgoing.next, Vec::new(), now));
        }
        if !segments.is_empty() {
            (self.must_answer, self.must_probe) = (false, false);
            (self.acknowledge_at, self.acknowledged) = (None, self.incoming.next);
        }
        self.schedule_repeat(now);
        self.outgoing.check();
        assert!(self.acknowledged <= self.incoming.next, "only received bytes are acknowledged");
        assert!(!self.outgoing.is_in_flight() || self.repeat_at.is_some(), "a timer watches all unconfirmed bytes");
        assert!(
            !self.outgoing.is_waiting() || self.is_local || self.repeat_at.is_some(),
            "a timer probes a closed window"
        );
        segments
    }

    /// Sends what the program has written. While the other end does not answer, only old bytes are repeated.
    fn send_new(&mut self, segments: &mut Vec<Segment>, now: Nanos) {
        if self.outgoing.is_in_flight() && self.pace.tries > 0 {
            return;
        }
        let was_idle = !self.outgoing.is_in_flight();
        let sizes = if self.is_local { SegmentSizes::default() } else { self.options.segment_sizes };
        while let Some(chunk) = self.outgoing.send(!self.options.collects, sizes) {
            segments.push(self.data(chunk, now));
        }
        if was_idle && self.outgoing.is_in_flight() {
            (self.pace.tries, self.pace.doubled) = (0, 0);
            (self.repeat_at, self.silent_since) = (None, None);
        }
    }

    fn schedule_repeat(&mut self, now: Nanos) {
        let waits_for_room = self.outgoing.is_waiting() && !self.is_local;
        if !self.outgoing.is_in_flight() && !waits_for_room {
            (self.repeat_at, self.silent_since) = (None, None);
            return;
        }
        let since = *self.silent_since.get_or_insert(now);
        let mut at = now.saturating_add(self.pace.pause());
        if self.options.user_timeout > Nanos::ZERO {
            at = at.min(since.saturating_add(self.options.user_timeout));
        }
        self.repeat_at.get_or_insert(at);
    }

    /// Returns `Some` if the connection is over, and has nothing left to send. It holds a remnant if late segments still need answers.
    pub(in crate::net::tcp) fn ended(&self, now: Nanos) -> Option<Option<Remnant>> {
        if self.stage == Stage::Over {
            return (!self.must_reset).then_some(None);
        }
        let has_ended = self.incoming.has_ended();
        if self.must_answer || !self.outgoing.is_complete() || !(has_ended || self.is_released) {
            return None;
        }
        assert!(!self.outgoing.is_in_flight() && !self.outgoing.is_waiting(), "an orderly close delivers all bytes");
        let remnant = Remnant {
            start: self.incoming.start,
            sequence: self.outgoing.start.wrapping_add(self.outgoing.next),
            expected: self.incoming.start.wrapping_add(self.incoming.next),
            has_ended,
            is_dialled: self.is_dialled,
            expires: now.saturating_add(REMEMBER),
        };
        Some((!self.is_passive).then_some(remnant))
    }
}
