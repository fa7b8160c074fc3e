//! The sending half of a TCP [`Connection`]: its timers, and the segments that it builds.
//!
//! Calls of the program, arriving segments and timers only note what is due, in fields such as `must_ack`. The machine
//! later calls [`Connection::take_segments`], which sends all of that in as few segments as possible.
//!
//! | timer | when it fires, the connection |
//! |---|---|
//! | `retransmit_at` | sends unacknowledged bytes again, or probes a closed window, or gives up |
//! | `delayed_ack_at` | acknowledges bytes although it has no data to send |
//! | `report_gap_at` | tells the other end which bytes are missing |
//! | `keepalive_at()` | probes an idle peer, or gives up |
//!
//! A *position* is a sequence number relative to the `SYN`, so the first byte has position 1.

use super::{Connection, State, WHOLE_SEGMENT, to_timestamp};
use crate::errno::Errno;
use crate::nanos::Nanos;
use crate::net::tcp::outgoing::Chunk;
use crate::net::tcp::segment::{ACK, FIN, PROBE, RESET, SYN, Segment};
use crate::net::tcp::time_wait::TimeWait;
use crate::net::tcp::timers::{DATA_RETRIES, ORPHAN_RETRIES, SYN_RETRIES, SYNACK_RETRIES, TIME_WAIT_DURATION};
use crate::random::unusual::SegmentSizes;

impl Connection {
    /// Returns when [`Connection::tick`] must be called.
    pub(in crate::net::tcp) fn next_timer(&self) -> Option<Nanos> {
        if self.state == State::Closed {
            return None;
        }
        [self.retransmit_at, self.delayed_ack_at, self.report_gap_at, self.keepalive_at()].into_iter().flatten().min()
    }

    fn keepalive_at(&self) -> Option<Nanos> {
        let keepalive = self.options.keepalive;
        let is_idle = !self.outgoing.is_in_flight() && !self.outgoing.has_unsent();
        let is_on = keepalive.is_on && self.state == State::Established && is_idle && !self.is_local && !self.is_orphan;
        if !is_on {
            return None;
        }
        Some(match self.unanswered_probes {
            0 => self.last_heard_at.saturating_add(keepalive.idle),
            _ => self.last_probe_at.saturating_add(keepalive.interval),
        })
    }

    /// Fires the timers that are due.
    pub(in crate::net::tcp) fn tick(&mut self, now: Nanos) {
        let is_due = |time: Option<Nanos>| time.is_some_and(|time| time <= now);
        self.must_ack |= is_due(self.delayed_ack_at) || is_due(self.report_gap_at);
        self.delayed_ack_at.take_if(|time| *time <= now);
        self.report_gap_at.take_if(|time| *time <= now);

        if is_due(self.keepalive_at()) {
            let is_user_timeout_over = self.options.user_timeout > Nanos::ZERO
                && now.saturating_sub(self.last_heard_at) >= self.options.user_timeout;
            if self.unanswered_probes >= self.options.keepalive.count
                || (is_user_timeout_over && self.unanswered_probes > 0)
            {
                self.abort();
                return self.fail(Errno::TimedOut);
            }
            self.unanswered_probes += 1;
            self.last_probe_at = now;
            self.must_probe = true;
        }

        if is_due(self.retransmit_at) {
            self.retransmit_at = None;
            if self.gives_up(now) {
                return self.fail(Errno::TimedOut);
            }
            self.retransmit_timer.count_retry();
            if self.outgoing.is_in_flight() {
                self.retransmit_len = Some(WHOLE_SEGMENT);
                self.lost_until = self.outgoing.next;
            } else {
                self.must_probe = true;
            }
        }
    }

    fn gives_up(&self, now: Nanos) -> bool {
        let retries = match self.state {
            State::SynSent => SYN_RETRIES,
            State::SynReceived => SYNACK_RETRIES,
            _ if self.is_orphan => ORPHAN_RETRIES,
            _ => DATA_RETRIES,
        };
        match self.options.user_timeout {
            Nanos::ZERO => self.retransmit_timer.retries >= retries,
            limit => self.silent_since.is_some_and(|since| now.saturating_sub(since) >= limit),
        }
    }

    /// Creates a segment at a position, with the current acknowledgement and window.
    fn segment(&mut self, flags: u8, position: u64, bytes: Vec<u8>, now: Nanos) -> Segment {
        let reports_gap = self.report_gap_at.is_none();
        Segment {
            flags,
            from: self.route.local.port,
            to: self.route.remote.port,
            sequence: self.outgoing.start.wrapping_add(position),
            expected: self.incoming.start.wrapping_add(self.incoming.next),
            window: self.incoming.advertise_window(),
            missing: if reports_gap { u32::try_from(self.incoming.gap_len()).unwrap_or(u32::MAX) } else { 0 },
            clock: to_timestamp(now),
            echo: self.peer_clock.wrapping_add(to_timestamp(now.saturating_sub(self.last_heard_at))),
            bytes,
        }
    }

