//! The bytes that arrive on a connection: puts them in order, and tells the sender how many more fit.
//!
//! A place in the stream is counted from the sequence number of the other end's `SYN`, which has place 0. The first byte
//! has place 1.

use crate::nanos::Nanos;
use std::collections::{BTreeMap, VecDeque};

/// The size of the buffer at the start: what Linux offers with the default `tcp_rmem`.
const BUFFER: usize = 1 << 16;
/// The largest size to which the buffer of a fast reader grows, as with `tcp_rmem` on most machines.
const BUFFER_MAX: usize = 6 << 20;

/// One direction of a connection, at its receiver.
#[derive(Debug, Default)]
pub(super) struct Incoming {
    /// The sequence number of place 0.
    pub(super) start: u64,
    /// The first place that has not arrived.
    pub(super) next: u64,
    /// The place of the end, if it is known.
    end: Option<u64>,
    /// The bytes before `next` that the program has not read.
    pub(super) unread: VecDeque<u8>,
    /// The number of bytes that the program has read.
    consumed: u64,
    /// Bytes after a gap, by their place. They do not overlap.
    later: BTreeMap<u64, Vec<u8>>,
    /// The sender may send the bytes before this place.
    promised: u64,
    capacity: usize,
    /// Whether the buffer grows, and so has not been set by the program.
    grows: bool,
    /// The number of bytes that the program has read within a round trip, and when that began.
    taken: usize,
    taken_since: Nanos,
}

impl Incoming {
    /// Creates the direction after the `SYN` with this sequence number.
    pub(super) fn new(start: u64) -> Self {
        Self { start, next: 1, promised: 1, capacity: BUFFER, grows: true, ..Self::default() }
    }

    pub(super) fn set_capacity(&mut self, bytes: usize) {
        (self.capacity, self.grows) = (bytes, false);
    }

    /// Whether everything has arrived, with the end.
    pub(super) fn has_ended(&self) -> bool {
        self.end.is_some_and(|end| self.next > end)
    }

    /// Returns the number of bytes that the sender may send after `next`.
    pub(super) fn window(&self) -> u64 {
        self.promised.saturating_sub(self.next)
    }

    fn free(&self) -> u64 {
        self.capacity.saturating_sub(self.unread.len()) as u64
    }

    /// Promises the free part of the buffer to the sender, and returns its size. A promise is never taken back.
    pub(super) fn promise(&mut self) -> u32 {
        self.promised = self.promised.max(self.next + self.free());
        u32::try_from(self.window()).unwrap_or(u32::MAX)
    }

    /// Whether reads have freed so much of the buffer that the sender needs a window update.
    pub(super) fn has_reopened(&self) -> bool {
        !self.has_ended() && self.free() >= (self.capacity / 2) as u64 && self.free() >= 2 * self.window()
    }

    /// Returns the number of bytes in the gap before the next ones that have arrived, or 0 if there is no gap.
    pub(super) fn missing(&self) -> u64 {
        let after = self.later.first_key_value().map(|(place, _)| *place).or(self.end);
        after.map_or(0, |place| place.saturating_sub(self.next))
    }

    /// Takes bytes that have arrived. They are in any order, and can have arrived before.
    pub(super) fn insert(&mut self, place: u64, bytes: &[u8], ends: bool) {
        let end = place + bytes.len() as u64;
        if ends && self.end.is_none() && end >= self.next {
            self.end = Some(end);
        }
        let end = end.min(self.promised).min(self.end.unwrap_or(u64::MAX));
        let mut at = place.max(self.next);
        while at < end {
            let before = self.later.range(..=at).next_back().map_or(0, |(start, known)| start + known.len() as u64);
            if before > at {
                at = before;
                continue;
            }
            let until = self.later.range(at..).next().map_or(end, |(start, _)| end.min(*start));
            self.later.insert(at, bytes[index(at - place)..index(until - place)].to_vec());
            at = until;
        }
        while let Some(first) = self.later.first_entry().filter(|first| *first.key() == self.next) {
            let bytes = first.remove();
            self.next += bytes.len() as u64;
            self.unread.extend(bytes);
        }
        if self.end == Some(self.next) {
            self.next += 1;
        }
        self.check();
    }

    fn check(&self) {
        // The `SYN` and the end each have a place, but no byte.
        let (passed, end) = (1 + self.consumed + self.unread.len() as u64, u64::from(self.has_ended()));
        assert!((passed..=passed + end).contains(&self.next), "the program gets each byte exactly once");
        assert!(self.next <= self.promised + end, "only bytes within the window are taken");
        let first = self.later.keys().next();
        assert!(first.is_none_or(|first| *first + end > self.next), "bytes wait only behind a gap");
    }

    /// Takes up to `most` bytes for the program. The buffer grows if the program reads that much within a round trip: then it
    /// reads faster than the buffer lets the sender write.
    pub(super) fn read(&mut self, most: usize, round_trip: Nanos, now: Nanos) -> Vec<u8> {
        self.check();
        let count = most.min(self.unread.len());
        if now.saturating_sub(self.taken_since) > round_trip {
            (self.taken, self.taken_since) = (0, now);
        }
        self.taken += count;
        self.consumed += count as u64;
        if self.grows && self.taken >= self.capacity {
            self.capacity = BUFFER_MAX.min(2 * self.capacity);
            self.taken = 0;
        }
        if count == self.unread.len() {
            return std::mem::take(&mut self.unread).into();
        }
        self.unread.drain(..count).collect()
    }
}

/// Converts a distance within a segment.
fn index(distance: u64) -> usize {
    usize::try_from(distance).unwrap_or(usize::MAX)
}
