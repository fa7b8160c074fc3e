//! Notices when a program reads data that a fault of its disk has hit.
//!
//! A program keeps its files in memory, so it can only meet the damage that was there at its start.

use crate::compat::Quirks;
use raftbox_event::DiskEncounter;
use raftbox_sim::world::metadata::{ByteRanges, FileMetadata, Metadata};
use raftbox_sim::world::turn::Turn;
use std::collections::BTreeMap;
use std::ops::Range;

#[derive(Default)]
pub(super) struct Damage {
    /// The places in each file that can be wrong, and that the program has not overwritten.
    places: BTreeMap<u32, ByteRanges>,
    /// Whether a folder can list the wrong files.
    has_wrong_names: bool,
    /// Whether a damaged read was recorded since the last write. An excuse cannot end without a write, so one note is enough.
    is_recorded: bool,
    /// Whether bytes that were rewritten and synced count as healthy.
    sees_repairs: bool,
}

impl Damage {
    /// Returns `None` if the disk had no fault.
    pub(super) fn of(metadata: &Metadata, quirks: Quirks) -> Option<Self> {
        let sees_repairs = !quirks.repaired_bytes_stay_damaged;
        let is_doubtful =
            |about: &FileMetadata| if sees_repairs { !about.doubtful.is_empty() } else { about.is_suspect };
        let has_wrong_names = metadata.files.values().any(is_doubtful);
        metadata.had_fault.then(|| Self { has_wrong_names, sees_repairs, ..Self::default() })
    }

    /// Finds the damage in a file that the program starts with.
    pub(super) fn add_file(&mut self, file: u32, about: &FileMetadata, bytes: &[u8]) {
        let places = self.places.entry(file).or_default();
        if about.is_suspect && !self.sees_repairs {
            // The end of the file can be wrong too, and a read at the end finds that.
            return places.push(0..bytes.len() as u64 + 1);
        }

        places.clone_from(&about.doubtful);
        for (&offset, value) in &about.corrupted {
            let is_still_there = usize::try_from(offset).is_ok_and(|offset| bytes.get(offset) == Some(value));
            if is_still_there {
                places.insert(offset..offset + 1);
            }
        }
    }

    pub(super) fn overwrite(&mut self, file: u32, bytes: &Range<u64>) {
        self.places.entry(file).and_modify(|places| places.remove(bytes));
        self.is_recorded = false;
    }

    pub(super) fn read(&mut self, turn: &mut Turn, file: u32, bytes: &Range<u64>) {
        if self.places.get(&file).is_some_and(|places| places.overlap_len(bytes) > 0) {
            self.record(turn);
        }
    }

    pub(super) fn list_folder(&mut self, turn: &mut Turn) {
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
