//! The receive buffer of a TCP connection. It puts arriving bytes in order, and computes the window for the sender.
//!
//! A *position* is a sequence number relative to the sender's `SYN`. That has position 0, and the first byte has 1. The
//! `FIN` takes the position after the last byte.
//!
//! ```text
//! position   1 ....... 11 ....... 21 ...... 31 ............ 41 ....... window_end
//!            read       unread     missing   out_of_order    free
//!                                  ^ next
//! ```

use crate::nanos::Nanos;
use std::collections::{BTreeMap, VecDeque};

/// The size of the buffer at the start: what Linux offers with the default `tcp_rmem`.
const INITIAL_CAPACITY: usize = 1 << 16;
/// The largest size to which the buffer of a fast reader grows, as with `tcp_rmem` on most machines.
const CAPACITY_MAX: usize = 6 << 20;

/// One direction of a connection, at its receiver.
#[derive(Debug, Default)]
pub(super) struct Incoming {
    /// The sequence number of position 0.
    pub(super) start: u64,
    /// The first position that has not arrived.
    pub(super) next: u64,
    /// The position of the `FIN`, if it is known.
    fin: Option<u64>,
    /// The bytes before `next` that the program has not read.
    pub(super) unread: VecDeque<u8>,
    /// The number of bytes that the program has read.
    consumed: u64,
    /// Bytes after a gap, by their position. They do not overlap.
    out_of_order: BTreeMap<u64, Vec<u8>>,
    /// The sender may send the bytes before this position.
    window_end: u64,
    capacity: usize,
    /// Whether the buffer grows, and so has not been set by the program.
    grows: bool,
    /// The number of bytes that the program has read within a round trip, and when that began.
    recently_read: usize,
    recent_since: Nanos,
}

impl Incoming {
    /// Creates the direction after the `SYN` with this sequence number.
    pub(super) fn new(start: u64) -> Self {
        Self { start, next: 1, window_end: 1, capacity: INITIAL_CAPACITY, grows: true, ..Self::default() }
    }

    pub(super) fn set_capacity(&mut self, bytes: usize) {
        self.capacity = bytes;
        self.grows = false;
    }

    /// Whether everything has arrived, with the `FIN`.
    pub(super) fn has_ended(&self) -> bool {
        self.fin.is_some_and(|end| self.next > end)
    }

    /// Returns the number of bytes that the sender may send after `next`.
    pub(super) fn window(&self) -> u64 {
        self.window_end.saturating_sub(self.next)
    }

    fn free_space(&self) -> u64 {
        self.capacity.saturating_sub(self.unread.len()) as u64
    }

    /// Offers the free part of the buffer to the sender, and returns that window. Its end never moves back.
    pub(super) fn advertise_window(&mut self) -> u32 {
        self.window_end = self.window_end.max(self.next + self.free_space());
        u32::try_from(self.window()).unwrap_or(u32::MAX)
    }

    /// Whether reads have freed so much of the buffer that the sender needs a window update.
    pub(super) fn needs_window_update(&self) -> bool {
        !self.has_ended() && self.free_space() >= (self.capacity / 2) as u64 && self.free_space() >= 2 * self.window()
    }

    /// Returns the number of bytes in the gap before the next ones that have arrived, or 0 if there is no gap.
    pub(super) fn gap_len(&self) -> u64 {
        let after = self.out_of_order.first_key_value().map(|(position, _)| *position).or(self.fin);
        after.map_or(0, |position| position.saturating_sub(self.next))
    }

    /// Takes the bytes of a segment. Segments arrive in any order, and can overlap earlier ones.
    pub(super) fn insert(&mut self, position: u64, bytes: &[u8], has_fin: bool) {
        let segment_end = position + bytes.len() as u64;
        if has_fin && self.fin.is_none() && segment_end >= self.next {
            self.fin = Some(segment_end);
        }

        // Store each part that is new, and within the window.
        let end = segment_end.min(self.window_end).min(self.fin.unwrap_or(u64::MAX));
        let mut cursor = position.max(self.next);
        while cursor < end {
            let previous = self.out_of_order.range(..=cursor).next_back();
            let known_until = previous.map_or(0, |(start, known)| start + known.len() as u64);
            if known_until > cursor {
                cursor = known_until;
                continue;
            }
            let gap_end = self.out_of_order.range(cursor..).next().map_or(end, |(start, _)| end.min(*start));
            self.out_of_order.insert(cursor, bytes[to_index(cursor - position)..to_index(gap_end - position)].to_vec());
            cursor = gap_end;
        }

        // Pass on the parts that no gap precedes.
        while let Some(first) = self.out_of_order.first_entry().filter(|first| *first.key() == self.next) {
            let bytes = first.remove();
            self.next += bytes.len() as u64;
            self.unread.extend(bytes);
        }
        if self.fin == Some(self.next) {
            self.next += 1;
        }
        self.check_invariants();
    }

    fn check_invariants(&self) {
        // The `SYN` and the `FIN` each have a position, but no byte.
        let delivered_end = 1 + self.consumed + self.unread.len() as u64;
        let fin_len = u64::from(self.has_ended());
        let is_complete = (delivered_end..=delivered_end + fin_len).contains(&self.next);
        assert!(is_complete, "the program gets each byte exactly once");
        assert!(self.next <= self.window_end + fin_len, "only bytes within the window are taken");
        let first = self.out_of_order.keys().next();
        assert!(first.is_none_or(|first| *first + fin_len > self.next), "bytes wait only behind a gap");
    }

    /// Takes up to `max_len` bytes for the program.
    pub(super) fn read(&mut self, max_len: usize, round_trip: Nanos, now: Nanos) -> Vec<u8> {
        self.check_invariants();
        let count = max_len.min(self.unread.len());

        // A program that reads a whole buffer within a round trip is faster than the window allows. So the buffer
        // grows.
        if now.saturating_sub(self.recent_since) > round_trip {
            self.recently_read = 0;
            self.recent_since = now;
        }
        self.recently_read += count;
        self.consumed += count as u64;
        if self.grows && self.recently_read >= self.capacity {
            self.capacity = CAPACITY_MAX.min(2 * self.capacity);
            self.recently_read = 0;
        }

        if count == self.unread.len() {
            return std::mem::take(&mut self.unread).into();
        }
        self.unread.drain(..count).collect()
    }
}

/// Converts a distance within a segment.
fn to_index(distance: u64) -> usize {
    usize::try_from(distance).unwrap_or(usize::MAX)
}