    fn data_segment(&mut self, chunk: Chunk, now: Nanos) -> Segment {
        self.segment(if chunk.has_fin { ACK | FIN } else { ACK }, chunk.position, chunk.bytes, now)
    }

    /// Returns the segments to send.
    pub(in crate::net::tcp) fn take_segments(&mut self, now: Nanos) -> Vec<Segment> {
        let mut segments = Vec::new();
        let retransmit_len = self.retransmit_len.take();
        match self.state {
            State::Closed => {
                if std::mem::take(&mut self.must_reset) {
                    // On Linux, the program's last writes would have left before the reset. So it travels with them.
                    self.send_new(&mut segments, now);
                    let last = segments.pop();
                    let mut last = last.unwrap_or_else(|| self.segment(ACK, self.outgoing.next, Vec::new(), now));
                    last.flags |= RESET;
                    segments.push(last);
                }
                return segments;
            }
            State::SynSent | State::SynReceived => {
                if self.outgoing.next == 0 || retransmit_len.is_some() {
                    self.outgoing.next = 1;
                    let flags = if self.state == State::SynSent { SYN } else { SYN | ACK };
                    segments.push(self.segment(flags, 0, Vec::new(), now));
                }
            }
            State::Established => {
                if let Some(max_len) = retransmit_len.filter(|_| self.outgoing.is_in_flight()) {
                    let chunk = self.outgoing.retransmit(max_len);
                    segments.push(self.data_segment(chunk, now));
                }
                self.send_new(&mut segments, now);
            }
        }

        // Each segment acknowledges, so an empty one is needed only if there is no other.
        if segments.is_empty() && (self.must_ack || self.must_probe) {
            let flags = if self.must_probe { ACK | PROBE } else { ACK };
            segments.push(self.segment(flags, self.outgoing.next, Vec::new(), now));
        }
        if !segments.is_empty() {
            self.must_ack = false;
            self.must_probe = false;
            self.delayed_ack_at = None;
            self.last_ack_sent = self.incoming.next;
        }
        self.schedule_retransmit(now);

        self.outgoing.check_invariants();
        assert!(self.last_ack_sent <= self.incoming.next, "only received bytes are acknowledged");
        assert!(!self.outgoing.is_in_flight() || self.retransmit_at.is_some(), "a timer watches all unconfirmed bytes");
        assert!(
            !self.outgoing.has_unsent() || self.is_local || self.retransmit_at.is_some(),
            "a timer probes a closed window"
        );
        segments
    }

    /// Sends the new bytes of the program. After a timeout, they wait until the other end answers again.
    fn send_new(&mut self, segments: &mut Vec<Segment>, now: Nanos) {
        if self.outgoing.is_in_flight() && self.retransmit_timer.retries > 0 {
            return;
        }
        let was_idle = !self.outgoing.is_in_flight();
        let sizes = if self.is_local { SegmentSizes::default() } else { self.options.segment_sizes };
        while let Some(chunk) = self.outgoing.send(self.options.uses_nagle, sizes) {
            segments.push(self.data_segment(chunk, now));
        }
        if was_idle && self.outgoing.is_in_flight() {
            self.retransmit_timer.reset_backoff();
            self.stop_retransmit_timer();
        }
    }

    /// Starts the retransmission timer if something needs it, and stops it otherwise.
    fn schedule_retransmit(&mut self, now: Nanos) {
        let waits_for_window = self.outgoing.has_unsent() && !self.is_local;
        if !self.outgoing.is_in_flight() && !waits_for_window {
            self.stop_retransmit_timer();
            return;
        }
        let since = *self.silent_since.get_or_insert(now);
        let mut deadline = now.saturating_add(self.retransmit_timer.timeout());
        if self.options.user_timeout > Nanos::ZERO {
            deadline = deadline.min(since.saturating_add(self.options.user_timeout));
        }
        self.retransmit_at.get_or_insert(deadline);
    }

    /// Returns `Some` if the connection is over, and has nothing left to send.
    ///
    /// The inner value is the entry that must answer late segments, if this end has closed first.
    pub(in crate::net::tcp) fn ended(&self, now: Nanos) -> Option<Option<TimeWait>> {
        if self.state == State::Closed {
            return if self.must_reset { None } else { Some(None) };
        }

        let has_peer_fin = self.incoming.has_ended();
        let can_get_bytes = !has_peer_fin && !self.is_orphan;
        if self.must_ack || !self.outgoing.is_fin_acked() || can_get_bytes {
            return None;
        }
        assert!(!self.outgoing.is_in_flight() && !self.outgoing.has_unsent(), "an orderly close delivers all bytes");
        if self.is_passive_close {
            return Some(None);
        }

        Some(Some(TimeWait {
            peer_syn_sequence: self.incoming.start,
            sequence: self.outgoing.start.wrapping_add(self.outgoing.next),
            expected: self.incoming.start.wrapping_add(self.incoming.next),
            has_peer_fin,
            is_outgoing: self.is_outgoing,
            expires: now.saturating_add(TIME_WAIT_DURATION),
        }))
    }
}
