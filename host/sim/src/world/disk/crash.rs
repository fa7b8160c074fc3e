//! Computes the content of a disk after a crash, when its node boots again.
//!
//! The disk has a queue of *operations*: the writes and truncations that were not durable at the crash. The boot names
//! the parts of them that have reached the disk anyway. Each [`Survivor`] is a run of sectors within one operation. A
//! write is torn if only some of its sectors survive. With sectors of 512 bytes:
//!
//! ```text
//! a write of 1000 bytes at offset 500   its sector 0   its sector 1   its sector 2
//! offsets in the file                   500..512       512..1024      1024..1500
//! survivors: sectors 0 and 2            new data       old data       new data
//! ```

use super::Disk;
use super::queue::{Operation, WriteBuffer};
use raftbox_abi::boundary::SECTOR;
use raftbox_event::Survivor;
use raftbox_event::sorted::SharedSort as _;
use raftbox_observe::unsynced::Fate;
use std::ops::Range;

impl Disk {
    /// Recovers from a crash. The surviving sectors of the unsynced operations become durable, in order of issue, and
    /// the rest is lost. The node then reads only the durable data.
    pub fn recover(&mut self, survivors: &[Survivor]) {
        let mut sorted = survivors.to_vec();
        sorted.shared_sort_by_key(|survivor| survivor.operation);

        let mut fate = Fate { lost: std::mem::take(&mut self.lost), ..Fate::default() };
        let mut remaining = &sorted[..];
        let mut index = 0;
        while let Some(operation) = self.operations.pop_front() {
            let own_count = remaining.iter().take_while(|survivor| survivor.operation == index).count();
            let (own_survivors, later_survivors) = remaining.split_at(own_count);
            if own_survivors.is_empty() {
                fate.lost += 1;
            } else if self.save_survivors(operation, own_survivors) == operation.len {
                fate.saved += 1;
            } else {
                fate.torn += 1;
            }
            remaining = later_survivors;
            index += 1;
        }
        self.fate = fate;

        // Forget the state of the boot that has ended.
        self.view = None;
        self.has_failed_sync = false;
        self.has_misdirected = false;
        #[cfg(any(test, feature = "wasmtime"))]
        self.update_metadata();
        self.given_up.clear();
        self.retried.clear();
        self.syncs.clear();
        self.write_buffer = WriteBuffer::default();
        self.settled = 0;
        self.syncs_started = 0;
        self.assert_invariants();
    }

    /// Makes the surviving parts of an operation durable, and returns the number of bytes that it has written.
    fn save_survivors(&mut self, operation: Operation, survivors: &[Survivor]) -> usize {
        let Operation { file, offset, truncates, .. } = operation;
        if truncates {
            self.durable.get_mut(file).truncate(offset);
            return 0;
        }

        let bytes = self.write_buffer.bytes_of(operation);
        let mut saved_len = 0;
        for survivor in survivors {
            let range = surviving_range(operation, survivor);
            if !range.is_empty() {
                saved_len += range.len();
                self.durable.get_mut(file).write(offset + range.start as u64, &bytes[range]);
            }
        }
        saved_len
    }

    /// Notes a crash in the metadata, and updates the holes of sparse files. A lost truncation brings back both data
    /// and holes.
    #[cfg(any(test, feature = "wasmtime"))]
    fn update_metadata(&mut self) {
        self.metadata.promises.has_crashed = true;
        for (number, metadata) in &mut self.metadata.files {
            let Some(file) = self.durable.get(*number) else { continue };
            let Some(size_before_crash) = metadata.size else { continue };

            // If the file is longer now, its new part is a hole, except for the blocks that have data.
            metadata.holes.remove(&(size_before_crash..u64::MAX));
            metadata.holes.push(size_before_crash..file.len);
            metadata.size = Some(file.len);
            for block in file.nonzero_blocks() {
                metadata.holes.remove(&block);
            }
        }
    }
}

/// Returns the part of a write that lies in the sectors of a survivor, as a range of indexes into its data.
fn surviving_range(write: Operation, survivor: &Survivor) -> Range<usize> {
    let index_of_sector = |sector: u64| {
        let file_offset = (sector * SECTOR).clamp(write.offset, write.offset + write.len as u64);
        usize::try_from(file_offset - write.offset).expect("a write is at most 1 MiB")
    };
    let first_sector = write.offset / SECTOR + u64::from(survivor.sector);
    index_of_sector(first_sector)..index_of_sector(first_sector + u64::from(survivor.count))
}
