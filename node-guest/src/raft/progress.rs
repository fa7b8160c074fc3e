//! The leader's record of how far one follower's log has come. `leader.rs` and `snapshot.rs` update it.
//!
//! `matched` is `matchIndex` of figure 2: the follower has acknowledged it, and it never decreases. `next` is
//! `nextIndex`: the start of the next append, which is only a guess.
//!
//! Until the leader knows where the logs match, it *probes* with one append at a time. After an acknowledgement it
//! *replicates*: it sends further appends without waiting for replies, up to a limit (pipelining, thesis 10.2.2). If
//! one is lost, the follower rejects the next append or heartbeat, and the leader probes again:
//!
//! ```text
//! event                         mode        matched   next   in flight
//! the leader sends 5..=7        Probe       0         5      7
//! 7 is acknowledged             Replicate   7         8
//! it sends 8, which is lost     Replicate   7         9      8
//! it sends 9                    Replicate   7         10     8, 9
//! 9 is rejected                 Probe       7         8
//! ```
//!
//! The chunks of a snapshot are pipelined too. The follower answers each chunk and each heartbeat with the number of
//! bytes that it has. It also echoes the leader's latest *round*, a counter that grows with each broadcast of
//! heartbeats. A chunk that is still missing when a later round has arrived counts as lost, and is sent again.

use std::collections::VecDeque;
use std::ops::Range;

use super::Index;

/// The way in which the leader sends to a follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// One append at a time, to find where the logs agree.
    Probe,
    /// Several appends at a time, without waiting for their replies.
    Replicate,
    /// Only chunks of a snapshot, because the follower needs entries that are compacted (paper 7).
    Snapshot {
        /// The last index that it covers.
        last: Index,
        /// The number of bytes that the follower has reported.
        received: u64,
        /// The total size in bytes. The core learns it from the follower's first reply.
        of: Option<u64>,
    },
}

/// The state of replication to one follower.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Progress {
    mode: Mode,
    matched: Index,
    next: Index,
    /// Messages without an answer, oldest first.
    inflight: VecDeque<InFlight>,
    /// Whether the follower has needed a snapshot, and has not reached the commit index since.
    is_catching_up: bool,
}

/// An append with entries, or a snapshot chunk, that the follower has not acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct InFlight {
    /// The last index of an append, or the byte offset just after a chunk.
    pub(super) end: u64,
    /// The size of the entries, or of the chunk.
    pub(super) bytes: u64,
    /// The leader's round in which it was sent.
    pub(super) round: u64,
}

impl Progress {
    /// Returns the progress of a follower whose log is unknown. The first probe starts at `next`.
    pub(super) fn new(next: Index) -> Self {
        Self { mode: Mode::Probe, matched: 0, next, inflight: VecDeque::new(), is_catching_up: false }
    }

    /// Returns the way in which the leader sends to this follower.
    #[must_use]
    pub fn mode(&self) -> Mode {
        self.mode
    }

    /// Returns the last index up to which the follower's log is known to be durable, and to match the leader's.
    #[must_use]
    pub fn matched(&self) -> Index {
        self.matched
    }

    /// Returns the index at which the next append starts.
    #[must_use]
    pub fn next(&self) -> Index {
        self.next
    }

    /// Returns the number of appends or chunks in flight.
    #[must_use]
    pub fn inflight(&self) -> usize {
        self.inflight.len()
    }

    /// Returns the total size of the appends or chunks in flight.
    pub(super) fn inflight_bytes(&self) -> u64 {
        self.inflight.iter().map(|sent| sent.bytes).sum()
    }

    /// Returns whether the leader may send another append with entries.
    ///
    /// Only the bytes already in flight count against `window_bytes`. So even a small window lets one append through.
    pub(super) fn has_room(&self, inflight_max: u32, window_bytes: u64) -> bool {
        let appends_max = match self.mode {
            Mode::Probe => 1,
            Mode::Replicate => inflight_max as usize,
            Mode::Snapshot { .. } => 0,
        };
        self.inflight.len() < appends_max && self.inflight_bytes() < window_bytes
    }

    /// Records a chunk, or an append that starts at `next`. While it replicates, the leader assumes that it will
    /// arrive.
    pub(super) fn record_sent(&mut self, sent: InFlight) {
        self.inflight.push_back(sent);
        if self.mode == Mode::Replicate {
            self.next = sent.end + 1;
        }
    }

    /// Handles an acknowledgement up to `index`. Returns whether `matched` has advanced.
    pub(super) fn accept(&mut self, index: Index) -> bool {
        // An answer that was overtaken by a later one must not move anything back.
        if index < self.matched {
            return false;
        }

        let has_advanced = index > self.matched;
        self.matched = index;
        // Later entries may be in flight, or waiting for the follower's sync. So `next` does not move back.
        self.next = self.next.max(index + 1);

        match self.mode {
            // The follower does not have the snapshot's entries on disk yet.
            Mode::Snapshot { last, .. } if index < last => {}
            Mode::Probe | Mode::Snapshot { .. } => {
                self.mode = Mode::Replicate;
                self.inflight.clear();
            }
            Mode::Replicate => self.release_inflight(index),
        }
        has_advanced
    }

