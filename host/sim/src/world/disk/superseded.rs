//! Frees the data of unsynced writes that were overwritten, or whose file was removed.
//!
//! A disk queues each write until a sync makes it durable, because a crash can leave any of them. A program that
//! rewrites a file and never syncs would so fill the host's memory. This file drops such data, as a page cache does.
//!
//! The writes themselves stay in the queue, with a length of 0, because the survivors of a crash are named by their
//! index there.
//!
//! ```text
//! queued writes to one file, the oldest first   0..100   50..200   0..150
//! bytes that no later write covers              none     150..200  all
//! result, unless the write is recent            freed    kept      kept
//! ```

use super::Disk;
use super::blocks::File;
use super::queue::{Operation, WriteBuffer};
use crate::world::metadata::ByteRanges;
use std::collections::BTreeMap;

/// Writes among this many newest bytes are never freed as overwritten, so a crash can still leave any of them.
const RECENT_BYTES: u64 = 8 << 20;

impl Disk {
    /// Frees the unsynced data of a removed file.
    pub(in crate::world) fn drop_unsynced(&mut self, file: u32) {
        let first = self.operations.first_on(file);
        for operation in self.operations.from_mut(first).filter(|operation| operation.file == file) {
            self.write_buffer.needed -= operation.len;
            *operation = Operation { offset: 0, truncates: false, len: 0, ..*operation };
        }
        if let Some(view) = &mut self.view {
            *view.get_mut(file) = File::default();
        }
        self.compact();
    }

    /// Frees older writes that were wholly overwritten or truncated, as a page cache does. It runs when the unsynced
    /// bytes have doubled.
    pub(in crate::world) fn drop_overwritten(&mut self) {
        let Some(kept_last_time) = self.kept_bytes else { return };
        let buffer_len = self.write_buffer.bytes.len() as u64;
        let smallest_len = kept_last_time.min(buffer_len);
        self.kept_bytes = Some(smallest_len);
        if buffer_len < 2 * smallest_len.max(RECENT_BYTES) {
            return;
        }

        // Skip the writes that a pending sync covers: it must save them as they were.
        let covered_count = self.syncs.back().map_or(0, |sync| sync.issued_before - self.settled);
        let candidates = self.operations.from_mut(covered_count.try_into().expect("they are in memory"));

        // Go from the newest operation back. For each file, track the bytes that no later operation touches.
        let buffer_end = self.write_buffer.end();
        let mut untouched_by_file = BTreeMap::<u32, ByteRanges>::new();
        for operation in candidates.rev() {
            let untouched = untouched_by_file.entry(operation.file).or_insert_with(whole_file);
            let end = if operation.truncates { u64::MAX } else { operation.offset + operation.len as u64 };
            let touched = operation.offset..end;

            let is_recent = buffer_end - operation.start <= RECENT_BYTES;
            if !is_recent && untouched.overlap_len(&touched) == 0 {
                self.write_buffer.needed -= operation.len;
                operation.len = 0;
            }
            untouched.remove(&touched);
        }

        self.compact();
        self.kept_bytes = Some(self.write_buffer.bytes.len() as u64);
    }

    /// Copies the data of the queued writes to a new buffer, if most of the present one is obsolete.
    fn compact(&mut self) {
        if self.write_buffer.bytes.len() > 2 * self.write_buffer.needed + self.operations.len() {
            let mut kept = WriteBuffer { needed: self.write_buffer.needed, ..WriteBuffer::default() };
            for operation in self.operations.from_mut(0) {
                let start = kept.end();
                kept.bytes.extend_from_slice(self.write_buffer.bytes_of(*operation));
                operation.start = start;
            }
            self.write_buffer = kept;
        }
        self.assert_invariants();
    }
}

fn whole_file() -> ByteRanges {
    let mut ranges = ByteRanges::default();
    ranges.push(0..u64::MAX);
    ranges
}
