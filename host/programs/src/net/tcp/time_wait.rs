//! A closed TCP connection that its machine remembers for a minute, to answer late segments of the other end.
//!
//! It stands for two states of TCP. This end has closed first, and the other end has acknowledged that. In
//! `FIN_WAIT_2`, the other end's own `FIN` is still to come. In `TIME_WAIT` it has arrived, but can arrive again if its
//! acknowledgement was lost. `network` keeps these entries.

use super::segment::{ACK, FIN, PROBE, SYN, Segment};
use super::timers::TIME_WAIT_DURATION;
use crate::nanos::Nanos;

#[derive(Debug)]
pub(super) struct TimeWait {
    /// The sequence number of the other end's `SYN`.
    pub(super) peer_syn_sequence: u64,
    /// The sequence number of this end, which no longer changes.
    pub(super) sequence: u64,
    /// The sequence number that this end expects next.
    pub(super) expected: u64,
    /// Whether the other end's `FIN` has arrived.
    pub(super) has_peer_fin: bool,
    /// Whether this end has opened the connection.
    pub(super) is_outgoing: bool,
    pub(super) expires: Nanos,
}

impl TimeWait {
    /// Takes a segment of the other end, and returns the answer if it needs one.
    pub(super) fn receive(&mut self, segment: &Segment, now: Nanos) -> Option<Segment> {
        if segment.has(SYN) {
            let is_duplicate = segment.sequence == self.peer_syn_sequence || !segment.has(ACK);
            return if is_duplicate { None } else { Some(segment.reset()) };
        }

        let segment_end = segment.sequence.wrapping_add(segment.length());
        let new_len = segment_end.wrapping_sub(self.expected).cast_signed();
        if !self.has_peer_fin && new_len > 0 {
            // The program has closed the socket, so nobody can read new bytes.
            let is_only_fin = segment.has(FIN) && new_len == 1;
            if !is_only_fin {
                return Some(segment.reset());
            }
            self.has_peer_fin = true;
            self.expected = self.expected.wrapping_add(1);
            self.expires = now.saturating_add(TIME_WAIT_DURATION);
        } else if segment.length() == 0 && !segment.has(PROBE) {
            // A plain acknowledgement gets no answer.
            return None;
        }

        Some(Segment {
            flags: ACK,
            from: segment.to,
            to: segment.from,
            sequence: self.sequence,
            expected: self.expected,
            echo: segment.clock,
            ..Segment::default()
        })
    }
}