    /// Forgets the messages in flight that end at or before `end`.
    fn release_inflight(&mut self, end: u64) {
        let done = self.inflight.iter().take_while(|sent| sent.end <= end).count();
        self.inflight.drain(..done);
    }

    /// Handles the rejection of the append after index `prev`, and moves `next` back towards `retry`.
    ///
    /// Returns whether the leader should probe. A stale rejection changes nothing.
    pub(super) fn reject(&mut self, prev: Index, retry: Index) -> bool {
        // A rejection is stale if an acknowledgement has covered `prev`, or another rejection has moved `next` back to
        // it or further. While the leader probes, only the reply to its latest probe counts.
        let is_superseded = prev <= self.matched || prev >= self.next;
        let is_stale = is_superseded || (self.mode == Mode::Probe && prev + 1 != self.next);

        // No appends are sent during a snapshot transfer, so a rejection is from before it.
        if is_stale || matches!(self.mode, Mode::Snapshot { .. }) {
            return false;
        }

        self.mode = Mode::Probe;
        self.inflight.clear();
        // Go back at least one entry, so that the search ends, but not into the entries that are known to match.
        self.next = retry.clamp(self.matched + 1, prev);
        true
    }

    /// Starts to send the snapshot that ends at `last`, from its first byte.
    pub(super) fn begin_snapshot(&mut self, last: Index) {
        self.mode = Mode::Snapshot { last, received: 0, of: None };
        self.inflight.clear();
        self.next = last + 1;
        self.is_catching_up = true;
    }

    /// Returns the byte range of the next chunk, if any bytes are left and another chunk may be in flight.
    pub(super) fn next_chunk(&self, chunk_bytes: u64, inflight_max: u32, window_bytes: u64) -> Option<Range<u64>> {
        let Mode::Snapshot { received, of: total, .. } = self.mode else { return None };

        // The first chunk goes alone. Its reply gives the total size, and the bytes that the follower already has.
        let chunks_max = if total.is_some() { inflight_max as usize } else { 1 };
        let has_room = self.inflight.len() < chunks_max && self.inflight_bytes() < window_bytes;

        let start = self.inflight.back().map_or(received, |sent| sent.end);
        let end = (start + chunk_bytes).min(total.unwrap_or(u64::MAX));
        if has_room && start < end { Some(start..end) } else { None }
    }

    /// Handles the report that the follower has `received` of the `total` bytes of the snapshot that ends at `last`.
    ///
    /// Returns whether a chunk was lost. A report about another snapshot changes nothing.
    pub(super) fn on_snapshot_reply(&mut self, last: Index, received: u64, total: u64, round: u64) -> bool {
        let received_before = match self.mode {
            Mode::Snapshot { last: current, received: before, .. } if current == last => before,
            _ => return false,
        };
        self.mode = Mode::Snapshot { last, received, of: Some(total) };
        self.release_inflight(received);

        // A chunk counts as lost if a message of a later round has overtaken it.
        let has_lost_chunk = self.inflight.front().is_some_and(|sent| sent.round < round);
        // A follower starts again after a restart, or if it has found the snapshot damaged.
        let has_started_again = received < received_before;
        if has_lost_chunk || has_started_again {
            // With nothing in flight, the next chunk starts at `received`.
            self.inflight.clear();
        }
        has_lost_chunk
    }

    /// Ends the catch-up after a snapshot, if the follower has reached the leader's commit index.
    pub(super) fn update_catching_up(&mut self, commit: Index) {
        if self.matched >= commit {
            self.is_catching_up = false;
        }
    }

