//! Records an event when a program reads data that a disk fault has damaged.
//!
//! A server may refuse to run on damaged data. The checkers excuse its exit only if it has read such data since its
//! last write. `Storage` reports each read and write to [`Damage`]. A program keeps its files in memory, so it can only
//! read the damage that was on the disk at its boot. A `file` is the number of a file on that disk.

use crate::compat::Quirks;
use raftbox_event::DiskEncounter;
use raftbox_sim::world::metadata::{ByteRanges, FileMetadata, Metadata};
use raftbox_sim::world::turn::Turn;
use std::collections::BTreeMap;
use std::ops::Range;

#[derive(Default)]
pub(super) struct Damage {
    /// The bytes of each file that can be wrong, and that the program has not overwritten.
    damaged_ranges: BTreeMap<u32, ByteRanges>,
    /// Whether a folder can list the wrong files.
    has_wrong_names: bool,
    /// Whether a damaged read was recorded since the last write. Only a write ends the excuse, so one event is enough.
    is_recorded: bool,
    /// Whether bytes that were rewritten and synced count as healthy. Only saved runs of old releases lack this.
    sees_repairs: bool,
}

impl Damage {
    /// Returns `None` if the disk had no fault.
    pub(super) fn at_boot(metadata: &Metadata, quirks: Quirks) -> Option<Self> {
        let sees_repairs = !quirks.repaired_bytes_stay_damaged;
        let is_doubtful =
            |metadata: &FileMetadata| if sees_repairs { !metadata.doubtful.is_empty() } else { metadata.is_suspect };
        let has_wrong_names = metadata.files.values().any(is_doubtful);
        metadata.had_fault.then(|| Self { has_wrong_names, sees_repairs, ..Self::default() })
    }

    /// Finds the damage in a file that the program starts with.
    pub(super) fn add_file(&mut self, file: u32, metadata: &FileMetadata, bytes: &[u8]) {
        let damaged_ranges = self.damaged_ranges.entry(file).or_default();
        if metadata.is_suspect && !self.sees_repairs {
            // The end of the file can be wrong too, and a read at the end finds that.
            return damaged_ranges.push(0..bytes.len() as u64 + 1);
        }

        damaged_ranges.clone_from(&metadata.doubtful);
        for (&offset, value) in &metadata.corrupted {
            let is_still_there = usize::try_from(offset).is_ok_and(|offset| bytes.get(offset) == Some(value));
            if is_still_there {
                damaged_ranges.insert(offset..offset + 1);
            }
        }
    }

    pub(super) fn note_write(&mut self, file: u32, bytes: &Range<u64>) {
        self.damaged_ranges.entry(file).and_modify(|ranges| ranges.remove(bytes));
        self.is_recorded = false;
    }

    pub(super) fn note_read(&mut self, turn: &mut Turn, file: u32, bytes: &Range<u64>) {
        if self.damaged_ranges.get(&file).is_some_and(|ranges| ranges.overlap_len(bytes) > 0) {
            self.record(turn);
        }
    }

    pub(super) fn note_folder_listing(&mut self, turn: &mut Turn) {
        if self.has_wrong_names {
            self.record(turn);
        }
    }

    fn record(&mut self, turn: &mut Turn) {
        if !self.is_recorded {
            self.is_recorded = true;
            turn.note_disk(DiskEncounter::ReadsDamage);
        }
    }
}
