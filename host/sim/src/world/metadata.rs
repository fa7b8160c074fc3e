//! The metadata of a program's files: modification times, holes of sparse files, permissions, and which data faults have damaged.
//!
//! A change is durable at once, as a journaling file system can make it, so it needs no event.

use raftbox_event::NAMES_FILE;
use std::collections::BTreeMap;
use std::ops::Range;

/// Byte ranges of a file, such as the holes of a sparse one. Each has its start and its end, and no two overlap.
#[derive(Clone, Debug, Default)]
pub struct ByteRanges(BTreeMap<u64, u64>);

impl ByteRanges {
    /// Returns the ranges that reach into some bytes.
    fn touching(&self, bytes: &Range<u64>) -> impl Iterator<Item = Range<u64>> {
        let before_end = self.0.range(..bytes.end).rev().map(|(start, end)| *start..*end);
        before_end.take_while(|range| range.end > bytes.start && !bytes.is_empty())
    }

    /// Returns how many of some bytes lie in the ranges.
    #[must_use]
    pub fn within(&self, bytes: &Range<u64>) -> u64 {
        self.touching(bytes).map(|range| range.end.min(bytes.end) - range.start.max(bytes.start)).sum()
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

    /// Adds a range behind all others.
    pub fn push(&mut self, bytes: Range<u64>) {
        assert_eq!(self.within(&(bytes.start..u64::MAX)), 0, "ranges are added in order");
        self.0.extend((!bytes.is_empty()).then_some((bytes.start, bytes.end)));
    }

    /// Takes some bytes out of the ranges.
    pub fn remove(&mut self, bytes: &Range<u64>) {
        for range in Vec::from_iter(self.touching(bytes)) {
            self.0.remove(&range.start);
            let around = [(range.start, bytes.start), (bytes.end, range.end)];
            self.0.extend(around.into_iter().filter(|(start, end)| start < end));
        }
    }
}

/// The metadata of a file.
#[derive(Clone, Debug, Default)]
pub struct About {
    /// The time of its last change, in nanoseconds.
    pub modified: Option<u64>,
    /// The size that it had then, in bytes.
    pub size: Option<u64>,
    /// Its holes.
    pub holes: ByteRanges,
    /// The bytes that `rot` has changed, by their offsets, each with its wrong value.
    pub corrupted: BTreeMap<u64, u8>,
    /// Whether a fault has ever put all of it in doubt: writes were lost or misplaced, or it comes from another machine.
    pub is_suspect: bool,
    /// The bytes that are still in doubt, because no durable write has replaced them. They reach beyond its end if that can be wrong.
    pub doubtful: ByteRanges,
}

impl About {
    /// Puts the bytes before `end` in doubt.
    pub(super) fn suspect(&mut self, end: u64) {
        self.is_suspect = true;
        self.doubtful.insert(0..end);
    }
}

/// The metadata on a disk.
#[derive(Clone, Debug, Default)]
pub struct Metadata {
    /// That of each file, by its number.
    pub files: BTreeMap<u32, About>,
    /// The time of the last change of each folder, by its path.
    pub folders: BTreeMap<String, u64>,
    /// The permissions that a new file or folder has after a line of the journal of names, by the number of that line. They really
    /// come from a later line, which a crash can lose.
    pub rights: BTreeMap<u64, u16>,
    /// Whether a fault has changed or moved the disk.
    pub had_fault: bool,
}

impl Metadata {
    /// Records that a byte now has a wrong value.
    pub(super) fn corrupt(&mut self, file: u32, offset: u64, value: u8) {
        self.had_fault = true;
        if file == NAMES_FILE {
            return self.suspect_all();
        }
        self.files.entry(file).or_default().corrupted.insert(offset, value);
    }

    /// Records that any part of a file can be wrong.
    pub(super) fn suspect(&mut self, file: u32) {
        self.had_fault = true;
        self.files.entry(file).or_default().suspect(u64::MAX);
    }

    /// Records that any part of any file can be wrong.
    pub(super) fn suspect_all(&mut self) {
        self.had_fault = true;
        self.files.values_mut().for_each(|about| about.suspect(u64::MAX));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::draw::{Concern, Draw};

    #[test]
    fn holes_agree_with_a_flag_for_each_byte() {
        for seed in 0..200 {
            let (mut holes, mut plain) = (ByteRanges::default(), Vec::new());
            for step in 0..40 {
                let mut draw = Draw::new(seed, Concern::Tie, [step, 0, 0]);
                let (size, start, len) = (plain.len() as u64, draw.below(60), draw.below(12));
                let is_in = |place: u64| (start..start + len).contains(&place);
                let count = (0..).zip(&plain).filter(|(place, is_hole)| **is_hole && is_in(*place)).count();
                assert_eq!(holes.within(&(start..start + len)), count as u64, "seed {seed}");
                if draw.below(3) == 0 {
                    holes.push(size..size + len);
                    plain.extend((0..len).map(|_| true));
                } else {
                    holes.remove(&(start..start + len));
                    (0..).zip(&mut plain).for_each(|(place, is_hole)| *is_hole &= !is_in(place));
                }
            }
        }
    }
}