    /// Returns the last index that the leader can compact without forcing another snapshot on this follower.
    ///
    /// Only a follower that is catching up after a snapshot sets such a limit.
    pub(super) fn compaction_limit(&self) -> Option<Index> {
        if !self.is_catching_up {
            return None;
        }
        match self.mode {
            Mode::Snapshot { last, .. } => Some(last),
            Mode::Probe | Mode::Replicate => Some(self.matched),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replicating(matched: Index, next: Index) -> Progress {
        let mut progress = Progress::new(matched + 1);
        progress.accept(matched);
        for last in matched + 1..next {
            progress.record_sent(sent(last));
        }
        progress
    }

    fn sent(end: u64) -> InFlight {
        InFlight { end, bytes: 10, round: 1 }
    }

    #[test]
    fn a_probe_waits_for_its_answer() {
        let mut progress = Progress::new(5);
        assert!(progress.has_room(8, 1000));
        progress.record_sent(sent(7));
        assert!(!progress.has_room(8, 1000));
        assert_eq!(progress.next(), 5);
        assert!(progress.accept(7));
        assert_eq!((progress.mode(), progress.next()), (Mode::Replicate, 8));
    }

    #[test]
    fn the_window_opens_with_acknowledgements() {
        let mut progress = replicating(3, 6);
        assert!(!progress.has_room(2, 1000));
        assert!(progress.accept(4));
        assert_eq!((progress.inflight(), progress.next()), (1, 6));
        assert!(progress.has_room(2, 1000));
    }

    #[test]
    fn old_answers_change_nothing() {
        let mut progress = replicating(3, 6);
        let before = progress.clone();
        assert!(!progress.accept(2));
        assert!(!progress.reject(3, 1));
        // From a time when `next` was higher: it must not rise by a refusal.
        assert!(!progress.reject(6, 7));
        assert!(!progress.reject(9, 10));
        assert_eq!(progress, before);
    }

    #[test]
    fn the_window_is_bounded_in_bytes_but_never_shut() {
        let mut progress = replicating(3, 6);
        assert!(progress.has_room(8, 21) && !progress.has_room(8, 20));
        assert!(progress.accept(5));
        assert!(progress.has_room(8, 1));
    }

    #[test]
    fn a_snapshot_is_all_that_is_sent_until_it_is_there() {
        let mut progress = replicating(3, 9);
        progress.begin_snapshot(20);
        assert_eq!((progress.next(), progress.has_room(8, 1000)), (21, false));
        assert!(!progress.on_snapshot_reply(20, 100, 300, 1));
        assert!(!progress.on_snapshot_reply(15, 50, 300, 1), "it is of another snapshot");
        assert!(!progress.reject(20, 5));
        // Acknowledges an append of before.
        assert!(progress.accept(5));
        assert_eq!(progress.mode(), Mode::Snapshot { last: 20, received: 100, of: Some(300) });
        assert!(progress.accept(20));
        assert_eq!((progress.mode(), progress.next(), progress.matched()), (Mode::Replicate, 21, 20));
    }

    /// Sends as many parts of 100 bytes as may go in a round, and returns where they end.
    fn parts(progress: &mut Progress, round: u64) -> Vec<u64> {
        let mut ends = Vec::new();
        while let Some(Range { start, end }) = progress.next_chunk(100, 3, 1000) {
            progress.record_sent(InFlight { end, bytes: end - start, round });
            ends.push(end);
        }
        ends
    }

    #[test]
    fn parts_of_a_snapshot_are_sent_ahead_and_again_only_if_they_are_lost() {
        let mut progress = replicating(3, 9);
        progress.begin_snapshot(20);
        assert_eq!(parts(&mut progress, 1), [100], "the first goes alone");
        assert!(!progress.on_snapshot_reply(20, 100, 450, 1));
        assert_eq!(parts(&mut progress, 1), [200, 300, 400]);
        assert!(!progress.on_snapshot_reply(20, 200, 450, 1));
        assert_eq!(parts(&mut progress, 2), [450]);
        // The part up to 300 was lost. That is certain once the follower has heard of a later round.
        assert!(!progress.on_snapshot_reply(20, 200, 450, 1));
        assert!(parts(&mut progress, 2).is_empty());
        assert!(progress.on_snapshot_reply(20, 200, 450, 2));
        assert_eq!(parts(&mut progress, 2), [300, 400, 450]);
        // The follower has lost what it had.
        assert!(!progress.on_snapshot_reply(20, 0, 450, 2));
        assert_eq!(parts(&mut progress, 2), [100, 200, 300]);
    }

    #[test]
    fn a_follower_that_got_a_snapshot_needs_the_log_behind_it_until_it_has_caught_up() {
        let mut progress = replicating(3, 9);
        assert_eq!(progress.compaction_limit(), None);
        progress.begin_snapshot(20);
        assert_eq!(progress.compaction_limit(), Some(20));
        progress.accept(22);
        progress.update_catching_up(23);
        assert_eq!(progress.compaction_limit(), Some(22));
        progress.accept(23);
        progress.update_catching_up(23);
        assert_eq!(progress.compaction_limit(), None);
    }

    #[test]
    fn a_refusal_steps_back_but_not_into_what_matched() {
        let mut progress = replicating(3, 9);
        assert!(progress.reject(8, 1));
        assert_eq!((progress.mode(), progress.next(), progress.matched()), (Mode::Probe, 4, 3));
        // The refusals of the other appends under way are old now.
        assert!(!progress.reject(7, 2));

        let mut progress = Progress::new(9);
        // Not of the last probe, which starts after 8.
        assert!(!progress.reject(5, 5));
        assert!(progress.reject(8, 20));
        assert_eq!(progress.next(), 8);
    }
}
