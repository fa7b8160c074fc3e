//! Frees the bytes of unsynced writes that were overwritten or removed. The operations stay queued, because survivors name them by index.

use super::Disk;
use super::blocks::File;
use super::queue::WriteBuffer;
use crate::world::metadata::ByteRanges;
use std::collections::BTreeMap;

/// Writes among this many newest bytes are never freed as overwritten, so a crash can still leave any of them.
const RECENT: u64 = 8 << 20;

impl Disk {
    /// Frees the unsynced data of a removed file.
    pub(in crate::world) fn drop_unsynced(&mut self, file: u32) {
        let first = self.operations.first_on(file);
        for operation in self.operations.from_mut(first).filter(|operation| operation.file == file) {
            self.write_buffer.needed -= operation.len;
            (operation.offset, operation.truncates, operation.len) = (0, false, 0);
        }
        if let Some(view) = &mut self.view {
            *view.get_mut(file) = File::default();
        }
        self.compact();
    }

    /// Frees older writes that were wholly overwritten or truncated, as a page cache does. It runs when the unsynced bytes have doubled.
    pub(in crate::world) fn drop_overwritten(&mut self) {
        let Some(kept) = self.kept_bytes.map(|kept| kept.min(self.write_buffer.bytes.len() as u64)) else { return };
        self.kept_bytes = Some(kept);
        if (self.write_buffer.bytes.len() as u64) < 2 * kept.max(RECENT) {
            return;
        }
        // Skip the writes that a pending sync covers: it must save them as they were.
        let in_sync = self.syncs.back().map_or(0, |sync| sync.covers - self.settled);
        let (end, mut unwritten) = (self.write_buffer.end(), BTreeMap::<u32, ByteRanges>::new());
        for operation in self.operations.from_mut(in_sync.try_into().expect("they are in memory")).rev() {
            let rest = unwritten.entry(operation.file).or_insert_with(|| {
                let mut all = ByteRanges::default();
                all.push(0..u64::MAX);
                all
            });
            let bytes =
                operation.offset..if operation.truncates { u64::MAX } else { operation.offset + operation.len as u64 };
            if end - operation.start > RECENT && rest.overlap_len(&bytes) == 0 {
                self.write_buffer.needed -= std::mem::take(&mut operation.len);
            }
            rest.remove(&bytes);
        }
        self.compact();
        self.kept_bytes = Some(self.write_buffer.bytes.len() as u64);
    }

    /// Copies the bytes that operations still have, if most are obsolete.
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
