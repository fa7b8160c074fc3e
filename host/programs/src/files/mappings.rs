//! The table of a machine's file mappings (`mmap`). `process::mmap` moves their bytes.
//!
//! WebAssembly cannot map a file, so a mapping is a copy in the memory of a process. When the file changes, those bytes
//! become stale in each mapping, until its process copies them again. A mapping has two ranges of the same length:
//!
//! ```text
//! file      offset 4096 ...... 12288       `file_range()`
//! memory    address 65536 .... 73728       `addresses`
//! ```
//!
//! Huge mappings do not fit into 4 GiB side by side. Each then has memory only for its start, and the rest is its
//! *tail*, which the program must not use. `process::mmap::overlap` explains that.

use super::{Files, InodeId};
use crate::memory::Buffer;
use crate::nanos::Nanos;
use std::ops::Range;

/// The time after which dirty pages are written back. Linux usually waits longer, but does not have to.
const WRITE_BACK_INTERVAL: Nanos = Nanos::from_millis(200);

/// A part of a file in the memory of a process.
#[derive(Clone, Debug)]
pub(crate) struct Mapping {
    pub(crate) pid: u32,
    pub(crate) inode: InodeId,
    /// The [id](super::OpenFile::open_id) of the open file that was mapped.
    pub(crate) open_id: u64,
    /// Its range in the memory of the process.
    pub(crate) addresses: Range<usize>,
    /// The offset of its first byte in the file.
    pub(crate) offset: usize,
    /// Whether the program has asked for a larger mapping than fits into memory, so that only its start is mapped.
    pub(crate) is_truncated: bool,
    /// The file offsets that the program has mapped beyond `file_range()`, and that have no memory. Usually empty.
    pub(crate) tail: Range<usize>,
    /// Whether the file has data in its tail.
    pub(crate) is_outgrown: bool,
    /// Whether the program may write to it (`PROT_WRITE`).
    pub(crate) writes: bool,
    /// Whether its stores reach the file (`MAP_SHARED`).
    pub(crate) is_shared: bool,
    /// The bytes of the file that have changed since they were copied.
    pub(crate) stale: Vec<Range<usize>>,
}

/// Selects mapped bytes.
#[derive(Clone, Copy)]
pub(crate) enum MappedRange {
    All,
    /// Those of a file, from one offset up to another.
    File(InodeId, u64, u64),
    /// Those from an address up to another.
    Memory(usize, usize),
}

impl From<Buffer> for MappedRange {
    fn from(buffer: Buffer) -> Self {
        Self::Memory(buffer.addresses().start, buffer.addresses().end)
    }
}

pub(crate) fn saturating_usize(number: u64) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}

fn intersection(one: &Range<usize>, other: &Range<usize>) -> Option<Range<usize>> {
    let range = one.start.max(other.start)..one.end.min(other.end);
    if range.is_empty() { None } else { Some(range) }
}

impl Mapping {
    /// Returns its range in the file.
    pub(crate) fn file_range(&self) -> Range<usize> {
        self.offset..self.offset + self.addresses.len()
    }

    /// Returns the address after its tail, which must not be empty.
    pub(crate) fn end_of_tail(&self) -> usize {
        self.addresses.start + (self.tail.end - self.offset)
    }

    /// Returns the part of it that is selected.
    fn part(&self, part: MappedRange) -> Option<Self> {
        let addresses = match part {
            MappedRange::All => self.addresses.clone(),
            MappedRange::File(inode, ..) if inode != self.inode => return None,
            MappedRange::File(_, start, end) => {
                let bytes = intersection(&self.file_range(), &(saturating_usize(start)..saturating_usize(end)))?;
                let start = self.addresses.start + (bytes.start - self.offset);
                start..start + bytes.len()
            }
            MappedRange::Memory(start, end) => intersection(&self.addresses, &(start..end))?,
        };
        let offset = self.offset + (addresses.start - self.addresses.start);
        (!addresses.is_empty()).then(|| Self { addresses, offset, ..self.clone() })
    }
}

/// The mappings of a machine.
#[derive(Debug, Default)]
pub(crate) struct Mappings {
    all: Vec<Mapping>,
    /// The time of the last periodic write-back.
    written_back_at: Nanos,
}

impl Mappings {
    /// Notes that bytes of a file have changed. A private mapping that the program can write to keeps its own.
    pub(super) fn mark_stale(&mut self, inode: InodeId, bytes: Range<u64>) {
        if bytes.is_empty() {
            return;
        }
        for mapping in &mut self.all {
            let follows_file = mapping.is_shared || !mapping.writes;
            if mapping.inode == inode && follows_file {
                mapping.stale.push(saturating_usize(bytes.start)..saturating_usize(bytes.end));
            }
        }
    }

    /// Returns the mappings of a file.
    pub(crate) fn of_file(&self, inode: InodeId) -> impl Iterator<Item = &Mapping> {
        self.all.iter().filter(move |mapping| mapping.inode == inode)
    }

