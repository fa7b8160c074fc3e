//! The send buffer of a TCP connection. It keeps the program's bytes until the other end has acknowledged them.
//!
//! A *position* is a sequence number relative to this end's `SYN`. That has position 0, and the first byte has 1. The
//! `FIN` takes the position after the last byte. The buffer has the bytes from `acked` to `written`:
//!
//! ```text
//! acknowledged | in flight | can be sent now | waits for the receiver's window |
//!              ^ acked     ^ next            ^ window_end                      ^ written
//! ```

use crate::random::unusual::SegmentSizes;
use std::collections::VecDeque;

/// The most bytes of a segment.
pub(super) const SEGMENT_BYTES_MAX: usize = 1 << 16;
/// The usual payload on Ethernet. If the window is smaller than both this and the unsent bytes, the sender waits.
const FULL_SEGMENT_BYTES: u64 = SegmentSizes::ETHERNET;
/// The size of the buffer at the start: a usual one of Linux on Ethernet.
const INITIAL_CAPACITY: usize = 87_040;
/// The largest size to which the buffer grows: the default maximum of `tcp_wmem`.
const CAPACITY_MAX: usize = 4 << 20;

/// A part of the stream.
pub(super) struct Chunk {
    pub(super) position: u64,
    pub(super) bytes: Vec<u8>,
    /// Whether the `FIN` follows these bytes.
    pub(super) has_fin: bool,
}

/// One direction of a connection, at its sender.
#[derive(Debug, Default)]
pub(super) struct Outgoing {
    /// The sequence number of position 0.
    pub(super) start: u64,
    /// The first position that the other end has not acknowledged.
    pub(super) acked: u64,
    /// The first position that has not been sent.
    pub(super) next: u64,
    /// The position after the last byte of the program, which is the position of the `FIN`.
    written: u64,
    /// Whether the program has ended the stream, so that a `FIN` follows its bytes.
    pub(super) has_fin: bool,
    /// The bytes before `written` that the other end has not acknowledged.
    bytes: VecDeque<u8>,
    /// The other end takes bytes before this position.
    window_end: u64,
    capacity: usize,
    /// Whether the buffer grows, and so has not been set by the program.
    grows: bool,
}

impl Outgoing {
    /// Creates a direction whose `SYN` has this sequence number. The buffer of a connection within the machine is large
    /// from the start, as Linux has it: programs write a lot there before they read.
    pub(super) fn new(start: u64, is_local: bool) -> Self {
        let capacity = if is_local { CAPACITY_MAX } else { INITIAL_CAPACITY };
        Self { start, written: 1, window_end: 1, capacity, grows: true, ..Self::default() }
    }

    /// Checks that the buffer has exactly the bytes that may have to be sent again.
    pub(super) fn check_invariants(&self) {
        assert!(self.acked <= self.next, "only sent bytes are confirmed");
        assert!(self.next <= self.written + u64::from(self.has_fin), "only written bytes are sent");
        assert_eq!(
            self.bytes.len() as u64,
            self.written - self.acked.clamp(1, self.written),
            "no unconfirmed byte is dropped"
        );
    }

    /// Returns the sequence number of the next byte that the program writes.
    pub(super) fn end_sequence(&self) -> u64 {
        self.start.wrapping_add(self.written)
    }

    pub(super) fn set_capacity(&mut self, bytes: usize) {
        self.capacity = bytes;
        self.grows = false;
    }

    /// Whether the other end has not acknowledged everything that was sent.
    pub(super) fn is_in_flight(&self) -> bool {
        self.acked < self.next
    }

    /// Whether something waits to be sent.
    pub(super) fn has_unsent(&self) -> bool {
        self.next < self.written + u64::from(self.has_fin)
    }

    /// Whether the other end has everything, with the `FIN`.
    pub(super) fn is_fin_acked(&self) -> bool {
        self.has_fin && self.acked > self.written
    }

    /// Whether a program that waits for room is woken: when a third of the buffer is free.
    pub(super) fn has_space(&self) -> bool {
        self.bytes.len() <= self.capacity / 3 * 2
    }

