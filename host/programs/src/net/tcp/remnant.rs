//! The remains of a closed connection, kept for a minute.

use super::segment::{ACK, END, PROBE, SYN, Segment};
use super::timers::REMEMBER;
use crate::nanos::Nanos;

/// The remains of a closed connection, to answer late segments of the other end.
#[derive(Debug)]
pub(super) struct Remnant {
    /// The sequence number of the other end's `SYN`.
    pub(super) start: u64,
    /// The sequence number of this end, which no longer changes.
    pub(super) sequence: u64,
    /// The sequence number that this end expects.
    pub(super) expected: u64,
    /// Whether the other end has sent everything.
    pub(super) has_ended: bool,
    pub(super) is_dialled: bool,
    pub(super) expires: Nanos,
}

impl Remnant {
    /// Answers a segment of the other end, if it needs an answer. New bytes are answered with a reset.
    pub(super) fn receive(&mut self, segment: &Segment, now: Nanos) -> Option<Segment> {
        if segment.has(SYN) {
            let is_late = segment.sequence == self.start || !segment.has(ACK);
            return (!is_late).then(|| segment.reset());
        }
        let new = segment.sequence.wrapping_add(segment.length()).wrapping_sub(self.expected).cast_signed();
        if !self.has_ended && new > 0 {
            if !segment.has(END) || new > 1 {
                return Some(segment.reset());
            }
            self.has_ended = true;
            self.expected = self.expected.wrapping_add(1);
            self.expires = now.saturating_add(REMEMBER);
        } else if segment.length() == 0 && !segment.has(PROBE) {
            return None;
        }
        let (from, to) = (segment.to, segment.from);
        let [sequence, expected] = [self.sequence, self.expected];
        Some(Segment { flags: ACK, from, to, sequence, expected, echo: segment.clock, ..Segment::default() })
    }
}