    /// Returns the selected parts of the mappings of a process.
    pub(crate) fn select(&self, pid: u32, part: MappedRange) -> Vec<Mapping> {
        self.all.iter().filter(|mapping| mapping.pid == pid).filter_map(|mapping| mapping.part(part)).collect()
    }

    /// Returns the mappings of a process that have a tail.
    pub(crate) fn with_tails(&self, pid: u32) -> impl Iterator<Item = &Mapping> {
        self.all.iter().filter(move |mapping| mapping.pid == pid && !mapping.tail.is_empty())
    }

    /// Gives the mapping that begins at `addresses.start` a tail up to `addresses.end`. Returns its file, and the file
    /// offsets of that tail.
    pub(crate) fn set_tail(&mut self, pid: u32, addresses: Range<usize>) -> Option<(InodeId, Range<usize>)> {
        let mapping = self.all.iter_mut().find(|one| one.pid == pid && one.addresses.start == addresses.start)?;
        mapping.tail = mapping.file_range().end..mapping.offset + addresses.len();
        Some((mapping.inode, mapping.tail.clone()))
    }

    /// Returns the bytes of files that have changed in the tails of a process.
    pub(crate) fn stale_tails(&self, pid: u32) -> Vec<(InodeId, Range<usize>)> {
        let mut parts = Vec::new();
        for mapping in self.with_tails(pid) {
            let in_tail = mapping.stale.iter().filter_map(|bytes| intersection(bytes, &mapping.tail));
            parts.extend(in_tail.map(|bytes| (mapping.inode, bytes)));
        }
        parts
    }

    /// Notes that a file has data in the tail of a mapping.
    pub(crate) fn mark_outgrown(&mut self, pid: u32, inode: InodeId) {
        for mapping in self.all.iter_mut().filter(|mapping| mapping.pid == pid && mapping.inode == inode) {
            mapping.is_outgrown = true;
        }
    }

    /// Whether the memory of a process has all changes of its mapped files.
    #[inline]
    pub(crate) fn are_fresh(&self, pid: u32) -> bool {
        self.all.iter().all(|mapping| mapping.pid != pid || mapping.stale.is_empty())
    }

    /// Returns the parts that a process must copy again.
    pub(crate) fn take_stale(&mut self, pid: u32) -> Vec<Mapping> {
        let mut parts = Vec::new();
        for mapping in self.all.iter_mut().filter(|mapping| mapping.pid == pid) {
            for bytes in std::mem::take(&mut mapping.stale) {
                parts.extend(mapping.part(MappedRange::File(mapping.inode, bytes.start as u64, bytes.end as u64)));
            }
        }
        parts
    }

    /// Whether the periodic write-back is due. The next period then begins.
    pub(crate) fn take_due(&mut self, now: Nanos) -> bool {
        let is_due = !self.all.is_empty() && now >= self.written_back_at + WRITE_BACK_INTERVAL;
        if is_due {
            self.written_back_at = now;
        }
        is_due
    }

    /// Lets a process write to the mappings that reach into a part of its memory.
    pub(crate) fn allow_writes(&mut self, pid: u32, part: MappedRange) {
        for mapping in self.all.iter_mut().filter(|mapping| mapping.pid == pid) {
            mapping.writes |= mapping.part(part).is_some();
        }
    }
}

impl Files {
    /// Whether the tail of a mapping lies over another mapping, before the end of its own file.
    ///
    /// On Linux, an access beyond that end raises `SIGBUS`, so a correct program makes none.
    pub(crate) fn can_reach_other_mapping(&self) -> bool {
        let mappings = &self.mappings.all;
        mappings.iter().filter(|mapping| !mapping.tail.is_empty()).any(|mapping| {
            let valid_len = saturating_usize(self.size(mapping.inode)).saturating_sub(mapping.offset);
            let valid_tail = mapping.addresses.end..mapping.end_of_tail().min(mapping.addresses.start + valid_len);
            let is_reached = |other: &Mapping| intersection(&valid_tail, &other.addresses).is_some();
            mappings.iter().any(|other| other.pid == mapping.pid && is_reached(other))
        })
    }

    /// Adds a mapping. It keeps its file open.
    pub(crate) fn map(&mut self, mapping: Mapping) {
        self.add_reference(mapping.inode);
        self.mappings.all.push(mapping);
    }

    /// Ends the mappings of a process at some addresses. Those that reach further keep the rest.
    pub(crate) fn unmap(&mut self, pid: u32, addresses: Range<usize>) {
        let unmapped = MappedRange::Memory(addresses.start, addresses.end);
        let before = MappedRange::Memory(0, addresses.start);
        let after = MappedRange::Memory(addresses.end, usize::MAX);

        let is_affected = |mapping: &mut Mapping| mapping.pid == pid && mapping.part(unmapped).is_some();
        let affected: Vec<Mapping> = self.mappings.all.extract_if(.., is_affected).collect();
        for mapping in affected {
            for side in [before, after] {
                if let Some(rest) = mapping.part(side) {
                    self.map(rest);
                }
            }
            self.drop_reference(mapping.inode);
        }
        assert!(self.mappings.select(pid, unmapped).is_empty(), "no file reaches memory that was unmapped");
    }
}