    /// Takes bytes of the program. Returns how many fit.
    pub(super) fn write(&mut self, bytes: &[u8]) -> usize {
        assert!(!self.has_fin, "no byte follows the end");
        let count = bytes.len().min(self.capacity.saturating_sub(self.bytes.len()));
        self.bytes.extend(&bytes[..count]);
        self.written += count as u64;
        count
    }

    /// Takes an acknowledgement of all bytes before a position, with its window. Returns whether any of them are new.
    pub(super) fn acknowledge(&mut self, position: u64, window: u32) -> bool {
        self.window_end = self.window_end.max(position + u64::from(window));
        if position <= self.acked {
            return false;
        }
        let buffer_start = self.written - self.bytes.len() as u64;
        let count = usize::try_from(position.min(self.written).saturating_sub(buffer_start)).unwrap_or(usize::MAX);
        // The program has filled the buffer, and the other end keeps up. So a larger one would be faster.
        if self.grows && !self.has_space() {
            self.capacity = CAPACITY_MAX.min(2 * self.capacity);
        }
        self.bytes.drain(..count.min(self.bytes.len()));
        self.acked = position;
        true
    }

    /// Copies up to `max_len` bytes from a position on.
    fn chunk(&self, position: u64, max_len: u64) -> Chunk {
        let buffer_start = self.written - self.bytes.len() as u64;
        let end = self.written.min(position + max_len.min(SEGMENT_BYTES_MAX as u64)).max(position);
        let to_index = |position: u64| usize::try_from(position.saturating_sub(buffer_start)).unwrap_or(usize::MAX);
        let from = to_index(position);
        let to = to_index(end).min(self.bytes.len());

        // The range can lie in both halves of the ring buffer.
        let (front, back) = self.bytes.as_slices();
        let mut bytes = Vec::with_capacity(to.saturating_sub(from));
        bytes.extend_from_slice(front.get(from..to.min(front.len())).unwrap_or_default());
        bytes.extend_from_slice(&back[from.saturating_sub(front.len())..to.saturating_sub(front.len())]);

        assert!(
            position >= buffer_start && position + bytes.len() as u64 == end,
            "a segment has the bytes of its place"
        );
        assert!(bytes.is_empty() || end <= self.window_end, "only bytes within the window are sent");
        Chunk { position, bytes, has_fin: self.has_fin && end >= self.written }
    }

    /// Returns the next new bytes to send, if there are some and they should go now.
    ///
    /// With Nagle's algorithm, a small write waits while earlier bytes are in flight.
    pub(super) fn send(&mut self, uses_nagle: bool, sizes: SegmentSizes) -> Option<Chunk> {
        let is_syn_sent = self.next > 0;
        if !is_syn_sent || !self.has_unsent() {
            return None;
        }

        let unsent_len = self.written.saturating_sub(self.next);
        let window = self.window_end.saturating_sub(self.next);
        let is_window_too_small = window < unsent_len.min(FULL_SEGMENT_BYTES);
        let is_small_write = unsent_len < FULL_SEGMENT_BYTES && !self.has_fin;
        if is_window_too_small || (uses_nagle && is_small_write && self.is_in_flight()) {
            return None;
        }

        let sequence = self.start.wrapping_add(self.next);
        let chunk = self.chunk(self.next, window.min(sizes.limit(sequence)));
        assert!(chunk.has_fin || !chunk.bytes.is_empty(), "a new segment makes progress");
        self.next += chunk.bytes.len() as u64 + u64::from(chunk.has_fin);
        Some(chunk)
    }

    /// Returns up to `max_len` bytes from the first unacknowledged one on. The chunk can also include unsent bytes.
    pub(super) fn retransmit(&mut self, max_len: u64) -> Chunk {
        let window = self.window_end.max(self.next.min(self.written)).saturating_sub(self.acked);
        let chunk = self.chunk(self.acked, max_len.min(window));
        self.next = self.next.max(chunk.position + chunk.bytes.len() as u64 + u64::from(chunk.has_fin));
        chunk
    }
}
