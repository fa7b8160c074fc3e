//! The bytes that a program sends on a connection: keeps them until the other end has them.
//!
//! Places are counted as in [`incoming`](super::incoming): the `SYN` has place 0, and the first byte has place 1.

use crate::random::unusual::SegmentSizes;
use std::collections::VecDeque;

/// The most bytes of a segment.
pub(super) const SEGMENT: usize = 1 << 16;
/// A shorter segment waits for more room at the receiver, if more bytes wait behind it: the usual payload on Ethernet.
const SHORT: u64 = SegmentSizes::ETHERNET;
/// The size of the buffer at the start: a usual one of Linux on Ethernet.
const BUFFER: usize = 87_040;
/// The largest size to which the buffer grows: the default maximum of `tcp_wmem`.
const BUFFER_MAX: usize = 4 << 20;

/// A part of the stream.
pub(super) struct Chunk {
    pub(super) place: u64,
    pub(super) bytes: Vec<u8>,
    /// Whether the end of the stream follows.
    pub(super) ends: bool,
}

/// One direction of a connection, at its sender.
#[derive(Debug, Default)]
pub(super) struct Outgoing {
    /// The sequence number of place 0.
    pub(super) start: u64,
    /// The first place that the other end has not confirmed.
    pub(super) confirmed: u64,
    /// The first place that has not been sent.
    pub(super) next: u64,
    /// The place after the last byte of the program, which is the place of the end.
    written: u64,
    /// Whether no more bytes follow.
    pub(super) ends: bool,
    /// The bytes before `written` that the other end has not confirmed.
    bytes: VecDeque<u8>,
    /// The other end takes bytes before this place.
    limit: u64,
    capacity: usize,
    /// Whether the buffer grows, and so has not been set by the program.
    grows: bool,
}

impl Outgoing {
    /// Creates a direction whose `SYN` has this sequence number. The buffer of a connection within the machine is large from
    /// the start, as Linux has it: programs write a lot there before they read.
    pub(super) fn new(start: u64, is_local: bool) -> Self {
        let capacity = if is_local { BUFFER_MAX } else { BUFFER };
        Self { start, written: 1, limit: 1, capacity, grows: true, ..Self::default() }
    }

    /// Checks that the buffer has exactly the bytes that may have to be sent again.
    pub(super) fn check(&self) {
        assert!(self.confirmed <= self.next, "only sent bytes are confirmed");
        assert!(self.next <= self.written + u64::from(self.ends), "only written bytes are sent");
        assert_eq!(
            self.bytes.len() as u64,
            self.written - self.confirmed.clamp(1, self.written),
            "no unconfirmed byte is dropped"
        );
    }

    pub(super) fn set_capacity(&mut self, bytes: usize) {
        (self.capacity, self.grows) = (bytes, false);
    }

    /// Whether the other end has not confirmed everything that was sent.
    pub(super) fn is_in_flight(&self) -> bool {
        self.confirmed < self.next
    }

    /// Whether something waits to be sent.
    pub(super) fn is_waiting(&self) -> bool {
        self.next < self.written + u64::from(self.ends)
    }

    /// Whether the other end has everything, with the end.
    pub(super) fn is_complete(&self) -> bool {
        self.ends && self.confirmed > self.written
    }

    /// Whether a program that waits for room is woken: when a third of the buffer is free.
    pub(super) fn has_room(&self) -> bool {
        self.bytes.len() <= self.capacity / 3 * 2
    }

    /// Takes bytes of the program. Returns how many fit.
    pub(super) fn write(&mut self, bytes: &[u8]) -> usize {
        assert!(!self.ends, "no byte follows the end");
        let count = bytes.len().min(self.capacity.saturating_sub(self.bytes.len()));
        self.bytes.extend(&bytes[..count]);
        self.written += count as u64;
        count
    }

    /// The other end has everything before a place, and room for more. Returns whether it has more than before.
    pub(super) fn confirm(&mut self, place: u64, window: u32) -> bool {
        self.limit = self.limit.max(place + u64::from(window));
        if place <= self.confirmed {
            return false;
        }
        let first = self.written - self.bytes.len() as u64;
        let count = usize::try_from(place.min(self.written).saturating_sub(first)).unwrap_or(usize::MAX);
        if self.grows && !self.has_room() {
            self.capacity = BUFFER_MAX.min(2 * self.capacity);
        }
        self.bytes.drain(..count.min(self.bytes.len()));
        self.confirmed = place;
        true
    }

    fn chunk(&self, place: u64, most: u64) -> Chunk {
        let first = self.written - self.bytes.len() as u64;
        let end = self.written.min(place + most.min(SEGMENT as u64)).max(place);
        let [from, to] = [place, end].map(|place| usize::try_from(place.saturating_sub(first)).unwrap_or(usize::MAX));
        let to = to.min(self.bytes.len());
        let (front, back) = self.bytes.as_slices();
        let mut bytes = Vec::with_capacity(to.saturating_sub(from));
        bytes.extend_from_slice(front.get(from..to.min(front.len())).unwrap_or_default());
        bytes.extend_from_slice(&back[from.saturating_sub(front.len())..to.saturating_sub(front.len())]);
        assert!(place >= first && place + bytes.len() as u64 == end, "a segment has the bytes of its place");
        assert!(bytes.is_empty() || end <= self.limit, "only bytes within the window are sent");
        Chunk { place, bytes, ends: self.ends && end >= self.written }
    }

    /// Returns the next bytes to send, if there are some and the other end has room. `hurries` is false for a connection
    /// that collects small writes while others are on their way.
    pub(super) fn send(&mut self, hurries: bool, sizes: SegmentSizes) -> Option<Chunk> {
        let left = self.written.saturating_sub(self.next);
        let room = self.limit.saturating_sub(self.next);
        let is_short = left < SHORT && !self.ends;
        // Nothing can precede the `SYN`.
        if self.next == 0
            || !self.is_waiting()
            || room < left.min(SHORT)
            || (!hurries && is_short && self.is_in_flight())
        {
            return None;
        }
        let chunk = self.chunk(self.next, room.min(sizes.limit(self.start.wrapping_add(self.next))));
        assert!(chunk.ends || !chunk.bytes.is_empty(), "a new segment makes progress");
        self.next += chunk.bytes.len() as u64 + u64::from(chunk.ends);
        Some(chunk)
    }

    /// Returns the first bytes that the other end has not confirmed, up to `most`. They can be followed by new ones.
    pub(super) fn repeat(&mut self, most: u64) -> Chunk {
        let room = self.limit.max(self.next.min(self.written)).saturating_sub(self.confirmed);
        let chunk = self.chunk(self.confirmed, most.min(room));
        self.next = self.next.max(chunk.place + chunk.bytes.len() as u64 + u64::from(chunk.ends));
        chunk
    }
}
