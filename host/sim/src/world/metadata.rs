//! The metadata of a program's files: modification times, holes of sparse files, permissions, and which data faults
//! have damaged.
//!
//! A *program* is an ordinary server on a simulated Linux. Its disk has only numbered files with bytes. One of them,
//! the *journal of names*, has a line for each change of a directory. The file system in `raftbox-programs` keeps
//! everything else that must outlive a boot in the disk's [`Metadata`].
//!
//! A change of the metadata is durable at once, as it can be in a journaling file system. So it needs no event.
//!
//! The disk also records the damage of faults here. The file system can then report that a program has read damaged
//! data, which can excuse the program's failure. A byte is corrupted if it is known to be wrong, and *in doubt* if it
//! may be.

use super::promises::Promises;
use raftbox_event::NAMES_FILE;
use std::collections::BTreeMap;
use std::ops::Range;

/// A set of byte offsets in a file, such as the holes of a sparse one.
///
/// It maps the start of each range to its end. No two ranges overlap, but neighbours are not merged:
///
/// ```text
/// insert(0..10)    0..10
/// remove(4..6)     0..4, 6..10
/// insert(8..12)    0..4, 6..8, 8..12
/// ```
#[derive(Clone, Debug, Default)]
pub struct ByteRanges(BTreeMap<u64, u64>);

impl ByteRanges {
    /// Returns the ranges that overlap `bytes`, the last one first.
    fn overlapping(&self, bytes: &Range<u64>) -> impl Iterator<Item = Range<u64>> {
        // The ends have the same order as the starts. So a backward search can stop at the first range that ends too
        // early.
        let candidates = self.0.range(..bytes.end).rev().map(|(start, end)| *start..*end);
        candidates.take_while(|range| range.end > bytes.start && !bytes.is_empty())
    }

    /// Returns how many of `bytes` are in the set.
    #[must_use]
    pub fn overlap_len(&self, bytes: &Range<u64>) -> u64 {
        self.overlapping(bytes).map(|range| range.end.min(bytes.end) - range.start.max(bytes.start)).sum()
    }

    /// Whether it has no byte.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds a range, which can overlap others.
    pub fn insert(&mut self, bytes: Range<u64>) {
        if !bytes.is_empty() {
            self.remove(&bytes);
            self.0.insert(bytes.start, bytes.end);
        }
    }

    /// Adds a range after all others.
    ///
    /// # Panics
    /// If the set has a byte at or after the start of this range.
    pub fn push(&mut self, bytes: Range<u64>) {
        assert_eq!(self.overlap_len(&(bytes.start..u64::MAX)), 0, "ranges are added in order");
        if !bytes.is_empty() {
            self.0.insert(bytes.start, bytes.end);
        }
    }

    /// Removes `bytes` from the set.
    pub fn remove(&mut self, bytes: &Range<u64>) {
        let overlapping: Vec<Range<u64>> = self.overlapping(bytes).collect();
        for range in overlapping {
            self.0.remove(&range.start);

            // Put back the parts that stick out on either side.
            if range.start < bytes.start {
                self.0.insert(range.start, bytes.start);
            }
            if bytes.end < range.end {
                self.0.insert(bytes.end, range.end);
            }
        }
    }
}

/// The metadata of a file.
#[derive(Clone, Debug, Default)]
pub struct FileMetadata {
    /// The time of its last change, in nanoseconds.
    pub modified: Option<u64>,
    /// The size that it had then, in bytes.
    pub size: Option<u64>,
    /// The parts of a sparse file that were never written.
    pub holes: ByteRanges,
    /// The bytes that the fault `rot` has changed, by their offsets, each with its wrong value.
    pub corrupted: BTreeMap<u64, u8>,
    /// Whether a fault has ever put all of it in doubt: writes were lost or misplaced, or it comes from another
    /// machine.
    pub is_suspect: bool,
    /// The bytes that are still in doubt, because no durable write has replaced them. They reach beyond the end of the
    /// file if its length can be wrong.
    pub doubtful: ByteRanges,
}

impl FileMetadata {
    /// Puts the bytes before `end` in doubt.
    pub(super) fn suspect_up_to(&mut self, end: u64) {
        self.is_suspect = true;
        self.doubtful.insert(0..end);
    }
}

/// The metadata on a disk.
#[derive(Clone, Debug, Default)]
pub struct Metadata {
    /// The metadata of each file, by the number of the file.
    pub files: BTreeMap<u32, FileMetadata>,
    /// The time of the last change of each folder, by its path.
    pub folders: BTreeMap<String, u64>,
    /// The permissions that a new file or folder has after a line of the journal of names, by the number of that line.
    /// The journal itself has them only in a later line, which a crash can lose.
    pub permissions: BTreeMap<u64, u16>,
    /// Whether a fault has changed or moved the disk.
    pub had_fault: bool,
    /// The names and the data that the next boot must find.
    pub promises: Promises,
}

impl Metadata {
    /// Records that a fault has given a byte this wrong value.
    pub(super) fn record_corrupt_byte(&mut self, file: u32, offset: u64, value: u8) {
        self.had_fault = true;
        self.promises.is_void = true;
        if file == NAMES_FILE {
            // With a damaged journal of names, any path can lead to the wrong file.
            self.suspect_all();
        } else {
            self.files.entry(file).or_default().corrupted.insert(offset, value);
        }
    }

    /// Records that any part of a file can be wrong.
    pub(super) fn suspect_file(&mut self, file: u32) {
        self.had_fault = true;
        self.promises.is_void = true;
        self.files.entry(file).or_default().suspect_up_to(u64::MAX);
    }

    /// Records that any part of any file can be wrong.
    pub(super) fn suspect_all(&mut self) {
        self.had_fault = true;
        self.promises.is_void = true;
        for file in self.files.values_mut() {
            file.suspect_up_to(u64::MAX);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::draw::{Concern, Draw};

    #[test]
    fn holes_agree_with_a_flag_for_each_byte() {
        for seed in 0..200 {
            let mut holes = ByteRanges::default();
            let mut flags: Vec<bool> = Vec::new();
            for step in 0..40 {
                let mut draw = Draw::new(seed, Concern::Tie, [step, 0, 0]);
                let start = draw.below(60);
                let len = draw.below(12);
                let range = start..start + len;

                let count = (0..).zip(&flags).filter(|(offset, is_hole)| **is_hole && range.contains(offset)).count();
                assert_eq!(holes.overlap_len(&range), count as u64, "seed {seed}");

                if draw.below(3) == 0 {
                    let size = flags.len() as u64;
                    holes.push(size..size + len);
                    flags.extend((0..len).map(|_| true));
                } else {
                    holes.remove(&range);
                    for (offset, is_hole) in (0..).zip(&mut flags) {
                        *is_hole &= !range.contains(&offset);
                    }
                }
            }
        }
    }
}
